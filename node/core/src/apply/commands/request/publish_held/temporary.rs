//! The leader's timed steps for temporary changes. A step that fails is reported once, and tried again later.

use super::describe_rejection;
use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context, Lineage};
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::apply::workflow::activation::publish_activation;
use crate::apply::workflow::decide::supersede_approved;
use crate::apply::workflow::publication::Publisher;
use crate::apply::workflow::undo::{UndoInput, apply_undo, can_still_be_served};
use crate::audit::AuditAction;
use crate::ids::Period;
use crate::outcome::{Outcome, Rejection};
use crate::principal::Principal;
use crate::proposal::PublishHeld;
use crate::publish_request::{PublishRequest, UndoRecord};
use crate::stamp::ReviewStatement;
use crate::state::{Change, StateView};
use crate::text::truncate;
use crate::webhook::WebhookEvent;

/// Takes `request` back if its time is over.
pub(super) fn expire<V: StateView>(
    context: &Context<'_, V>,
    mut request: PublishRequest,
    lineage: &Lineage,
    command: &PublishHeld,
) -> ApplyResult<StateUpdate, V> {
    let Some(end) = request.expires_at().filter(|end| *end <= context.time) else {
        return Ok(StateUpdate::unchanged(Outcome::Request(Box::new(request))));
    };
    let own = lineage.first().filter(|it| it.path == request.namespace);
    let is_deleted = own.is_none_or(|it| request.predates_namespace(it));
    let is_covered = request
        .undoable_changes(context.view)
        .map_err(ApplyError::Storage)?
        .is_empty();
    if is_deleted || (is_covered && !can_still_be_served(context, &request)?) {
        let note = format!("expired at {end}; all of its keys have been published since");
        request.undone = Some(Box::new(UndoRecord {
            by: Principal::nodes(),
            at: context.time,
            position: context.position,
            comment: Some(note.clone()),
        }));
        return report(context, request, lineage, &note, None);
    }
    let undo = || {
        let input = UndoInput {
            request: request.clone(),
            lineage,
            caller: None,
            is_expiry: true,
            comment: Some(&format!("expired at {end}")),
            verdict: command.verdict.as_ref(),
        };
        apply_undo(context, input)
    };
    match attempt::<_, V>(command, undo)? {
        Ok(update) => Ok(update),
        Err(why) => {
            let failure = format!("it has expired and cannot be taken back: {why}");
            set_failure(context, request, lineage, Some(failure))
        }
    }
}

/// Closes `standby` if its time is over, and otherwise records whether it could be activated.
pub(super) fn recheck_standby<V: StateView>(
    context: &Context<'_, V>,
    mut standby: PublishRequest,
    lineage: &Lineage,
    command: &PublishHeld,
) -> ApplyResult<StateUpdate, V> {
    let mut journal = Journal::new(context);
    if let Some(end) = standby.available_until().filter(|end| *end <= context.time) {
        let note = format!("the standby change was available until {end}; submit it again");
        supersede_approved(context, &mut journal, &mut standby, lineage, note)?;
        return Ok(journal.finish(Outcome::Request(Box::new(standby))));
    }
    let (nodes, verdict) = (Principal::nodes(), command.verdict.as_ref());
    let (publisher, period) = (Publisher::LastApprover(&nodes), Period::from_secs(1));
    let trial = || publish_activation(context, &mut journal, (&standby, lineage), publisher, period, verdict);
    let failure = attempt::<_, V>(command, trial)?.err();
    let failure = failure.map(|why| format!("the standby change cannot be activated: {why}"));
    set_failure(context, standby, lineage, failure)
}

/// Runs `action` unless the leader has refused it. The inner error describes a rejection.
fn attempt<T, V: StateView>(
    command: &PublishHeld,
    action: impl FnOnce() -> ApplyResult<T, V>,
) -> ApplyResult<Result<T, String>, V> {
    if let Some(refusal) = &command.refusal {
        return Ok(Err(refusal.clone()));
    }
    match action() {
        Ok(value) => Ok(Ok(value)),
        Err(error @ (ApplyError::Storage(_) | ApplyError::Rejected(Rejection::VerdictOutdated))) => Err(error),
        Err(ApplyError::Rejected(rejection)) => Ok(Err(describe_rejection(&rejection))),
    }
}

fn set_failure<V: StateView>(
    context: &Context<'_, V>,
    mut request: PublishRequest,
    lineage: &Lineage,
    failure: Option<String>,
) -> ApplyResult<StateUpdate, V> {
    let failure = failure.map(|it| truncate(&it, ReviewStatement::MAX_COMMENT_BYTES));
    if request.failure() == failure.as_deref() {
        return Ok(StateUpdate::unchanged(Outcome::Request(Box::new(request))));
    }
    request.temporary.get_or_insert_default().failure.clone_from(&failure);
    let note = failure
        .as_deref()
        .unwrap_or("the standby change can be activated again");
    report(
        context,
        request,
        lineage,
        note,
        failure.as_ref().map(|_| WebhookEvent::Rejected),
    )
}

/// Stores `request` with an audit event. Released clients and verifiers accept a comment in any state.
fn report<V: StateView>(
    context: &Context<'_, V>,
    request: PublishRequest,
    lineage: &Lineage,
    note: &str,
    webhook: Option<WebhookEvent>,
) -> ApplyResult<StateUpdate, V> {
    let mut journal = Journal::new(context);
    let event = AuditEventBuilder::new(AuditAction::RequestCommented, &Principal::nodes(), &request.namespace);
    journal.record_event(event.for_request(&request).comment(Some(note)));
    if let Some(webhook) = webhook {
        journal.enqueue_webhooks(context, lineage, webhook)?;
    }
    journal.put(Change::PutRequest(Box::new(request.clone())));
    Ok(journal.finish(Outcome::Request(Box::new(request))))
}
