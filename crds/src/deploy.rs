//! The status of deploys: updates of an adopted `ConfigMap` by Helm, Argo CD, Flux or `kubectl`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The last deploy of an adopted `ConfigMap`, until it is both in effect and recorded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct DeployStatus {
    /// Name of the `ConfigMap`.
    pub config_map_name: String,
    /// How far the deploy has come.
    pub state: DeployState,
    /// What the deploy waits for, or what went wrong and how to go on.
    pub message: String,
}

/// How far a deploy has come. In progress: `Pending`, `RollingOut` and `Updating`. In effect: `Unrecorded`. Failed:
/// `Undone`, `Refused` and `Ignored`. See `docs/reference/deploys.md`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum DeployState {
    /// It waits to see whether a pod template changes too, or for an earlier change.
    Pending,
    /// It is between its canary and the end of its bake.
    RollingOut,
    /// Kubernetes is replacing the pods.
    Updating,
    /// Its rollout has failed, and the last good content is back.
    Undone,
    /// A rule keeps the nodes from publishing it.
    Refused,
    /// It is in effect, and the nodes will record it later.
    Unrecorded,
    /// The projection does not accept deploys.
    Ignored,
}

impl DeployState {
    /// Whether the result is still open.
    pub fn is_in_progress(self) -> bool {
        matches!(self, Self::Pending | Self::RollingOut | Self::Updating)
    }

    /// Whether the manifest differs from the published values until somebody acts.
    pub fn has_failed(self) -> bool {
        matches!(self, Self::Undone | Self::Refused | Self::Ignored)
    }
}
