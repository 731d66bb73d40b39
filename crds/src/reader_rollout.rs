//! The settings and the progress of a rollout.

use garde::Validate;
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::rollout::{Check, WorkloadRef};

/// Delivers each change to applications in stages; see `docs/guides/rollouts.md`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema, Validate)]
pub struct ReaderRollout {
    /// The stages, in order: 1 to 8. Each adds to the readers of those before it. After the last, every reader gets the
    /// change.
    #[garde(length(min = 1, max = 8), dive)]
    pub stages: Vec<ReaderStage>,
    /// How long a change can still fail after it has reached every reader. Default: `10m`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = r"^([0-9]+[dhms])+$"))]
    #[garde(length(chars, max = 32))]
    pub bake: Option<String>,
}

/// The readers that get a change together. Set at most one of `pods`, `readers` and `namespaces`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct ReaderStage {
    /// Name of the stage, such as `canary`.
    #[schemars(regex(pattern = r"^[a-z0-9]([a-z0-9-]*[a-z0-9])?$"))]
    #[garde(length(chars, min = 1, max = 63))]
    pub name: String,
    /// The workloads whose pods must stay healthy: at most 16.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 16), dive)]
    pub workloads: Vec<WorkloadRef>,
    /// How many pods of `workloads` get the change: a number, or a percentage such as `25%`, which is rounded up.
    /// Default: all of them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(skip)]
    #[schemars(schema_with = "crate::schema::number_or_percentage")]
    pub pods: Option<IntOrString>,
    /// Whether `pods` counts for each workload, so that each has its own canary. Default: false, which counts them
    /// together.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[garde(skip)]
    pub per_workload: bool,
    /// Whether `workloads` read only at start-up, over HTTP or from a projected `ConfigMap`. The stage then evicts its
    /// number of pods, and the others get a rolling restart at the end. Default: false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[garde(skip)]
    pub restart: bool,
    /// The subjects that get the change, such as `key:canary`: at most 16.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 16), inner(length(chars, min = 1, max = 320)))]
    pub readers: Vec<String>,
    /// Paths of the descendants that get the change before the others: at most 16. A failure of their pods fails this
    /// stage.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 16), inner(length(chars, min = 1, max = 512)))]
    pub namespaces: Vec<String>,
    /// Whether a failed check of one of `namespaces` undoes the change, as a failure of its pods does. Otherwise the change
    /// is only withheld. Default: false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[garde(skip)]
    pub accept_checks: bool,
    /// The metrics that must stay within their thresholds from this stage to the end of the bake: at most 8. `$pods` in
    /// a query is a regular expression for the names of the pods that have the change.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 8), dive)]
    pub checks: Vec<Check>,
    /// How long the stage must stay healthy once its readers have fetched the change. Default: the time that its slowest
    /// liveness probe takes to kill a container twice, and at least `2m`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = r"^([0-9]+[dhms])+$"))]
    #[garde(length(chars, max = 32))]
    pub soak: Option<String>,
    /// How long a pod that has the change may stay unready before the stage fails. Default: `10m`, or for a restarted
    /// canary three times what its siblings took to start, and at least `1m`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = r"^([0-9]+[dhms])+$"))]
    #[garde(length(chars, max = 32))]
    pub deadline: Option<String>,
    /// What follows the soak. The generated CRD replaces this text with that of [`PromoteMode`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(skip)]
    pub promote: Option<PromoteMode>,
}

/// What follows a stage's soak. `automatic`: the next stage. `manual`: it waits for `kubectl confman rollout promote`.
/// Default: `automatic`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum PromoteMode {
    /// The next stage begins.
    Automatic,
    /// The stage waits for a reviewer.
    Manual,
}

/// What the operator has observed of the rollout. The nodes decide which reader gets what.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[expect(clippy::struct_excessive_bools, reason = "they are independent facts")]
pub struct ReaderProgress {
    /// Log index of the rollout's last move.
    pub revision: i64,
    /// Log index at which the running attempt began; 0 if none is running.
    pub attempt: i64,
    /// Name of the running stage; absent during the bake.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stage: Option<String>,
    /// What the running stage or bake waits for, and until when.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    /// The changes that have not finished their bake, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub changes: Vec<PendingChange>,
    /// The subjects, and the beginnings of the UIDs of the pods, that have fetched the running changes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fetched: Vec<String>,
    /// Beginnings of the UIDs of the pods that were failing before they got the changes. They do not count.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub excluded: Vec<String>,
    /// Time since which the stage has waited for readers to fetch.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fetching_since: Option<String>,
    /// The attempt that `failure` belongs to.
    pub failed_attempt: i64,
    /// Time of the last failure. The next attempt waits until the checks have recovered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failed_at: Option<String>,
    /// Why the nodes do not start the queued changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refusal: Option<String>,
    /// The last value of the annotation `confman.io/retry-rollout` that was acted on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub retry_annotation: Option<String>,
    /// Whether this progress covers the projections and the watch too, so that `status.rollouts` only mirrors it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub covers_all: bool,
    /// Whether the Kubernetes namespace has had pod admission.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub had_pod_admission: bool,
    /// The workloads that do not exist, such as `Deployment shop`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missing: Vec<String>,
    /// Whether the missing workloads block ordinary changes, because the namespace has readers.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub missing_blocks: bool,
    /// The workloads that neither use a projection nor read over HTTP, and so get no change.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub disconnected: Vec<String>,
    /// Whether canaries get copies of their `ConfigMap`s through pod admission.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub uses_copies: bool,
    /// The copies that exist.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub copies: Vec<String>,
    /// The last attempt in which an activation has left a stage without waiting any longer for its pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub overdue_attempt: Option<i64>,
    /// Whether pods were already failing when the running urgent change began.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub began_in_outage: bool,
    /// Whether a stage of the latest changes ran no pod.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub untested: bool,
    /// Why changes that were not to blame for a failure were queued again. They start once the workloads are healthy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outage: Option<String>,
    /// Log index of the newest change at the time when the running ones were last queued again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub requeued_at: Option<i64>,
    /// Log indexes of the changes that ran last.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub latest: Vec<i64>,
    /// Log indexes of the most recent changes that reached no pod, since their keys are secrets and pods read
    /// `ConfigMap`s.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub secret: Vec<i64>,
    /// Like `secret`, for changes that have other keys too.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub partly_secret: Vec<i64>,
    /// Log indexes of the most recent changes that altered nothing that the workloads read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unprojected: Vec<i64>,
    /// The most recent changes with keys that do not reach every workload.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unused: Vec<UnusedKeys>,
}

/// The parts of a change that workloads leave out, as through `items` or `subPath`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct UnusedKeys {
    /// Log index of the publish.
    pub revision: i64,
    /// The first few keys that no workload gets.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub keys: Vec<String>,
    /// Whether that is true of all its keys.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub all: bool,
    /// The workloads that get none of its keys.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub workloads: Vec<String>,
}

/// A change that has not finished its bake.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PendingChange {
    /// Log index of the publish.
    pub revision: i64,
    /// Lower than `revision` if the entry stands for several publishes.
    pub first_revision: i64,
    /// The request that it came from, with its namespace if it is inherited.
    pub source: String,
    /// Whether some readers get it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub running: bool,
    /// Whether it has failed or was aborted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub failed: bool,
    /// Whether it has failed, and every reader has a later change of all its keys.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub fixed: bool,
    /// Why it has failed, or which ancestor's rollout it waits for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
}
