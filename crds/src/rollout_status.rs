//! The progress of rollouts and watches. The operator resumes from it after a restart.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::rollout::WorkloadKind;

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
    /// All of its pods have the change, and the soak or bake is not over.
    Soaking,
    /// Its stage has passed.
    Delivered,
    /// Its stage has failed.
    Failed,
}

/// The progress of one projection's rollout.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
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
    /// Log indexes of the newest changes that were replaced before their rollout had finished.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replaced: Vec<i64>,
    /// Log indexes of the newest changes that left the content as it was.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unprojected: Vec<i64>,
    /// Log indexes of the newest changes of secrets only, which no `ConfigMap` holds.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub withheld: Vec<i64>,
    /// Log indexes of the newest changes of both secrets and other keys.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub partly_withheld: Vec<i64>,
    /// The last content that finished its bake. A failed stage returns to it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_good: Option<GoodContent>,
    /// Since when all stages have had the content and been healthy. The bake counts from here.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub baking_since: Option<String>,
    /// How often stages returned from this content to the last good one.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub retries: i32,
    /// The last value of the annotation `confman.io/retry-rollout` that was acted on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retry_annotation: Option<String>,
    /// What is wrong with the `ConfigMap`s. The `Projected` condition repeats it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub problem: Option<ProjectionProblem>,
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
    /// Log index of the content that was blamed for a failure here, until a rollout finishes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failed_revision: Option<i64>,
    /// Value of the pod template annotation `confman.io/config-revision`, until the stage passes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restart: Option<String>,
    /// When it got its content. Checks compare with the minute before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub started_at: Option<String>,
    /// When it returned to the last good content. Its next turn waits until its checks have recovered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restored_at: Option<String>,
    /// Since when it has been healthy without a break. The soak counts from here.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub soaking_since: Option<String>,
    /// Which check blocks it, and why.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub blocked: Option<String>,
    /// Why the stage has failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
    /// Whether the change is taken to be the cause of that failure.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub change_blamed: bool,
    /// IDs of the publish requests that are still to be undone for that failure.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pending_undos: Vec<String>,
    /// Whether it passed without running a pod.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub untested: bool,
    /// Its checks, while a change is watched.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub checks: Vec<CheckStatus>,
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
    /// Whether none of its pods was healthy before the restart. Then it has no good content to return to.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub was_down: bool,
    /// How often a pod restarted or lost readiness since all were first ready.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub interruptions: i32,
    /// When the last of those interruptions began.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub interrupted_at: Option<String>,
    /// The pods that were last seen ready together.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ready_pods: Option<ReadyPods>,
    /// Which pod crash-loops, while no change is watched.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub crash_loop: Option<String>,
    /// Digest of its pod template before the restart.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub template: Option<String>,
    /// Since when it has been unready without progress.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unready_since: Option<String>,
    /// Why the API server denies its restart.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub denial: Option<String>,
}

/// Content that a `ConfigMap` can return to.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct GoodContent {
    /// Its digest; empty if an earlier release did not keep it.
    pub digest: String,
    /// Its log index.
    pub revision: i64,
}

/// Why the `ConfigMap`s of a rollout are not as they should be.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ProjectionProblem {
    /// The reason of the `Projected` condition.
    pub reason: String,
    /// Its message.
    pub message: String,
}

/// Two times that tell a pod which has lost readiness from one which is new, without listing the pods.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ReadyPods {
    /// When the newest of them was created.
    pub created_at: String,
    /// When one of them last became ready or had a container exit.
    pub changed_at: String,
}

/// The last result of a check.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CheckStatus {
    /// Name of the check.
    pub name: String,
    /// Its `PromQL`.
    pub query: String,
    /// Its threshold, such as `max 0.05`.
    pub threshold: String,
    /// `Pending`, `Passing`, `Breaching`, `NoData` or `Error`.
    pub state: CheckState,
    /// The value that was nearest to the threshold, or furthest beyond it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    /// Why Prometheus gave no result.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// When it was last evaluated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checked_at: Option<String>,
    /// Since when it has been in this state.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since: Option<String>,
    /// Consecutive breaches.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub breaches: i32,
    /// How often it has broken the soak or bake, and then passed again.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub interruptions: i32,
    /// Whether it breached in the minute before the change. Then it undoes nothing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failed_before: Option<bool>,
}

/// The state of a check.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum CheckState {
    /// It was not evaluated yet.
    #[default]
    Pending,
    /// Every value is within the threshold.
    Passing,
    /// A value is beyond the threshold.
    Breaching,
    /// The result is empty or `NaN`.
    NoData,
    /// Prometheus is unreachable, or refuses the query.
    Error,
}

/// The progress of `spec.watch`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct WatchProgress {
    /// ID of the cluster whose log the indexes refer to.
    pub cluster_id: String,
    /// Log index at which the watch was configured. Earlier changes were not watched.
    pub first_revision: i64,
    /// Log index of the newest change or undo.
    pub revision: i64,
    /// Log index of the newest change that finished its bake.
    pub delivered_revision: i64,
    /// A failure is blamed on the changes after this log index.
    pub suspects_after: i64,
    /// Log indexes of the newest changes that were replaced during their bake.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replaced: Vec<i64>,
    /// Log indexes of the newest changes that were blamed for a failure.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub failed: Vec<i64>,
    /// When the first of the suspected changes was published. Checks compare with the minute before.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub started_at: Option<String>,
    /// Since when everything has been healthy without a break.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub healthy_since: Option<String>,
    /// Which check blocks it, and why.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub blocked: Option<String>,
    /// Why the watch has failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
    /// Whether a change is taken to be the cause of that failure.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub change_blamed: bool,
    /// IDs of the publish requests that are still to be undone for that failure.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pending_undos: Vec<String>,
    /// Its workloads.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub workloads: Vec<WorkloadStatus>,
    /// Its checks, while a change is watched.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub checks: Vec<CheckStatus>,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn is_zero(count: &i32) -> bool {
    *count == 0
}
