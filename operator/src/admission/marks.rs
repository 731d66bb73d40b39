//! Keeps the marks that onboarding adds to workloads and Kubernetes namespaces, when a deployer that does not know them
//! replaces the object. A restored mark has no field manager, so no deployer sees it as drift.
//!
//! The marks of a workload are its annotations `confman.io/rollout`, which names the `ConfigNamespace` (the owner) that
//! may restart it, and `confman.io/reload`. That of a Kubernetes namespace is the label `confman.io/canary`. For
//! example, `kubectl replace` with a manifest that lacks them would otherwise take a Deployment out of its rollout. A
//! mark is restored only while a `ConfigNamespace` still needs it, and never if it is removed on purpose
//! (`is_deliberate`). `stored` is the object before the write, and `attempted` is what the writer has sent.

use std::collections::BTreeMap;

use confman_crds::{
    CANARY_LABEL, ConfigNamespace, RELOAD_ANNOTATION, ROLLOUT_OPT_IN_ANNOTATION, ROLLOUT_RESTART_ANNOTATION,
    WorkloadKind, WorkloadRef,
};
use kube::ResourceExt as _;
use kube::api::DynamicObject;
use serde_json::json;

use super::lookup::ApiServerLookup;
use super::review::{AdmissionRequest, Denial, Mutation, PatchOp, parse, require_object};
use super::rollout_undo;

const WORKLOAD_MARKS: [&str; 2] = [ROLLOUT_OPT_IN_ANNOTATION, RELOAD_ANNOTATION];
/// The field managers that remove only what a person names. `confman` is the plugin.
const MANUAL_MANAGERS: [&str; 5] = [
    "kubectl-annotate",
    "kubectl-label",
    "kubectl-edit",
    "kubectl-patch",
    "confman",
];
/// Flux takes over the fields of kubectl in order to remove them, so its owning a mark proves nothing.
const FLUX_MANAGERS: [&str; 2] = ["kustomize-controller", "helm-controller"];

type Marks = BTreeMap<String, String>;

/// Gives a reinstalled workload the marks that the operator last saw on it. Admission keeps no record of its own,
/// because anyone can call the webhook.
pub(super) async fn on_workload_create(
    lookup: &ApiServerLookup,
    request: &AdmissionRequest<'_>,
    kind: WorkloadKind,
) -> Result<Mutation, Denial> {
    let attempted: DynamicObject = parse(require_object(request.object)?)?;
    let workload = WorkloadRef {
        kind,
        name: request.name.clone(),
    };
    let owners = lookup.list_config_namespaces(&request.namespace).await?;
    let marks = owners.iter().find_map(|owner| remembered_marks(owner, &workload));
    Ok(marks.map_or_else(Mutation::default, |marks| restore(request, &attempted, marks)))
}

/// Returns the marks of `workload` from the status of `owner`, if they name that owner and its spec still lists the
/// workload.
fn remembered_marks<'a>(owner: &'a ConfigNamespace, workload: &WorkloadRef) -> Option<&'a Marks> {
    let mut statuses = owner.status.as_ref()?.watch_progress.as_ref()?.workloads.iter();
    let status = statuses.find(|status| status.reference() == *workload)?;
    let had_opted_in = status.marks.get(ROLLOUT_OPT_IN_ANNOTATION) == Some(&owner.name_any());
    (had_opted_in && lists(owner, workload)).then_some(&status.marks)
}

/// Keeps the marks of a workload, and warns if `kubectl rollout undo` takes back only a restart. That warning takes
/// precedence.
pub(super) async fn on_workload_update(
    lookup: &ApiServerLookup,
    request: &AdmissionRequest<'_>,
    kind: WorkloadKind,
) -> Result<Mutation, Denial> {
    let (kept, of_undo) = tokio::join!(
        Box::pin(keep_workload_marks(lookup, request, kind)),
        Box::pin(rollout_undo::warning(&lookup.client, request, kind))
    );
    let Mutation { patch, warning } = kept?;
    Ok(Mutation {
        patch,
        warning: of_undo.or(warning),
    })
}

/// Restores the marks and the restart annotation that an update drops, if a stage of the owner still lists the
/// workload.
async fn keep_workload_marks(
    lookup: &ApiServerLookup,
    request: &AdmissionRequest<'_>,
    kind: WorkloadKind,
) -> Result<Mutation, Denial> {
    let attempted: DynamicObject = parse(require_object(request.object)?)?;
    let stored: DynamicObject = parse(require_object(request.old_object)?)?;
    let Some(owner) = stored.annotations().get(ROLLOUT_OPT_IN_ANNOTATION) else {
        return Ok(Mutation::default());
    };
    let mut marks = stored.annotations().clone();
    // Let go of the annotations that the update removes on purpose.
    marks.retain(|name, _| {
        attempted.annotations().contains_key(name) || !is_deliberate(request, &stored, "f:annotations", name)
    });
    let mut mutation = restore(request, &attempted, &marks);
    mutation
        .patch
        .extend(keep_restart_annotation(request, &stored, &attempted));
    // Most updates drop nothing, and so need no call to the API server.
    if mutation.patch.is_empty() {
        return Ok(mutation);
    }
    let workload = WorkloadRef {
        kind,
        name: request.name.clone(),
    };
    let owners = lookup.list_config_namespaces(&request.namespace).await?;
    let is_listed = owners
        .iter()
        .any(|found| found.name_any() == *owner && lists(found, &workload));
    Ok(if is_listed { mutation } else { Mutation::default() })
}

