//! Tells whether the next change would get its canary. For a deploy, it asks the function that admission asks.

use confman_translate::config_map::canary::{NoCanary, Surroundings, is_set_up};

use super::canary;
use super::input::Input;
use super::observe::State;
use super::plan::Plan;
use super::workload::{Workload, restart_obstacle};
use super::writers::deployer_obstacle;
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
    (!is_set_up(object, workload) || status.connection.is_none())
        .then(|| format!("the operator has yet to set up the canary of {workload}"))
}

/// Returns why a deploy gets no canary although that is set up. The pods may never settle, as when they were crashing already.
pub(super) fn find_no_canary(input: &Input, state: &State, plan: &Plan) -> Option<NoCanary> {
    let object = state.config_namespace.as_ref();
    let object = object.filter(|_| input.is_unreviewed && tests_deploys(input, state, plan))?;
    let surroundings = Surroundings {
        users: state.consumers.users().to_vec(),
        is_operator_running: true,
        has_canary_label: state.pod_admission.is_labelled,
    };
    let mut deployed = plan.deployed_maps().into_iter();
    deployed.find_map(|name| surroundings.find_obstacle(object, &name))
}

/// Whether deploys get a canary once there is no `obstacle`.
pub(super) fn tests_deploys(input: &Input, state: &State, plan: &Plan) -> bool {
    let has_canary = |workload: &Workload| can_restart(workload) && canary::is_restarted(state, &workload.reference());
    !tested_maps(state, plan).is_empty()
        && state.pod_admission.is_labelled
        && state.pod_admission.fix(input).is_none()
        && plan.workload.as_ref().is_some_and(has_canary)
}

/// Returns the `ConfigMap`s that accept deploys, and whose deployer can get a canary.
pub(super) fn tested_maps(state: &State, plan: &Plan) -> Vec<String> {
    let mut names = plan.deployed_maps();
    names.retain(|name| state.config_maps.get(name).and_then(deployer_obstacle).is_none());
    names
}

pub(super) fn can_restart(workload: &Workload) -> bool {
    workload.replicas().desired > 0 && restart_obstacle(workload).is_none()
}
