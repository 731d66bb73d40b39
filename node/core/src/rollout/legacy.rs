//! How a rollout accepts changes before cluster version 5, which forgets the changes that they overwrite.

use std::collections::BTreeSet;

use super::{Rollout, WithheldChange};

const MAX_REPLACED_UNPROVEN: usize = 256;

impl Rollout {
    /// Adds `batch` to the last good view. Earlier changes lose the keys that it overwrites.
    pub(crate) fn legacy_accept(&mut self, batch: &BTreeSet<u64>, index: u64) {
        // Readers that have the batch already see no difference.
        let has_reached_everyone =
            *batch == self.running() && self.attempt.as_ref().is_some_and(|it| it.is_for_everyone);
        let mut kept: Vec<WithheldChange> = Vec::new();
        for change in std::mem::take(&mut self.changes) {
            if batch.contains(&change.index) {
                for earlier in kept.iter_mut().filter(|it| it.namespace == change.namespace) {
                    let count = earlier.versions.len();
                    earlier.versions.retain(|key, _| !change.versions.contains_key(key));
                    earlier.finals.retain(|key, _| !change.finals.contains_key(key));
                    self.replaced_unproven
                        .extend((earlier.versions.len() < count).then_some(change.index));
                }
                self.replaced_unproven
                    .extend((change.first_index < change.index).then_some(change.index));
            }
            kept.push(change);
        }
        kept.retain(|it| !batch.contains(&it.index) && it.keys().next().is_some());
        self.changes = kept;
        while self.replaced_unproven.len() > MAX_REPLACED_UNPROVEN {
            self.replaced_unproven.pop_first();
        }
        if let Some(finished) = self
            .attempt
            .take_if(|_| !self.changes.iter().any(WithheldChange::is_running))
        {
            self.switched_at = self.switched_at.max(finished.selected_at);
        }
        if has_reached_everyone {
            self.mark_moved(index);
        } else {
            self.mark_switched(index);
        }
    }
}
