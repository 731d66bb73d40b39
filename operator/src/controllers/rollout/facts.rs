//! The input ([`Facts`]) and output ([`Actions`]) of the rollout and watch planners.
//!
//! Pods and metrics are expensive to read, so a plan lists those that it lacks as [`MissingFacts`]. The controller
//! reads them and plans again, until nothing is missing.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use confman_api::digest::Digest;
use confman_api::ids::{Period, RequestId};
use confman_crds::WorkloadRef;
use jiff::{SignedDuration, Timestamp};

use crate::controllers::config_map::plan::ConfigMapWrite;
use crate::runtime::prometheus::Query;

/// The state of the workloads and metrics at one point in time.
#[derive(Clone, Debug, Default)]
pub(super) struct Facts {
    /// Each workload that exists, or why it cannot be read.
    pub(super) workloads: BTreeMap<WorkloadRef, Result<Workload, String>>,
    /// The sample values of each Prometheus query, or its error.
    pub(super) samples: BTreeMap<Query, Result<Vec<f64>, String>>,
    pub(super) now: Timestamp,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Workload {
    pub(super) uid: String,
    /// The `ConfigNamespace` that the opt-in annotation allows to restart this workload.
    pub(super) opted_in_to: Option<String>,
    /// The `ConfigMap`s that the pod template references.
    pub(super) config_maps: BTreeSet<String>,
    /// The restart annotation of the pod template.
    pub(super) restart_annotation: Option<String>,
    /// Digest of the pod template, excluding annotations and variables that only force a restart.
    pub(super) template_digest: String,
    /// Why the workload does not replace all of its pods by itself (paused, `OnDelete` or partitioned), with the fix.
    pub(super) update_blocker: Option<&'static str>,
    /// Why the workload's controller cannot create pods.
    pub(super) create_error: Option<String>,
    /// Seconds until the liveness probe would have killed a hung container twice; 0 without a probe.
    pub(super) min_default_soak_seconds: u32,
    /// Whether the workload's controller has observed the current generation, so that the counts are valid.
    pub(super) is_generation_observed: bool,
    pub(super) desired: i32,
    pub(super) total: i32,
    pub(super) updated: i32,
    pub(super) available: i32,
    pub(super) selector: String,
    /// `None` until a plan has asked for the pods and they were listed.
    pub(super) pods: Option<Vec<Pod>>,
    /// The pods in the state [`PodState::Evicted`], which are not included in `pods`.
    pub(super) evicted: Vec<Pod>,
}

impl Workload {
    pub(super) fn pods(&self) -> &[Pod] {
        self.pods.as_deref().unwrap_or_default()
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Pod {
    pub(super) name: String,
    pub(super) uid: String,
    /// The restart annotation, which identifies the content that the pod was created for.
    pub(super) restart_annotation: Option<String>,
    pub(super) state: PodState,
    /// Explains `state`; empty if the pod is ready.
    pub(super) message: String,
    /// The `Ready` condition, which is intermittently true even for a crash-looping pod.
    pub(super) is_ready: bool,
    pub(super) created_at: Timestamp,
    /// The latest readiness change, container start or container exit, or the start of deletion.
    pub(super) changed_at: Timestamp,
    /// The most recent exit of any container.
    pub(super) last_exit: Option<ContainerExit>,
}

/// A pod's health. Only `Starting`, `LostReadiness`, `Crashing` and `Evicted` can be blamed on its configuration.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum PodState {
    /// The pod is waiting for a node, an image, a volume, a network or a readiness gate.
    #[default]
    Waiting,
    /// A container is running but has never been ready.
    Starting,
    Ready,
    LostReadiness,
    /// A container is crash-looping, or references a missing `ConfigMap` key.
    Crashing,
    /// The pod exceeded its own storage limit. Evictions for node pressure do not count.
    Evicted,
    Terminating,
}

#[derive(Clone, Debug)]
pub(super) struct ContainerExit {
    /// When that run started, and therefore read its configuration.
    pub(super) started_at: Timestamp,
    pub(super) message: String,
}

/// The pod lists and queries that must be read before a plan is final.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct MissingFacts {
    pub(super) pods: BTreeSet<WorkloadRef>,
    pub(super) queries: BTreeSet<Query>,
}

/// What a plan asks the controller to do, apart from storing the new status.
#[derive(Clone, Debug, Default)]
pub(super) struct Actions {
    /// Performed in order, after the status is stored.
    pub(super) steps: Vec<Step>,
    /// If this is not empty, the plan is discarded and computed again with these facts.
    pub(super) missing: MissingFacts,
    /// Delay until the next reconcile. Workloads, pods and metrics are polled rather than watched.
    pub(super) requeue: Option<Duration>,
}

impl Actions {
    pub(super) fn requeue_within(&mut self, delay: Duration) {
        self.requeue = Some(self.requeue.map_or(delay, |earlier| earlier.min(delay)));
    }

    /// Requests the pods of `workload` unless they have been listed.
    pub(super) fn request_pods(&mut self, name: &WorkloadRef, workload: &Workload) {
        if workload.pods.is_none() {
            self.missing.pods.insert(name.clone());
        }
    }
}

/// One idempotent write.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Step {
    /// Write a stage's `ConfigMap` or a snapshot.
    Write(ConfigMapWrite),
    /// Restart a workload by setting the restart annotation on its pod template.
    Restart {
        workload: WorkloadRef,
        uid: String,
        restart_annotation: String,
    },
    /// Delete an unready pod that has abandoned content, which its `StatefulSet` would otherwise wait for forever.
    DeletePod {
        workload: WorkloadRef,
        name: String,
        uid: String,
    },
    /// Ask the nodes to undo the request `id`, whose change has `digest`.
    Undo {
        id: RequestId,
        digest: Digest,
        cause: String,
    },
}

pub(super) fn parse_time(text: Option<&String>) -> Option<Timestamp> {
    text?.parse().ok()
}

/// Returns the time since `start`, first setting it to `now` if it is unset.
pub(super) fn elapsed_or_start(start: &mut Option<String>, now: Timestamp) -> SignedDuration {
    let since = parse_time(start.as_ref()).unwrap_or(now);
    *start = Some(since.to_string());
    now.duration_since(since)
}

pub(super) fn to_duration(period: Period) -> SignedDuration {
    SignedDuration::from_secs(period.as_secs().into())
}
