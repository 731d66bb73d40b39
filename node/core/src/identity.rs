//! What can authenticate a human, which logins are one person, and who counts as a person at all. State of the cluster:
//! whoever could change it could make themselves anybody, so it changes only like the governance of `/`.

mod names;
mod people;
mod validate;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::principal::Principal;

pub use people::{NotAPerson, aws_session_user};
pub use validate::IdentityError;

/// Realm of people who log in with a client certificate.
pub const CERTIFICATE_REALM: &str = "mtls";
/// Realm of callers without a credential, where they may read.
pub const ANONYMOUS_REALM: &str = "anonymous";

/// Everything that decides who a login is. The default trusts no issuer and no client certificate.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Identity {
    /// Issuers of bearer tokens, at most [`Identity::MAX_ISSUERS`], each of another URL and realm.
    pub issuers: Vec<Issuer>,
    /// CA certificates, as PEM, whose client certificates log people in; their realm is [`CERTIFICATE_REALM`].
    pub client_ca_pem: Option<String>,
    /// Which users are people.
    pub humans: HumanPatterns,
    /// Login to person, users only: who logs in as the first is the second. A person is not itself a login here.
    pub aliases: BTreeMap<Principal, Principal>,
    /// True to let callers without a credential read, as `user:anonymous/anonymous` and by the roles given to it.
    pub anonymous_reads: bool,
    /// Turns on the rules for cloud identities. None only in clusters created at version 1 that have not adopted them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub preset: Option<Preset>,
    /// Patterns of the AWS role ARNs whose session name identifies a person; at most [`Identity::MAX_PATTERNS`].
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub aws_roles: Vec<String>,
}

/// The platform that authenticates Kubernetes users. It decides which names are people without an explicit rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
pub enum Preset {
    /// Any name that is neither a known machine nor a bare ID.
    Generic,
    /// Sessions of IAM Identity Center roles.
    #[serde(rename = "EKS")]
    #[strum(serialize = "EKS")]
    Eks,
    /// Email addresses and workforce identities.
    #[serde(rename = "GKE")]
    #[strum(serialize = "GKE")]
    Gke,
    /// User principal names.
    #[serde(rename = "AKS")]
    #[strum(serialize = "AKS")]
    Aks,
    /// Users of an identity provider.
    OpenShift,
}

/// One issuer of bearer tokens (`OpenID` Connect).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Issuer {
    /// Realm of its logins; [`crate::principal::KUBERNETES_REALM`] for service accounts, and for them only.
    pub realm: String,
    /// `iss` of its tokens, exactly; an https URL of at most [`Identity::MAX_URL_BYTES`] bytes.
    pub url: String,
    /// A token must name one of these as `aud`; at least one.
    pub audiences: Vec<String>,
    /// Accepted signatures; at least one.
    #[serde(default = "default_algorithms")]
    pub algorithms: Vec<SigningAlgorithm>,
    /// Claim with the name of the login; a JSON pointer when it begins with `/`.
    #[serde(default = "default_username_claim")]
    pub username_claim: String,
    /// Claim with the list of groups, likewise; none: no groups.
    #[serde(default = "default_groups_claim")]
    pub groups_claim: Option<String>,
    /// Whom it authenticates.
    #[serde(default)]
    pub subjects: IssuerSubjects,
    /// Where its keys are.
    #[serde(default)]
    pub keys: IssuerKeys,
    /// CA certificates, as PEM, for fetching the keys; none: the usual public ones.
    #[serde(default)]
    pub ca_pem: Option<String>,
    /// Whether a token without `email_verified` is refused when the user name is its `email`. `false` is always refused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub require_email_verified: Option<bool>,
    /// The client that the web console logs in with; none: the console does not offer this issuer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub console: Option<ConsoleClient>,
}

/// A public OIDC client for the authorization code flow with PKCE.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ConsoleClient {
    /// Its ID; one of the issuer's audiences.
    pub client_id: String,
    /// The scopes to request besides `openid`. Default: `profile` and `email`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub scopes: Vec<String>,
    /// The https origins that the login calls besides the issuer's, such as that of its token endpoint.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub origins: Vec<String>,
}

