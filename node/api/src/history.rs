//! Response types of the history routes: a key's versions, and the diff between two of them.

use confman_core::digest::Digest;
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, LogPosition, NamespacePath, RequestId, Timestamp};
use confman_core::principal::Principal;
use confman_core::value::{ConfigValue, ValueType};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use utoipa::ToSchema;

use crate::config::PositionView;
use crate::diff::{DiffView, present};
pub use crate::version_failure::FailureView;

/// One version of a key.
#[expect(
    clippy::struct_excessive_bools,
    reason = "they are independent properties of a version"
)]
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct VersionView {
    /// Version number, counted per key from 1.
    pub version: u64,
    /// True if this is the live version.
    pub live: bool,
    /// True if this version deleted the key, and so has no value.
    pub deleted: bool,
    /// True if the version is pinned, so that history retention never deletes it.
    pub pinned: bool,
    /// The value, with `values=true`: any JSON, binary as a base64 string. Always absent for a sensitive version.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "present")]
    #[schema(value_type = Option<Value>)]
    pub value: Option<Box<RawValue>>,
    /// Type of the value.
    #[serde(rename = "type", default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub value_type: Option<ValueType>,
    /// Digest of the value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub digest: Option<Digest>,
    /// True if the schema marked the key as sensitive or encrypted. The history does not show such a value.
    pub sensitive: bool,
    /// True if the value was erased. The version then also counts as sensitive.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub erased: bool,
    /// Present if the version has failed or was aborted, and its value has not been delivered since.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<FailureView>,
    /// Time at which the version was published.
    #[schema(value_type = String, format = DateTime)]
    pub published_at: Timestamp,
    /// When the value is taken back, if an expiring request published it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub expires_at: Option<Timestamp>,
    /// Who asked for the version: its requester, or whoever wrote, rolled back or undid.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "user:ada")]
    pub author: Option<Principal>,
    /// The author's reason.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// Who published the version: the last approver, or the writer if no approval was required.
    #[schema(value_type = String, example = "user:bob")]
    pub published_by: Principal,
    /// The principals whose approval counted, in order.
    #[schema(value_type = Vec<String>)]
    pub approvers: Vec<Principal>,
    /// ID of the publish request that created the version; absent for a direct write.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub request_id: Option<RequestId>,
    /// Name of the request's `PublishRequest` object, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request_name: Option<String>,
    /// Position of the Raft log entry that wrote the version.
    #[schema(value_type = PositionView)]
    pub position: LogPosition,
}

impl VersionView {
    /// Builds the view of `version`, leaving `live`, `pinned`, `failure`, `author`, `reason` and `request_name` for the
    /// caller to set. The value is included if `values` is true and the version is not sensitive.
    pub fn from_version(version: Version, values: bool) -> Self {
        let hidden = is_value_hidden(&version);
        let value = version.value.as_ref().filter(|_| values && !hidden);
        Self {
            version: version.number,
            live: false,
            deleted: version.value.is_none(),
            pinned: false,
            value: value.and_then(|value| RawValue::from_string(value.to_json_text()).ok()),
            value_type: version.value.as_ref().map(ConfigValue::value_type),
            digest: version.digest,
            sensitive: hidden,
            erased: version.is_erased(),
            failure: None,
            published_at: version.published_at,
            expires_at: version.expires_at(),
            author: None,
            reason: None,
            published_by: version.published_by,
            approvers: version.approvers,
            request_id: version.request_id,
            request_name: None,
            position: version.position,
        }
    }
}

/// Returns `true` if `version` is a secret, whose value histories and diffs must not show.
pub fn is_value_hidden(version: &Version) -> bool {
    version.is_secret()
}

/// What changed between two versions of a key.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct VersionDiffView {
    /// Namespace of the key.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// Name of the key.
    #[schema(value_type = String)]
    pub key: ConfigKey,
    /// The older version; 0 means no value.
    pub from: u64,
    /// The newer version; 0 means no value.
    pub to: u64,
    /// The changes that turn `from` into `to`.
    pub diff: DiffView,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn version(value: Option<ConfigValue>) -> Version {
        Version {
            namespace: NamespacePath::root(),
            key: ConfigKey::parse("k").expect("a key"),
            number: 2,
            digest: value.as_ref().map(ConfigValue::digest),
            value,
            published_at: Timestamp::default(),
            published_by: Principal::user("bob"),
            request_id: None,
            approvers: Vec::new(),
            position: LogPosition { term: 1, index: 9 },
            is_sensitive: false,
            schema_revision: None,
            expiry: None,
            restores: None,
        }
    }

    #[test]
    fn tombstone_is_deleted_but_null_value_is_not() {
        let tombstone = VersionView::from_version(version(None), true);
        assert!(tombstone.deleted && tombstone.value.is_none() && tombstone.digest.is_none());
        let null = ConfigValue::from_json_text("null").expect("JSON");
        let text =
            serde_json::to_string(&VersionView::from_version(version(Some(null)), true)).expect("a view serialises");
        let back: VersionView = serde_json::from_str(&text).expect("and parses");
        assert!(!back.deleted);
        assert_eq!(back.value.as_ref().map(|value| value.get()), Some("null"));
    }

    #[test]
    fn sensitive_value_is_never_shown() {
        let secret = ConfigValue::from_text("hunter2").expect("small");
        let sensitive = Version {
            is_sensitive: true,
            ..version(Some(secret.clone()))
        };
        let keyed = secret
            .with_keyed_digest("k1", Digest::of(b"keyed"))
            .expect("not protected yet");
        for hidden in [sensitive, version(Some(keyed))] {
            let view = VersionView::from_version(hidden, true);
            let text = serde_json::to_string(&view).expect("a view serialises");
            assert!(view.sensitive && !text.contains("hunter2"), "{text}");
            assert_eq!(view.value_type, Some(ValueType::String));
        }
    }

    #[test]
    fn value_is_included_only_on_request() {
        let value = || Some(ConfigValue::from_json_text("[1]").expect("JSON"));
        assert!(VersionView::from_version(version(value()), false).value.is_none());
        let shown = VersionView::from_version(version(value()), true).value;
        assert_eq!(shown.as_ref().map(|value| value.get()), Some("[1]"));
    }
}
