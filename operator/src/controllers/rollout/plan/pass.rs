//! The working state of one run of the planner, and how it follows the nodes' ledger from the run before.
//!
//! The planner keeps nothing in memory between runs. It finds out what has happened by comparing the ledger with the
//! copy that the run before stored in the status. `progress` is the next `status.watchProgress`, and `own` is the next
//! `status.watchProgress.rollout`, the operator's own record of the ledger. A change is identified by its log index,
//! which the status calls `revision`.

use confman_api::rollout::{RolloutChangeState, RolloutStep};
use confman_api::setting_name::show_keys;
use confman_crds::{PendingChange, ReaderProgress, WatchProgress};
use confman_translate::text::truncate;
use jiff::Timestamp;

use super::blame::Source;
use super::members::Member;
use super::{baseline, health, unused};
use crate::controllers::rollout::model::facts::{Actions, Facts, Step, parse_time, to_time};
use crate::controllers::rollout::model::observed::{Observed, is_running};
use crate::rollout_phase::saturating_i64;

/// The nodes accept at most 2 KiB.
pub(super) const MAX_MESSAGE_BYTES: usize = 2000;
/// Limit on each list of log indexes in the status.
const MAX_INDEXES: usize = 64;

pub(super) struct Pass<'a> {
    pub(super) observed: &'a Observed<'a>,
    pub(super) facts: &'a Facts,
    pub(super) members: Vec<Member<'a>>,
    /// The next status. During the run, its `workloads` are kept in `members`, and its `rollout` in `own`.
    pub(super) progress: WatchProgress,
    pub(super) own: ReaderProgress,
    pub(super) actions: Actions,
}

/// Adds `index` to `indexes` or removes it, keeping the newest.
pub(crate) fn set_listed(indexes: &mut Vec<i64>, index: i64, is_listed: bool) {
    indexes.retain(|other| *other != index);
    indexes.extend(is_listed.then_some(index));
    indexes.sort_unstable();
    indexes.drain(..indexes.len().saturating_sub(MAX_INDEXES));
}