impl ConsoleClient {
    /// Every scope to request.
    pub fn requested_scopes(&self) -> Vec<String> {
        let defaults = ["profile", "email"].into_iter().filter(|_| self.scopes.is_empty());
        let given = self
            .scopes
            .iter()
            .map(String::as_str)
            .filter(|scope| *scope != "openid");
        ["openid"]
            .into_iter()
            .chain(defaults)
            .chain(given)
            .map(str::to_owned)
            .collect()
    }
}

impl Issuer {
    /// True if the user name is the `email` claim, in either spelling.
    pub fn names_by_email(&self) -> bool {
        matches!(self.username_claim.as_str(), "email" | "/email")
    }

    /// Before presets, the spelling `/email` accepted tokens without `email_verified`.
    fn has_legacy_email(&self) -> bool {
        self.username_claim == "/email" && self.require_email_verified.is_none()
    }

    /// True if its tokens must have `email_verified`.
    pub fn requires_email_verified(&self) -> bool {
        self.names_by_email() && self.require_email_verified.unwrap_or(!self.has_legacy_email())
    }
}

fn default_algorithms() -> Vec<SigningAlgorithm> {
    vec![SigningAlgorithm::Rs256, SigningAlgorithm::Es256]
}

fn default_username_claim() -> String {
    "sub".to_owned()
}

#[expect(clippy::unnecessary_wraps, reason = "it is the default of an optional field")]
fn default_groups_claim() -> Option<String> {
    Some("groups".to_owned())
}

/// Whom an issuer authenticates.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum IssuerSubjects {
    /// Users; whether they are people is for [`HumanPatterns`] to say.
    #[default]
    People,
    /// Service accounts of Kubernetes: only `system:serviceaccount:NAMESPACE:NAME` is accepted.
    ServiceAccounts,
    /// Users that never count as people, such as CI jobs.
    Machines,
}

/// Where the public keys of an issuer are.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum IssuerKeys {
    /// Where `/.well-known/openid-configuration` below the issuer's URL says.
    #[default]
    Discovery,
    /// At this https URL, as a JWKS.
    Url(String),
    /// This JWKS; never fetched. For issuers that nodes cannot reach.
    Inline(String),
}

/// Signatures of tokens (RFC 7518, RFC 8037). There is neither `none` nor a shared secret, so neither can be allowed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum SigningAlgorithm {
    /// RSA PKCS #1, SHA-256.
    #[serde(rename = "RS256")]
    Rs256,
    /// RSA PKCS #1, SHA-384.
    #[serde(rename = "RS384")]
    Rs384,
    /// RSA PKCS #1, SHA-512.
    #[serde(rename = "RS512")]
    Rs512,
    /// RSA PSS, SHA-256.
    #[serde(rename = "PS256")]
    Ps256,
    /// RSA PSS, SHA-384.
    #[serde(rename = "PS384")]
    Ps384,
    /// RSA PSS, SHA-512.
    #[serde(rename = "PS512")]
    Ps512,
    /// ECDSA, P-256.
    #[serde(rename = "ES256")]
    Es256,
    /// ECDSA, P-384.
    #[serde(rename = "ES384")]
    Es384,
    /// Ed25519.
    #[serde(rename = "EdDSA")]
    EdDsa,
}

/// Which users are people: those that match a pattern of `include` and none of `exclude`. A pattern is a subject in which
/// `*` stands for any text, such as `user:corp/*`. Groups, service accounts, API keys, anonymous callers and the
/// `system:*` users of Kubernetes never are, whatever the patterns say.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct HumanPatterns {
    /// Who may be a person: `user:` patterns, and with a preset also `group:` patterns; at most [`Identity::MAX_PATTERNS`].
    pub include: Vec<String>,
    /// Who is none all the same; likewise.
    pub exclude: Vec<String>,
}

impl HumanPatterns {
    fn group_patterns(&self) -> impl Iterator<Item = &String> {
        self.include.iter().filter(|pattern| pattern.starts_with("group:"))
    }
}

impl Default for HumanPatterns {
    fn default() -> Self {
        let texts = |list: &[&str]| list.iter().map(|text| (*text).to_owned()).collect();
        Self {
            include: texts(&[people::ALL_USERS]),
            exclude: texts(&[
                "user:system:*",
                "user:*/system:*",
                "user:kubernetes-admin",
                "user:*/kubernetes-admin",
            ]),
        }
    }
}

