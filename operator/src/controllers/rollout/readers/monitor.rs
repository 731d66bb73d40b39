//! Monitors the running stage or bake of a rollout to HTTP readers, and decides whether it passes or fails.

use std::time::Duration;

use confman_api::ids::{NamespacePath, Period};
use confman_api::principal::PrincipalKind;
use confman_api::publish_request::Terms;
use confman_api::rollout::{AttemptView, RolloutReaderView, RolloutStep};
use confman_api::safeguards::{DEFAULT_BAKE, DEFAULT_HEALTH_DEADLINE, DEFAULT_SOAK};
use confman_crds::{DeliveryState, ReaderProgress, WatchProgress};

use super::pods::{Exposure, Members, UNKNOWN_POD_HINT, is_listed, short_uid};
use super::{Canary, activation, source};
use crate::controllers::rollout::blame::{self, HealthFailure};
use crate::controllers::rollout::checks;
use crate::controllers::rollout::facts::{Actions, Pod, PodState, Step, Workload, elapsed_or_start, parse_time};
use crate::controllers::rollout::health::{self, ChangeScope, HealthSignal};
use crate::rollout_phase::saturating_i64;
use crate::runtime::conditions::DeliveryReason;

const FETCH_POLL_INTERVAL: Duration = Duration::from_secs(2);
const MAX_NAMED_READERS: usize = 3;

/// The state of the timer of a stage or bake.
#[derive(Default)]
pub(super) struct Soak {
    pub(super) ends_at: Option<confman_api::ids::Timestamp>,
    pub(super) is_over: bool,
}

struct Monitor<'m, 'a> {
    members: &'m Members<'a>,
    attempt: &'m AttemptView,
    /// Position of the stage; past the last one during the bake.
    position: usize,
    progress: &'m mut WatchProgress,
    own: &'m mut ReaderProgress,
    actions: &'m mut Actions,
    /// The selected pods and subjects that have not fetched the changes.
    unfetched: Vec<String>,
}

pub(super) fn monitor(
    members: &Members<'_>,
    attempt: &AttemptView,
    (progress, own): (&mut WatchProgress, &mut ReaderProgress),
    actions: &mut Actions,
) -> Soak {
    actions.requeue_within(health::SOAK_POLL_INTERVAL);
    // The stage is unknown only until the status has the settings that the nodes have.
    let Some(position) = members.observed.rules.position(attempt.stage.as_deref()) else {
        return Soak::default();
    };
    let mut monitor = Monitor {
        members,
        attempt,
        position,
        progress,
        own,
        actions,
        unfetched: Vec::new(),
    };
    monitor.record_fetches();
    let (mut pod_signal, judged) = monitor.assess_pods();
    let (canary_signal, canary_failure) = monitor.assess_canaries();
    let is_activation = activation::runs_alone(&members.observed.state.view, attempt);
    // A metric cannot tell an activation from the outage that it is meant to end.
    let (check_signal, failed_check) = if is_activation {
        (HealthSignal::Healthy, None)
    } else {
        monitor.assess_checks()
    };
    let judged: Vec<_> = judged.iter().map(|it| it.as_ref().map_err(Clone::clone)).collect();
    let failure = blame::find_failure(&monitor.progress.workloads, &judged, failed_check);
    let counts = |failure: &HealthFailure| !is_activation || (failure.is_of_pods && failure.other_cause.is_none());
    if failure.as_ref().is_some_and(|failure| !counts(failure)) {
        pod_signal = HealthSignal::Healthy;
    }
    if let Some(failure) = failure.into_iter().chain(canary_failure).find(counts)
        && monitor.fail(&failure)
    {
        return Soak::default();
    }
    let readers_signal = monitor.update_selection().max(monitor.assess_fetches());
    monitor.advance(pod_signal.max(canary_signal).max(check_signal).max(readers_signal))
}

impl Monitor<'_, '_> {
    fn name(&self) -> String {
        let stage = self.attempt.stage.as_ref();
        stage.map_or_else(|| "bake".to_owned(), |name| format!("stage {name}"))
    }

