//! Decides which updates would split a release whose `ConfigMap` was refused.
//!
//! A release is the set of objects that one run of Helm or kubectl applies. It is split if a workload or Service
//! changes while the `ConfigMap` keeps its old content. For example, a Service would target a new port on which no pod
//! listens, because the file that sets the port was refused.

use confman_crds::ROLLOUT_RESTART_ANNOTATION;
use confman_translate::pod_template;
use confman_translate::workload::Replicas;
use kube::api::DynamicObject;
use serde::Deserialize as _;
use serde_json::{Map, Value, json};

/// A workload with pods of several templates may always change, because that can be a rollback to its older pods.
pub(super) fn is_split_by_workload(stored: &Value, attempted: &Value, config_map: &str) -> bool {
    let references = pod_template::config_maps(attempted);
    references.iter().any(|reference| reference.name == config_map)
        && deployed_template(stored) != deployed_template(attempted)
        && !has_several_templates(stored)
}

/// Returns the spec, labels and annotations of the pod template, without the operator's annotation.
fn deployed_template(workload: &Value) -> (&Value, &Value, Map<String, Value>) {
    let template = &workload["spec"]["template"];
    let metadata = &template["metadata"];
    let mut annotations = metadata["annotations"].as_object().cloned().unwrap_or_default();
    annotations.remove(ROLLOUT_RESTART_ANNOTATION);
    (&template["spec"], &metadata["labels"], annotations)
}

fn has_several_templates(workload: &Value) -> bool {
    let replicas = DynamicObject::deserialize(workload).map(|object| Replicas::of(&object));
    replicas.is_ok_and(|replicas| replicas.total > 0 && replicas.is_updating())
}

/// Returns the pod template of a workload, or a pod itself.
pub(super) fn pod_of(user: &DynamicObject) -> Value {
    user.data
        .pointer("/spec/template")
        .cloned()
        .unwrap_or_else(|| json!(user))
}

/// Whether a Service would stop reaching `pods`, which use the refused `ConfigMap` and so stay as they are.
pub(super) fn is_split_by_service(stored: &Value, attempted: &Value, pods: &[Value]) -> bool {
    let known_targets = target_ports(stored);
    let mut new_targets = target_ports(attempted);
    new_targets.retain(|target| !known_targets.contains(target));
    let is_reached = |pod: &Value| selects(attempted, pod) && new_targets.iter().all(|target| has_port(pod, target));
    pods.iter().any(|pod| selects(stored, pod)) && !pods.iter().any(is_reached)
}

fn target_ports(service: &Value) -> Vec<&Value> {
    items(&service["spec"]["ports"])
        .map(|port| &port["targetPort"])
        .collect()
}

fn selects(service: &Value, pod: &Value) -> bool {
    let labels = &pod["metadata"]["labels"];
    let selector = service["spec"]["selector"].as_object();
    selector.is_some_and(|selector| selector.iter().all(|(name, value)| labels[name] == *value))
}

fn has_port(pod: &Value, target: &Value) -> bool {
    let containers = items(&pod["spec"]["containers"]).chain(items(&pod["spec"]["initContainers"]));
    let mut ports = containers.flat_map(|container| items(&container["ports"]));
    ports.any(|port| port["containerPort"] == *target || port["name"] == *target)
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pod(port: u16) -> Value {
        let container = json!({"ports": [{"containerPort": port}], "envFrom": [{"configMapRef": {"name": "web"}}]});
        json!({"metadata": {"labels": {"app": "web"}}, "spec": {"containers": [container]}})
    }

    #[test]
    fn only_a_new_template_of_a_settled_user_splits_a_release() {
        let workload = |port| json!({"metadata": {"generation": 2}, "spec": {"template": pod(port)}});
        let mut stored = workload(80);
        stored["spec"]["template"]["metadata"]["annotations"] = json!({ROLLOUT_RESTART_ANNOTATION: "7"});
        assert!(is_split_by_workload(&stored, &workload(81), "web"));
        assert!(!is_split_by_workload(&stored, &workload(81), "other"));
        assert!(!is_split_by_workload(&stored, &workload(80), "web"));
        for status in [
            json!({"replicas": 3, "updatedReplicas": 1}),
            json!({"currentNumberScheduled": 3}),
            json!({"observedGeneration": "1", "replicas": 1, "updatedReplicas": 1}),
        ] {
            stored["status"] = status;
            assert!(!is_split_by_workload(&stored, &workload(81), "web"), "{stored}");
        }
    }

    #[test]
    fn service_may_return_to_its_pods_but_not_leave_them() {
        let service =
            |app: &str, port: u16| json!({"spec": {"selector": {"app": app}, "ports": [{"targetPort": port}]}});
        let pods = [pod(80)];
        assert!(is_split_by_service(&service("web", 80), &service("web", 81), &pods));
        assert!(is_split_by_service(&service("web", 80), &service("new", 80), &pods));
        assert!(!is_split_by_service(&service("web", 81), &service("web", 80), &pods));
        assert!(!is_split_by_service(&service("db", 80), &service("db", 81), &pods));
    }
}
