//! Removes a change that has expired or was undone from the ledgers, as if it had never been published.
//!
//! The versions that an undo or expiry writes do not go through the stages. Instead the ended change's entry is
//! deleted, and whatever it had overwritten is withheld again in its old state. For example, when a temporary fix of a
//! failed value expires, readers return to the last good value rather than to the failed one. If the ending exposes a
//! value that no stage has tested, the running changes return to the queue.
//!
//! `step_back` returns the served changes to the queue. `mark_switched` records that readers may get other values from
//! this log index on.

use std::collections::BTreeSet;

use super::publish::Publish;
use crate::apply::context::{ApplyError, ApplyResult, Context, load_retained_version};
use crate::apply::workflow::undo::undo_unavailable;
use crate::cluster_version::Feature;
use crate::deploy::{DeployRecord, written_together};
use crate::namespace::{ConfigNamespace, inheritance_chain, iter_lineage};
use crate::proposal::Command;
use crate::rollout::{ChangeState, Rollout, WithheldChange, governing_rollout};
use crate::rollout_settings::RolloutScope;
use crate::state::{Change, StateView};
use crate::stored_text;
use crate::unsettled::History;

const WAY_OUT: &str = "submit the values that you want for review";

/// Returns the change that `command` ends by writing `rows`.
pub(super) fn find_ended_change<V: StateView>(
    context: &Context<'_, V>,
    command: &Command,
    rows: &[Change],
) -> ApplyResult<Option<WithheldChange>, V> {
    if let Command::UndoWrite(undo) = command
        && !rows.is_empty()
    {
        let written = load_retained_version(context, &undo.namespace, &undo.key, undo.version)?;
        return written_together(context.view, &written)
            .map(Some)
            .map_err(ApplyError::Storage);
    }
    if let Command::WithdrawDeploy(withdrawal) = command {
        let deploy = DeployRecord::find(context.view, &withdrawal.namespace, &withdrawal.id);
        let change = deploy
            .map_err(ApplyError::Storage)?
            .map(|deploy| deploy.to_change(context.view));
        return change.transpose().map_err(ApplyError::Storage);
    }
    Ok(rows.iter().find_map(|row| {
        let Change::PutRequest(request) = row else { return None };
        request
            .undone
            .as_ref()
            .filter(|undone| undone.position == context.position)?;
        WithheldChange::for_request(request)
    }))
}

pub(super) struct Ending<'a> {
    pub(super) ended: &'a WithheldChange,
    /// The versions that the ending writes. There are none for the keys that a later change covers.
    pub(super) restore: &'a Publish<'a>,
}

