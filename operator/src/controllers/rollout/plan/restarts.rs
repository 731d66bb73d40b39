//! Replaces the pods of a workload that reads only at start-up, until each has the values that it should have.
//!
//! New values for all pods take a rolling restart. For a canary, single pods are evicted ([`canaries`]). When values are
//! withdrawn, only the pods that may have them are replaced. [`steps`] turns the resulting status into writes.
//!
//! Two structs are compared throughout: `values` is what the pods should have now, and `status` is what the operator
//! has acted on so far. Both name a set of values by a short digest. If `values.all` differs from `status.values`, all
//! pods need other values. If `values.canary` differs from `status.canary_values`, a canary begins, changes or ends.
//!
//! A rolling restart is running while `status.annotation` is set, which is the value for the pod template. Single pods
//! are listed in `status.evicting`. An Argo `Rollout` cannot roll, so a restart lists all of its pods in
//! `status.outdated`. `status.exposed` lists the canaries, and `status.returning` says that pods are being replaced to
//! take a change from them. The `Source` says whether a canary gets its values over HTTP, from a copy of the
//! `ConfigMap`, or from the shared one.

mod canaries;
mod capacity;
mod steps;

use std::time::Duration;

use confman_crds::{ReaderProgress, RestartStatus, WorkloadKind, WorkloadRef};
use jiff::{SignedDuration, Timestamp};

use super::evidence::{self, is_spared};
use super::health::is_fully_updated;
use super::members::Member;
use super::values::{Exposure, Source, Values};
use crate::controllers::rollout::model::facts::{Actions, Pod, PodState, Workload, elapsed_or_start, parse_time};
use crate::controllers::rollout::model::observed::Observed;
use crate::rollout_phase::has_old_pods;

/// A stage evicts at most one in this many pods at a time.
const EVICTION_DIVISOR: usize = 10;
/// The nodes delay a replacement pod's first read only a few seconds, and the pod must be selected within that time.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The time that a kubelet takes to notice a write of a `ConfigMap`, or to report that a container has exited.
const REPORT_DELAY: SignedDuration = SignedDuration::from_secs(4);
/// The kubelet updates a mounted directory once in its sync period, which is a minute plus up to half of that.
const REFRESH_DELAY: SignedDuration = SignedDuration::from_secs(95);
/// How long an undo or an urgent change waits for a disruption budget.
const MAX_REFUSAL: SignedDuration = SignedDuration::from_secs(20);

/// Stands for the last deploy in the status, while the `ConfigMap`s are getting values that the pods must restart for.
const RESTART_OWED: &str = "restart-owed";

/// Why a workload has fewer pods with the canary's values than its stage asks for.
pub(super) enum Shortfall {
    Waiting(String),
    Blocked(String),
}

/// Whether all pods of `member` need a restart while their `ConfigMap` holds values that only a canary may get.
pub(super) fn would_spread_canary(member: &Member<'_>) -> bool {
    let Some((values, status)) = member.values.as_ref().zip(member.status.restart.as_ref()) else {
        return false;
    };
    let is_comparable = values.config_maps == status.config_maps && values.files == status.files;
    is_comparable
        && values.all != status.values
        && values.source == Source::Shared
        && values.exposure == Exposure::Selected
}

/// Plans the restarts and evictions of `member`, and returns why it lacks canaries, if it does.
///
/// The methods that it calls only record in the status which pods to replace, and `steps` then derives the writes from
/// that. Values for all pods are handled first, since their rolling restart makes single evictions needless.
pub(super) fn plan(
    observed: &Observed<'_>,
    member: &mut Member<'_>,
    own: &ReaderProgress,
    now: Timestamp,
    actions: &mut Actions,
) -> Option<Shortfall> {
    // The offer asks admission to point new pods at the copy. It is taken out before any return, so that it stays open
    // only if `fill` renews it.
    let offer = member.status.restart.as_mut().and_then(|status| status.offer.take());
    let values = member.values.as_ref()?;
    let workload = member.workload.as_ref().ok()?;

    let status = stored_or_new_status(&mut member.status.restart, workload, values);
    let offer = offer.filter(|_| status.canary_values == values.canary);
    evidence::track(observed, own, workload, values, status, now);
    let mut restarts = Restarts {
        observed,
        name: &member.name,
        workload,
        values,
        status,
        now,
    };
    restarts.forget_finished();

    // No pod is replaced until its replacement would get the right values, and it is known which pods have wrong ones.
    let Some(since) = values.available_since.filter(|since| !restarts.awaits_reports(*since)) else {
        restarts.expect_values();
        if values.available_since.is_some() {
            actions.requeue_within(POLL_INTERVAL);
        }
        return None;
    };

    restarts.follow_values(since);
    restarts.follow_canary_values(since);
    restarts.follow_repairs();
    restarts.replace_former_canaries();
    let shortfall = (values.exposure == Exposure::Selected)
        .then(|| restarts.fill(member.quota, offer))
        .flatten();
    restarts.bypass_refusals(member.status.denial.is_some());

    let steps = restarts.steps();
    // A denied step is retried, and the denial stays in the status until no step is left.
    if steps.is_empty() {
        member.status.denial = restarts.find_shortage();
    }

    let is_busy =
        matches!(shortfall, Some(Shortfall::Waiting(_))) || !status.evicting.is_empty() || !status.outdated.is_empty();
    if is_busy && member.status.denial.is_none() {
        actions.requeue_within(POLL_INTERVAL);
    }
    actions.steps.extend(steps);
    shortfall
}

