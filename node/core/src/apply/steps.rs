//! The steps in the history of a publish request, shared by value and governance requests.

use std::collections::BTreeSet;

use crate::audit::AuditAction;
use crate::identity::{Identity, is_spiffe_subject};
use crate::principal::Principal;
use crate::publish_request::{PublishRequest, RequestState, Step as RequestStep, StepKind};
use crate::state::{Change, StateView};
use crate::stored_text::StoredText;

use super::caller::Caller;
use super::context::Context;
use super::journal::{AuditEventBuilder, Journal};

pub(crate) fn new_step<V: StateView>(
    context: &Context<'_, V>,
    kind: StepKind,
    actor: &Principal,
    comment: Option<StoredText>,
) -> RequestStep {
    RequestStep {
        kind,
        actor: actor.clone(),
        login: None,
        groups: BTreeSet::new(),
        at: context.time,
        position: context.position,
        comment: comment.map(String::from),
        dismissed_at: None,
        is_by_machine: false,
        key_issuers: BTreeSet::new(),
    }
}

/// Builds the first step of a request. With an identity preset, the step keeps the requester's login and the groups
/// that count as people, because each approval checks again whether the requester is a person.
pub(crate) fn submission_step<V: StateView>(
    context: &Context<'_, V>,
    identity: &Identity,
    caller: &Caller,
    reason: Option<StoredText>,
) -> RequestStep {
    let has_other_login =
        caller.login != *caller.principal() && (identity.preset.is_some() || identity.has_strict_rules());
    // A SPIFFE ID marks the requester as a machine, so it is recorded with or without an identity preset.
    let spiffe_ids = caller.actor.groups.iter().filter(|group| is_spiffe_subject(group));
    RequestStep {
        login: has_other_login.then(|| caller.login.clone()),
        groups: identity
            .people_groups(&caller.actor.groups)
            .chain(spiffe_ids)
            .cloned()
            .collect(),
        ..new_step(context, StepKind::Submitted, caller.principal(), reason)
    }
}

/// Withdraws an open request in the name of `caller`, or of the operator if there is no caller.
pub(crate) fn withdraw_open_request<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    caller: Option<&Caller>,
    comment: Option<StoredText>,
    request: &mut PublishRequest,
) {
    let operator = Principal::operator();
    let actor = caller.map_or(&operator, Caller::principal);
    request.state = RequestState::Withdrawn;
    request
        .steps
        .push(new_step(context, StepKind::Withdrawn, actor, comment.clone()));
    let mut event = AuditEventBuilder::new(AuditAction::RequestWithdrawn, actor, &request.namespace);
    if let Some(caller) = caller {
        // Withdrawing one's own request needs no role, so no groups are recorded.
        event = event.caller(caller, BTreeSet::new());
    }
    journal.record_event(event.for_request(request).comment(comment));
    journal.put(Change::PutRequest(Box::new(request.clone())));
}
