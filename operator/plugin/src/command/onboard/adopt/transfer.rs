//! Plans the move of an adopted workload to a new path below its present one, the origin.
//!
//! 1. The new path gets the origin's projections and `values`, and each `ConfigMap` names it as its next owner.
//! 2. The origin drops them and the workload. That needs an approval, which is offered only while both paths have the same
//!    values and no `checks` fail. Until then, deploys and hotfixes go through the origin. While review is off, the edit
//!    itself waits that long.
//! 3. The operator changes the owner of each `ConfigMap` in one write, which keeps its content and its merge base. If that
//!    content has changed after all, it is held.
//! 4. The workload opts in to the new path, which gets the origin's stages.

mod checks;
mod values;

use confman_crds::{ConfigNamespace, ROLLOUT_OPT_IN_ANNOTATION, ReaderRollout, WorkloadRef};
use confman_translate::adoption::NEXT_OWNER_ANNOTATION;
use confman_translate::adoption::moving::MOVE_ANNOTATION;
use kube::ResourceExt as _;
use serde_json::json;

use super::{access, consents};
use crate::command::onboard::input::Input;
use crate::command::onboard::observe::State;
use crate::command::onboard::observe::origin::{Origin, Record};
use crate::command::onboard::plan::Plan;
use crate::command::onboard::workload::{Workload, to_patch};
use crate::command::onboard::write::Write;
use crate::command::onboard::{config_namespace, inheritance};
use crate::failure::Failure;
use crate::objects::json_patch::{JsonPatch, add, remove_annotation, set_annotation};
use crate::text::comma_separated;

pub(super) fn extend_plan(
    input: &Input,
    state: &State,
    workload: &Workload,
    origin: &Origin,
    plan: &mut Plan,
) -> Result<(), Failure> {
    let (from, to, names) = (&origin.object.spec.path, &input.args.path, &origin.config_maps);
    plan.moves_from = Some(from.clone());
    plan.notes.push(format!(
        "{workload} moves from {from} to {to} with ConfigMap {}, and no pod restarts. The old keys and their history \
         stay in {from}, where a change no longer reaches it: delete them afterwards, also from any ConfigSet",
        comma_separated(names)
    ));
    plan.notes.push(format!(
        "if Git has ConfigNamespace {} or Confman's annotations, suspend its sync until you have committed what \
         `onboard` prints for both paths after the move",
        origin.object.name_any()
    ));

    let is_moved = |name: &&String| state.config_maps.get(*name).is_some_and(|map| consents(input, map));
    plan.awaited_maps = names.iter().filter(|name| !is_moved(name)).cloned().collect();

    // The move has begun. Once the origin has given up a ConfigMap or its projections, the first steps are not planned
    // again: the operator changes the remaining owners, and then only step 4 is left.
    if let Some((object, record)) = state.config_namespace.as_ref().zip(origin.record.as_ref()) {
        if plan.awaited_maps.is_empty() {
            return finish(input, workload, origin, (object, record), plan);
        }
        if plan.awaited_maps.len() < names.len() || origin.projections.is_empty() {
            return Ok(());
        }
    }

    checks::require_movable(input, state, workload, origin)?;

    // Each ConfigMap consents to the move by naming its next owner.
    for map in names.iter().filter_map(|name| state.config_maps.get(name)) {
        if map.annotations().get(NEXT_OWNER_ANNOTATION) != Some(&input.name) {
            let consent = set_annotation(map, NEXT_OWNER_ANNOTATION, &input.name);
            plan.setup.extend(JsonPatch::new(map, vec![consent]).map(Write::Patch));
        }
    }

    plan.adoptions.clone_from(&origin.projections);
    let declared = declare(input, state, workload, origin, plan)?;
    access::grant(input, state, &declared, plan)?;
    values::copy(input, origin, plan)?;
    // With review, this edit waits for its approval. Without, it would apply at once, so it is not written until the
    // new path is ready.
    if !input.is_unreviewed || can_take_over(state, plan) {
        plan.setup
            .extend(leave(origin, &workload.reference()).map(Write::Patch));
    }
    Ok(())
}

/// Whether the new path has all the values, and its projections are in effect.
fn can_take_over(state: &State, plan: &Plan) -> bool {
    let status = state.config_namespace.as_ref().and_then(|it| it.status.as_ref());
    plan.setup.is_empty()
        && plan.awaited_requests.is_empty()
        && status.is_some_and(|status| plan.adoptions.iter().all(|it| status.projections.contains(it)))
}

