//! Tells whether the next change would get its canary. For a deploy, these are the conditions that admission checks.

use confman_crds::WorkloadKind;
use kube::ResourceExt as _;

use super::canary;
use super::input::Input;
use super::observe::State;
use super::plan::Plan;
use super::workload::Workload;
use crate::governance::Governed as _;

/// Returns what has yet to happen. What waiting cannot change, such as a workload without replicas, has a note instead.
pub(super) fn obstacle(input: &Input, state: &State, plan: &Plan) -> Option<String> {
    let object = state.config_namespace.as_ref()?;
    if !object.is_applied() {
        return Some(format!(
            "the spec of ConfigNamespace {} is not in effect yet",
            input.name
        ));
    }
    let (status, deployed) = (object.status.as_ref()?, plan.deployed_maps());
    if let Some(name) = deployed.iter().find(|name| !status.adopted_config_maps.contains(name)) {
        return Some(format!("the operator has yet to adopt ConfigMap {name}"));
    }
    let workload = plan.workload.as_ref().filter(|_| tests_deploys(input, state, plan))?;
    let is_watched = status.watch_progress.as_ref().is_some_and(|progress| {
        let mut watched = progress.workloads.iter().filter(|it| it.restart.is_some());
        progress.rollout.as_ref().is_some_and(|it| it.had_pod_admission)
            && watched.any(|it| it.kind == workload.kind && it.name == workload.object.name_any())
    });
    (!is_watched || status.connection.is_none())
        .then(|| format!("the operator has yet to set up the canary of {workload}"))
}

/// Returns why the pods rule out a canary for now. They may never settle, as when they were crashing already.
pub(super) fn unsettled(input: &Input, state: &State, plan: &Plan) -> Option<String> {
    let workload = plan
        .workload
        .as_ref()
        .filter(|_| input.is_unreviewed && tests_deploys(input, state, plan))?;
    let deployed = plan.deployed_maps();
    let sharers = state.consumers.sharers(workload, &deployed);
    sharers.iter().chain([workload]).find_map(unsettled_pods)
}

/// Whether deploys get a canary once there is no `obstacle`.
pub(super) fn tests_deploys(input: &Input, state: &State, plan: &Plan) -> bool {
    let has_canary = |workload: &Workload| can_restart(workload) && canary::is_restarted(state, &workload.reference());
    !plan.deployed_maps().is_empty()
        && state.pod_admission.is_labelled
        && state.pod_admission.fix(input).is_none()
        && plan.workload.as_ref().is_some_and(has_canary)
}

fn can_restart(workload: &Workload) -> bool {
    workload.spec()["replicas"] != 0
        && workload.object.data["status"]["desiredNumberScheduled"] != 0
        && workload.restart_obstacle().is_none()
}

fn unsettled_pods(workload: &Workload) -> Option<String> {
    let fields = if workload.kind == WorkloadKind::DaemonSet {
        ["currentNumberScheduled", "updatedNumberScheduled", "numberReady"]
    } else {
        ["replicas", "updatedReplicas", "readyReplicas"]
    };
    let [all, updated, ready] = fields.map(|field| workload.object.data["status"][field].as_i64().unwrap_or_default());
    let observed = &workload.object.data["status"]["observedGeneration"];
    let is_observed =
        observed.as_i64().or_else(|| observed.as_str()?.parse().ok()) >= workload.object.metadata.generation;
    (can_restart(workload) && (ready == 0 || !is_observed || updated < all))
        .then(|| format!("a deploy gets no canary until {workload} has a ready pod and no old ones"))
}
