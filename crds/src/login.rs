//! The `ConfmanLogin` CRD: a short-lived object through which a Kubernetes user obtains a credential for the nodes.

use garde::Validate;
use kube::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::namespace::ClusterRef;

/// Requests a login: admission binds the caller's identity to a public key. The spec contains nothing secret.
#[derive(CustomResource, Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[kube(
    group = "confman.io",
    version = "v1alpha1",
    kind = "ConfmanLogin",
    doc = "Binds the user who creates it to a public key for ten minutes. Created by kubectl confman, deleted by admission.",
    namespaced,
    status = "ConfmanLoginStatus",
    printcolumn = r#"{"name":"User","type":"string","jsonPath":".spec.user.username"}"#,
    printcolumn = r#"{"name":"Cluster","type":"string","jsonPath":".spec.clusterRef.name"}"#,
    printcolumn = r#"{"name":"Age","type":"date","jsonPath":".metadata.creationTimestamp"}"#
)]
#[serde(rename_all = "camelCase")]
#[schemars(extend("x-kubernetes-validations" = [{"rule": "self == oldSelf", "message": "spec is immutable"}]))]
#[garde(allow_unvalidated)]
pub struct ConfmanLoginSpec {
    /// The cluster to log in to.
    #[garde(dive)]
    pub cluster_ref: ClusterRef,
    /// An Ed25519 public key: 32 bytes in base64.
    #[garde(length(chars, min = 44, max = 44))]
    pub public_key: String,
    /// The user who created the object. Written by admission.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<LoginUser>,
}

/// The caller as the API server authenticated them. This record has only a MAC and no signature, so nodes do not accept
/// it as a credential.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct LoginUser {
    /// User name.
    #[schemars(length(max = 256))]
    pub username: String,
    /// User UID, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 256))]
    pub uid: Option<String>,
    /// The user's groups that match the cluster's `identity.groups`.
    #[serde(default)]
    #[schemars(length(max = 256), inner(length(max = 256)))]
    pub groups: Vec<String>,
    /// Time of the login, in RFC 3339.
    #[schemars(length(max = 40))]
    pub time: String,
    /// ID of the stamp key that computed `mac`.
    #[schemars(length(max = 64))]
    pub key_id: String,
    /// MAC by which admission verifies that it wrote these fields.
    #[schemars(length(max = 256))]
    pub mac: String,
}

/// The outcome of a login.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ConfmanLoginStatus {
    /// The signed login as JSON. To obtain it, write any text to this field; admission replaces the text. The login is
    /// useless without the private key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 16384))]
    pub stamp: Option<String>,
}
