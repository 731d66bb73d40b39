//! Opens a publish request for a caller authenticated over HTTP, who must be an editor.

use std::collections::BTreeSet;

use crate::access::Action;
use crate::apply::StateUpdate;
use crate::apply::caller::{can_channel_manage, check_channel};
use crate::apply::context::{ApplyResult, Context, authorize, invalid_field, new_request_id};
use crate::apply::workflow::opening::{Submission, check_submitted_keys, open_request};
use crate::apply::workflow::spec::check_spec;
use crate::outcome::Rejection;
use crate::proposal::OpenRequest;
use crate::publish_request::{KeyChangeRef, Operation, RequestSpec, RequestState};
use crate::state::StateView;
use crate::value::ConfigValue;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &OpenRequest) -> ApplyResult<StateUpdate, V> {
    let caller = context.authenticated_caller(&command.actor, &command.namespace)?;

    let lacks_value = |change: &KeyChangeRef<'_>| {
        change.operation == Operation::Put && change.value.is_none() && change.draft.is_none()
    };
    if let Some(change) = command.spec.change_refs().find(lacks_value) {
        // A `Put` without a value refers to the key's draft at proposal time, and there was none.
        Err(Rejection::DraftNotFound {
            namespace: command.namespace.clone(),
            key: change.key.clone(),
        })?;
    }
    check_spec(&command.spec, ConfigValue::MAX_BYTES + ConfigValue::MAX_ENVELOPE_BYTES)?;
    let spec = RequestSpec {
        namespace_ref: command.namespace.to_string(),
        ..command.spec.clone()
    };

    let lineage = context.existing_lineage(&command.namespace)?;
    authorize(&caller.actor, Action::Submit, &lineage, &command.namespace)?;
    // Clients use a dry run over HTTP to check a change that they will submit through Kubernetes.
    if !context.is_dry_run {
        check_channel(&lineage, &caller, can_channel_manage(&lineage, &caller))?;
    }
    check_submitted_keys(context, &command.namespace, &lineage, &spec)?;
    check_resubmitted(context, command)?;

    let submission = Submission {
        id: new_request_id(context)?,
        object: None,
        namespace: &command.namespace,
        lineage: &lineage,
        spec: &spec,
        caller: &caller,
        requested_at: context.time,
        resubmits: command.resubmits.clone(),
        verdict: command.verdict.as_ref(),
    };
    open_request(context, submission)
}

/// Checks that the resubmitted request shares a key with the new one and was closed without being published.
fn check_resubmitted<V: StateView>(context: &Context<'_, V>, command: &OpenRequest) -> ApplyResult<(), V> {
    let Some(id) = &command.resubmits else {
        return Ok(());
    };
    let earlier = context.load_request(id)?;
    if earlier.namespace != command.namespace {
        // The caller may not be allowed to know that a request in another namespace exists.
        Err(Rejection::RequestNotFound { request_id: id.clone() })?;
    }
    let keys: BTreeSet<_> = earlier.keys().collect();
    if !command.spec.keys().any(|key| keys.contains(key)) {
        Err(invalid_field(
            "resubmits",
            format!("publish request {id} is about another key"),
        ))?;
    }
    match earlier.state {
        RequestState::Rejected | RequestState::Withdrawn | RequestState::Superseded => Ok(()),
        state @ (RequestState::PendingReview
        | RequestState::Approved
        | RequestState::Published
        | RequestState::Unknown) => Err(invalid_field("resubmits", format!("publish request {id} is {state}")))?,
    }
}
