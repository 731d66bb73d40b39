//! What a `ConfigNamespace`'s status remembers of pauses and hand edits, so that each is audited once.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The pauses and hand edits of projected `ConfigMap`s that the operator has seen.
// Empty lists are serialised, so that a merge patch clears them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ManualChanges {
    /// The `ConfigMap`s that are paused or edited.
    #[serde(default)]
    pub config_maps: Vec<ManualState>,
    /// The changes that are not in the audit log yet, oldest first, as while the nodes are unreachable.
    #[serde(default)]
    pub unaudited: Vec<ManualChange>,
}

/// A `ConfigMap` as the operator last saw it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ManualState {
    /// Name of the `ConfigMap`.
    pub name: String,
    /// Whether it is paused.
    pub paused: bool,
    /// The digest of its content, if that was edited by hand.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub edited_digest: Option<String>,
}

/// One pause, unpause or hand edit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ManualChange {
    /// Name of the `ConfigMap`.
    pub config_map: String,
    /// `Paused`, `Unpaused` or `Edited`.
    pub action: ManualAction,
    /// When the operator saw it, in RFC 3339.
    pub seen_at: String,
    /// The tool that made it, if the `managedFields` tell.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub field_manager: Option<String>,
    /// The names of the edited keys.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub keys: Vec<String>,
    /// How many earlier changes of this kind it also stands for, because too many were waiting.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repeats: Option<u32>,
}

/// What someone did to a `ConfigMap`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum ManualAction {
    /// Set the annotation `confman.io/paused`.
    Paused,
    /// Removed that annotation.
    Unpaused,
    /// Changed the content.
    Edited,
}
