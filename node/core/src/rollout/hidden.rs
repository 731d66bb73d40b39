//! Keeps a change from finishing its bake while a temporary one hides its values from the applications.
//!
//! For example, a change sets `pool` to 50, and a temporary change then sets it to 5. While both run, pods get 5, so
//! their health says nothing about 50. The first change is *hidden*: it returns to the queue with the temporary change
//! in its `hidden_by`, and goes through the stages once that has ended.
//!
//! `owner` is the namespace of the rollout. Its ledger can also list changes of its ancestors and descendants, but its
//! own readers never get those of descendants. A change is *served* while it is running or paused, unless it is an
//! activation. Sets of `u64` hold the log indexes of changes.

use std::collections::{BTreeMap, BTreeSet};

use super::{ChangeState, Rollout, WithheldChange};
use crate::ids::{ConfigKey, NamespacePath, RequestId};

impl Rollout {
    /// Like [`Self::find`], but also finds a change whose keys all have a temporary value.
    pub fn find_unfinished(&self, id: &RequestId) -> Option<&WithheldChange> {
        self.unfinished().find(|change| change.has_id(id))
    }

    /// Lists the changes that have yet to pass the stages, now or once a temporary change has ended.
    pub fn unfinished(&self) -> impl Iterator<Item = &WithheldChange> {
        let returning = self.covered.iter().filter(|change| !change.hidden_by.is_empty());
        self.changes.iter().chain(returning)
    }

    /// Lists the served changes of which a running temporary change hides a value from the readers of `owner`.
    pub fn hidden(&self, owner: &NamespacePath) -> BTreeSet<u64> {
        self.hiding_changes(owner).into_keys().collect()
    }

    /// Returns the changes that `batch` hides to the queue, with those that need them. They pass the stages again once
    /// they are uncovered. Returns what is left of `batch`.
    ///
    /// It is called just before `batch` is accepted, and `index` is the log index of that command.
    pub(crate) fn requeue_hidden(&mut self, owner: &NamespacePath, batch: &BTreeSet<u64>, index: u64) -> BTreeSet<u64> {
        let mut hidden = self.hiding_changes(owner);
        hidden.retain(|_, hiding| !hiding.is_disjoint(batch));
        if hidden.is_empty() {
            return batch.clone();
        }
        let indexes = hidden.keys().copied().collect();
        // What readers would keep: the served changes that neither are hidden nor build on a hidden one, and all
        // activations.
        let remaining = &self.with_needs_met(&self.served() - &indexes) | &self.indexes(WithheldChange::is_activation);
        // A temporary change that needs what it hides cannot be served alone.
        if hidden.values().any(|hiding| hiding.is_disjoint(&remaining)) {
            return batch.clone();
        }
        self.withdraw(&indexes, &ChangeState::Queued, index);
        for change in &mut self.changes {
            let hiding = hidden.remove(&change.index).unwrap_or_default();
            change.hidden_by.extend(&hiding & &remaining);
        }
        batch & &remaining
    }

    /// Maps the log index of each hidden change to those of the changes that hide it.
    fn hiding_changes(&self, owner: &NamespacePath) -> BTreeMap<u64, BTreeSet<u64>> {
        // Of the running changes of a key, readers get the newest one in the nearest namespace.
        let mut on_top = BTreeMap::<&ConfigKey, &WithheldChange>::new();
        for change in self
            .changes
            .iter()
            .filter(|change| change.is_running() && !change.namespace.is_below(owner))
        {
            for key in change.versions.keys() {
                if on_top
                    .get(key)
                    .is_none_or(|other| !other.namespace.is_below(&change.namespace))
                {
                    on_top.insert(key, change);
                }
            }
        }
        on_top.retain(|_, change| change.is_temporary());

        let served = self.served();
        let mut hidden = BTreeMap::<u64, BTreeSet<u64>>::new();
        for change in self
            .changes
            .iter()
            .filter(|change| served.contains(&change.index) && !change.namespace.is_below(owner))
        {
            for key in change.versions.keys() {
                // A temporary change hides neither itself, nor a change whose value it repeats or whose edits it keeps.
                if let Some(top) = on_top.get(key)
                    && top.index != change.index
                    && !top.needs.contains(&(key.clone(), change.index))
                {
                    hidden.entry(change.index).or_default().insert(top.index);
                }
            }
        }
        hidden
    }
}
