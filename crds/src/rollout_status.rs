//! Status types that record the progress of rollouts and watches. After a restart, the operator resumes from this
//! status.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::reader_rollout::ReaderProgress;
use crate::rollout::WorkloadRef;
use crate::workload_kind::WorkloadKind;

/// Progress of a change in one workload.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Delivery {
    /// Name of the stage.
    pub stage: String,
    /// Kind of the workload: `Deployment`, `StatefulSet`, `DaemonSet` or `Rollout`.
    #[serde(flatten, with = "crate::workload_kind")]
    #[schemars(with = "crate::workload_kind::StoredKind")]
    pub kind: WorkloadKind,
    /// Name of the workload.
    pub name: String,
    /// State of the change in this workload: `Waiting`, `RollingOut`, `Soaking`, `Delivered` or `Failed`.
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
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum DeliveryState {
    /// The workload's stage has not started, or the workload is blocked.
    #[default]
    Waiting,
    /// The workload's pods are being replaced.
    RollingOut,
    /// All of the workload's pods have the change, and the soak or bake is still running.
    Soaking,
    /// The workload's stage has passed.
    Delivered,
    /// The workload's stage has failed.
    Failed,
}

/// The progress of one projection's rollout.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RolloutStatus {
    /// The `configMapName` of the projection.
    pub config_map_name: String,
    /// Digest of the content that is being rolled out.
    pub digest: String,
    /// Log index of the content that is being rolled out.
    pub revision: i64,
    /// Log index at which the rollout was configured. Changes before this index did not restart any workload.
    pub first_revision: i64,
    /// Log indexes of the most recent changes that this rollout delivers. A newer publish normally waits for the
    /// rollout to finish, but not if it overwrites one of these changes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<i64>,
    /// Log indexes of the most recent changes that were overwritten before their rollout had finished.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replaced: Vec<i64>,
    /// Log indexes of the most recent changes that did not alter the projected content.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unprojected: Vec<i64>,
    /// Log indexes of the most recent changes that touched only secrets, which are never projected.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub withheld: Vec<i64>,
    /// Log indexes of the most recent changes that touched both secrets and other keys.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub partly_withheld: Vec<i64>,
    /// The most recent changes that have failed and are still published. Later changes do not carry them along.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub failed: Vec<FailedChange>,
    /// Log indexes of the failed changes that the content leaves out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub held: Vec<i64>,
    /// Log indexes of the changes that the content leaves out until their turn: an undo or an urgent change goes first,
    /// or an ancestor's rollout withholds them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub deferred: Vec<i64>,
    /// Log indexes above `lastGood.revision` that are part of the last good content, because they went first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub delivered_early: Vec<i64>,
    /// The last content that finished its bake. A failed stage is rolled back to it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_good: Option<GoodContent>,
    /// Time since which all stages have had the content and been healthy. The bake period starts at this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub baking_since: Option<String>,
    /// Number of times that stages were rolled back from this content to the last good content.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub retries: i32,
    /// The last value of the annotation `confman.io/retry-rollout` that was acted on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retry_annotation: Option<String>,
    /// The current problem with the rollout's `ConfigMap`s, also reported in the `Projected` condition.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub problem: Option<ProjectionProblem>,
    /// Why the operator cannot read or write the projected content.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub blocked: Option<String>,
    /// Outcomes that the audit log does not have yet, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pending_outcomes: Vec<PendingOutcome>,
    /// The progress of each stage, in order.
    pub stages: Vec<StageStatus>,
}

/// How the rollout or watch of a change has ended.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PendingOutcome {
    /// Log index of the publish.
    pub revision: i64,
    /// ID of the publish request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request_id: Option<String>,
    /// The outcome, as a reason of the `Delivered` condition.
    pub reason: String,
    /// Where the change was delivered, or why it was not.
    pub message: String,
    /// Time at which the operator saw the outcome.
    pub ended_at: String,
}

