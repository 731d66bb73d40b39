//! A cluster's authentication settings: OIDC issuers, client certificates, forges, and the rules for who counts as a
//! person.

use std::collections::BTreeMap;

use garde::Validate;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::tls::SecretRef;

/// Authentication of people and workloads; see `docs/security/authentication.md`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
#[garde(allow_unvalidated)]
pub struct Identity {
    /// The platform whose rules decide which user names count as people. The CRD shows the text of [`IdentityPreset`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub preset: Option<IdentityPreset>,
    /// ARNs of the AWS IAM roles whose trust policy forces the session name to be the user's name; `*` matches any
    /// text. The session name then identifies the person across these roles. Sessions of other roles count as machines.
    /// The `EKS` preset adds the roles of IAM Identity Center.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 64), inner(length(chars, min = 1, max = 256)))]
    pub aws_roles: Vec<String>,
    /// OIDC issuers of JWT bearer tokens, each with a unique URL and realm: at most 16. See
    /// `docs/security/authentication.md`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 16), dive)]
    pub issuers: Vec<Issuer>,
    /// PEM CA certificates that verify client certificates (mutual TLS), in the realm `mtls`. Their holders are machines
    /// unless `humans.include` or an alias names them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(length(chars, min = 1, max = 65536))]
    pub client_ca_pem: Option<String>,
    /// Which users count as people; only people can approve. Default: every user except the machine and shared admin
    /// accounts that `preset` knows, and client certificates.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub humans: Option<Humans>,
    /// Which Kubernetes groups Confman considers, as up to 64 patterns such as `group:payments-*`; `*` matches any
    /// text. A user in more than 200 matching groups cannot submit or review. Default: all but `system:*`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(inner(regex(pattern = r"^group:")))]
    #[garde(length(max = 64), inner(length(chars, min = 1, max = 256)))]
    pub groups: Vec<String>,
    /// Map of a login's subject to the subject of its person, so that several logins count as one person.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 256))]
    pub aliases: BTreeMap<String, String>,
    /// Lets unauthenticated callers read, with the roles of `user:anonymous/anonymous`. Default: false.
    #[serde(default)]
    pub anonymous_reads: bool,
    /// The Git hosts that `workflow.pullRequests` can name: at most 8. A forge is trusted to say who approved a pull
    /// request.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
    #[garde(length(max = 8), dive)]
    pub forges: Vec<Forge>,
}

/// A Git host that the nodes ask about pull requests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
#[garde(allow_unvalidated)]
pub struct Forge {
    /// Name of the forge, and the realm of its accounts: `aliases` maps `user:NAME/NUMERIC_ID` to a person. It must
    /// differ from every issuer's realm.
    #[schemars(regex(pattern = r"^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$"))]
    #[garde(length(chars, min = 1, max = 63))]
    pub name: String,
    /// The forge's API: `github` (including GitHub Enterprise) or `gitea` (including Forgejo).
    #[serde(rename = "type")]
    pub kind: ForgeKind,
    /// The https URL of the web interface, without a trailing slash, such as `https://github.com`.
    #[garde(length(chars, min = 1, max = 512))]
    pub url: String,
    /// PEM CA certificates to trust when connecting to the forge. Default: public CAs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(length(chars, min = 1, max = 65536))]
    pub ca_pem: Option<String>,
    /// Map of up to 64 groups to their members, such as `group:dba: [user:dana]`, for roles and approver rules. A
    /// review on a forge carries no groups of its own.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 64))]
    pub groups: BTreeMap<String, Vec<String>>,
    /// Up to 64 names of accounts that are never people, even with an alias, such as `renovate`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 64), inner(length(chars, min = 1, max = 64)))]
    pub bots: Vec<String>,
    /// Map of up to 64 teams to groups, such as `acme/platform: group:platform`. A team's members count as people
    /// without an alias, and have the group's roles when they review a pull request. This trusts whoever maintains the
    /// team.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 64))]
    pub teams: BTreeMap<String, String>,
    /// Secret with read-only credentials: the entry `token`, or for a GitHub App `appId`, `installationId` and
    /// `privateKey`. Nodes pick up new contents without a restart. Naming another Secret needs no approval, and
    /// restarts the nodes one at a time, as does changing `url`. The credentials are sent only to the `url` beside
    /// them, once that is approved. Without credentials, every check fails, even for a public repository.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub secret_ref: Option<SecretRef>,
}

