//! Principals: users, groups, service accounts and API keys. Roles match them exactly, never by display name.

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize, Serializer};

use crate::text::SmolStr;

/// The default realm, for users that a Kubernetes API server authenticated.
pub const KUBERNETES_REALM: &str = "kubernetes";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum PrincipalKind {
    /// A person, or a machine that logs in like one (see [`Principal::is_human`]).
    User,
    /// A group of users; appears in role assignments, never as an actor.
    Group,
    /// A Kubernetes `ServiceAccount`, named `namespace/name`.
    ServiceAccount,
    ApiKey,
}

/// One principal. Its text form is a role subject: `user:ada`, `group:team-a`, `serviceaccount:apps/web`, `key:reader`;
/// users and groups of another realm than Kubernetes are `user:REALM/NAME`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Deserialize)]
#[serde(try_from = "String")]
pub struct Principal {
    pub kind: PrincipalKind,
    /// The source of the login: [`KUBERNETES_REALM`] for stamped users. Ignored for service accounts and keys.
    pub realm: SmolStr,
    /// Name within the realm, 1 to 256 bytes without control characters.
    pub name: SmolStr,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SubjectError {
    #[error("subject {given:?} must be user:NAME, group:NAME, serviceaccount:NAMESPACE/NAME or key:NAME")]
    UnknownKind {
        /// The text, cut to 64 characters.
        given: String,
    },
    /// The name is empty, longer than 256 bytes or has control characters, or a service account has no namespace.
    #[error(
        "the name in subject {given:?} must have 1 to 256 bytes and no control characters, and that of a service account the form \
         serviceaccount:NAMESPACE/NAME"
    )]
    BadName {
        /// The text, cut to 64 characters.
        given: String,
    },
}

impl Principal {
    pub const MAX_NAME_BYTES: usize = 256;

    /// A user of the Kubernetes realm.
    pub fn user(name: &str) -> Self {
        Self {
            kind: PrincipalKind::User,
            realm: KUBERNETES_REALM.into(),
            name: name.into(),
        }
    }

    /// A group of the Kubernetes realm.
    pub fn group(name: &str) -> Self {
        Self {
            kind: PrincipalKind::Group,
            realm: KUBERNETES_REALM.into(),
            name: name.into(),
        }
    }

    pub fn api_key(name: &str) -> Self {
        Self {
            kind: PrincipalKind::ApiKey,
            realm: KUBERNETES_REALM.into(),
            name: name.into(),
        }
    }

    /// The principal behind an authenticated Kubernetes user name; `system:serviceaccount:NS:NAME` is a service account.
    pub fn from_kubernetes_username(username: &str) -> Self {
        match username
            .strip_prefix("system:serviceaccount:")
            .and_then(|rest| rest.split_once(':'))
        {
            Some((namespace, name)) => Self {
                kind: PrincipalKind::ServiceAccount,
                realm: KUBERNETES_REALM.into(),
                name: format!("{namespace}/{name}").into(),
            },
            None => Self::user(username),
        }
    }

    pub fn parse(text: &str) -> Result<Self, SubjectError> {
        let truncated = || text.chars().take(64).collect::<String>();
        let (prefix, rest) = text
            .split_once(':')
            .ok_or_else(|| SubjectError::UnknownKind { given: truncated() })?;
        let kind = match prefix {
            "user" => PrincipalKind::User,
            "group" => PrincipalKind::Group,
            "serviceaccount" => PrincipalKind::ServiceAccount,
            "key" => PrincipalKind::ApiKey,
            _ => return Err(SubjectError::UnknownKind { given: truncated() }),
        };
        let (realm, name) = match kind {
            PrincipalKind::User | PrincipalKind::Group => rest.split_once('/').unwrap_or((KUBERNETES_REALM, rest)),
            PrincipalKind::ServiceAccount | PrincipalKind::ApiKey => (KUBERNETES_REALM, rest),
        };
        let service_account_ok = kind != PrincipalKind::ServiceAccount
            || name
                .split_once('/')
                .is_some_and(|(namespace, name)| !namespace.is_empty() && !name.is_empty());
        let is_invalid =
            |part: &str| part.is_empty() || part.len() > Self::MAX_NAME_BYTES || part.chars().any(char::is_control);
        if is_invalid(realm) || is_invalid(name) || !service_account_ok {
            return Err(SubjectError::BadName { given: truncated() });
        }
        Ok(Self {
            kind,
            realm: realm.into(),
            name: name.into(),
        })
    }

    /// The operator's principal, for actions without a user, such as bootstrap or cleanup after an object is deleted.
    pub fn operator() -> Self {
        Self::user("system:confman-courier")
    }

    /// The nodes' own principal, for actions triggered by time alone.
    pub fn nodes() -> Self {
        Self::user("system:confman-node")
    }

    /// Returns whether the text form parses back to this principal. Only such principals can be given a role.
    pub fn round_trips(&self) -> bool {
        Self::parse(&self.to_string()).as_ref() == Ok(self)
    }

    /// Returns whether this is a user other than `system:*` and the cluster's break-glass login `kubernetes-admin`.
    /// This looks only at the name; `Identity::check_person` decides who may approve.
    pub fn is_human(&self) -> bool {
        match self.kind {
            PrincipalKind::User => !self.name.starts_with("system:") && self.name != "kubernetes-admin",
            PrincipalKind::Group | PrincipalKind::ServiceAccount | PrincipalKind::ApiKey => false,
        }
    }
}

impl fmt::Display for Principal {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let prefix = match self.kind {
            PrincipalKind::User => "user:",
            PrincipalKind::Group => "group:",
            PrincipalKind::ServiceAccount => return write!(formatter, "serviceaccount:{}", self.name),
            PrincipalKind::ApiKey => return write!(formatter, "key:{}", self.name),
        };
        // A slash in a default-realm name would read as a realm, so the realm is then spelled out.
        formatter.write_str(prefix)?;
        if self.realm != KUBERNETES_REALM || self.name.contains('/') {
            formatter.write_str(&self.realm)?;
            formatter.write_str("/")?;
        }
        formatter.write_str(&self.name)
    }
}

impl Serialize for Principal {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl TryFrom<String> for Principal {
    type Error = SubjectError;
    fn try_from(text: String) -> Result<Self, SubjectError> {
        Self::parse(&text)
    }
}

/// An authenticated caller: the principal, its groups and its address.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Actor {
    pub principal: Principal,
    /// The caller's groups, at most 200. For a trusted AWS session, they also include the session's ARN.
    #[serde(default)]
    pub groups: BTreeSet<Principal>,
    #[serde(default)]
    pub ip: Option<SmolStr>,
}

impl Actor {
    pub fn new(principal: Principal) -> Self {
        Self {
            principal,
            groups: BTreeSet::new(),
            ip: None,
        }
    }

    /// The subjects through which this actor can get a role: the principal and its groups.
    pub fn subjects(&self) -> impl Iterator<Item = &Principal> {
        std::iter::once(&self.principal).chain(&self.groups)
    }

    /// Returns whether any of [`Self::subjects`] is in `subjects`. Iterates over the smaller set.
    pub fn is_among(&self, subjects: &BTreeSet<Principal>) -> bool {
        if subjects.len() <= self.groups.len() {
            let matches_actor = |subject: &Principal| *subject == self.principal || self.groups.contains(subject);
            return subjects.iter().any(matches_actor);
        }
        self.subjects().any(|subject| subjects.contains(subject))
    }
}
