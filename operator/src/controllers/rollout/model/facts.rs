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
use confman_crds::{WorkloadKind, WorkloadRef};
use jiff::{SignedDuration, Timestamp};

use crate::config_map::plan::ConfigMapWrite;
use crate::runtime::prometheus::Query;

const SHORT_UID_BYTES: usize = 8;
/// Poll interval for a rollout that has failed or is blocked.
pub(crate) const STALLED_POLL_INTERVAL: Duration = Duration::from_secs(15);

/// The state of the workloads and metrics at one point in time.
#[derive(Clone, Debug, Default)]
pub(crate) struct Facts {
    /// Each workload that exists, or why it cannot be read.
    pub(crate) workloads: BTreeMap<WorkloadRef, Result<Workload, String>>,
    /// The sample values of each Prometheus query, or its error.
    pub(crate) samples: BTreeMap<Query, Result<Vec<f64>, String>>,
    /// The `ConfigMap`s that any running pod uses. They are read only if none of the workloads exists.
    pub(crate) used_config_maps: BTreeSet<String>,
    pub(crate) now: Timestamp,
}

/// A workload of any kind, reduced to what the planners need.
#[derive(Clone, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent facts")]
pub(crate) struct Workload {
    pub(crate) uid: String,
    /// Name of the `ConfigNamespace` that may restart this workload, from the opt-in annotation.
    pub(crate) opted_in_to: Option<String>,
    /// The `ConfigMap`s that the pod template references.
    pub(crate) config_maps: BTreeSet<String>,
    /// Those of `config_maps` that are mounted as a directory, which the kubelet updates in running pods.
    pub(crate) mounted: BTreeSet<String>,
    /// Those of `config_maps` that a container reads only when it starts: as variables, or through `subPath`.
    pub(crate) read_at_start: BTreeSet<String>,
    /// Whether its program reloads the files of `mounted`.
    pub(crate) reloads: bool,
    /// Whether it is a `StatefulSet` that creates a pod only while all lower ordinals are ready.
    pub(crate) is_ordered: bool,
    /// The keys that reach a container, for each of `config_maps` that is used only in part.
    pub(crate) visible_keys: BTreeMap<String, BTreeSet<String>>,
    /// Whether the pod template has the variables that `onboard --reader` sets.
    pub(crate) has_reader_variables: bool,
    /// The restart annotation (`confman.io/config-revision`) of the pod template. Changing it restarts the pods.
    pub(crate) restart_annotation: Option<String>,
    /// Digest of the pod template, excluding annotations and variables that only force a restart.
    pub(crate) template_digest: String,
    /// Why the workload does not replace all of its pods by itself (paused, `OnDelete` or partitioned), with the fix.
    pub(crate) update_blocker: Option<&'static str>,
    /// Why the workload's controller cannot create pods.
    pub(crate) create_error: Option<String>,
    /// Lower limit on a default soak: the seconds that the liveness probe needs to kill a hung container twice; 0
    /// without a probe.
    pub(crate) min_default_soak_seconds: u32,
    /// Whether the workload's controller has observed the current generation, so that the counts are valid.
    pub(crate) is_generation_observed: bool,
    /// How many pods its own rolling update may take away; `None` if it sets no limit.
    pub(crate) max_unavailable: Option<usize>,
    /// How many pods its rolling update may add.
    pub(crate) max_surge: usize,
    /// The seconds that its probes allow a pod to start.
    pub(crate) declared_start_seconds: u32,
    pub(crate) has_init_containers: bool,
    /// What [`Self::set_lost_pods_aside`] has taken off `desired`.
    pub(crate) lost_places: usize,
    /// Number of pods that the workload should have.
    pub(crate) desired: i32,
    /// Number of pods that exist, with any template.
    pub(crate) total: i32,
    /// Number of pods that have the current template.
    pub(crate) updated: i32,
    /// Number of available pods.
    pub(crate) available: i32,
    /// The label selector for the workload's pods.
    pub(crate) selector: String,
    /// The workload's pods; `None` until a plan has requested them and they have been listed.
    pub(crate) pods: Option<Vec<Pod>>,
    /// The pods in the state [`PodState::Evicted`], which are not included in `pods`.
    pub(crate) evicted: Vec<Pod>,
    /// The pods on lost nodes, once [`Self::set_lost_pods_aside`] has taken them out of `pods`.
    pub(crate) lost: Vec<Pod>,
}

