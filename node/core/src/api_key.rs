//! API keys issued by the cluster, with their scope and expiry. Only a key's hash is stored, never the key.

use serde::{Deserialize, Serialize};

use crate::digest::Digest;
use crate::ids::{NamespacePath, Timestamp};
use crate::principal::Principal;

const NAME_FORMAT: &str = "1 to 63 lower-case letters, digits, dots, dashes or underscores, with a letter or digit \
     at each end; a key with a scope has that path first, as in teams/a/reader, and 256 bytes at most";
const ENVIRONMENT_FORMAT: &str = "1 to 16 letters, digits or dashes";

/// A stored API key. Its rights come from the roles granted to `key:NAME`, narrowed by its scope.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ApiKeyRecord {
    /// The key's unique, stable name: 1 to 63 of `[a-z0-9._-]`, starting and ending with a letter or digit. A scoped
    /// key's name is prefixed with its namespace, as in `teams/a/reader`, so that one team cannot use up another's
    /// names.
    pub name: String,
    /// SHA-256 of the key's text.
    pub hash: Digest,
    /// The `ENV` part of the key's text, `confman_ENV_RANDOM`: 1 to 16 letters, digits or dashes.
    pub environment: String,
    #[serde(default)]
    pub scope: KeyScope,
    pub created_by: Principal,
    /// Proposal time of the command that issued the key.
    pub created_at: Timestamp,
    #[serde(default)]
    pub expires_at: Option<Timestamp>,
    /// When the key was revoked. Revocation is permanent.
    #[serde(default)]
    pub revoked_at: Option<Timestamp>,
}

/// An upper bound on an API key's rights. Its roles may allow less, never more.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct KeyScope {
    /// Limits the key to this namespace and its descendants. `None` covers all namespaces.
    pub namespace: Option<NamespacePath>,
    pub read_only: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InactiveKeyError {
    #[error("the API key expired at {0}")]
    Expired(Timestamp),
    #[error("the API key was revoked at {0}")]
    Revoked(Timestamp),
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("it must be {limit}")]
pub struct ApiKeyError {
    pub field: &'static str,
    /// The constraint that the field violates.
    pub limit: &'static str,
}

impl KeyScope {
    pub fn covers(&self, path: &NamespacePath) -> bool {
        match &self.namespace {
            Some(scope_root) => scope_root == path || path.is_below(scope_root),
            None => true,
        }
    }

    pub fn is_unlimited(&self) -> bool {
        *self == Self::default()
    }
}

impl ApiKeyRecord {
    pub fn check_active(&self, now: Timestamp) -> Result<(), InactiveKeyError> {
        if let Some(time) = self.revoked_at {
            return Err(InactiveKeyError::Revoked(time));
        }
        match self.expires_at {
            Some(time) if now >= time => Err(InactiveKeyError::Expired(time)),
            Some(_) | None => Ok(()),
        }
    }

    pub fn principal(&self) -> Principal {
        Principal::api_key(&self.name)
    }

    /// The namespace whose admins may issue and revoke the key: its scope, or `/` if it has none.
    pub fn governing_namespace(&self) -> NamespacePath {
        self.scope.namespace.clone().unwrap_or_else(NamespacePath::root)
    }

    /// The name without the scope's path prefix, or `None` if it lacks that prefix.
    fn unprefixed_name(&self) -> Option<&str> {
        match &self.scope.namespace {
            Some(path) if !path.is_root() => {
                let path = path.as_str().trim_start_matches('/');
                self.name.strip_prefix(path)?.strip_prefix('/')
            }
            Some(_) | None => Some(&self.name),
        }
    }

    pub fn validate(&self) -> Result<(), ApiKeyError> {
        let reject = |field, limit| Err(ApiKeyError { field, limit });
        if self.name.len() > Principal::MAX_NAME_BYTES || !self.unprefixed_name().is_some_and(is_valid_name) {
            return reject("name", NAME_FORMAT);
        }
        let is_word_byte = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-';
        if !(1..=16).contains(&self.environment.len()) || !self.environment.bytes().all(is_word_byte) {
            return reject("environment", ENVIRONMENT_FORMAT);
        }
        if self.expires_at.is_some_and(|end| end <= self.created_at) {
            return reject("expiresAt", "in the future");
        }
        Ok(())
    }
}

