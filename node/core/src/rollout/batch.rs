//! Chooses the changes that go through the stages together.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{HeldChange, HeldState, Rollout};
use crate::ids::NamespacePath;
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

/// Finds the ancestor whose rollout keeps the publishes `first..=last` of `source` from the first namespace of
/// `lineage`, with its entry for them.
pub fn waits_for_ancestor<'a>(
    lineage: impl IntoIterator<Item = &'a ConfigNamespace>,
    source: &NamespacePath,
    (first, last): (u64, u64),
) -> Option<(&'a NamespacePath, &'a HeldChange)> {
    let mut chain = inheritance_chain(lineage);
    let own = &chain.next()?.path;
    chain.find_map(|ancestor| {
        let rollout = ancestor.active_rollout()?;
        let is_selected = rollout.attempt.as_ref().is_some_and(|it| it.selects_namespace(own));
        let mut changes = rollout.changes.iter();
        let held = changes
            .find(|it| it.overlaps(source, first, last) && !(it.is_paused() || (is_selected && it.is_running())))?;
        Some((&ancestor.path, held))
    })
}

impl Rollout {
    /// Lists the batches that could start, best first: undos, urgent changes, then the changes of one namespace, so that a failure holds
    /// back no other namespace's change, then all together. With `is_retry`, those that have failed are added to each.
    ///
    /// `lineage` starts with the namespace of this rollout.
    pub fn batches<'a>(
        &self,
        lineage: impl IntoIterator<Item = &'a ConfigNamespace>,
        is_retry: bool,
    ) -> Vec<BTreeSet<u64>> {
        let lineage: Vec<_> = lineage.into_iter().collect();
        let is_released = |it: &&HeldChange| {
            waits_for_ancestor(lineage.iter().copied(), &it.namespace, (it.first_index, it.index)).is_none()
        };
        let waiting = self
            .changes
            .iter()
            .filter(|it| !it.is_running() && !it.is_paused())
            .filter(is_released);
        let (queued, failed): (Vec<_>, Vec<_>) = waiting.partition(|it| it.state == HeldState::Queued);
        let indexes = |changes: &[&HeldChange], is_wanted: &dyn Fn(&HeldChange) -> bool| -> BTreeSet<u64> {
            changes.iter().filter(|it| is_wanted(it)).map(|it| it.index).collect()
        };
        let (all_queued, all_failed) = (indexes(&queued, &|_| true), indexes(&failed, &|_| true));
        let mut batches = Vec::new();
        if !is_retry {
            batches.push(indexes(&queued, &|it| it.is_undo));
            batches.push(indexes(&queued, &|it| it.is_urgent));
            let sources = queued.iter().map(|it| &it.namespace);
            batches.extend(sources.map(|source| indexes(&queued, &|it| it.namespace == *source)));
            batches.push(all_queued);
        } else if !all_failed.is_empty() {
            batches.extend([all_failed.clone(), &all_failed | &all_queued]);
        }
        let mut seen = BTreeSet::from([BTreeSet::new()]);
        batches.retain(|batch| seen.insert(batch.clone()));
        batches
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