    /// The shortest deadline of the stages so far.
    fn deadline(&self) -> Period {
        let stages = self.members.observed.rules.stages.iter().take(self.position + 1);
        let deadlines = stages.map(|stage| stage.health.deadline.unwrap_or(DEFAULT_HEALTH_DEADLINE));
        deadlines.min().unwrap_or(DEFAULT_HEALTH_DEADLINE)
    }

    fn is_selected(&self, pod: &Pod) -> bool {
        self.attempt.pods.iter().any(|it| it.uid == pod.uid)
    }

    /// Adds to the status who has fetched the changes. The nodes forget that when they restart.
    fn record_fetches(&mut self) {
        let (members, mut fetched) = (self.members, Vec::new());
        for (name, workload) in &members.workloads {
            let exposure = members.exposure(name, self.attempt, self.position);
            let Some(workload) = workload.as_ref().ok().filter(|_| members.is_selected_by_pod(name)) else {
                continue;
            };
            let attempt = self.attempt;
            let has_change = |pod: &&Pod| exposure == Exposure::All || attempt.pods.iter().any(|it| it.uid == pod.uid);
            for pod in workload.pods().iter().filter(has_change) {
                if is_listed(&self.own.fetched, pod) || members.reads_of(pod).any(|it| it.has_changes) {
                    fetched.push(short_uid(pod).to_owned());
                } else if pod.state != PodState::Terminating && !is_listed(&self.own.excluded, pod) {
                    self.unfetched.push(format!("pod {}", pod.name));
                }
            }
        }
        let stage = members.observed.rules.stages.get(self.position);
        for subject in stage.iter().flat_map(|stage| &stage.readers) {
            let (name, mut readers) = (subject.to_string(), members.observed.state.view.readers.iter());
            // The nodes do not record a reader's groups, so a member is whoever is selected in no other way.
            let is_member = |it: &RolloutReaderView| {
                let is_selected_pod = self.attempt.pods.iter().any(|pod| it.pod.as_ref() == Some(&pod.name));
                subject.kind == PrincipalKind::Group
                    && !is_selected_pod
                    && !self.attempt.readers.contains(&it.principal)
            };
            let has_fetched = readers.any(|it| it.has_changes && (it.principal == name || is_member(it)));
            let list = if has_fetched || self.own.fetched.contains(&name) {
                &mut fetched
            } else {
                &mut self.unfetched
            };
            list.push(name);
        }
        self.own.fetched = fetched;
    }

    /// Assesses the pods that have the changes. Also returns each workload with only those pods.
    fn assess_pods(&mut self) -> (HealthSignal, Vec<Result<Workload, String>>) {
        let (members, mut signal, mut judged) = (self.members, HealthSignal::Healthy, Vec::new());
        let scope = ChangeScope {
            restart_annotation: None,
            has_reloaded: &|_| false,
            deadline: self.deadline(),
            now: members.facts.now,
        };
        for (status, (name, workload)) in self.progress.workloads.iter_mut().zip(&members.workloads) {
            let exposure = members.exposure(name, self.attempt, self.position);
            let is_selected = |pod: &Pod| self.attempt.pods.iter().any(|it| it.uid == pod.uid);
            if let Some(workload) = workload.as_ref().ok().filter(|_| exposure != Exposure::All) {
                members.record_baseline((status, workload), is_selected, self.own);
            }
            if let Ok(workload) = workload {
                let is_exposed = |pod: &Pod| exposure == Exposure::All || is_selected(pod);
                activation::update_excluded(members, self.attempt, (&*status, *workload), is_exposed, self.own);
            }
            let has_change = |pod: &Pod| match exposure {
                Exposure::None => false,
                Exposure::Selected => {
                    is_selected(pod) && (is_listed(&self.own.fetched, pod) || pod.state == PodState::Evicted)
                }
                Exposure::All => true,
            };
            let counts = |pod: &Pod| has_change(pod) && !is_listed(&self.own.excluded, pod);
            let part = workload
                .as_ref()
                .map(|it| with_pods(it, counts, exposure))
                .map_err(Clone::clone);
            let updated = workload
                .iter()
                .flat_map(|it| it.pods())
                .filter(|pod| has_change(pod))
                .count();
            let updated = i32::try_from(updated).unwrap_or(i32::MAX);
            if updated > status.updated && exposure == Exposure::Selected {
                // A pod that has joined is compared with its own timestamps, not with those of the others.
                status.ready_pods = None;
            }
            let assessed = health::assess_workload(status, part.as_ref(), &scope, self.actions);
            signal = signal.max(assessed);
            if let Ok(workload) = workload {
                (status.desired, status.updated) = (workload.desired, updated.min(workload.desired));
                if updated == 0 && workload.desired > 0 && status.state == DeliveryState::Soaking {
                    (status.state, status.message) = (DeliveryState::RollingOut, None);
                }
            }
            judged.push(part);
        }
        (signal, judged)
    }