/// A change whose rollout has failed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct FailedChange {
    /// Log index of the publish.
    pub revision: i64,
    /// Log index of the content that failed with it.
    pub content_revision: i64,
    /// Why it has failed.
    pub message: String,
    /// Whether pods failed, and not only a check.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub failed_pods: bool,
    /// Whether someone has asked to roll it out again.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub retrying: bool,
    /// Whether all of its keys have been published again since.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub replaced: bool,
}

/// The progress of one stage.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[expect(clippy::struct_excessive_bools, reason = "they are independent facts")]
pub struct StageStatus {
    /// Name of the stage.
    pub name: String,
    /// Name of the stage's `ConfigMap`.
    pub config_map_name: String,
    /// Digest of the content in the stage's `ConfigMap`.
    pub digest: String,
    /// Log index of the content in the stage's `ConfigMap`.
    pub revision: i64,
    /// Log index of the last content that passed this stage.
    pub delivered_revision: i64,
    /// Log index of the content that was blamed for a failure of this stage. Cleared when a rollout finishes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failed_revision: Option<i64>,
    /// Value that the operator writes to the pod template annotation `confman.io/config-revision` to restart the
    /// stage's workloads. Cleared when the stage passes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restart: Option<String>,
    /// Time at which the stage received its content. Checks use the minute before as their baseline.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub started_at: Option<String>,
    /// Time at which the stage was rolled back to the last good content. Its next rollout waits until its checks have
    /// recovered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restored_at: Option<String>,
    /// Time since which the stage has been continuously healthy. The soak period starts at this time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub soaking_since: Option<String>,
    /// Which check blocks the stage, and why.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub blocked: Option<String>,
    /// Why the stage has failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
    /// Whether the stage's failure is attributed to the change.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub change_blamed: bool,
    /// Whether the failure is one of pods, and not only of a check.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub failed_pods: bool,
    /// IDs of the publish requests that still have to be undone because of the failure.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pending_undos: Vec<String>,
    /// Whether the stage passed although none of its pods ran the change.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub untested: bool,
    /// Whether the `ConfigMap` keeps its files until the earlier stages are healthy with a new setting, such as a format.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub deferred: bool,
    /// Whether the `ConfigMap` keeps content that the cluster cannot account for.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub held: bool,
    /// Results of the stage's checks, while a change is being monitored.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub checks: Vec<CheckStatus>,
    /// The progress of the stage's workloads.
    pub workloads: Vec<WorkloadStatus>,
}

/// The progress of one workload in adopting the content of its stage.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct WorkloadStatus {
    /// Kind of the workload: `Deployment`, `StatefulSet`, `DaemonSet` or `Rollout`.
    #[serde(flatten, with = "crate::workload_kind")]
    #[schemars(with = "crate::workload_kind::StoredKind")]
    pub kind: WorkloadKind,
    /// Name of the workload.
    pub name: String,
    /// State of the workload: `Waiting` (blocked), `RollingOut`, `Soaking`, `Delivered` or `Failed`.
    pub state: DeliveryState,
    /// Number of pods that have the content.
    pub updated: i32,
    /// Number of pods that the workload should have.
    pub desired: i32,
    /// Which pod is stuck and why, or what blocks the workload.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    /// Whether the workload was healthy before the restart. Only then can its failure undo a change.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub was_healthy: bool,
    /// Whether the workload was still replacing its pods before the restart.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub was_updating: bool,
    /// Whether the workload had no healthy pod before the restart, and so has no good content to roll back to.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub was_down: bool,
    /// Number of times that a pod restarted or lost readiness since all pods were first ready.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub interruptions: i32,
    /// Start time of the last interruption.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub interrupted_at: Option<String>,
    /// Pod timestamps recorded when all pods were last ready. The operator compares against them to detect
    /// interruptions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ready_pods: Option<ReadyPods>,
    /// Describes a pod that is crash-looping while no change is being monitored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub crash_loop: Option<String>,
    /// Digest of the workload's pod template before the restart.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub template: Option<String>,
    /// Time since which the workload has been unready without making progress.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unready_since: Option<String>,
    /// Why the API server denies the restart of the workload.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub denial: Option<String>,
    /// Name of the first stage that lists the workload, or `watch`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stage: Option<String>,
    /// Which values its pods have started with, if it reads only at start-up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restart: Option<RestartStatus>,
    /// Digest of the last pod template whose pods were seen to read over HTTP.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reading_template: Option<String>,
    /// Time since which the operator has looked for such a read in vain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unread_since: Option<String>,
    /// The annotations with which it last opted in. Admission gives them back if the workload is created again.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub marks: BTreeMap<String, String>,
    /// What counts against a change so far, even if the pods that showed it are deleted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub symptoms: Option<Symptoms>,
    /// Set while no pod has run the changes that were delivered at zero replicas.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub untested: Option<UntestedChanges>,
}

