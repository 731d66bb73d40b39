//! The planner of every rollout.
//!
//! The nodes hold its ledger, so that they all serve alike and publishers can move it without the operator. The planner
//! supplies what they cannot know: which pods to choose, and whether those stay healthy.
//!
//! One run of the planner is a `Pass`. It plans the `ConfigMap` writes, describes each workload as a `Member`, copies
//! the ledger's state, restarts and monitors pods, and then proposes moves of the ledger. Changes can leave an attempt
//! early in two ways: *blamed* ones have failed, while *requeued* ones are taken from the pods and start again later.
//! An *ordinary* change is neither urgent nor an activation.
//!
//! `model/observed.rs` defines views and copies. `progress` is the next `status.watchProgress`, and `own` its field
//! `rollout`, the operator's record of the ledger.

mod assessment;
mod baseline;
pub(super) mod blame;
mod checks;
pub(super) mod config_maps;
mod connection;
mod copies;
mod deadline;
mod evidence;
mod failure;
pub(super) mod health;
mod holds;
mod isolation;
mod members;
mod mirror;
mod monitor;
pub(super) mod pass;
mod pod_names;
mod restarts;
mod selection;
mod symptoms;
mod untested;
mod unused;
mod values;

use confman_api::rollout::{RolloutObservation, RolloutStep};
use confman_crds::{DeliveryState, ROLLOUT_RETRY_ANNOTATION, RolloutStatus, WatchProgress};
use confman_translate::text::truncate;
use jiff::SignedDuration;
use kube::ResourceExt as _;

use self::assessment::assess_member;
use self::health::{HealthSignal, RECOVERY_PERIOD};
use self::members::{Connection, Member};
use self::monitor::Soak;
use self::pass::{MAX_MESSAGE_BYTES, Pass};
use self::values::Exposure;
use super::model::facts::{Actions, Facts, PodState, STALLED_POLL_INTERVAL, Step, parse_time};
use super::model::observed::Observed;
use crate::rollout_phase::watch_blockers;

/// After a failure, the next attempt waits at most this long for pods and checks to recover.
const MAX_COOL_DOWN: SignedDuration = SignedDuration::from_mins(7);

/// What a plan stores and reports. It is empty while pods have yet to be listed.
#[derive(Default)]
pub(super) struct Planned {
    pub(super) progress: WatchProgress,
    /// The entries of `status.rollouts`.
    pub(super) mirrors: Vec<RolloutStatus>,
    pub(super) observation: Option<RolloutObservation>,
}

/// A move of the ledger, other than passing a stage.
#[derive(Clone, Copy)]
enum Move {
    /// Mark the changes that caused a failure as failed.
    Blame,
    /// Begin the first stage for queued changes.
    Start,
    /// Queue the failed changes again, as the annotation `confman.io/retry-rollout` asks.
    Retry,
    /// End the bake early, so that a queued change can reach the failing pods of a new template.
    Finish,
    /// Requeue the running changes, so that they start again together with a newer one.
    MakeWay,
}

