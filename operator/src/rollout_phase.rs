//! How far the rollouts and the watch in a `ConfigNamespace`'s status have come. Plans, conditions and metrics all go by this.

use confman_crds::{ConfigNamespaceStatus, DeliveryState, RolloutStatus, StageStatus, WatchProgress, WorkloadStatus};

pub(crate) use crate::telemetry::metrics::Phase;

/// Whether `stage` has passed with the content of `rollout`.
pub(crate) fn has_passed(rollout: &RolloutStatus, stage: &StageStatus) -> bool {
    stage.digest == rollout.digest && stage.restart.is_none()
}

/// Log index up to which every change has finished its rollout. Release 0.2 had no bake, and recorded it by stage only.
pub(crate) fn good_revision(rollout: &RolloutStatus) -> i64 {
    let passed = rollout.stages.iter().map(|stage| stage.delivered_revision).min();
    let good = rollout.last_good.as_ref().map(|good| good.revision);
    good.or(passed).unwrap_or(rollout.revision)
}

/// Whether all stages have passed, and are still watched.
pub(crate) fn is_baking(rollout: &RolloutStatus) -> bool {
    let is_new = rollout
        .last_good
        .as_ref()
        .is_some_and(|good| good.digest != rollout.digest);
    is_new && rollout.stages.iter().all(|stage| has_passed(rollout, stage))
}

/// The stages that have the content of `rollout`.
fn reached(rollout: &RolloutStatus) -> impl Iterator<Item = &StageStatus> {
    rollout.stages.iter().filter(|stage| stage.digest == rollout.digest)
}

/// `Deployment shop (1/2)`, and the workload's message.
pub(crate) fn describe(workload: &WorkloadStatus) -> String {
    let why = workload.message.as_ref().map(|why| format!(": {why}"));
    let (kind, name, updated, desired) = (workload.kind, &workload.name, workload.updated, workload.desired);
    format!("{kind:?} {name} ({updated}/{desired}){}", why.unwrap_or_default())
}

fn in_state(workloads: &[WorkloadStatus], state: DeliveryState) -> impl Iterator<Item = String> {
    workloads.iter().filter(move |it| it.state == state).map(describe)
}

/// Why `rollout` has failed. Pods can also fail with the last good content, which is no stage's failure.
pub(crate) fn rollout_failures(rollout: &RolloutStatus) -> Vec<String> {
    let failures: Vec<_> = rollout
        .stages
        .iter()
        .filter_map(|stage| stage.failure.clone())
        .collect();
    if !failures.is_empty() {
        return failures;
    }
    let failed = reached(rollout).flat_map(|stage| in_state(&stage.workloads, DeliveryState::Failed));
    failed
        .map(|why| format!("the last good values fail too: {why}"))
        .collect()
}

/// The workloads and checks that block `rollout`.
pub(crate) fn rollout_blockers(rollout: &RolloutStatus) -> Vec<String> {
    let of_stage = |stage: &StageStatus| {
        let check = stage.blocked.as_ref().map(|why| format!("stage {}: {why}", stage.name));
        in_state(&stage.workloads, DeliveryState::Waiting)
            .chain(check)
            .collect::<Vec<_>>()
    };
    reached(rollout).flat_map(of_stage).collect()
}

/// The workloads and checks that block `watch`.
pub(crate) fn watch_blockers(watch: &WatchProgress) -> Vec<String> {
    let check = watch.blocked.as_ref().map(|why| format!("watch: {why}"));
    in_state(&watch.workloads, DeliveryState::Waiting)
        .chain(check)
        .collect()
}

pub(crate) fn phase(rollout: &RolloutStatus) -> Phase {
    if !rollout_failures(rollout).is_empty() {
        Phase::Failed
    } else if !rollout_blockers(rollout).is_empty() {
        Phase::Blocked
    } else if is_baking(rollout) || !rollout.stages.iter().all(|stage| has_passed(rollout, stage)) {
        Phase::Running
    } else {
        Phase::Complete
    }
}

fn watch_phase(watch: &WatchProgress) -> Phase {
    if watch.failure.is_some() {
        Phase::Failed
    } else if !watch_blockers(watch).is_empty() {
        Phase::Blocked
    } else if watch.delivered_revision < watch.revision {
        Phase::Running
    } else {
        Phase::Complete
    }
}

/// The worst phase in `status`; none without rollouts or a watch.
pub(crate) fn worst_phase(status: &ConfigNamespaceStatus) -> Option<Phase> {
    let unwritable = |rollout: &RolloutStatus| rollout.blocked.as_ref().map_or(Phase::Complete, |_| Phase::Blocked);
    let rollouts = status.rollouts.iter().map(|it| phase(it).max(unwritable(it)));
    rollouts.chain(status.watch_progress.iter().map(watch_phase)).max()
}
