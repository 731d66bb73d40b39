//! The user-name formats of cloud providers, CI systems and Kubernetes distributions.
//!
//! Log entries are replayed against these lists: changing one needs a new cluster version.

use std::borrow::Cow;

use super::{Preset, glob_matches};

/// Lower-case patterns of workload identities.
const MACHINE_PATTERNS: &[Pattern] = &compile([
    "system:*",
    // AWS
    "eks:*",
    "arn:aws*:iam::*:role/*",
    "arn:aws*:sts::*:federated-user/*",
    // Google Cloud
    "*.gserviceaccount.com",
    "*.svc.id.goog[*",
    "principal://*/workloadidentitypools/*",
    // AKS
    "aksservice",
    "aks-support",
    "hcpservice",
    // Keycloak, Auth0, SPIFFE, GitHub Apps
    "service-account-*",
    "*@clients",
    "spiffe://*",
    "*[bot]",
    // GitHub Actions, GitLab CI, HCP Terraform, Buildkite, CircleCI, Azure Pipelines
    "repo:*/*:*",
    "project_path:*",
    "organization:*:workspace:*",
    "organization:*:pipeline:*",
    "org/*/project/*",
    "sc://*",
]);

/// Lower-case patterns of the admin credentials that installers hand out.
const SHARED_ADMIN_PATTERNS: &[Pattern] = &compile([
    "kubernetes-admin",
    "kubernetes-super-admin",
    "kube-admin",
    "kube:admin",
    "kubeadmin",
    "cluster-admin",
    "backplane-cluster-admin",
    "masterclient",
    "clusteradmin",
    "clusteruser",
    "kubecfg",
    "kubecfg-*",
    "minikube",
    "minikube-user",
    "docker-for-desktop",
    "arn:aws*:iam::*:root",
]);

/// Lower-case patterns of the session names that AWS tools generate. The chart repeats those that end in a timestamp.
const GENERATED_SESSION_PATTERNS: &[Pattern] = &compile([
    "eksgettokenauth",
    "botocore-session-*",
    "aws-go-sdk-*",
    "aws-sdk-*",
    "githubactions",
]);

/// Issuers that only sign tokens for CI jobs.
const CI_ISSUERS: &[&str] = &[
    "https://token.actions.githubusercontent.com*",
    "https://agent.buildkite.com",
    "https://oidc.circleci.com/*",
    "https://app.terraform.io",
    "https://vstoken.dev.azure.com/*",
    "https://api.bitbucket.org/*",
];

/// The pattern of the roles of IAM Identity Center, which sets the session name to the user's name.
pub(super) const IDENTITY_CENTER_ROLES: &str = "arn:aws*:iam::*:role/AWSReservedSSO_*";

/// Yields `name` itself, and then `name` without each prefix that an API server may have added, such as `oidc:` or
/// `https://issuer#`.
fn unprefixed_variants(name: &str) -> impl Iterator<Item = &str> {
    let rests = name.match_indices([':', '#']).filter_map(|(at, _)| name.get(at + 1..));
    std::iter::once(name).chain(rests)
}

/// A glob, with the bytes that a name must contain to match it. Every review checks names against dozens of patterns,
/// and those bytes rule out nearly all of them.
#[derive(Clone, Copy)]
struct Pattern {
    glob: &'static str,
    needed: u128,
}

