//! The moves of a rollout that both the operator and publishers can cause.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::outcome;
use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context};
use crate::apply::journal::{AuditEventBuilder, Journal, name_in_event};
use crate::effect::inheriting_descendants;
use crate::ids::NamespacePath;
use crate::namespace::{ConfigNamespace, iter_lineage};
use crate::outcome::{Outcome, Rejection};
use crate::principal::Principal;
use crate::proposal::{RolloutOutcome, RolloutResult};
use crate::rollout::{Batch, HeldChange, HeldState, Rollout};
use crate::safeguards::ReaderRules;
use crate::state::{Change, StateView};

/// The most changes that an audit event names.
const MAX_NAMED_CHANGES: usize = 10;

pub(super) fn refuse(detail: impl Into<String>) -> Rejection {
    Rejection::RolloutRefused { detail: detail.into() }
}

/// A rollout while one command changes it. Each move returns its description for the audit log.
pub(super) struct MovingRollout<'a, 'v, V: StateView> {
    context: &'a Context<'v, V>,
    pub(super) lineage: Vec<Arc<ConfigNamespace>>,
    namespace: Arc<ConfigNamespace>,
    pub(super) rules: ReaderRules,
    pub(super) rollout: Rollout,
    /// The descendants whose own rollouts the command stops.
    stopped: Vec<Change>,
    /// The changes whose rollout the command ends.
    ended: Vec<RolloutOutcome>,
}

impl<'a, 'v, V: StateView> MovingRollout<'a, 'v, V> {
    pub(super) fn load(context: &'a Context<'v, V>, path: &NamespacePath) -> ApplyResult<Self, V> {
        let lineage = context.existing_lineage(path)?;
        let found = lineage.first().and_then(|own| {
            let (rules, rollout) = (own.settings.safeguards().rollout?, own.active_rollout()?);
            Some((Arc::clone(own), rules, rollout.clone()))
        });
        let (namespace, rules, rollout) = found.ok_or_else(|| refuse(format!("{path} has no rollout")))?;
        Ok(Self {
            context,
            lineage,
            namespace,
            rules,
            rollout,
            stopped: Vec::new(),
            ended: Vec::new(),
        })
    }

    pub(super) fn check_revision(&self, expected: u64) -> Result<(), Rejection> {
        let is_current = expected == self.rollout.revision;
        is_current
            .then_some(())
            .ok_or_else(|| refuse("the rollout has moved meanwhile; read its status again"))
    }

    /// The position of the running stage, past the last one during the bake; `None` if nothing is running.
    pub(super) fn position(&self) -> Option<usize> {
        self.rules.position(self.rollout.attempt.as_ref()?.stage.as_deref())
    }

    /// Returns the changes of `batch`, if they may still start.
    pub(super) fn check_batch(&self, batch: Option<&Batch>, is_retry: bool) -> Result<BTreeSet<u64>, Rejection> {
        let candidates = self.rollout.batches(iter_lineage(&self.lineage), is_retry);
        let Some(startable) = candidates.into_iter().max_by_key(BTreeSet::len) else {
            return Err(refuse(self.explain_nothing_to_start(is_retry)));
        };
        let is_current = |it: &&Batch| it.revision == self.rollout.revision && it.changes.is_subset(&startable);
        let batch = batch.filter(|it| !it.changes.is_empty()).filter(is_current);
        Ok(batch.ok_or(Rejection::VerdictOutdated)?.changes.clone())
    }

