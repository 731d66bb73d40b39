//! The execute step: creates, withdraws and deletes the `PublishRequest`s of a `ConfigSet`, renews its edit, and
//! records its keys.

use confman_api::client::OperatorClient;
use confman_api::ids::RequestId;
use confman_api::internal::{Outcome, RecordManagedKeys, RequestState, WithdrawCause, WithdrawRequest};
use confman_crds::{CONFIG_SET_LABEL, ConfigSet, PublishRequest};
use kube::api::{Patch, PatchParams, PostParams};
use kube::{Api, Resource as _, ResourceExt as _};
use serde_json::json;

use super::model::{EditState, Observed, Plan, RequestRef};
use crate::error::{Error, is_outage, with_causes};
use crate::names::FIELD_MANAGER;
use crate::node_client::command_result::{CommandResult, classify_response};
use crate::runtime::context::Context;
use crate::runtime::deletion;

/// Executes `plan`. Returns the keys of any requests that were published before they could be withdrawn.
pub(super) async fn execute(
    plan: &Plan,
    observed: &Observed,
    client: Option<&OperatorClient>,
    context: &Context,
) -> Result<Vec<String>, Error> {
    let mut published_before_withdrawal = Vec::new();
    let Some(client) = client else {
        return Ok(published_before_withdrawal);
    };
    let namespace = observed.set.namespace().unwrap_or_default();
    let api = context.namespaced_api::<PublishRequest>(&namespace);
    for request_ref in &plan.withdraw {
        context.guards.require_enforced(&context.client, &namespace).await?;
        match withdraw(request_ref, client).await? {
            Some(keys) => published_before_withdrawal.extend(keys),
            None => delete(&api, request_ref).await?,
        }
    }
    for request_ref in &plan.delete {
        delete(&api, request_ref).await?;
    }
    if let (EditState::NeedsRequest, Some(desired)) = (&plan.edit_state, &observed.desired_request) {
        let mut request = desired.clone();
        request.metadata.owner_references = observed.set.controller_owner_ref(&()).map(|owner| vec![owner]);
        // Label the request with the set's UID, since the set's name may be too long for a label value.
        let uid = observed.set.uid().unwrap_or_default();
        request.labels_mut().insert(CONFIG_SET_LABEL.to_owned(), uid);
        let created = api.create(&PostParams::default(), &request).await;
        created.map_err(Error::kubernetes("create the PublishRequest"))?;
    }
    Ok(published_before_withdrawal)
}

/// Has admission stamp the latest edit again, so that it prunes `deletes`. Returns `false` if admission refuses, or is too old.
pub(super) async fn renew(set: &ConfigSet, deletes: &[String], context: &Context) -> Result<bool, Error> {
    let Some(edit) = &set.spec.edit else {
        return Ok(false);
    };
    let patch = json!({
        "metadata": {"resourceVersion": set.resource_version()},
        "spec": {"edit": {"renewals": edit.renewals.map(|count| count + 1), "deletes": deletes}},
    });
    let api = context.namespaced_api::<ConfigSet>(&set.namespace().unwrap_or_default());
    let params = PatchParams::apply(FIELD_MANAGER);
    match api.patch(&set.name_any(), &params, &Patch::Merge(patch)).await {
        Ok(renewed) => Ok(renewed
            .spec
            .edit
            .is_some_and(|it| it.requested_by.nonce != edit.requested_by.nonce)),
        Err(error) if is_outage(&error) => Err(Error::kubernetes("renew the edit")(error)),
        Err(error) => {
            tracing::warn!(
                config_set = set.name_any(),
                error = with_causes(&error),
                "an edit was not renewed"
            );
            Ok(false)
        }
    }
}

pub(super) async fn record_keys(command: &RecordManagedKeys, client: &OperatorClient) -> Result<(), Error> {
    let recorded = client.record_managed_keys(command).await;
    recorded.map(drop).map_err(Error::node("record the managed keys"))
}

/// Withdraws a request in the cluster. If it turns out to be published already, returns the keys that it changed.
async fn withdraw(request_ref: &RequestRef, client: &OperatorClient) -> Result<Option<Vec<String>>, Error> {
    let command = WithdrawRequest {
        request_id: RequestId::parse(&request_ref.uid).map_err(|_| Error::Incomplete("usable uid"))?,
        cause: WithdrawCause::ObjectDeleted,
    };
    // The nodes accept this withdrawal in any state of the request, and reject it only if they never received the
    // request. A rejection therefore means "not published", and the caller deletes the object.
    let CommandResult::Accepted(recorded) = classify_response(client.withdraw(&command).await, "withdraw a request")?
    else {
        return Ok(None);
    };
    let Outcome::Request(request) = recorded.outcome else {
        return Ok(None);
    };
    let keys = request.effective_changes().map(|change| change.key.to_string());
    Ok((request.state == RequestState::Published).then(|| keys.collect()))
}

async fn delete(api: &Api<PublishRequest>, request_ref: &RequestRef) -> Result<(), Error> {
    let params = deletion::with_uid(Some(request_ref.uid.clone()));
    deletion::delete(api, &request_ref.name, params, "delete a PublishRequest").await
}
