//! Monitors the running stage or bake, and decides whether it passes or fails.
//!
//! Pods, metric checks, descendants, the selection of pods and their fetches each give a `HealthSignal`, and the worst
//! one drives the timer of the soak or bake. A *shortfall* is the reason why a workload has fewer canary pods than its
//! stage asks for.
//!
//! `attempt.stage` is `None` in the bake. To *propose* a step is to have it sent to the nodes.

use std::time::Duration;

use confman_api::ids::{NamespacePath, Period};
use confman_api::publish_request::PublishingOptions;
use confman_api::rollout::{AttemptView, RolloutResult, RolloutStep};
use confman_api::rollout_settings::DEFAULT_SOAK;
use jiff::SignedDuration;

use super::assessment::assess_member;
use super::blame::{self, HealthFailure};
use super::health::{self, HealthSignal};
use super::members::{Connection, Member};
use super::pass::{Pass, set_listed};
use super::restarts::Shortfall;
use super::selection::{self, UNKNOWN_POD_HINT};
use super::values::Exposure;
use super::{checks, failure};
use crate::controllers::rollout::model::facts::{
    PodState, Step, Workload, elapsed_or_start, parse_time, to_duration, to_time,
};
use crate::controllers::rollout::model::groups::Group;
use crate::controllers::rollout::model::observed::SelectedDescendant;
use crate::runtime::conditions::DeliveryReason;

const FETCH_POLL_INTERVAL: Duration = Duration::from_secs(2);
const MAX_NAMED_READERS: usize = 3;
/// An activation, such as a kill switch, waits this long in a stage for its pods, or for an urgent change beside it.
/// During an outage, either may never become ready.
const MAX_ACTIVATION_WAIT: SignedDuration = SignedDuration::from_secs(30);

/// The state of the timer of a stage or bake.
#[derive(Default)]
pub(super) struct Soak {
    pub(super) ends_at: Option<confman_api::ids::Timestamp>,
    pub(super) is_over: bool,
}

impl<'a> Pass<'a> {
    /// Assesses the attempt, and records a failure or else runs the timer. The result is empty if the attempt ends.
    ///
    /// `shortfalls` has an entry for each member, `unfetched` names the HTTP readers that have yet to read the changes,
    /// and `is_written` tells whether every `ConfigMap` has the files of its stage.
    pub(super) fn monitor(
        &mut self,
        attempt: &AttemptView,
        shortfalls: &[Option<Shortfall>],
        unfetched: &[String],
        is_written: bool,
    ) -> Soak {
        let observed = self.observed;
        self.actions.requeue_within(health::SOAK_POLL_INTERVAL);

        let mut pod_signal = HealthSignal::Healthy;
        let mut statuses = Vec::new();
        let mut workloads = Vec::new();
        for member in &mut self.members {
            pod_signal = pod_signal.max(assess_member(
                observed,
                member,
                &self.own,
                self.facts.now,
                &mut self.actions,
            ));
            if member.exposure() != Exposure::None {
                statuses.push(member.status.clone());
                workloads.push(member.workload.clone());
            }
        }

        let (descendant_signal, descendant_failure) = self.assess_descendants();
        // A metric cannot tell an activation from the outage that it is meant to end.
        let is_activation = observed.tests_only_activations();
        let (check_signal, failed_check) = if is_activation {
            (HealthSignal::Healthy, None)
        } else {
            self.assess_checks()
        };

        let workloads: Vec<_> = workloads
            .iter()
            .map(|found| found.as_ref().map_err(Clone::clone))
            .collect();
        // An activation fails only for pods whose failure has no other explanation.
        let counts = |failure: &HealthFailure| !is_activation || (failure.is_of_pods && failure.other_cause.is_none());
        if let Some(failure) = blame::find_failure(&statuses, &workloads, failed_check) {
            // A failure that does not count must not hold up the activation either. `failure::handle` blames or
            // requeues the changes, and returns false if they stay and the rollout is only blocked.
            if !counts(&failure) || (is_activation && self.own.began_in_outage) {
                pod_signal = HealthSignal::Healthy;
            } else if failure::handle(self, attempt, failure) {
                return Soak::default();
            }
        }
        if let Some(failure) = descendant_failure.filter(counts) {
            let suspects = failure::find_suspects(self, &failure);
            failure::record(self, &failure, &suspects);
            return Soak::default();
        }

        let selection_signal = self.update_selection(attempt, shortfalls);
        let arrival_signal = self.assess_arrival(attempt, unfetched, shortfalls);
        let write_signal = if is_written {
            HealthSignal::Healthy
        } else {
            HealthSignal::Unconfirmed
        };
        let signals = [
            descendant_signal,
            check_signal,
            selection_signal,
            arrival_signal,
            write_signal,
        ];
        let signal = signals.into_iter().fold(pod_signal, Ord::max);

        // A pod that has held up one stage would hold up each later one too.
        let has_waited = self.own.overdue_attempt == Some(self.own.attempt);
        let limit = if has_waited {
            to_duration(PublishingOptions::URGENT_SOAK)
        } else {
            MAX_ACTIVATION_WAIT
        };
        let is_overdue = attempt.stage.is_some() && self.facts.now.duration_since(to_time(attempt.since)) > limit;
        // An urgent attempt does not wait long in a stage. An activation moves on regardless, and so does an urgent
        // change whose canary cannot be scheduled. An urgent change that holds up an activation is requeued.
        if is_overdue && attempt.is_urgent && descendant_signal == HealthSignal::Healthy {
            if is_activation || self.lacks_only_room_for_canary() {
                self.own.overdue_attempt = Some(self.own.attempt);
                self.actions.steps.insert(0, Step::Move(RolloutStep::Advance));
            } else if signal != HealthSignal::Healthy && observed.tested().any(|change| change.is_activation) {
                self.requeue("an activation goes first");
                return Soak::default();
            }
        }

        self.advance(attempt, signal)
    }

