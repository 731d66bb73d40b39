//! Labels, annotations and owner references.

use std::collections::BTreeMap;

use confman_crds::ConfmanCluster;
use kube::Resource as _;
use kube::api::DynamicObject;
use serde_json::{Map, Value, json};

use crate::names::Names;

/// Adds what all have: Kubernetes namespace, labels, annotations, owner.
pub(crate) fn owned(cluster: &ConfmanCluster, names: &Names, mut object: Value) -> DynamicObject {
    object["metadata"]["namespace"] = json!(names.namespace);
    object["metadata"]["labels"] = labels(cluster, names);
    let annotations = annotations(cluster, object["metadata"]["annotations"].take());
    if annotations != json!({}) {
        object["metadata"]["annotations"] = annotations;
    }
    object["metadata"]["ownerReferences"] = json!([cluster.controller_owner_ref(&())]);
    serde_json::from_value(object).expect("children are written in the shape of an object")
}

/// Labels that find the pods of a cluster; never changed.
pub(crate) fn selector(names: &Names) -> Value {
    json!({"app.kubernetes.io/name": "confman", "app.kubernetes.io/instance": names.cluster})
}

/// Labels of every object of a cluster.
pub(crate) fn labels(cluster: &ConfmanCluster, names: &Names) -> Value {
    let own = json!({
        "app.kubernetes.io/name": "confman",
        "app.kubernetes.io/instance": names.cluster,
        "app.kubernetes.io/component": "node",
        "app.kubernetes.io/managed-by": "confman-operator",
    });
    let given = cluster.spec.metadata.as_ref().map(|metadata| &metadata.labels);
    beside(given, own)
}

/// Annotations of an object that has its `own`.
pub(crate) fn annotations(cluster: &ConfmanCluster, own: Value) -> Value {
    let given = cluster.spec.metadata.as_ref().map(|metadata| &metadata.annotations);
    beside(given, own)
}

/// What the spec gives and what is our `own`, which holds where both say something.
fn beside(given: Option<&BTreeMap<String, String>>, own: Value) -> Value {
    let given = given.into_iter().flatten();
    let mut all: Map<_, _> = given.map(|(name, value)| (name.clone(), json!(value))).collect();
    if let Value::Object(own) = own {
        all.extend(own);
    }
    Value::Object(all)
}