/// Returns the next status and the steps to take. The order of the calls matters, since each reads what the earlier
/// ones have recorded.
pub(super) fn plan(observed: &Observed<'_>, facts: &Facts) -> (Planned, Actions) {
    let mut actions = Actions::default();

    // Nothing is planned until the pods of the workloads have been read.
    for (name, workload) in &facts.workloads {
        if let Ok(workload) = workload {
            actions.request_pods(name, workload);
        }
    }
    if !actions.missing.pods.is_empty() {
        return (Planned::default(), actions);
    }

    // Plans the write of each `ConfigMap`, and describes it in `maps`.
    let mut maps = Vec::new();
    let mut mirrors = Vec::new();
    for projection in &observed.projections {
        mirrors.push(config_maps::plan(observed, facts, projection, &mut maps, &mut actions));
    }

    let mut progress = observed.stored_progress.clone();
    let mut own = progress.rollout.take().unwrap_or_default();
    let mut members = members::describe(observed, facts, &maps, &mut own);
    // Marks the workloads that seem to get no values at all, which could not test a change.
    connection::update(observed, &mut members, &mut own, facts.now);
    // Plans the writes and deletions of copies, and tells why one cannot be written.
    let copy_blocker = copies::plan(observed, &maps, &members, &mut own, &mut actions);
    // Why ordinary changes must stay queued: the label for pod admission was lost, or a deploy is replacing the pods.
    let obstacle = isolation::find_obstacle(observed, &mut own);

    let mut pass = Pass {
        observed,
        facts,
        members,
        progress,
        own,
        actions,
    };
    pass.decide_evidence();
    // Copies the ledger into `own`, resets the timers for a new stage or attempt, and updates the baselines.
    pass.follow_nodes();

    let write_blocker = mirrors
        .iter()
        .find_map(|status| status.blocked.clone())
        .or(copy_blocker);
    let mut values = pass.members.iter().flat_map(|member| &member.values);
    let has_copies = values.all(|values| values.copied.is_empty() || values.available_since.is_some());
    // A held `ConfigMap` keeps its content after a restore. `is_held` is true only if no change in the ledger will end
    // a hold.
    let holds = maps.iter().filter_map(|map| map.hold);
    let is_held = holds::blocks_queue(holds.clone());
    let is_change_hidden = is_held && holds.clone().any(|hold| hold.hides_change);
    // Whether starting pods get what their stage should have. The soak cannot begin or end until they do. A deferred
    // `ConfigMap` keeps its files on purpose, and so is not waited for.
    let is_written = has_copies && !is_change_hidden && maps.iter().all(|map| map.is_written || map.is_deferred);

    let soak = pass.deliver(is_written, write_blocker.is_some());
    // A `ConfigMap` that cannot be written must not keep out the change that would mend it.
    let may_start = (is_written || write_blocker.is_some()) && !is_held && obstacle.is_none();
    if let Some(next) = pass.next_move(may_start, write_blocker.is_some()) {
        pass.make_move(next);
    }

    pass.plan_undos();
    // A change that was delivered at zero replicas can still be undone if the first pods fail on it.
    let late_undos = pass.monitor_untested();
    pass.actions.steps.extend(late_undos);

    pass.progress.blocked = pass.progress.blocked.take().or(obstacle);
    pass.report(&soak, write_blocker);
    for (status, projection) in mirrors.iter_mut().zip(&observed.projections) {
        mirror::fill_projection(&pass, projection, status);
    }

    let observation = Some(mirror::observation(&pass));
    (
        Planned {
            progress: pass.progress,
            mirrors,
            observation,
        },
        pass.actions,
    )
}

/// Whether `member` has the changes, and only pods that are newer than all of its healthy ones are unready.
fn are_older_pods_healthy(member: &Member<'_>) -> bool {
    let pods = member.pods().iter().filter(|pod| pod.state != PodState::Terminating);
    let (ready, unready): (Vec<_>, Vec<_>) = pods.partition(|pod| pod.state == PodState::Ready);
    let newest_ready = ready.iter().map(|pod| pod.created_at).max();
    !member.is_restarting()
        && unready
            .iter()
            .all(|pod| newest_ready.is_some_and(|newest| pod.created_at > newest))
}

