//! Request and response types of `/api/v1/config`: published values, key listings, key metadata and direct writes.

use std::collections::BTreeSet;

use confman_core::digest::Digest;
use confman_core::entry::{EntryMeta, Version};
use confman_core::ids::{ConfigKey, LogPosition, NamespacePath, RequestId, Timestamp};
use confman_core::principal::Principal;
use confman_core::value::{ConfigValue, ValueType};
use confman_core::warning::Warning;
use garde::Validate;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use utoipa::ToSchema;

use crate::version_failure::FailureView;

/// One published value with its metadata.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ConfigValueView {
    /// Namespace of the key.
    #[schema(value_type = String, example = "/teams/payments")]
    pub namespace: NamespacePath,
    /// Name of the key.
    #[schema(value_type = String, example = "rate-limit")]
    pub key: ConfigKey,
    /// The value: any JSON; binary as a base64 string.
    #[schema(value_type = Value)]
    pub value: Box<RawValue>,
    /// Type of the value: `string`, `number`, `boolean`, `null`, `json`, `binary` or `secret-ref`.
    #[serde(rename = "type")]
    #[schema(value_type = String, example = "number")]
    pub value_type: ValueType,
    /// Version number, counted per key from 1.
    pub version: u64,
    /// Digest of the value; also the `ETag`.
    #[schema(value_type = String)]
    pub digest: Digest,
    /// Time at which the version was published.
    #[schema(value_type = String, format = DateTime)]
    pub published_at: Timestamp,
    /// When the value is taken back, if an expiring request published it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub expires_at: Option<Timestamp>,
    /// Who published the version: the last approver, or the writer if no approval was required.
    #[schema(value_type = String, example = "user:bob")]
    pub published_by: Principal,
    /// The principals whose approval counted, in order.
    #[schema(value_type = Vec<String>)]
    pub approvers: Vec<Principal>,
    /// ID of the publish request that created the version; `null` for a direct write.
    #[schema(value_type = Option<String>)]
    pub request_id: Option<RequestId>,
    /// Position of the Raft log entry that wrote the version.
    #[schema(value_type = PositionView)]
    pub position: LogPosition,
    /// In a listing with `failures=true`: the failed or aborted version that this value is or repeats.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<FailureView>,
}

/// Position in the Raft log.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, ToSchema)]
pub struct PositionView {
    /// Raft term.
    pub term: u64,
    /// Raft index.
    pub index: u64,
}

/// The fields of [`ConfigValueView`] before `value`, in order.
#[derive(Serialize)]
struct FieldsBeforeValue<'a> {
    namespace: &'a NamespacePath,
    key: &'a ConfigKey,
}

/// The fields of [`ConfigValueView`] after `value`, in order.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct FieldsAfterValue<'a> {
    #[serde(rename = "type")]
    value_type: ValueType,
    version: u64,
    digest: &'a Digest,
    published_at: Timestamp,
    #[serde(skip_serializing_if = "Option::is_none")]
    expires_at: Option<Timestamp>,
    published_by: &'a Principal,
    approvers: &'a [Principal],
    request_id: Option<&'a RequestId>,
    position: LogPosition,
}

/// Appends the JSON of a [`ConfigValueView`] for `version` to `out`, without reparsing the value. For a tombstone,
/// writes nothing and returns `false`.
///
/// # Panics
/// Never: the metadata has only string keys, and writing to memory does not fail.
pub fn write_value_view(version: &Version, out: &mut Vec<u8>) -> bool {
    let (Some(value), Some(digest)) = (&version.value, &version.digest) else {
        return false;
    };
    let head = FieldsBeforeValue {
        namespace: &version.namespace,
        key: &version.key,
    };
    let tail = FieldsAfterValue {
        value_type: value.value_type(),
        version: version.number,
        digest,
        published_at: version.published_at,
        expires_at: version.expires_at(),
        published_by: &version.published_by,
        approvers: &version.approvers,
        request_id: version.request_id.as_ref(),
        position: version.position,
    };
    out.reserve(value.canonical_bytes().len() + 512);
    serde_json::to_writer(&mut *out, &head).expect("paths serialise to memory");
    // Splice the value between the two objects, replacing the head's `}` and the tail's `{`.
    out.pop();
    out.extend_from_slice(b",\"value\":");
    write_value(value, out);
    let tail_start = out.len();
    serde_json::to_writer(&mut *out, &tail).expect("metadata serialises to memory");
    out[tail_start] = b',';
    true
}

/// Appends the value as JSON. Canonical JSON is copied as it is stored.
fn write_value(value: &ConfigValue, out: &mut Vec<u8>) {
    match value.value_type() {
        ValueType::Number | ValueType::Boolean | ValueType::Null | ValueType::Json => {
            out.extend_from_slice(value.canonical_bytes());
        }
        ValueType::String | ValueType::Binary | ValueType::SecretRef => {
            serde_json::to_writer(out, &value.json_string()).expect("text serialises to memory");
        }
    }
}

