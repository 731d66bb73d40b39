//! Takes back a deploy that is still rolling out. Nobody has reviewed it, so this needs no `workflow.autoUndo`.
//!
//! It restores the values that the deploy replaced. If the rules refuse that undo, it fails the deploy in its rollout
//! instead, which withholds it from applications. A deploy that is unknown, delivered or failed is left alone.

use std::collections::BTreeSet;

use super::moving::MovingRollout;
use super::undo_write::take_back;
use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context, check_length, load_retained_version};
use crate::apply::journal::AuditEventBuilder;
use crate::apply::workflow::undo::undo_unavailable;
use crate::audit::AuditAction;
use crate::deploy::{DeployProgress, DeployRecord};
use crate::outcome::Outcome;
use crate::principal::Principal;
use crate::proposal::{RolloutResult, WithdrawDeploy};
use crate::stamp::ReviewStatement;
use crate::state::StateView;
use crate::stored_text::StoredText;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &WithdrawDeploy) -> ApplyResult<StateUpdate, V> {
    check_length("cause", Some(&command.cause), ReviewStatement::MAX_COMMENT_BYTES)?;
    let mut update = StateUpdate::unchanged(Outcome::DeployRecorded);
    let found = DeployRecord::find(context.view, &command.namespace, &command.id).map_err(ApplyError::Storage)?;
    if let Some(deploy) = found
        && deploy.progress(context.view).map_err(ApplyError::Storage)? == DeployProgress::RollingOut
    {
        update.changes = match undo(context, deploy, command) {
            Err(ApplyError::Rejected(refusal)) if !refusal.is_verdict_outdated() => {
                fail(context, deploy, command)?.changes
            }
            undone => undone?.changes,
        };
    }
    Ok(update)
}

fn undo<V: StateView>(
    context: &Context<'_, V>,
    deploy: DeployRecord<'_>,
    command: &WithdrawDeploy,
) -> ApplyResult<StateUpdate, V> {
    let mut change = deploy.to_change(context.view).map_err(ApplyError::Storage)?;
    let (key, base) = change
        .versions
        .pop_first()
        .ok_or_else(|| undo_unavailable("it has no key"))?;
    let written = load_retained_version(context, deploy.namespace, &key, base + 1)?;
    let lineage = context.existing_lineage(deploy.namespace)?;
    take_back(
        context,
        &lineage,
        &written,
        &StoredText::text_of(command),
        command.verdict.as_ref(),
    )
}

fn fail<V: StateView>(
    context: &Context<'_, V>,
    deploy: DeployRecord<'_>,
    command: &WithdrawDeploy,
) -> ApplyResult<StateUpdate, V> {
    let Some((owner, entry)) = deploy.find_in_ledger(context.view).map_err(ApplyError::Storage)? else {
        return Ok(StateUpdate::unchanged(Outcome::DeployRecorded));
    };
    let mut moving = MovingRollout::load(context, &owner)?;
    let (changes, cause) = (BTreeSet::from([entry.index]), StoredText::text_of(command));
    moving.end_all(&changes, RolloutResult::Failed, &cause);
    let description = moving.fail_some(&changes, &cause, command.batch.as_ref())?;
    let event = AuditEventBuilder::new(AuditAction::NamespaceUpdated, &Principal::operator(), &owner);
    moving.finish(Some((event, description)))
}
