//! The response type for effective values: a namespace's own values, layered over those that it inherits.

use confman_core::digest::Digest;
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath, Timestamp};
use confman_core::value::ValueType;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use utoipa::ToSchema;

use crate::version_failure::FailureView;

/// One effective value of a namespace, with its origin.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct EffectiveValueView {
    /// Name of the key.
    #[schema(value_type = String, example = "rate-limit")]
    pub key: ConfigKey,
    /// The value: any JSON; binary as a base64 string. With `secrets=masked`, `null` if `sensitive` is true.
    #[schema(value_type = Value)]
    pub value: Box<RawValue>,
    /// Type of the value: `string`, `number`, `boolean`, `null`, `json`, `binary` or `secret-ref`.
    #[serde(rename = "type")]
    #[schema(value_type = String, example = "number")]
    pub value_type: ValueType,
    /// The namespace that owns the value: the requested one, or an ancestor.
    #[schema(value_type = String, example = "/teams")]
    pub origin: NamespacePath,
    /// Version number of the key in the `origin` namespace.
    pub version: u64,
    /// Digest of the value.
    #[schema(value_type = String)]
    pub digest: Digest,
    /// Time at which the version was published.
    #[schema(value_type = String, format = DateTime)]
    pub published_at: Timestamp,
    /// When the value is taken back, if an expiring request published it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub expires_at: Option<Timestamp>,
    /// True if the schema marks the key as sensitive or encrypted.
    #[serde(default)]
    pub sensitive: bool,
    /// The schema's deprecation notice, which says what to use instead. Absent unless the key is deprecated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deprecated: Option<String>,
    /// In a listing with `failures=true`: the failed or aborted version that this value is or repeats.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<FailureView>,
}

impl EffectiveValueView {
    /// Builds the view of `version`, whose value must already be decrypted. `deprecated` is the schema's deprecation
    /// notice. Returns `None` for a tombstone.
    pub fn from_version(version: &Version, deprecated: Option<String>) -> Option<Self> {
        Some(Self {
            value: RawValue::from_string(version.value.as_ref()?.to_json_text()).ok()?,
            sensitive: version.is_sensitive,
            ..Self::masked(version, deprecated)?
        })
    }

    /// Like [`Self::from_version`], but leaves out the value, which may be encrypted.
    pub fn masked(version: &Version, deprecated: Option<String>) -> Option<Self> {
        Some(Self {
            key: version.key.clone(),
            value: Box::default(),
            value_type: version.value.as_ref()?.value_type(),
            origin: version.namespace.clone(),
            version: version.number,
            digest: version.digest?,
            published_at: version.published_at,
            expires_at: version.expires_at(),
            sensitive: true,
            deprecated,
            failure: None,
        })
    }
}
