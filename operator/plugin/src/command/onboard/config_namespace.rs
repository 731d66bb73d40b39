//! Plans the `ConfigNamespace`: the team's roles, the projection, and automatic undo.

use confman_api::access::Role;
use confman_api::ids::Period;
use confman_api::principal::Principal;
use confman_crds::{ConfigNamespace, Projection, ProjectionFormat, Roles, WorkloadRef};
use confman_translate::rollout::resolve_stages;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::input::Input;
use crate::failure::{Failure, FailureKind};
use crate::objects::json_patch::{JsonPatch, add, test};

/// Returns `existing`, or a new object, with the roles of the team and of `reader` and, if `needs_projection`, the
/// projection.
pub(super) fn desired(
    input: &Input,
    existing: Option<&ConfigNamespace>,
    reader: Option<&Principal>,
    needs_projection: bool,
) -> Result<ConfigNamespace, Failure> {
    let mut object = match existing {
        Some(existing) => existing.clone(),
        None => ConfigNamespace::new(
            &input.name,
            parse(json!({"clusterRef": input.cluster_ref(), "path": input.args.path}))?,
        ),
    };
    object.metadata.namespace = Some(input.namespace.clone());
    for (role, member) in input.args.members() {
        grant(object.spec.roles.get_or_insert_default(), role, member);
    }
    if let Some(reader) = reader {
        // Unlike a stronger role, this one gives an application its secrets.
        let (viewers, reader) = (
            &mut object.spec.roles.get_or_insert_default().viewer,
            reader.to_string(),
        );
        if !viewers.contains(&reader) {
            viewers.push(reader);
        }
    }
    if !needs_projection {
        return Ok(object);
    }
    let (name, projections) = (input.projection_name(), &mut object.spec.projections);
    match projections.iter().find(|it| it.config_map_name == name) {
        None => projections.push(parse(json!({"configMapName": name, "format": "keys"}))?),
        Some(projection) if projection.format == ProjectionFormat::Keys => {}
        Some(_) => return Err(unusable_projection(input, "does not have the format keys")),
    }
    Ok(object)
}

pub(super) fn has_role(object: &ConfigNamespace, subject: &Principal) -> bool {
    let roles = object.spec.roles.iter();
    let mut lists = roles.flat_map(|it| [&it.viewer, &it.secret_reader, &it.editor, &it.publisher, &it.admin]);
    lists.any(|subjects| subjects.contains(&subject.to_string()))
}

/// Gives `role` to `subject`, unless it has that or a stronger one.
fn grant(roles: &mut Roles, role: Role, subject: &Principal) {
    let subject = subject.to_string();
    let strongest_first = [
        (Role::Admin, &mut roles.admin),
        (Role::Publisher, &mut roles.publisher),
        (Role::Editor, &mut roles.editor),
        (Role::Viewer, &mut roles.viewer),
    ];
    for (listed_role, subjects) in strongest_first {
        if subjects.contains(&subject) {
            return;
        }
        if listed_role == role {
            subjects.push(subject);
            return;
        }
    }
}

/// Adds `workload` to the rollout of the projection in `object`, with automatic undo if `undo` says so, and returns
/// the same change as a patch. `None` if the rollout has it. This form is for a workload that gets no canary.
pub(super) fn add_to_projection_rollout(
    input: &Input,
    object: &mut ConfigNamespace,
    workload: WorkloadRef,
    undo: Undo,
) -> Result<Option<JsonPatch>, Failure> {
    let name = input.projection_name();
    let mut projections = object.spec.projections.iter_mut().enumerate();
    let Some((index, projection)) = projections.find(|(_, it)| it.config_map_name == name) else {
        return Ok(None);
    };
    let (path, stage_index) = (format!("/spec/projections/{index}"), stage_of(index, projection, &name));
    let change = match &mut projection.rollout {
        Some(rollout) if rollout.stages.iter().any(|stage| stage.workloads.contains(&workload)) => return Ok(None),
        Some(rollout) => {
            let stage = stage_index.and_then(|index| Some((index, rollout.stages.get_mut(index)?)));
            let (stage_index, stage) =
                stage.ok_or_else(|| unusable_projection(input, "has no stage that writes it"))?;
            stage.workloads.push(workload.clone());
            add(&format!("{path}/rollout/stages/{stage_index}/workloads/-"), workload)
        }
        None => {
            let stage = json!({"name": "main", "workloads": [workload], "soak": input.args.soak});
            projection.rollout = Some(parse(json!({"stages": [stage], "bake": input.args.bake}))?);
            add(&format!("{path}/rollout"), &projection.rollout)
        }
    };
    let mut operations = vec![test(&format!("{path}/configMapName"), name), change];
    if let Undo::Workflow(window) = undo {
        operations.extend(turn_on_undo(object, window)?);
    }
    Ok(JsonPatch::new(object, operations))
}

/// Sets only `autoUndo` and a missing `defaultUndoWindow`, so that inherited approval rules stay inherited.
pub(super) fn turn_on_undo(object: &mut ConfigNamespace, window: Period) -> Result<Vec<Value>, Failure> {
    let Some(workflow) = &mut object.spec.workflow else {
        let workflow = json!({"autoUndo": true, "defaultUndoWindow": window.to_string()});
        object.spec.workflow = Some(parse(workflow.clone())?);
        return Ok(vec![
            test("/spec/workflow", Value::Null),
            add("/spec/workflow", workflow),
        ]);
    };
    workflow.auto_undo = Some(true);
    let mut operations = vec![add("/spec/workflow/autoUndo", true)];
    if workflow.default_undo_window.is_none() {
        workflow.default_undo_window = Some(window.to_string());
        operations.push(add("/spec/workflow/defaultUndoWindow", window.to_string()));
    }
    Ok(operations)
}

/// Returns the index of the stage whose workloads use `config_map`.
fn stage_of(index: usize, projection: &Projection, config_map: &str) -> Option<usize> {
    let stages = resolve_stages(index, projection).ok()?;
    stages.iter().position(|stage| stage.config_map == config_map)
}

fn unusable_projection(input: &Input, why: &str) -> Failure {
    FailureKind::Rejected.with_message(format!(
        "the projection {} of ConfigNamespace {} {why}.\nChange it, or onboard the workload under another path",
        input.projection_name(),
        input.name
    ))
}

pub(super) fn parse<T: DeserializeOwned>(value: Value) -> Result<T, Failure> {
    serde_json::from_value(value)
        .map_err(|error| FailureKind::Runtime.with_message(format!("the ConfigNamespace is not valid: {error}")))
}

/// Where to turn automatic undo on, and with which window.
#[derive(Clone, Copy)]
pub(super) enum Undo {
    Unchanged,
    /// In `spec.workflow` of the `ConfigNamespace`, for every change.
    Workflow(Period),
    /// In the `ConfigSet`, for its edits only.
    ConfigSet(Period),
}