impl Pass<'_> {
    /// Brings the pods in line with the ledger, and monitors them. Returns the state of the soak or bake timer.
    ///
    /// Monitoring also proposes the moves that pass a stage, and records a failure for `next_move` to act on.
    fn deliver(&mut self, is_written: bool, is_unwritable: bool) -> Soak {
        let observed = self.observed;
        let is_failing = self.failing().next().is_some();
        let step_back = self
            .find_reason_to_step_back()
            .filter(|_| !is_failing && !is_unwritable);
        if let Some(cause) = step_back {
            self.requeue(cause);
        }
        // The changes are about to be blamed or requeued, so no further pod must be restarted for them.
        if is_failing || step_back.is_some() {
            return Soak::default();
        }
        // For each member, why it has fewer canary pods than its stage asks for, if it does.
        let mut shortfalls = Vec::new();
        for member in &mut self.members {
            shortfalls.push(restarts::plan(
                observed,
                member,
                &self.own,
                self.facts.now,
                &mut self.actions,
            ));
        }
        let Some(attempt) = observed.attempt() else {
            self.decide_evidence();
            self.rest();
            return Soak::default();
        };
        let unfetched = selection::record_fetches(observed, attempt, &self.members, &mut self.own);
        self.decide_evidence();
        self.monitor(attempt, &shortfalls, &unfetched, is_written)
    }

    /// Works out which pods have the running changes. It must run again after restarts or fetches have been recorded.
    fn decide_evidence(&mut self) {
        for member in &mut self.members {
            evidence::decide(self.observed, &self.own, member);
        }
    }

    /// Returns why ordinary changes must leave the shared `ConfigMap`s before their canary has passed.
    fn find_reason_to_step_back(&self) -> Option<&'static str> {
        let attempt = self.observed.attempt().filter(|attempt| !attempt.is_urgent)?;
        if self.members.iter().any(restarts::would_spread_canary) {
            return Some("all pods must first restart without a change that has ended");
        }
        if isolation::is_overtaken_by_deploy(self.observed) {
            return Some("a deploy is replacing the pods");
        }
        // Without copies, any pod that starts gets the changes from the shared `ConfigMap`. They must not stay there
        // while a workload is unusable, such as one that is missing or has not opted in.
        let is_shared = !attempt.is_for_everyone && !self.own.uses_copies && !self.observed.projections.is_empty();
        let is_unusable = |member: &Member<'_>| member.group.has_restart() && member.workload.is_err();
        (is_shared && self.members.iter().any(is_unusable)).then_some("a workload cannot test them")
    }

    /// Sets the status while no attempt is running.
    fn rest(&mut self) {
        let (observed, now) = (self.observed, self.facts.now);
        for member in self
            .members
            .iter_mut()
            .filter(|member| member.exposure() == Exposure::None)
        {
            if member.is_restarting() {
                assess_member(observed, member, &self.own, now, &mut self.actions);
                continue;
            }
            member
                .status
                .symptoms
                .take_if(|_| self.own.changes.iter().all(|change| change.failed));
            health::set_resting_status(&mut member.status, member.workload.as_ref());
        }
        // The latest changes stop counting as untested once every workload has a ready pod.
        self.own.untested &= self
            .members
            .iter()
            .any(|member| !member.pods().iter().any(|pod| pod.is_ready));
        // The outage only holds up queued changes, so it is forgotten if there are none to start.
        self.own.outage.take_if(|_| !observed.state.can_start);
    }

    /// Chooses the most pressing move: record a failure, start an activation or urgent change, retry, start ordinary
    /// changes, or else clear the way for a queued change.
    ///
    /// `may_start` restrains only ordinary changes. `is_unwritable` says that a `ConfigMap` or a copy cannot be
    /// written.
    fn next_move(&mut self, may_start: bool, is_unwritable: bool) -> Option<Move> {
        let observed = self.observed;
        let retry = observed.owner.annotations().get(ROLLOUT_RETRY_ANNOTATION);
        // An urgent change would share the stages of an activation, and could hold it up.
        let can_start = observed.state.can_start && !(observed.tests_only_activations() && self.own.stage.is_some());
        // Apart from an activation, nothing starts until the nodes have answered the undos of the last failure.
        let has_undone = self.progress.pending_undos.is_empty();
        if self.failing().next().is_some() {
            Some(Move::Blame)
        } else if observed.state.starts_activation || (can_start && observed.state.starts_urgent && has_undone) {
            Some(Move::Start)
        } else if retry.is_some() && retry != self.own.retry_annotation.as_ref() {
            Some(Move::Retry)
        } else if can_start {
            (may_start && has_undone && self.is_ready_to_start()).then_some(Move::Start)
        } else if self.is_bake_blocked_by_deploy() && self.members.iter().all(are_older_pods_healthy) {
            Some(Move::Finish)
        } else {
            let is_in_the_way =
                (self.is_bake_blocked_by_deploy() && !observed.is_urgent()) || self.should_make_way(is_unwritable);
            is_in_the_way.then_some(Move::MakeWay)
        }
    }

    /// Only the first move of a pass is executed, and one that takes changes back makes all other steps obsolete.
    fn make_move(&mut self, next: Move) {
        match next {
            Move::Blame => {
                let cause = truncate(self.progress.failure.as_deref().unwrap_or_default(), MAX_MESSAGE_BYTES);
                let changes = self.failing().collect();
                self.actions.steps = vec![Step::Move(RolloutStep::Blame { changes, cause })];
            }
            Move::Start => self.actions.steps.insert(0, Step::Move(RolloutStep::Start)),
            Move::Retry => {
                self.own.outage = None;
                self.actions.steps.insert(0, Step::Move(RolloutStep::Retry));
            }
            Move::Finish => self.finish(),
            Move::MakeWay => self.requeue("a newer change joins them"),
        }
    }

    /// Whether the pods of a new template fail during the bake, while a queued change may be what they need.
    fn is_bake_blocked_by_deploy(&self) -> bool {
        let is_blocked = |member: &Member<'_>| {
            let is_redeployed =
                member.status.was_updating || member.status.template.as_deref() == Some(baseline::REPLACED_TEMPLATE);
            let is_unfinished = member
                .workload
                .iter()
                .any(|workload| !health::is_fully_updated(workload) || health::is_down(workload));
            is_redeployed && is_unfinished && member.pods().iter().any(|pod| health::is_failing(pod, self.facts.now))
        };
        let observed = self.observed;
        let is_baking = observed.position() == Some(observed.bake()) && !observed.is_watch();
        is_baking && self.has_newer_change() && self.members.iter().any(is_blocked)
    }

    /// Whether the running changes should start again together with a newer one: it replaces them in their first stage,
    /// or may be the fix without which they stay blocked.
    fn should_make_way(&self, is_unwritable: bool) -> bool {
        let observed = self.observed;
        let is_replaced = |change| observed.is_replaced_by_waiting_change(change);
        let is_outdated = observed.position() == Some(0) && observed.running().any(is_replaced);
        let is_down = |member: &Member<'_>| member.status.was_down && member.status.state == DeliveryState::Failed;
        let is_stuck = is_unwritable || self.members.iter().any(is_down);
        let can_return = observed.attempt().is_some() && !observed.is_urgent() && !observed.is_watch();
        can_return && (is_outdated || is_stuck) && self.has_newer_change()
    }

    /// Whether ordinary changes could be tested now, and be blamed if they fail.
    ///
    /// They wait for an unusable workload of the first stage or of one with `restart`, for the end of an outage, for
    /// pods to return to the last good values, and after a recent failure for the checks to recover.
    fn is_ready_to_start(&mut self) -> bool {
        let observed = self.observed;
        if observed.is_watch() || observed.attempt().is_some() {
            return true;
        }

        if self
            .members
            .iter()
            .any(|member| (member.group.position == 0 || member.group.has_restart()) && member.workload.is_err())
            || self.awaits_end_of_outage()
        {
            return false;
        }

        let since = parse_time(self.own.failed_at.as_ref()).map(|at| self.facts.now.duration_since(at));
        let is_recent = since.is_some_and(|since| since < MAX_COOL_DOWN);
        let is_returning = |member: &Member<'_>| {
            let is_written = member.values.iter().all(|values| values.available_since.is_some());
            let is_restarting =
                baseline::is_returning(member, &self.own, self.facts.now) && is_written && !member.status.was_down;
            let is_recovering = member
                .pods()
                .iter()
                .any(|pod| pod.is_recovering || pod.state == PodState::Starting);
            is_restarting || (is_recent && is_recovering && member.status.was_down)
        };

        // Changes that were queued again have breached no check, so there is nothing to recover from.
        let were_requeued = self
            .own
            .changes
            .iter()
            .any(|change| !change.failed && Some(change.revision) <= self.own.requeued_at);
        // There is no canary yet, so `$pods` in a query stands for all pods of each workload.
        let rules = selection::resolve_checks(observed, observed.groups.iter(), &self.members, |_| false);

        let message = if self.members.iter().any(is_returning) {
            "waiting for pods to return to the last good values"
        } else if is_recent && !were_requeued && checks::is_baseline_failing(&rules, self.facts, &mut self.actions) {
            "waiting for the checks to recover from the last failure"
        } else {
            return true;
        };

        self.own.message = Some(message.to_owned());
        self.actions.requeue_within(health::SOAK_POLL_INTERVAL);
        false
    }

    /// Whether changes must keep waiting after an outage that they did not cause sent them back to the queue. They wait
    /// until the workloads are healthy, or until something happens that may fix the workloads.
    fn awaits_end_of_outage(&mut self) -> bool {
        let Some(outage) = self.own.outage.clone() else {
            return false;
        };
        let mut workloads = self.members.iter().flat_map(|member| &member.workload);
        let is_healthy = workloads.all(|workload| health::is_healthy(workload, self.facts.now));
        let signal = if is_healthy {
            HealthSignal::Healthy
        } else {
            HealthSignal::Unhealthy
        };
        let has_recovered = signal.advance_timer(
            RECOVERY_PERIOD,
            &mut self.progress.healthy_since,
            self.facts.now,
            &mut self.actions,
        );
        let mut pairs = self.members.iter().zip(&self.observed.stored_progress.workloads);
        let has_new_template = pairs.any(|(member, stored)| member.status.template != stored.template);
        if has_recovered || has_new_template || self.has_newer_change() {
            self.own.outage = None;
            return false;
        }
        self.actions.requeue_within(health::SOAK_POLL_INTERVAL);
        self.progress.blocked = Some(format!("{outage}. It starts again once the workloads are healthy"));
        true
    }

    /// Adds a step for each pending undo, and forgets those that the nodes no longer offer.
    fn plan_undos(&mut self) {
        let find = |id: &String| self.observed.state.undos.iter().find(|undo| undo.id.as_str() == id);
        self.progress.pending_undos.retain(|id| find(id).is_some());
        for undo in self.progress.pending_undos.iter().filter_map(find) {
            self.actions.steps.push(Step::Undo {
                id: undo.id.clone(),
                digest: undo.digest,
                cause: self.progress.failure.clone().unwrap_or_default(),
            });
        }
    }

    /// Completes the status, and tells the nodes what the rollout waits for if they do not know it yet.
    fn report(&mut self, soak: &Soak, write_blocker: Option<String>) {
        let view = &self.observed.state.view;
        if let Some(member) = self
            .members
            .iter()
            .find(|member| member.connection == Connection::Unseen)
        {
            self.progress.blocked = Some(connection::describe(self.observed, member));
        }
        self.progress.blocked = self.progress.blocked.take().or_else(|| self.own.refusal.clone());
        self.progress.workloads = self.members.iter().map(|member| member.status.clone()).collect();
        self.progress.rollout = Some(self.own.clone());
        let mut blockers = watch_blockers(&self.progress);
        blockers.extend(write_blocker);
        let blocked = (!blockers.is_empty()).then(|| truncate(&blockers.join("; "), MAX_MESSAGE_BYTES));
        let has_crash_loop = self.progress.workloads.iter().any(|status| status.crash_loop.is_some());
        // The nodes show the pods as they were last reported, so look again until they have settled.
        let mut pods = self.members.iter().flat_map(Member::pods);
        let is_settling = pods.any(|pod| pod.state != PodState::Ready)
            || self
                .members
                .iter()
                .any(|member| member.pods().len() < member.replicas());
        if blocked.is_some() || has_crash_loop || is_settling || !view.changes.is_empty() {
            self.actions.requeue_within(STALLED_POLL_INTERVAL);
        }
        let known = view
            .attempt
            .as_ref()
            .map_or((None, false), |attempt| (attempt.ends_at, attempt.has_soaked));
        if blocked != view.blocked || known != (soak.ends_at, soak.is_over) {
            self.propose(RolloutStep::Report {
                ends_at: soak.ends_at,
                has_soaked: soak.is_over,
                blocked,
            });
        }
    }
}
