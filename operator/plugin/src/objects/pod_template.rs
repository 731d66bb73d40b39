//! Finds where the pod template of a workload refers to `ConfigMap`s and Secrets.

use serde_json::Value;

const POD_SPEC: &str = "/spec/template/spec";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Reference {
    pub(crate) name: String,
    /// JSON pointer to the object that holds the name.
    pub(crate) pointer: String,
    pub(crate) is_optional: bool,
    pub(crate) usage: Usage,
}

impl Reference {
    /// Whether it is in a volume, whose files the kubelet updates in all running pods.
    pub(crate) fn is_mounted(&self) -> bool {
        self.pointer.starts_with(&format!("{POD_SPEC}/volumes/"))
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Usage {
    /// Every key becomes a variable after `prefix`, through entry `position` of the container's `envFrom`.
    AllVariables {
        container: String,
        position: usize,
        prefix: String,
    },
    /// Every key becomes a file.
    AllFiles { volume: String },
    /// Only these keys are used.
    NamedKeys(Vec<String>),
}

pub(crate) fn config_maps(workload: &Value) -> Vec<Reference> {
    references(workload, "configMap")
}

pub(crate) fn secrets(workload: &Value) -> Vec<Reference> {
    references(workload, "secret")
}

/// `kind` is the prefix that Kubernetes' field names share, as in `configMapRef` and `configMapKeyRef`.
fn references(workload: &Value, kind: &str) -> Vec<Reference> {
    let items = |list: String| {
        let found = workload.pointer(&list).and_then(Value::as_array);
        (0..found.map_or(0, Vec::len)).map(move |index| format!("{list}/{index}"))
    };
    let text = |pointer: String| workload.pointer(&pointer).and_then(Value::as_str).map(str::to_owned);
    let mut candidates = Vec::new();
    for item in items(format!("{POD_SPEC}/initContainers")).chain(items(format!("{POD_SPEC}/containers"))) {
        for (position, source) in items(format!("{item}/envFrom")).enumerate() {
            let container = text(format!("{item}/name")).unwrap_or_default();
            let prefix = text(format!("{source}/prefix")).unwrap_or_default();
            let usage = Usage::AllVariables {
                container,
                position,
                prefix,
            };
            candidates.push((format!("{source}/{kind}Ref"), usage));
        }
        for variable in items(format!("{item}/env")) {
            let pointer = format!("{variable}/valueFrom/{kind}KeyRef");
            let usage = Usage::NamedKeys(Vec::from_iter(text(format!("{pointer}/key"))));
            candidates.push((pointer, usage));
        }
    }
    for item in items(format!("{POD_SPEC}/volumes")) {
        for source in items(format!("{item}/projected/sources")).chain([item.clone()]) {
            let volume = text(format!("{item}/name")).unwrap_or_default();
            let files = items(format!("{source}/{kind}/items"));
            let keys: Vec<_> = files.filter_map(|file| text(format!("{file}/key"))).collect();
            let usage = if keys.is_empty() {
                Usage::AllFiles { volume }
            } else {
                Usage::NamedKeys(keys)
            };
            candidates.push((format!("{source}/{kind}"), usage));
        }
    }
    let existing = candidates.into_iter().filter_map(|(pointer, usage)| {
        Some(Reference {
            name: text(format!("{pointer}/name")).or_else(|| text(format!("{pointer}/secretName")))?,
            is_optional: workload.pointer(&format!("{pointer}/optional")) == Some(&Value::Bool(true)),
            pointer,
            usage,
        })
    });
    existing.collect()
}
