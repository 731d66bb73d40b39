//! Brings a rollout's ledger in line with the history, after a change that its readers had has been taken away.

use super::History;
use crate::ids::ConfigKey;
use crate::rollout::{HeldChange, HeldState, Rollout};
use crate::state::StateView;

impl Rollout {
    /// Computes again what readers get for the keys of `change`, after it has ended or has lost its acceptance. Returns a
    /// key for which they would need a value that is no longer stored.
    pub(crate) fn uncover<V: StateView>(
        &mut self,
        history: &mut History<'_, V>,
        change: &HeldChange,
    ) -> Result<Option<ConfigKey>, V::Error> {
        let namespace = &change.namespace;
        let mut lost = None;
        if self.entries().all(|entry| entry.namespace != *namespace) {
            return Ok(None);
        }
        for key in change.versions.keys() {
            let entries: Vec<_> = self.entries().collect();
            let uncovered = history.leave_out(namespace, key, &entries)?;
            let last_good = match uncovered.last() {
                Some((_, layer)) => layer.clone(),
                None => history.top(namespace, key)?,
            };
            lost = lost.or_else(|| uncovered.iter().find(|(_, layer)| layer.is_lost).map(|_| key.clone()));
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
        self.sort_entries();
        Ok(lost)
    }

    /// Queues an inherited `change` again, even if this rollout had accepted it, because it has failed in an ancestor's.
    /// One retry there then releases it everywhere.
    pub(crate) fn give_up<V: StateView>(
        &mut self,
        history: &mut History<'_, V>,
        change: &HeldChange,
        index: u64,
    ) -> Result<(), V::Error> {
        let is_same = |own: &HeldChange| change.overlaps(&own.namespace, own.first_index, own.index);
        self.covered.retain(|own| !(own.is_remainder && is_same(own)));
        if !self.entries().any(is_same) {
            self.changes.push(HeldChange {
                state: HeldState::Queued,
                ..change.clone()
            });
            self.uncover(history, change)?;
            self.mark_switched(index);
        } else if !self.served().is_disjoint(&self.indexes(is_same)) {
            self.step_back(index);
        }
        for own in self.entries_mut().filter(|own| is_same(own)) {
            own.state = HeldState::Queued;
        }
        Ok(())
    }
}
