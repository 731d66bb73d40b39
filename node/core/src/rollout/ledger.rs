//! The ledger of a [`Rollout`]: the changes that it has not accepted, and so withholds from some or all readers.
//!
//! Changes are identified by log index. Withdrawing one takes it from the readers that have it.
//!
//! An entry is in `changes` while it has a key to withhold. Suppose that a change of `pool` fails, and a later one is
//! accepted. The later one covers the first, which moves to `covered`. It is kept there because an undo of the later
//! change must not deliver the failed value. For the same reason, an accepted change can leave a remainder: an entry
//! for those of its values that no stage has tested.
//!
//! In an entry, `versions` has the version that readers get instead, for each key that it still withholds. `bases` has
//! the version before the change for every key that it wrote. `needs` names the earlier changes whose values it repeats
//! or whose edits it keeps. A paused change has reached every reader, and its bake waits for an urgent one. An
//! activation of a standby change is never taken from the readers that have it, who are noted in `kept_by`. A parameter
//! `index` is the log index of the command that is being applied.

use std::collections::BTreeSet;

use super::{BaseVersions, ChangeState, Rollout, WithheldChange};
use crate::ids::{ConfigKey, RequestId};
use crate::rollout_settings::RolloutPlan;

const MAX_COVERED_CHANGES: usize = 128;

impl Rollout {
    /// Lists every change that this rollout has not accepted, covered or not.
    pub fn entries(&self) -> impl Iterator<Item = &WithheldChange> {
        self.changes.iter().chain(&self.covered)
    }

    pub(crate) fn entries_mut(&mut self) -> impl Iterator<Item = &mut WithheldChange> {
        self.changes.iter_mut().chain(&mut self.covered)
    }

    /// Finds a change by its request, or by the ID that stands for a direct write.
    pub fn find(&self, id: &RequestId) -> Option<&WithheldChange> {
        self.changes.iter().find(|change| change.has_id(id))
    }

    pub(crate) fn indexes(&self, is_wanted: impl Fn(&WithheldChange) -> bool) -> BTreeSet<u64> {
        let wanted = self.changes.iter().filter(|change| is_wanted(change));
        wanted.map(|change| change.index).collect()
    }

    /// The deploys that their `ConfigMap`s have already, and that are staged only for other readers.
    pub(crate) fn applied_deploys(&self) -> BTreeSet<u64> {
        let applied = self.entries().filter(|change| change.deployed_to.is_some());
        applied.map(|change| change.index).collect()
    }

    /// Lists the views that this rollout serves, each as the changes that it leaves out. The first is the last good view,
    /// to which every reader can return.
    ///
    /// Beyond the last good view, readers can have the paused changes, or those and the running ones. Each of these
    /// views is listed with and without the activations, and with and without the applied deploys.
    pub fn views(&self) -> Vec<Vec<&WithheldChange>> {
        let paused = self.indexes(WithheldChange::is_paused);
        let selected = &paused | &self.running();
        let activations = self.indexes(WithheldChange::is_activation);
        let mut included = BTreeSet::<BTreeSet<u64>>::new();
        for changes in [BTreeSet::new(), paused, selected] {
            included.extend([&changes | &activations, changes]);
        }
        let deploys = self.applied_deploys();
        if !deploys.is_empty() {
            let of_config_maps: Vec<_> = included.iter().map(|changes| changes | &deploys).collect();
            included.extend(of_config_maps);
        }
        let others = |included: BTreeSet<u64>| {
            self.entries()
                .filter(|change| !included.contains(&change.index))
                .collect()
        };
        included.into_iter().map(others).collect()
    }

    /// Lists the changes that the applications of the stage at `position` get, beyond the last good view. The bake follows
    /// the last stage, and no running change reaches a position after that.
    pub fn changes_at(&self, plan: &RolloutPlan, position: usize) -> BTreeSet<u64> {
        // `reached` is the last position that has the running changes. Once they are for everyone, that is the bake. It
        // is `None` without an attempt, which is less than any position.
        let reached = self.attempt.as_ref().and_then(|attempt| {
            let stage = attempt.stage.as_deref().filter(|_| !attempt.is_for_everyone);
            plan.position(stage)
        });
        self.indexes(|change| {
            let kept_by = change.kept_by.as_deref();
            let is_kept = kept_by.is_some_and(|kept| kept.is_for_everyone || position < kept.stages_entered);
            is_kept || change.is_paused() || (change.is_running() && Some(position) <= reached)
        })
    }

