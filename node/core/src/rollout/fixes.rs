//! Decides what a failure means for the later changes of the same keys: a fix goes on, and a repeat stops.

use std::collections::BTreeSet;

use super::{Rollout, WithheldChange};

impl Rollout {
    /// Finds the newest change that replaces a value of `failed`, and has not failed itself.
    pub fn fix_of(&self, failed: &WithheldChange) -> Option<&WithheldChange> {
        self.changes
            .iter()
            .rfind(|later| !later.has_failed() && later.is_fix_of(failed))
    }

    /// Returns the changes with which a reviewer can start `fix`, which keeps part of a failed change. That part may be the
    /// harmful one, so the operator does not start it.
    pub(super) fn batch_of_fix(&self, fix: &WithheldChange) -> BTreeSet<u64> {
        let mut batch = self.indexes(|earlier| {
            let is_listed = fix.corrects.contains(&earlier.index) && fix.lists_value_of(earlier.index);
            is_listed || (earlier.is_queued() && fix.needs_change(earlier))
        });
        batch.insert(fix.index);
        let mut released = self.clone();
        released.release_fixes(&batch);
        let startable = released.with_needs_met(batch);
        if startable.contains(&fix.index) {
            startable
        } else {
            BTreeSet::new()
        }
    }

    /// Lets the changes of `batch` that correct a failed change run without it.
    pub(super) fn release_fixes(&mut self, batch: &BTreeSet<u64>) {
        let failed = self.indexes(WithheldChange::has_failed);
        for change in &mut self.changes {
            if batch.contains(&change.index) && !change.corrects.is_disjoint(&failed) {
                change.stop_waiting_for_corrected();
            }
        }
    }

    /// Lists the urgent changes that repeat one of `failing`. They wait for nothing, so they must fail with it.
    pub(crate) fn urgent_repeats(&self, failing: &BTreeSet<u64>) -> BTreeSet<u64> {
        let sources: Vec<_> = self
            .entries()
            .filter(|change| failing.contains(&change.index) && !change.is_activation())
            .collect();
        self.indexes(|change| {
            let can_fail = !change.is_activation() && !change.has_failed() && !failing.contains(&change.index);
            let repeats =
                |source: &&WithheldChange| change.needs_change(source) && !change.corrects.contains(&source.index);
            change.is_urgent && can_fail && sources.iter().any(repeats)
        })
    }
}
