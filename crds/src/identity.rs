//! What can authenticate people and workloads of a cluster from bootstrap on.

use std::collections::BTreeMap;

use garde::Validate;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What can authenticate people and workloads, see `docs/security/authentication.md`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
#[garde(allow_unvalidated)]
pub struct Identity {
    /// The platform that authenticates Kubernetes users, which decides the names that count as people; see
    /// `docs/security/platforms.md`. Default: `Generic`. Clusters created by version 0.1 keep their legacy rules until this is set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub preset: Option<IdentityPreset>,
    /// ARNs of the AWS IAM roles whose trust policy enforces the user's name as the session name; `*` matches any text. That name
    /// is the person, across roles. Sessions of other roles are machines. The `EKS` preset adds the roles of IAM Identity Center.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 64), inner(length(chars, min = 1, max = 256)))]
    pub aws_roles: Vec<String>,
    /// Issuers of bearer tokens (`OpenID` Connect), each of another URL and realm: at most 16.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 16), dive)]
    pub issuers: Vec<Issuer>,
    /// CA certificates, as PEM, whose client certificates log people in, in the realm `mtls`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(length(chars, min = 1, max = 65536))]
    pub client_ca_pem: Option<String>,
    /// Which users are people; everybody whom Kubernetes does not use itself when not given.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub humans: Option<Humans>,
    /// Which groups of Kubernetes users count, as subjects in which `*` stands for any text, such as `group:payments-*`: at most 64
    /// patterns. A user in more than 200 matching groups (64 at cluster version 1) cannot submit or review. All but `system:*` when not given.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(inner(regex(pattern = r"^group:")))]
    #[garde(length(max = 64), inner(length(chars, min = 1, max = 256)))]
    pub groups: Vec<String>,
    /// Login to person, as subjects: who logs in as the first is the second.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 256))]
    pub aliases: BTreeMap<String, String>,
    /// Whether callers without a credential may read, by the roles of `user:anonymous/anonymous`.
    #[serde(default)]
    pub anonymous_reads: bool,
}

/// A platform's user-name formats.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum IdentityPreset {
    /// Any name that is neither a known machine nor a bare ID is a person.
    Generic,
    /// Sessions of IAM Identity Center roles are people.
    #[serde(rename = "EKS")]
    Eks,
    /// Email addresses and workforce identities are people, except service accounts.
    #[serde(rename = "GKE")]
    Gke,
    /// User principal names are people; object IDs need a rule in `humans.include`.
    #[serde(rename = "AKS")]
    Aks,
    /// Users of an identity provider are people.
    OpenShift,
}

/// Patterns of users who are people, as subjects in which `*` stands for any text, such as `user:corp/*`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct Humans {
    /// Up to 64 `user:` patterns, or `group:` patterns whose members are all people. Default: `user:*`. Bare IDs need a group or a
    /// pattern more specific than `user:*` and `user:REALM/*`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(inner(length(min = 1, max = 256)))]
    #[garde(length(max = 64))]
    pub include: Option<Vec<String>>,
    /// Up to 64 `user:` patterns that are never people, in addition to the known machine and shared admin names.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(inner(length(min = 1, max = 256)))]
    #[garde(length(max = 64))]
    pub exclude: Option<Vec<String>>,
}

/// One issuer of bearer tokens.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
#[garde(allow_unvalidated)]
pub struct Issuer {
    /// Realm of its logins: `user:REALM/NAME`; `kubernetes` for service accounts.
    #[garde(length(chars, min = 1, max = 63))]
    pub realm: String,
    /// `iss` of its tokens, exactly: an https URL.
    #[garde(length(chars, min = 1, max = 512))]
    pub url: String,
    /// A token must name one of these as `aud`: 1 to 16.
    #[garde(length(min = 1, max = 16), inner(length(chars, min = 1, max = 256)))]
    pub audiences: Vec<String>,
    /// Accepted signatures; RS256 and ES256 when not given.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 9), inner(length(chars, min = 1, max = 8)))]
    pub algorithms: Vec<String>,
    /// Claim with the name of the login; `sub` when not given.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(length(chars, min = 1, max = 256))]
    pub username_claim: Option<String>,
    /// Claim with the list of groups; no groups when not given.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(length(chars, min = 1, max = 256))]
    pub groups_claim: Option<String>,
    /// Whom it authenticates; people when not given.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subjects: Option<IssuerSubjects>,
    /// URL of its keys (JWKS); discovered below `url` when neither this nor `jwks` is given.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(length(chars, min = 1, max = 512))]
    pub jwks_url: Option<String>,
    /// Its keys themselves (JWKS, as JSON text), for an issuer that nodes cannot reach.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(length(chars, min = 1, max = 65536))]
    pub jwks: Option<String>,
    /// CA certificates, as PEM, for fetching the keys; the usual public ones when not given.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(length(chars, min = 1, max = 65536))]
    pub ca_pem: Option<String>,
    /// With `usernameClaim: email`, whether tokens without `email_verified` are rejected. Default: true. Entra ID needs false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub require_email_verified: Option<bool>,
    /// Offers this issuer as a login in the web console.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub console: Option<ConsoleClient>,
}

/// A public OIDC client that uses PKCE. Register the console's `/ui/callback` as its redirect URI.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct ConsoleClient {
    /// The client ID. It must also be in `audiences`.
    #[garde(length(chars, min = 1, max = 256))]
    pub client_id: String,
    /// The scopes to request besides `openid`. Default: `profile` and `email`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 16), inner(length(chars, min = 1, max = 256)))]
    pub scopes: Vec<String>,
    /// Other https origins that the login calls, such as a token endpoint on another host.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 16), inner(length(chars, min = 1, max = 256)))]
    pub origins: Vec<String>,
}

/// Whom an issuer authenticates.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum IssuerSubjects {
    /// People.
    People,
    /// Service accounts of Kubernetes.
    ServiceAccounts,
    /// Machines, such as CI jobs: they can submit but never approve.
    Machines,
}
