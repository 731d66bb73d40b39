//! Decides whether a batch has the changes that its members build on.
//!
//! Each queued edit of a file needs all those before it, so a full ledger has thousands of needs. They name few distinct
//! changes, and each of those is looked up once.
//!
//! A change needs an earlier one if it repeats that change's value or keeps one of its edits. If one change adds a line
//! to a file and the next adds another, the second value has both lines, and starting it alone would deliver the first
//! as well. The need is met if the batch has the earlier change too, or a still later one that overwrites the key.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use super::{Rollout, WithheldChange};
use crate::ids::{ConfigKey, NamespacePath};

impl Rollout {
    /// Drops the changes from `batch` that need one which it lacks.
    pub(super) fn with_needs_met(&self, batch: BTreeSet<u64>) -> BTreeSet<u64> {
        Needs::new(self).drop_unmet(batch)
    }

    /// Finds a withheld change whose value `change` lists or carries, and that `batch` neither includes nor overwrites.
    /// An urgent change waits for none.
    pub(crate) fn unmet_need(&self, change: &WithheldChange, batch: &BTreeSet<u64>) -> Option<&WithheldChange> {
        Needs::new(self).find_unmet(change, batch)
    }

    /// Maps the log index of each queued change to its [unmet need](Self::unmet_need), if it has one.
    pub fn unmet_needs(&self, batch: &BTreeSet<u64>) -> BTreeMap<u64, &WithheldChange> {
        let mut needs = Needs::new(self);
        let queued = self.changes.iter().filter(|change| change.is_queued());
        queued
            .filter_map(|change| Some((change.index, needs.find_unmet(change, batch)?)))
            .collect()
    }
}

/// An index of a ledger, which grows as keys are asked for.
pub(super) struct Needs<'r, 'k> {
    changes: &'r [WithheldChange],
    writers: BTreeMap<(&'k NamespacePath, &'k ConfigKey), Writers<'r>>,
    #[cfg(test)]
    checks: usize,
}

impl<'r: 'k, 'k> Needs<'r, 'k> {
    pub(super) fn new(rollout: &'r Rollout) -> Self {
        Self {
            changes: &rollout.changes,
            writers: BTreeMap::new(),
            #[cfg(test)]
            checks: 0,
        }
    }

    /// Dropping a change meets no need, so the order does not affect the result. It can strand both the earlier changes
    /// that it overwrote and the later ones that need it, so the passes alternate in direction.
    pub(super) fn drop_unmet(&mut self, mut batch: BTreeSet<u64>) -> BTreeSet<u64> {
        let changes = self.changes;
        let mut dependent: Vec<_> = changes.iter().filter(|change| !change.needs.is_empty()).collect();
        loop {
            let size = batch.len();
            dependent.reverse();
            for &change in &dependent {
                if batch.contains(&change.index) && self.find_unmet(change, &batch).is_some() {
                    batch.remove(&change.index);
                }
            }
            if batch.len() == size {
                return batch;
            }
        }
    }

    fn find_unmet(&mut self, change: &'k WithheldChange, batch: &BTreeSet<u64>) -> Option<&'r WithheldChange> {
        if change.is_urgent {
            return None;
        }
        let (changes, namespace) = (self.changes, &change.namespace);
        for (key, index) in &change.needs {
            #[cfg(test)]
            {
                self.checks += 1;
            }
            let writers = self
                .writers
                .entry((namespace, key))
                .or_insert_with(|| Writers::new(changes, namespace, key));
            let Some((needed, later)) = writers.split_at_publish(*index) else {
                continue;
            };
            let overwrites = |other: &&WithheldChange| other.index > change.index && batch.contains(&other.index);
            if !batch.contains(&needed.index) && !later.iter().rev().any(overwrites) {
                return Some(needed);
            }
        }
        None
    }
}

/// The changes that have a value of one key, oldest first.
struct Writers<'r> {
    changes: Vec<&'r WithheldChange>,
    /// The position in `changes` for each log index that was looked up.
    positions: BTreeMap<u64, Option<usize>>,
}

impl<'r> Writers<'r> {
    fn new(ledger: &'r [WithheldChange], namespace: &NamespacePath, key: &ConfigKey) -> Self {
        let writes = |change: &&WithheldChange| change.namespace == *namespace && change.versions.contains_key(key);
        Self {
            changes: ledger.iter().filter(writes).collect(),
            positions: BTreeMap::new(),
        }
    }

    /// Returns the first change that includes the publish at log `index`, and the changes after it.
    fn split_at_publish(&mut self, index: u64) -> Option<(&'r WithheldChange, &[&'r WithheldChange])> {
        let changes = &self.changes;
        let includes = |change: &&WithheldChange| (change.first_index..=change.index).contains(&index);
        let position = *self
            .positions
            .entry(index)
            .or_insert_with(|| changes.iter().position(includes));
        let (found, later) = changes.get(position?..)?.split_first()?;
        Some((*found, later))
    }
}