    /// A selected descendant must pass its own stages. A failure of its pods counts against the change; one of its checks
    /// does only if a stage accepts them.
    fn assess_canaries(&mut self) -> (HealthSignal, Option<HealthFailure>) {
        let (mut signal, mut failures) = (HealthSignal::Healthy, Vec::new());
        let stages = &self.members.observed.rules.stages;
        for canary in &self.members.observed.canaries {
            let report = match canary {
                Canary::Reported(report) => report,
                Canary::Unmonitored(path) => {
                    let mut selecting = stages.iter().filter(|stage| stage.namespaces.contains(path));
                    if selecting.any(|stage| stage.health.checks.is_empty() && stage.health.workloads.is_empty()) {
                        let why =
                            format!("nothing monitors {path}. Give it a rollout or a watch, or this stage a check");
                        (signal, self.progress.blocked) = (HealthSignal::Unhealthy, Some(why));
                    }
                    continue;
                }
            };
            let message = format!("{}: {}", report.path, report.message);
            if report.reason == DeliveryReason::RolloutFailed {
                let selects = |it: &NamespacePath| report.path == *it || report.path.is_below(it);
                let accepts = stages
                    .iter()
                    .any(|it| it.accepts_checks && it.namespaces.iter().any(selects));
                let counts = report.failed_pods || (accepts && report.is_blamed);
                failures.push(HealthFailure {
                    message,
                    other_cause: (!counts).then_some("no pod has failed, and the stage has no acceptChecks"),
                    is_of_pods: report.failed_pods,
                });
            } else if report.reason == DeliveryReason::RolloutBlocked {
                (signal, self.progress.blocked) = (HealthSignal::Unhealthy, Some(message));
            } else if report.reason.is_in_progress() && report.reason != DeliveryReason::Baking {
                (signal, self.own.message) = (HealthSignal::Unhealthy, Some(format!("waiting for {message}")));
            }
        }
        (signal, failures.into_iter().min_by_key(|it| it.other_cause.is_some()))
    }

    fn assess_checks(&mut self) -> (HealthSignal, Option<String>) {
        let (members, deadline) = (self.members, self.deadline());
        let is_uninstalled = !members.workloads.is_empty() && members.facts.workloads.is_empty();
        let awaits_pods = members.observed.rules.stages.get(self.position).is_some_and(|stage| {
            let has_pods = members.of_stage(self.position).any(|it| it.desired > 0);
            stage.pod_count().is_some() && !self.attempt.is_for_everyone && has_pods && self.own.fetched.is_empty()
        });
        if is_uninstalled || awaits_pods {
            return (HealthSignal::Healthy, None);
        }
        let rules = members.checks(self.position, Some(self.attempt));
        for status in &mut self.progress.checks {
            // The breaches of a lost pod still count once `$pods` names its successor.
            if let Some(rule) = rules.get(&status.name) {
                status.query.clone_from(&rule.query);
            }
        }
        let started = parse_time(self.progress.started_at.as_ref()).unwrap_or(members.facts.now);
        let statuses = &mut self.progress.checks;
        let outcome = checks::assess_checks(statuses, &rules, started, deadline, members.facts, self.actions);
        self.progress.blocked = self.progress.blocked.take().or(outcome.blocked);
        (outcome.signal, outcome.failure)
    }

