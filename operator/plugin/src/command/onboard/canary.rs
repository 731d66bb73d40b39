//! Plans the workload's place in `spec.rollout`: a stage that tries each change on one of its pods.
//!
//! The workload joins such a stage, or gets a new last one. Neither is a loosening, so neither needs an approval.

use confman_crds::{ConfigNamespace, ConfigNamespaceSpec, ReaderRollout, ReaderStage, WorkloadRef};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use serde_json::Value;

use super::config_namespace::Undo;
use super::config_namespace::turn_on_undo;
use super::input::Input;
use super::observe::State;
use super::plan::Plan;
use super::restarts::managed_references;
use super::workload::Workload;
use crate::failure::Failure;
use crate::objects::canary_limits;
use crate::objects::json_patch::{JsonPatch, add, test};

// These are the limits of the CRD.
const MAX_STAGES: usize = 8;
const MAX_WORKLOADS: usize = 16;

/// Whether the workload has a place in `spec.rollout`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Canary {
    Present,
    /// The switch adds it.
    Planned,
    /// A workload that uses a `ConfigMap` joins the projection's own rollout instead.
    Unavailable,
}

/// Decides whether `workload` gets a canary, and notes why not.
///
/// One is planned unless a suitable stage lists the workload already, the user may lack the role to add one, or the
/// team's own rollout settings are in the way. A workload that reads over HTTP already gets one only if a flag asks for
/// it.
pub(super) fn choose(input: &Input, state: &State, workload: &Workload, notes: &mut Vec<String>) -> Canary {
    let reference = workload.reference();
    let spec = state.config_namespace.as_ref().map(|object| &object.spec);
    let rollout = spec.and_then(|spec| spec.rollout.as_ref());
    if rollout.is_some() && (input.args.soak.is_some() || input.args.bake.is_some()) {
        notes.push("spec.rollout keeps its bake and the soak of its present stages; edit it to change them".to_owned());
    }
    let mut stages = rollout.into_iter().flat_map(|rollout| &rollout.stages);
    if stages.any(|stage| stage.workloads.contains(&reference) && (stage.restart || !input.args.restarts())) {
        return Canary::Present;
    }
    let is_writing = input.args.apply || input.args.approve;
    let ask_again = "runs this again with --soak 2m, or with --restart if it reads only at start-up";
    // Without the cluster, the user's role is not known, so a canary is added only on request.
    let is_unknown = state.cluster.is_none() && !input.args.has_rollout_flag();
    let why = if is_unknown || (input.args.reader && is_writing && !input.is_admin_of(&input.args.path)) {
        format!("to add one, an admin of {} {ask_again}", input.args.path)
    } else if let Some(obstacle) = spec.and_then(|spec| find_obstacle(input, spec, &reference)) {
        format!("ConfigNamespace {} keeps {obstacle}", input.name)
    } else if input.args.reader && is_reading(workload) && !input.args.has_rollout_flag() {
        format!("it reads already. To add one, an admin {ask_again}")
    } else {
        return Canary::Planned;
    };
    notes.push(format!("onboard adds no canary for {workload}: {why}"));
    Canary::Unavailable
}

/// Whether a rollout of either form restarts the workload already.
pub(super) fn is_restarted(state: &State, reference: &WorkloadRef) -> bool {
    let rollout = state.config_namespace.as_ref().and_then(|it| it.spec.rollout.as_ref());
    let mut stages = rollout.into_iter().flat_map(|rollout| &rollout.stages);
    let of_projections = state.projections().iter().filter_map(|it| it.rollout.as_ref());
    let mut projection_stages = of_projections.flat_map(|rollout| &rollout.stages);
    stages.any(|stage| stage.restart && stage.workloads.contains(reference))
        || projection_stages.any(|stage| stage.workloads.contains(reference))
}

/// Whether an earlier run has made `workload` a reader: it has the variable that names its token file.
fn is_reading(workload: &Workload) -> bool {
    let containers = workload.spec()["template"]["spec"]["containers"].as_array();
    let variables = containers
        .into_iter()
        .flatten()
        .filter_map(|container| container["env"].as_array());
    variables
        .flatten()
        .any(|variable| variable["name"] == "CONFMAN_TOKEN_FILE")
}

/// Names the team's setting that a canary would have to change, and how to change it.
fn find_obstacle(input: &Input, spec: &ConfigNamespaceSpec, workload: &WorkloadRef) -> Option<String> {
    let restart = if input.args.restarts() { ", restart: true" } else { "" };
    let stage = format!("a stage of spec.rollout with `pods: 1, perWorkload: true{restart}`");
    for projection in &spec.projections {
        let Some(rollout) = &projection.rollout else { continue };
        let name = &projection.config_map_name;
        let is_target = !input.args.reader && *name == input.projection_name();
        if is_target || rollout.stages.iter().any(|own| own.workloads.contains(workload)) {
            return Some(format!(
                "the rollout of projection {name}, which restarts whole workloads. For a canary, replace it with {stage}"
            ));
        }
    }
    if spec.watch.is_some() {
        return Some(format!(
            "its spec.watch, which withholds nothing. For a canary, replace it with {stage}"
        ));
    }
    let stages = &spec.rollout.as_ref()?.stages;
    let last = stages.last()?;
    let ends_with_everyone = last.pods.is_none() && last.readers.is_empty() && last.namespaces.is_empty();
    let can_append = !ends_with_everyone && stages.len() < MAX_STAGES;
    (!can_append && !stages.iter().any(|own| can_join(input, own))).then(|| {
        format!(
            "its stages, and none can follow stage {}. For a canary, insert {stage}",
            last.name
        )
    })
}

