//! The leader's timed steps for temporary changes. A step that fails is reported once, and tried again later.
//!
//! The leader proposes `PublishWaiting` both to undo a published request whose `expiresAfter` has passed, and to check
//! whether an approved standby change could still be activated. No client waits for the result. So a refusal is stored
//! in the request as its `failure`, with an audit event and a webhook each time that its text changes.

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context, Lineage};
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::apply::workflow::activation::publish_activation;
use crate::apply::workflow::decide::supersede_approved;
use crate::apply::workflow::publication::Publisher;
use crate::apply::workflow::undo::{UndoInput, apply_undo, can_still_be_served};
use crate::audit::AuditAction;
use crate::ids::Period;
use crate::outcome::Outcome;
use crate::principal::Principal;
use crate::proposal::PublishWaiting;
use crate::publish_request::{PublishRequest, UndoRecord};
use crate::stamp::ReviewStatement;
use crate::state::{Change, StateView};
use crate::stored_text::{self, StoredText};
use crate::webhook::WebhookEvent;

/// Takes `request` back if its time is over.
pub(super) fn expire<V: StateView>(
    context: &Context<'_, V>,
    mut request: PublishRequest,
    lineage: &Lineage,
    command: &PublishWaiting,
) -> ApplyResult<StateUpdate, V> {
    let Some(end) = request.expires_at().filter(|end| *end <= context.time) else {
        return Ok(StateUpdate::unchanged(Outcome::Request(Box::new(request))));
    };

    // If the namespace is gone, or later changes have replaced every value for good, there is nothing to restore.
    let own = lineage.first().filter(|it| it.path == request.namespace);
    let is_deleted = own.is_none_or(|it| request.predates_namespace(it));
    let is_covered = request
        .undoable_changes(context.view)
        .map_err(ApplyError::Storage)?
        .is_empty();
    if is_deleted || (is_covered && !can_still_be_served(context, &request)?) {
        let note = stored_text::expired_at(end).with_clause(Some(stored_text::keys_published_since()));
        request.undone = Some(Box::new(UndoRecord {
            by: Principal::nodes(),
            at: context.time,
            position: context.position,
            comment: Some(note.to_string()),
        }));
        return report(context, request, lineage, note, None);
    }

    let undo = || {
        let input = UndoInput {
            request: request.clone(),
            lineage,
            caller: None,
            is_expiry: true,
            comment: Some(stored_text::expired_at(end)),
            verdict: command.verdict.as_ref(),
        };
        apply_undo(context, input)
    };
    match attempt::<_, V>(command, undo)? {
        Ok(update) => Ok(update),
        Err(why) => set_failure(context, request, lineage, Some(stored_text::cannot_expire(&why))),
    }
}

/// Closes `standby` if its time is over, and otherwise records whether it could be activated.
pub(super) fn recheck_standby<V: StateView>(
    context: &Context<'_, V>,
    mut standby: PublishRequest,
    lineage: &Lineage,
    command: &PublishWaiting,
) -> ApplyResult<StateUpdate, V> {
    let mut journal = Journal::new(context);
    if let Some(end) = standby.available_until().filter(|end| *end <= context.time) {
        let note = stored_text::standby_ran_out(end);
        supersede_approved(context, &mut journal, &mut standby, lineage, note)?;
        return Ok(journal.finish(Outcome::Request(Box::new(standby))));
    }
    // This activation is only a test. Its journal is dropped, so nothing is published and its period does not matter.
    let (nodes, verdict) = (Principal::nodes(), command.verdict.as_ref());
    let (publisher, period) = (Publisher::LastApprover(&nodes), Period::from_secs(1));
    let trial = || publish_activation(context, &mut journal, (&standby, lineage), publisher, period, verdict);
    let failure = attempt::<_, V>(command, trial)?.err();
    let failure = failure.map(|why| stored_text::standby_unavailable(&why));
    set_failure(context, standby, lineage, failure)
}

/// Runs `action` unless the leader has refused it. The inner error describes a rejection.
fn attempt<T, V: StateView>(
    command: &PublishWaiting,
    action: impl FnOnce() -> ApplyResult<T, V>,
) -> ApplyResult<Result<T, StoredText>, V> {
    if let Some(refusal) = StoredText::comment_of(command) {
        return Ok(Err(refusal));
    }
    match action() {
        Ok(value) => Ok(Ok(value)),
        Err(ApplyError::Rejected(refusal)) if !refusal.is_verdict_outdated() => Ok(Err(refusal.into_stored_text())),
        Err(error) => Err(error),
    }
}

/// Stores and reports `failure`, unless the request already has the same one. `None` reports that a standby change can
/// be activated again.
fn set_failure<V: StateView>(
    context: &Context<'_, V>,
    mut request: PublishRequest,
    lineage: &Lineage,
    failure: Option<StoredText>,
) -> ApplyResult<StateUpdate, V> {
    let failure = failure.map(|it| it.truncated(ReviewStatement::MAX_COMMENT_BYTES));
    if request.failure() == failure.as_ref().map(StoredText::as_str) {
        return Ok(StateUpdate::unchanged(Outcome::Request(Box::new(request))));
    }
    request.temporary.get_or_insert_default().failure = failure.clone().map(String::from);
    let webhook = failure.as_ref().map(|_| WebhookEvent::Rejected);
    let note = failure.unwrap_or_else(stored_text::standby_available_again);
    report(context, request, lineage, note, webhook)
}

/// Stores `request` with an audit event. It is a comment, as in the stored audit chains that replay must reproduce.
fn report<V: StateView>(
    context: &Context<'_, V>,
    request: PublishRequest,
    lineage: &Lineage,
    note: StoredText,
    webhook: Option<WebhookEvent>,
) -> ApplyResult<StateUpdate, V> {
    let mut journal = Journal::new(context);
    let event = AuditEventBuilder::new(AuditAction::RequestCommented, &Principal::nodes(), &request.namespace);
    journal.record_event(event.for_request(&request).comment(note));
    if let Some(webhook) = webhook {
        journal.enqueue_webhooks(context, lineage, webhook)?;
    }
    journal.put(Change::PutRequest(Box::new(request.clone())));
    Ok(journal.finish(Outcome::Request(Box::new(request))))
}
