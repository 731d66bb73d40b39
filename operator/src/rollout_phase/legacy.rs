//! The phases of a projection's rollout from before cluster version 5, whose state is in `status.rollouts`.

use confman_crds::{DeliveryState, FailedChange, RolloutStatus, StageStatus};

use super::workloads::describe_workloads_in_state;
use crate::telemetry::metrics::RolloutPhase;

/// Whether `stage` has finished rolling out the current content of `rollout`.
pub(crate) fn has_passed(rollout: &RolloutStatus, stage: &StageStatus) -> bool {
    stage.digest == rollout.digest && stage.restart.is_none()
}

/// Returns the log index up to which every change is fully rolled out. A status from release 0.2, which had no bake,
/// records this index per stage instead of in `last_good`.
pub(crate) fn last_good_revision(rollout: &RolloutStatus) -> i64 {
    let passed = rollout.stages.iter().map(|stage| stage.delivered_revision).min();
    let good = rollout.last_good.as_ref().map(|good| good.revision);
    good.or(passed).unwrap_or(rollout.revision)
}

/// Whether all stages have passed, and the content is still being monitored before it becomes the last good one.
pub(crate) fn is_baking(rollout: &RolloutStatus) -> bool {
    let last_good = rollout.last_good.as_ref();
    let is_new = last_good.is_some_and(|good| good.digest != rollout.digest);
    is_new && rollout.stages.iter().all(|stage| has_passed(rollout, stage))
}

/// Returns the stages that have received the content of `rollout`.
fn reached_stages(rollout: &RolloutStatus) -> impl Iterator<Item = &StageStatus> {
    rollout.stages.iter().filter(|stage| stage.digest == rollout.digest)
}

/// Returns the failure messages of the stages of `rollout`. If no stage records a failure, reports the workloads that
/// fail with the last good content instead.
pub(crate) fn rollout_failures(rollout: &RolloutStatus) -> Vec<String> {
    let failures: Vec<_> = rollout.stages.iter().filter_map(|it| it.failure.clone()).collect();
    if !failures.is_empty() {
        return failures;
    }
    let failed =
        reached_stages(rollout).flat_map(|stage| describe_workloads_in_state(&stage.workloads, DeliveryState::Failed));
    failed
        .map(|why| format!("the last good values fail too: {why}"))
        .collect()
}

pub(crate) fn rollout_blockers(rollout: &RolloutStatus) -> Vec<String> {
    let stage_blockers = |stage: &StageStatus| {
        let check = stage.blocked.as_ref().map(|why| format!("stage {}: {why}", stage.name));
        describe_workloads_in_state(&stage.workloads, DeliveryState::Waiting)
            .chain(check)
            .collect::<Vec<_>>()
    };
    reached_stages(rollout).flat_map(stage_blockers).collect()
}

/// Returns the failed changes that the content of `rollout` leaves out, and that somebody must revert or retry.
pub(crate) fn held_failures(rollout: &RolloutStatus) -> impl Iterator<Item = &FailedChange> {
    let held = rollout.failed.iter().filter(|it| rollout.held.contains(&it.revision));
    held.filter(|it| !it.retrying && !it.replaced)
}

pub(crate) fn phase(rollout: &RolloutStatus) -> RolloutPhase {
    if !rollout_failures(rollout).is_empty() {
        RolloutPhase::Failed
    } else if !rollout_blockers(rollout).is_empty() {
        RolloutPhase::Blocked
    } else if is_baking(rollout) || !rollout.stages.iter().all(|stage| has_passed(rollout, stage)) {
        RolloutPhase::Running
    } else {
        RolloutPhase::Complete
    }
}

/// Like [`phase`], but a failed change that is still withheld counts as a failure.
pub(super) fn phase_with_held(rollout: &RolloutStatus) -> RolloutPhase {
    if held_failures(rollout).next().is_some() {
        RolloutPhase::Failed
    } else {
        phase(rollout)
    }
}
