//! Request and response bodies for issuing, listing and revoking API keys. Key hashes are never returned.

use confman_core::api_key::{ApiKeyRecord, KeyScope};
use confman_core::ids::Timestamp;
use confman_core::principal::Principal;
use garde::Validate;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Request to issue an API key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Validate)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[garde(allow_unvalidated)]
pub struct IssueKeyBody {
    /// Name of the key, which must never have been used before: 1 to 63 characters of `[a-z0-9._-]`, starting and
    /// ending with a letter or digit. If `scope` has a namespace, prefix the name with its path, as in
    /// `teams/a/reader`. Role assignments refer to the key as `key:NAME`.
    pub name: String,
    /// Environment label, which becomes the `ENV` part of the key `confman_ENV_RANDOM`: 1 to 16 letters, digits or
    /// dashes.
    pub environment: String,
    /// Restricts the key to a `namespace` and its descendants, to reads (`readOnly`), or both.
    #[serde(default)]
    #[schema(value_type = Option<Object>)]
    pub scope: KeyScope,
    /// Time from which the key is rejected. Default: never expires.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub expires_at: Option<Timestamp>,
}

/// A newly issued API key. This is the only response that contains the key itself.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct KeyIssuedView {
    /// Name of the key.
    pub name: String,
    /// The secret key, which callers send in the `X-API-Key` header.
    pub key: String,
    /// The subject to use in role assignments.
    #[schema(value_type = String, example = "key:reader")]
    pub principal: Principal,
    /// Expiry time; absent if the key never expires.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub expires_at: Option<Timestamp>,
}

impl std::fmt::Debug for KeyIssuedView {
    /// Omits the secret key.
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "KeyIssuedView {{ name: {:?}, .. }}", self.name)
    }
}

/// An API key's metadata, as listed for admins.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ApiKeyView {
    /// Name of the key.
    pub name: String,
    /// The subject to use in role assignments.
    #[schema(value_type = String, example = "key:reader")]
    pub principal: Principal,
    /// Environment label: the `ENV` part of the key `confman_ENV_RANDOM`.
    pub environment: String,
    /// The key's restrictions: a `namespace` with its descendants, `readOnly`, or both.
    #[schema(value_type = Object)]
    pub scope: KeyScope,
    /// The principal that issued the key.
    #[schema(value_type = String)]
    pub created_by: Principal,
    /// Time at which the key was issued.
    #[schema(value_type = String, format = DateTime)]
    pub created_at: Timestamp,
    /// Expiry time; absent if the key never expires.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub expires_at: Option<Timestamp>,
    /// Time at which the key was permanently revoked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub revoked_at: Option<Timestamp>,
    /// Time of the key's last use on the responding node, since that node started.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub last_used_at: Option<Timestamp>,
}

impl ApiKeyView {
    /// Builds the view of a stored key, leaving out its hash.
    pub fn from_record(key: &ApiKeyRecord, last_used_at: Option<Timestamp>) -> Self {
        let ApiKeyRecord {
            name,
            hash: _,
            environment,
            scope,
            created_by,
            created_at,
            expires_at,
            revoked_at,
        } = key;
        Self {
            name: name.clone(),
            principal: key.principal(),
            environment: environment.clone(),
            scope: scope.clone(),
            created_by: created_by.clone(),
            created_at: *created_at,
            expires_at: *expires_at,
            revoked_at: *revoked_at,
            last_used_at,
        }
    }
}