impl WorkloadStatus {
    /// The workload that this status describes.
    pub fn reference(&self) -> WorkloadRef {
        WorkloadRef {
            kind: self.kind,
            name: self.name.clone(),
        }
    }
}

/// The crashes and the unready time of the pods that have run a change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Symptoms {
    /// Log index of the newest change that they ran.
    pub revision: i64,
    /// Seconds for which earlier pods were unready.
    pub unready_seconds: i64,
    /// How many earlier pods had a container exit.
    pub exits: i32,
    /// Beginning of the UID of the pod that is unwell now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pod: Option<String>,
    /// Seconds for which that pod has been seen unready.
    pub pod_unready_seconds: i64,
    /// Whether a container of that pod has exited.
    pub pod_has_exited: bool,
}

/// The changes that a workload got while it had no pods.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct UntestedChanges {
    /// Identifies the pod template of that time.
    pub template: String,
    /// Those that can be undone automatically, newest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub undos: Vec<UntestedUndo>,
}

/// What the nodes need in order to undo a change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UntestedUndo {
    /// ID of its request.
    pub id: String,
    /// Digest of its content.
    pub digest: String,
}

/// Which values the pods of a workload have started with, and which pods must still be replaced.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct RestartStatus {
    /// The `ConfigMap`s that hold the values; none if they come over HTTP.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub config_maps: Vec<String>,
    /// Identifies the files that the pods use, unless they use all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub files: Option<String>,
    /// Time of the last repair of one of these `ConfigMap`s whose pods have been listed for replacement.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repaired_at: Option<String>,
    /// Identifies the last deploys that reached the pods without a restart by the operator.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deployed: Option<String>,
    /// Identifies the values that all pods have, or are being restarted for.
    pub values: String,
    /// Identifies the values that a stage tries on some of the pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub canary_values: Option<String>,
    /// Time since which a starting container can get the newest of these values.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since: Option<String>,
    /// Time since which every starting container is certain to get `canaryValues` from its `ConfigMap`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub confirmed_at: Option<String>,
    /// The value of the pod template annotation `confman.io/config-revision`, while a rolling restart is running; empty
    /// to remove it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub annotation: Option<String>,
    /// The value of that annotation when the pods last had only good values.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub good_annotation: Option<String>,
    /// Beginnings of the UIDs of the pods that have started with `canaryValues`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub exposed: Vec<String>,
    /// Beginnings of the UIDs of the pods to evict.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub evicting: Vec<String>,
    /// Whether pods are being replaced to take a change from them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub returning: bool,
    /// How many times in a row pods were replaced without one of them getting `canaryValues`.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub tries: i32,
    /// Time of the last such try.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tried_at: Option<String>,
    /// Asks admission to make the next new pods canaries.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub offer: Option<CanaryOffer>,
    /// The pods that have not had the running changes, and stay if those are taken back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub spared: Option<SparedPods>,
    /// Beginnings of the UIDs of the pods that lack `values`, in a workload that is restarted by evictions alone.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub outdated: Vec<String>,
    /// Time since which evictions have been refused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refused_since: Option<String>,
    /// For a program that reloads its files, identifies the part of `values` that it reads only at start-up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub startup_values: Option<String>,
    /// Time by which the kubelet has updated the files of the running pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refreshed_by: Option<String>,
}

