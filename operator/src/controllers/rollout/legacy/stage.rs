//! The state machine of one rollout stage.
//!
//! ```text
//!  Idle ──due──▶ Active ──unbroken soak──▶ Passed ──end of the bake──▶ Idle
//!                  │                         │
//!                  └─────────failure─────────┴──▶ Restoring ──ready──▶ Idle
//! ```
//!
//! The state is not stored, but derived from the stage's content and whether it has a restart annotation to apply.

use std::ops::RangeInclusive;
use std::time::Duration;

use confman_api::ids::Period;
use confman_api::projection::Publication;
use confman_crds::{
    DeliveryState as State, GoodContent, ROLLOUT_OPT_IN_ANNOTATION, StageStatus, WorkloadKind, WorkloadRef,
    WorkloadStatus,
};
use confman_translate::rollout::Stage;
use confman_translate::text::short_digest;
use jiff::{SignedDuration, Timestamp};
use kube::ResourceExt as _;

use super::history::History;
use super::observed::Observed;
use super::undos;
use crate::controllers::rollout::model::facts::{
    Actions, Facts, Pod, PodState, Step, Workload, parse_time, to_duration,
};
use crate::controllers::rollout::plan::health::{self, ChangeScope, HealthSignal, RECOVERY_PERIOD};
use crate::controllers::rollout::plan::{blame, checks};
use crate::reason::Cause;
use crate::rollout_phase::saturating_i64;

/// After a revert, a stage waits for its checks to recover before it takes new content. It waits at most this long, or
/// for its deadline if that is longer. Seven minutes outlast the 5-minute rate windows that queries commonly use.
const MIN_COOL_DOWN_TIMEOUT: SignedDuration = SignedDuration::from_mins(7);

/// The content that a stage should get, and what the rollout as a whole allows the stage to do.
pub(super) struct StageTarget<'a> {
    /// Digest of the content that is being rolled out.
    pub(super) digest: &'a str,
    /// Log index of that content.
    pub(super) revision: i64,
    /// How many times stages were reverted from this content; makes each attempt's restart annotation unique.
    pub(super) retries: i32,
    pub(super) last_good: &'a GoodContent,
    /// Whether the stage may receive that content now.
    pub(super) is_due: bool,
    /// Upper limit on the soak, set while an undo is waiting for this stage to pass. Zero if the content has only
    /// undos.
    pub(super) max_soak: Option<Period>,
    /// The combined health of the preceding stages.
    pub(super) earlier_health: HealthSignal,
    /// Log indexes of changes that reach no pod, and so cannot be blamed.
    pub(super) unprojected_changes: &'a [i64],
    /// Why the stage's `ConfigMap` cannot be written, such as a name conflict.
    pub(super) write_failure: Option<Cause>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum StageState {
    /// The stage has the last good content, and no change is monitored.
    Idle,
    /// The stage's pods are being replaced with the new content, or are soaking.
    Active,
    /// The stage has passed its soak, and is monitored until the bake ends.
    Passed,
    /// The stage's pods are reverting to the last good content.
    Restoring,
    /// The stage has content whose rollout was abandoned, and is not due for the new content yet.
    Abandoned,
}

/// Returns the restart annotation for the content `digest`. It differs for each attempt, so that all pods are replaced
/// again: a pod from an earlier attempt may have reloaded other content since.
pub(super) fn restart_annotation(revision: i64, digest: &str, retries: i32) -> String {
    match retries {
        0 => format!("{revision}-{}", short_digest(digest)),
        retries => format!("{revision}-{}-{retries}", short_digest(digest)),
    }
}

/// Parses the log index from the restart annotation of `pod`.
fn pod_revision(pod: &Pod) -> Option<i64> {
    pod.restart_annotation.as_deref()?.split_once('-')?.0.parse().ok()
}

/// Clears the soak, check and pod history that was recorded for the stage's previous content.
pub(super) fn reset_monitoring(status: &mut StageStatus) {
    (status.soaking_since, status.blocked, status.checks) = (None, None, Vec::new());
    status.workloads.iter_mut().for_each(health::reset_pod_history);
}

