//! Writes to the audit log how the rollout of a change has ended.

use crate::apply::StateUpdate;
use crate::apply::commands::request::undo_rollout::check_is_monitored;
use crate::apply::context::{ApplyError, ApplyResult, Context, check_length, invalid_field};
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::audit::AuditAction;
use crate::cluster_version::Feature;
use crate::digest::Digest;
use crate::ids::NamespacePath;
use crate::outcome::Outcome;
use crate::principal::Principal;
use crate::proposal::{MoveRollout, RolloutOutcome, RolloutResult};
use crate::publish_request::{PublishRequest, StepKind};
use crate::rollout::{direct_write_id, skipped_row};
use crate::stamp::ReviewStatement;
use crate::state::{Change, StateView};
use crate::stored_text::{self, StoredText};

const MAX_TARGET_BYTES: usize = 300;

/// Records an outcome that the operator has observed, unless the same one is already recorded.
pub(super) fn record<V: StateView>(
    context: &Context<'_, V>,
    command: &MoveRollout,
    outcome: &RolloutOutcome,
) -> ApplyResult<StateUpdate, V> {
    let namespace = &command.namespace;
    check_length("target", Some(&outcome.target), MAX_TARGET_BYTES)?;
    check_length("detail", Some(&outcome.detail), ReviewStatement::MAX_COMMENT_BYTES)?;
    check_is_monitored(context, &context.existing_lineage(namespace)?, namespace)?;
    let change_id = direct_write_id(outcome.index).filter(|_| outcome.index < context.position.index);
    let change_id = change_id.ok_or_else(|| invalid_field("index", "the log has no such entry"))?;
    let moved = Outcome::RolloutMoved {
        decided: Vec::new(),
        revision: command.revision,
    };
    // A nonce made from the outcome detects a repeated report. Its prefix keeps it apart from the nonces of stamps,
    // which have only hex digits.
    let RolloutOutcome {
        index,
        target,
        ended_at,
        ..
    } = outcome;
    let identity = format!(
        "{namespace} {index} {target} {} {ended_at}",
        <&str>::from(outcome.result)
    );
    let nonce = format!("outcome-{}", Digest::of(identity.as_bytes()).hex());
    if context.view.nonce(&nonce).map_err(ApplyError::Storage)?.is_some() {
        return Ok(StateUpdate::unchanged(moved));
    }
    let request = find_request(context, namespace, outcome)?;
    let mut journal = Journal::new(context);
    journal.record_event(to_event(&Principal::operator(), namespace, request.as_ref(), outcome));
    let request_id = request.map_or(change_id, |it| it.id);
    journal.put(Change::PutNonce { nonce, request_id });
    journal.put_all(mark_if_skipped(context, namespace, outcome));
    Ok(journal.finish(moved))
}

/// Returns the row that keeps a skipped change from being shown as delivered.
pub(super) fn mark_if_skipped<V: StateView>(
    context: &Context<'_, V>,
    namespace: &NamespacePath,
    outcome: &RolloutOutcome,
) -> Option<Change> {
    if outcome.result != RolloutResult::Skipped || !context.has(Feature::AdoptedConfigMaps) {
        return None;
    }
    skipped_row(namespace, outcome.index)
}

/// Returns the request that `outcome` names, if it published the change in `namespace` or an ancestor. The undo of a
/// request has the same ID, and another index.
pub(super) fn find_request<V: StateView>(
    context: &Context<'_, V>,
    namespace: &NamespacePath,
    outcome: &RolloutOutcome,
) -> ApplyResult<Option<PublishRequest>, V> {
    let found = outcome.request_id.as_ref().map(|id| context.view.request(id));
    let found = found.transpose().map_err(ApplyError::Storage)?.flatten();
    Ok(found.filter(|request| {
        let mut steps = request.steps.iter();
        (request.namespace == *namespace || namespace.is_below(&request.namespace))
            && steps.any(|step| step.kind == StepKind::Published && step.position.index == outcome.index)
    }))
}

/// In stored audit chains, every other action with a `workflow` is a step of the review, or a publish.
pub(super) fn to_event(
    actor: &Principal,
    namespace: &NamespacePath,
    request: Option<&PublishRequest>,
    outcome: &RolloutOutcome,
) -> AuditEventBuilder {
    let event = match request {
        Some(request) => AuditEventBuilder::new(AuditAction::RequestCommented, actor, namespace).for_request(request),
        None => AuditEventBuilder::new(AuditAction::NamespaceUpdated, actor, namespace),
    };
    let (result, cause) = (<&str>::from(outcome.result), StoredText::text_of(outcome));
    let comment = stored_text::rollout_ended(result, outcome.index, &outcome.target, outcome.ended_at, &cause);
    event.comment(comment.truncated(ReviewStatement::MAX_COMMENT_BYTES))
}