    /// Whether a workload is short of pods, so that no canary of it has a node, and all other canaries are ready.
    fn lacks_only_room_for_canary(&self) -> bool {
        let selected = self
            .members
            .iter()
            .filter(|member| member.values.iter().any(|values| values.exposure == Exposure::Selected));
        let mut lacks_room = false;
        for member in selected {
            let scheduled = member
                .pods()
                .iter()
                .filter(|pod| member.has_change(pod) && (pod.is_scheduled || pod.started_at.is_some()));
            // The minimum is true if all scheduled canaries are ready, and `None` if there is none.
            match scheduled.map(|pod| pod.state == PodState::Ready).min() {
                Some(true) => {}
                None if member.quota == 0 => {}
                None if member.workload.iter().any(Workload::lacks_room) => lacks_room = true,
                Some(false) | None => return false,
            }
        }
        lacks_room
    }

    fn members_of<'s>(&'s self, group: &'s Group) -> impl Iterator<Item = &'s Member<'a>> + Clone {
        // A stage that lists no workloads covers all workloads of the rollout.
        self.members
            .iter()
            .filter(|member| group.workloads.is_empty() || group.workloads.contains(&member.name))
    }

    /// Whether `group` could show a failure. It cannot before the application is installed, or if the changes alter
    /// nothing that it reads. At zero replicas its checks still can, since another controller may run its pods.
    fn can_fail(&self, group: &Group) -> bool {
        let is_tested = |member: &Member<'_>| {
            let has_checks = !group.health.checks.is_empty() && self.facts.workloads.contains_key(&member.name);
            member.exposure() != Exposure::None && (member.replicas() > 0 || has_checks)
        };
        group.selects_others() || self.members.is_empty() || self.members_of(group).any(is_tested)
    }

    /// Assesses the descendant namespaces that the stages select, each of which must pass its own stages. A
    /// descendant's failing pods count against the change. Its failing checks count only if a stage accepts them.
    fn assess_descendants(&mut self) -> (HealthSignal, Option<HealthFailure>) {
        let (mut signal, mut failures) = (HealthSignal::Healthy, Vec::new());
        let stages = self.observed.plan.reader_stages(usize::MAX).collect::<Vec<_>>();
        for descendant in &self.observed.selected_descendants {
            let report = match descendant {
                SelectedDescendant::Reported(report) => report,
                SelectedDescendant::Unmonitored(path) => {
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
        let observed = self.observed;
        // A stage's checks begin once one of its pods has the changes, and go on while that pod is replaced.
        let has_begun = |group: &&Group| {
            let has_pod = |member: &Member<'_>| {
                let mut running = member
                    .pods()
                    .iter()
                    .filter(|pod| pod.state == PodState::Ready || member.values.is_none());
                running.any(|pod| member.has_change(pod))
            };
            let mut members = self.members_of(group);
            group.selects_others() || members.clone().all(|member| member.replicas() == 0) || members.any(has_pod)
        };

        let is_installed = self.members.is_empty() || !self.facts.workloads.is_empty();
        let groups = observed
            .reached_groups()
            .filter(|group| is_installed && self.can_fail(group))
            .filter(has_begun);
        // For a workload with canaries, `$pods` in a query names only those.
        let is_narrowed = |member: &Member<'_>| member.exposure() == Exposure::Selected && member.replicas() > 0;
        let rules = selection::resolve_checks(observed, groups.clone(), &self.members, is_narrowed);
        if rules.is_empty() {
            return (HealthSignal::Healthy, None);
        }

        // The same checks for the time before the change. A restarted canary did not exist then, so all pods of its
        // workload stand in for it.
        let baselines = selection::resolve_checks(observed, groups, &self.members, |member| {
            is_narrowed(member) && member.values.is_none()
        });
        for status in &mut self.progress.checks {
            // The breaches of a lost pod still count once `$pods` names its successor.
            if let Some(rule) = rules.get(&status.name) {
                status.query.clone_from(&rule.query);
            }
        }

        let started = parse_time(self.progress.started_at.as_ref()).unwrap_or(self.facts.now);
        let statuses = &mut self.progress.checks;
        let outcome = checks::assess_checks(
            statuses,
            (&rules, &baselines),
            started,
            observed.deadline(),
            self.facts,
            &mut self.actions,
        );
        self.progress.blocked = self.progress.blocked.take().or(outcome.blocked);
        (outcome.signal, outcome.failure)
    }

    /// Proposes a new selection of pods if the current one is incomplete or outdated. While a replacement pod is
    /// expected, also asks the nodes to delay the first read of new pods, so that the replacement can be selected
    /// first.
    fn update_selection(&mut self, attempt: &AttemptView, shortfalls: &[Option<Shortfall>]) -> HealthSignal {
        let is_unreadable = |member: &Member<'_>| member.workload.is_err() && member.live != Exposure::None;
        // Either every pod gets the changes, or a selection would drop the pods of a workload that cannot be read.
        if attempt.is_for_everyone || self.members.iter().any(is_unreadable) {
            return HealthSignal::Healthy;
        }
        let pods = selection::select(self.observed, &self.members, self.facts.now);
        let is_current = pods
            .iter()
            .map(|pod| &pod.uid)
            .eq(attempt.pods.iter().map(|pod| &pod.uid))
            && !self
                .members
                .iter()
                .flat_map(Member::pods)
                .any(|pod| selection::has_new_address(attempt, pod));
        let mut lacking = self
            .members
            .iter()
            .zip(shortfalls)
            .filter(|(_, shortfall)| shortfall.is_some());
        let is_waiting = lacking.any(|(member, _)| !member.reads_config_map());
        // The nodes must start delaying first reads before a pod is evicted, and may stop only after its replacement
        // has been selected.
        if is_waiting != attempt.awaits_pods && (is_waiting || is_current) {
            self.actions
                .steps
                .insert(0, Step::Move(RolloutStep::AwaitPods { is_waiting }));
        }
        if is_current {
            return HealthSignal::Healthy;
        }
        self.own.fetching_since = None;
        self.propose(RolloutStep::Select { pods });
        HealthSignal::Unhealthy
    }

    /// The soak begins only once the stage's readers have the changes.
    fn assess_arrival(
        &mut self,
        attempt: &AttemptView,
        unfetched: &[String],
        shortfalls: &[Option<Shortfall>],
    ) -> HealthSignal {
        let mut lacking = self.members.iter().zip(shortfalls);
        let lacking = lacking.find_map(|(member, shortfall)| Some((&member.name, shortfall.as_ref()?)));
        if unfetched.is_empty() && lacking.is_none() {
            self.own.fetching_since = None;
            return HealthSignal::Healthy;
        }

        self.actions.requeue_within(FETCH_POLL_INTERVAL);
        let waited = elapsed_or_start(&mut self.own.fetching_since, self.facts.now);
        let is_overdue = waited > health::grace_period(self.observed.deadline());

        let (message, blocked) = match lacking {
            Some((name, Shortfall::Blocked(why))) => {
                let message = format!("{name}: {why}");
                (message.clone(), Some(message))
            }
            Some((name, Shortfall::Waiting(why))) => {
                let message = format!("waiting for a new pod of {name}: {why}");
                (message.clone(), is_overdue.then_some(message))
            }
            None => {
                let mut names: Vec<_> = unfetched.iter().take(MAX_NAMED_READERS).cloned().collect();
                let more = unfetched.len() - names.len();
                names.extend((more > 0).then(|| format!("{more} more")));
                let message = format!("waiting for {} to fetch the change", names.join(", "));
                (
                    message.clone(),
                    is_overdue.then(|| format!("{message}. {UNKNOWN_POD_HINT}")),
                )
            }
        };

        self.own.message = Some(message);
        self.progress.blocked = self.progress.blocked.take().or(blocked);

        // A pod that starts during the bake is no reason to begin it anew.
        if attempt.is_for_everyone {
            HealthSignal::Unconfirmed
        } else {
            HealthSignal::Unhealthy
        }
    }

    /// The soak or bake. It is zero if nothing could show a failure.
    fn period(&self, attempt: &AttemptView) -> Period {
        let observed = self.observed;
        let mut groups = observed.reached_groups().filter(|group| self.can_fail(group));
        if attempt.stage.is_none() {
            return groups.next().map_or(Period::ZERO, |_| observed.plan.bake);
        }
        let soaks = groups
            .filter(|group| Some(group.position) == observed.position())
            .map(|group| {
                let workloads = self.members_of(group).flat_map(|member| &member.workload);
                let probes = workloads.map(|workload| Period::from_secs(workload.min_default_soak_seconds));
                group.soak.unwrap_or_else(|| probes.fold(DEFAULT_SOAK, Period::max))
            });
        let soak = soaks.max().unwrap_or(Period::ZERO);
        if attempt.is_urgent {
            soak.min(PublishingOptions::URGENT_SOAK)
        } else {
            soak
        }
    }

    /// Runs the timer. Once it is over, proposes the next stage or the end of the bake, unless a workload of the next
    /// stage is unusable, a reviewer must promote, or pods still lack their values.
    fn advance(&mut self, attempt: &AttemptView, signal: HealthSignal) -> Soak {
        let observed = self.observed;
        let period = self.period(attempt);

        // A watch runs across attempts, and a change's bake counts from its own publish.
        let published_at = observed
            .running()
            .next_back()
            .and_then(|newest| observed.published_at(newest));
        let since = parse_time(self.progress.healthy_since.as_ref());
        let watched_since = published_at.filter(|_| observed.is_watch());
        self.progress.healthy_since = since
            .map(|since| since.max(watched_since.unwrap_or(since)))
            .map(|at| at.to_string());

        let is_over = signal.advance_timer(
            period,
            &mut self.progress.healthy_since,
            self.facts.now,
            &mut self.actions,
        );
        let since = parse_time(self.progress.healthy_since.as_ref());
        let ends_at =
            since.map(|since| period.end_from(confman_api::ids::Timestamp::from_millis(since.as_second() * 1000)));

        let position = observed.position().unwrap_or(0);
        let mut next = self
            .members
            .iter()
            .filter(|member| member.group.position == position + 1);
        let is_manual = observed
            .plan
            .reader_stage(position)
            .is_some_and(|stage| stage.is_manual);
        let is_replaced = |change| {
            observed
                .publication(change)
                .is_some_and(|found| found.replaced_keys >= found.projected_keys + found.withheld_keys)
        };

        if observed.is_watch() && observed.running().all(is_replaced) {
            // No application has these changes any more, and the watch goes on with the one that replaced them.
            self.finish();
        } else if !is_over {
            self.own.message = self
                .own
                .message
                .take()
                .or(ends_at.map(|end| format!("healthy so far; it ends at {end}")));
        } else if let Some(why) = next.find_map(|member| member.workload.as_ref().err()) {
            self.progress.blocked = Some(why.clone());
        } else if is_manual && !attempt.is_urgent {
            let path = &observed.state.view.namespace;
            self.own.message = Some(format!(
                "waiting for a reviewer: kubectl confman rollout promote {path}"
            ));
        } else if attempt.stage.is_some() {
            self.propose(RolloutStep::Advance);
        } else if self.members.iter().all(has_its_values) {
            self.finish();
        }

        Soak { ends_at, is_over }
    }

    /// Proposes the end of the bake, and names the changes that have not simply succeeded: those that reached no pod,
    /// were replaced, or had no replica to test them.
    pub(super) fn finish(&mut self) {
        self.remember_untested();
        self.progress.undone = false;
        // A restarted workload is not exposed if the changes alter nothing that it reads.
        let is_unaffected = |member: &Member<'_>| member.values.is_some() && member.exposure() == Exposure::None;
        let is_unprojected = !self.members.is_empty() && self.members.iter().all(is_unaffected);
        let ran_no_pod = |group: &Group| {
            let mut affected = self
                .members_of(group)
                .filter(|member| !is_unaffected(member))
                .peekable();
            !group.workloads.is_empty() && affected.peek().is_some() && affected.all(|member| member.replicas() == 0)
        };
        self.own.untested = !is_unprojected && self.observed.groups.iter().any(ran_no_pod);
        let mut results = Vec::new();
        for change in self.own.changes.iter().filter(|change| change.running) {
            let index = change.revision;
            set_listed(
                &mut self.own.unprojected,
                index,
                is_unprojected && !self.observed.is_urgent(),
            );
            let is_unused = self
                .own
                .unused
                .iter()
                .any(|unused| unused.revision == index && unused.all);
            if self.own.secret.contains(&index) || is_unused {
                results.push((index.unsigned_abs(), RolloutResult::Skipped));
            } else if self.progress.replaced.contains(&index) {
                results.push((index.unsigned_abs(), RolloutResult::Replaced));
            } else if self.own.untested {
                results.push((index.unsigned_abs(), RolloutResult::Untested));
            }
        }
        self.propose(RolloutStep::Finish { results });
    }
}

/// Whether there is evidence that the pods of `member` have what they should.
fn has_its_values(member: &Member<'_>) -> bool {
    !member.is_restarting() && (member.connection == Connection::Connected || member.exposure() == Exposure::None)
}