    /// Records `failure`, and returns whether it ends the attempt. If something else explains it, readers keep the changes
    /// where returning would not help: in a workload that was down before, and once everyone has them.
    fn fail(&mut self, failure: &HealthFailure) -> bool {
        let state = self.members.observed.state;
        let was_down = self.progress.workloads.iter().any(|it| it.was_down && it.updated > 0);
        let is_own = !self
            .members
            .observed
            .canaries
            .iter()
            .any(|it| matches!(it, Canary::Reported(report) if report.reason == DeliveryReason::RolloutFailed));
        if let Some(why) = failure
            .other_cause
            .filter(|_| is_own && (was_down || self.attempt.is_for_everyone))
        {
            self.progress.blocked = Some(format!("{}. The change stays, since {why}", failure.message));
            return false;
        }
        let suspects = activation::suspects(&state.view, self.attempt);
        let running = || suspects.iter().copied();
        let undos = state
            .undos
            .iter()
            .filter(|undo| running().any(|it| it.index == undo.index));
        let undos: Vec<_> = undos
            .map(|it| it.id.to_string())
            .filter(|_| failure.other_cause.is_none())
            .collect();
        let path = state.view.namespace.as_str();
        let not_undone = undos.is_empty().then(|| {
            let why = failure.other_cause.map(str::to_owned);
            let why = why.unwrap_or_else(|| blame::explain_no_undo(running().rev().map(source), path));
            format!(". Nothing is undone: {why}")
        });
        let message = format!(
            "{} failed: {}{}",
            self.name(),
            failure.message,
            not_undone.unwrap_or_default()
        );
        (self.progress.failure, self.progress.pending_undos) = (Some(message), undos);
        (self.progress.change_blamed, self.progress.failed_pods) = (failure.other_cause.is_none(), failure.is_of_pods);
        self.progress.failed = running().map(|it| saturating_i64(it.index)).collect();
        (self.own.failed_attempt, self.own.failed_at) = (self.own.attempt, Some(self.members.facts.now.to_string()));
        true
    }

    /// Asks the nodes for other pods if the selection is incomplete, or a selected pod is gone.
    fn update_selection(&mut self) -> HealthSignal {
        let members = self.members;
        if self.attempt.is_for_everyone || members.workloads.iter().any(|(_, workload)| workload.is_err()) {
            return HealthSignal::Healthy;
        }
        let pods = members.select(self.attempt, self.position);
        if !pods
            .iter()
            .map(|it| &it.uid)
            .eq(self.attempt.pods.iter().map(|it| &it.uid))
        {
            self.own.fetching_since = None;
            self.actions.steps.push(Step::Move(RolloutStep::Select { pods }));
            return HealthSignal::Unhealthy;
        }
        let mut stages = members.observed.rules.stages.iter().enumerate().take(self.position + 1);
        let is_short = stages.any(|(at, stage)| {
            let total = usize::try_from(members.of_stage(at).map(|it| it.desired).sum::<i32>()).unwrap_or(0);
            let pods = members.of_stage(at).flat_map(Workload::pods);
            let running = pods.filter(|pod| self.is_selected(pod) && pod.state != PodState::Terminating);
            stage.pod_count().is_some_and(|count| running.count() < count.of(total))
        });
        self.unfetched
            .extend(is_short.then(|| "a pod that is not running yet".to_owned()));
        HealthSignal::Healthy
    }