/// The API of a forge.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ForgeKind {
    /// github.com, GitHub Enterprise Cloud and GitHub Enterprise Server.
    Github,
    /// Gitea and Forgejo.
    Gitea,
}

/// The platform that authenticates Kubernetes users, which decides the names that count as people; see
/// `docs/security/platforms.md`. Default: `Generic`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum IdentityPreset {
    /// Every user name counts as a person, except known machine accounts and bare IDs.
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

/// Subject patterns that decide which users count as people, such as `user:corp/*`; `*` matches any text.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct Humans {
    /// Users that count as people: up to 64 `user:` patterns, or `group:` patterns whose members are all people; `*`
    /// matches any text. A user name that is a bare ID counts only through a group, or through a pattern more specific
    /// than `user:*` and `user:REALM/*`. So does a client certificate, for which `user:mtls/*` is enough. Default: `user:*`.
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

/// An OIDC issuer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
#[garde(allow_unvalidated)]
pub struct Issuer {
    /// Realm of the issuer's users, as in `user:REALM/NAME`; `kubernetes` for `ServiceAccount` tokens.
    #[garde(length(chars, min = 1, max = 63))]
    pub realm: String,
    /// Issuer URL (https). It must equal the tokens' `iss` claim exactly.
    #[garde(length(chars, min = 1, max = 512))]
    pub url: String,
    /// Accepted values of the `aud` claim: 1 to 16.
    #[garde(length(min = 1, max = 16), inner(length(chars, min = 1, max = 256)))]
    pub audiences: Vec<String>,
    /// Accepted JWT signature algorithms. Default: `RS256` and `ES256`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 9), inner(length(chars, min = 1, max = 8)))]
    pub algorithms: Vec<String>,
    /// Claim that holds the user name. Default: `sub`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(length(chars, min = 1, max = 256))]
    pub username_claim: Option<String>,
    /// Claim that holds the list of groups. Default: no groups.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(length(chars, min = 1, max = 256))]
    pub groups_claim: Option<String>,
    /// Whether the tokens identify people, service accounts or machines. The CRD shows the text of [`IssuerSubjects`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subjects: Option<IssuerSubjects>,
    /// URL of the issuer's signing keys (JWKS). Default: OIDC discovery from `url`, unless `jwks` is set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(length(chars, min = 1, max = 512))]
    pub jwks_url: Option<String>,
    /// The issuer's signing keys (JWKS) as JSON text, for an issuer that nodes cannot reach.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(length(chars, min = 1, max = 65536))]
    pub jwks: Option<String>,
    /// PEM CA certificates to trust when fetching the signing keys. Default: public CAs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(length(chars, min = 1, max = 65536))]
    pub ca_pem: Option<String>,
    /// With `usernameClaim: email`, whether nodes reject tokens without `email_verified`. Entra ID needs false.
    /// Default: true.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub require_email_verified: Option<bool>,
    /// Offers this issuer as a login in the web console, through a public OIDC client with PKCE. Register the console's
    /// `/ui/callback` as its redirect URI.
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
    /// Other https origins that the browser must reach during login, such as a token endpoint on another host.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 16), inner(length(chars, min = 1, max = 256)))]
    pub origins: Vec<String>,
}

/// What the issuer's tokens identify: `people`, Kubernetes `serviceAccounts`, or `machines` such as CI jobs, which can
/// submit but never approve. Default: `people`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum IssuerSubjects {
    /// Human users, who can approve.
    People,
    /// Kubernetes service accounts.
    ServiceAccounts,
    /// Machines, such as CI jobs: they can submit, and approve only for a rule with `machines`.
    Machines,
}
