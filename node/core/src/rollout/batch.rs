//! Chooses the changes that go through the stages together.
//!
//! A batch is a set of changes in a rollout's ledger, given by their log indexes. This module proposes batches in order
//! of preference, and the leader starts one with which the served views stay valid. A change is left out while an
//! ancestor's rollout still withholds it, or while it needs an earlier change that the batch lacks.
//!
//! A change needs an earlier one if it repeats that change's value or keeps one of its edits. `is_undo` marks only the
//! undos from before cluster version 5.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::needs::Needs;
use super::{Rollout, WithheldChange};
use crate::ids::{NamespacePath, RequestId};
use crate::namespace::{ConfigNamespace, inheritance_chain};

/// Changes with which the leader found the served views valid.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Batch {
    /// The [`Rollout::revision`] that the leader read.
    pub revision: u64,
    /// Log indexes of the changes.
    pub changes: BTreeSet<u64>,
}

/// Which changes a move may start. The default is the operator's choice.
#[derive(Clone, Copy, Default)]
pub struct Choice<'a> {
    /// Starts failed changes rather than queued ones.
    pub is_retry: bool,
    /// A reviewer may also start a change that no stage can test, because a temporary value hides it.
    pub is_manual: bool,
    /// The only change to start.
    pub named: Option<&'a RequestId>,
}

impl Choice<'_> {
    fn allows(self, change: &WithheldChange) -> bool {
        // An activation that has failed goes on from the stage that it has reached, and only by name.
        // `kept_by` is set on an activation that has reached some readers.
        let is_waiting = change.is_queued() || (change.has_failed() && change.kept_by.is_none());
        let is_testable = change.hidden_by.is_empty() || change.is_urgent;
        is_waiting && (is_testable || self.is_manual) && self.named.is_none_or(|id| change.has_id(id))
    }
}

/// Finds the ancestor whose rollout keeps the publishes `first..=last` of `source` from the first namespace of
/// `lineage`, with its entry for them.
///
/// `source` is the namespace in which they were published, and `first..=last` are log indexes.
pub fn waits_for_ancestor<'a>(
    lineage: impl IntoIterator<Item = &'a ConfigNamespace>,
    source: &NamespacePath,
    (first, last): (u64, u64),
) -> Option<(&'a NamespacePath, &'a WithheldChange)> {
    let mut chain = inheritance_chain(lineage);
    let own = &chain.next()?.path;
    chain.find_map(|ancestor| {
        // A rollout that has been removed still remembers its failures.
        // Only a ledger that runs `spec.rollout` decides what descendants get.
        let rollout = ancestor.rollout.as_deref().filter(|found| found.scope.has_readers())?;
        let is_selected = rollout.attempt.as_ref().is_some_and(|it| it.selects_namespace(own));
        // The namespace already gets the change if it keeps it as an activation, if the change is paused (every reader
        // has those), or if the change is running in a stage that selects the namespace.
        let is_released = |change: &WithheldChange| {
            let is_kept = change.kept_by.as_ref().is_some_and(|kept| kept.selects_namespace(own));
            is_kept || change.is_paused() || (is_selected && change.is_running())
        };
        // A covered change was overwritten before it was accepted, so it still counts as withheld. A remainder belongs
        // to a change that was accepted, and counts only if it has failed.
        let covered = rollout
            .covered
            .iter()
            .filter(|change| !change.is_remainder || change.has_failed());
        let mut entries = rollout.changes.iter().chain(covered);
        let withheld = entries.find(|change| change.overlaps(source, first, last) && !is_released(change))?;
        Some((&ancestor.path, withheld))
    })
}

