//! Reads and extends `spec.delegations` of a `ConfmanCluster`, for `onboard` and `doctor`.

use confman_api::ids::NamespacePath;
use confman_crds::ConfmanCluster;
use kube::ResourceExt as _;
use serde_json::{Value, json};

use crate::objects::json_patch::{JsonPatch, add, test};

/// Returns each delegated path with its Kubernetes namespace.
pub(crate) fn delegated_paths(cluster: &ConfmanCluster) -> impl Iterator<Item = (&str, NamespacePath)> {
    cluster.spec.delegations.iter().flat_map(|entry| {
        let paths = entry.paths.iter().filter_map(|path| NamespacePath::parse(path).ok());
        paths.map(|path| (entry.kubernetes_namespace.as_str(), path))
    })
}

/// Returns the patch that lets `namespace` declare `path`; `None` if the spec already does.
pub(crate) fn patch(cluster: &ConfmanCluster, namespace: &str, path: &NamespacePath) -> Option<JsonPatch> {
    let is_covered = delegated_paths(cluster).any(|(to, root)| to == namespace && is_within(path, &root));
    if is_covered || cluster.namespace().as_deref() == Some(namespace) {
        return None;
    }
    let entries = &cluster.spec.delegations;
    let entry = json!({"kubernetesNamespace": namespace, "paths": [path]});
    let operations = match entries.iter().position(|it| it.kubernetes_namespace == namespace) {
        Some(index) => vec![
            test(&format!("/spec/delegations/{index}/kubernetesNamespace"), namespace),
            add(&format!("/spec/delegations/{index}/paths/-"), path),
        ],
        None if entries.is_empty() => vec![
            test("/spec/delegations", Value::Null),
            add("/spec/delegations", [entry]),
        ],
        None => vec![add("/spec/delegations/-", entry)],
    };
    JsonPatch::new(cluster, operations)
}

pub(crate) fn is_within(path: &NamespacePath, root: &NamespacePath) -> bool {
    path == root || path.is_below(root)
}