/// Advances `status`, and returns the stage's health, which gates the timers of later stages and of the bake.
pub(super) fn plan(
    observed: &Observed<'_>,
    facts: &Facts,
    spec: &Stage,
    target: &StageTarget<'_>,
    status: &mut StageStatus,
    actions: &mut Actions,
) -> HealthSignal {
    let workloads = (0..spec.workloads.len()).map(|index| validate_workload(observed, facts, spec, index, target));
    let planner = StagePlanner {
        observed,
        facts,
        spec,
        target,
        workloads: workloads.collect(),
    };
    let statuses = spec.workloads.iter();
    status.workloads = statuses
        .map(|name| health::stored_or_new_status(&status.workloads, name))
        .collect();
    let signal = planner.advance(status, actions);
    let cause = status.failure.as_ref();
    let undos = undos::undo_steps(&mut status.pending_undos, cause, &observed.publications);
    actions.steps.extend(undos);
    signal
}

/// Returns the stage's workload at `index`, or a message that says why it cannot be restarted and how to fix that.
fn validate_workload<'a>(
    observed: &Observed<'_>,
    facts: &'a Facts,
    spec: &Stage,
    index: usize,
    target: &StageTarget<'_>,
) -> Result<&'a Workload, String> {
    let (name, owner, own_config_map) = (&spec.workloads[index], observed.owner.name_any(), &spec.config_map);
    let invalid = |why: &str| Err(format!("{}.workloads[{index}]: {why}", spec.field));
    if let Some(Cause { message, .. }) = &target.write_failure {
        return Err(format!("{}.configMapName: {message}", spec.field));
    }
    let workload = match facts.workloads.get(name) {
        Some(Ok(workload)) => workload,
        Some(Err(why)) => return invalid(why),
        None if facts.workloads.is_empty() => return Ok(&health::NOT_INSTALLED_WORKLOAD),
        None => return invalid(&format!("there is no {name}. Create it, or remove it from the stage")),
    };
    if workload.opted_in_to.as_ref() != Some(&owner) {
        return invalid(&format!(
            "{name} has not opted in. Add the annotation {ROLLOUT_OPT_IN_ANNOTATION}: {owner} to the metadata of its manifest"
        ));
    }
    let mut others = observed.stages.iter().filter(|it| it.config_map != *own_config_map);
    if let Some(other) = others.find(|other| workload.config_maps.contains(&other.config_map)) {
        let (used, stage) = (&other.config_map, &other.name);
        return invalid(&format!(
            "{name} uses ConfigMap {used} of stage {stage}. Use {own_config_map} in its pod template instead"
        ));
    }
    if !workload.config_maps.contains(own_config_map) {
        return invalid(&format!(
            "{name} does not use ConfigMap {own_config_map}. Add it to envFrom, env or volumes of its pod template, or name it in \
             spec.rollout if it reads over HTTP"
        ));
    }
    Ok(workload)
}

struct StagePlanner<'a> {
    observed: &'a Observed<'a>,
    facts: &'a Facts,
    spec: &'a Stage,
    target: &'a StageTarget<'a>,
    /// Each workload, or why it cannot be restarted, in the same order as in the spec and the status.
    workloads: Vec<Result<&'a Workload, String>>,
}

