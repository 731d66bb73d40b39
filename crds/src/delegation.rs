//! Which other Kubernetes namespaces may declare config namespaces of a cluster.

use garde::Validate;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What objects of another Kubernetes namespace may declare.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct Delegation {
    /// The Kubernetes namespace.
    #[garde(length(chars, min = 1, max = 63))]
    pub kubernetes_namespace: String,
    /// Paths of config namespaces, such as `/teams/payments`; what is below them may be declared as well: 1 to 64.
    #[schemars(extend("x-kubernetes-list-type" = "set"))]
    #[garde(length(min = 1, max = 64), inner(length(chars, min = 1, max = 512)))]
    pub paths: Vec<String>,
}
