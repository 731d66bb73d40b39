//! Promoting, aborting and failing before cluster version 5, which always concern all running changes.

use super::moving::{MovingRollout, WAY_OUT, refuse};
use crate::apply::caller::Caller;
use crate::apply::context::{ApplyError, ApplyResult, Context};
use crate::apply::staging::put_rollout;
use crate::effect::inheriting_descendants;
use crate::outcome::Rejection;
use crate::proposal::{DecideRollout, RolloutResult};
use crate::rollout::{ChangeState, Choice, Promotion, WithheldChange};
use crate::state::StateView;
use crate::stored_text::{self, StoredText};

pub(super) fn abort<V: StateView>(
    context: &Context<'_, V>,
    moving: &mut MovingRollout<'_, '_, V>,
    caller: &Caller,
    reason: Option<&StoredText>,
) -> ApplyResult<StoredText, V> {
    moving.check_bake_is_not_over()?;
    if moving.rollout.attempt.is_none() {
        let queued = moving
            .rollout
            .changes
            .iter()
            .filter(|it| it.state == ChangeState::Queued);
        let queued: std::collections::BTreeSet<_> = queued.map(|it| it.index).collect();
        if queued.is_empty() {
            Err(refuse(format!("no change is being rolled out; {WAY_OUT}")))?;
        }
        moving.rollout.begin(&queued, context.position.index);
    }
    let by = caller.principal().to_string();
    moving.end_all(
        &moving.rollout.running(),
        RolloutResult::Aborted,
        &stored_text::decided_by(&by),
    );
    moving.legacy_fail(&stored_text::aborted_by(&by).followed_by(reason))
}

pub(super) fn promote<V: StateView>(
    context: &Context<'_, V>,
    moving: &mut MovingRollout<'_, '_, V>,
    command: &DecideRollout,
    caller: &Caller,
    (is_full, is_retry): (bool, bool),
) -> Result<StoredText, Rejection> {
    let (position, bake) = (moving.position(), moving.plan.stages.len());
    let (changes, skips_soak) = match position {
        Some(_) if is_retry => return Err(refuse("another change is being rolled out; promote or abort it first")),
        Some(at) => (
            moving.rollout.running(),
            !moving.has_soaked() || (is_full && at + 1 < bake),
        ),
        None => (
            moving.check_batch(
                command.batch.as_ref(),
                Choice {
                    is_retry,
                    ..Choice::default()
                },
            )?,
            is_full,
        ),
    };

    // Skipping a soak takes two people. The first one's promotion is only recorded.
    let mut promoters = vec![caller.principal().to_string()];
    if skips_soak {
        let identity = &context.cluster()?.identity;
        let is_second = |first: &&Promotion| {
            first.is_full == is_full
                && first.changes == changes
                && identity.resolve_person(&first.by) != *caller.principal()
        };
        let Some(first) = moving.rollout.promotion.as_ref().filter(is_second) else {
            let description = stored_text::skip_requested(&moving.describe(&changes));
            let by = caller.principal().clone();
            moving.rollout.promotion = Some(Promotion {
                by,
                login: None,
                is_full,
                changes,
            });
            return Ok(description);
        };
        promoters.insert(0, first.by.to_string());
    }

    let moved = match position {
        Some(at) if is_full && at < bake => moving.enter_stage(bake),
        Some(at) => moving.enter_stage(at + 1),
        // When two people override a failure, the bake is skipped, because it would only fail again.
        None if is_full && is_retry => moving.accept(&changes),
        None => moving.start(&changes, if is_full { bake } else { 0 }),
    };
    Ok(stored_text::promoted_by(&moved, &promoters))
}

impl<V: StateView> MovingRollout<'_, '_, V> {
    /// Withholds the running changes from every reader, including those of descendants that are rolling them out.
    pub(super) fn legacy_fail(&mut self, cause: &StoredText) -> ApplyResult<StoredText, V> {
        let index = self.context.position.index;
        let descendants = inheriting_descendants(self.context.view, &self.namespace.path);
        for descendant in descendants.map_err(ApplyError::Storage)? {
            let Some(mut rollout) = descendant.active_rollout().cloned() else {
                continue;
            };

            let is_failing = |own: &WithheldChange| {
                let mut running = self.rollout.changes.iter().filter(|it| it.is_running());
                running.any(|it| it.overlaps(&own.namespace, own.first_index, own.index))
            };
            if rollout.changes.iter().any(|own| own.is_running() && is_failing(own)) {
                rollout.stop(&ChangeState::Queued, index);
            }
            // The descendant only queues the changes, so that one retry of this rollout releases them everywhere.
            for own in rollout.changes.iter_mut().filter(|own| is_failing(own)) {
                own.state = ChangeState::Queued;
            }

            // A descendant that has finished its own bake gives them up too.
            for change in self.rollout.changes.iter().filter(|it| it.is_running()) {
                let is_listed = |own: &WithheldChange| change.overlaps(&own.namespace, own.first_index, own.index);
                if descendant.path.is_below(&change.namespace) && !rollout.changes.iter().any(is_listed) {
                    let (position, state) = (
                        rollout.changes.partition_point(|it| it.index < change.index),
                        ChangeState::Queued,
                    );
                    rollout.changes.insert(
                        position,
                        WithheldChange {
                            state,
                            ..change.clone()
                        },
                    );
                    rollout.mark_switched(index);
                }
            }

            if descendant.active_rollout() != Some(&rollout) {
                self.stopped.push(put_rollout(&descendant, rollout));
            }
        }

        let description = stored_text::holding_back(&self.describe(&self.rollout.running()), cause);
        self.rollout.stop(&ChangeState::Failed(cause.to_string()), index);
        Ok(description)
    }
}
