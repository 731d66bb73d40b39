//! Decides whether the team's changes get automatic undo, and which object asks for it.
//!
//! It begins with the first rollout. Not earlier, since undoing the move would delete every value; and not later, so
//! that the team can turn it off.

use super::config_namespace::Undo;
use confman_api::ids::Period;
use confman_api::rollout_settings::{DEFAULT_BAKE, DEFAULT_SOAK};
use confman_crds::ConfigNamespace;

use super::canary::Canary;
use super::input::Input;
use super::observe::{MIN_UNDO_WINDOW, State};
use super::workload::{Workload, restart_obstacle};

/// `object` is the `ConfigNamespace` before `workload` joins its rollout.
pub(super) fn choose(
    input: &Input,
    state: &State,
    object: &ConfigNamespace,
    workload: &Workload,
    canary: Canary,
    notes: &mut Vec<String>,
) -> Undo {
    let (name, target) = (&input.name, input.projection_name());
    let mut projections = object.spec.projections.iter();
    let is_first_rollout = match canary {
        Canary::Present => false,
        Canary::Planned => object.spec.rollout.is_none() && projections.all(|projection| projection.rollout.is_none()),
        Canary::Unavailable => {
            projections.any(|projection| projection.config_map_name == target && projection.rollout.is_none())
        }
    };

    let workflow = object.spec.workflow.as_ref();
    let is_decided = workflow.is_some_and(|it| it.auto_undo.is_some());
    if canary == Canary::Planned && !is_first_rollout && !is_decided {
        notes.push(format!(
            "ConfigNamespace {name} keeps its workflow. To undo every change whose rollout fails, set \
             spec.workflow.autoUndo"
        ));
    }
    if !is_first_rollout || is_decided || unobservable_warning(input, state, workload).is_some() {
        return Undo::Unchanged;
    }

    let Some(window) = input.undo_window else {
        notes.push(format!(
            "workflow.maxUndoWindow is too short or cannot be read, so a failed rollout undoes nothing until \
             ConfigNamespace {name} gets autoUndo and a defaultUndoWindow in spec.workflow"
        ));
        return Undo::Unchanged;
    };

    let own_window = workflow.and_then(|it| Period::parse(it.default_undo_window.as_deref()?).ok());
    // The workflow is preferred, because it covers every change. If it cannot be used, the ConfigSet asks for the undo
    // of its own edits. A reader has no ConfigSet, and then gets none.
    if own_window.is_none_or(|own| own >= MIN_UNDO_WINDOW) {
        notes.extend(short_window_warning(input, own_window.unwrap_or(window)));
        return Undo::Workflow(window);
    }

    let obstacle = format!("needs a defaultUndoWindow of {MIN_UNDO_WINDOW} to outlast a rollout");
    if input.args.reader {
        notes.push(format!(
            "a failed change is withheld, but not undone: spec.workflow.autoUndo {obstacle}"
        ));
        return Undo::Unchanged;
    }
    notes.push(format!(
        "only edits of ConfigSet {name} are undone if their rollout fails; spec.workflow.autoUndo covers every change, \
         but {obstacle}"
    ));
    Undo::ConfigSet(window)
}

fn short_window_warning(input: &Input, window: Period) -> Option<String> {
    let soak = input.args.soak.unwrap_or(DEFAULT_SOAK).as_secs();
    let bake = input.args.bake.unwrap_or(DEFAULT_BAKE).as_secs();
    (soak.saturating_add(bake) >= window.as_secs()).then(|| {
        format!(
            "the soak and the bake outlast the undo window of {window}, so a late failure is not undone. Raise \
             spec.workflow.defaultUndoWindow"
        )
    })
}

/// Returns a warning if `workload` has no pods of its own, from which the operator could judge a change, or
/// does not replace them.
pub(super) fn unobservable_warning(input: &Input, state: &State, workload: &Workload) -> Option<String> {
    if let Some(why) = restart_obstacle(workload).filter(|_| input.args.restarts()) {
        return Some(format!(
            "every rollout to {workload} blocks until its pods have the change, and none is undone: {why}"
        ));
    }
    if let Some(rollout) = &state.argo_rollout
        && !input.args.adopt
    {
        return Some(format!(
            "Argo Rollouts runs the pods of {workload}, through the workloadRef of Rollout {rollout}. The \
             operator does not see them, so no change is tested on them or undone. Each change starts that Rollout, \
             but its stable pods share the ConfigMap. With --adopt, the Rollout gets a canary"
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
