//! Names the Kubernetes object of a request, in its view and in the actions on it.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A reference to a request's `PublishRequest` object in Kubernetes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ObjectView {
    /// Kubernetes namespace of the object.
    pub kubernetes_namespace: String,
    /// Name of the object.
    pub name: String,
}
