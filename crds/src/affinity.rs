//! Scheduling affinity of a cluster's pods, mirroring the `affinity` field of a pod spec. The schema lists every field,
//! so that the API server rejects invalid input instead of storing an object that the operator cannot deserialize.

use std::collections::BTreeMap;

use garde::Validate;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Node affinity, pod affinity and pod anti-affinity, as in a pod.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct Affinity {
    /// Node affinity, as in a pod.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub node_affinity: Option<NodeAffinity>,
    /// Pod affinity, as in a pod.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub pod_affinity: Option<PodAffinity>,
    /// Pod anti-affinity, as in a pod.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub pod_anti_affinity: Option<PodAffinity>,
}

/// Kubernetes nodes that the pods require or prefer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct NodeAffinity {
    /// Hard requirement: a pod stays pending until a Kubernetes node matches.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub required_during_scheduling_ignored_during_execution: Option<NodeSelector>,
    /// Preferred node selector terms. The scheduler scores each Kubernetes node by the total weight of the terms that
    /// it matches.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 16), dive)]
    pub preferred_during_scheduling_ignored_during_execution: Vec<PreferredNode>,
}

/// Selects the Kubernetes nodes that match at least one term.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct NodeSelector {
    /// Node selector terms; at least one must match.
    #[garde(length(min = 1, max = 16), dive)]
    pub node_selector_terms: Vec<NodeTerm>,
}

/// Requirements that must all match. An empty term matches no Kubernetes node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct NodeTerm {
    /// Requirements on node labels.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 32), dive)]
    pub match_expressions: Vec<NodeRequirement>,
    /// Requirements on node fields: `metadata.name` only.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 32), dive)]
    pub match_fields: Vec<NodeRequirement>,
}

/// A node selector requirement.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
#[garde(allow_unvalidated)]
pub struct NodeRequirement {
    /// Label key or field name.
    #[garde(length(chars, min = 1, max = 317))]
    pub key: String,
    /// Relationship of the key to `values`.
    #[schemars(extend("enum" = ["In", "NotIn", "Exists", "DoesNotExist", "Gt", "Lt"]))]
    pub operator: String,
    /// Values to compare with. Empty for `Exists` and `DoesNotExist`; one integer for `Gt` and `Lt`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 64), inner(length(chars, max = 253)))]
    pub values: Vec<String>,
}

/// A weighted node selector term.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct PreferredNode {
    /// Weight: 1 to 100.
    #[garde(range(min = 1, max = 100))]
    pub weight: i32,
    /// The preferred node selector term.
    #[garde(dive)]
    pub preference: NodeTerm,
}

/// Rules that schedule the pods near to (affinity) or away from (anti-affinity) other pods.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct PodAffinity {
    /// Hard requirements: a pod stays pending until all are met.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 16), dive)]
    pub required_during_scheduling_ignored_during_execution: Vec<PodTerm>,
    /// Preferred pod affinity terms. The scheduler scores each Kubernetes node by the weights of the terms that it
    /// satisfies.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 16), dive)]
    pub preferred_during_scheduling_ignored_during_execution: Vec<PreferredPods>,
}

/// A pod affinity term: the other pods to consider, and the topology domain in which to join or avoid them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct PodTerm {
    /// Selects the other pods by label. This cluster's pods have the cluster's name in the label
    /// `app.kubernetes.io/instance`. Default: no pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub label_selector: Option<LabelSelector>,
    /// Node label that defines the topology domains, such as `kubernetes.io/hostname`.
    #[garde(length(chars, min = 1, max = 317))]
    pub topology_key: String,
    /// Kubernetes namespaces of the pods. Default: the cluster's, unless `namespaceSelector` is set.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 32), inner(length(chars, min = 1, max = 63)))]
    pub namespaces: Vec<String>,
    /// Selects the Kubernetes namespaces of the pods by label. An empty selector matches all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub namespace_selector: Option<LabelSelector>,
}

/// A weighted pod affinity term.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct PreferredPods {
    /// Weight: 1 to 100.
    #[garde(range(min = 1, max = 100))]
    pub weight: i32,
    /// The preferred pod affinity term.
    #[garde(dive)]
    pub pod_affinity_term: PodTerm,
}

/// Selects objects by label. An empty selector matches all.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
#[garde(allow_unvalidated)]
pub struct LabelSelector {
    /// Labels that must all match.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 32))]
    pub match_labels: BTreeMap<String, String>,
    /// Label selector requirements that must all match.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 32), dive)]
    pub match_expressions: Vec<LabelRequirement>,
}

/// A label selector requirement.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
#[garde(allow_unvalidated)]
pub struct LabelRequirement {
    /// Label key.
    #[garde(length(chars, min = 1, max = 317))]
    pub key: String,
    /// Relationship of the key to `values`.
    #[schemars(extend("enum" = ["In", "NotIn", "Exists", "DoesNotExist"]))]
    pub operator: String,
    /// Values to compare with. Empty for `Exists` and `DoesNotExist`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 64), inner(length(chars, max = 63)))]
    pub values: Vec<String>,
}
