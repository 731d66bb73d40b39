//! The transitions of a [`Rollout`]. The commands decide whether one is allowed.

use std::collections::BTreeSet;

use super::{Attempt, HeldChange, HeldState, Rollout};
use crate::ids::Timestamp;
use crate::safeguards::ReaderRules;

/// Beyond this many changes, neighbours are merged, so that frequent writes cannot grow the record without bound.
const MAX_CHANGES: usize = 64;
const MAX_REPLACED_UNPROVEN: usize = 256;

impl Rollout {
    pub(crate) fn running(&self) -> BTreeSet<u64> {
        let running = self.changes.iter().filter(|it| it.is_running());
        running.map(|it| it.index).collect()
    }

    pub(crate) fn enqueue(&mut self, change: HeldChange) {
        self.changes.push(change);
        while self.changes.len() > MAX_CHANGES && self.merge_neighbours() {}
    }

    /// Merges the oldest two changes that follow each other in one namespace and wait for the same thing.
    fn merge_neighbours(&mut self) -> bool {
        let pair = self.changes.iter().enumerate().find_map(|(at, earlier)| {
            let mut rest = self.changes.iter().enumerate().skip(at + 1);
            let (next, later) = rest.find(|(_, it)| it.namespace == earlier.namespace)?;
            let is_alike = std::mem::discriminant(&earlier.state) == std::mem::discriminant(&later.state);
            (is_alike && !earlier.is_running() && earlier.is_urgent == later.is_urgent).then_some((at, next))
        });
        let Some((at, next)) = pair else { return false };
        let earlier = self.changes.remove(at);
        if let Some(later) = self.changes.get_mut(next - 1) {
            later.versions.extend(earlier.versions);
            later.finals.extend(earlier.finals);
            (later.first_index, later.request_id, later.is_undo) = (earlier.first_index, None, false);
        }
        true
    }

    /// Records that the rollout has moved at log `index`, which voids decisions on its earlier state.
    pub(crate) fn mark_moved(&mut self, index: u64) {
        (self.revision, self.promotion, self.blocked) = (index, None, None);
    }

    /// Like `mark_moved`, if every reader may now get other values.
    pub(crate) fn mark_switched(&mut self, index: u64) {
        self.switched_at = index;
        self.mark_moved(index);
    }

    /// Begins an attempt for `batch`, before its first stage. Of an attempt that it overtakes, urgent changes join it,
    /// those that every reader has are paused, and the others are queued again.
    pub(crate) fn begin(&mut self, batch: &BTreeSet<u64>, index: u64) {
        if let Some(overtaken) = self.attempt.take() {
            for change in self.changes.iter_mut().filter(|it| it.is_running()) {
                if overtaken.is_for_everyone {
                    change.state = HeldState::Paused;
                } else if !change.is_urgent {
                    change.state = HeldState::Queued;
                }
            }
            self.switched_at = index;
        }
        for change in self.changes.iter_mut().filter(|it| batch.contains(&it.index)) {
            (change.state, change.is_undo) = (HeldState::Running, false);
        }
        self.attempt = Some(Attempt {
            id: index,
            is_urgent: self.is_urgent(batch),
            ..Attempt::default()
        });
    }

    /// Moves the attempt to the stage at `position`, or past the last one to the bake. Earlier selections stay.
    pub(crate) fn enter_stage(&mut self, rules: &ReaderRules, position: usize, index: u64, now: Timestamp) {
        let Some(attempt) = &mut self.attempt else { return };
        let stage = rules.stages.get(position);
        attempt.stage = stage.map(|stage| stage.name.clone());
        (attempt.since, attempt.ends_at, attempt.has_soaked) = (now, None, false);
        if let Some(stage) = stage {
            attempt.readers.extend(stage.readers.iter().cloned());
            attempt.namespaces.extend(stage.namespaces.iter().cloned());
        }
        if !attempt.is_for_everyone {
            attempt.selected_at = index;
            attempt.is_for_everyone = rules.is_for_everyone(position);
        }
        if stage.is_none() {
            self.resume_paused();
        }
        self.mark_moved(index);
    }

    /// Returns every reader to the last good view, and gives the running changes this `state`.
    pub(crate) fn stop(&mut self, state: &HeldState, index: u64) {
        for change in self.changes.iter_mut().filter(|it| it.is_running()) {
            change.state = state.clone();
        }
        let since = self.attempt.take().map(|it| it.since).unwrap_or_default();
        self.attempt = self.resume_paused().then(|| Attempt {
            id: index,
            since,
            selected_at: index,
            is_for_everyone: true,
            ..Attempt::default()
        });
        self.mark_switched(index);
    }

    /// Lets the paused changes bake again, and returns whether there were any.
    fn resume_paused(&mut self) -> bool {
        let paused = self.changes.iter_mut().filter(|it| it.is_paused());
        paused.fold(false, |_, change| {
            change.state = HeldState::Running;
            true
        })
    }

    /// Adds `batch` to the last good view. Earlier changes lose the keys that it overwrites.
    pub(crate) fn accept(&mut self, batch: &BTreeSet<u64>, index: u64) {
        // Readers that have the batch already see no difference.
        let has_reached_everyone =
            *batch == self.running() && self.attempt.as_ref().is_some_and(|it| it.is_for_everyone);
        let mut kept: Vec<HeldChange> = Vec::new();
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
            .take_if(|_| !self.changes.iter().any(HeldChange::is_running))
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