fn can_join(input: &Input, stage: &ReaderStage) -> bool {
    stage.pods == Some(IntOrString::Int(1))
        && stage.per_workload
        && stage.restart == input.args.restarts()
        && stage.workloads.len() < MAX_WORKLOADS
}

/// Adds `workload` to `spec.rollout` of `object`, with automatic undo if `undo` says so, and returns the same change as a
/// patch.
pub(super) fn add_to_rollout(
    input: &Input,
    object: &mut ConfigNamespace,
    workload: WorkloadRef,
    undo: Undo,
) -> Result<Option<JsonPatch>, Failure> {
    let mut operations = if let Some(rollout) = &mut object.spec.rollout {
        join_or_append(input, &mut rollout.stages, workload)
    } else {
        let rollout = object.spec.rollout.insert(ReaderRollout {
            stages: vec![new_stage(input, &[], workload)],
            bake: input.args.bake.map(|bake| bake.to_string()),
        });
        vec![test("/spec/rollout", Value::Null), add("/spec/rollout", rollout)]
    };
    if let Undo::Workflow(window) = undo {
        operations.extend(turn_on_undo(object, window)?);
    }
    Ok(JsonPatch::new(object, operations))
}

fn join_or_append(input: &Input, stages: &mut Vec<ReaderStage>, workload: WorkloadRef) -> Vec<Value> {
    if let Some((index, stage)) = stages.iter_mut().enumerate().find(|(_, stage)| can_join(input, stage)) {
        let path = format!("/spec/rollout/stages/{index}");
        stage.workloads.push(workload.clone());
        return vec![
            test(&format!("{path}/name"), &stage.name),
            add(&format!("{path}/workloads/-"), workload),
        ];
    }
    let stage = new_stage(input, stages, workload);
    stages.push(stage.clone());
    vec![add("/spec/rollout/stages/-", stage)]
}

fn new_stage(input: &Input, earlier: &[ReaderStage], workload: WorkloadRef) -> ReaderStage {
    let mut name = "canary".to_owned();
    let mut number = 1;
    while earlier.iter().any(|stage| stage.name == name) {
        number += 1;
        name = format!("canary-{number}");
    }
    ReaderStage {
        name,
        workloads: vec![workload],
        pods: Some(IntOrString::Int(1)),
        per_workload: true,
        restart: input.args.restarts(),
        readers: Vec::new(),
        namespaces: Vec::new(),
        accept_checks: false,
        checks: Vec::new(),
        soak: input.args.soak.map(|soak| soak.to_string()),
        deadline: None,
        promote: None,
    }
}

/// Says what the canaries of the planned workload, and of those that share its adopted `ConfigMap`s, cannot detect or do.
pub(super) fn limits(input: &Input, state: &State, plan: &Plan) -> Vec<String> {
    let Some(workload) = plan.workload.as_ref().filter(|_| !input.args.approve) else {
        return Vec::new();
    };
    let restarts = input.args.restarts() && !input.args.reload;
    let adopted: Vec<_> = plan.adoptions.iter().map(|it| it.config_map_name.clone()).collect();
    let sharers = state.consumers.sharers(workload, &adopted);
    let mut members = vec![(workload, restarts)];
    members.extend(sharers.iter().map(|sharer| (sharer, true)));
    members.retain(|(member, _)| !plan.left_out.contains(&member.reference()));
    if members.is_empty() {
        return Vec::new();
    }
    let limits = members
        .into_iter()
        .flat_map(|(member, restarts)| canary_limits::find(member, restarts));
    let object = state
        .origin
        .as_ref()
        .map(|it| &it.object)
        .or(state.config_namespace.as_ref());
    let notes = limits.map(|limit| format!("{}; {}", limit.message, limit.fix));
    notes
        .chain(canary_limits::without_metric_check(input.args.path.as_str(), object))
        .collect()
}

/// Says what the new canary of `workload` depends on. `sources` are the `ConfigMap`s that move to Confman.
pub(super) fn caveat(input: &Input, state: &State, workload: &Workload, sources: &[String]) -> Option<String> {
    if !input.args.restarts() {
        return Some(format!(
            "each change waits until one pod of {workload} has fetched it. If it reads only at start-up, add --restart"
        ));
    }
    let target = input.projection_name();
    let fix = state.pod_admission.fix(input)?;
    let references = managed_references(input, workload, sources);
    let mounted = references.iter().find(|reference| reference.is_refreshed)?;
    let target = if input.args.adopt { &mounted.name } else { &target };
    Some(format!(
        "{workload} mounts ConfigMap {target} as a directory, so without pod admission all its pods get each change at \
         once. For a canary, {fix}"
    ))
}
