//! The objects that the cases apply. A case adjusts the JSON where it differs from these defaults.

use serde_json::{Value, json};

use crate::story::{CLUSTER, READER_KEY_SECRET, SYSTEM_NAMESPACE};

/// The one key of each config namespace. The `serve` command of `reader` documents its values.
pub(super) const KEY: &str = "MODE";
pub(super) const CASE_LABEL: &str = "case";
pub(super) const WORKLOAD_LABEL: &str = "workload";
pub(super) const POD_SPEC: &str = "/spec/template/spec";
pub(super) const CONTAINER: &str = "/spec/template/spec/containers/0";
pub(super) const CONSUL_IMAGE: &str = "localhost/consul-application:dev";

pub(super) struct Application {
    pub(super) spec: Value,
    pub(super) workloads: Vec<Value>,
}

impl Application {
    /// A canary and a main Deployment of one pod each, with short soaks and a short bake.
    pub(super) fn staged(name: &str) -> Self {
        let canary = canary_name(name);
        let stage = |stage: &str, workload: &str| json!({"name": stage, "soak": "10s", "workloads": [workload_reference(workload)]});
        let rollout = json!({"bake": "10s", "stages": [stage("canary", &canary), stage("main", name)]});
        let workloads = [&canary, name].map(|workload| {
            let mut deployment = deployment(name, workload);
            deployment["metadata"]["annotations"] = json!({"confman.io/rollout": name});
            let environment = json!({"envFrom": [{"configMapRef": {"name": workload}}]});
            set_fields(&mut deployment, CONTAINER, environment);
            deployment
        });
        Self {
            spec: json!({"projections": [{"configMapName": name, "format": "keys", "rollout": rollout}]}),
            workloads: workloads.into(),
        }
    }

    /// A Deployment of two pods that poll Confman over HTTP, named in `spec.watch`.
    pub(super) fn watched(name: &str) -> Self {
        let mut deployment = deployment(name, name);
        deployment["spec"]["replicas"] = json!(2);
        let url = format!("http://{CLUSTER}:8080/api/v1/config/teams/{name}/{KEY}");
        let api_key = json!({"secretKeyRef": {"name": READER_KEY_SECRET, "key": "api-key"}});
        let polling =
            json!({"args": ["serve", name, "--poll", url], "env": [{"name": "CONFMAN_API_KEY", "valueFrom": api_key}]});
        set_fields(&mut deployment, CONTAINER, polling);
        Self {
            spec: json!({"watch": {"bake": "3m", "workloads": [workload_reference(name)]}}),
            workloads: vec![deployment],
        }
    }

    pub(super) fn with_rollout(mut self, fields: Value) -> Self {
        set_fields(&mut self.spec, "/projections/0/rollout", fields);
        self
    }

    pub(super) fn with_canary_stage(mut self, fields: Value) -> Self {
        set_fields(&mut self.spec, "/projections/0/rollout/stages/0", fields);
        self
    }

    /// Sets fields of the canary workload, in the object at `pointer`.
    pub(super) fn with_canary_workload(mut self, pointer: &str, fields: Value) -> Self {
        set_fields(&mut self.workloads[0], pointer, fields);
        self
    }
}

/// Name of the canary's workload and `ConfigMap`. Those of the main stage are named after the case.
pub(super) fn canary_name(name: &str) -> String {
    format!("{name}-canary")
}

/// A `null` in `fields` removes the field.
pub(super) fn set_fields(document: &mut Value, pointer: &str, fields: Value) {
    match (document.pointer_mut(pointer), fields) {
        (Some(Value::Object(object)), Value::Object(fields)) => {
            object.extend(fields);
            object.retain(|_, value| !value.is_null());
        }
        _ => unreachable!("{pointer} and its new fields are objects"),
    }
}

pub(super) fn workload_reference(workload: &str) -> Value {
    json!({"kind": "Deployment", "name": workload})
}

