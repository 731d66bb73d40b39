//! Moves the attempt of a [`Rollout`] through its stages. The commands decide whether a move is allowed.
//!
//! A rollout has at most one attempt. An activation (of a standby change, such as a kill switch) must stay on for the
//! readers that have it. So `keep_activations` copies the attempt's selection into the change's `kept_by` before an
//! attempt ends or is replaced.
//!
//! A parameter `index` is the log index of the command that is being applied, and a set of `u64` names changes by the
//! log indexes of their publishes. A paused change has reached every reader, who keep it while an urgent change
//! overtakes it. The selection is the subjects, namespaces and pods that get the running changes.

use std::collections::BTreeSet;

use super::{Attempt, ChangeState, Rollout, WithheldChange};
use crate::ids::Timestamp;
use crate::rollout_settings::RolloutPlan;

/// Beyond this many changes, neighbours are merged, so that frequent writes cannot grow the record without bound.
const MAX_CHANGES: usize = 64;

impl Rollout {
    pub(crate) fn running(&self) -> BTreeSet<u64> {
        let running = self.changes.iter().filter(|it| it.is_running());
        running.map(|it| it.index).collect()
    }

    pub(crate) fn enqueue(&mut self, change: WithheldChange) {
        // The next publish works on a copy, so spare capacity would never be used.
        self.changes.reserve_exact(1);
        self.changes.push(change);
        while self.changes.len() > MAX_CHANGES && self.merge_neighbours() {}
    }

    /// Merges the oldest two changes that follow each other in one namespace and wait for the same thing.
    fn merge_neighbours(&mut self) -> bool {
        let pair = self.changes.iter().enumerate().find_map(|(at, earlier)| {
            let mut rest = self.changes.iter().enumerate().skip(at + 1);
            let (next, later) = rest.find(|(_, it)| it.namespace == earlier.namespace)?;
            let is_alike = std::mem::discriminant(&earlier.state) == std::mem::discriminant(&later.state);
            let is_alike = is_alike && earlier.is_urgent == later.is_urgent && earlier.deployed_to == later.deployed_to;
            (is_alike && can_merge(earlier) && can_merge(later)).then_some((at, next))
        });
        let Some((at, next)) = pair else { return false };
        let earlier = self.changes.remove(at);
        if let Some(later) = self.changes.get_mut(next - 1) {
            // For a key that both have, the earlier entry wins: it names the state before both changes.
            later.versions.extend(earlier.versions);
            later.finals.extend(earlier.finals);
            later.bases.extend(earlier.bases);
            later.hidden_by.extend(earlier.hidden_by);
            later.needs.extend(earlier.needs);
            // A need of one of the merged publishes is now met within the entry.
            later.needs.retain(|(_, index)| *index < earlier.first_index);
            // The entry now stands for all publishes from `first_index` to `index`, and so for no single request.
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

    /// Begins an attempt for `batch`, before its first stage. If another attempt is running and has reached every
    /// reader, its changes are paused. Otherwise its urgent changes join the new attempt, and the others are queued
    /// again.
    pub(crate) fn begin(&mut self, batch: &BTreeSet<u64>, index: u64) {
        self.keep_activations();
        // A fix that keeps part of a failed change needs that change. Drop the need, so that it can run alone.
        self.release_fixes(batch);
        if let Some(overtaken) = self.attempt.take() {
            for change in self.changes.iter_mut().filter(|it| it.is_running()) {
                if overtaken.is_for_everyone {
                    change.state = ChangeState::Paused;
                } else if !change.is_urgent {
                    change.state = ChangeState::Queued;
                }
            }
            self.switched_at = index;
        }
        for change in self.changes.iter_mut().filter(|it| batch.contains(&it.index)) {
            (change.state, change.is_undo) = (ChangeState::Running, false);
        }
        self.attempt = Some(Attempt {
            id: index,
            is_urgent: self.is_urgent(batch),
            ..Attempt::default()
        });
    }

    /// Moves the attempt to the stage at `position`, or past the last one to the bake. Earlier selections stay.
    pub(crate) fn enter_stage(&mut self, plan: &RolloutPlan, position: usize, index: u64, now: Timestamp) {
        let Some(attempt) = &mut self.attempt else { return };
        let stage = plan.stages.get(position);
        attempt.stage = stage.map(|stage| stage.name.clone());
        (attempt.since, attempt.ends_at, attempt.has_soaked) = (now, None, false);
        if let Some(stage) = plan.reader_stage(position) {
            attempt.readers.extend(stage.readers.iter().cloned());
            attempt.namespaces.extend(stage.namespaces.iter().cloned());
        }
        // Once every reader has the changes, the selection cannot grow, and a later stage must not shrink it.
        if !attempt.is_for_everyone {
            attempt.selected_at = index;
            attempt.is_for_everyone = plan.is_for_everyone(position);
        }
        attempt.awaits_pods = false;
        if plan.restarts_pods() {
            attempt.stages_entered = position + 1;
        }
        // The bake begins, and the changes that this attempt overtook bake together with it.
        if stage.is_none() {
            self.resume_paused();
        }
        self.mark_moved(index);
    }

    /// Lets `activations` go on by themselves, from the stage that they have reached.
    pub(crate) fn resume_activations(&mut self, activations: &BTreeSet<u64>, index: u64) {
        self.begin(activations, index);
        // `begin` lets the urgent changes of an overtaken attempt join, so queue those again. An activation that has
        // readers replaces the new attempt with its own earlier stage and selection.
        for change in self.changes.iter_mut().filter(|change| change.is_running()) {
            if !activations.contains(&change.index) {
                change.state = ChangeState::Queued;
            } else if let Some(reached) = &change.kept_by {
                self.attempt = Some(Attempt {
                    id: index,
                    is_urgent: true,
                    selected_at: index,
                    ..Attempt::clone(reached)
                });
            }
        }
    }

    /// Notes which readers have the running activations, before the attempt that has selected them ends.
    pub(super) fn keep_activations(&mut self) {
        let Some(attempt) = &self.attempt else { return };
        let running = self.changes.iter_mut().filter(|change| change.is_running());
        for change in running.filter(|change| change.is_activation()) {
            let kept = change.kept_by.get_or_insert_default();
            kept.stage.clone_from(&attempt.stage);
            kept.stages_entered = kept.stages_entered.max(attempt.stages_entered);
            kept.is_for_everyone |= attempt.is_for_everyone;
            kept.readers.extend(attempt.readers.iter().cloned());
            kept.namespaces.extend(attempt.namespaces.iter().cloned());
            kept.pods.retain(|pod| !attempt.pods.contains(pod));
            kept.pods.extend(attempt.pods.iter().cloned());
        }
    }

    /// Ends the attempt, and gives the running changes this `state`. The paused ones bake again.
    pub(crate) fn stop(&mut self, state: &ChangeState, index: u64) {
        self.keep_activations();
        for change in self.changes.iter_mut().filter(|it| it.is_running()) {
            change.state = state.clone();
        }
        let since = self.attempt.take().map_or_default(|it| it.since);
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
            change.state = ChangeState::Running;
            true
        })
    }
}

/// A temporary change must keep its own entry, so that it can end by itself.
///
/// An entry with more `bases` than `versions` has a key that an accepted change has overwritten. Merged with a later
/// entry, its `bases` would make a walk through the key's history skip that accepted change.
fn can_merge(change: &WithheldChange) -> bool {
    !change.is_running()
        && !change.is_temporary()
        && !change.is_remainder
        && change.bases.len() <= change.versions.len()
}