    fn explain_nothing_to_start(&self, is_retry: bool) -> &'static str {
        let is_failed = |it: &HeldChange| matches!(it.state, HeldState::Failed(_));
        let mut changes = self
            .rollout
            .changes
            .iter()
            .filter(|it| !it.is_running() && !it.is_paused());
        if changes.clone().any(|it| is_failed(it) == is_retry) {
            "the changes wait for the rollout of an ancestor; promote that one"
        } else if is_retry {
            "no change has failed"
        } else if changes.any(is_failed) {
            "only failed changes are held back; undo them, or promote with retry"
        } else {
            "every application has the published values"
        }
    }

    pub(super) fn describe(&self, indexes: &BTreeSet<u64>) -> String {
        let changes = self.rollout.changes.iter().filter(|it| indexes.contains(&it.index));
        let names = changes.take(MAX_NAMED_CHANGES).map(|it| match &it.request_id {
            Some(id) => format!("request {id}"),
            None => format!("revision {}", it.index),
        });
        let more = indexes.len().checked_sub(MAX_NAMED_CHANGES + 1);
        let more = more.map(|more| format!("{} more", more + 1));
        names.chain(more).collect::<Vec<_>>().join(", ")
    }

    /// Starts `batch` at the stage at `position`.
    pub(super) fn start(&mut self, batch: &BTreeSet<u64>, position: usize) -> String {
        if self.rollout.has_only_undos(batch) {
            return self.accept(batch);
        }
        self.rollout.begin(batch, self.context.position.index);
        self.enter_stage(position)
    }

    /// Moves to the stage at `position`, which the bake follows. After the bake, the changes become good.
    pub(super) fn enter_stage(&mut self, position: usize) -> String {
        let running = self.rollout.running();
        if position > self.rules.stages.len() {
            return self.accept(&running);
        }
        let Context { position: at, time, .. } = self.context;
        self.rollout.enter_stage(&self.rules, position, at.index, *time);
        match self.rules.stages.get(position) {
            Some(stage) => {
                let name = name_in_event(self.context, &stage.name);
                format!("stage {name} gets {}", self.describe(&running))
            }
            None => format!("every reader gets {}; the bake begins", self.describe(&running)),
        }
    }

    pub(super) fn accept(&mut self, batch: &BTreeSet<u64>) -> String {
        let description = format!("delivered {}", self.describe(batch));
        let before = self.rollout.changes.clone();
        self.rollout.accept(batch, self.context.position.index);
        for change in &before {
            if batch.contains(&change.index) {
                self.end(change, RolloutResult::Succeeded, "every reader has it");
            } else if self.rollout.changes.iter().all(|it| it.index != change.index) {
                self.end(change, RolloutResult::Replaced, "a later change has replaced its keys");
            }
        }
        description
    }

    /// Notes the outcome of the running changes for the audit log.
    pub(super) fn end_running(&mut self, result: RolloutResult, detail: &str) {
        let changes = self.rollout.changes.clone();
        for change in changes.iter().filter(|it| it.is_running()) {
            self.end(change, result, detail);
        }
    }

    fn end(&mut self, change: &HeldChange, result: RolloutResult, detail: &str) {
        self.ended.push(RolloutOutcome {
            index: change.index,
            request_id: change.request_id.clone(),
            target: "HTTP readers".to_owned(),
            result,
            detail: detail.to_owned(),
            ended_at: self.context.time,
        });
    }

    /// Holds the running changes back from every reader, including those of descendants that are rolling them out.
    pub(super) fn fail(&mut self, cause: &str) -> ApplyResult<String, V> {
        let index = self.context.position.index;
        let descendants = inheriting_descendants(self.context.view, &self.namespace.path);
        for descendant in descendants.map_err(ApplyError::Storage)? {
            let Some(mut rollout) = descendant.active_rollout().cloned() else {
                continue;
            };
            let is_failing = |own: &HeldChange| {
                let mut running = self.rollout.changes.iter().filter(|it| it.is_running());
                running.any(|it| it.overlaps(&own.namespace, own.first_index, own.index))
            };
            if rollout.changes.iter().any(|own| own.is_running() && is_failing(own)) {
                rollout.stop(&HeldState::Queued, index);
            }
            // This rollout holds them back now, so that one retry here releases them everywhere.
            for own in rollout.changes.iter_mut().filter(|own| is_failing(own)) {
                own.state = HeldState::Queued;
            }
            // A descendant that has finished its own bake gives them up too.
            for change in self.rollout.changes.iter().filter(|it| it.is_running()) {
                let is_listed = |own: &HeldChange| change.overlaps(&own.namespace, own.first_index, own.index);
                if descendant.path.is_below(&change.namespace) && !rollout.changes.iter().any(is_listed) {
                    let (position, state) = (
                        rollout.changes.partition_point(|it| it.index < change.index),
                        HeldState::Queued,
                    );
                    rollout.changes.insert(
                        position,
                        HeldChange {
                            state,
                            ..change.clone()
                        },
                    );
                    rollout.mark_switched(index);
                }
            }
            if descendant.active_rollout() != Some(&rollout) {
                self.stopped.push(put_rollout(&descendant, rollout));
            }
        }
        let description = format!("holding back {}: {cause}", self.describe(&self.rollout.running()));
        self.rollout.stop(&HeldState::Failed(cause.to_owned()), index);
        Ok(description)
    }

    /// Stores the rollout. Its audit `event` also wakes the readers that wait for a change.
    pub(super) fn finish(self, event: Option<(AuditEventBuilder, String)>) -> ApplyResult<StateUpdate, V> {
        let outcome = Outcome::RolloutMoved {
            revision: self.rollout.revision,
        };
        if self.namespace.active_rollout() == Some(&self.rollout) {
            return Ok(StateUpdate::unchanged(outcome));
        }
        let mut journal = Journal::new(self.context);
        if let Some((event, description)) = event {
            journal.record_event(event.comment(Some(&format!("rollout: {description}"))));
        }
        let path = &self.namespace.path;
        for ended in &self.ended {
            // The event of the move already names a direct write.
            if let Some(request) = outcome::find_request(self.context, path, ended)? {
                journal.record_event(outcome::to_event(&Principal::nodes(), path, Some(&request), ended));
            }
        }
        journal.put(put_rollout(&self.namespace, self.rollout));
        journal.put_all(self.stopped);
        Ok(journal.finish(outcome))
    }
}

fn put_rollout(namespace: &ConfigNamespace, rollout: Rollout) -> Change {
    Change::PutNamespace(Box::new(ConfigNamespace {
        rollout: Some(Arc::new(rollout)),
        ..namespace.clone()
    }))
}
