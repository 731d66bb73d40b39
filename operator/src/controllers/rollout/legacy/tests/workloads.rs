//! Simulates Kubernetes' workload controllers and the kubelet, in steps of one second.

use std::collections::BTreeMap;

use confman_crds::{WorkloadKind, WorkloadRef};
use jiff::Timestamp;

use crate::controllers::rollout::model::facts::{ContainerExit, Pod, PodState, Workload};

/// A value that makes containers exit immediately.
pub(super) const BAD: &str = "bad";
/// Like `BAD`, but only in the main stage.
pub(super) const BAD_IN_MAIN: &str = "bad-in-main";
/// A value that makes containers exit after 7 s, within a soak.
pub(super) const SLOW: &str = "slow";
/// A value that makes containers exit after 35 s, after both soaks.
pub(super) const LATE: &str = "late";
/// A value with which containers never become ready.
pub(super) const HANGS: &str = "hangs";
/// A value with which containers lose readiness every few seconds.
pub(super) const FLAPS: &str = "flaps";
/// A value with which containers run but raise the error rate.
pub(super) const ERRORS: &str = "errors";

pub(super) type Values = BTreeMap<String, String>;

pub(super) fn at(second: i64) -> Timestamp {
    Timestamp::from_second(second).expect("in range")
}

#[derive(Default)]
pub(super) struct FakePod {
    pub(super) uid: usize,
    restart: Option<String>,
    pub(super) values: Values,
    created: i64,
    /// When the container last started; `None` while the pod is unscheduled.
    started: Option<i64>,
    pub(super) is_ready: bool,
    was_ready: bool,
    changed: i64,
    exits: usize,
    /// When the most recently exited run started.
    exited_run: i64,
    /// Forces the pod to be unready until this second, regardless of its values.
    pub(super) unready_until: i64,
}

