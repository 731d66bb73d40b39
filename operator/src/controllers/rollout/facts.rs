//! What rollouts and watches know about workloads and metrics, and what they decide to do.
//!
//! Pods and metrics are expensive to read, so a plan names those that it lacks as [`MissingFacts`]. The controller reads them and
//! plans again, until a plan needs nothing more.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use confman_api::digest::Digest;
use confman_api::ids::{Period, RequestId};
use confman_crds::WorkloadRef;
use jiff::{SignedDuration, Timestamp};

use crate::controllers::config_map::plan::ConfigMapWrite;
use crate::runtime::prometheus::Query;

/// Workloads and metrics at one moment.
#[derive(Clone, Debug, Default)]
pub(super) struct Facts {
    /// Each workload that exists, or why it cannot be read.
    pub(super) workloads: BTreeMap<WorkloadRef, Result<Workload, String>>,
    /// The values of each query, or why Prometheus gave none.
    pub(super) samples: BTreeMap<Query, Result<Vec<f64>, String>>,
    pub(super) now: Timestamp,
}

/// A `Deployment`, StatefulSet or `DaemonSet`.
#[derive(Clone, Debug, Default)]
pub(super) struct Workload {
    pub(super) uid: String,
    /// The `ConfigNamespace` that it lets restart it.
    pub(super) opt_in: Option<String>,
    /// The `ConfigMap`s that its pods use.
    pub(super) config_maps: BTreeSet<String>,
    /// The restart annotation of its pod template.
    pub(super) restart: Option<String>,
    /// Digest of its pod template, without what only restarts it.
    pub(super) template_digest: String,
    /// Why it does not replace all of its pods by itself, and the fix.
    pub(super) update_blocker: Option<&'static str>,
    /// Why its controller cannot create pods.
    pub(super) create_error: Option<String>,
    /// Seconds that a hanging container takes to be killed twice by its liveness probe.
    pub(super) liveness_seconds: u32,
    /// Whether the counts describe its present spec.
    pub(super) is_observed: bool,
    pub(super) desired: i32,
    pub(super) total: i32,
    pub(super) updated: i32,
    pub(super) available: i32,
    /// Label selector of its pods.
    pub(super) selector: String,
    /// None until they are listed.
    pub(super) pods: Option<Vec<Pod>>,
    /// Those that have ended as [`PodState::Evicted`], and are not among `pods`.
    pub(super) evicted: Vec<Pod>,
}

impl Workload {
    pub(super) fn pods(&self) -> &[Pod] {
        self.pods.as_deref().unwrap_or_default()
    }
}

/// A pod of a workload.
#[derive(Clone, Debug, Default)]
pub(super) struct Pod {
    pub(super) name: String,
    pub(super) uid: String,
    /// Its restart annotation.
    pub(super) restart: Option<String>,
    pub(super) state: PodState,
    /// Why it is in that state, unless it is ready.
    pub(super) message: String,
    /// Its `Ready` condition. A crash-looping pod has it now and then.
    pub(super) is_ready: bool,
    pub(super) created_at: Timestamp,
    /// When its readiness last changed, a container last started or exited, or its deletion began.
    pub(super) changed_at: Timestamp,
    /// The last exit of one of its containers.
    pub(super) last_exit: Option<ContainerExit>,
}

/// Only `Starting`, `LostReadiness`, `Crashing` and `Evicted` say anything about the configuration that a pod runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum PodState {
    /// It lacks a node, an image, a volume, a network or a readiness gate.
    #[default]
    Waiting,
    /// A container runs, and has not been ready yet.
    Starting,
    Ready,
    LostReadiness,
    /// A container crash-loops, or lacks a `ConfigMap` key.
    Crashing,
    /// It has exceeded a storage limit of its own, rather than its node running short.
    Evicted,
    Terminating,
}

/// How a container ended.
#[derive(Clone, Debug)]
pub(super) struct ContainerExit {
    /// When that run of it began, and so read its configuration.
    pub(super) started_at: Timestamp,
    pub(super) message: String,
}

/// Facts that a plan lacked.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct MissingFacts {
    pub(super) pods: BTreeSet<WorkloadRef>,
    pub(super) queries: BTreeSet<Query>,
}

/// What follows from a plan, besides its status.
#[derive(Clone, Debug, Default)]
pub(super) struct Actions {
    /// Taken in order, after the status is stored.
    pub(super) steps: Vec<Step>,
    /// Unless this is empty, the plan is only a draft.
    pub(super) missing: MissingFacts,
    /// When to reconcile again: workloads, pods and metrics are polled.
    pub(super) requeue: Option<Duration>,
}

impl Actions {
    pub(super) fn requeue_within(&mut self, delay: Duration) {
        self.requeue = Some(self.requeue.map_or(delay, |earlier| earlier.min(delay)));
    }

    /// Asks for the pods of `workload`, unless they are listed.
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
    /// Set the restart annotation of a pod template.
    Restart {
        workload: WorkloadRef,
        uid: String,
        restart: String,
    },
    /// Delete an unready pod with abandoned content, for which its StatefulSet would wait forever.
    DeletePod {
        workload: WorkloadRef,
        name: String,
        uid: String,
    },
    /// Ask the nodes to undo a request.
    Undo {
        id: RequestId,
        digest: Digest,
        cause: String,
    },
}

/// A log index as the status stores it.
pub(super) fn to_revision(index: u64) -> i64 {
    i64::try_from(index).unwrap_or(i64::MAX)
}

/// A time of the status.
pub(super) fn parse_time(text: Option<&String>) -> Option<Timestamp> {
    text?.parse().ok()
}

/// The time since `start`, which becomes `now` if it is unset.
pub(super) fn elapsed_or_start(start: &mut Option<String>, now: Timestamp) -> SignedDuration {
    let since = parse_time(start.as_ref()).unwrap_or(now);
    *start = Some(since.to_string());
    now.duration_since(since)
}

pub(super) fn to_duration(period: Period) -> SignedDuration {
    SignedDuration::from_secs(period.as_secs().into())
}