const fn compile<const N: usize>(globs: [&'static str; N]) -> [Pattern; N] {
    let mut patterns = [Pattern { glob: "", needed: 0 }; N];
    let mut index = 0;
    while index < N {
        let glob = globs[index];
        let needed = ascii_set(glob) & !ascii_set("*");
        patterns[index] = Pattern { glob, needed };
        index += 1;
    }
    patterns
}

/// Sets one bit for each ASCII character that occurs in `text`.
const fn ascii_set(text: &str) -> u128 {
    let mut set = 0_u128;
    let mut bytes = text.as_bytes();
    while let [byte, rest @ ..] = bytes {
        if byte.is_ascii() {
            set |= 1_u128 << *byte;
        }
        bytes = rest;
    }
    set
}

fn matches_any(patterns: &[Pattern], name: &str) -> bool {
    let mut name = Cow::Borrowed(name);
    if name.bytes().any(|byte| byte.is_ascii_uppercase()) {
        name.to_mut().make_ascii_lowercase();
    }
    let absent = !ascii_set(&name);
    let mut candidates = patterns.iter().filter(|pattern| (pattern.needed & absent) == 0);
    candidates.any(|pattern| unprefixed_variants(&name).any(|variant| glob_matches(pattern.glob, variant)))
}

pub(super) fn is_machine(name: &str) -> bool {
    // An EKS access entry can put the session name behind any prefix.
    matches_any(MACHINE_PATTERNS, name) || matches_any(GENERATED_SESSION_PATTERNS, name)
}

pub(super) fn is_shared_admin(name: &str) -> bool {
    matches_any(SHARED_ADMIN_PATTERNS, name)
}

/// Returns whether `name` ends in an AWS session name that has the time at which the credentials were issued.
pub(crate) fn has_timestamped_session(name: &str) -> bool {
    let session = name.rsplit(['/', ':', '#']).next().unwrap_or(name);
    let ends_in_number = session.ends_with(|last: char| last.is_ascii_digit());
    // A bare number is a timestamp only in an ARN: some issuers give people numeric IDs.
    (ends_in_number && matches_any(GENERATED_SESSION_PATTERNS, session))
        || AssumedRole::parse(name).is_some_and(|role| role.is_timestamp())
}

pub(super) fn is_ci_issuer(url: &str) -> bool {
    CI_ISSUERS.iter().any(|pattern| glob_matches(pattern, url))
}

/// True for formats that people and machines share: UUIDs, numbers, opaque IDs, IAM users and `admin`.
pub(super) fn is_ambiguous(name: &str) -> bool {
    let id = name.rsplit([':', '#']).next().unwrap_or(name);
    let is_token = id
        .bytes()
        .all(|byte| byte.is_ascii_alphanumeric() || b"-_=".contains(&byte));
    let digits = id.bytes().filter(u8::is_ascii_digit).count();
    let is_opaque = is_token && (digits == id.len() || id.len() >= 32 || (id.len() >= 20 && digits > 0));
    is_opaque || is_rancher_id(id) || id.eq_ignore_ascii_case("admin") || name.starts_with("arn:aws")
}

/// Returns whether `name` is a Rancher ID, a format that Rancher uses for both people and system users: `u-` and a
/// hash, or `user-` and a generated suffix without vowels.
fn is_rancher_id(name: &str) -> bool {
    let is_hash = |id: &str| matches!(id.len(), 5 | 10) && id.bytes().all(|byte| byte.is_ascii_alphanumeric());
    let is_generated = |id: &str| id.len() == 5 && is_hash(id) && !id.contains(['a', 'e', 'i', 'o', 'u']);
    name.strip_prefix("u-").is_some_and(is_hash) || name.strip_prefix("user-").is_some_and(is_generated)
}

/// True if the platform gives this Kubernetes user name to people only.
pub(super) fn is_person_name(preset: Preset, name: &str) -> bool {
    match preset {
        Preset::Generic => true,
        // An access entry may build any name from a session name that the caller chooses.
        Preset::Eks => false,
        Preset::Gke => name.contains('@') || glob_matches("principal://*/workforcePools/*/subject/*", name),
        Preset::Aks => name.contains('@'),
        Preset::OpenShift => !name.contains([':', '/']),
    }
}

/// A session of an AWS IAM role: `arn:PARTITION:sts::ACCOUNT:assumed-role/ROLE/SESSION`.
pub(super) struct AssumedRole<'a> {
    /// ARN of the role, without its path.
    pub(super) role: String,
    pub(super) session: &'a str,
}

impl<'a> AssumedRole<'a> {
    pub(super) fn parse(name: &'a str) -> Option<Self> {
        let (partition, rest) = name.strip_prefix("arn:")?.split_once(":sts::")?;
        let (account, rest) = rest.split_once(":assumed-role/")?;
        let (role, session) = rest.split_once('/').unwrap_or((rest, ""));
        Some(Self {
            role: format!("arn:{partition}:iam::{account}:role/{role}"),
            session,
        })
    }

    /// The session name with `@` replaced by `-`, as EKS writes it in user names, so that both spellings resolve to one
    /// person.
    pub(super) fn user_name(&self) -> String {
        self.session.replace('@', "-")
    }

    /// Returns whether the session name can identify a person: it is not a tool's default, a timestamp or an EC2
    /// instance ID.
    pub(super) fn has_personal_name(&self) -> bool {
        let instance = self.session.strip_prefix("i-");
        let is_instance = instance.is_some_and(|id| id.len() >= 8 && id.bytes().all(|byte| byte.is_ascii_hexdigit()));
        is_session_name(self.session)
            && !is_instance
            && !self.is_timestamp()
            && !matches_any(GENERATED_SESSION_PATTERNS, self.session)
    }

    fn is_timestamp(&self) -> bool {
        self.session.len() >= 19 && self.session.bytes().all(|byte| byte.is_ascii_digit())
    }
}

pub(super) fn is_session_name(name: &str) -> bool {
    (2..=64).contains(&name.len())
        && name
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || b"_+=,.@-".contains(&byte))
}

#[cfg(test)]
mod tests {
    use super::{GENERATED_SESSION_PATTERNS, MACHINE_PATTERNS, SHARED_ADMIN_PATTERNS, matches_any};

    #[test]
    fn needed_bytes_rule_out_no_match() {
        for pattern in [MACHINE_PATTERNS, SHARED_ADMIN_PATTERNS, GENERATED_SESSION_PATTERNS].concat() {
            for filler in ["", "*", "\u{e9}x"] {
                let name = pattern.glob.replace('*', filler).to_ascii_uppercase();
                assert!(matches_any(&[pattern], &name), "{name}");
                assert!(matches_any(&[pattern], &format!("oidc:{name}")), "{name}");
            }
        }
    }
}