impl Rollout {
    /// Like [`Self::batches_for`], for the operator.
    pub fn batches<'a>(
        &self,
        lineage: impl IntoIterator<Item = &'a ConfigNamespace>,
        is_retry: bool,
    ) -> Vec<BTreeSet<u64>> {
        self.batches_for(
            lineage,
            Choice {
                is_retry,
                ..Choice::default()
            },
        )
    }

    /// Lists the batches that could start, best first: undos, activations, urgent changes, the changes of one namespace
    /// (so that a failure withholds no other namespace's change), and then all together. A retry starts the failed
    /// changes, alone or with the queued ones.
    ///
    /// `lineage` starts with the namespace of this rollout.
    pub fn batches_for<'a>(
        &self,
        lineage: impl IntoIterator<Item = &'a ConfigNamespace>,
        choice: Choice<'_>,
    ) -> Vec<BTreeSet<u64>> {
        let lineage: Vec<_> = lineage.into_iter().collect();
        let is_released = |it: &&WithheldChange| {
            waits_for_ancestor(lineage.iter().copied(), &it.namespace, (it.first_index, it.index)).is_none()
        };
        let waiting = self
            .changes
            .iter()
            .filter(|change| choice.allows(change))
            .filter(is_released);
        let (queued, failed): (Vec<_>, Vec<_>) = waiting.partition(|change| change.is_queued());

        let indexes = |changes: &[&WithheldChange], is_wanted: &dyn Fn(&WithheldChange) -> bool| -> BTreeSet<u64> {
            changes.iter().filter(|it| is_wanted(it)).map(|it| it.index).collect()
        };
        let (all_queued, all_failed) = (indexes(&queued, &|_| true), indexes(&failed, &|_| true));

        let mut batches = Vec::new();
        if !choice.is_retry {
            batches.push(indexes(&queued, &|it| it.is_undo));
            batches.push(indexes(&queued, &WithheldChange::is_activation));
            batches.push(indexes(&queued, &|it| it.is_urgent));
            let mut seen_sources = BTreeSet::new();
            let sources = queued
                .iter()
                .map(|it| &it.namespace)
                .filter(|source| seen_sources.insert(*source));
            batches.extend(sources.map(|source| indexes(&queued, &|it| it.namespace == *source)));
            batches.push(all_queued);
        } else if !all_failed.is_empty() {
            batches.extend([all_failed.clone(), &all_failed | &all_queued]);
        }

        // Starting with the empty set drops empty batches along with the repeated ones.
        let mut seen = BTreeSet::from([BTreeSet::new()]);
        batches.dedup();
        let mut needs = Needs::new(self);
        // Take out of each batch the changes that need one which it lacks. This can leave it empty.
        let whole = batches.into_iter().map(|batch| needs.drop_unmet(batch));

        // A fix that keeps part of a failed change needs that change, so the batches above leave it out. A reviewer who
        // names it can start it all the same.
        let named_fix = queued
            .first()
            .filter(|change| choice.named.is_some() && !choice.is_retry && !change.corrects.is_empty());
        let with_fix = named_fix.map(|fix| self.batch_of_fix(fix)).filter(|batch| {
            let mut members = self.changes.iter().filter(|change| batch.contains(&change.index));
            members.all(|change| is_released(&change))
        });

        whole
            .chain(with_fix)
            .filter(|batch| seen.insert(batch.clone()))
            .collect()
    }

    /// Whether `batch` can start now: nothing is running, or it has only undos or only urgent changes.
    pub fn can_start(&self, batch: &BTreeSet<u64>) -> bool {
        self.attempt.is_none() || self.has_only_undos(batch) || self.is_urgent(batch)
    }

    pub(crate) fn is_urgent(&self, batch: &BTreeSet<u64>) -> bool {
        let mut changes = self.changes.iter().filter(|it| batch.contains(&it.index));
        changes.all(|it| it.is_urgent)
    }

    /// Whether `batch` has only undos, which reach everyone at once, even while other changes are running.
    pub fn has_only_undos(&self, batch: &BTreeSet<u64>) -> bool {
        let mut changes = self.changes.iter().filter(|it| batch.contains(&it.index));
        changes.all(|it| it.is_undo)
    }
}