impl Pass<'_> {
    pub(super) fn propose(&mut self, step: RolloutStep) {
        self.actions.steps.push(Step::Move(step));
    }

    /// Takes the running changes back without failing them.
    pub(super) fn requeue(&mut self, cause: &str) {
        self.own.requeued_at = self.own.changes.last().map(|change| change.revision);
        let cause = truncate(cause, MAX_MESSAGE_BYTES);
        self.actions.steps = vec![Step::Move(RolloutStep::Requeue { cause })];
    }

    /// Whether a change that could start has been published since changes were last queued again.
    pub(super) fn has_newer_change(&self) -> bool {
        let mut queued = self
            .own
            .changes
            .iter()
            .filter(|change| !change.running && !change.failed);
        queued.any(|change| change.message.is_none() && Some(change.revision) > self.own.requeued_at)
    }

    /// The changes whose failure is recorded in the status, but not yet in the ledger.
    pub(super) fn failing(&self) -> impl Iterator<Item = u64> {
        let is_current = self.own.attempt > 0 && self.own.attempt == self.own.failed_attempt;
        let unfailed = self
            .own
            .changes
            .iter()
            .filter(move |change| is_current && !change.failed);
        unfailed
            .map(|change| change.revision)
            .filter(|index| self.progress.failed.contains(index))
            .map(i64::unsigned_abs)
    }

    /// Copies the nodes' state, forgets what was observed in an earlier attempt or stage, and updates the baselines.
    pub(super) fn follow_nodes(&mut self) {
        let observed = self.observed;
        let before = self.own.clone();
        self.own.revision = saturating_i64(observed.state.view.revision);
        self.own.attempt = observed.attempt().map_or(0, |attempt| saturating_i64(attempt.id));
        self.own.stage = observed.attempt().and_then(|attempt| attempt.stage.clone());
        self.own.message = None;
        self.own
            .refusal
            .take_if(|_| self.own.revision != before.revision || !observed.state.can_start);
        self.progress.blocked = None;
        self.list_changes(&before);
        self.classify_changes();
        let began_at = self.follow_attempt(&before);
        let watched_at = self.follow_watch();
        let pods = self.members.iter().flat_map(Member::pods);
        self.own
            .excluded
            .retain(|uid| pods.clone().any(|pod| pod.short_uid() == *uid));
        for member in &mut self.members {
            let began_at = if member.is_watched { watched_at } else { began_at };
            baseline::update(observed, member, began_at, &mut self.own, self.facts.now);
        }
    }

    /// Copies the ledger's changes into the status, and notes those that were replaced or taken back since `before`.
    fn list_changes(&mut self, before: &ReaderProgress) {
        let (state, progress) = (&self.observed.state, &mut self.progress);
        let mut listed: Vec<_> = state.view.changes.iter().chain(&state.view.covered).collect();
        listed.sort_by_key(|change| change.index);
        let pending = listed.into_iter().map(|change| PendingChange {
            revision: saturating_i64(change.index),
            first_revision: saturating_i64(change.first_index.unwrap_or(change.index)),
            source: Source::of(change).describe(state.view.namespace.as_str()),
            running: is_running(change),
            failed: change.state == RolloutChangeState::Failed,
            fixed: change.state == RolloutChangeState::Failed && self.observed.is_fixed(change),
            message: change.message.clone().map(show_keys),
        });
        self.own.changes = pending.collect();

        for old in &before.changes {
            let new = self.own.changes.iter().find(|change| change.revision == old.revision);
            if old.failed && new.is_none() {
                set_listed(&mut progress.replaced, old.revision, true);
            }
            // A change that leaves the ledger before its bake has begun, or while that is disturbed, was undone.
            let is_undone = before.stage.is_some() || progress.healthy_since.is_none();
            if old.running && new.map_or(is_undone, |new| !new.running) {
                self.own.failed_at = Some(self.facts.now.to_string());
                progress.undone = true;
                progress.checks.clear();
            }
        }

        // A watch or rollout that began before the ledger took it over keeps its earlier `first_revision`.
        let enabled_at = saturating_i64(state.enabled_at);
        let earlier = self
            .observed
            .projections
            .iter()
            .flat_map(|projection| &projection.stored);
        let earlier = earlier
            .map(|stored| stored.first_revision)
            .chain([progress.first_revision]);
        progress.first_revision = earlier.filter(|first| *first > 0).fold(enabled_at, i64::min);
        progress.revision = saturating_i64(state.content_revision).max(enabled_at);
        let unfinished = self.own.changes.iter().map(|change| change.first_revision - 1);
        progress.delivered_revision = unfinished.fold(progress.revision, i64::min);

        // A failure stays in the status until it has no consequences left.
        let is_withheld = self
            .own
            .changes
            .iter()
            .any(|change| change.failed && !change.fixed && progress.failed.contains(&change.revision));
        if !is_withheld && progress.pending_undos.is_empty() && self.failing().next().is_none() {
            self.progress.failure = None;
            self.progress.change_blamed = false;
            self.progress.failed.clear();
        }
    }

    /// Notes the changes that pods will not get as they were published: replaced ones, secrets for `ConfigMap`s, and
    /// files that they leave out.
    fn classify_changes(&mut self) {
        let observed = self.observed;
        let reads_only_files = |member: &Member<'_>| member.reads_config_map() && member.group.has_restart();
        let has_only_files = observed.groups.iter().all(|group| group.config_map().is_some())
            || (!self.members.is_empty() && self.members.iter().all(reads_only_files));
        for change in observed.state.view.changes.iter().chain(&observed.state.view.covered) {
            let index = saturating_i64(change.index);
            let publication = observed.publication(change);
            let is_untried = change.state == RolloutChangeState::Queued && change.message.is_none();
            // A change beneath temporary values gets its turn when they end.
            let is_hidden =
                publication.is_some_and(|found| found.hidden_keys > 0 && found.hidden_keys == found.replaced_keys);
            let is_replaced = publication.is_some_and(|found| found.is_replaced)
                && !is_hidden
                && (is_untried || observed.is_watch() || self.progress.replaced.contains(&index));
            set_listed(&mut self.progress.replaced, index, is_replaced);
            if let Some(found) = publication.filter(|found| has_only_files && found.withheld_keys > 0) {
                set_listed(&mut self.own.secret, index, found.projected_keys == 0);
                set_listed(&mut self.own.partly_secret, index, found.projected_keys > 0);
            }
            if let Some(found) = publication.filter(|_| is_running(change)) {
                self.own.unused.retain(|unused| unused.revision != index);
                self.own
                    .unused
                    .extend(unused::find(observed, &self.members, found, has_only_files));
            }
        }
        self.own
            .unused
            .drain(..self.own.unused.len().saturating_sub(MAX_INDEXES));
    }

    /// Returns when the attempt began, if the planner sees it for the first time and none of its changes was running
    /// before.
    fn follow_attempt(&mut self, before: &ReaderProgress) -> Option<Timestamp> {
        let (observed, now) = (self.observed, self.facts.now);
        let is_new_attempt = self.own.attempt != before.attempt;
        let since = observed.attempt().map(|attempt| to_time(attempt.since).min(now));

        // Watched applications have a change from its publish on, so they are monitored across attempts.
        let is_continuous =
            observed.is_watch() && !observed.watched().is_empty() && self.own.failed_at == before.failed_at;
        if (is_new_attempt || self.own.stage != before.stage) && !is_continuous {
            self.progress.healthy_since = None;
            self.progress.checks.clear();
            let failed_at = parse_time(self.own.failed_at.as_ref());
            let started_at = since.map(|since| since.max(failed_at.unwrap_or(since)));
            self.progress.started_at = started_at.map(|at| at.to_string());
            self.own.fetching_since = None;
            for member in &mut self.members {
                member.status.ready_pods = None;
                if is_new_attempt {
                    health::reset_pod_history(&mut member.status);
                }
            }
        }

        if !is_new_attempt {
            return None;
        }

        let restarts = self.members.iter().flat_map(|member| &member.status.restart);
        self.own
            .fetched
            .retain(|uid| restarts.clone().any(|restart| restart.exposed.contains(uid)));

        let since = since?;
        let was_running = |index: u64| {
            before
                .changes
                .iter()
                .any(|old| old.running && old.revision == saturating_i64(index))
        };
        if observed.running().any(|change| !was_running(change.index)) {
            let mut pods = self
                .members
                .iter()
                .flat_map(Member::pods)
                .filter(|pod| !pod.is_in(&before.excluded));
            self.own.began_in_outage =
                observed.is_urgent() && pods.any(|pod| baseline::is_troubled(pod, &self.own, now));
            self.own.untested = false;
            self.own.outage = None;
        }

        self.own.latest = observed.running().map(|change| saturating_i64(change.index)).collect();
        observed
            .running()
            .all(|change| !was_running(change.index))
            .then_some(since)
    }

    /// Returns when the oldest watched change was published, if monitoring starts from that change for the first time.
    fn follow_watch(&mut self) -> Option<Timestamp> {
        let watched = self.observed.watched();
        let (first, published_at) = watched.first()?;
        let after = saturating_i64(first.index) - 1;
        if after <= self.progress.suspects_after {
            return None;
        }
        self.progress.suspects_after = after;
        if self.observed.is_watch() {
            self.progress.started_at = Some(published_at.to_string());
            self.progress.checks.clear();
        }
        Some(*published_at)
    }
}
