//! Request and response types of `/api/v1/promotion`. Reading the source and merging into the target are separate
//! steps, because the two can be in different clusters.

use confman_core::ids::{ConfigKey, NamespacePath, RequestId};
use confman_core::value::{ConfigValue, ValueError, ValueType};
use garde::Validate;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use utoipa::ToSchema;

use crate::delivery::DeliveryView;
use crate::merge::ConflictedFile;

/// Names the values, or the published request, to promote.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema, Validate)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[garde(allow_unvalidated)]
pub struct PromotionSourceBody {
    /// The config namespace to promote from.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// ID of a published request of that namespace. Without it, the keys' permanent values are meant.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub request: Option<RequestId>,
    /// At most 2000 keys, by their stored names. With `request`, the default is all that it changed.
    #[serde(default)]
    #[schema(value_type = Vec<String>)]
    #[garde(length(max = 2000))]
    pub keys: Vec<ConfigKey>,
}

/// What there is to promote, and how far it got.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct PromotionSourceView {
    /// How far each key got. A key is left out if it has no value, or if only the operator can tell.
    pub progress: Vec<KeyProgressView>,
    /// The same in a few words, for the target's reviewers. It names no rollout, which they might not read.
    pub summary: String,
    /// With `request`: what it did to each key.
    pub edits: Vec<PromotedEdit>,
    /// With `request`: its reason.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// How far a value got at its source.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct KeyProgressView {
    /// Name of the key.
    #[schema(value_type = String)]
    pub key: ConfigKey,
    /// Where the value is on its way to applications.
    pub delivery: DeliveryView,
}

/// What a request did to one key.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct PromotedEdit {
    /// Name of the key.
    #[schema(value_type = String)]
    pub key: ConfigKey,
    /// The last good value before it, own or inherited. Absent for a new key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<PromotedValue>,
    /// The value that it published. Absent for a deletion.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<PromotedValue>,
    /// True if one of them is a secret. Both are then absent.
    #[serde(default)]
    pub sensitive: bool,
}

/// A value with its type.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct PromotedValue {
    /// Any JSON; binary as a base64 string.
    #[schema(value_type = Value)]
    pub value: Box<RawValue>,
    /// Type of the value.
    #[serde(rename = "type")]
    #[schema(value_type = String, example = "number")]
    pub value_type: ValueType,
}

impl PromotedValue {
    /// Wraps `value`, which must not be a secret.
    pub fn new(value: &ConfigValue) -> Self {
        Self {
            value: RawValue::from_string(value.to_json_text()).unwrap_or_default(),
            value_type: value.value_type(),
        }
    }

    /// Parses the value.
    pub fn to_value(&self) -> Result<ConfigValue, ValueError> {
        let json = self.value.get();
        match serde_json::from_str::<String>(json) {
            Ok(text) if self.value_type == ValueType::Binary => ConfigValue::from_base64(&text),
            Ok(text) if self.value_type == ValueType::SecretRef => ConfigValue::from_reference(&text),
            Ok(_) | Err(_) => ConfigValue::from_json_text(json),
        }
    }
}

/// A request's edits, to merge with the last good values of another namespace.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema, Validate)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[garde(allow_unvalidated)]
pub struct PromotionPlanBody {
    /// The config namespace to promote to.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// At most 2000 edits, as the source returned them.
    #[garde(length(max = 2000))]
    pub edits: Vec<PromotedEdit>,
}

/// What a promotion comes to in its target. A key that has the change already is in none of the lists.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
pub struct PromotionPlanView {
    /// The changes to submit.
    pub changes: Vec<PromotedChangeView>,
    /// The keys for which a person must choose.
    pub conflicts: Vec<PromotionConflictView>,
    /// The keys that are secret on either side, and so are neither compared nor changed.
    #[schema(value_type = Vec<String>)]
    pub secrets: Vec<ConfigKey>,
}

/// The change of one key in the target.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct PromotedChangeView {
    /// Name of the key.
    #[schema(value_type = String)]
    pub key: ConfigKey,
    /// The merged value. Absent for a deletion.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<PromotedValue>,
    /// The target's own live version; 0 for none.
    pub expected_version: u64,
    /// The value that it was merged with, if the published one has failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_good: Option<PromotedValue>,
}

/// An edit that cannot be merged.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct PromotionConflictView {
    /// Name of the key.
    #[schema(value_type = String)]
    pub key: ConfigKey,
    /// Why, for people.
    pub message: String,
    /// The parts that conflict, between conflict markers: first the request's, then the target's. It can be empty.
    pub excerpt: String,
    /// For a file: all of it with conflict markers, to resolve and submit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file: Option<ConflictedFile>,
}