impl FakePod {
    pub(super) fn has(&self, value: &str) -> bool {
        self.started.is_some() && self.values.values().any(|found| found == value)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SchedulingFault {
    Quota,
    NoNode,
}

pub(super) struct FakeWorkload {
    pub(super) name: WorkloadRef,
    pub(super) config_map: &'static str,
    /// The workload's fields other than its counts and pods.
    pub(super) spec: Workload,
    pub(super) pods: Vec<FakePod>,
    pub(super) restarts: usize,
    /// Whether the pods crash regardless of their values.
    pub(super) is_broken: bool,
    pub(super) fault: Option<SchedulingFault>,
    /// Whether a policy denies restarting this workload.
    pub(super) is_denied: bool,
    /// Whether the pods read over HTTP, and so see a change without a restart.
    pub(super) reads_live: bool,
    /// The second and values of every container exit, loss of readiness or hang.
    pub(super) incidents: Vec<(i64, Values)>,
    last_uid: usize,
}

impl FakeWorkload {
    pub(super) fn new(name: WorkloadRef, config_map: &'static str) -> Self {
        Self {
            name,
            config_map,
            spec: Workload {
                opted_in_to: Some("shop".to_owned()),
                config_maps: [config_map.to_owned()].into(),
                desired: 2,
                ..Workload::default()
            },
            pods: Vec::new(),
            restarts: 0,
            is_broken: false,
            fault: None,
            is_denied: false,
            reads_live: false,
            incidents: Vec::new(),
            last_uid: 0,
        }
    }

    fn seconds_until_exit(&self, pod: &FakePod) -> Option<i64> {
        let dies_at_once = self.is_broken || pod.has(BAD) || (pod.has(BAD_IN_MAIN) && self.config_map == "shop");
        let lifetimes = [(dies_at_once, 2), (pod.has(SLOW), 7), (pod.has(LATE), 35)];
        lifetimes
            .into_iter()
            .find_map(|(applies, seconds)| applies.then_some(seconds))
    }

    fn view(&self, pod: &FakePod, now: i64) -> Pod {
        let (state, why) = match pod.started {
            None => (PodState::Waiting, "not scheduled"),
            Some(started) if pod.exits >= 2 && now - started <= 60 => (PodState::Crashing, "crash-looping"),
            Some(_) if pod.is_ready => (PodState::Ready, ""),
            Some(_) if pod.was_ready => (PodState::LostReadiness, "it has lost readiness"),
            Some(_) => (PodState::Starting, "not ready"),
        };
        Pod {
            is_recovering: false,
            is_scheduled: true,
            config_maps: std::collections::BTreeSet::new(),
            is_lost: false,
            addresses: Vec::new(),
            name: format!("{}-{}", self.name.name, pod.uid),
            uid: pod.uid.to_string(),
            restart_annotation: pod.restart.clone(),
            state,
            message: why.to_owned(),
            is_ready: pod.is_ready,
            created_at: at(pod.created),
            started_at: pod.started.map(at),
            changed_at: at(pod.changed),
            last_exit: (pod.exits > 0).then(|| ContainerExit {
                started_at: at(pod.exited_run),
                message: "it exited".to_owned(),
            }),
        }
    }

    pub(super) fn observed(&self, now: i64) -> Workload {
        let count = |predicate: &dyn Fn(&FakePod) -> bool| self.pods.iter().map(|pod| i32::from(predicate(pod))).sum();
        let updated = count(&|pod| pod.restart == self.spec.restart_annotation);
        let is_over_quota = self.fault == Some(SchedulingFault::Quota) && updated < self.spec.desired;
        Workload {
            total: count(&|_| true),
            updated,
            available: count(&|pod| pod.is_ready),
            create_error: is_over_quota.then(|| "exceeded quota".to_owned()),
            pods: Some(self.pods.iter().map(|pod| self.view(pod, now)).collect()),
            ..self.spec.clone()
        }
    }

    /// Advances one second. A container that starts reads `values`.
    pub(super) fn tick(&mut self, values: &Values, now: i64) {
        let mut pods = std::mem::take(&mut self.pods);
        for pod in &mut pods {
            self.run(pod, values, now);
        }
        self.pods = pods;
        self.replace_pods(now);
    }

    fn run(&mut self, pod: &mut FakePod, values: &Values, now: i64) {
        let Some(started) = pod.started else {
            if self.fault != Some(SchedulingFault::NoNode) {
                (pod.started, pod.changed, pod.values) = (Some(now), now, values.clone());
            }
            return;
        };
        if self.reads_live {
            pod.values.clone_from(values);
        }
        let has_exited = self
            .seconds_until_exit(pod)
            .is_some_and(|lifetime| now - started >= lifetime);
        let is_flapping = pod.has(FLAPS) && (now - started) % 8 >= 6;
        let is_ready = !(has_exited || is_flapping || pod.has(HANGS) || now < pod.unready_until);
        if !is_ready {
            self.incidents.push((now, pod.values.clone()));
        }
        if has_exited {
            (pod.exits, pod.exited_run) = (pod.exits + 1, started);
            (pod.started, pod.changed, pod.values) = (Some(now), now, values.clone());
        }
        if is_ready != pod.is_ready {
            (pod.is_ready, pod.changed) = (is_ready, now);
        }
        pod.was_ready |= is_ready;
    }

    /// Rolls one pod. A `StatefulSet` waits for every pod to be ready, a `Deployment` only for the new ones.
    fn replace_pods(&mut self, now: i64) {
        self.spec.is_generation_observed = true;
        let is_ordered = self.name.kind == WorkloadKind::StatefulSet;
        let is_old = |pod: &FakePod| pod.restart != self.spec.restart_annotation;
        let waits = self
            .pods
            .iter()
            .any(|pod| !pod.is_ready && (is_ordered || !is_old(pod)));
        let desired = usize::try_from(self.spec.desired).expect("a count");
        let can_create = self.fault != Some(SchedulingFault::Quota);
        if self.pods.len() == desired && !waits && self.spec.update_blocker.is_none() && can_create {
            let old = self.pods.iter().position(is_old);
            old.map(|position| self.pods.remove(position));
        }
        self.pods.truncate(desired);
        if self.pods.len() < desired && can_create {
            self.last_uid += 1;
            self.pods.push(FakePod {
                uid: self.last_uid,
                restart: self.spec.restart_annotation.clone(),
                created: now,
                changed: now,
                ..FakePod::default()
            });
        }
    }
}
