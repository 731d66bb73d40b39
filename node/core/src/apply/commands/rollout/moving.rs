//! The moves of a rollout that both the operator and reviewers can cause.
//!
//! See [ledger](crate::rollout::Rollout) and [attempt](crate::rollout::Attempt) for the terms, and `rollout/hidden.rs`
//! for hidden changes.
//!
//! A handler calls `load`, makes its moves in memory, and calls `finish` to get the rows, audit events and webhooks.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::outcome;
use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context};
use crate::apply::failures::FailureRecords;
use crate::apply::journal::{AuditEventBuilder, Journal, name_in_event};
use crate::apply::staging::put_rollout;
use crate::apply::unsettled::check_delivers_no_trial;
use crate::audit::AuditAction;
use crate::cluster_version::Feature;
use crate::effect::inheriting_descendants;
use crate::ids::NamespacePath;
use crate::namespace::{ConfigNamespace, iter_lineage};
use crate::outcome::{Outcome, Rejection};
use crate::principal::Principal;
use crate::proposal::{RolloutOutcome, RolloutResult};
use crate::rollout::{Batch, ChangeState, Choice, Rollout, WithheldChange, untested_row, waits_for_ancestor};
use crate::rollout_settings::{ReaderStageRules, RolloutPlan};
use crate::state::{Change, StateView};
use crate::stored_text::{self, StoredText};
use crate::unsettled::{History, Unsettled};
use crate::webhook::WebhookEvent;

/// The most changes that an audit event names.
const MAX_NAMED_CHANGES: usize = 10;

/// What to do about a change that can no longer be aborted.
pub(super) const WAY_OUT: &str = "undo the request, or submit a revert for review";

pub(super) fn refuse(detail: impl Into<String>) -> Rejection {
    Rejection::RolloutRefused { detail: detail.into() }
}

/// A rollout while one command changes it. Each move returns its description for the audit log.
pub(super) struct MovingRollout<'a, 'v, V: StateView> {
    pub(super) context: &'a Context<'v, V>,
    pub(super) lineage: Vec<Arc<ConfigNamespace>>,
    pub(super) namespace: Arc<ConfigNamespace>,
    pub(super) plan: RolloutPlan,
    pub(super) rollout: Rollout,
    /// The descendants whose own rollouts the command stops.
    pub(super) stopped: Vec<Change>,
    /// The changes whose rollout the command ends.
    ended: Vec<RolloutOutcome>,
    /// The IDs of the changes that a reviewer's decision has moved, for the response.
    decided: Vec<String>,
    /// The changes that the command blames, and those that it accepts.
    failed: Vec<WithheldChange>,
    delivered: Vec<WithheldChange>,
    /// False if the served views would violate a schema without the changes that a temporary one hides.
    can_requeue_hidden: bool,
    /// The webhook to send for the audit event of the move.
    webhook: Option<WebhookEvent>,
}

impl<'a, 'v, V: StateView> MovingRollout<'a, 'v, V> {
    pub(super) fn load(context: &'a Context<'v, V>, path: &NamespacePath) -> ApplyResult<Self, V> {
        let lineage = context.existing_lineage(path)?;
        let found = lineage
            .first()
            .and_then(|own| Some((Arc::clone(own), own.rollout_plan()?, own.rollout_or_watch()?.clone())));
        let (namespace, plan, rollout) = found.ok_or_else(|| refuse(format!("{path} has no rollout")))?;
        Ok(Self {
            context,
            lineage,
            namespace,
            plan,
            rollout,
            stopped: Vec::new(),
            ended: Vec::new(),
            decided: Vec::new(),
            failed: Vec::new(),
            delivered: Vec::new(),
            can_requeue_hidden: context.has(Feature::HiddenChanges),
            webhook: None,
        })
    }

    /// Takes the batch that the leader has validated at the end of a bake: the running changes without the hidden ones.
    ///
    /// An empty batch means that they are not valid alone, and then the hidden changes are accepted with them.
    pub(super) fn with_validated(mut self, validated: Option<&Batch>) -> Self {
        self.can_requeue_hidden &= validated.is_none_or(|batch| !batch.changes.is_empty());
        self
    }

    pub(super) fn check_revision(&self, expected: u64) -> Result<(), Rejection> {
        let is_current = expected == self.rollout.revision;
        is_current
            .then_some(())
            .ok_or_else(|| refuse("the rollout has moved meanwhile; read its status again"))
    }

