//! The state machine of `spec.watch`, which monitors applications that read over HTTP.
//!
//! Such applications see a publish immediately, so changes cannot be queued, and each change bakes from the time of its
//! own publish. A failure is blamed on the "suspects": the changes since the workloads were last healthy for a full
//! `DEFAULT_SOAK`.

use confman_api::projection::Publication;
use confman_api::rollout_settings::DEFAULT_SOAK;
use confman_crds::{DeliveryState as State, WatchProgress, WorkloadStatus};
use confman_translate::rollout::WatchSettings;
use jiff::{SignedDuration, Timestamp};

use super::history::{History, record_indexes};
use super::{stage, undos};
use crate::controllers::rollout::model::facts::STALLED_POLL_INTERVAL;
use crate::controllers::rollout::model::facts::{Actions, Facts, PodState, Workload, parse_time, to_duration};
use crate::controllers::rollout::plan::health::{self, ChangeScope, HealthSignal, RECOVERY_PERIOD};
use crate::controllers::rollout::plan::{blame, checks};
use crate::rollout_phase::saturating_i64;

/// If a publish is noticed later than this, the pod templates from the last poll before it serve as the baseline.
const MAX_BASELINE_DELAY: SignedDuration = SignedDuration::from_secs(15);

/// The input of the watch planner.
pub(super) struct Observed<'a> {
    pub(super) path: &'a str,
    pub(super) settings: &'a WatchSettings,
    pub(super) stored_progress: WatchProgress,
    /// The publications after `stored_progress.delivered_revision`, including inherited ones.
    pub(super) publications: Vec<Publication>,
}

pub(super) fn initial_progress(cluster_id: &str, revision: i64) -> WatchProgress {
    WatchProgress {
        cluster_id: cluster_id.to_owned(),
        first_revision: revision,
        revision,
        delivered_revision: revision,
        suspects_after: revision,
        ..WatchProgress::default()
    }
}

pub(super) fn plan(observed: &Observed<'_>, facts: &Facts) -> (WatchProgress, Actions) {
    let (mut progress, mut actions) = (observed.stored_progress.clone(), Actions::default());
    let names = &observed.settings.workloads;
    progress.workloads = names
        .iter()
        .map(|name| health::stored_or_new_status(&progress.workloads, name))
        .collect();
    let mut workloads = Vec::new();
    for (index, name) in names.iter().enumerate() {
        workloads.push(match facts.workloads.get(name) {
            Some(Ok(workload)) => {
                actions.request_pods(name, workload);
                Ok(workload)
            }
            Some(Err(why)) => Err(format!("spec.watch.workloads[{index}]: {why}")),
            None if facts.workloads.is_empty() => Ok(&*health::NOT_INSTALLED_WORKLOAD),
            None => Err(format!(
                "spec.watch.workloads[{index}]: there is no {name}. Create it, or remove it from the watch"
            )),
        });
    }
    let planner = WatchPlanner {
        observed,
        facts,
        workloads,
    };
    if progress.pending_undos.is_empty() {
        planner.track_new_publications(&mut progress);
        planner.advance_bake(&mut progress, &mut actions);
    }
    let cause = progress.failure.as_ref();
    let undos = undos::undo_steps(&mut progress.pending_undos, cause, &observed.publications);
    actions.steps.extend(undos);
    if progress.workloads.iter().any(|it| it.state == State::Waiting) {
        actions.requeue_within(STALLED_POLL_INTERVAL);
    }
    (progress, actions)
}

struct WatchPlanner<'a> {
    observed: &'a Observed<'a>,
    facts: &'a Facts,
    /// Each workload, or why it cannot be watched, in the same order as in the spec and the status.
    workloads: Vec<Result<&'a Workload, String>>,
}

