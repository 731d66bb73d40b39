//! The input ([`Facts`]) and output ([`Actions`]) of the rollout and watch planners.
//!
//! Pods and metrics are expensive to read, so a plan lists those that it lacks as [`MissingFacts`]. The controller
//! reads them and plans again, until nothing is missing.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::Duration;

use confman_api::digest::Digest;
use confman_api::ids::{Period, RequestId};
use confman_api::rollout::RolloutStep;
use confman_crds::WorkloadRef;
use jiff::{SignedDuration, Timestamp};

use crate::controllers::config_map::plan::ConfigMapWrite;
use crate::runtime::prometheus::Query;

const SHORT_UID_BYTES: usize = 8;
/// Poll interval for a rollout that has failed or is blocked.
pub(super) const STALLED_POLL_INTERVAL: Duration = Duration::from_secs(15);

/// The state of the workloads and metrics at one point in time.
#[derive(Clone, Debug, Default)]
pub(super) struct Facts {
    /// Each workload that exists, or why it cannot be read.
    pub(super) workloads: BTreeMap<WorkloadRef, Result<Workload, String>>,
    /// The sample values of each Prometheus query, or its error.
    pub(super) samples: BTreeMap<Query, Result<Vec<f64>, String>>,
    /// The `ConfigMap`s that any running pod uses. They are read only if none of the workloads exists.
    pub(super) used_config_maps: BTreeSet<String>,
    pub(super) now: Timestamp,
}

/// A `Deployment`, `StatefulSet` or `DaemonSet`, reduced to what the planners need.
#[derive(Clone, Debug, Default)]
pub(super) struct Workload {
    pub(super) uid: String,
    /// Name of the `ConfigNamespace` that may restart this workload, from the opt-in annotation.
    pub(super) opted_in_to: Option<String>,
    /// The `ConfigMap`s that the pod template references.
    pub(super) config_maps: BTreeSet<String>,
    /// Those of `config_maps` that are volumes, which the kubelet updates in running pods.
    pub(super) mounted: BTreeSet<String>,
    /// The keys that reach a container, for each of `config_maps` that is used only in part.
    pub(super) visible_keys: BTreeMap<String, BTreeSet<String>>,
    /// Whether the pod template has the variables that `onboard --reader` sets.
    pub(super) has_reader_variables: bool,
    /// The restart annotation (`confman.io/config-revision`) of the pod template. Changing it restarts the pods.
    pub(super) restart_annotation: Option<String>,
    /// Digest of the pod template, excluding annotations and variables that only force a restart.
    pub(super) template_digest: String,
    /// Why the workload does not replace all of its pods by itself (paused, `OnDelete` or partitioned), with the fix.
    pub(super) update_blocker: Option<&'static str>,
    /// Why the workload's controller cannot create pods.
    pub(super) create_error: Option<String>,
    /// Lower limit on a default soak: the seconds that the liveness probe needs to kill a hung container twice; 0
    /// without a probe.
    pub(super) min_default_soak_seconds: u32,
    /// Whether the workload's controller has observed the current generation, so that the counts are valid.
    pub(super) is_generation_observed: bool,
    /// Number of pods that the workload should have.
    pub(super) desired: i32,
    /// Number of pods that exist, with any template.
    pub(super) total: i32,
    /// Number of pods that have the current template.
    pub(super) updated: i32,
    /// Number of available pods.
    pub(super) available: i32,
    /// The label selector for the workload's pods.
    pub(super) selector: String,
    /// The workload's pods; `None` until a plan has requested them and they have been listed.
    pub(super) pods: Option<Vec<Pod>>,
    /// The pods in the state [`PodState::Evicted`], which are not included in `pods`.
    pub(super) evicted: Vec<Pod>,
}

impl Workload {
    pub(super) fn replicas(&self) -> usize {
        usize::try_from(self.desired).unwrap_or(0)
    }

    /// Whether a container gets `file` of the `ConfigMap` `name`.
    pub(super) fn uses_file(&self, name: &str, file: &str) -> bool {
        self.config_maps.contains(name) && self.visible_keys.get(name).is_none_or(|keys| keys.contains(file))
    }

    /// The pods that are not terminating.
    pub(super) fn active_pods(&self) -> impl Iterator<Item = &Pod> + Clone {
        self.pods().iter().filter(|pod| pod.state != PodState::Terminating)
    }

    pub(super) fn pods(&self) -> &[Pod] {
        self.pods.as_deref().unwrap_or_default()
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Pod {
    pub(super) name: String,
    pub(super) uid: String,
    /// The addresses that only this pod has; none on the host's network.
    pub(super) addresses: Vec<IpAddr>,
    /// The restart annotation, which identifies the content that the pod was created for.
    pub(super) restart_annotation: Option<String>,
    pub(super) state: PodState,
    /// Explains `state`; empty if the pod is ready.
    pub(super) message: String,
    /// Whether the `Ready` condition is true, which it intermittently is even for a crash-looping pod.
    pub(super) is_ready: bool,
    pub(super) created_at: Timestamp,
    /// When a container last started, and so read its `ConfigMap`s.
    pub(super) started_at: Option<Timestamp>,
    /// Time of the latest readiness change, container start or container exit; for a terminating pod, when its deletion
    /// began.
    pub(super) changed_at: Timestamp,
    /// The most recent exit of any container.
    pub(super) last_exit: Option<ContainerExit>,
}

impl Pod {
    /// Enough of the UID to tell the pods of one rollout apart. It keeps the status of a large one small.
    pub(super) fn short_uid(&self) -> String {
        self.uid.get(..SHORT_UID_BYTES).unwrap_or(&self.uid).to_owned()
    }

    pub(super) fn is_in(&self, short_uids: &[String]) -> bool {
        short_uids.contains(&self.short_uid())
    }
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
    /// When the container that exited had started, which is when it read its configuration.
    pub(super) started_at: Timestamp,
    pub(super) message: String,
}

/// The pod lists and queries that must be read before a plan is final.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct MissingFacts {
    pub(super) pods: BTreeSet<WorkloadRef>,
    pub(super) queries: BTreeSet<Query>,
}

/// The work that a plan gives the controller, apart from storing the new status.
#[derive(Clone, Debug, Default)]
pub(super) struct Actions {
    /// The writes to perform, in order, after the status is stored.
    pub(super) steps: Vec<Step>,
    /// Facts that the plan lacked. If there are any, the controller discards the plan, reads them and plans again.
    pub(super) missing: MissingFacts,
    /// Delay until the next reconcile. Workloads, pods and metrics are polled rather than watched.
    pub(super) requeue: Option<Duration>,
    /// The worst value of each check before the change, by the check's name. An entry exists only in the run of the
    /// planner that queried it, which reports it to the nodes.
    pub(super) baselines: BTreeMap<String, (Timestamp, f64)>,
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
    /// Delete an unready pod that was created for an abandoned rollout. Its `StatefulSet` would otherwise wait forever
    /// for it to become ready.
    DeletePod {
        workload: WorkloadRef,
        name: String,
        uid: String,
    },
    /// Evict a pod, within its disruption budget, so that its replacement starts with other values.
    Evict {
        workload: WorkloadRef,
        name: String,
        uid: String,
    },
    /// Ask the nodes to move the rollout.
    Move(RolloutStep),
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

pub(super) fn to_time(time: confman_api::ids::Timestamp) -> Timestamp {
    Timestamp::from_millisecond(time.as_millis()).unwrap_or_default()
}
