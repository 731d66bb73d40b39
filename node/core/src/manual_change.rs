//! The operator's report of a pause or hand edit of a projected `ConfigMap`.

use serde::{Deserialize, Serialize};

use crate::ids::Timestamp;

/// Audits what someone did to a `ConfigMap`. A repeat of the same report changes nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RecordManualChange {
    pub kubernetes_namespace: String,
    /// Name of the `ConfigNamespace` object. The event goes to the path that it has claimed.
    pub owner: String,
    pub config_map: String,
    pub action: ManualAction,
    /// When the operator saw it, which after an outage is well before the event.
    pub seen_at: Timestamp,
    pub field_manager: Option<String>,
    /// The names of the edited keys.
    pub keys: Vec<String>,
    /// How many earlier changes of this kind it also stands for, because the operator's queue was full.
    #[serde(default)]
    pub repeats: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
#[serde(rename_all = "camelCase")]
#[strum(serialize_all = "lowercase")]
pub enum ManualAction {
    Paused,
    Unpaused,
    Edited,
}
