//! Response types of `/api/v1/whoami` and the health probes.

use confman_core::access::Role;
use confman_core::api_key::KeyScope;
use confman_core::ids::{NamespacePath, Timestamp};
use confman_core::principal::Principal;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The caller's identity and roles.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct WhoamiView {
    /// The subject to use in role assignments, such as `key:reader`: the person that the login maps to, or else the
    /// login itself.
    #[schema(value_type = String)]
    pub principal: Principal,
    /// The login that the caller authenticated as, before aliases are applied.
    #[schema(value_type = String)]
    pub login: Principal,
    /// The realm that authenticated the login; absent for service accounts and API keys.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub realm: Option<String>,
    /// The kind of credential that the caller presented.
    pub credential: CredentialKind,
    /// Expiry time of the credential.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub expires_at: Option<Timestamp>,
    /// The credential's restrictions: a `namespace` with its descendants, `readOnly`, or both. If absent, only the
    /// roles limit it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Object>)]
    pub scope: Option<KeyScope>,
    /// The caller's groups.
    #[schema(value_type = Vec<String>)]
    pub groups: Vec<Principal>,
    /// True if the issuer left the groups out of the token because there are too many; roles granted to groups do not apply.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub groups_overage: bool,
    /// Whether the caller counts as a person and so may approve.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub person: Option<bool>,
    /// Why the caller does not count as a person, with the fix if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub not_a_person_because: Option<String>,
    /// The cluster's owner. Present only while review is off.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub cluster_owner: Option<Principal>,
    /// The caller's strongest role in each namespace that grants one, including inherited roles, and `secretReader` beside
    /// a stronger one: at most 1000.
    pub roles: Vec<RoleView>,
}

/// The kind of credential that a caller presented. `courier` means the operator's client certificate, and `nothing`
/// means that the caller is anonymous.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub enum CredentialKind {
    /// An API key in the `X-API-Key` header.
    ApiKey,
    /// A token in the `Authorization: Bearer` header.
    BearerToken,
    /// A login token of `kubectl confman`.
    KubernetesLogin,
    /// A client certificate in the TLS handshake.
    ClientCertificate,
    /// The operator's client certificate.
    #[serde(rename = "courier")]
    Operator,
    /// No credential: an anonymous caller, which is possible if the cluster allows anonymous reads.
    Nothing,
    /// A value from a newer node. Only clients produce it.
    Unknown,
}

/// A role in a namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct RoleView {
    /// The namespace in which the role applies.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// The role: `viewer`, `secretReader`, `editor`, `publisher` or `admin`.
    #[schema(value_type = String, example = "viewer")]
    pub role: Role,
    /// When the role ends, if it is temporary.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub until: Option<Timestamp>,
}

/// Health of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct HealthView {
    /// The result of the probe: `ok`, `ready` or `not-ready`.
    pub status: String,
    /// Why the node is not ready.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// For readiness: whether the node was up to date with a quorum in the last three seconds, or with
    /// `level=linearizable`, during this request. Without one, a node can still be ready to serve reads.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quorum: Option<bool>,
    /// For readiness: seconds since the node started.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub uptime_seconds: Option<u64>,
    /// For readiness: seconds since the operator last called the node, which it does every few seconds. Absent if it has
    /// not since the node started.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub operator_silent_seconds: Option<u64>,
    /// For readiness: expiry of the certificate that the node presents to other members and to the operator.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub peer_certificate_expires_at: Option<Timestamp>,
    /// For readiness: expiry of the certificate that the node presents to clients; the earlier one, if its ports differ.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub serving_certificate_expires_at: Option<Timestamp>,
}