impl WatchPlanner<'_> {
    /// Returns the publications that have not finished their bake.
    fn baking_publications(&self, progress: &WatchProgress) -> History<'_> {
        let (after, up_to) = (progress.delivered_revision, progress.revision);
        History::between(&self.observed.publications, after, up_to)
    }

    fn published_at(&self, publication: &Publication) -> Timestamp {
        let millis = publication.time.map(confman_api::ids::Timestamp::as_millis);
        let time = millis.and_then(|millis| Timestamp::from_millisecond(millis).ok());
        time.unwrap_or(self.facts.now).min(self.facts.now)
    }

    /// Starts monitoring new publications. They join the current suspects; but if those have already proved healthy or
    /// have failed, the new publications start a new group with a new baseline.
    fn track_new_publications(&self, progress: &mut WatchProgress) {
        let newer = History::between(&self.observed.publications, progress.revision, i64::MAX);
        let (Some(first), Some(last)) = (newer.iter().next(), newer.iter().next_back()) else {
            return;
        };
        let published = self.published_at(first);
        let baking = self.baking_publications(progress);
        let mut suspects = baking
            .changes()
            .filter(|it| saturating_i64(it.index) > progress.suspects_after);
        let is_unproven = |suspect: &Publication| {
            let since = parse_time(progress.healthy_since.as_ref()).map(|since| since.max(self.published_at(suspect)));
            since.is_none_or(|since| published.duration_since(since) < to_duration(DEFAULT_SOAK))
        };
        if progress.failure.is_some() || !suspects.next_back().is_some_and(is_unproven) {
            (progress.suspects_after, progress.started_at) = (progress.revision, Some(published.to_string()));
            (progress.failure, progress.change_blamed, progress.checks) = (None, false, Vec::new());
            for (workload_status, workload) in progress.workloads.iter_mut().zip(&self.workloads) {
                self.record_baseline(workload_status, workload.as_ref().ok().copied(), published);
            }
        }
        (progress.revision, progress.undone) = (saturating_i64(last.index), last.is_undo);
        let baking = self.baking_publications(progress);
        record_indexes(&mut progress.replaced, baking.changes().filter(|it| it.is_replaced));
    }

    /// Records a workload's health at the time of a publish, reconstructed from its pods' timestamps.
    fn record_baseline(&self, workload_status: &mut WorkloadStatus, workload: Option<&Workload>, published: Timestamp) {
        let Some(workload) = workload else {
            return (workload_status.was_healthy, workload_status.template) = (false, None);
        };
        let had_crashed = workload_status.crash_loop.is_some() || workload_status.state == State::Failed;
        // Compare whole seconds, the resolution of pod timestamps.
        let was_failing = workload.pods().iter().any(|pod| {
            let is_older = pod.changed_at.as_second() < published.as_second();
            let is_failing = pod.state == PodState::LostReadiness || health::is_failing(pod, published);
            (is_older && is_failing) || (had_crashed && pod.state == PodState::Crashing)
        });
        // Do not require a fully updated workload if it was healthy with this template: a rollout or Stakater Reloader
        // may already be restarting it for this same publish.
        let was_settled =
            workload_status.was_healthy && workload_status.template.as_ref() == Some(&workload.template_digest);
        workload_status.was_healthy = (was_settled || health::is_fully_updated(workload)) && !was_failing;
        workload_status.was_updating = !workload_status.was_healthy && !was_failing;
        if workload_status.template.is_none() || self.facts.now.duration_since(published) < MAX_BASELINE_DELAY {
            workload_status.template = Some(workload.template_digest.clone());
        }
        (workload_status.interruptions, workload_status.crash_loop) = (0, None);
    }

    fn advance_bake(&self, progress: &mut WatchProgress, actions: &mut Actions) {
        if self.baking_publications(progress).changes().next().is_some() {
            let signal = self.assess_health(progress, actions);
            self.mark_baked_changes(progress, signal, actions);
        }
        if self.baking_publications(progress).changes().next().is_none() {
            self.set_idle_status(progress);
        }
    }

    fn set_idle_status(&self, progress: &mut WatchProgress) {
        (progress.delivered_revision, progress.suspects_after) = (progress.revision, progress.revision);
        (progress.failure, progress.change_blamed, progress.blocked) = (None, false, None);
        (progress.started_at, progress.healthy_since, progress.checks) = (None, None, Vec::new());
        for (workload_status, workload) in progress.workloads.iter_mut().zip(&self.workloads) {
            stage::set_idle_status(workload_status, workload.as_ref().copied());
            workload_status.was_healthy = workload.as_ref().is_ok_and(|it| health::is_fully_updated(it));
            workload_status.template = workload.as_ref().ok().map(|workload| workload.template_digest.clone());
        }
    }

    /// Whether the watch lists workloads and all are scaled to zero, so that no pod could read a change. With checks,
    /// that holds only if none exists yet: another controller, such as Argo Rollouts, may run their pods.
    fn has_no_readers(&self) -> bool {
        let is_empty = |workload: &Result<&Workload, String>| workload.as_ref().is_ok_and(|it| it.desired == 0);
        let needs_checks = !self.observed.settings.checks.is_empty() && !self.facts.workloads.is_empty();
        !self.workloads.is_empty() && self.workloads.iter().all(is_empty) && !needs_checks
    }

    fn assess_health(&self, progress: &mut WatchProgress, actions: &mut Actions) -> HealthSignal {
        let (settings, now) = (self.observed.settings, self.facts.now);
        let scope = ChangeScope {
            restart_annotation: None,
            has_reloaded: &|_| false,
            deadline: settings.deadline,
            now,
        };
        let mut signal = HealthSignal::Healthy;
        for (workload_status, workload) in progress.workloads.iter_mut().zip(&self.workloads) {
            let assessed = health::assess_workload(workload_status, workload.as_ref().copied(), &scope, actions);
            signal = signal.max(assessed);
        }

        let mut pods = self.workloads.iter().flatten().flat_map(|workload| workload.pods());
        let has_reader = pods.any(|pod| !matches!(pod.state, PodState::Waiting | PodState::Terminating));
        let mut failed_check = None;
        progress.blocked = None;
        let is_scaled_down = self.workloads.iter().flatten().all(|workload| workload.desired == 0);
        if has_reader || (is_scaled_down && !self.has_no_readers()) {
            let started = parse_time(progress.started_at.as_ref()).unwrap_or(now);
            let (rules, deadline) = (&settings.checks, settings.deadline);
            let outcome = checks::assess_checks(
                &mut progress.checks,
                (rules, rules),
                started,
                deadline,
                self.facts,
                actions,
            );
            (signal, failed_check, progress.blocked) = (signal.max(outcome.signal), outcome.failure, outcome.blocked);
        }

        let failure = blame::find_failure(&progress.workloads, &self.workloads, failed_check);
        let is_new = |it: &blame::HealthFailure| progress.failure.is_none() || it.other_cause.is_none();
        if let Some(failure) = failure.filter(|it| !progress.change_blamed && is_new(it)) {
            let baking = self.baking_publications(progress);
            let (suspects, earlier): (Vec<_>, Vec<_>) = baking
                .changes()
                .partition(|it| saturating_i64(it.index) > progress.suspects_after);
            let has_failed = |it: &&Publication| !it.is_replaced && progress.failed.contains(&saturating_i64(it.index));

            let skip_reason = failure
                .other_cause
                .or(earlier.iter().any(has_failed).then_some(blame::EARLIER_FAILURE_MESSAGE));
            let cause = format!("watch failed: {}", failure.message);
            let (message, undos) =
                undos::select_undos(cause, skip_reason, suspects.iter().copied(), self.observed.path);
            let blamed = suspects.into_iter().filter(|_| skip_reason.is_none());
            record_indexes(&mut progress.failed, blamed);

            (progress.failure, progress.pending_undos) = (Some(message), undos);
            (progress.change_blamed, progress.failed_pods) = (failure.other_cause.is_none(), failure.is_of_pods);
        }

        signal
    }

    /// Marks each change as delivered once all workloads and checks have been healthy for the bake time since its
    /// publish.
    fn mark_baked_changes(&self, progress: &mut WatchProgress, signal: HealthSignal, actions: &mut Actions) {
        let now = self.facts.now;
        let is_steady = signal.advance_timer(RECOVERY_PERIOD, &mut progress.healthy_since, now, actions);
        if is_steady {
            (progress.failure, progress.change_blamed) = (None, false);
        }
        let since = parse_time(progress.healthy_since.as_ref());
        let Some(since) = since.filter(|_| signal == HealthSignal::Healthy && progress.failure.is_none()) else {
            return;
        };
        for publication in self.baking_publications(progress).iter() {
            let remaining = to_duration(self.observed.settings.bake)
                - now.duration_since(since.max(self.published_at(publication)));
            if remaining.is_positive() && !self.has_no_readers() {
                return actions.requeue_within(remaining.unsigned_abs());
            }
            progress.delivered_revision = saturating_i64(publication.index);
        }
    }
}
