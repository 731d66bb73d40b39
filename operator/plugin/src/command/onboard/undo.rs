//! Decides whether the team's changes get automatic undo, and which object asks for it.
//!
//! It begins with the first rollout. Not earlier, since undoing the move would delete every value; and not later, so
//! that the team can turn it off.

use confman_api::cluster_version::COMPOSABLE_SETTINGS_VERSION;
use confman_api::ids::Period;
use confman_crds::ConfigNamespace;

use super::input::Input;
use super::observe::{MIN_UNDO_WINDOW, State};
use super::workload::Workload;

/// Where to turn automatic undo on, and with which window.
#[derive(Clone, Copy)]
pub(super) enum Undo {
    Unchanged,
    /// In `spec.workflow` of the `ConfigNamespace`, for every change.
    Workflow(Period),
    /// In the `ConfigSet`, for its edits only.
    ConfigSet(Period),
}

/// `object` is the `ConfigNamespace` before `workload` joins its rollout.
pub(super) fn choose(
    input: &Input,
    state: &State,
    object: &ConfigNamespace,
    workload: &Workload,
    notes: &mut Vec<String>,
) -> Undo {
    let (name, target) = (&input.name, input.projection_name());
    let mut projections = object.spec.projections.iter();
    let is_first_rollout = projections.any(|it| it.config_map_name == target && it.rollout.is_none());
    let workflow = object.spec.workflow.as_ref();
    let is_decided = workflow.is_some_and(|it| it.auto_undo.is_some());
    if !is_first_rollout || is_decided || unobservable_warning(state, workload).is_some() {
        return Undo::Unchanged;
    }
    let Some(window) = input.undo_window else {
        notes.push(format!(
            "workflow.maxUndoWindow is too short or cannot be read, so a failed rollout undoes nothing until ConfigSet \
             {name} gets autoUndo and an undoWindow"
        ));
        return Undo::Unchanged;
    };
    let version = state
        .cluster
        .as_ref()
        .and_then(|it| it.status.as_ref()?.cluster_version);
    let own_window = workflow.and_then(|it| Period::parse(it.default_undo_window.as_deref()?).ok());
    let obstacle = if version < Some(i32::from(COMPOSABLE_SETTINGS_VERSION)) {
        format!("needs cluster version {COMPOSABLE_SETTINGS_VERSION}")
    } else if own_window.is_some_and(|own| own < MIN_UNDO_WINDOW) {
        format!("needs a defaultUndoWindow of {MIN_UNDO_WINDOW} to outlast a rollout")
    } else {
        return Undo::Workflow(window);
    };
    notes.push(format!(
        "only edits of ConfigSet {name} are undone if their rollout fails; spec.workflow.autoUndo covers every change, \
         but {obstacle}"
    ));
    Undo::ConfigSet(window)
}

/// Returns a warning if `workload` has no pods of its own, from which the operator could judge a change, or
/// does not replace them.
pub(super) fn unobservable_warning(state: &State, workload: &Workload) -> Option<String> {
    if let Some(why) = workload.restart_obstacle() {
        return Some(format!(
            "every rollout to {workload} blocks until its pods have the change, and none is undone: {why}"
        ));
    }
    if let Some(rollout) = &state.argo_rollout {
        return Some(format!(
            "Argo Rollouts runs the pods of {workload}, through the workloadRef of Rollout {rollout}. The \
             operator does not see them, so no change is tested on them or undone. Each change starts that Rollout, \
             but its stable pods share the ConfigMap"
        ));
    }
    (workload.spec()["replicas"] == 0).then(|| {
        format!(
            "{workload} has no replicas, as under KEDA or Flagger, so its changes pass as Untested, without \
             checks, and are not undone. If it runs pods at other times, set autoUndo and defaultUndoWindow in \
             spec.workflow of the ConfigNamespace"
        )
    })
}