    /// The soak begins only once the stage's readers have the changes.
    fn assess_fetches(&mut self) -> HealthSignal {
        if self.unfetched.is_empty() {
            self.own.fetching_since = None;
            return HealthSignal::Healthy;
        }
        self.actions.requeue_within(FETCH_POLL_INTERVAL);
        let more = self
            .unfetched
            .len()
            .checked_sub(MAX_NAMED_READERS + 1)
            .map(|more| format!("{} more", more + 1));
        let names: Vec<_> = self
            .unfetched
            .iter()
            .take(MAX_NAMED_READERS)
            .cloned()
            .chain(more)
            .collect();
        let message = format!("waiting for {} to fetch the change", names.join(", "));
        let waited = elapsed_or_start(&mut self.own.fetching_since, self.members.facts.now);
        if waited > health::grace_period(self.deadline()) {
            self.progress.blocked = Some(format!("{message}. {UNKNOWN_POD_HINT}"));
        }
        self.own.message = Some(message);
        // A pod that starts during the bake is no reason to begin it anew.
        if self.attempt.is_for_everyone {
            HealthSignal::Unconfirmed
        } else {
            HealthSignal::Unhealthy
        }
    }

    /// The soak or bake. It is zero if nothing could show a failure, as before the application is installed.
    fn period(&self) -> Period {
        let (members, rules) = (self.members, self.members.observed.rules);
        let stages = || rules.stages.iter().take(self.position + 1);
        let has_no_pods = members
            .workloads
            .iter()
            .all(|(_, it)| it.as_ref().is_ok_and(|it| it.desired == 0));
        let has_checks = stages().any(|it| !it.health.checks.is_empty()) && !members.facts.workloads.is_empty();
        let has_only_pods = !members.workloads.is_empty() && stages().all(|it| it.pod_count().is_some());
        if has_no_pods && has_only_pods && !has_checks {
            return Period::ZERO;
        }
        let Some(stage) = rules.stages.get(self.position) else {
            return rules.bake.unwrap_or(DEFAULT_BAKE);
        };
        let probes = members
            .of_stage(self.position)
            .map(|it| Period::from_secs(it.min_default_soak_seconds));
        let soak = stage.soak.unwrap_or_else(|| probes.fold(DEFAULT_SOAK, Period::max));
        if self.attempt.is_urgent {
            soak.min(Terms::URGENT_SOAK)
        } else {
            soak
        }
    }

    fn advance(&mut self, signal: HealthSignal) -> Soak {
        let (period, now) = (self.period(), self.members.facts.now);
        let is_over = signal.advance_timer(period, &mut self.progress.healthy_since, now, self.actions);
        let since = parse_time(self.progress.healthy_since.as_ref());
        let since = since.map(|since| confman_api::ids::Timestamp::from_millis(since.as_second() * 1000));
        let ends_at = since.map(|since| period.end_from(since));
        let stage = self.members.observed.rules.stages.get(self.position);
        if is_over && !self.attempt.is_urgent && stage.is_some_and(|stage| stage.is_manual) {
            let path = &self.members.observed.state.view.namespace;
            self.own.message = Some(format!(
                "waiting for a publisher: kubectl confman rollout promote {path}"
            ));
        } else if is_over {
            self.actions.steps.push(Step::Move(RolloutStep::Advance));
        } else if let Some(end) = ends_at.filter(|_| self.own.message.is_none()) {
            self.own.message = Some(format!("healthy so far; it ends at {end}"));
        }
        Soak { ends_at, is_over }
    }
}

/// Returns `workload` as if it had only the pods that satisfy `counts`.
fn with_pods(workload: &Workload, counts: impl Fn(&Pod) -> bool, exposure: Exposure) -> Workload {
    let (pods, others): (Vec<_>, Vec<_>) = workload.pods().iter().cloned().partition(|pod| counts(pod));
    let running = |pods: &[Pod]| {
        let count = pods.iter().filter(|pod| pod.state != PodState::Terminating).count();
        i32::try_from(count).unwrap_or(i32::MAX)
    };
    let desired = match exposure {
        Exposure::All => (workload.desired - running(&others)).max(0),
        Exposure::None | Exposure::Selected => running(&pods),
    };
    Workload {
        desired,
        available: workload.available.max(desired),
        evicted: workload.evicted.iter().filter(|pod| counts(pod)).cloned().collect(),
        pods: Some(pods),
        ..workload.clone()
    }
}