    /// The changes that an abort stops: the one that it names, or else those that have come furthest. It never stops an
    /// activation.
    pub fn changes_to_abort(&self, named: Option<&RequestId>) -> BTreeSet<u64> {
        let is_wanted = |change: &WithheldChange| !change.is_activation() && named.is_none_or(|id| change.has_id(id));
        // A named change that waits for the end of a temporary one can be in `covered`, which the search below omits.
        if let Some(change) = named.and_then(|id| self.find_unfinished(id))
            && change.is_queued()
            && !change.is_activation()
        {
            return BTreeSet::from([change.index]);
        }
        let states = [ChangeState::Running, ChangeState::Paused, ChangeState::Queued];
        let mut by_state = states
            .iter()
            .map(|state| self.indexes(|change| change.state == *state && is_wanted(change)));
        by_state.find(|changes| !changes.is_empty()).unwrap_or_default()
    }

    /// This rollout once `batch` has started, for the leader to validate.
    #[must_use]
    pub fn after_starting(&self, batch: &BTreeSet<u64>) -> Self {
        let mut next = self.clone();
        next.begin(batch, self.revision);
        next
    }

    /// This rollout once `changes` have been aborted, for the leader to validate.
    #[must_use]
    pub fn after_aborting(&self, changes: &BTreeSet<u64>) -> Self {
        let mut next = self.clone();
        next.withdraw(
            &(changes | &self.urgent_repeats(changes)),
            &ChangeState::Queued,
            self.revision,
        );
        next
    }

    /// The changes that some readers have, and that can be taken from them again.
    pub fn served(&self) -> BTreeSet<u64> {
        self.indexes(|change| (change.is_running() || change.is_paused()) && !change.is_activation())
    }

    /// Takes `changes` from their readers at log `index`, and gives them this `state`. The changes that need them return
    /// to the queue, and the others go on.
    pub(crate) fn withdraw(&mut self, changes: &BTreeSet<u64>, state: &ChangeState, index: u64) {
        // Note which readers have the activations first, since the attempt may end below.
        self.keep_activations();
        let served = self.served();
        let was_served = !served.is_disjoint(changes);
        for change in self.entries_mut().filter(|change| changes.contains(&change.index)) {
            change.state = state.clone();
            change.failed_at = change.has_failed().then_some(index);
        }
        let rest = &served - changes;
        let dependent = &rest - &self.with_needs_met(rest.clone());
        for change in self
            .changes
            .iter_mut()
            .filter(|change| dependent.contains(&change.index))
        {
            change.state = ChangeState::Queued;
        }
        if let Some(attempt) = self.attempt.as_mut().filter(|_| was_served) {
            // Under a new ID, the operator forgets what it has observed with the withdrawn changes.
            attempt.id = index;
            attempt.ends_at = None;
            attempt.has_soaked = false;
        }
        self.end_empty_attempt(index);
        self.mark_switched(index);
    }

    /// Returns every served change to the queue, except activations.
    pub(crate) fn step_back(&mut self, index: u64) {
        self.withdraw(&self.served(), &ChangeState::Queued, index);
    }

    /// Ends a stage that tests only applied deploys. They start again together with a newer deploy, so that the users of
    /// their `ConfigMap`s do not wait for what they have already.
    pub(crate) fn requeue_applied_deploys(&mut self, index: u64) {
        let running = self.running();
        let is_in_stage = self.attempt.as_ref().is_some_and(|attempt| attempt.stage.is_some());
        if is_in_stage && !running.is_empty() && running.is_subset(&self.applied_deploys()) {
            self.withdraw(&running, &ChangeState::Queued, index);
        }
    }

    /// Ends the attempt if no change is running any more. Paused changes then resume their bake in a new one.
    pub(crate) fn end_empty_attempt(&mut self, index: u64) {
        if self.attempt.is_some() && self.running().is_empty() {
            self.stop(&ChangeState::Queued, index);
        }
    }