impl StagePlanner<'_> {
    fn advance(&self, status: &mut StageStatus, actions: &mut Actions) -> HealthSignal {
        if self.target.is_due && status.digest != self.target.digest && !self.is_cooling_down(status, actions) {
            self.activate(status);
        }
        if status.digest == self.target.digest {
            status.revision = self.target.revision;
        }
        let state = self.current_state(status);
        let is_rollout_over = self.target.digest == self.target.last_good.digest;
        if is_rollout_over || state != StageState::Idle {
            for (name, workload) in self.spec.workloads.iter().zip(&self.workloads) {
                if let Ok(workload) = workload {
                    actions.request_pods(name, workload);
                }
            }
        }
        match state {
            StageState::Idle => self.set_idle_status(status),
            StageState::Abandoned => self.monitor_abandoned(status, actions),
            StageState::Restoring => self.advance_restore(status, actions),
            StageState::Active => return self.advance_active(status, actions),
            StageState::Passed => return self.monitor_passed(status, actions),
        }
        HealthSignal::Healthy
    }

    fn current_state(&self, status: &StageStatus) -> StageState {
        let has_last_good_content = status.digest == self.target.last_good.digest;
        let has_target_content = status.digest == self.target.digest;
        match status.restart {
            Some(_) if has_last_good_content => StageState::Restoring,
            Some(_) if has_target_content => StageState::Active,
            None if has_last_good_content => StageState::Idle,
            None if has_target_content => StageState::Passed,
            Some(_) | None => StageState::Abandoned,
        }
    }

    fn usable_workloads(&self) -> impl Iterator<Item = &Workload> {
        self.workloads.iter().flatten().copied()
    }

    /// Returns the publications between the last good content and the target content.
    fn history(&self) -> History<'_> {
        let (after, up_to) = (self.target.last_good.revision, self.target.revision);
        History::between(&self.observed.publications, after, up_to)
    }

    /// Whether the stage was reverted recently and its checks are still breached. New content must wait then, because a
    /// check that is already failing could not blame the next change.
    fn is_cooling_down(&self, status: &StageStatus, actions: &mut Actions) -> bool {
        let since = parse_time(status.restored_at.as_ref()).map(|at| self.facts.now.duration_since(at));
        since.is_some_and(|since| since < to_duration(self.spec.deadline).max(MIN_COOL_DOWN_TIMEOUT))
            && !self.is_pure_undo()
            && !self.history().changes().any(|change| change.is_activation)
            && checks::is_baseline_failing(&self.spec.checks, self.facts, actions)
    }

    /// Assigns the target content to the stage, which starts its restart and soak.
    fn activate(&self, status: &mut StageStatus) {
        let (history, target) = (self.history(), self.target);
        let is_from_previous_attempt = |found: &Publication| saturating_i64(found.index) <= status.revision;
        let is_undone =
            history.iter().any(is_from_previous_attempt) && !history.changes().any(is_from_previous_attempt);
        // If an attempt was interrupted, a workload still counts as healthy before the change as long as that attempt
        // was undone or crashed no pod.
        let keeps_baseline = |workload: &&Workload| {
            let mut crashing = workload.pods().iter().filter(|pod| pod.state == PodState::Crashing);
            if status.digest == target.last_good.digest {
                !crashing.any(|pod| pod.restart_annotation == status.restart)
            } else {
                is_undone || crashing.next().is_none()
            }
        };
        let baselines = self
            .workloads
            .iter()
            .map(|workload| workload.as_ref().is_ok_and(keeps_baseline));
        let baselines: Vec<_> = baselines.collect();
        for (workload, keeps_baseline) in status.workloads.iter_mut().zip(baselines) {
            workload.was_healthy &= status.restart.is_some() && keeps_baseline;
        }
        target.digest.clone_into(&mut status.digest);
        status.restart = Some(restart_annotation(target.revision, target.digest, target.retries));
        (status.started_at, status.untested) = (Some(self.facts.now.to_string()), false);
        status.restored_at = None;
        reset_monitoring(status);
    }

    fn set_idle_status(&self, status: &mut StageStatus) {
        (status.delivered_revision, status.started_at) = (status.revision, None);
        (status.soaking_since, status.blocked, status.checks) = (None, None, Vec::new());
        for (workload_status, workload) in status.workloads.iter_mut().zip(&self.workloads) {
            set_idle_status(workload_status, workload.as_ref().copied());
        }
        status.untested &= !self.usable_workloads().flat_map(Workload::pods).any(|pod| pod.is_ready);
        if self.facts.workloads.is_empty() {
            status.untested = true;
            for workload_status in status.workloads.iter_mut().filter(|it| it.state == State::Delivered) {
                workload_status.message = Some("it does not exist yet, so no pod has tested the change".to_owned());
            }
        }
    }

    /// Monitors a stage that still has the content of an abandoned rollout. A crash loop here is not blamed on the new
    /// change; it only reverts this stage.
    fn monitor_abandoned(&self, status: &mut StageStatus, actions: &mut Actions) {
        reset_monitoring(status);
        actions.requeue_within(health::SOAK_POLL_INTERVAL);
        for (workload_status, workload) in status.workloads.iter_mut().zip(&self.workloads) {
            let has_crashed = workload.as_ref().is_ok_and(|workload| {
                let mut pods = workload.pods().iter();
                health::find_other_cause(workload_status, workload).is_none()
                    && pods.any(|pod| pod.state == PodState::Crashing)
            });
            if has_crashed {
                workload_status.state = State::Failed;
            } else if workload_status.state == State::Failed {
                workload_status.state = State::RollingOut;
            }
        }
    }

    fn advance_active(&self, status: &mut StageStatus, actions: &mut Actions) -> HealthSignal {
        for (workload_status, workload) in status.workloads.iter_mut().zip(&self.workloads) {
            if let Ok(workload) = workload
                && workload.restart_annotation != status.restart
            {
                record_baseline(workload_status, workload, self.facts.now);
            }
        }
        let mut signal = self.assess_health(status, actions);
        let soak = match (&status.failure, self.target.max_soak) {
            (Some(_), _) => self.soak_period().max(RECOVERY_PERIOD),
            (None, _) if self.has_no_pods() && !self.has_checks_without_pods() => Period::ZERO,
            (None, Some(max)) => self.soak_period().min(max),
            (None, None) => self.soak_period(),
        };
        if !self.is_pure_undo() {
            signal = signal.max(self.target.earlier_health);
        }
        let has_soaked = signal.advance_timer(soak, &mut status.soaking_since, self.facts.now, actions);
        if has_soaked && status.pending_undos.is_empty() {
            (status.restart, status.soaking_since) = (None, None);
            (status.failure, status.change_blamed) = (None, false);
            (status.delivered_revision, status.untested) = (status.revision, self.has_no_pods());
            mark_delivered(status);
        }
        signal
    }

    fn monitor_passed(&self, status: &mut StageStatus, actions: &mut Actions) -> HealthSignal {
        status.delivered_revision = status.revision;
        for (workload_status, workload) in status.workloads.iter_mut().zip(&self.workloads) {
            // A workload that was added after the stage passed has no recorded baseline (its health and template
            // digest) yet.
            if let (Ok(workload), None) = (workload, &workload_status.template) {
                record_baseline(workload_status, workload, self.facts.now);
            }
        }
        let signal = self.assess_health(status, actions);
        mark_delivered(status);
        if status.failure.is_none() {
            return signal;
        }
        let has_recovered = signal.advance_timer(RECOVERY_PERIOD, &mut status.soaking_since, self.facts.now, actions);
        if has_recovered && status.pending_undos.is_empty() {
            (status.failure, status.change_blamed, status.soaking_since) = (None, false, None);
        }
        HealthSignal::Unhealthy
    }

    /// Waits for the revert to finish. A failure that was not blamed on the change is cleared, which retries the stage,
    /// once the workloads have soaked with the last good content or have a new pod template.
    fn advance_restore(&self, status: &mut StageStatus, actions: &mut Actions) {
        let (signal, _) = self.assess_pods(status, false, actions);
        let will_retry = status.failure.is_some() && !status.change_blamed;
        let soak = if will_retry {
            self.soak_period().max(RECOVERY_PERIOD)
        } else {
            Period::ZERO
        };
        let mut pairs = status.workloads.iter().zip(&self.workloads);
        let has_new_template = pairs.any(|(workload_status, found)| {
            found
                .as_ref()
                .is_ok_and(|it| workload_status.template.as_ref() != Some(&it.template_digest))
        });
        let is_restored = signal.advance_timer(soak, &mut status.soaking_since, self.facts.now, actions);
        if will_retry && (is_restored || has_new_template) {
            status.failure = None;
            actions.requeue_within(Duration::ZERO);
        }
        if is_restored {
            status.restart = None;
            self.set_idle_status(status);
        }
    }

    /// Whether the content only reverts changes, in which case soak and checks are skipped.
    fn is_pure_undo(&self) -> bool {
        self.target.max_soak == Some(Period::ZERO)
    }

    fn has_no_pods(&self) -> bool {
        self.usable_workloads().all(|workload| workload.desired == 0)
    }

    /// Whether the stage's workloads are scaled to zero and it has checks. Another controller, such as Argo Rollouts, may
    /// run their pods, so the checks must still pass.
    fn has_checks_without_pods(&self) -> bool {
        self.has_no_pods() && !self.facts.workloads.is_empty() && !self.spec.checks.is_empty()
    }

    /// Returns the stage's soak. A default soak is extended to the time that the slowest liveness probe needs to kill a
    /// hung container twice.
    fn soak_period(&self) -> Period {
        let probes = self
            .usable_workloads()
            .map(|workload| Period::from_secs(workload.min_default_soak_seconds));
        let probes = probes.filter(|_| self.spec.has_default_soak);
        probes.fold(self.spec.soak, Period::max)
    }

    /// Assesses the stage's pods and checks, records any failure, and returns the combined signal.
    fn assess_health(&self, status: &mut StageStatus, actions: &mut Actions) -> HealthSignal {
        let (mut signal, has_ready_pod) = self.assess_pods(status, true, actions);
        let has_soaking_workload = status.workloads.iter().any(|it| it.ready_pods.is_some());
        let has_begun = has_soaking_workload || !status.checks.is_empty();
        let mut failed_check = None;
        status.blocked = None;
        if ((has_begun && has_ready_pod) || self.has_checks_without_pods()) && !self.is_pure_undo() {
            let started = parse_time(status.started_at.as_ref()).unwrap_or(self.facts.now);
            status.started_at = Some(started.to_string());
            let (rules, deadline) = (&self.spec.checks, self.spec.deadline);
            let outcome = checks::assess_checks(
                &mut status.checks,
                (rules, rules),
                started,
                deadline,
                self.facts,
                actions,
            );
            (signal, failed_check, status.blocked) = (signal.max(outcome.signal), outcome.failure, outcome.blocked);
        }
        if let Some(failure) = blame::find_failure(&status.workloads, &self.workloads, failed_check) {
            self.record_failure(status, &failure);
        }
        signal
    }

    /// Plans the workloads' restarts and assesses their pods. Returns the health signal, and whether any pod with the
    /// stage's content is ready. `is_new_content` is false while reverting to the last good content.
    fn assess_pods(
        &self,
        status: &mut StageStatus,
        is_new_content: bool,
        actions: &mut Actions,
    ) -> (HealthSignal, bool) {
        let (last_good_revision, started) = (self.target.last_good.revision, parse_time(status.started_at.as_ref()));
        // An old pod whose container restarted has run the change, because the kubelet re-reads the `ConfigMap` at
        // every container start. Pods of abandoned attempts are excluded: they may still have their own content
        // mounted.
        let has_reloaded = |pod: &Pod| {
            let exit = pod.last_exit.as_ref();
            let has_restarted = exit.zip(started).is_some_and(|(exit, at)| exit.started_at > at);
            is_new_content && has_restarted && pod_revision(pod).is_none_or(|revision| revision <= last_good_revision)
        };
        let is_installed = !self.facts.workloads.is_empty();
        let scope = ChangeScope {
            restart_annotation: status.restart.as_deref().filter(|_| is_installed),
            has_reloaded: &has_reloaded,
            deadline: self.spec.deadline,
            now: self.facts.now,
        };

        let unfinished_revisions = last_good_revision.saturating_add(1)..=self.target.revision;
        let mut signal = HealthSignal::Healthy;
        let named_workloads = self.spec.workloads.iter().zip(&self.workloads);
        for ((name, workload), workload_status) in named_workloads.zip(&mut status.workloads) {
            let assessed = health::assess_workload(workload_status, workload.as_ref().copied(), &scope, actions);
            signal = signal.max(assessed);

            let found = workload.as_ref().ok().zip(scope.restart_annotation);
            let step =
                found.and_then(|(workload, restart)| restart_step(name, workload, restart, &unfinished_revisions));
            // A denied restart is retried, and the denial stays in the status until no restart step is left.
            let denial = workload_status.denial.take().filter(|_| step.is_some());
            health::record_denial(workload_status, denial);
            actions.steps.extend(step);
        }

        let mut pods = self
            .usable_workloads()
            .flat_map(|workload| scope.pods_with_change(workload));
        (signal, pods.any(|pod| pod.state == PodState::Ready))
    }

    /// Records `failure` and the requests to undo for it. An existing failure is replaced only if it was not blamed on
    /// the change and the new one is.
    fn record_failure(&self, status: &mut StageStatus, failure: &blame::HealthFailure) {
        if status.change_blamed || (status.failure.is_some() && failure.other_cause.is_some()) {
            return;
        }
        let history = self.history();
        let earlier_failed_revision = status.failed_revision.filter(|at| *at < self.target.revision);
        let has_failed_before = earlier_failed_revision.is_some_and(|at| {
            // The earlier failure still applies unless its changes were undone. Content can also change without a
            // publication, as when a parent makes a key final, and no undo reverts that.
            let failed = History::between(&self.observed.publications, self.target.last_good.revision, at);
            failed.changes().next().is_none()
                || history
                    .changes()
                    .any(|publication| saturating_i64(publication.index) <= at)
        });
        let skip_reason = has_failed_before.then_some(blame::EARLIER_FAILURE_MESSAGE);
        let suspects = history.changes();
        let suspects = suspects.filter(|publication| {
            !self
                .target
                .unprojected_changes
                .contains(&saturating_i64(publication.index))
        });
        let cause = format!("stage {} failed: {}", status.name, failure.message);
        let own_path = &self.observed.owner.spec.path;
        let (message, undos) = undos::select_undos(cause, failure.other_cause.or(skip_reason), suspects, own_path);
        (status.failure, status.pending_undos) = (Some(message), undos);
        (status.change_blamed, status.failed_pods) = (failure.other_cause.is_none(), failure.is_of_pods);
        if status.change_blamed && !has_failed_before {
            status.failed_revision = Some(self.target.revision);
        }
    }
}

