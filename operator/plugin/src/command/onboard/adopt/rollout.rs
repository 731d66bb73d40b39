//! Plans that all workloads that use the adopted `ConfigMap`s join the rollout. Only their metadata changes.
//!
//! The *named* workload is the one on the command line, and a *sharer* is another that uses one of its `ConfigMap`s. A
//! workload *opts in* with an annotation that names the `ConfigNamespace`, which lets the operator restart it. It
//! *joins* when a stage of `spec.rollout` lists it.

use confman_crds::{ConfigNamespace, ROLLOUT_OPT_IN_ANNOTATION};
use kube::ResourceExt as _;

use crate::command::onboard::canary::{self, Canary};
use crate::command::onboard::config_namespace::{Undo, turn_on_undo};
use crate::command::onboard::input::Input;
use crate::command::onboard::observe::State;
use crate::command::onboard::plan::Plan;
use crate::command::onboard::workload::{Workload, restart_obstacle, to_patch};
use crate::command::onboard::{protection, restarts, switch, undo};
use crate::failure::Failure;
use crate::objects::json_patch::JsonPatch;

/// Adds `workload` and its sharers to the rollout of `object`, and returns where automatic undo begins.
pub(super) fn join(
    input: &Input,
    state: &State,
    workload: &Workload,
    object: &mut ConfigNamespace,
    plan: &mut Plan,
) -> Result<Undo, Failure> {
    let config_maps: Vec<_> = plan.adoptions.iter().map(|it| it.config_map_name.clone()).collect();
    let mut joining = Vec::new();
    for mut member in members(input, state, workload, &config_maps, &mut plan.notes) {
        let (is_named, mut annotations) = (member.reference() == workload.reference(), Vec::new());
        if input.args.reload && is_named {
            annotations.extend(restarts::mark_as_reloading(&mut member));
        }
        annotations.extend(switch::opt_in(input, &member)?);
        let opt_in = to_patch(&member, annotations);
        // A member that a rollout restarts already only gets back any missing annotations. Another one joins, unless no
        // stage can be added for it or a restart means downtime; `choose` and `may_join` note why.
        if canary::is_restarted(state, &member.reference()) {
            restore_opt_in(opt_in, &mut plan.repairs);
        } else if canary::choose(input, state, &member, &mut plan.notes) != Canary::Planned {
            plan.notes
                .push(format!("no change restarts {member} until a rollout lists it"));
        } else if restarts::may_join(input, &member, is_named, &config_maps, &mut plan.notes) {
            plan.switch.extend(opt_in);
            joining.push(member);
        } else {
            plan.left_out.push(member.reference());
        }
    }

    let Some(first) = joining.first() else {
        return Ok(Undo::Unchanged);
    };

    // This must precede `add_to_rollout`, since automatic undo begins only if `object` has no rollout yet.
    let auto_undo = undo::choose(input, state, object, first, Canary::Planned, &mut plan.notes);
    let (tested_maps, mut operations) = (protection::tested_maps(state, plan), Vec::new());
    for member in &joining {
        plan.notes.extend(describe_gain(member, &tested_maps));
        plan.notes.extend(canary::caveat(input, state, member, &config_maps));
        if let Some(owner) = member.template_owner() {
            plan.notes.push(format!(
                "{member} runs the pod template of {owner}, and joins the stage in its place"
            ));
        }
        // These warn about a workload whose pods cannot test a change.
        plan.notes.extend(if member.reference() == workload.reference() {
            undo::unobservable_warning(input, state, member)
        } else {
            restart_obstacle(member)
                .map(|why| format!("every rollout to {member} blocks until its pods have the change: {why}"))
        });

        // This also changes `object`, so the next member joins the same stage. Automatic undo is added once, below.
        if let Some(patch) = canary::add_to_rollout(input, object, member.reference(), Undo::Unchanged)? {
            operations.extend(patch.operations);
        }
    }

    if let Undo::Workflow(window) = auto_undo {
        operations.extend(turn_on_undo(object, window)?);
    }
    plan.switch.extend(JsonPatch::new(object, operations));
    Ok(auto_undo)
}

/// Says what the rollout gives `workload`. `tested_maps` are the `ConfigMap`s whose deploys can get a canary.
fn describe_gain(workload: &Workload, tested_maps: &[String]) -> Option<String> {
    if !protection::can_restart(workload) {
        return None;
    }
    if !workload.uses_any(tested_maps) {
        return Some(format!(
            "{workload} gains a canary for each change that is made through Confman"
        ));
    }
    Some(match find_checksum(workload) {
        Some(annotation) => format!(
            "the annotation {annotation} gives {workload} a new pod template with each edit. As with `kubectl rollout \
             restart`, its old pods now keep the old file, but a bad edit gets no undo. For a canary and an undo, remove \
             that annotation: Confman restarts the pods"
        ),
        None => format!(
            "{workload} gains a canary: a deployed edit reaches one pod first, and is undone if that fails. With a \
             checksum annotation or `kubectl rollout restart`, old pods keep the old file, but the edit gets no undo"
        ),
    })
}

/// Finds an annotation of the pod template by which a chart restarts the pods when a `ConfigMap` changes.
fn find_checksum(workload: &Workload) -> Option<String> {
    let annotations = workload.template().metadata?.annotations?;
    annotations.into_keys().find(|name| {
        let name = name.to_lowercase();
        (name.contains("checksum") || name.ends_with("hash")) && !name.contains("secret")
    })
}

/// Returns `workload` and its sharers, apart from those that have opted in to another `ConfigNamespace`.
fn members(
    input: &Input,
    state: &State,
    workload: &Workload,
    config_maps: &[String],
    notes: &mut Vec<String>,
) -> Vec<Workload> {
    let mut members = vec![workload.clone()];
    for sharer in state.consumers.sharers(workload, config_maps) {
        match sharer.object.annotations().get(ROLLOUT_OPT_IN_ANNOTATION) {
            Some(owner) if *owner != input.name => notes.push(format!(
                "{sharer} shares a ConfigMap, but ConfigNamespace {owner} rolls it out, so no change of {} restarts \
                 it. Restart it yourself, or give it a ConfigMap of its own",
                input.args.path
            )),
            Some(_) | None => members.push(sharer),
        }
    }
    members
}

/// The opt-in goes first, so that the operator may replace the pods when it overwrites a `ConfigMap`. A patch that points
/// the workload back has it already.
fn restore_opt_in(opt_in: Option<JsonPatch>, repairs: &mut Vec<JsonPatch>) {
    if let Some(patch) = opt_in
        && !repairs
            .iter()
            .any(|it| it.resource == patch.resource && it.name == patch.name)
    {
        repairs.insert(0, patch);
    }
}
