//! Derives the phases of a `ConfigNamespace`'s rollouts and of its `spec.watch` (health monitoring after a publish)
//! from the object's status. Used by planners, conditions and metrics.

use confman_crds::{
    ConfigNamespaceStatus, DeliveryState, FailedChange, RolloutStatus, StageStatus, WatchProgress, WorkloadStatus,
};

pub(crate) use crate::telemetry::metrics::RolloutPhase;

/// Converts a log index, term or version to the signed integer that a status stores, saturating at `i64::MAX`.
pub(crate) fn saturating_i64(index: u64) -> i64 {
    i64::try_from(index).unwrap_or(i64::MAX)
}

/// Whether `status` records an active watch, a projection with a rollout, or the progress of a rollout.
pub(crate) fn has_rollouts(status: &ConfigNamespaceStatus) -> bool {
    status.watch.is_some()
        || status.rollout.is_some()
        || !status.rollouts.is_empty()
        || status.projections.iter().any(|it| it.rollout.is_some())
}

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

/// Formats a workload as `Deployment shop (1/2)`, followed by its message.
pub(crate) fn describe_workload(workload: &WorkloadStatus) -> String {
    let why = workload.message.as_ref().map(|why| format!(": {why}"));
    let (kind, name, updated, desired) = (workload.kind, &workload.name, workload.updated, workload.desired);
    format!("{kind:?} {name} ({updated}/{desired}){}", why.unwrap_or_default())
}

fn describe_workloads_in_state(workloads: &[WorkloadStatus], state: DeliveryState) -> impl Iterator<Item = String> {
    workloads
        .iter()
        .filter(move |it| it.state == state)
        .map(describe_workload)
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

/// Names what `watch` is monitoring: the watch, or the stage or bake of a rollout to HTTP readers.
pub(crate) fn watch_name(watch: &WatchProgress) -> String {
    match &watch.rollout {
        None => "watch".to_owned(),
        Some(rollout) => match &rollout.stage {
            Some(stage) => format!("stage {stage}"),
            None if rollout.attempt > 0 => "bake".to_owned(),
            None => "rollout".to_owned(),
        },
    }
}

/// Returns the failed changes that the content of `rollout` leaves out, and that somebody must revert or retry.
pub(crate) fn held_failures(rollout: &RolloutStatus) -> impl Iterator<Item = &FailedChange> {
    let held = rollout.failed.iter().filter(|it| rollout.held.contains(&it.revision));
    held.filter(|it| !it.retrying && !it.replaced)
}

pub(crate) fn watch_blockers(watch: &WatchProgress) -> Vec<String> {
    let check = watch
        .blocked
        .as_ref()
        .map(|why| format!("{}: {why}", watch_name(watch)));
    describe_workloads_in_state(&watch.workloads, DeliveryState::Waiting)
        .chain(check)
        .collect()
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

fn watch_phase(watch: &WatchProgress) -> RolloutPhase {
    let mut changes = watch.rollout.iter().flat_map(|it| &it.changes);
    if watch.failure.is_some() || changes.any(|it| it.failed) {
        RolloutPhase::Failed
    } else if !watch_blockers(watch).is_empty() {
        RolloutPhase::Blocked
    } else if watch.delivered_revision < watch.revision {
        RolloutPhase::Running
    } else {
        RolloutPhase::Complete
    }
}

/// Returns the worst phase of all rollouts and the watch in `status`; `None` if there are none.
pub(crate) fn worst_phase(status: &ConfigNamespaceStatus) -> Option<RolloutPhase> {
    let blocked_phase = |rollout: &RolloutStatus| match rollout.blocked {
        _ if held_failures(rollout).next().is_some() => RolloutPhase::Failed,
        Some(_) => RolloutPhase::Blocked,
        None => RolloutPhase::Complete,
    };
    let rollouts = status.rollouts.iter().map(|it| phase(it).max(blocked_phase(it)));
    rollouts.chain(status.watch_progress.iter().map(watch_phase)).max()
}
