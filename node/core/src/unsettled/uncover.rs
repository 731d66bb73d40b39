//! Brings a rollout's ledger in line with the history, after a change that its readers had has been taken away or replaced.
//!
//! Each entry of the ledger caches, in `versions`, what readers get without it. An entry whose keys were all
//! overwritten by accepted changes is covered, and caches nothing. Suppose that a failed change of `pool` is covered by
//! a temporary one. When that expires, the failed value is on top again. Uncovering computes the cache again, so that
//! the rollout withholds that value as before.
//!
//! An entry's `bases` has every key that its change wrote, even a covered one. Its `hidden_by` has the log indexes of
//! the temporary changes whose end it waits for. A remainder is the untested part of an accepted change, which stays in
//! the ledger.

use std::collections::BTreeSet;

use super::History;
use crate::ids::{ConfigKey, NamespacePath};
use crate::rollout::{ChangeState, Rollout, WithheldChange};
use crate::state::StateView;

impl Rollout {
    /// Computes again what readers get for the keys of `change`, after it has ended or has lost its acceptance. Returns a
    /// key for which they would need a value that is no longer stored.
    pub(crate) fn uncover<V: StateView>(
        &mut self,
        history: &mut History<'_, V>,
        change: &WithheldChange,
    ) -> Result<Option<ConfigKey>, V::Error> {
        let namespace = &change.namespace;
        let mut lost = None;
        if self.entries().all(|entry| entry.namespace != *namespace) {
            return Ok(None);
        }
        for key in change.versions.keys() {
            let entries: Vec<_> = self.entries().collect();
            // From the top of the key down, this lists the log index of each entry that has to withhold it, with the
            // layer beneath that entry. The lowest of these layers is what every reader can get.
            let uncovered = history.leave_out(namespace, key, &entries)?;
            let last_good = match uncovered.last() {
                Some((_, layer)) => layer.clone(),
                None => history.top(namespace, key)?,
            };
            lost = lost.or_else(|| uncovered.iter().find(|(_, layer)| layer.is_lost).map(|_| key.clone()));
            // A listed entry serves the layer beneath it, or 0 if that has no value. Any other entry that wrote the key
            // stays covered, and if the value that covers it is temporary, it waits for that to end.
            for entry in self.entries_mut().filter(|entry| entry.namespace == *namespace) {
                entry.versions.remove(key);
                if let Some((_, beneath)) = uncovered.iter().find(|(index, _)| *index == entry.index) {
                    entry
                        .versions
                        .insert(key.clone(), beneath.digest.map_or(0, |_| beneath.number));
                } else if last_good.temporary.is_some() && entry.bases.contains_key(key) {
                    entry.hidden_by.insert(last_good.index);
                }
            }
        }
        // Move each entry to `changes` if it now withholds a key, and otherwise to `covered`.
        self.sort_entries();
        Ok(lost)
    }

    /// Stops waiting for the end of the temporary changes whose values `accepted` has replaced for good. If it is undone,
    /// [`Self::uncover`] notes them again.
    pub(crate) fn forget_replaced_temporaries<V: StateView>(
        &mut self,
        history: &mut History<'_, V>,
        accepted: &WithheldChange,
    ) -> Result<(), V::Error> {
        if accepted.is_temporary() || self.entries().all(|entry| entry.hidden_by.is_empty()) {
            return Ok(());
        }
        let namespace = &accepted.namespace;
        // The temporary changes that were on top of the keys when `accepted` was published.
        let mut replaced = BTreeSet::new();
        for (key, base) in &accepted.bases {
            replaced.append(&mut temporaries_at(history, namespace, key, *base)?);
        }
        let entries: Vec<_> = self.entries().collect();
        let mut forgotten = Vec::new();
        for entry in &entries {
            let mut gone = &entry.hidden_by & &replaced;
            // A temporary change of several keys may still hide another one.
            // So it is forgotten only if none of the entry's other keys has it in a layer that readers can still get.
            for key in entry.bases.keys().filter(|key| !accepted.bases.contains_key(key)) {
                if gone.is_empty() {
                    break;
                }
                let mut last_good = history.last_version(namespace, key)?;
                for (index, beneath) in history.leave_out(namespace, key, &entries)? {
                    gone.remove(&index);
                    last_good = beneath.number;
                }
                gone = &gone - &temporaries_at(history, namespace, key, last_good)?;
            }
            forgotten.push(gone);
        }
        for (entry, gone) in self.entries_mut().zip(forgotten) {
            entry.hidden_by = &entry.hidden_by - &gone;
        }
        Ok(())
    }

    /// Queues an inherited `change` again, even if this rollout had accepted it, because it has failed in an ancestor's.
    /// One retry there then releases it everywhere.
    pub(crate) fn give_up<V: StateView>(
        &mut self,
        history: &mut History<'_, V>,
        change: &WithheldChange,
        index: u64,
    ) -> Result<(), V::Error> {
        let is_same = |own: &WithheldChange| change.overlaps(&own.namespace, own.first_index, own.index);
        // A remainder would stand for only a part of the change, so drop it, and list the change whole below.
        self.covered.retain(|own| !(own.is_remainder && is_same(own)));
        // If this rollout has accepted the change, list it again and compute what readers get without it. If it is
        // serving the change now, all its served changes return to the queue. `index` is the current log index.
        if !self.entries().any(is_same) {
            self.changes.push(WithheldChange {
                state: ChangeState::Queued,
                deployed_to: None,
                ..change.clone()
            });
            self.uncover(history, change)?;
            self.mark_switched(index);
        } else if !self.served().is_disjoint(&self.indexes(is_same)) {
            self.step_back(index);
        }
        for own in self.entries_mut().filter(|own| is_same(own)) {
            own.state = ChangeState::Queued;
        }
        Ok(())
    }
}

/// Lists the log indexes of the temporary changes that lie on top of a key at version `number`.
fn temporaries_at<V: StateView>(
    history: &mut History<'_, V>,
    namespace: &NamespacePath,
    key: &ConfigKey,
    number: u64,
) -> Result<BTreeSet<u64>, V::Error> {
    let mut indexes = BTreeSet::new();
    let mut layer = history.at(namespace, key, number)?;
    while layer.temporary.is_some() {
        indexes.insert(layer.index);
        layer = history.at(namespace, key, layer.original - 1)?;
    }
    Ok(indexes)
}