fn is_valid_name(text: &str) -> bool {
    let is_edge_byte = |byte: Option<&u8>| byte.is_some_and(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit());
    let bytes = text.as_bytes();
    let is_inner_byte = |byte: &u8| is_edge_byte(Some(byte)) || matches!(byte, b'.' | b'_' | b'-');
    bytes.len() <= 63 && is_edge_byte(bytes.first()) && is_edge_byte(bytes.last()) && bytes.iter().all(is_inner_byte)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record() -> ApiKeyRecord {
        ApiKeyRecord {
            name: "reader".to_owned(),
            hash: Digest::of(b"confman_prod_0"),
            environment: "prod".to_owned(),
            scope: KeyScope::default(),
            created_by: Principal::user("ada"),
            created_at: Timestamp::from_millis(1_000),
            expires_at: Some(Timestamp::from_millis(2_000)),
            revoked_at: None,
        }
    }

    #[test]
    fn key_is_rejected_after_expiry_or_revocation() {
        let mut key = record();
        assert_eq!(key.check_active(Timestamp::from_millis(1_999)), Ok(()));
        let end = Timestamp::from_millis(2_000);
        assert_eq!(key.check_active(end), Err(InactiveKeyError::Expired(end)));
        key.revoked_at = Some(Timestamp::from_millis(1_500));
        let revoked = Err(InactiveKeyError::Revoked(Timestamp::from_millis(1_500)));
        assert_eq!(
            key.check_active(Timestamp::from_millis(1_000)),
            revoked,
            "whatever the clock says"
        );
        key.expires_at = None;
        assert_eq!(key.check_active(Timestamp::from_millis(0)), revoked);
        assert_eq!(key.principal().to_string(), "key:reader");
    }

    #[test]
    fn scope_covers_namespace_and_descendants() {
        let path = |text: &str| NamespacePath::parse(text).expect("a valid path");
        let scope = KeyScope {
            namespace: Some(path("/teams/a")),
            read_only: false,
        };
        assert!(scope.covers(&path("/teams/a")) && scope.covers(&path("/teams/a/b")));
        assert!(!scope.covers(&path("/teams/ab")) && !scope.covers(&path("/teams")) && !scope.covers(&path("/")));
        assert!(KeyScope::default().covers(&path("/")) && KeyScope::default().is_unlimited());
        assert!(!scope.is_unlimited());
    }

    #[test]
    fn validation_error_names_invalid_field() {
        assert_eq!(record().validate(), Ok(()));
        let field = |change: fn(&mut ApiKeyRecord)| {
            let mut key = record();
            change(&mut key);
            key.validate().map_err(|error| error.field)
        };
        for name in ["", "-a", "A", "a/b", "a b", &"a".repeat(64)] {
            let key = ApiKeyRecord {
                name: name.to_owned(),
                ..record()
            };
            assert_eq!(key.validate().map_err(|error| error.field), Err("name"), "{name:?}");
        }
        let named = |scope: &str, name: &str| {
            let mut key = record();
            key.scope.namespace = Some(NamespacePath::parse(scope).expect("a valid path"));
            key.name = name.to_owned();
            key.validate().map_err(|error| error.field)
        };
        assert_eq!(named("/teams/a", "teams/a/reader"), Ok(()));
        assert_eq!(named("/", "reader"), Ok(()));
        for other in [
            "reader",
            "teams/b/reader",
            "teams/a",
            "teams/a/",
            "teams/areader",
            "teams/a/b/reader",
        ] {
            assert_eq!(named("/teams/a", other), Err("name"), "{other:?}");
        }
        let long = ["a"; 16].map(|segment| segment.repeat(16)).join("/");
        assert_eq!(named(&format!("/{long}"), &format!("{long}/reader")), Err("name"));
        assert_eq!(field(|key| key.environment.clear()), Err("environment"));
        assert_eq!(field(|key| key.environment = "a_b".to_owned()), Err("environment"));
        assert_eq!(field(|key| key.expires_at = Some(key.created_at)), Err("expiresAt"));
    }
}