/// Plans the `ConfigNamespace` of the new path, with the origin's projections and the `Record` of the move.
fn declare(
    input: &Input,
    state: &State,
    workload: &Workload,
    origin: &Origin,
    plan: &mut Plan,
) -> Result<ConfigNamespace, Failure> {
    let existing = state.config_namespace.as_ref();
    let mut desired = config_namespace::desired(input, existing, None, false)?;
    desired.spec.projections.clone_from(&origin.projections);
    let mut fresh = config_namespace::desired(input, None, None, false)?;
    fresh.spec.projections.clone_from(&origin.projections);
    inheritance::let_deploys_pass(input, state, &mut desired, &mut fresh, &mut plan.notes);
    plan.has_other_settings = desired.spec != fresh.spec;
    let reference = workload.reference();
    let record = Record {
        from: origin.object.name_any(),
        workload: format!("{:?}/{}", reference.kind, reference.name).to_lowercase(),
        config_maps: origin.config_maps.clone(),
        values: origin.values_id(),
        rollout: origin.rollout().map(|rollout| only_for(rollout, &reference)),
    };
    let text = json!(record).to_string();
    if let Some(object) = existing.filter(|_| origin.record.as_ref() != Some(&record)) {
        let update = set_annotation(object, MOVE_ANNOTATION, &text);
        plan.setup
            .extend(JsonPatch::new(object, vec![update]).map(Write::Patch));
    }
    desired.annotations_mut().insert(MOVE_ANNOTATION.to_owned(), text);
    plan.setup.extend(Write::between(existing, &desired));
    Ok(desired)
}

/// Returns the stages of `rollout` that list `workload`, without anything else that they select.
fn only_for(rollout: &ReaderRollout, workload: &WorkloadRef) -> ReaderRollout {
    let mut own = rollout.clone();
    own.stages.retain(|stage| stage.workloads.contains(workload));
    for stage in &mut own.stages {
        stage.workloads = vec![workload.clone()];
        stage.readers.clear();
        stage.namespaces.clear();
        stage.accept_checks = false;
    }
    own
}

/// Takes the projections and the workload out of the origin in one edit, so that one approval decides on both.
fn leave(origin: &Origin, workload: &WorkloadRef) -> Option<JsonPatch> {
    let mut spec = origin.object.spec.clone();
    spec.projections
        .retain(|it| !origin.config_maps.contains(&it.config_map_name));
    let mut operations = vec![add("/spec/projections", &spec.projections)];
    if let Some(rollout) = &mut spec.rollout {
        rollout.stages.retain_mut(|stage| {
            let was_listed = stage.workloads.contains(workload);
            stage.workloads.retain(|listed| listed != workload);
            !(was_listed && stage.workloads.is_empty() && stage.readers.is_empty() && stage.namespaces.is_empty())
        });
        operations.push(if rollout.stages.is_empty() {
            json!({"op": "remove", "path": "/spec/rollout"})
        } else {
            add("/spec/rollout", rollout)
        });
    }
    JsonPatch::new(&origin.object, operations).filter(|_| spec != origin.object.spec)
}

/// Plans step 4. The annotation that records the move is removed last, once nothing else is left to patch.
fn finish(
    input: &Input,
    workload: &Workload,
    origin: &Origin,
    (object, record): (&ConfigNamespace, &Record),
    plan: &mut Plan,
) -> Result<(), Failure> {
    if workload.object.annotations().get(ROLLOUT_OPT_IN_ANNOTATION) != Some(&input.name) {
        let opt_in = set_annotation(&workload.object, ROLLOUT_OPT_IN_ANNOTATION, &input.name);
        plan.repairs.extend(to_patch(workload, vec![opt_in]));
    }
    if let (None, Some(rollout)) = (&object.spec.rollout, &record.rollout) {
        plan.repairs
            .extend(JsonPatch::new(object, vec![add("/spec/rollout", rollout)]));
    }
    if plan.repairs.is_empty() {
        checks::require_no_late_change(input, origin, record)?;
        plan.repairs
            .extend(JsonPatch::new(object, vec![remove_annotation(MOVE_ANNOTATION)]));
    }
    Ok(())
}