/// Returns the restart status, which starts afresh if the workload uses other `ConfigMap`s.
///
/// A difference between `status.values` and `values.all` causes a restart. This overwrites `status.values` in the cases
/// in which there must be none.
fn stored_or_new_status<'s>(
    stored: &'s mut Option<RestartStatus>,
    workload: &Workload,
    values: &Values,
) -> &'s mut RestartStatus {
    stored.take_if(|status| status.config_maps != values.config_maps);
    let status = stored.get_or_insert_with(|| RestartStatus {
        config_maps: values.config_maps.clone(),
        values: values.initial.clone(),
        files: values.files.clone(),
        deployed: values.deployed.clone(),
        good_annotation: workload.restart_annotation.clone(),
        ..RestartStatus::default()
    });

    // Values have another ID once the pods use other files. That takes a new template, which replaces the pods, unless the
    // status is from a release that always counted all files.
    if status.files != values.files {
        if status.files.is_some() {
            status.values.clone_from(&values.initial);
        } else if status.values == values.all_of_whole_maps {
            status.values.clone_from(&values.all);
        }
        status.files.clone_from(&values.files);
    }

    // A deploy that has reached the `ConfigMap` as in plain Kubernetes restarts nothing, so the pods are taken to have
    // its values. It must not cancel a restart that is owed for other values, though.
    let is_owed = status.deployed.as_deref() == Some(RESTART_OWED);
    if status.deployed != values.deployed && !is_owed {
        status.values.clone_from(&values.after_deploy);
        status.spared = None;
    }
    status.deployed.clone_from(&values.deployed);

    // A held `ConfigMap` keeps its content after a restore, and the pods are taken to have that.
    if values.is_newly_held {
        status.values.clone_from(&values.initial);
        status.canary_values = None;
        status.exposed.clear();
        status.spared = None;
    }

    if status.values == values.all {
        status.startup_values.clone_from(&values.startup);
    }
    status
}

struct Restarts<'a> {
    observed: &'a Observed<'a>,
    name: &'a WorkloadRef,
    workload: &'a Workload,
    values: &'a Values,
    status: &'a mut RestartStatus,
    now: Timestamp,
}

