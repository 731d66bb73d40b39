//! Replaces the pods of a workload that reads only at start-up, until each has the values that it should have.
//!
//! New values for all pods take a rolling restart. For a canary, single pods are evicted, and the pods that start
//! meanwhile are "exposed". When the canary's values are withdrawn, only those are evicted again.

use std::cmp::Reverse;
use std::time::Duration;

use confman_crds::{ReaderProgress, RestartStatus, WorkloadKind, WorkloadRef};
use jiff::{SignedDuration, Timestamp};

use super::facts::{Actions, Pod, PodState, Step, Workload, parse_time, to_time};
use super::health::{describe_pod, is_fully_updated};
use super::members::{Exposure, Member, Values};
use super::observed::Observed;

/// A stage blocks once this many replacements in a row have started without its values.
const MAX_TRIES: i32 = 3;
/// A stage evicts at most one in this many pods at a time.
const EVICTION_DIVISOR: usize = 10;
/// The nodes delay a replacement pod's first read only a few seconds, and the pod must be selected within that time.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
const REPORT_DELAY: SignedDuration = SignedDuration::from_secs(4);
/// An application may read several times while it starts, so a read without the changes is a miss only after this time.
const MISS_DELAY: SignedDuration = SignedDuration::from_secs(2);

/// Why a workload has fewer pods with the canary's values than its stage asks for.
pub(super) enum Shortfall {
    Waiting(String),
    Blocked(String),
}

/// Whether all pods of `member` need a restart while their `ConfigMap` holds values that only a canary may get.
pub(super) fn would_spread_canary(member: &Member<'_>) -> bool {
    member
        .values
        .as_ref()
        .zip(member.status.restart.as_ref())
        .is_some_and(|(values, status)| {
            let is_outdated =
                values.config_maps == status.config_maps && values.files == status.files && values.all != status.values;
            is_outdated && member.reads_config_map() && values.exposure == Exposure::Selected
        })
}

/// Plans the restarts and evictions of `member`.
pub(super) fn plan(
    observed: &Observed<'_>,
    member: &mut Member<'_>,
    own: &ReaderProgress,
    now: Timestamp,
    actions: &mut Actions,
) -> Option<Shortfall> {
    let values = member.values.as_ref()?;
    let workload = member.workload.as_ref().ok()?;
    member
        .status
        .restart
        .take_if(|status| status.config_maps != values.config_maps);
    let status = member.status.restart.get_or_insert_with(|| RestartStatus {
        config_maps: values.config_maps.clone(),
        values: values.initial.clone(),
        good_annotation: workload.restart_annotation.clone(),
        ..RestartStatus::default()
    });
    // Values cannot be compared across a change of the files that the pods use.
    if status.files != values.files {
        status.files.clone_from(&values.files);
        status.values.clone_from(&values.initial);
    }
    let mut restarts = Restarts {
        observed,
        workload,
        values,
        status,
        now,
    };
    restarts.track_pods(own);
    // The kubelet reports a container's start a little later, so the list of exposed pods is not complete at once.
    let withdrawn = restarts
        .status
        .canary_values
        .as_ref()
        .filter(|old| **old != values.all && values.canary.is_none());
    let is_listing = withdrawn.is_some()
        && !restarts.reads_over_http()
        && values
            .available_since
            .is_some_and(|since| now.duration_since(since) < REPORT_DELAY);
    if is_listing {
        actions.requeue_within(POLL_INTERVAL);
    }
    let Some(since) = values.available_since.filter(|_| !is_listing) else {
        // Containers can get the canary's values from the write on, even if the operator stops right after it.
        if status.canary_values.is_none() && values.canary.is_some() {
            status.canary_values.clone_from(&values.canary);
            status.since = Some(now.to_string());
            status.tries = 0;
        }
        status
            .confirmed_at
            .take_if(|_| status.canary_values != values.canary || status.exposed.is_empty());
        status.returning |=
            values.exposure == Exposure::None && (status.values != values.all || status.canary_values != values.canary);
        return None;
    };
    restarts.follow_values(since);
    restarts.follow_repairs();
    let shortfall = (values.exposure == Exposure::Selected)
        .then(|| restarts.fill(member.quota))
        .flatten();
    let steps = restarts.steps(&member.name);
    // A denied step is retried, and the denial stays in the status until no step is left.
    member.status.denial.take_if(|_| steps.is_empty());
    let is_busy = matches!(shortfall, Some(Shortfall::Waiting(_))) || !status.evicting.is_empty();
    if is_busy && member.status.denial.is_none() {
        actions.requeue_within(POLL_INTERVAL);
    }
    actions.steps.extend(steps);
    shortfall
}