/// Records a workload's health and template digest before its restart, as the baseline for assigning blame. An existing
/// healthy baseline is kept unless the workload was blocked or its template changed: the restart closely follows the
/// `ConfigMap` write, so a pod that turns unhealthy in between may already have the change.
fn record_baseline(workload_status: &mut WorkloadStatus, workload: &Workload, now: Timestamp) {
    let is_unchanged =
        workload_status.state != State::Waiting && workload_status.template.as_ref() == Some(&workload.template_digest);
    workload_status.was_healthy = (workload_status.was_healthy && is_unchanged) || health::is_healthy(workload, now);
    workload_status.was_updating = !workload_status.was_healthy && !health::is_fully_updated(workload);
    workload_status.was_down = !workload_status.was_healthy && health::is_down(workload);
    workload_status.template = Some(workload.template_digest.clone());
}

fn mark_delivered(status: &mut StageStatus) {
    for workload_status in status.workloads.iter_mut().filter(|it| it.state == State::Soaking) {
        workload_status.state = State::Delivered;
    }
}

/// Returns the next write for restarting a workload: setting the restart annotation, or deleting a stuck `StatefulSet`
/// pod. `unfinished_revisions` are the log indexes whose rollout has not finished.
fn restart_step(
    name: &WorkloadRef,
    workload: &Workload,
    restart: &str,
    unfinished_revisions: &RangeInclusive<i64>,
) -> Option<Step> {
    if workload.restart_annotation.as_deref() != Some(restart) {
        return Some(Step::Restart {
            workload: name.clone(),
            uid: workload.uid.clone(),
            restart_annotation: restart.to_owned(),
        });
    }
    // Until the `StatefulSet` controller has observed the new template, it would recreate the pod unchanged.
    if name.kind != WorkloadKind::StatefulSet || !workload.is_generation_observed || workload.update_blocker.is_some() {
        return None;
    }
    let stuck = workload.pods().iter().find(|pod| {
        let is_abandoned = pod_revision(pod).is_some_and(|at| unfinished_revisions.contains(&at));
        !pod.is_ready
            && pod.state != PodState::Terminating
            && is_abandoned
            && pod.restart_annotation.as_deref() != Some(restart)
    })?;
    Some(Step::DeletePod {
        workload: name.clone(),
        name: stuck.name.clone(),
        uid: stuck.uid.clone(),
    })
}

/// Like [`health::set_resting_status`], and forgets the baseline.
pub(super) fn set_idle_status(status: &mut WorkloadStatus, workload: Result<&Workload, &String>) {
    health::set_resting_status(status, workload);
    status.template = None;
    status.was_healthy = false;
    status.was_down = false;
    status.was_updating = false;
}