impl Workload {
    pub(crate) fn replicas(&self) -> usize {
        usize::try_from(self.desired).unwrap_or(0)
    }

    /// Whether a container gets `file` of the `ConfigMap` `name`.
    pub(crate) fn uses_file(&self, name: &str, file: &str) -> bool {
        self.config_maps.contains(name) && self.visible_keys.get(name).is_none_or(|keys| keys.contains(file))
    }

    /// Makes the workload look as if it did not have its pods on lost nodes, which neither get a change nor terminate.
    pub(crate) fn set_lost_pods_aside(&mut self, kind: WorkloadKind) {
        let Some(pods) = &mut self.pods else { return };
        self.lost = pods.extract_if(.., |pod| pod.is_lost).collect();
        let to_count = |pods: usize| i32::try_from(pods).unwrap_or(i32::MAX);
        // A `ReplicaSet` replaces a terminating pod at once.
        let keeps_place = |pod: &&Pod| {
            pod.state != PodState::Terminating || matches!(kind, WorkloadKind::StatefulSet | WorkloadKind::DaemonSet)
        };
        let places = to_count(self.lost.iter().filter(keeps_place).count());
        // A `DaemonSet` may have stopped counting the node already.
        let others = to_count(self.pods().len()).max(1);
        let declared = self.replicas();
        self.desired = (self.desired - places).max(others).min(self.desired);
        self.lost_places = declared - self.replicas();
        self.total = (self.total - places).max(others).min(self.total);
    }

    /// Whether a pod cannot be created or scheduled, or is on a lost node.
    pub(crate) fn lacks_room(&self) -> bool {
        self.create_error.is_some()
            || self.lost_places > 0
            || self
                .active_pods()
                .any(|pod| pod.state == PodState::Waiting && !pod.is_scheduled)
    }

    /// The pods that run or may run again, which includes those on lost nodes.
    pub(crate) fn undeleted_pods(&self) -> impl Iterator<Item = &Pod> + Clone {
        let lost = self.lost.iter().filter(|pod| pod.state != PodState::Terminating);
        self.active_pods().chain(lost)
    }

    /// The pods that are not terminating.
    pub(crate) fn active_pods(&self) -> impl Iterator<Item = &Pod> + Clone {
        self.pods().iter().filter(|pod| pod.state != PodState::Terminating)
    }

    pub(crate) fn pods(&self) -> &[Pod] {
        self.pods.as_deref().unwrap_or_default()
    }
}

#[derive(Clone, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent facts")]
pub(crate) struct Pod {
    pub(crate) name: String,
    pub(crate) uid: String,
    /// The addresses that only this pod has; none on the host's network.
    pub(crate) addresses: Vec<IpAddr>,
    /// The restart annotation, which identifies the content that the pod was created for.
    pub(crate) restart_annotation: Option<String>,
    /// The `ConfigMap`s that its spec refers to.
    pub(crate) config_maps: BTreeSet<String>,
    /// Whether its node has stopped reporting, or has long failed to terminate it.
    pub(crate) is_lost: bool,
    /// Whether it has crashed only on values that were taken back.
    pub(crate) is_recovering: bool,
    pub(crate) is_scheduled: bool,
    pub(crate) state: PodState,
    /// Explains `state`; empty if the pod is ready.
    pub(crate) message: String,
    /// Whether the `Ready` condition is true, which it intermittently is even for a crash-looping pod.
    pub(crate) is_ready: bool,
    pub(crate) created_at: Timestamp,
    /// When a container last started, and so read its `ConfigMap`s.
    pub(crate) started_at: Option<Timestamp>,
    /// Time of the latest readiness change, container start or container exit; for a terminating pod, when its deletion
    /// began.
    pub(crate) changed_at: Timestamp,
    /// The most recent exit of any container.
    pub(crate) last_exit: Option<ContainerExit>,
}

