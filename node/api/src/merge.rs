//! Request and response types of `/api/v1/merge`, and the conflicts of a revert.

use confman_core::ids::{ConfigKey, NamespacePath, RequestId};
use confman_core::principal::Principal;
use garde::Validate;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use utoipa::ToSchema;

use crate::diff::{DiffView, present};

/// An edit of an earlier version of a key, to merge with its permanent value.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema, Validate)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[garde(allow_unvalidated)]
pub struct MergeBody {
    /// Config namespace of the key.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// The edited key.
    #[schema(value_type = String)]
    #[serde(deserialize_with = "ConfigKey::deserialize_typed")]
    pub key: ConfigKey,
    /// The version that was edited; 0 if the key had no value of its own.
    pub base_version: u64,
    /// The edited value, any JSON. Omit it for a deletion, a secret or a binary value, which cannot be merged.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "present")]
    #[schema(value_type = Option<Value>)]
    pub value: Option<Box<RawValue>>,
}

/// How an edit relates to the live value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub enum MergeOutcome {
    /// No permanent change stands in the way, so the edit can be submitted as it is.
    Current,
    /// The result has both changes.
    Merged,
    /// A person must choose.
    Conflict,
    /// A value from a newer node. Only clients produce it.
    Unknown,
}

/// The result of a three-way merge.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct MergeView {
    /// Whether there was something to merge, and whether that succeeded.
    pub outcome: MergeOutcome,
    /// The live version, 0 for none: the `expectedVersion` for submitting the result.
    pub live_version: u64,
    /// The merged value. After a conflict, text has conflict markers and JSON has the edit's side. Absent if nothing
    /// could be merged, or had to be.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "present")]
    #[schema(value_type = Option<Value>)]
    pub value: Option<Box<RawValue>>,
    /// JSON Pointers to the members that both sides changed; the empty pointer stands for the whole value.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub conflicts: Vec<String>,
    /// Why the first conflict in a text is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// What others changed: the diff from the base version to the live one.
    pub diff: DiffView,
    /// The author of the key's last version.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub changed_by: Option<Principal>,
    /// The request that published the key's last version.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub request: Option<RequestId>,
}

/// A file that conflicts with a revert or promotion.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ConflictedFile {
    /// The key of the file.
    #[schema(value_type = String, example = "nginx.conf")]
    pub key: ConfigKey,
    /// The version that the key must still have when the resolved text is submitted.
    pub expected_version: u64,
    /// The whole file. From the nodes it has conflict markers: `ours` is the current text, and `theirs` the proposed one.
    pub text: String,
}

/// The line that begins a conflict in merged text.
pub const CONFLICT_START: &str = "<<<<<<< ours";
/// The line between the two sides of a conflict.
pub const CONFLICT_MIDDLE: &str = "=======";
/// The line that ends a conflict in merged text.
pub const CONFLICT_END: &str = ">>>>>>> theirs";

/// Returns whether `text` has a conflict that nobody has resolved.
pub fn has_conflict_markers(text: &str) -> bool {
    text.lines().any(|line| line == CONFLICT_START || line == CONFLICT_END)
}
