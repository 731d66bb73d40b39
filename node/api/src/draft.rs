//! Response types of the draft routes. A draft is an unpublished value that only editors can see.

use std::collections::BTreeSet;

use confman_core::digest::Digest;
use confman_core::entry::Draft;
use confman_core::ids::{ConfigKey, NamespacePath, Timestamp};
use confman_core::principal::Principal;
use confman_core::schema::Violation;
use confman_core::value::ValueType;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use utoipa::ToSchema;

use crate::diff::present;

/// The draft of a key.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct DraftView {
    /// Namespace of the key.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// Name of the key.
    #[schema(value_type = String)]
    pub key: ConfigKey,
    /// The value, any JSON; binary as a base64 string. Absent for secrets.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "present")]
    #[schema(value_type = Option<Value>)]
    pub value: Option<Box<RawValue>>,
    /// Type of the value.
    #[serde(rename = "type")]
    #[schema(value_type = String)]
    pub value_type: ValueType,
    /// Digest of the value. It is the draft's entity tag, and a publish request refers to the draft by it.
    #[schema(value_type = String)]
    pub digest: Digest,
    /// The principal that created the draft.
    #[schema(value_type = String)]
    pub author: Principal,
    /// Everyone who has ever written to the draft. None of them can approve it.
    #[schema(value_type = Vec<String>)]
    pub contributors: BTreeSet<Principal>,
    /// Time of the last change.
    #[schema(value_type = String, format = DateTime)]
    pub updated_at: Timestamp,
    /// The principal that made the last change.
    #[schema(value_type = String)]
    pub updated_by: Principal,
    /// True if the value is a secret and so is not shown.
    #[serde(default)]
    pub sensitive: bool,
    /// The schema violations that publishing the draft would cause now, which block its submission. Absent in listings,
    /// and if there is too much to validate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Vec<Object>>)]
    pub violations: Option<Vec<Violation>>,
}

impl DraftView {
    /// Builds the view of `draft`, omitting the value if it is sensitive or encrypted.
    pub fn from_draft(draft: Draft, sensitive: bool) -> Self {
        let shown = Some(&draft.value).filter(|value| !sensitive && !value.is_encrypted());
        Self {
            value: shown.and_then(|value| RawValue::from_string(value.to_json_text()).ok()),
            value_type: draft.value.value_type(),
            digest: draft.value.digest(),
            namespace: draft.namespace,
            key: draft.key,
            author: draft.author,
            contributors: draft.contributors,
            updated_at: draft.updated_at,
            updated_by: draft.updated_by,
            sensitive,
            violations: None,
        }
    }
}

/// The result of writing a draft.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct DraftWrittenView {
    /// Namespace of the key.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// Name of the key.
    #[schema(value_type = String)]
    pub key: ConfigKey,
    /// Digest of the value.
    #[schema(value_type = String)]
    pub digest: Digest,
    /// Log index of the change.
    pub revision: u64,
    /// The schema violations that publishing the draft would cause now, which block its submission. Absent if there is
    /// too much to validate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Vec<Object>>)]
    pub violations: Option<Vec<Violation>>,
}
