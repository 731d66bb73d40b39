//! Rollouts: the workloads that a projection restarts in stages, and how far a change has come.

use garde::Validate;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::validation::object_name;

/// Restarts workloads in stages when the projected values change; see `docs/guides/rollouts.md`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
pub struct Rollout {
    /// The stages, in order: 1 to 8. Each keeps the previous values until the one before it has passed.
    #[garde(length(min = 1, max = 8), dive)]
    pub stages: Vec<RolloutStage>,
}

/// Workloads that get a change together, from a `ConfigMap` of their own.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct RolloutStage {
    /// Name of the stage, such as `canary`.
    #[schemars(regex(pattern = r"^[a-z0-9]([a-z0-9-]*[a-z0-9])?$"))]
    #[garde(length(chars, min = 1, max = 63))]
    pub name: String,
    /// The workloads to restart: 1 to 16. Each opts in with the annotation `confman.io/rollout`, set to the name of
    /// this `ConfigNamespace`.
    #[garde(length(min = 1, max = 16), dive)]
    pub workloads: Vec<WorkloadRef>,
    /// How long the restarted pods must run before the stage passes, such as `5m`. Default: `30s`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = r"^([0-9]+[dhms])+$"))]
    #[garde(length(chars, max = 32))]
    pub soak: Option<String>,
    /// How long a workload may be unready without progress before the stage fails. Default: `10m`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = r"^([0-9]+[dhms])+$"))]
    #[garde(length(chars, max = 32))]
    pub deadline: Option<String>,
    /// The `ConfigMap` that these workloads use. Default: the projection's `configMapName` for the last stage, and
    /// `CONFIGMAPNAME-STAGE` for the others.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = r"^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$"))]
    #[garde(length(chars, min = 1, max = 253))]
    pub config_map_name: Option<String>,
}

/// A workload in the same Kubernetes namespace.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema, Validate)]
pub struct WorkloadRef {
    /// `Deployment`, `StatefulSet` or `DaemonSet`.
    #[garde(skip)]
    pub kind: WorkloadKind,
    /// Name of the workload.
    #[schemars(regex(pattern = r"^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$"))]
    #[garde(length(chars, min = 1, max = 253), custom(object_name))]
    pub name: String,
}

impl std::fmt::Display for WorkloadRef {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "{:?} {}", self.kind, self.name)
    }
}

/// The kind of a workload.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub enum WorkloadKind {
    /// A `Deployment`.
    Deployment,
    /// A `StatefulSet`.
    StatefulSet,
    /// A `DaemonSet`.
    DaemonSet,
}

/// How far a change has come in one workload.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Delivery {
    /// Name of the stage.
    pub stage: String,
    /// `Deployment`, `StatefulSet` or `DaemonSet`.
    pub kind: WorkloadKind,
    /// Name of the workload.
    pub name: String,
    /// `Waiting`, `RollingOut`, `Soaking`, `Delivered` or `Failed`.
    pub state: DeliveryState,
    /// Number of pods that have the change.
    pub updated: i32,
    /// Number of pods that the workload should have.
    pub desired: i32,
    /// Which pod is stuck and why, or what blocks the workload.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
}

/// The state of a change in one workload.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum DeliveryState {
    /// It is not the workload's turn, or something blocks it.
    Waiting,
    /// Its pods are being replaced.
    RollingOut,
    /// All of its pods have the change, and its stage has not passed yet.
    Soaking,
    /// Its stage has passed.
    Delivered,
    /// A pod crash-loops, or the deadline has passed.
    Failed,
}

/// The progress of one projection's rollout. The operator resumes from it after a restart.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RolloutStatus {
    /// The `configMapName` of the projection.
    pub config_map_name: String,
    /// Digest of the content that is rolled out.
    pub digest: String,
    /// Log index of that content.
    pub revision: i64,
    /// Log index at which the rollout was configured. Earlier changes restarted nothing.
    pub first_revision: i64,
    /// Log indexes of the newest changes in this rollout. A publish that replaces one of them does not wait.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<i64>,
    /// Log indexes of the newest changes that were replaced before they had passed every stage.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replaced: Vec<i64>,
    /// Log indexes of the newest changes that left the content as it was.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unprojected: Vec<i64>,
    /// Why the content cannot be read or written.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub blocked: Option<String>,
    /// The stages, in order.
    pub stages: Vec<StageStatus>,
}

/// The progress of one stage.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct StageStatus {
    /// Name of the stage.
    pub name: String,
    /// Name of its `ConfigMap`.
    pub config_map_name: String,
    /// Digest of the content of that `ConfigMap`.
    pub digest: String,
    /// Log index of that content.
    pub revision: i64,
    /// Log index of the last content that passed this stage.
    pub delivered_revision: i64,
    /// Log index of the last earlier content that failed here, until the stage passes again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failed_revision: Option<i64>,
    /// Value of the pod template annotation `confman.io/config-revision`, until the stage passes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restart: Option<String>,
    /// When all workloads were first ready. The soak counts from here.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub soaking_since: Option<String>,
    /// Why the stage has failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
    /// Whether the change is taken to be the cause of that failure.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub change_blamed: bool,
    /// IDs of the publish requests that are still to be undone for that failure.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pending_undos: Vec<String>,
    /// Its workloads.
    pub workloads: Vec<WorkloadStatus>,
}

/// The progress of one workload towards the content of its stage.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct WorkloadStatus {
    /// `Deployment`, `StatefulSet` or `DaemonSet`.
    pub kind: WorkloadKind,
    /// Name of the workload.
    pub name: String,
    /// `Waiting` (blocked), `RollingOut`, `Soaking`, `Delivered` or `Failed`.
    pub state: DeliveryState,
    /// Number of pods that have the content.
    pub updated: i32,
    /// Number of pods that the workload should have.
    pub desired: i32,
    /// Which pod is stuck and why, or what blocks the workload.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    /// Whether it was healthy before the restart. Only then does its failure undo a change.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub was_healthy: bool,
    /// Digest of its pod template before the restart.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub template: Option<String>,
    /// Since when it has been unready without progress. The deadline counts from here.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unready_since: Option<String>,
    /// Why the API server denies its restart.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub denial: Option<String>,
}
