//! Delegations, which let other Kubernetes namespaces declare config namespaces in a cluster.

use garde::Validate;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The config namespaces that another Kubernetes namespace may manage.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct Delegation {
    /// The Kubernetes namespace whose `ConfigNamespace` objects may manage `paths`.
    #[garde(length(chars, min = 1, max = 63))]
    pub kubernetes_namespace: String,
    /// Paths of config namespaces, such as `/teams/payments`, each with its descendants: 1 to 64.
    #[schemars(extend("x-kubernetes-list-type" = "set"))]
    #[garde(length(min = 1, max = 64), inner(length(chars, min = 1, max = 512)))]
    pub paths: Vec<String>,
}