impl Ending<'_> {
    /// Removes the ended change from `rollout`, the ledger of `owner`. Rejects an undo that would serve a value which
    /// never passed a rollout, if that can no longer be withheld.
    ///
    /// `history` must already lack the ended change.
    pub(super) fn enter<V: StateView>(
        &self,
        context: &Context<'_, V>,
        history: &mut History<'_, V>,
        owner: &ConfigNamespace,
        rollout: &mut Rollout,
    ) -> ApplyResult<(), V> {
        let index = context.position.index;
        let has_versions = !self.restore.change.versions.is_empty();
        // Only a change that was accepted before cluster version 5 can be listed here.
        if rollout.replaced_unproven.remove(&self.ended.index) && has_versions {
            self.withhold_unproven_restore(rollout);
            return Ok(());
        }

        let before = rollout.changes.clone();
        // Note which changes are hidden before the temporary one goes. One that is then served and no longer hidden has
        // a value that the stages so far have not tested.
        let reveals_hidden = context.has(Feature::HiddenChanges)
            && self.ended.is_temporary()
            && rollout.running().contains(&self.ended.index);
        let hidden = if reveals_hidden {
            rollout.hidden(&owner.path)
        } else {
            BTreeSet::new()
        };

        if context.has(Feature::LastingFailures) {
            self.stop_incomplete_requests(context, owner, rollout)?;
        }
        let mut reveals_untested = self.forget(rollout, index);
        if !hidden.is_empty() {
            reveals_untested |= !(&hidden & &rollout.served()).is_subset(&rollout.hidden(&owner.path));
        }

        // `uncover` computes again which versions readers get for the ended change's keys. It names a key for which
        // they would need a version that is no longer stored. A temporary change may end all the same, and a rollout
        // that only watches withholds nothing.
        let lost = rollout.uncover(history, self.ended).map_err(ApplyError::Storage)?;
        if let Some(key) = lost.filter(|_| !self.ended.is_temporary() && rollout.scope != RolloutScope::Watch) {
            Err(undo_unavailable(format!(
                "the earlier value of {key} never finished a rollout, and the last good one is no longer stored; {WAY_OUT}"
            )))?;
        }

        // The rollout has been removed, and its record keeps only failed changes. If `uncover` has brought one of them
        // back into `changes`, nothing could withhold it.
        if rollout.enabled_at.is_none() {
            if let Some(failed) = rollout.changes.first() {
                let name = failed.name();
                Err(undo_unavailable(format!(
                    "it would bring back {name}, which failed in a rollout that has been removed; {WAY_OUT}"
                )))?;
            }
            return Ok(());
        }

        // The running changes also start over if the leader has found them invalid beside the restored values.
        if reveals_untested || self.restore.conflicts_in(&owner.path) {
            rollout.step_back(index);
        }
        rollout.end_empty_attempt(index);
        // Readers that keep their values still get them under the version numbers that the ending wrote.
        if rollout.changes != before
            || (has_versions && self.restore.reach(context, history, owner, rollout)?.is_reached)
        {
            rollout.mark_switched(index);
        }
        Ok(())
    }

    /// Stops the requests that list a value of the ended change, since only their other keys would be served.
    fn stop_incomplete_requests<V: StateView>(
        &self,
        context: &Context<'_, V>,
        owner: &ConfigNamespace,
        rollout: &mut Rollout,
    ) -> ApplyResult<(), V> {
        let incomplete = rollout.indexes(|entry| entry.lists_value_of(self.ended.index) && !entry.has_failed());
        if incomplete.is_empty() {
            return Ok(());
        }
        let index = context.position.index;
        // The rest of a running batch was validated only together with them.
        if !incomplete.is_disjoint(&rollout.served()) {
            rollout.step_back(index);
        }
        // They fail only in the topmost rollout, so that one retry releases them everywhere.
        let lineage = context.lineage(&owner.path)?;
        let above = governing_rollout(inheritance_chain(iter_lineage(&lineage)).skip(1));
        let listed_above = above.map_or_default(|(_, above)| above.indexes(|_| true));
        let cause = stored_text::lists_undone_values(&self.ended.name()).into();
        rollout.withdraw(&(&incomplete - &listed_above), &ChangeState::Failed(cause), index);
        Ok(())
    }

    /// Deletes the ended change's entry, and what other entries say about it. Returns whether it has hidden the value of
    /// another running change from the stages so far.
    fn forget(&self, rollout: &mut Rollout, index: u64) -> bool {
        let ended = self.ended;
        let is_ended = |entry: &WithheldChange| entry.index == ended.index && !entry.is_merged();
        let state = rollout
            .entries()
            .find(|entry| is_ended(entry))
            .map(|entry| entry.state.clone());
        rollout.changes.retain(|entry| !is_ended(entry));
        rollout.covered.retain(|entry| !is_ended(entry));
        for entry in rollout.entries_mut() {
            entry.hidden_by.remove(&ended.index);
            // A queued change that has kept values of the ended, failed change would deliver them after all, so it
            // fails in its place.
            let mut needs = entry.needs.iter();
            let carries_it = needs.any(|(key, needed)| *needed == ended.index && entry.versions.contains_key(key));
            if carries_it
                && entry.is_queued()
                && !entry.is_activation()
                && matches!(state, Some(ChangeState::Failed(_)))
            {
                entry.state = ChangeState::Failed(stored_text::carries_failed_values(&ended.name()).into());
                entry.failed_at = Some(index);
            }
        }
        // An urgent change has hidden nothing that still needs testing: it runs beside other changes only if they have
        // passed the stages, or are urgent too.
        let is_hidden =
            |entry: &WithheldChange| entry.is_running() && entry.index < ended.index && entry.shares_key_with(ended);
        state == Some(ChangeState::Running) && !ended.is_urgent && rollout.changes.iter().any(is_hidden)
    }

    /// Before cluster version 5, a ledger forgot which change an accepted one had covered, and whether it had failed. So
    /// the restored values go through the stages, and after an expiry only if someone asks for that.
    fn withhold_unproven_restore(&self, rollout: &mut Rollout) {
        let mut restore = self.restore.change.clone();
        restore.request_id.clone_from(&self.ended.request_id);
        if self.ended.is_temporary() {
            restore.state = ChangeState::Failed(stored_text::restores_unproven_value().into());
        }
        rollout.enqueue(restore);
    }
}