struct Restarts<'a> {
    observed: &'a Observed<'a>,
    workload: &'a Workload,
    values: &'a Values,
    status: &'a mut RestartStatus,
    now: Timestamp,
}

impl Restarts<'_> {
    const fn reads_over_http(&self) -> bool {
        self.values.config_maps.is_empty()
    }

    /// Whether `time` is no earlier than the newest values. Kubernetes records whole seconds.
    fn is_recent(&self, time: Timestamp) -> bool {
        parse_time(self.status.since.as_ref()).is_some_and(|since| time.as_second() >= since.as_second())
    }

    /// Updates which pods are exposed, and forgets the evictions and the rolling restart that are done.
    fn track_pods(&mut self, own: &ReaderProgress) {
        let mut exposed = Vec::new();
        for pod in self.workload.active_pods().chain(&self.workload.evicted) {
            let was_exposed = pod.is_in(&self.status.exposed);
            let is_first_success = if self.reads_over_http() {
                let reads = || self.observed.reads_of(pod);
                let has_fetched = reads().any(|read| read.has_changes);
                let has_read = reads().any(|read| self.now.duration_since(to_time(read.last_read)) > MISS_DELAY);
                // Once the values are withdrawn, the nodes no longer tell who has fetched them.
                let is_tested =
                    self.values.exposure != Exposure::None && self.values.canary == self.status.canary_values;
                let has_missed = is_tested && has_read && !has_fetched && !pod.is_in(&own.fetched);
                exposed.extend((was_exposed && !has_missed).then(|| pod.short_uid()));
                was_exposed && has_fetched && !pod.is_in(&own.fetched)
            } else {
                let has_started =
                    self.status.canary_values.is_some() && pod.started_at.is_some_and(|at| self.is_recent(at));
                exposed.extend((was_exposed || has_started).then(|| pod.short_uid()));
                has_started && !was_exposed && Some(pod.created_at) > parse_time(self.status.confirmed_at.as_ref())
            };
            if is_first_success {
                self.status.tries = 0;
            }
        }
        self.status.exposed = exposed;
        let active = self.workload.active_pods();
        self.status
            .evicting
            .retain(|uid| active.clone().any(|pod| pod.short_uid() == *uid));
        let is_whole = active.clone().count() >= self.workload.replicas();
        let is_replaced = |pod: &Pod| pod.state == PodState::Ready && pod.restart_annotation == self.status.annotation;
        let is_rolled = self.workload.restart_annotation == self.status.annotation && is_fully_updated(self.workload);
        if is_rolled && is_whole && active.clone().all(is_replaced) {
            self.status.annotation = None;
        }
        if self.status.annotation.is_none() && self.status.evicting.is_empty() {
            self.status.returning = false;
            if self.observed.attempt().is_none()
                && self.status.values == self.values.all
                && self.status.canary_values.is_none()
            {
                self.status
                    .good_annotation
                    .clone_from(&self.workload.restart_annotation);
            }
        }
    }

    /// Begins the restarts that new values call for. `since` is the time from which a starting container gets them.
    fn follow_values(&mut self, since: Timestamp) {
        let values = self.values;
        if self.status.values != values.all {
            let was_canary = self.status.canary_values.take().as_ref() == Some(&values.all);
            let exposed = std::mem::take(&mut self.status.exposed);
            if !was_canary || !self.workload.active_pods().all(|pod| pod.is_in(&exposed)) {
                self.restart_all(&values.all);
            }
            self.status.values.clone_from(&values.all);
            self.status.returning = values.exposure == Exposure::None;
            self.status.since = Some(since.to_string());
        }
        if self.status.canary_values != values.canary {
            let stale = std::mem::take(&mut self.status.exposed);
            if !self.status.returning {
                self.status.evicting.clear();
            }
            self.replace(stale);
            self.status.canary_values.clone_from(&values.canary);
            self.status.since = Some(since.to_string());
            self.status.tries = 0;
        }
    }

    /// Replaces the pods that may have started while a deploy had overwritten one of their `ConfigMap`s.
    fn follow_repairs(&mut self) {
        let known = parse_time(self.status.repaired_at.as_ref());
        let repairs = self.values.repairs.iter().filter(|repair| Some(repair.until) > known);
        let Some(latest) = repairs.clone().map(|repair| repair.until).max() else {
            return;
        };
        let is_stale = |pod: &&Pod| {
            let started_at = pod.started_at.unwrap_or(self.now).max(pod.created_at);
            repairs
                .clone()
                .any(|repair| pod.created_at.duration_since(repair.until) < REPORT_DELAY && started_at >= repair.from)
        };
        let stale = self
            .workload
            .active_pods()
            .filter(is_stale)
            .map(Pod::short_uid)
            .collect();
        self.status.repaired_at = Some(latest.to_string());
        self.replace(stale);
    }

    /// Begins to replace the `stale` pods, which have values that they should not have.
    fn replace(&mut self, stale: Vec<String>) {
        self.status.returning |= !stale.is_empty();
        if !stale.is_empty() && (stale.len() >= self.workload.replicas() || self.status.annotation.is_some()) {
            self.restart_all(self.values.canary.as_ref().unwrap_or(&self.values.all));
        } else {
            self.status.evicting.extend(stale);
        }
    }

    /// Begins a rolling restart. Its annotation is new even for the same values, because a pod from an earlier restart
    /// may have read other values in the meantime.
    fn restart_all(&mut self, values: &str) {
        let revision = self.observed.state.view.revision;
        self.status.annotation = Some(format!("{revision}-{values}-{}", self.now.as_second()));
        self.status.evicting.clear();
    }

    /// Works towards `quota` new pods with the canary's values. An old pod does not count even if it is exposed, since
    /// the container that restarted may not be the one that reads them.
    fn fill(&mut self, quota: usize) -> Option<Shortfall> {
        let active = self.workload.active_pods();
        let confirmed_at = parse_time(self.status.confirmed_at.as_ref()).unwrap_or(self.now);
        self.status.confirmed_at = Some(confirmed_at.to_string());
        let reads_over_http = self.reads_over_http();
        let is_confirmed = |time: Timestamp| reads_over_http || time.as_second() > confirmed_at.as_second();
        let is_canary = |pod: &&Pod| pod.is_in(&self.status.exposed) && is_confirmed(pod.created_at);
        let (canaries, mut others): (Vec<_>, Vec<_>) = active.clone().partition(is_canary);
        others.retain(|pod| pod.started_at.is_some() || self.is_recent(pod.created_at));
        let mut open = quota.saturating_sub(canaries.len());
        let mut starting = None;
        for pod in others.iter().filter(|pod| !pod.is_in(&self.status.evicting)) {
            let is_unread = self.reads_over_http()
                && self.is_recent(pod.created_at)
                && self.observed.reads_of(pod).next().is_none();
            if is_unread && open > 0 && (!pod.addresses.is_empty() || pod.started_at.is_some()) {
                self.status.exposed.push(pod.short_uid());
                open -= 1;
            }
            starting = starting.or((is_unread || pod.started_at.is_none()).then_some(*pod));
        }
        if open == 0 {
            // A pod that was added meanwhile has made the eviction needless.
            if !self.status.returning {
                self.status.evicting.clear();
            }
            return None;
        }
        let unready = canaries
            .iter()
            .find(|pod| pod.state != PodState::Ready && !self.observed.is_urgent());
        if let Some(pod) = starting.or(unready.copied()) {
            return Some(Shortfall::Waiting(describe_pod(pod)));
        }
        let is_stuck = |pod: &Pod| pod.state == PodState::Crashing && pod.restart_annotation == self.status.annotation;
        let is_rolling = self.status.annotation.is_some() && !active.clone().any(is_stuck);
        let is_replacing = is_rolling || !self.status.evicting.is_empty() || active.count() < self.workload.replicas();
        if !is_replacing && is_confirmed(self.now) {
            if self.status.tries >= MAX_TRIES {
                return Some(Shortfall::Blocked(format!(
                    "{MAX_TRIES} replacement pods in a row have started without the change"
                )));
            }
            self.status.tries += 1;
            if quota >= self.workload.replicas() {
                self.restart_all(self.values.canary.as_deref().unwrap_or_default());
            } else {
                // An unready pod costs no capacity, and the newest one is the replacement that has missed the change.
                others.sort_by_key(|pod| (pod.is_ready, Reverse(pod.created_at), Reverse(&pod.name)));
                others.truncate(open.min(self.workload.replicas().div_ceil(EVICTION_DIVISOR)));
                self.status.evicting = others.into_iter().map(Pod::short_uid).collect();
            }
        }
        let cause = self
            .workload
            .create_error
            .as_deref()
            .or(self.workload.update_blocker.filter(|_| is_rolling));
        Some(Shortfall::Waiting(
            cause.unwrap_or("a pod is being replaced").to_owned(),
        ))
    }

    fn steps(&self, name: &WorkloadRef) -> Vec<Step> {
        let workload = self.workload;
        if let Some(annotation) = &self.status.annotation
            && workload.restart_annotation.as_ref() != Some(annotation)
        {
            return vec![Step::Restart {
                workload: name.clone(),
                uid: workload.uid.clone(),
                restart_annotation: annotation.clone(),
            }];
        }
        let mut steps = Vec::from_iter(self.find_stuck_pod(name).map(|pod| Step::DeletePod {
            workload: name.clone(),
            name: pod.name.clone(),
            uid: pod.uid.clone(),
        }));
        // Ready pods are evicted only as fast as their replacements start.
        let is_starting =
            |pod: &Pod| matches!(pod.state, PodState::Waiting | PodState::Starting) && self.is_recent(pod.created_at);
        let present = workload.active_pods().filter(|pod| !is_starting(pod)).count();
        let mut spare = (present + workload.replicas().div_ceil(EVICTION_DIVISOR)).saturating_sub(workload.replicas());
        for pod in workload.active_pods().filter(|pod| pod.is_in(&self.status.evicting)) {
            if pod.state != PodState::Ready || spare > 0 {
                spare = spare.saturating_sub(1);
                steps.push(Step::Evict {
                    workload: name.clone(),
                    name: pod.name.clone(),
                    uid: pod.uid.clone(),
                });
            }
        }
        steps
    }

    /// Finds an unready pod of an abandoned restart, for which its `StatefulSet` would wait forever.
    fn find_stuck_pod(&self, name: &WorkloadRef) -> Option<&Pod> {
        let (workload, status) = (self.workload, &*self.status);
        // Until its controller has observed the new template, it would recreate the pod unchanged.
        let is_rolling =
            status.annotation.is_some() && workload.is_generation_observed && workload.update_blocker.is_none();
        let is_abandoned =
            |pod: &Pod| ![&None, &status.annotation, &status.good_annotation].contains(&&pod.restart_annotation);
        let stuck = workload.active_pods().find(|pod| !pod.is_ready && is_abandoned(pod));
        stuck.filter(|_| is_rolling && name.kind == WorkloadKind::StatefulSet)
    }
}