/// Adds the `marks` that `attempted` lacks, unless it has opted out or names another `ConfigNamespace`.
fn restore(request: &AdmissionRequest<'_>, attempted: &DynamicObject, marks: &Marks) -> Mutation {
    let mut annotations = attempted.annotations().clone();
    let mut restored = Vec::new();
    for name in WORKLOAD_MARKS {
        if let (None, Some(value)) = (annotations.get(name), marks.get(name)) {
            annotations.insert(name.to_owned(), value.clone());
            restored.push(name);
        }
    }
    let owner = marks.get(ROLLOUT_OPT_IN_ANNOTATION);
    if restored.is_empty() || owner.is_none() || annotations.get(ROLLOUT_OPT_IN_ANNOTATION) != owner {
        return Mutation::default();
    }
    let target = format!("{}/{}", request.resource.resource, request.name);
    Mutation {
        patch: vec![PatchOp::set("/metadata/annotations", json!(annotations))],
        warning: Some(format!(
            "{target} keeps {}, which your manifest lacks. To remove that, run: kubectl -n {} annotate {target} {}-",
            restored.join(" and "),
            request.namespace,
            restored.join("- ")
        )),
    }
}

/// Keeps the pod template annotation with which the operator has last restarted the workload, unless it is removed by
/// hand. Losing it would change the template, and restart the pods.
fn keep_restart_annotation(
    request: &AdmissionRequest<'_>,
    stored: &DynamicObject,
    attempted: &DynamicObject,
) -> Option<PatchOp> {
    const PATH: &str = "/spec/template/metadata/annotations";
    // `kubectl rollout undo` names no field manager. It must get the exact template of the pods that it returns to.
    if MANUAL_MANAGERS.contains(&request.field_manager()?) {
        return None;
    }
    let revision = stored.data.pointer(PATH)?.get(ROLLOUT_RESTART_ANNOTATION)?;
    let metadata = attempted.data.pointer("/spec/template/metadata")?;
    let mut annotations = metadata["annotations"].as_object().cloned().unwrap_or_default();
    let replaced = annotations.insert(ROLLOUT_RESTART_ANNOTATION.to_owned(), revision.clone());
    replaced.is_none().then(|| PatchOp::set(PATH, json!(annotations)))
}

/// Whether a rollout stage of `owner` lists `workload`. Reads only the spec, which the operator cannot write.
fn lists(owner: &ConfigNamespace, workload: &WorkloadRef) -> bool {
    let mut stages = owner.spec.rollout.iter().flat_map(|rollout| &rollout.stages);
    let of_projections = owner.spec.projections.iter().flat_map(|projection| &projection.rollout);
    let mut projection_stages = of_projections.flat_map(|rollout| &rollout.stages);
    stages.any(|stage| stage.workloads.contains(workload))
        || projection_stages.any(|stage| stage.workloads.contains(workload))
}

/// Restores the canary label of a Kubernetes namespace, while one of its `ConfigNamespace`s has a stage that restarts
/// pods.
pub(super) async fn on_namespace_update(
    lookup: &ApiServerLookup,
    request: &AdmissionRequest<'_>,
) -> Result<Mutation, Denial> {
    let attempted: DynamicObject = parse(require_object(request.object)?)?;
    let stored: DynamicObject = parse(require_object(request.old_object)?)?;
    let was_labelled = stored.labels().get(CANARY_LABEL).is_some_and(|value| value == "true");
    let is_dropped = was_labelled && !attempted.labels().contains_key(CANARY_LABEL);
    if !is_dropped || is_deliberate(request, &stored, "f:labels", CANARY_LABEL) {
        return Ok(Mutation::default());
    }
    let name = &request.name;
    if !lookup.list_config_namespaces(name).await?.iter().any(has_restart_stage) {
        return Ok(Mutation::default());
    }
    let mut labels = attempted.labels().clone();
    labels.insert(CANARY_LABEL.to_owned(), "true".to_owned());
    Ok(Mutation {
        patch: vec![PatchOp::set("/metadata/labels", json!(labels))],
        warning: Some(format!(
            "namespace/{name} keeps the label {CANARY_LABEL}=true, which its canaries need. Add it to your manifest, \
             or remove it with: kubectl label namespace {name} {CANARY_LABEL}-"
        )),
    })
}

fn has_restart_stage(owner: &ConfigNamespace) -> bool {
    let in_effect = owner.status.iter().flat_map(|status| &status.rollout);
    let rollouts = owner.spec.rollout.iter().chain(in_effect);
    rollouts.flat_map(|rollout| &rollout.stages).any(|stage| stage.restart)
}

/// Whether `mark` is removed by hand, or from the manifest that had set it. `section` is its parent in `managedFields`.
fn is_deliberate(request: &AdmissionRequest<'_>, stored: &DynamicObject, section: &str, mark: &str) -> bool {
    let Some(manager) = request.field_manager() else {
        return false;
    };
    let field = format!("f:{mark}");
    let entries = stored.managed_fields().iter();
    let own_entries = entries.filter(|entry| entry.manager.as_deref() == Some(manager));
    let mut own_fields = own_entries.filter_map(|entry| entry.fields_v1.as_ref());
    let had_set_it = own_fields.any(|fields| fields.0["f:metadata"][section].get(&field).is_some());
    MANUAL_MANAGERS.contains(&manager) || (had_set_it && !FLUX_MANAGERS.contains(&manager))
}
