//! What the operator has seen of a rollout's pods and checks. The nodes keep it in memory, outside the Raft log, and only
//! show it: no decision depends on it.

use std::net::IpAddr;

use confman_core::ids::{NamespacePath, Timestamp};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The workloads and checks of a rollout at one moment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct RolloutObservation {
    /// When the operator looked.
    #[schema(value_type = String, format = DateTime)]
    pub at: Timestamp,
    /// The `revision` of the rollout at that time.
    pub revision: u64,
    /// What the running stage waits for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    /// The workloads of all stages.
    pub workloads: Vec<ObservedWorkload>,
    /// When the stage, bake or watch of `checks` got its changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub changed_at: Option<Timestamp>,
    /// The checks that are being evaluated. After a rollout has ended or failed, its last checks stay for a day, or until
    /// the next one begins.
    pub checks: Vec<ObservedCheck>,
    /// The projected `ConfigMap`s that belong to no stage, and so get each change when it is published.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unstaged_config_maps: Vec<String>,
}

/// A Deployment, `StatefulSet` or `DaemonSet` of a rollout.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ObservedWorkload {
    /// Its kind and name, such as `Deployment shop`.
    pub name: String,
    /// The `ConfigMap`s from which it gets the values; none if it reads over HTTP.
    pub config_maps: Vec<String>,
    /// True if it does not exist.
    pub is_missing: bool,
    /// True while its pods are being replaced to take a change from them.
    pub is_returning: bool,
    /// How many pods it should have.
    pub desired: u32,
    /// How many pods have the running changes.
    pub updated: u32,
    /// Which pod is stuck and why, or what blocks the workload.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    /// Its pods: at most 200, those with the running changes first.
    pub pods: Vec<ObservedPod>,
}

impl ObservedWorkload {
    /// The limit on `pods`.
    pub const MAX_PODS: usize = 200;
}

/// A pod of a workload.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ObservedPod {
    /// Name of the pod.
    pub name: String,
    /// UID of the pod.
    pub uid: String,
    /// The addresses that only this pod has.
    #[schema(value_type = Vec<String>)]
    pub addresses: Vec<IpAddr>,
    /// True if it has the running changes.
    pub has_changes: bool,
    /// How it is doing.
    pub health: PodHealth,
}

/// How a pod is doing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub enum PodHealth {
    /// It has not been ready yet.
    Starting,
    /// It is ready.
    Ready,
    /// It has lost readiness.
    Unready,
    /// A container keeps exiting.
    Crashing,
    /// It is being stopped.
    Terminating,
    /// A value from a newer node. Only clients produce it.
    Unknown,
}

/// The last result of a metric check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ObservedCheck {
    /// Name of the check.
    pub name: String,
    /// Its threshold, such as `max 0.05`.
    pub threshold: String,
    /// The worst value of the result; absent without data.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<String>,
    /// When it was evaluated.
    #[schema(value_type = String, format = DateTime)]
    pub at: Timestamp,
    /// Its results that are finite numbers, oldest first: at most 120, of which the older ones are thinned. A sample before
    /// `changedAt` is the worst value of the minute before the change.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub samples: Vec<CheckSample>,
}

/// One result of a metric check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CheckSample {
    /// When the check was evaluated.
    #[schema(value_type = String, format = DateTime)]
    pub at: Timestamp,
    /// The worst value of the result, as a decimal number such as `0.07`.
    pub value: String,
}

/// A deploy of an adopted `ConfigMap` that was ignored, undone or refused.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct FailedDeploy {
    /// The namespace that projects the `ConfigMap`.
    pub namespace: NamespacePath,
    /// What went wrong, and how to go on.
    pub message: String,
}

impl FailedDeploy {
    /// The most that one report lists.
    pub const MAX_REPORTED: usize = 250;
}

/// The operator's report of all failed deploys in a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedDeploysBody {
    /// They replace those of the previous report.
    pub deploys: Vec<FailedDeploy>,
}
