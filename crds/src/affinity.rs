//! Affinity of a cluster's pods, as in a pod. Written out, so that the API server refuses what is wrong, and stores nothing that nobody
//! can read.

use std::collections::BTreeMap;

use garde::Validate;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Near what pods run, and far from what.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct Affinity {
    /// On which Kubernetes nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub node_affinity: Option<NodeAffinity>,
    /// Near which pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub pod_affinity: Option<PodAffinity>,
    /// Far from which pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub pod_anti_affinity: Option<PodAffinity>,
}

/// Kubernetes nodes that pods need or prefer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct NodeAffinity {
    /// Without such a node a pod waits.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub required_during_scheduling_ignored_during_execution: Option<NodeSelector>,
    /// Preferences, which are added up.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 16), dive)]
    pub preferred_during_scheduling_ignored_during_execution: Vec<PreferredNode>,
}

/// Kubernetes nodes that match at least one term.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct NodeSelector {
    /// The terms.
    #[garde(length(min = 1, max = 16), dive)]
    pub node_selector_terms: Vec<NodeTerm>,
}

/// What a Kubernetes node must be like; an empty term matches none.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct NodeTerm {
    /// Its labels.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 32), dive)]
    pub match_expressions: Vec<NodeRequirement>,
    /// Its fields: `metadata.name` only.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 32), dive)]
    pub match_fields: Vec<NodeRequirement>,
}

/// One requirement of a [`NodeTerm`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
#[garde(allow_unvalidated)]
pub struct NodeRequirement {
    /// Label or field.
    #[garde(length(chars, min = 1, max = 317))]
    pub key: String,
    /// How it compares with `values`.
    #[schemars(extend("enum" = ["In", "NotIn", "Exists", "DoesNotExist", "Gt", "Lt"]))]
    pub operator: String,
    /// None for `Exists` and `DoesNotExist`, one number for `Gt` and `Lt`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 64), inner(length(chars, max = 253)))]
    pub values: Vec<String>,
}

/// A preference for Kubernetes nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct PreferredNode {
    /// How much it counts.
    #[garde(range(min = 1, max = 100))]
    pub weight: i32,
    /// What is preferred.
    #[garde(dive)]
    pub preference: NodeTerm,
}

/// Pods whose neighbourhood pods need or prefer, or avoid.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct PodAffinity {
    /// Without such a place a pod waits.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 16), dive)]
    pub required_during_scheduling_ignored_during_execution: Vec<PodTerm>,
    /// Preferences, which are added up.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 16), dive)]
    pub preferred_during_scheduling_ignored_during_execution: Vec<PreferredPods>,
}

/// Pods, and what counts as the same place.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct PodTerm {
    /// Which pods; none when not given. Those of this cluster have the label `app.kubernetes.io/instance` with its name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub label_selector: Option<LabelSelector>,
    /// Label of Kubernetes nodes whose values are the places, such as `kubernetes.io/hostname`.
    #[garde(length(chars, min = 1, max = 317))]
    pub topology_key: String,
    /// Kubernetes namespaces of the pods; that of the cluster when neither this nor `namespaceSelector` is given.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 32), inner(length(chars, min = 1, max = 63)))]
    pub namespaces: Vec<String>,
    /// The same by labels; an empty one selects all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub namespace_selector: Option<LabelSelector>,
}

/// A preference for, or against, being near pods.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct PreferredPods {
    /// How much it counts.
    #[garde(range(min = 1, max = 100))]
    pub weight: i32,
    /// Near which pods.
    #[garde(dive)]
    pub pod_affinity_term: PodTerm,
}

/// Objects that have all these labels; an empty one selects all.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
#[garde(allow_unvalidated)]
pub struct LabelSelector {
    /// Labels and their values.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 32))]
    pub match_labels: BTreeMap<String, String>,
    /// Requirements of labels.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 32), dive)]
    pub match_expressions: Vec<LabelRequirement>,
}

/// One requirement of a [`LabelSelector`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
#[garde(allow_unvalidated)]
pub struct LabelRequirement {
    /// The label.
    #[garde(length(chars, min = 1, max = 317))]
    pub key: String,
    /// How it compares with `values`.
    #[schemars(extend("enum" = ["In", "NotIn", "Exists", "DoesNotExist"]))]
    pub operator: String,
    /// None for `Exists` and `DoesNotExist`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 64), inner(length(chars, max = 63)))]
    pub values: Vec<String>,
}