/// Lets a number of new pods refer to copies of their `ConfigMap`s, which have the running changes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CanaryOffer {
    /// The `ConfigMap`s that have a copy for `canaryValues`.
    pub config_maps: Vec<String>,
    /// How many pods may take the offer.
    pub pods: i32,
    /// For a `StatefulSet`, the only pods that may.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pod_names: Vec<String>,
    /// Time at which it ends, so that none is left open while the operator is down.
    pub expires_at: String,
}

/// The pods that still run the values from before a change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SparedPods {
    /// Identifies those values.
    pub values: String,
    /// Their annotation `confman.io/config-revision`; empty if they have none.
    pub annotation: String,
    /// For each pod, the beginning of its UID and the time at which a container last started.
    pub runs: Vec<String>,
}

/// Known-good content that a `ConfigMap` can be rolled back to.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct GoodContent {
    /// Digest of the content; empty if the content was not retained.
    pub digest: String,
    /// Log index of the content.
    pub revision: i64,
}

/// A problem that keeps the `ConfigMap`s of a rollout from reaching their desired state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ProjectionProblem {
    /// The reason of the `Projected` condition.
    pub reason: String,
    /// The message of the `Projected` condition.
    pub message: String,
}

/// Summarizes a workload's ready pods in two timestamps, so that the operator can distinguish a pod that lost readiness
/// from a new pod without recording every pod.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ReadyPods {
    /// Creation time of the newest pod.
    pub created_at: String,
    /// The last time that one of the pods became ready or had a container exit.
    pub changed_at: String,
}

/// The last result of a check.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CheckStatus {
    /// Name of the check.
    pub name: String,
    /// The check's `PromQL` query.
    pub query: String,
    /// The check's threshold, such as `max 0.05`.
    pub threshold: String,
    /// State of the check: `Pending`, `Passing`, `Breaching`, `NoData` or `Error`.
    pub state: CheckState,
    /// The worst value of the result: the one closest to the threshold, or furthest beyond it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    /// Why the Prometheus query failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// Time of the last evaluation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checked_at: Option<String>,
    /// Time at which the check entered its current state.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since: Option<String>,
    /// Number of consecutive evaluations in which the check was beyond its threshold.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub breaches: i32,
    /// Number of times that the check interrupted the soak or bake and then passed again.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub interruptions: i32,
    /// Whether the check was already beyond its threshold in the minute before the change. If so, the check does not
    /// trigger an undo.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failed_before: Option<bool>,
}

/// The state of a check.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum CheckState {
    /// The check has not been evaluated yet.
    #[default]
    Pending,
    /// Every value is within the threshold.
    Passing,
    /// A value is beyond the threshold.
    Breaching,
    /// The result is empty or `NaN`.
    NoData,
    /// Prometheus is unreachable, or rejects the query.
    Error,
}

/// The progress of the namespace's rollout or watch.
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
    /// Log index after which changes are held responsible if the watch fails.
    pub suspects_after: i64,
    /// Log indexes of the newest changes that were overwritten during their bake.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replaced: Vec<i64>,
    /// Log indexes of the newest changes that were blamed for a failure.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub failed: Vec<i64>,
    /// Publish time of the first change after `suspectsAfter`. Checks use the minute before this time as their
    /// baseline.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub started_at: Option<String>,
    /// Time since which all workloads and checks have been continuously healthy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub healthy_since: Option<String>,
    /// Which check blocks the watch, and why.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub blocked: Option<String>,
    /// Why the watch has failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
    /// Whether the failure is attributed to a change.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub change_blamed: bool,
    /// Whether the failure is one of pods, and not only of a check.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub failed_pods: bool,
    /// IDs of the publish requests that still have to be undone because of the failure.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pending_undos: Vec<String>,
    /// The health of the watched workloads.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub workloads: Vec<WorkloadStatus>,
    /// Results of the watch's checks, while a change is being monitored.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub checks: Vec<CheckStatus>,
    /// Whether the newest publish is an undo.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub undone: bool,
    /// Outcomes that the audit log does not have yet, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pending_outcomes: Vec<PendingOutcome>,
    /// The stage and the pending changes of `spec.rollout`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rollout: Option<ReaderProgress>,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn is_zero(count: &i32) -> bool {
    *count == 0
}
