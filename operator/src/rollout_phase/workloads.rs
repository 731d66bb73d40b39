//! Reads and describes the status of a rollout's workloads.

use confman_crds::{DeliveryState, RestartStatus, WorkloadStatus};

/// Formats a workload as `Deployment shop (1/2)`, followed by its message.
pub(crate) fn describe_workload(workload: &WorkloadStatus) -> String {
    let why = workload.message.as_ref().map(|why| format!(": {why}"));
    let (kind, name, updated, desired) = (workload.kind, &workload.name, workload.updated, workload.desired);
    format!("{kind:?} {name} ({updated}/{desired}){}", why.unwrap_or_default())
}

pub(crate) fn describe_workloads_in_state(
    workloads: &[WorkloadStatus],
    state: DeliveryState,
) -> impl Iterator<Item = String> {
    workloads
        .iter()
        .filter(move |it| it.state == state)
        .map(describe_workload)
}

/// Whether only `spec.watch` lists `workload`, so that it gets each change when that is published.
pub(crate) fn is_watched(workload: &WorkloadStatus) -> bool {
    workload.restart.is_none() && workload.stage.as_deref() == Some("watch")
}

/// Whether pods of `workload` still have a change that was withdrawn or undone.
pub(crate) fn is_returning(workload: &WorkloadStatus) -> bool {
    workload.restart.as_ref().is_some_and(|restart| restart.returning)
}

/// Whether pods are being replaced, or their files are being updated.
pub(crate) fn has_old_pods(restart: &RestartStatus) -> bool {
    restart.annotation.is_some()
        || !restart.evicting.is_empty()
        || !restart.outdated.is_empty()
        || restart.refreshed_by.is_some()
}

/// Whether pods of `workload` must still be replaced to get their values.
pub(crate) fn is_restarting(workload: &WorkloadStatus) -> bool {
    let Some(restart) = &workload.restart else { return false };
    let is_incomplete = has_old_pods(restart) || workload.updated < workload.desired;
    restart.returning || (workload.state == DeliveryState::RollingOut && is_incomplete)
}

/// Whether `names`, such as `Deployment shop`, include `workload`.
pub(crate) fn is_among(workload: &WorkloadStatus, names: &[String]) -> bool {
    names.contains(&workload.reference().to_string())
}