impl Pod {
    /// Enough of the UID to tell the pods of one rollout apart. It keeps the status of a large one small.
    pub(crate) fn short_uid(&self) -> String {
        self.uid.get(..SHORT_UID_BYTES).unwrap_or(&self.uid).to_owned()
    }

    /// Identifies the pod with its running containers, without comparing the clocks of two machines. `None` until it has
    /// been ready, because the kubelet may not have reported all starts before that.
    pub(crate) fn run_id(&self) -> Option<String> {
        let is_running = self.is_lost || matches!(self.state, PodState::Ready | PodState::LostReadiness);
        let started_at = self.started_at.filter(|_| is_running)?;
        Some(format!("{}@{}", self.short_uid(), started_at.as_second()))
    }

    /// The number at the end of its name, which in a `StatefulSet` is its ordinal.
    pub(crate) fn ordinal(&self) -> Option<u32> {
        self.name.rsplit_once('-')?.1.parse().ok()
    }

    pub(crate) fn is_in(&self, short_uids: &[String]) -> bool {
        short_uids.contains(&self.short_uid())
    }
}

/// A pod's health. Only `Starting`, `LostReadiness`, `Crashing` and `Evicted` can be blamed on its configuration.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum PodState {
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
pub(crate) struct ContainerExit {
    /// When the container that exited had started, which is when it read its configuration.
    pub(crate) started_at: Timestamp,
    pub(crate) message: String,
}

/// The pod lists and queries that must be read before a plan is final.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct MissingFacts {
    pub(crate) pods: BTreeSet<WorkloadRef>,
    pub(crate) queries: BTreeSet<Query>,
}

/// The work that a plan gives the controller, apart from storing the new status.
#[derive(Clone, Debug, Default)]
pub(crate) struct Actions {
    /// The writes to perform, in order, after the status is stored.
    pub(crate) steps: Vec<Step>,
    /// Facts that the plan lacked. If there are any, the controller discards the plan, reads them and plans again.
    pub(crate) missing: MissingFacts,
    /// Delay until the next reconcile. Workloads, pods and metrics are polled rather than watched.
    pub(crate) requeue: Option<Duration>,
    /// The worst value of each check before the change, by the check's name. An entry exists only in the run of the
    /// planner that queried it, which reports it to the nodes.
    pub(crate) baselines: BTreeMap<String, (Timestamp, f64)>,
}

impl Actions {
    pub(crate) fn requeue_within(&mut self, delay: Duration) {
        self.requeue = Some(self.requeue.map_or(delay, |earlier| earlier.min(delay)));
    }

    /// Requests the pods of `workload` unless they have been listed.
    pub(crate) fn request_pods(&mut self, name: &WorkloadRef, workload: &Workload) {
        if workload.pods.is_none() {
            self.missing.pods.insert(name.clone());
        }
    }
}

/// One idempotent write.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Step {
    /// Write a stage's `ConfigMap` or a snapshot.
    Write(ConfigMapWrite),
    /// Delete a canary's copy of a `ConfigMap`.
    DeleteCopy(String),
    /// Restart a workload by setting the restart annotation on its pod template, or removing it if it is empty.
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

pub(crate) fn parse_time(text: Option<&String>) -> Option<Timestamp> {
    text?.parse().ok()
}

/// Returns the time since `start`, first setting it to `now` if it is unset.
pub(crate) fn elapsed_or_start(start: &mut Option<String>, now: Timestamp) -> SignedDuration {
    let since = parse_time(start.as_ref()).unwrap_or(now);
    *start = Some(since.to_string());
    now.duration_since(since)
}

pub(crate) fn to_duration(period: Period) -> SignedDuration {
    SignedDuration::from_secs(period.as_secs().into())
}

pub(crate) fn to_time(time: confman_api::ids::Timestamp) -> Timestamp {
    Timestamp::from_millisecond(time.as_millis()).unwrap_or_default()
}