/// A JSON merge patch of a key's metadata: omitted fields stay unchanged, and a `null` description clears it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema, Validate)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
#[garde(allow_unvalidated)]
pub struct MetaPatch {
    /// Free-form description of the key.
    #[serde(deserialize_with = "crate::diff::present", skip_serializing_if = "Option::is_none")]
    pub description: Option<Option<String>>,
    /// Replaces all tags.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub tags: Option<BTreeSet<String>>,
    /// If true, no descendant namespace may override this key.
    #[serde(rename = "final", skip_serializing_if = "Option::is_none")]
    pub is_final: Option<bool>,
    /// Replaces the set of pinned versions, which history retention never deletes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pins: Option<BTreeSet<u64>>,
}

impl MetaPatch {
    /// Returns `meta` with the fields of this patch applied.
    pub fn apply_to(self, meta: EntryMeta) -> EntryMeta {
        EntryMeta {
            description: self.description.unwrap_or(meta.description),
            tags: self.tags.unwrap_or(meta.tags),
            is_final: self.is_final.unwrap_or(meta.is_final),
            pins: self.pins.unwrap_or(meta.pins),
        }
    }
}

/// One key in a listing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct KeyView {
    /// Namespace of the key.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// Name of the key.
    #[schema(value_type = String)]
    pub key: ConfigKey,
    /// Type of the live value.
    #[serde(rename = "type")]
    #[schema(value_type = String)]
    pub value_type: ValueType,
    /// Version number of the live value.
    pub version: u64,
    /// Digest of the live value.
    #[schema(value_type = String)]
    pub digest: Digest,
    /// Time at which the live value was published.
    #[schema(value_type = String, format = DateTime)]
    pub published_at: Timestamp,
    /// When the value is taken back, if an expiring request published it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub expires_at: Option<Timestamp>,
    /// In a listing with `failures=true`: the failed or aborted version that this value is or repeats.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<FailureView>,
}

impl KeyView {
    /// Builds the listing item for `version`, or `None` for a tombstone.
    pub fn from_version(version: &Version) -> Option<Self> {
        Some(Self {
            namespace: version.namespace.clone(),
            key: version.key.clone(),
            value_type: version.value.as_ref()?.value_type(),
            version: version.number,
            digest: version.digest?,
            published_at: version.published_at,
            expires_at: version.expires_at(),
            failure: None,
        })
    }
}

/// The result of a direct write or deletion.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct WrittenView {
    /// Namespace of the key.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// Name of the key.
    #[schema(value_type = String)]
    pub key: ConfigKey,
    /// The key's version number after the write.
    pub version: u64,
    /// Digest of the live value; also the `ETag`. Absent after a deletion.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub digest: Option<Digest>,
    /// Position of the Raft log entry that wrote the live version. Writing an equal value creates no new version.
    #[schema(value_type = PositionView)]
    pub position: LogPosition,
    /// Warnings about the write's effect on descendants: `UnprotectedDescendant` and `SecretInDescendant`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<Warning>,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn version(value: ConfigValue) -> Version {
        Version {
            namespace: NamespacePath::parse("/teams/payments").expect("a valid path"),
            key: ConfigKey::parse("rate-limit").expect("a valid key"),
            number: 3,
            digest: Some(value.digest()),
            value: Some(value),
            published_at: Timestamp::from_millis(1_700_000_000_000),
            published_by: Principal::user("bob \"the\" builder"),
            request_id: None,
            approvers: vec![Principal::user("bob")],
            position: LogPosition { term: 2, index: 40 },
            is_sensitive: false,
            schema_revision: None,
            expiry: None,
            restores: None,
        }
    }

    #[test]
    fn render_matches_serialized_view() {
        let values = ["1000", "\"a \\\"quoted\\\" text\"", "{\"a\":[1,2]}", "null", "true"];
        let values = values.map(|text| ConfigValue::from_json_text(text).expect("valid JSON"));
        let binary = ConfigValue::from_bytes(vec![0, 159, 146]).expect("small enough");
        for value in values.into_iter().chain([binary]) {
            let mut bytes = Vec::new();
            assert!(write_value_view(&version(value.clone()), &mut bytes));
            let view: ConfigValueView = serde_json::from_slice(&bytes).expect("the body parses as the view");
            assert_eq!(view.value.get(), value.to_json_text());
            assert_eq!(serde_json::to_vec(&view).expect("the view serialises"), bytes);
        }
    }

    #[test]
    fn tombstone_renders_nothing() {
        let mut bytes = Vec::new();
        let tombstone = Version {
            value: None,
            digest: None,
            ..version(ConfigValue::from_text("x").expect("small enough"))
        };
        assert!(!write_value_view(&tombstone, &mut bytes));
        assert!(bytes.is_empty());
    }
}