    /// The position of the running stage, past the last one during the bake; `None` if nothing is running.
    pub(super) fn position(&self) -> Option<usize> {
        self.plan.position(self.rollout.attempt.as_ref()?.stage.as_deref())
    }

    /// The running stage, if only a reviewer can move its changes on.
    pub(super) fn manual_stage(&self) -> Option<&ReaderStageRules> {
        let is_urgent = self.rollout.attempt.as_ref()?.is_urgent;
        let stage = self.plan.reader_stage(self.position()?);
        stage.filter(|stage| stage.is_manual && !is_urgent)
    }

    /// Whether the running stage has had its soak. The nodes can tell that themselves if there is no health to observe.
    pub(super) fn has_soaked(&self) -> bool {
        let Some(attempt) = &self.rollout.attempt else {
            return false;
        };
        let is_urgent_stage = attempt.is_urgent && attempt.stage.is_some();
        let end = attempt.planned_end(&self.plan);
        (attempt.has_soaked && !is_urgent_stage) || end.is_some_and(|end| self.context.time >= end)
    }

    /// Rejects aborting the running changes once their bake's period is over.
    pub(super) fn check_bake_is_not_over(&self) -> Result<(), Rejection> {
        let Some(bake) = self.rollout.attempt.as_ref().filter(|attempt| attempt.stage.is_none()) else {
            return Ok(());
        };
        // A bake does not run out while it is blocked, or while pods are still being replaced.
        let is_waiting = self.rollout.blocked.is_some() || (self.plan.restarts_pods() && bake.ends_at.is_none());
        if is_waiting && self.context.has(Feature::OneRollout) {
            return Ok(());
        }
        // A hidden change does not finish its bake, so the end of the period is no reason to refuse an abort.
        if self.context.has(Feature::HiddenChanges) && !self.rollout.hidden(&self.namespace.path).is_empty() {
            return Ok(());
        }
        let end = self.plan.bake.end_from(bake.since);
        // The operator begins the bake anew when pods turn unhealthy.
        let end = end.max(bake.ends_at.unwrap_or(end));
        if self.context.time >= end {
            return Err(refuse(format!("the bake ended at {end}; {WAY_OUT}")));
        }
        Ok(())
    }

    /// Returns the changes of `batch`, if they may still start.
    ///
    /// The leader has chosen and validated `batch`, and `choice` says which changes are eligible. If some could start
    /// but `batch` is missing or stale, this returns `VerdictOutdated`, so that the leader validates again.
    pub(super) fn check_batch(&self, batch: Option<&Batch>, choice: Choice<'_>) -> Result<BTreeSet<u64>, Rejection> {
        let candidates = self.rollout.batches_for(iter_lineage(&self.lineage), choice);
        let Some(startable) = candidates.into_iter().max_by_key(BTreeSet::len) else {
            return Err(self
                .explain_obstacle(choice)
                .unwrap_or_else(|| refuse(self.explain_nothing_to_start(choice.is_retry))));
        };
        let is_current = |it: &&Batch| it.revision == self.rollout.revision && it.changes.is_subset(&startable);
        let batch = batch.filter(|it| !it.changes.is_empty()).filter(is_current);
        Ok(batch.ok_or(Rejection::VerdictOutdated)?.changes.clone())
    }

    /// Names the change that keeps those of `choice` from starting.
    fn explain_obstacle(&self, choice: Choice<'_>) -> Option<Rejection> {
        let is_chosen = |change: &&WithheldChange| {
            change.has_failed() == choice.is_retry && choice.named.is_none_or(|id| change.has_id(id))
        };
        self.rollout.changes.iter().filter(is_chosen).find_map(|change| {
            let range = (change.first_index, change.index);
            if let Some((path, entry)) = waits_for_ancestor(iter_lineage(&self.lineage), &change.namespace, range) {
                let is_replacement =
                    |later: &&WithheldChange| later.index > change.index && later.shares_key_with(change);
                // The ancestor's entry has no keys left if later changes have overwritten them all. Then the change
                // that replaced it is the one to name.
                if entry.keys().next().is_none()
                    && let Some(replacement) = self.rollout.changes.iter().rfind(is_replacement)
                {
                    let problem = format!("{} was replaced before it passed the rollout of {path}", change.name());
                    return Some(Unsettled::in_rollout(&self.namespace.path, replacement).refuse(problem));
                }
                return Some(
                    Unsettled::in_rollout(path, entry).refuse("the changes wait for the rollout of an ancestor"),
                );
            }
            let needed = self.rollout.unmet_need(change, &BTreeSet::new())?;
            let problem = format!("{} includes values of an earlier change", change.name());
            Some(Unsettled::in_rollout(&self.namespace.path, needed).refuse(problem))
        })
    }

