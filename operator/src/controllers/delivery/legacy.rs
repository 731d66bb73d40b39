//! Tells which changes the pods have, for the rollouts and watches from before cluster version 5 that have no ledger.

use std::ops::Range;

use confman_crds::{ConfigNamespaceStatus, DeliveryState, RolloutStatus, StageStatus, WorkloadStatus};

use crate::rollout_phase::{covers_all, last_good_revision};

/// Returns `status` without what an undo need not wait for: the watch, and the rollouts whose pods the change has left.
pub(super) fn without_returned(status: &ConfigNamespaceStatus, live: &Range<i64>) -> ConfigNamespaceStatus {
    let mut staged = status.clone();
    if !covers_all(status) {
        staged.rollouts.retain(|rollout| !has_left_all_pods(rollout, live));
        staged.watch_progress.take_if(|watch| watch.rollout.is_none());
    }
    staged
}

/// Whether no pod of `rollout` has the change that was `live` between these log indexes. The content that carries the
/// undo may still be rolling out, for the sake of other changes, to stages that never had this one.
fn has_left_all_pods(rollout: &RolloutStatus, live: &Range<i64>) -> bool {
    let has_undo = rollout.revision >= live.end && !rollout.deferred.contains(&live.end);
    let is_without_change = |stage: &StageStatus| {
        let is_replaced = |it: &WorkloadStatus| matches!(it.state, DeliveryState::Soaking | DeliveryState::Delivered);
        !live.contains(&stage.revision) && (stage.restart.is_none() || stage.workloads.iter().all(is_replaced))
    };
    // A change that overtook others is also in content with a lower revision.
    has_undo && !rollout.delivered_early.contains(&live.start) && rollout.stages.iter().all(is_without_change)
}

pub(super) fn unfinished_revisions(rollout: &RolloutStatus) -> Vec<i64> {
    let running = rollout
        .changes
        .iter()
        .copied()
        .filter(|it| *it > last_good_revision(rollout));
    running
        .chain(rollout.deferred.iter().copied())
        .chain(rollout.failed.iter().map(|it| it.revision))
        .collect::<Vec<_>>()
}

/// Whether pods of `rollout` may still have the inherited change at `revision`, which was undone at `undo`.
pub(super) fn is_behind(rollout: &RolloutStatus, revision: i64, undo: i64) -> bool {
    let has_change = |stage: &StageStatus| (revision..undo).contains(&stage.revision) && stage.digest != rollout.digest;
    let is_restoring = |stage: &StageStatus| has_change(stage) || stage.restart.is_some();
    let has_not_seen = rollout.changes.contains(&revision) && rollout.revision < undo;
    has_not_seen
        || (last_good_revision(rollout) < undo && undo <= rollout.revision && rollout.stages.iter().any(is_restoring))
}
