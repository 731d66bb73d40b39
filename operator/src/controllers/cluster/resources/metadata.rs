//! Builds the labels, annotations and owner references of a cluster's child resources.

use std::collections::BTreeMap;

use confman_crds::ConfmanCluster;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use kube::Resource as _;
use kube::api::{DynamicObject, ObjectMeta};

use crate::names::ClusterNames;

pub(crate) type Labels = BTreeMap<String, String>;

pub(crate) const STATEFUL_SET_KIND: &str = "StatefulSet";

pub(super) fn metadata_with_name(name: &str) -> ObjectMeta {
    ObjectMeta {
        name: Some(name.to_owned()),
        ..ObjectMeta::default()
    }
}

/// Adds the namespace, labels, annotations and owner reference that every child resource has.
pub(super) fn with_common_metadata(
    cluster: &ConfmanCluster,
    names: &ClusterNames,
    mut object: DynamicObject,
) -> DynamicObject {
    let metadata = &mut object.metadata;
    metadata.namespace = Some(names.namespace.clone());
    metadata.labels = Some(labels(cluster, names));
    let annotations = annotations(cluster, metadata.annotations.take().unwrap_or_default());
    metadata.annotations = (!annotations.is_empty()).then_some(annotations);
    metadata.owner_references = cluster.controller_owner_ref(&()).map(|owner| vec![owner]);
    object
}

/// Returns the labels that select the cluster's pods. They must never change, because a `StatefulSet`'s selector is
/// immutable.
pub(super) fn selector_labels(names: &ClusterNames) -> Labels {
    Labels::from([
        ("app.kubernetes.io/name".to_owned(), "confman".to_owned()),
        ("app.kubernetes.io/instance".to_owned(), names.cluster.clone()),
    ])
}

/// Selects the same pods as [`selector_labels`]. AKS Automatic refuses two Services with one selector and port.
pub(super) fn component_labels(names: &ClusterNames) -> Labels {
    let mut labels = selector_labels(names);
    labels.insert("app.kubernetes.io/component".to_owned(), "node".to_owned());
    labels
}

pub(super) fn pod_selector(names: &ClusterNames) -> LabelSelector {
    LabelSelector {
        match_labels: Some(selector_labels(names)),
        match_expressions: None,
    }
}

/// Returns the labels of a child resource: those from `spec.metadata`, overridden by the operator's own.
pub(crate) fn labels(cluster: &ConfmanCluster, names: &ClusterNames) -> Labels {
    let mut labels = cluster.spec.metadata.clone().unwrap_or_default().labels;
    labels.extend(component_labels(names));
    labels.insert("app.kubernetes.io/managed-by".to_owned(), "confman-operator".to_owned());
    labels
}

/// Returns the annotations of a child resource: those from `spec.metadata`, overridden by `overrides`.
pub(super) fn annotations(cluster: &ConfmanCluster, overrides: Labels) -> Labels {
    let mut annotations = cluster.spec.metadata.clone().unwrap_or_default().annotations;
    annotations.extend(overrides);
    annotations
}
