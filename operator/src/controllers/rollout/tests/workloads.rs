//! Simulates Kubernetes' workload controllers, the kubelet and the applications, in steps of one second.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr};

use confman_crds::{RestartStatus, WorkloadKind, WorkloadRef};
use confman_translate::config_map::copies::CopyKind;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::ConfigMap;

use super::nodes::{Nodes, Values};
use crate::controllers::rollout::model::facts::{ContainerExit, Pod, PodState, Workload};

/// A value or image that makes containers exit at once. So does a value that is the name of their workload.
pub(super) const BAD: &str = "bad";
/// A value that makes containers exit after 7 s, within a soak.
pub(super) const SLOW: &str = "slow";
/// A value that makes containers exit after 40 s, during the bake.
pub(super) const LATE: &str = "late";
/// A value with which containers are never ready.
pub(super) const HANGS: &str = "hangs";
/// A value with which containers lose readiness every few seconds.
pub(super) const FLAPS: &str = "flaps";
/// A value with which containers run but raise the error rate.
pub(super) const ERRORS: &str = "errors";
/// An image whose containers exit at once unless they have the value `cure`.
pub(super) const NEEDS_CURE: &str = "needs cure";
/// The kubelet updates a mounted directory this often.
const SYNC_SECONDS: i64 = 75;
const FIRST_READ_WAIT_SECONDS: i64 = 8;
/// A scheduled pod that its kubelet never reports is observed as lost after this time.
const SILENCE_SECONDS: i64 = 30;