impl Identity {
    /// Most issuers.
    pub const MAX_ISSUERS: usize = 16;
    /// Most aliases.
    pub const MAX_ALIASES: usize = 4096;
    /// Most patterns in a list of [`HumanPatterns`].
    pub const MAX_PATTERNS: usize = 64;
    /// Longest pattern, audience or claim name in bytes.
    pub const MAX_TEXT_BYTES: usize = 256;
    /// Longest URL in bytes.
    pub const MAX_URL_BYTES: usize = 512;
    /// Largest PEM text or inline JWKS in bytes.
    pub const MAX_KEYS_BYTES: usize = 64 * 1024;
    /// Most audiences of an issuer.
    pub const MAX_AUDIENCES: usize = 16;

    /// Checks every field against its limit.
    pub fn validate(&self) -> Result<(), IdentityError> {
        validate::validate_identity(self)
    }

    /// The cluster version that these settings need.
    pub fn cluster_version(&self) -> u16 {
        let is_new = |issuer: &Issuer| {
            issuer.subjects == IssuerSubjects::Machines
                || issuer.require_email_verified.is_some()
                || issuer.console.is_some()
        };
        if self.preset.is_some() || self.needs_preset() || self.issuers.iter().any(is_new) {
            return 2;
        }
        1
    }

    fn needs_preset(&self) -> bool {
        !self.aws_roles.is_empty() || self.humans.group_patterns().next().is_some()
    }

    /// These settings with the defaults of a new cluster.
    #[must_use]
    pub fn with_defaults(&self) -> Self {
        let mut filled = self.clone();
        filled.preset.get_or_insert(Preset::Generic);
        for issuer in filled.issuers.iter_mut().filter(|issuer| issuer.has_legacy_email()) {
            issuer.require_email_verified = Some(true);
        }
        filled
    }

    /// These settings as they take effect in place of `present`. A cluster that has a preset never returns to the legacy rules.
    #[must_use]
    pub fn replacing(&self, current: &Self) -> Self {
        if current.preset.is_some() {
            return self.with_defaults();
        }
        Self {
            preset: self.preset.or(self.needs_preset().then_some(Preset::Generic)),
            ..self.clone()
        }
    }

    /// Refuses to adopt a preset if that would silently change which tokens are accepted.
    pub fn check_adoption(&self) -> Result<(), IdentityError> {
        match self.issuers.iter().position(Issuer::has_legacy_email) {
            Some(index) if self.preset.is_some() => Err(IdentityError {
                field: format!("issuers[{index}].requireEmailVerified"),
                limit: "set when you adopt a preset with usernameClaim /email: false if tokens lack email_verified"
                    .to_owned(),
            }),
            Some(_) | None => Ok(()),
        }
    }

    /// Whether it can be told that the people among `logins` differ: all (as persons) are of one realm, or each is named
    /// in the aliases. Otherwise the first who is not. Machines are passed over: they never approve.
    ///
    /// Give every login of a decision at once: requester, contributors and all who approved.
    pub fn check_comparable(&self, logins: &[&Principal]) -> Result<(), Principal> {
        let people: Vec<Principal> = logins
            .iter()
            .filter(|login| self.may_be_human(login))
            .map(|login| self.canonical(login))
            .collect();
        let one_realm = people.windows(2).all(|pair| pair[0].realm == pair[1].realm);
        if one_realm {
            return Ok(());
        }
        let is_mapped = |person: &Principal| self.aliases.values().any(|target| target == person);
        match people.into_iter().find(|person| !is_mapped(person)) {
            Some(unmapped) => Err(unmapped),
            None => Ok(()),
        }
    }
}

/// True if `text` is `pattern` with each `*` replaced by any text. Linear in both: what is between two stars is taken where
/// it comes first, which never loses a match.
pub fn glob_matches(pattern: &str, text: &str) -> bool {
    let Some((first, rest)) = pattern.split_once('*') else {
        return pattern == text;
    };
    let (middle, last) = rest.rsplit_once('*').unwrap_or(("", rest));
    let Some(text) = text.strip_prefix(first) else {
        return false;
    };
    let Some(mut text) = text.strip_suffix(last) else {
        return false;
    };
    for part in middle.split('*').filter(|part| !part.is_empty()) {
        match text.split_once(part) {
            Some((_, after)) => text = after,
            None => return false,
        }
    }
    true
}

#[cfg(test)]
mod tests;