    /// Adds `batch` to the last good view. It covers the keys that earlier changes have in common with it.
    pub(crate) fn accept(&mut self, batch: &BTreeSet<u64>, index: u64) {
        self.keep_activations();
        // Readers that have the batch already see no difference.
        // `finished` is set in that case: the batch is all that is running, and it has reached everyone.
        let is_whole_attempt = *batch == self.running() && !self.changes.iter().any(WithheldChange::is_paused);
        let finished = self
            .attempt
            .take_if(|attempt| is_whole_attempt && attempt.is_for_everyone);
        let accepted = self.changes.iter().filter(|change| batch.contains(&change.index));
        let remainders: Vec<_> = accepted.filter_map(|change| self.remainder(change, batch)).collect();
        self.covered.extend(remainders);
        // The list is rebuilt oldest first, so `self.changes` holds just the earlier entries that stay. They stop
        // withholding the keys that an accepted change has overwritten. If that is temporary, they wait for its end.
        for change in std::mem::take(&mut self.changes) {
            if !batch.contains(&change.index) {
                self.changes.push(change);
                continue;
            }
            for earlier in self
                .changes
                .iter_mut()
                .filter(|earlier| earlier.shares_key_with(&change))
            {
                earlier.versions.retain(|key, _| !change.versions.contains_key(key));
                earlier.finals.retain(|key, _| !change.finals.contains_key(key));
                earlier.hidden_by.extend(change.is_temporary().then_some(change.index));
            }
        }
        self.sort_entries();
        self.end_empty_attempt(index);
        // Both branches advance the revision. `switched_at` is when the view of the unselected readers last changed:
        // for a finished attempt that was when it reached everyone, and otherwise it is now.
        if let Some(finished) = finished {
            self.switched_at = self.switched_at.max(finished.selected_at);
            self.mark_moved(index);
        } else {
            self.mark_switched(index);
        }
    }

    /// Returns the part of `change` that stays in the ledger when `batch` is accepted, so that the end of a later change
    /// does not give it to every reader. That is all of it if no reader has had any of its values. Otherwise it is only
    /// those hidden values that have failed, or carry a change which is still withheld, since a request is served whole
    /// where it can be.
    fn remainder(&self, change: &WithheldChange, batch: &BTreeSet<u64>) -> Option<WithheldChange> {
        let is_later = |other: &&WithheldChange| other.index > change.index && batch.contains(&other.index);
        let later: Vec<_> = self
            .changes
            .iter()
            .filter(is_later)
            .filter(|other| other.shares_key_with(change))
            .collect();

        // Two kinds of later change do not count as hiding a value. An urgent change joins others only after their
        // stages have tested them. An accepted direct write is never undone, so it cannot reveal the value.
        let hides = |other: &WithheldChange, key| {
            other.versions.contains_key(key) && !other.is_urgent && other.request_id.is_some()
        };
        // Later changes of the same batch overwrote every key, so no stage has served any value of this one.
        let is_untested = !change.is_temporary()
            && change.finals.is_empty()
            && change
                .versions
                .keys()
                .all(|key| later.iter().any(|other| hides(other, key)));

        let others: Vec<_> = self.entries().filter(|other| !batch.contains(&other.index)).collect();
        let is_withheld = |index| {
            others
                .iter()
                .any(|other| other.overlaps(&change.namespace, index, index))
        };
        // The change has failed before, and is accepted only together with its fix.
        let is_corrected =
            change.failed_at.is_some() && later.iter().any(|other| other.corrects.contains(&change.index));
        // A key is hidden if an accepted change or a later one in the batch has overwritten it.
        let is_suspect = |key: &ConfigKey| {
            let is_hidden =
                !change.versions.contains_key(key) || later.iter().any(|other| other.versions.contains_key(key));
            let mut needs = change.needs.range((key.clone(), 0)..=(key.clone(), u64::MAX));
            is_hidden && !change.is_activation() && (is_corrected || needs.any(|(_, index)| is_withheld(*index)))
        };

        // A remainder withholds nothing for now. Its `bases` name the keys to withhold if the later change ends.
        let mut remainder = change.clone();
        remainder.bases.retain(|key, _| is_untested || is_suspect(key));
        remainder.versions = BaseVersions::default();
        remainder.finals.clear();
        remainder.is_remainder = true;
        (!remainder.bases.is_empty()).then_some(remainder)
    }

    /// Moves each entry to `changes` or to `covered`, depending on whether it has a key left.
    pub(crate) fn sort_entries(&mut self) {
        let mut entries = std::mem::take(&mut self.changes);
        entries.append(&mut self.covered);
        entries.sort_by_key(|entry| entry.index);
        for mut entry in entries {
            if entry.keys().next().is_some() {
                self.changes.push(entry);
                continue;
            }
            if !entry.has_failed() {
                entry.state = ChangeState::Queued;
            }
            self.covered.push(entry);
        }
        while self.covered.len() > MAX_COVERED_CHANGES {
            // Forget the oldest entry, but spare those that wait for a temporary change to end, and next the failed
            // ones.
            let importance = |entry: &&WithheldChange| (!entry.hidden_by.is_empty(), entry.has_failed());
            let least = self.covered.iter().min_by_key(importance).map(|entry| entry.index);
            self.covered.retain(|entry| Some(entry.index) != least);
        }
    }
}