pub(super) fn deployment(case: &str, name: &str) -> Value {
    json!({
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": name, "labels": {CASE_LABEL: case}},
        "spec": {
            "replicas": 1,
            "selector": {"matchLabels": {WORKLOAD_LABEL: name}},
            "template": {
                "metadata": {"labels": {"app": "rollout-case", CASE_LABEL: case, WORKLOAD_LABEL: name}},
                "spec": {
                    "automountServiceAccountToken": false,
                    "terminationGracePeriodSeconds": 1,
                    "securityContext": {"runAsNonRoot": true, "runAsUser": 65532, "seccompProfile": {"type": "RuntimeDefault"}},
                    "volumes": [{"name": "scratch", "emptyDir": {}}],
                    "containers": [{
                        "name": "app",
                        "image": "localhost/confman-reader:dev",
                        "imagePullPolicy": "IfNotPresent",
                        "args": ["serve", name],
                        "ports": [{"containerPort": 8080}],
                        "volumeMounts": [{"name": "scratch", "mountPath": "/scratch"}],
                        "securityContext": {"allowPrivilegeEscalation": false, "capabilities": {"drop": ["ALL"]}},
                    }],
                },
            },
        },
    })
}

/// A Deployment of `e2e/clients/application` whose pods read the config namespace at `path` with one API key.
pub(super) fn consul_deployment(case: &str, name: &str, path: &str, replicas: u32) -> Value {
    let mut object = deployment(case, name);
    object["spec"]["replicas"] = json!(replicas);
    // Longer than the application drains.
    set_fields(&mut object, POD_SPEC, json!({"terminationGracePeriodSeconds": 20}));
    let folder = format!("{}/", path.trim_start_matches('/'));
    let container = json!({
        "image": CONSUL_IMAGE,
        "args": ["-workload", name, "-folder", folder],
        "env": [
            {"name": "CONSUL_HTTP_ADDR", "value": format!("{CLUSTER}:8080")},
            {"name": "CONSUL_HTTP_TOKEN", "valueFrom": {"secretKeyRef": {"name": READER_KEY_SECRET, "key": "api-key"}}},
        ],
    });
    set_fields(&mut object, CONTAINER, container);
    object
}

/// The namespace inherits its roles from `/teams`.
pub(super) fn config_namespace(name: &str, spec: &Value) -> Value {
    let mut object = json!({
        "apiVersion": "confman.io/v1alpha1",
        "kind": "ConfigNamespace",
        "metadata": {"name": name},
        "spec": {"clusterRef": {"name": CLUSTER}, "path": format!("/teams/{name}")},
    });
    set_fields(&mut object, "/spec", spec.clone());
    object
}

pub(super) fn config_set(name: &str, mode: &str, auto_undo: bool) -> Value {
    json!({
        "apiVersion": "confman.io/v1alpha1",
        "kind": "ConfigSet",
        "metadata": {"name": name},
        "spec": {
            "namespaceRef": {"name": name},
            "reason": "Change the mode",
            "undoWindow": "1h",
            "autoUndo": auto_undo,
            "values": {KEY: mode},
        },
    })
}

/// Leaves the undo to the namespace's `workflow`.
pub(super) fn config_set_with_defaults(name: &str, mode: &str) -> Value {
    let mut object = config_set(name, mode, false);
    set_fields(&mut object, "/spec", json!({"undoWindow": null, "autoUndo": null}));
    object
}

pub(super) fn role_binding(name: &str, cluster_role: &str, subject: &Value) -> Value {
    json!({
        "apiVersion": "rbac.authorization.k8s.io/v1",
        "kind": "RoleBinding",
        "metadata": {"name": name},
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": cluster_role},
        "subjects": [subject],
    })
}

/// Lets the operator read and restart the workloads.
pub(super) fn operator_binding() -> Value {
    let operator = json!({"kind": "ServiceAccount", "name": "confman-operator", "namespace": SYSTEM_NAMESPACE});
    role_binding("confman-rollout", "confman-rollout", &operator)
}
