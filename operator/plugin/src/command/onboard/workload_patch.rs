//! Describes what an onboarding gives a workload as a strategic merge patch. Unlike the JSON patches of the plan, it fits
//! the team's manifest whether or not that has some of it already.

use confman_crds::{RELOAD_ANNOTATION, ROLLOUT_OPT_IN_ANNOTATION, WorkloadKind};
use confman_translate::workload::resource;
use kube::ResourceExt as _;
use serde_json::{Value, json};

use super::input::Input;
use super::observe::State;
use super::plan::Plan;
use super::reader_template::{VARIABLES, VOLUME, items};
use super::workload::Workload;

/// Returns the patches of the plan's workload, and of all others that opt in to the team's rollout.
pub(super) fn for_team(input: &Input, state: &State, plan: &Plan) -> Vec<Value> {
    let Some(named) = &plan.workload else {
        return Vec::new();
    };
    let mut patches = Vec::from_iter(describe(input, named, &after_switch(named, plan)));
    for other in state.consumers.workloads() {
        let object = after_switch(&other, plan);
        let opts_in = object["metadata"]["annotations"][ROLLOUT_OPT_IN_ANNOTATION] == input.name;
        if opts_in && other.reference() != named.reference() {
            patches.extend(describe(input, &other, &object));
        }
    }
    patches
}

/// The patches of a workload only test and add, and they add to a list only at its end.
fn after_switch(workload: &Workload, plan: &Plan) -> Value {
    let mut object = workload.to_json();
    let patches = plan.repairs.iter().chain(&plan.switch);
    let own = patches.filter(|it| it.resource == resource(workload.kind) && it.name == workload.object.name_any());
    for operation in own.flat_map(|it| &it.operations).filter(|it| it["op"] == "add") {
        let path = operation["path"].as_str().unwrap_or_default();
        let (parent, member) = path.rsplit_once('/').unwrap_or_default();
        let value = operation["value"].clone();
        match object.pointer_mut(parent) {
            Some(Value::Array(list)) => list.push(value),
            Some(Value::Object(members)) => {
                members.insert(member.replace("~1", "/"), value);
            }
            Some(_) | None => {}
        }
    }
    object
}

/// Returns the parts of `object` that connect it to Confman; `None` if it has none.
fn describe(input: &Input, workload: &Workload, object: &Value) -> Option<Value> {
    let mut patch = Value::Null;
    for name in [ROLLOUT_OPT_IN_ANNOTATION, RELOAD_ANNOTATION] {
        if let Some(value) = object["metadata"]["annotations"].get(name) {
            patch["metadata"]["annotations"][name] = value.clone();
        }
    }
    let pod = describe_pod(&object["spec"]["template"]["spec"], &input.projection_name());
    // Kustomize replaces the lists of a custom resource instead of merging them.
    if pod.is_object() && workload.kind != WorkloadKind::Rollout {
        patch["spec"]["template"]["spec"] = pod;
    }
    if patch.is_null() {
        return None;
    }
    let resource = resource(workload.kind);
    patch["apiVersion"] = json!(resource.api_version);
    patch["kind"] = json!(resource.kind);
    patch["metadata"]["name"] = json!(workload.object.name_any());
    Some(patch)
}

fn describe_pod(pod: &Value, projection: &str) -> Value {
    let mut patch = Value::Null;
    let is_projected = |source: &Value| source["configMap"]["name"] == projection;
    copy_items(pod, &mut patch, "volumes", |it| {
        it["name"] == VOLUME || is_projected(it) || items(&it["projected"]["sources"]).iter().any(is_projected)
    });
    for field in ["initContainers", "containers"] {
        let containers = items(&pod[field]);
        let mut parts: Vec<_> = containers.iter().map(|it| describe_container(it, projection)).collect();
        if parts.iter().any(Value::is_object) {
            // All are named, because Kustomize moves those of a patch to the front.
            for (part, container) in parts.iter_mut().zip(containers) {
                part["name"] = container["name"].clone();
            }
            patch[field] = Value::Array(parts);
        }
    }
    patch
}

fn describe_container(container: &Value, projection: &str) -> Value {
    let mut patch = Value::Null;
    copy_items(container, &mut patch, "env", |it| {
        it["valueFrom"]["configMapKeyRef"]["name"] == projection || VARIABLES.iter().any(|name| it["name"] == *name)
    });
    copy_items(container, &mut patch, "volumeMounts", |it| it["name"] == VOLUME);
    // This list has no merge key, so the patch needs all of it.
    let sources = items(&container["envFrom"]);
    if sources.iter().any(|it| it["configMapRef"]["name"] == projection) {
        patch["envFrom"] = json!(sources);
    }
    patch
}

fn copy_items(from: &Value, to: &mut Value, field: &str, is_wanted: impl Fn(&Value) -> bool) {
    let wanted: Vec<_> = items(&from[field]).iter().filter(|item| is_wanted(item)).collect();
    if !wanted.is_empty() {
        to[field] = json!(wanted);
    }
}
