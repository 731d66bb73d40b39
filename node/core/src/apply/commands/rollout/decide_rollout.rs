//! Promotes or aborts a rollout for a publisher. Neither needs the operator.

use super::moving::{MovingRollout, refuse};
use crate::access::Action;
use crate::apply::StateUpdate;
use crate::apply::caller::Caller;
use crate::apply::context::{ApplyResult, Context, authorize, check_length, granting_groups};
use crate::apply::journal::{AuditEventBuilder, name_in_event};
use crate::audit::AuditAction;
use crate::ids::Timestamp;
use crate::outcome::Rejection;
use crate::proposal::{DecideRollout, RolloutDecision, RolloutResult};
use crate::rollout::{HeldState, Promotion};
use crate::safeguards::DEFAULT_BAKE;
use crate::stamp::ReviewStatement;
use crate::state::StateView;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &DecideRollout) -> ApplyResult<StateUpdate, V> {
    let (path, comment) = (&command.namespace, command.comment.as_deref());
    let caller = context.authenticated_caller(&command.actor, path)?;
    authorize(&caller.actor, Action::Publish, &context.existing_lineage(path)?, path)?;
    check_length("comment", comment, ReviewStatement::MAX_COMMENT_BYTES)?;
    let mut moving = MovingRollout::load(context, path)?;
    command.revision.map_or(Ok(()), |it| moving.check_revision(it))?;
    let reason = comment.map(|it| format!(": {it}")).unwrap_or_default();
    let description = match command.decision {
        RolloutDecision::Abort => abort(context, &mut moving, &caller, &reason)?,
        RolloutDecision::Promote { is_full, is_retry } => {
            let is_person = context
                .cluster()?
                .identity
                .check_person(&caller.login, &caller.actor.groups);
            is_person.map_err(|reason| Rejection::NotHuman {
                principal: caller.login.clone(),
                detail: reason.to_string(),
            })?;
            promote(context, &mut moving, command, &caller, (is_full, is_retry))? + &reason
        }
    };
    let groups = granting_groups(&caller.actor, Action::Publish, &moving.lineage);
    let event = AuditEventBuilder::new(AuditAction::NamespaceUpdated, caller.principal(), path).caller(&caller, groups);
    moving.finish(Some((event, description)))
}

/// Returns when the bake's own period is over; `None` before the bake.
fn end_of_bake<V: StateView>(moving: &MovingRollout<'_, '_, V>) -> Option<Timestamp> {
    let attempt = moving.rollout.attempt.as_ref().filter(|it| it.stage.is_none())?;
    Some(moving.rules.bake.unwrap_or(DEFAULT_BAKE).end_from(attempt.since))
}

fn abort<V: StateView>(
    context: &Context<'_, V>,
    moving: &mut MovingRollout<'_, '_, V>,
    caller: &Caller,
    reason: &str,
) -> ApplyResult<String, V> {
    const WAY_OUT: &str = "undo the request, or submit a revert for review";
    // The operator begins the bake anew when pods turn unhealthy.
    let reported = moving.rollout.attempt.as_ref().and_then(|it| it.ends_at);
    let end = end_of_bake(moving).map(|end| end.max(reported.unwrap_or(end)));
    if let Some(end) = end.filter(|end| context.time >= *end) {
        Err(refuse(format!("the bake ended at {end}; {WAY_OUT}")))?;
    }
    if moving.rollout.attempt.is_none() {
        let queued = moving.rollout.changes.iter().filter(|it| it.state == HeldState::Queued);
        let queued: std::collections::BTreeSet<_> = queued.map(|it| it.index).collect();
        if queued.is_empty() {
            Err(refuse(format!("no change is being rolled out; {WAY_OUT}")))?;
        }
        moving.rollout.begin(&queued, context.position.index);
    }
    let by = format!("by {}", name_in_event(context, caller.principal()));
    moving.end_running(RolloutResult::Aborted, &by);
    moving.fail(&format!("aborted {by}{reason}"))
}

/// Whether the running stage has had its soak. The nodes can tell that themselves if there is no health to observe.
fn has_soaked<V: StateView>(context: &Context<'_, V>, moving: &MovingRollout<'_, '_, V>) -> bool {
    let Some(attempt) = &moving.rollout.attempt else {
        return false;
    };
    let is_urgent_stage = attempt.is_urgent && attempt.stage.is_some();
    let end = attempt.timed_end(&moving.rules);
    (attempt.has_soaked && !is_urgent_stage) || end.is_some_and(|end| context.time >= end)
}

fn promote<V: StateView>(
    context: &Context<'_, V>,
    moving: &mut MovingRollout<'_, '_, V>,
    command: &DecideRollout,
    caller: &Caller,
    (is_full, is_retry): (bool, bool),
) -> Result<String, Rejection> {
    let (position, bake) = (moving.position(), moving.rules.stages.len());
    let (changes, skips_soak) = match position {
        Some(_) if is_retry => return Err(refuse("another change is being rolled out; promote or abort it first")),
        Some(at) => (
            moving.rollout.running(),
            !has_soaked(context, moving) || (is_full && at + 1 < bake),
        ),
        None => (moving.check_batch(command.batch.as_ref(), is_retry)?, is_full),
    };
    let mut promoters = name_in_event(context, caller.principal());
    if skips_soak {
        let identity = &context.cluster()?.identity;
        let is_second = |first: &&Promotion| {
            first.is_full == is_full
                && first.changes == changes
                && identity.resolve_person(&first.by) != *caller.principal()
        };
        let Some(first) = moving.rollout.promotion.as_ref().filter(is_second) else {
            let description = format!("asked to skip ahead with {}", moving.describe(&changes));
            let by = caller.principal().clone();
            moving.rollout.promotion = Some(Promotion { by, is_full, changes });
            return Ok(description);
        };
        promoters = format!("{} and {promoters}", name_in_event(context, &first.by));
    }
    let moved = match position {
        Some(at) if is_full && at < bake => moving.enter_stage(bake),
        Some(at) => moving.enter_stage(at + 1),
        // A bake would only fail again, so two people's override of a hold has none.
        None if is_full && is_retry => moving.accept(&changes),
        None => moving.start(&changes, if is_full { bake } else { 0 }),
    };
    Ok(format!("{moved}; promoted by {promoters}"))
}