impl Restarts<'_> {
    fn is_recent(&self, time: Timestamp) -> bool {
        evidence::is_recent(self.status, time)
    }

    /// Whether the workload can get a rolling restart. An Argo `Rollout` cannot: a change of its pod template would
    /// start Argo's own canary, and leave its stable pods alone.
    fn can_roll(&self) -> bool {
        self.name.kind != WorkloadKind::Rollout
    }

    /// Whether the program gets the values for all pods by reloading its files. That also needs the part that it reads
    /// only at start-up to be unchanged.
    fn reloads(&self) -> bool {
        self.values.startup.is_some() && self.values.startup == self.status.startup_values
    }

    fn uids_of(&self, is_listed: impl Fn(&Pod) -> bool) -> Vec<String> {
        let pods = self.workload.undeleted_pods();
        let mut uids: Vec<_> = pods.filter(|pod| is_listed(pod)).map(Pod::short_uid).collect();
        uids.sort();
        uids
    }

    /// Forgets the evictions, the rolling restart and the update of files that are done.
    fn forget_finished(&mut self) {
        self.status.evicting = self.uids_of(|pod| pod.is_in(&self.status.evicting));
        self.status.outdated = self.uids_of(|pod| pod.is_in(&self.status.outdated));
        self.status
            .refreshed_by
            .take_if(|time| parse_time(Some(time)) <= Some(self.now));
        let is_whole = self.workload.active_pods().count() >= self.workload.replicas();
        let is_replaced = |pod: &Pod| pod.state == PodState::Ready && pod.restart_annotation == self.status.annotation;
        let is_rolled = self.workload.restart_annotation == self.status.annotation && is_fully_updated(self.workload);
        if is_rolled && is_whole && self.workload.active_pods().all(is_replaced) {
            let finished = self.status.annotation.take();
            // A restart that has added a canary has given the other pods the last good values, so an undo can return to them.
            if self.values.source == Source::Copies
                && self.status.canary_values.is_some()
                && self.workload.replicas() > 1
                && let Some((spared, annotation)) = self.status.spared.as_mut().zip(finished)
            {
                spared.annotation = annotation;
            }
        }
        if !has_old_pods(self.status) {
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

    /// Whether a shared `ConfigMap` has only just lost values, so that the list of the pods that have them may yet grow.
    fn awaits_reports(&self, written_at: Timestamp) -> bool {
        let values = self.values;
        // Either a canary ends without its values going to all pods, or all pods return to those of the spared ones.
        let withdraws_canary = values.source == Source::Shared
            && values.canary.is_none()
            && self.status.canary_values.iter().any(|old| *old != values.all);
        let returns =
            self.status.values != values.all && self.status.spared.iter().any(|spared| spared.values == values.all);
        (withdraws_canary || returns)
            && values.source != Source::Http
            && values.copied.is_empty()
            && self.now.duration_since(written_at) < REPORT_DELAY
    }

    /// Prepares for values that the `ConfigMap`s are about to get.
    fn expect_values(&mut self) {
        let status = &mut *self.status;
        let values = self.values;
        // Containers can get the canary's values from the write on, even if the operator stops right after it.
        if status.canary_values.is_none() && values.canary.is_some() {
            status.canary_values.clone_from(&values.canary);
            status.since = Some(self.now.to_string());
            status.tries = 0;
        }
        if status.values != values.all {
            // Keeps `stored_or_new_status` from cancelling the coming restart for a deploy that arrives meanwhile.
            status.deployed = Some(RESTART_OWED.to_owned());
        }
        status
            .confirmed_at
            .take_if(|_| status.canary_values != values.canary || status.exposed.is_empty());
        status.returning |=
            values.exposure == Exposure::None && (status.values != values.all || status.canary_values != values.canary);
    }

    /// Handles new values for all pods in the least disruptive way: a reload, a return to the spared pods, nothing if
    /// every pod was a canary for them, or else a rolling restart.
    ///
    /// `since` is the time from which a starting container gets them.
    fn follow_values(&mut self, since: Timestamp) {
        let values = self.values;
        if self.status.values == values.all {
            return;
        }
        let was_canary = self.status.canary_values.take().as_ref() == Some(&values.all);
        let exposed = std::mem::take(&mut self.status.exposed);
        // Without pods, the restart still tells another controller that runs the template.
        let all_have_them =
            was_canary && !exposed.is_empty() && self.workload.undeleted_pods().all(|pod| pod.is_in(&exposed));
        // The kubelet updates the mounted files, so there is only that to wait for.
        if self.reloads() {
            self.await_refresh();
            self.status.spared = None;
        } else if self.return_to_spared() {
            self.await_refresh();
        } else if !all_have_them {
            self.restart_all();
        }
        self.status.values.clone_from(&values.all);
        self.status.startup_values.clone_from(&values.startup);
        self.status.returning = values.exposure == Exposure::None;
        self.status.since = Some(since.to_string());
    }

    /// When the canary's values change or end, begins to replace the pods that may have the earlier ones.
    fn follow_canary_values(&mut self, since: Timestamp) {
        if self.status.canary_values == self.values.canary {
            return;
        }
        let stale = evidence::possible_canaries(self.workload, self.values, self.status);
        self.status.exposed.clear();
        // Evictions that only made room for a canary are obsolete. Those that take a change from pods are not.
        if !self.status.returning {
            self.status.evicting.clear();
        }
        // A workload whose pods are all to be canaries is in a rolling restart.
        if self.status.canary_values.is_some()
            && self.status.annotation.is_some()
            && self.values.canary.is_none()
            && self.return_to_spared()
        {
            self.status.returning = true;
        } else {
            self.replace(stale);
        }
        self.status.canary_values.clone_from(&self.values.canary);
        self.status.since = Some(since.to_string());
        self.status.tries = 0;
    }

    /// Replaces the pods that may have started while a deploy had overwritten one of their `ConfigMap`s.
    fn follow_repairs(&mut self) {
        let known = parse_time(self.status.repaired_at.as_ref());
        let repairs = self.values.repairs.iter().filter(|repair| Some(repair.until) > known);
        let Some(latest) = repairs.clone().map(|repair| repair.until).max() else {
            return;
        };
        self.status.repaired_at = Some(latest.to_string());
        if self.reloads()
            && !self
                .values
                .config_maps
                .iter()
                .any(|name| self.workload.read_at_start.contains(name))
        {
            self.status.returning = true;
            return self.await_refresh();
        }
        // A pod is affected if it existed before the repair had reached its kubelet, and a container has started since
        // the overwrite began.
        let stale = self.uids_of(|pod| {
            let started_at = pod.started_at.unwrap_or(self.now).max(pod.created_at);
            repairs
                .clone()
                .any(|repair| pod.created_at.duration_since(repair.until) < REPORT_DELAY && started_at >= repair.from)
        });
        self.replace(stale);
    }

    /// Replaces the pods that refer to a copy which no stage tests, such as one that took an offer at the last moment.
    fn replace_former_canaries(&mut self) {
        let values = self.values;
        let is_rolling = self.status.annotation.is_some();
        let former = self.uids_of(|pod| match values.copied_for(pod) {
            _ if pod.is_in(&self.status.evicting) || pod.is_in(&self.status.outdated) => false,
            _ if is_rolling && pod.restart_annotation != self.status.annotation => false,
            None => false,
            Some(copied) if Some(copied) == values.canary.as_deref() => false,
            // No later change would restart it, so it returns to the shared `ConfigMap` now.
            Some(_) if self.reloads() => self.workload.replicas() > 1 && (self.spare_pods() > 0 || !pod.is_ready),
            Some(copied) => copied != values.all,
        });
        self.status.returning |= !former.is_empty() && values.exposure != Exposure::All;
        self.status.evicting.extend(former);
    }

    /// Begins to replace the `stale` pods, which have values that they should not have. It takes a new rolling restart
    /// if they are all the pods, or if one is running already.
    fn replace(&mut self, stale: Vec<String>) {
        self.status.returning |= !stale.is_empty();
        if !stale.is_empty() && (stale.len() >= self.workload.replicas() || self.status.annotation.is_some()) {
            self.restart_all();
        } else {
            self.status.evicting.extend(stale);
        }
    }

    /// Turns a rolling restart back, if ready pods still have the values that all should have again. Those pods stay.
    fn return_to_spared(&mut self) -> bool {
        let Some(spared) = self
            .status
            .spared
            .clone()
            .filter(|spared| spared.values == self.values.all)
        else {
            return false;
        };
        let stays = |pod: &Pod| is_spared(&spared, pod) && (pod.is_ready || pod.is_lost);
        if !self.workload.active_pods().any(stays) {
            return false;
        }
        // Restoring the spared pods' annotation makes Kubernetes replace every pod with another one. Only the remaining
        // pods need an eviction.
        let is_rolled_back = |pod: &Pod| self.can_roll() && pod.restart_annotation.as_ref() != Some(&spared.annotation);
        self.status.evicting = self.uids_of(|pod| !stays(pod) && !is_rolled_back(pod));
        self.status.annotation = self.can_roll().then_some(spared.annotation);
        self.status.outdated.clear();
        true
    }

    /// Begins a rolling restart. Its annotation is new even for the same values, because a pod from an earlier restart
    /// may have read other values in the meantime.
    fn restart_all(&mut self) {
        self.status.evicting.clear();
        self.status.refreshed_by = None;
        if self.can_roll() {
            let revision = self.observed.state.view.revision;
            let values = self.values.canary.as_ref().unwrap_or(&self.values.all);
            self.status.annotation = Some(format!("{revision}-{values}-{}", self.now.as_second()));
        } else {
            self.status.outdated = self.uids_of(|_| true);
        }
    }

    /// Notes the time by which the kubelet will have updated the mounted files, if there are any. Until then, the
    /// workload counts as restarting.
    fn await_refresh(&mut self) {
        let time = self
            .now
            .checked_add(REFRESH_DELAY)
            .ok()
            .filter(|_| self.values.is_mounted);
        self.status.refreshed_by = time.map(|time| time.to_string());
    }

    /// Falls back to a rolling restart, which ignores disruption budgets, for what must not wait.
    fn bypass_refusals(&mut self, is_refused: bool) {
        if !is_refused || self.status.evicting.is_empty() {
            self.status.refused_since = None;
            return;
        }
        let waited = elapsed_or_start(&mut self.status.refused_since, self.now);
        if waited > MAX_REFUSAL && self.is_pressing() && self.can_roll() {
            self.restart_all();
        }
    }
}