    fn explain_nothing_to_start(&self, is_retry: bool) -> &'static str {
        if is_retry {
            "no change has failed"
        } else if self.rollout.changes.iter().any(WithheldChange::is_queued) {
            "a temporary value hides the queued changes; end it, or promote them"
        } else if self.rollout.changes.iter().any(WithheldChange::has_failed) {
            "only failed changes are withheld; undo them, or retry them"
        } else {
            "every application has the published values"
        }
    }

    pub(super) fn describe(&self, indexes: &BTreeSet<u64>) -> StoredText {
        let changes = self.rollout.entries().filter(|it| indexes.contains(&it.index));
        let names = changes.take(MAX_NAMED_CHANGES).map(WithheldChange::name);
        let more = indexes.len().checked_sub(MAX_NAMED_CHANGES + 1);
        let more = more.map(|more| stored_text::count_of_others(more + 1));
        StoredText::list(names.chain(more))
    }

    /// Notes for the response that a reviewer's decision moves the changes at `indexes`.
    pub(super) fn note_decided(&mut self, indexes: &BTreeSet<u64>) {
        let changes = self.rollout.entries().filter(|change| indexes.contains(&change.index));
        self.decided = changes.map(WithheldChange::id).collect();
    }

    /// Starts `batch` at the stage at `position`.
    pub(super) fn start(&mut self, batch: &BTreeSet<u64>, position: usize) -> StoredText {
        // Undos need no stages: they reach everyone at once.
        if self.rollout.has_only_undos(batch) {
            return self.accept(batch);
        }
        self.rollout.begin(batch, self.context.position.index);
        self.enter_stage(position)
    }

    /// Moves to the stage at `position`, which the bake follows. After the bake, the changes become good.
    pub(super) fn enter_stage(&mut self, position: usize) -> StoredText {
        let running = self.rollout.running();
        if position > self.plan.stages.len() {
            return self.accept(&running);
        }
        let Context { position: at, time, .. } = self.context;
        self.rollout.enter_stage(&self.plan, position, at.index, *time);
        let changes = self.describe(&running);
        match self.plan.stages.get(position) {
            Some(stage) => stored_text::stage_gets(&name_in_event(self.context, &stage.name), &changes),
            None => stored_text::bake_begins(&changes),
        }
    }

    /// Makes `batch` part of the last good values, and notes the outcome of each change that this ends. Hidden changes
    /// return to the queue instead, if the others are valid without them.
    pub(super) fn accept(&mut self, batch: &BTreeSet<u64>) -> StoredText {
        let batch = &if self.can_requeue_hidden {
            self.rollout
                .requeue_hidden(&self.namespace.path, batch, self.context.position.index)
        } else {
            batch.clone()
        };
        self.delivered = self.entries_at(batch);
        let description = stored_text::delivered(&self.describe(batch));
        let before = self.rollout.changes.clone();
        if self.context.has(Feature::UnsettledChanges) {
            self.rollout.accept(batch, self.context.position.index);
        } else {
            self.rollout.legacy_accept(batch, self.context.position.index);
        }
        // A change that a temporary one hides is not finished: it is rolled out once the temporary one ends.
        let unfinished: BTreeSet<_> = self.rollout.unfinished().map(|change| change.index).collect();
        for change in &before {
            if batch.contains(&change.index) {
                self.end(change, RolloutResult::Succeeded, &stored_text::every_reader_has_it());
            } else if !unfinished.contains(&change.index) {
                self.end(change, RolloutResult::Replaced, &stored_text::keys_replaced());
            }
        }
        description
    }

    /// Ends the hidden changes that can no longer return, because a delivered change has replaced what hid them.
    fn end_hidden_changes(&mut self) -> Result<(), V::Error> {
        if self.delivered.is_empty() || !self.context.has(Feature::HiddenChanges) {
            return Ok(());
        }
        let unfinished = |rollout: &Rollout| rollout.unfinished().map(|change| change.index).collect();
        let before: BTreeSet<u64> = unfinished(&self.rollout);
        let mut history = History::new(self.context.view);
        for change in &self.delivered {
            self.rollout.forget_replaced_temporaries(&mut history, change)?;
        }
        let ended = &before - &unfinished(&self.rollout);
        self.end_all(&ended, RolloutResult::Replaced, &stored_text::keys_replaced());
        Ok(())
    }

    /// Notes the outcome of the changes at `indexes` for the audit log and the webhooks.
    ///
    /// It changes no state in the ledger, and ignores an index that the ledger no longer lists.
    pub(super) fn end_all(&mut self, indexes: &BTreeSet<u64>, result: RolloutResult, detail: &StoredText) {
        for change in &self.entries_at(indexes) {
            self.end(change, result, detail);
        }
    }

    fn entries_at(&self, indexes: &BTreeSet<u64>) -> Vec<WithheldChange> {
        self.rollout
            .entries()
            .filter(|change| indexes.contains(&change.index))
            .cloned()
            .collect()
    }

    fn end(&mut self, change: &WithheldChange, result: RolloutResult, detail: &StoredText) {
        self.ended.push(RolloutOutcome {
            index: change.index,
            request_id: change.request_id.clone(),
            target: self.plan.target(self.rollout.scope).into(),
            result,
            detail: detail.to_string(),
            ended_at: self.context.time,
        });
    }

    /// Withholds `changes` from every reader, including those of descendants that are rolling them out or have them.
    /// An activation stays with the readers that it has reached.
    ///
    /// They stay in the ledger as failed. The caller notes their outcome with `end_all` first.
    pub(super) fn fail(&mut self, changes: &BTreeSet<u64>, cause: &StoredText) -> ApplyResult<StoredText, V> {
        let index = self.context.position.index;
        self.failed = self.entries_at(changes);
        // An urgent change does not wait for the changes whose values it repeats, so it must fail with them.
        let repeats = self.rollout.urgent_repeats(changes);
        let repeat_cause = stored_text::carries_failed_values(&self.describe(changes));
        self.end_all(&repeats, RolloutResult::Failed, &repeat_cause);
        if !self.decided.is_empty() {
            self.note_decided(&(changes | &repeats));
        }

        let mut listed = self.entries_at(&(changes | &repeats));
        if self.context.has(Feature::HiddenChanges) {
            // A descendant may serve the keys that a temporary change covers here.
            for change in listed.iter_mut().filter(|change| !change.hidden_by.is_empty()) {
                change.versions.clone_from(&change.bases);
            }
        }
        // Only a rollout for HTTP readers decides what descendants get.
        let stops_descendants = self.rollout.scope.has_readers();
        let failing: Vec<_> = listed
            .iter()
            .filter(|change| stops_descendants && !change.is_activation())
            .collect();

        let mut history = History::new(self.context.view);
        let descendants = inheriting_descendants(self.context.view, &self.namespace.path);
        for descendant in descendants.map_err(ApplyError::Storage)? {
            let Some(mut rollout) = descendant.rollout_or_watch().cloned() else {
                continue;
            };
            let inherits = descendant.rolls_out_inherited(rollout.scope);
            let is_inherited = |change: &&&WithheldChange| {
                descendant.path == change.namespace || (inherits && descendant.path.is_below(&change.namespace))
            };
            // `give_up` queues the change in the descendant rather than failing it, so that one retry here releases it
            // everywhere.
            for change in failing.iter().filter(is_inherited) {
                rollout
                    .give_up(&mut history, change, index)
                    .map_err(ApplyError::Storage)?;
            }
            if descendant.rollout_or_watch() != Some(&rollout) {
                self.stopped.push(put_rollout(&descendant, rollout));
            }
        }

        let description = stored_text::holding_back(&self.describe(changes), cause);
        self.rollout
            .withdraw(changes, &ChangeState::Failed(cause.to_string()), index);
        if !repeats.is_empty() {
            self.rollout
                .withdraw(&repeats, &ChangeState::Failed(repeat_cause.into()), index);
        }
        Ok(description)
    }

    /// Like [`Self::fail`]. The other changes keep running only if the leader has `validated` them without the failed ones.
    pub(super) fn fail_some(
        &mut self,
        changes: &BTreeSet<u64>,
        cause: &StoredText,
        validated: Option<&Batch>,
    ) -> ApplyResult<StoredText, V> {
        let validated = validated.filter(|batch| batch.revision == self.rollout.revision);
        let served = self.rollout.served();
        let description = self.fail(changes, cause)?;
        let remaining = self.rollout.served();
        // `served` lists the changes that some readers have. If only a part of them remains, that combination of values
        // is new and may violate a schema. Unless the leader has found it valid, the rest returns to the queue.
        let is_new_view = !remaining.is_empty() && remaining != served;
        if is_new_view && !remaining.is_subset(&validated.ok_or(Rejection::VerdictOutdated)?.changes) {
            self.rollout.step_back(self.context.position.index);
        }
        Ok(description)
    }

    /// Corrects the outcome of an accepted change with what only the operator knows.
    pub(super) fn qualify_outcome(&mut self, index: u64, result: RolloutResult) {
        let detail = match result {
            RolloutResult::Untested => stored_text::stage_ran_no_pod(),
            RolloutResult::Replaced => stored_text::keys_replaced(),
            RolloutResult::Skipped if self.context.has(Feature::AdoptedConfigMaps) => {
                stored_text::keys_reach_no_workload()
            }
            RolloutResult::Skipped => stored_text::keys_are_secrets(),
            RolloutResult::Succeeded | RolloutResult::Failed | RolloutResult::Aborted => return,
        };
        for outcome in self.ended.iter_mut().filter(|outcome| outcome.index == index) {
            outcome.result = result;
            outcome.detail = detail.to_string();
        }
    }

    /// Stores the rollout at the end of a soak, and tells the reviewers if it now waits for them.
    pub(super) fn finish_soak(mut self) -> ApplyResult<StateUpdate, V> {
        let Some(stage) = self.manual_stage().filter(|_| self.context.has(Feature::RolloutWaits)) else {
            return self.finish(None);
        };
        let stage = name_in_event(self.context, &stage.name);
        let description = stored_text::stage_has_soaked(&stage, &self.describe(&self.rollout.running()));
        let event = AuditEventBuilder::new(
            AuditAction::NamespaceUpdated,
            &Principal::operator(),
            &self.namespace.path,
        );
        self.webhook = Some(WebhookEvent::Submitted);
        self.finish(Some((event, description)))
    }

    /// Stores the rollout. Its audit `event` also wakes the readers that wait for a change.
    pub(super) fn finish(mut self, event: Option<(AuditEventBuilder, StoredText)>) -> ApplyResult<StateUpdate, V> {
        // Every move ends here, so none can accept a deploy that would make a temporary value permanent.
        check_delivers_no_trial(self.context, self.delivered.iter())?;
        self.end_hidden_changes().map_err(ApplyError::Storage)?;
        let outcome = Outcome::RolloutMoved {
            revision: self.rollout.revision,
            decided: self.decided,
        };
        if self.namespace.rollout_or_watch() == Some(&self.rollout) {
            return Ok(StateUpdate::unchanged(outcome));
        }

        let mut journal = Journal::new(self.context);
        if let Some((event, description)) = event {
            journal.record_event(event.comment(stored_text::rollout_moved(&description)));
            if let Some(webhook) = self.webhook {
                journal.enqueue_webhooks(self.context, &self.lineage, webhook)?;
            }
        }

        let path = &self.namespace.path;
        for ended in &self.ended {
            journal.put_all(outcome::mark_if_skipped(self.context, path, ended));
            if ended.result == RolloutResult::Untested && self.context.has(Feature::LateUndo) {
                journal.put_all(untested_row(path, ended.index));
            }
            let request = outcome::find_request(self.context, path, ended)?;
            let deliveries = journal.outcome_deliveries(self.context, &self.lineage);
            // The event of the move already names a direct write, so that gets its own event only for a message.
            if request.is_some() || !deliveries.is_empty() {
                journal.record_event(outcome::to_event(&Principal::nodes(), path, request.as_ref(), ended));
                journal.enqueue(self.context, deliveries)?;
            }
        }

        // The ledger lists a failure only for a while, so each key's own entry records it too.
        if self.context.has(Feature::LastingFailures) {
            let mut records = FailureRecords::new(self.context);
            for change in &self.failed {
                records.add(path, change).map_err(ApplyError::Storage)?;
            }
            records.clear(path, &self.delivered).map_err(ApplyError::Storage)?;
            journal.put_all(records.into_rows());
        }

        journal.put(put_rollout(&self.namespace, self.rollout));
        journal.put_all(self.stopped);
        Ok(journal.finish(outcome))
    }
}