pub(super) fn at(second: i64) -> Timestamp {
    Timestamp::from_second(second).expect("in range")
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reads {
    Polling,
    /// Over HTTP, once for each container.
    AtStart,
    EnvFrom(&'static str),
    /// From a mounted directory, which the program reloads.
    Directory(&'static str),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fault {
    Quota,
    NoNode,
    /// A disruption budget or a policy denies evictions and restarts.
    Denied,
    /// Admission does not answer.
    NoAdmission,
    /// A first read does not wait for the operator's choice.
    Impatient,
    /// The pods cannot reach the nodes.
    CutOff,
    /// Containers exit after this many seconds, whatever their values.
    Outage(i64),
}

#[derive(Default)]
pub(super) struct FakePod {
    /// What Kubernetes reports.
    pub(super) seen: Pod,
    /// What the container has read; `None` until it has.
    pub(super) values: Option<Values>,
    pub(super) exits: usize,
    address: u32,
    pub(super) image: String,
    was_ready: bool,
    is_on_silent_node: bool,
    harmed_seconds: i64,
}

impl FakePod {
    pub(super) fn has(&self, value: &str) -> bool {
        self.values
            .as_ref()
            .is_some_and(|values| values.values().any(|found| found == value))
    }

    /// Ends the container. The next one starts a second later.
    pub(super) fn exit(&mut self, now: i64) {
        let message = "it exited".to_owned();
        self.seen.last_exit = self
            .seen
            .started_at
            .map(|started_at| ContainerExit { started_at, message });
        self.exits += 1;
        self.harmed_seconds = 0;
        self.values = None;
        self.seen.changed_at = at(now);
        self.set_ready(false, now);
    }

    fn start(&mut self, now: i64) {
        self.seen.started_at = Some(at(now));
        self.seen.changed_at = at(now);
        self.seen.addresses = vec![IpAddr::V4(Ipv4Addr::from(self.address))];
    }

    fn uptime(&self, now: i64) -> i64 {
        self.seen.started_at.map_or(0, |started| now - started.as_second())
    }

    fn set_ready(&mut self, is_ready: bool, now: i64) {
        if is_ready != self.seen.is_ready {
            self.seen.is_ready = is_ready;
            self.seen.changed_at = at(now);
        }
        self.was_ready |= is_ready;
        let (state, message) = if self.exits >= 2 && self.uptime(now) <= 60 {
            (PodState::Crashing, "crash-looping")
        } else if is_ready {
            (PodState::Ready, "")
        } else if self.was_ready {
            (PodState::LostReadiness, "it has lost readiness")
        } else {
            (PodState::Starting, "not ready")
        };
        self.seen.state = state;
        message.clone_into(&mut self.seen.message);
    }
}

/// The eviction of a ready pod.
#[derive(Debug)]
pub(super) struct Disruption {
    pub(super) replicas: usize,
    pub(super) left_serving: usize,
    pub(super) was_canary: bool,
}

pub(super) struct FakeWorkload {
    pub(super) name: WorkloadRef,
    pub(super) reads: Reads,
    /// The fields other than counts and pods. The template's digest is its image.
    pub(super) spec: Workload,
    pub(super) pods: Vec<FakePod>,
    terminating: Vec<Pod>,
    pub(super) fault: Option<Fault>,
    /// The `maxUnavailable` of its disruption budget.
    pub(super) budget: Option<i32>,
    /// For this many seconds the kubelet reports nothing of a new pod, as during a slow hook.
    pub(super) report_delay: i64,
    /// The `maxSurge` of a `Deployment`; a quarter by default.
    max_surge: Option<i32>,
    /// How many pods fit on the nodes. Further ones stay Pending, and the oldest is scheduled first.
    pub(super) room: Option<usize>,
    /// How many pods may exist, including terminating ones.
    pub(super) quota: Option<usize>,
    was_refused: bool,
    /// Whether the next pod is scheduled onto a node that has died unnoticed.
    pub(super) has_silent_node: bool,
    pub(super) start_seconds: i64,
    pub(super) shutdown_seconds: i64,
    /// What admission reads, and how many pods have taken each offer.
    pub(super) stored: RestartStatus,
    claims: BTreeMap<String, i32>,
    pub(super) restarts: usize,
    pub(super) evictions: usize,
    pub(super) disruptions: Vec<Disruption>,
    /// The UID and values of everything that has run.
    pub(super) runs: Vec<(String, Values)>,
    /// The seconds in which the error rate was high.
    pub(super) errors: BTreeSet<i64>,
    last_uid: u32,
}

impl FakeWorkload {
    /// The initial of `name` keeps its UIDs and addresses apart from those of other workloads.
    pub(super) fn new(kind: WorkloadKind, name: &str, reads: Reads, desired: i32) -> Self {
        let mut spec = Workload {
            opted_in_to: Some("shop".to_owned()),
            desired,
            ..Workload::default()
        };
        match reads {
            Reads::EnvFrom(map) => spec.read_at_start = [map.to_owned()].into(),
            Reads::Directory(map) => spec.mounted = [map.to_owned()].into(),
            Reads::Polling | Reads::AtStart => {}
        }
        spec.config_maps = &spec.read_at_start | &spec.mounted;
        Self {
            name: WorkloadRef {
                kind,
                name: name.to_owned(),
            },
            reads,
            spec,
            pods: Vec::new(),
            terminating: Vec::new(),
            fault: None,
            budget: None,
            report_delay: 0,
            max_surge: None,
            room: None,
            quota: None,
            was_refused: false,
            has_silent_node: false,
            start_seconds: 1,
            shutdown_seconds: 2,
            stored: RestartStatus::default(),
            claims: BTreeMap::new(),
            restarts: 0,
            evictions: 0,
            disruptions: Vec::new(),
            runs: Vec::new(),
            errors: BTreeSet::new(),
            last_uid: u32::from(name.as_bytes()[0] - b'a') * 1000,
        }
    }

    pub(super) const fn with_strategy(mut self, max_unavailable: usize, max_surge: i32) -> Self {
        self.spec.max_unavailable = Some(max_unavailable);
        self.spec.max_surge = max_surge.unsigned_abs() as usize;
        self.max_surge = Some(max_surge);
        self
    }

    pub(super) fn serving(&self) -> usize {
        self.pods.iter().filter(|pod| pod.seen.is_ready).count()
    }

    /// Adds a replica for which no node has room.
    pub(super) const fn add_pending_pod(&mut self) {
        self.room = Some(self.pods.len());
        self.spec.desired += 1;
    }

    /// How many pods have ever run `value`.
    pub(super) fn reached(&self, value: &str) -> usize {
        let runs = self
            .runs
            .iter()
            .filter(|(_, values)| values.values().any(|found| found == value));
        runs.map(|(uid, _)| uid).collect::<BTreeSet<_>>().len()
    }

    pub(super) fn deploy(&mut self, image: &str) {
        image.clone_into(&mut self.spec.template_digest);
        self.spec.is_generation_observed = false;
    }

    pub(super) fn delete(&mut self, position: usize, now: i64) {
        let seen = self.pods.remove(position).seen;
        self.terminating.push(Pod {
            state: PodState::Terminating,
            changed_at: at(now),
            ..seen
        });
    }

    pub(super) fn evict(&mut self, position: usize, now: i64) {
        let pod = &self.pods[position].seen;
        if pod.is_ready {
            self.disruptions.push(Disruption {
                replicas: self.spec.replicas(),
                left_serving: self.serving() - 1,
                was_canary: pod.config_maps != self.spec.config_maps,
            });
        }
        self.evictions += 1;
        self.delete(position, now);
    }

    /// Replaces the lost nodes, and lifts the limits on pods.
    pub(super) fn repair_cluster(&mut self) {
        self.pods.retain(|pod| !pod.seen.is_lost && !pod.is_on_silent_node);
        self.terminating.retain(|pod| !pod.is_lost);
        self.has_silent_node = false;
        self.room = None;
        self.quota = None;
    }

    /// The pod stops, and nothing more is reported of it.
    pub(super) fn lose_node(&mut self, position: usize) {
        let pod = &mut self.pods[position];
        pod.values = None;
        pod.seen.is_lost = true;
        pod.seen.is_ready = false;
        pod.seen.state = PodState::Waiting;
    }

    /// By default, even an unready pod is evicted only while the budget is met.
    pub(super) fn may_evict(&self, position: usize) -> bool {
        let remaining = self.count(|pod| pod.seen.is_ready) - i32::from(self.pods[position].seen.is_ready);
        self.budget.is_none_or(|budget| remaining >= self.spec.desired - budget)
    }

    fn is_updated(&self, pod: &FakePod) -> bool {
        pod.seen.restart_annotation == self.spec.restart_annotation && pod.image == self.spec.template_digest
    }

    fn count(&self, is_counted: impl Fn(&FakePod) -> bool) -> i32 {
        self.pods.iter().map(|pod| i32::from(is_counted(pod))).sum()
    }

    pub(super) fn observed(&self, now: i64) -> Workload {
        let updated = self.count(|pod| self.is_updated(pod));
        let is_over_quota = self.was_refused || (self.fault == Some(Fault::Quota) && updated < self.spec.desired);
        Workload {
            total: self.count(|_| true),
            updated,
            available: self.count(|pod| pod.seen.is_ready),
            create_error: is_over_quota.then(|| "exceeded quota".to_owned()),
            pods: Some(
                self.pods
                    .iter()
                    .map(|pod| &pod.seen)
                    .chain(&self.terminating)
                    .map(|pod| self.reported(pod, now))
                    .collect(),
            ),
            ..self.spec.clone()
        }
    }

    fn reported(&self, pod: &Pod, now: i64) -> Pod {
        if now - pod.created_at.as_second() >= self.report_delay || pod.state == PodState::Terminating {
            return pod.clone();
        }
        Pod {
            state: PodState::Waiting,
            is_ready: false,
            started_at: None,
            last_exit: None,
            addresses: Vec::new(),
            ..pod.clone()
        }
    }

    /// Returns the `ConfigMap`s of the new pod `name`, after admission.
    fn admit(&mut self, name: &String, now: i64) -> BTreeSet<String> {
        let mut maps = self.spec.config_maps.clone();
        if let Some((offer, values)) = self.stored.offer.as_ref().zip(self.stored.canary_values.as_ref())
            && offer.expires_at > at(now).to_string()
            && (offer.pod_names.is_empty() || offer.pod_names.contains(name))
            && self.fault != Some(Fault::NoAdmission)
        {
            let taken = self.claims.entry(offer.expires_at.clone()).or_default();
            *taken += 1;
            for shared in offer.config_maps.iter().filter(|_| *taken <= offer.pods) {
                maps.remove(shared);
                maps.insert(CopyKind::Canary.name(shared, values));
            }
        }
        maps
    }

    pub(super) fn tick(&mut self, nodes: &mut Nodes, maps: &BTreeMap<String, ConfigMap>, now: i64) {
        let mut pods = std::mem::take(&mut self.pods);
        let existing = pods.iter().map(|pod| &pod.seen).chain(&self.terminating);
        let mut scheduled = existing.filter(|pod| pod.started_at.is_some()).count();
        for pod in &mut pods {
            pod.seen.is_lost |= pod.is_on_silent_node && now - pod.seen.created_at.as_second() > SILENCE_SECONDS;
            let is_pending = pod.seen.started_at.is_none();
            let is_full = self.fault == Some(Fault::NoNode) || self.room.is_some_and(|room| scheduled >= room);
            if pod.seen.is_lost || pod.is_on_silent_node || (is_pending && is_full) {
                continue;
            }
            scheduled += usize::from(is_pending);
            if pod.seen.started_at == pod.seen.last_exit.as_ref().map(|exit| exit.started_at) {
                pod.start(now);
            }
            let may_wait = pod.uptime(now) < FIRST_READ_WAIT_SECONDS && self.fault != Some(Fault::Impatient);
            let is_synced =
                matches!(self.reads, Reads::Directory(_)) && (now + 7 * i64::from(pod.address)) % SYNC_SECONDS == 0;
            let read = match self.reads {
                _ if self.fault == Some(Fault::CutOff)
                    || (pod.values.is_some() && self.reads != Reads::Polling && !is_synced) =>
                {
                    None
                }
                Reads::Polling | Reads::AtStart => nodes.read(pod.seen.addresses[0], may_wait),
                Reads::EnvFrom(_) | Reads::Directory(_) => pod
                    .seen
                    .config_maps
                    .iter()
                    .find_map(|name| maps.get(name)?.data.clone()),
            };
            if let Some(values) = read.filter(|values| pod.values.as_ref() != Some(values)) {
                self.runs.push((pod.seen.uid.clone(), values.clone()));
                pod.values = Some(values);
            }
            self.errors.extend(pod.has(ERRORS).then_some(now));
            self.run(pod, now);
        }
        self.pods = pods;
        self.terminating
            .retain(|pod| pod.is_lost || now - pod.changed_at.as_second() < self.shutdown_seconds);
        self.spec.is_generation_observed = true;
        self.remove_pods(now);
        self.create_pods(now);
    }

    fn run(&self, pod: &mut FakePod, now: i64) {
        let is_fatal = pod.image == BAD
            || (pod.image == NEEDS_CURE && !pod.has("cure"))
            || pod.has(BAD)
            || pod.has(&self.name.name);
        let lifetime = if let Some(Fault::Outage(seconds)) = self.fault {
            Some(seconds)
        } else {
            let lifetimes = [(is_fatal, 2), (pod.has(SLOW), 7), (pod.has(LATE), 40)];
            lifetimes
                .into_iter()
                .find_map(|(applies, seconds)| applies.then_some(seconds))
        };
        pod.harmed_seconds = lifetime.map_or(0, |_| pod.harmed_seconds + 1);
        if lifetime.is_some_and(|seconds| pod.harmed_seconds >= seconds) {
            return pod.exit(now);
        }
        let is_unwell = is_fatal || pod.has(HANGS) || (pod.has(FLAPS) && pod.uptime(now) % 8 >= 6);
        pod.set_ready(
            pod.values.is_some() && pod.uptime(now) >= self.start_seconds && !is_unwell,
            now,
        );
    }

    /// A `ReplicaSet` scales down by its Pending pods, then its unready ones, then its newest.
    fn surplus_position(&self) -> usize {
        let is_ranked = self.name.kind == WorkloadKind::Deployment;
        let ranked = self
            .pods
            .iter()
            .enumerate()
            .filter(|(_, pod)| is_ranked && self.is_updated(pod));
        ranked
            .min_by_key(|(position, pod)| (pod.seen.started_at.is_some(), pod.seen.is_ready, Reverse(*position)))
            .map_or(self.pods.len() - 1, |(position, _)| position)
    }

    /// A `StatefulSet` rolls one pod once all are ready. The others let `maxUnavailable` be unavailable, or else a quarter.
    fn remove_pods(&mut self, now: i64) {
        let desired = self.spec.desired;
        while self.count(|pod| self.is_updated(pod)) > desired {
            self.delete(self.surplus_position(), now);
        }
        let spare = if self.name.kind == WorkloadKind::StatefulSet {
            i32::from(self.count(|pod| pod.seen.is_ready) >= desired)
        } else {
            let unavailable = self
                .spec
                .max_unavailable
                .map_or(desired / 4, |pods| i32::try_from(pods).expect("a count"));
            let spare = self.count(|pod| pod.seen.is_ready || !self.is_updated(pod)) - (desired - unavailable);
            // A `DaemonSet` replaces its unready old pods regardless of that limit.
            let is_daemon = self.name.kind == WorkloadKind::DaemonSet;
            spare.max(self.count(|pod| is_daemon && !pod.seen.is_ready && !self.is_updated(pod)))
        };
        for _ in 0..spare {
            let old = (0..self.pods.len()).filter(|position| !self.is_updated(&self.pods[*position]));
            if let Some(position) = old.min_by_key(|position| self.pods[*position].seen.is_ready) {
                self.delete(position, now);
            }
        }
    }

    fn create_pods(&mut self, now: i64) {
        let desired = self.spec.desired;
        let is_ordered = self.name.kind == WorkloadKind::StatefulSet;
        self.was_refused = false;
        if self.fault == Some(Fault::Quota)
            || self.spec.update_blocker.is_some()
            || (is_ordered && self.terminating.iter().any(|pod| !pod.is_lost))
        {
            return;
        }
        let places = if is_ordered {
            desired
        } else if self.name.kind == WorkloadKind::DaemonSet {
            // A node gets its next pod only once the last one is gone.
            desired - i32::try_from(self.terminating.len()).expect("a count")
        } else {
            desired + self.max_surge.unwrap_or((desired + 3) / 4)
        };
        while self.count(|pod| self.is_updated(pod)) < desired && self.count(|_| true) < places {
            let mut name = format!("{}-{}", self.name.name, self.last_uid + 1);
            if is_ordered {
                let taken = self.pods.iter().map(|pod| &pod.seen).chain(&self.terminating);
                let mut names = (0..desired).map(|ordinal| format!("{}-{ordinal}", self.name.name));
                let Some(free) = names.find(|name| taken.clone().all(|pod| pod.name != *name)) else {
                    return;
                };
                if self.spec.is_ordered && taken.clone().any(|pod| !pod.is_ready && pod.name < free) {
                    return;
                }
                name = free;
            }
            // Quota is checked after admission, so a refused pod has taken its place in the offer.
            let config_maps = self.admit(&name, now);
            self.was_refused = self
                .quota
                .is_some_and(|quota| self.pods.len() + self.terminating.len() >= quota);
            if self.was_refused {
                return;
            }
            self.last_uid += 1;
            let seen = Pod {
                config_maps,
                name,
                uid: self.last_uid.to_string(),
                restart_annotation: self.spec.restart_annotation.clone(),
                message: "not scheduled".to_owned(),
                created_at: at(now),
                changed_at: at(now),
                ..Pod::default()
            };
            self.pods.push(FakePod {
                seen,
                address: self.last_uid,
                is_on_silent_node: std::mem::take(&mut self.has_silent_node),
                image: self.spec.template_digest.clone(),
                ..FakePod::default()
            });
        }
    }
}
