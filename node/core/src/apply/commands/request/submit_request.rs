//! Opens a publish request from a `PublishRequest` object. The stamped user must be an editor.

use crate::access::Action;
use crate::apply::StateUpdate;
use crate::apply::caller::{Caller, check_channel};
use crate::apply::context::{
    ApplyError, ApplyResult, Context, authorize, check_kubernetes_name, check_stamp_field, check_stamped_user,
    invalid_stamp,
};
use crate::apply::workflow::opening::{Submission, check_submitted_keys, open_request};
use crate::apply::workflow::revision::ConfigSetName;
use crate::apply::workflow::spec::check_spec;
use crate::cluster_version::Feature;
use crate::ids::NamespacePath;
use crate::namespace::{inheritance_chain, iter_lineage};
use crate::outcome::{Outcome, Rejection};
use crate::proposal::SubmitRequest;
use crate::publish_request::{Operation, PublishRequest, RequestObject, RequestSpec, RequestState, spec_digest};
use crate::state::{Change, StateView};

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &SubmitRequest) -> ApplyResult<StateUpdate, V> {
    context.cluster()?;
    if let Some(existing) = context.view.request(&command.request_id).map_err(ApplyError::Storage)? {
        return Ok(handle_duplicate(command, existing)?);
    }
    check_stamp(context, command)?;
    let caller = context.stamped_caller(&command.requester.statement.user, &command.requester.key_id)?;
    let update = apply_as(context, command, &caller)?;
    // A `ConfigSet` describes a state, so a key that it prunes may be missing, as after a restore.
    let is_config_set = ConfigSetName::of_submission(context, &command.requester.statement).is_some();
    if context.has(Feature::UnknownDeletions)
        && !is_config_set
        && let Outcome::Request(request) = &update.outcome
    {
        check_deleted_keys_existed(context, request)?;
    }
    Ok(update)
}

/// Rejects the deletion of a key that the namespace has never had, which would count as done without any effect.
///
/// A request for later may delete a key that comes meanwhile. One that was applied before publishes nothing anyway.
fn check_deleted_keys_existed<V: StateView>(context: &Context<'_, V>, request: &PublishRequest) -> ApplyResult<(), V> {
    let is_for_later = request.is_standby() || request.options.publish_at.is_some();
    let mut deletions = request.changes().filter(|change| change.operation == Operation::Delete);
    let unknown = deletions.find(|change| change.base_version == 0);
    let Some(change) = unknown.filter(|_| !is_for_later && request.state != RequestState::Superseded) else {
        return Ok(());
    };

    let (namespace, key) = (request.namespace.clone(), change.key.clone());
    let lineage = context.lineage(&namespace)?;
    for ancestor in inheritance_chain(iter_lineage(&lineage)).skip(1) {
        if context.live_head(&ancestor.path, &key)?.is_some() {
            let ancestor = ancestor.path.clone();
            return Err(Rejection::KeyInherited { key, ancestor }.into());
        }
    }
    Err(Rejection::KeyNotFound { namespace, key }.into())
}

/// Applies the command once its stamp has identified `caller`. Offline validation, which lacks the history of keys, starts
/// here.
pub(crate) fn apply_as<V: StateView>(
    context: &Context<'_, V>,
    command: &SubmitRequest,
    caller: &Caller,
) -> ApplyResult<StateUpdate, V> {
    let max_value_bytes = if context.has(Feature::AdoptedConfigMaps) {
        RequestSpec::MAX_OBJECT_BYTES
    } else {
        RequestSpec::MAX_VALUE_BYTES
    };
    check_spec(&command.spec, max_value_bytes)?;

    let path = claimed_path(context, command)?;
    let lineage = context.lineage(&path)?;
    let statement = &command.requester.statement;
    authorize(&caller.actor, Action::Submit, &lineage, &path)?;
    check_channel(&lineage, caller, true)?;
    check_submitted_keys(context, &path, &lineage, &command.spec)?;

    let set = ConfigSetName::of_submission(context, statement);
    let last_edit = set.map(|set| set.unpublished_edit(context, &path)).transpose()?;
    let submission = Submission {
        id: command.request_id.clone(),
        object: Some(RequestObject {
            kubernetes_namespace: statement.kubernetes_namespace.clone(),
            name: statement.name.clone(),
            requested_by_username: statement.user.username.clone(),
        }),
        namespace: &path,
        lineage: &lineage,
        spec: &command.spec,
        caller,
        requested_at: statement.time,
        resubmits: last_edit.flatten(),
        verdict: command.verdict.as_ref(),
    };

    let mut update = open_request(context, submission)?;
    update.changes.push(Change::PutNonce {
        nonce: statement.nonce.clone(),
        request_id: command.request_id.clone(),
    });
    update
        .changes
        .extend(set.map(|set| set.last_edit_row(&command.request_id)));
    Ok(update)
}

/// Handles a request ID that already exists: an identical submission is a no-op, and different content is rejected.
fn handle_duplicate(command: &SubmitRequest, existing: PublishRequest) -> Result<StateUpdate, Rejection> {
    let statement = &command.requester.statement;
    let same_object = existing.object.as_ref().is_some_and(|object| {
        object.requested_by_username == statement.user.username
            && object.kubernetes_namespace == statement.kubernetes_namespace
            && object.name == statement.name
    });
    if same_object && existing.spec_digest == spec_digest(&command.spec) {
        return Ok(StateUpdate::unchanged(Outcome::Request(Box::new(existing))));
    }
    Err(Rejection::RequestIdReused {
        request_id: command.request_id.clone(),
    })
}

fn check_stamp<V: StateView>(context: &Context<'_, V>, command: &SubmitRequest) -> ApplyResult<(), V> {
    context.verify_stamp(&command.requester, |statement| &statement.cluster_id)?;
    let statement = &command.requester.statement;
    check_stamped_user(&statement.user, context.cluster()?.version)?;
    check_kubernetes_name("metadata.namespace", &statement.kubernetes_namespace)?;
    check_kubernetes_name("metadata.name", &statement.name)?;
    let digest = spec_digest(&command.spec);
    check_stamp_field("a spec with digest", &statement.spec_digest, &digest)?;
    let is_valid_nonce = statement.nonce.len() == 32 && statement.nonce.bytes().all(|byte| byte.is_ascii_hexdigit());
    if !is_valid_nonce {
        Err(invalid_stamp("its nonce is not 32 hex digits".to_owned()))?;
    }
    match context.view.nonce(&statement.nonce).map_err(ApplyError::Storage)? {
        Some(_) => Err(Rejection::StampReplayed)?,
        None => Ok(()),
    }
}

/// Resolves `namespaceRef` to the path claimed by that `ConfigNamespace` object in the request's Kubernetes namespace.
fn claimed_path<V: StateView>(context: &Context<'_, V>, command: &SubmitRequest) -> ApplyResult<NamespacePath, V> {
    let kubernetes_namespace = &command.requester.statement.kubernetes_namespace;
    let name = &command.spec.namespace_ref;
    let path = context
        .view
        .claimed_path(kubernetes_namespace, name)
        .map_err(ApplyError::Storage)?;
    Ok(path.ok_or_else(|| Rejection::NamespaceNotFound {
        namespace: format!("{kubernetes_namespace}/{name}"),
    })?)
}
