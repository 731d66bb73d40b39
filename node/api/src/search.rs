//! Search across namespaces by part of a key or value.

use confman_core::ids::{ConfigKey, NamespacePath, Timestamp};
use confman_core::value::ValueType;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A live key whose name or value contains the query. Secrets and binary values match only by name.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct SearchMatch {
    /// The namespace that stores the value.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// If `namespace` is above the subtree or unreadable: a readable namespace that inherits the value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub inherited_by: Option<NamespacePath>,
    /// Name of the key.
    #[schema(value_type = String)]
    pub key: ConfigKey,
    /// The version that matches: the live one, unless `stillServed` is true.
    pub version: u64,
    /// True for an earlier version that applications get while a rollout withholds the published one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub still_served: bool,
    /// When that version was published.
    #[schema(value_type = String)]
    pub published_at: Timestamp,
    /// Type of the value.
    #[serde(rename = "type")]
    #[schema(value_type = String)]
    pub value_type: ValueType,
    /// The value as text; for a long one, the part around the first match, with `…` where it was cut. Absent for
    /// secrets and binary values.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub excerpt: Option<String>,
    /// True if the value is a secret.
    pub sensitive: bool,
}
