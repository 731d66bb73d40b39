//! Applies log entries offline, without Raft, to rebuild the state from a surviving volume or a backup.

use std::sync::Arc;

use confman_core::causes::with_causes;

use super::{ApplyBatch, ApplyError};
use crate::model::{Entry, LogId, ProposalResult, StoredMembership};
use crate::state::SharedState;

#[derive(Debug, thiserror::Error)]
pub enum ReplayError {
    #[error("log entry {found} does not follow {before}: a part of the log is missing")]
    Gap {
        /// Last applied index.
        before: u64,
        found: u64,
    },
    #[error("failed to apply log entry {index}: {detail}")]
    Apply { index: u64, detail: String },
}

/// Applies consecutive entries to the state, in batches.
pub(crate) struct LogReplayer<'s> {
    shared: &'s Arc<SharedState>,
    batch: ApplyBatch,
}

impl<'s> LogReplayer<'s> {
    pub(crate) fn new(shared: &'s Arc<SharedState>) -> Self {
        Self {
            shared,
            batch: ApplyBatch::for_recovery(shared.visible_state()),
        }
    }

    /// Applies `entry`, which must directly follow the last applied one.
    pub(crate) fn apply(&mut self, entry: Entry) -> Result<(), ReplayError> {
        let found = entry.log_id.index;
        if let Some(before) = self.batch.applied.last_applied
            && before.index + 1 != found
        {
            return Err(ReplayError::Gap {
                before: before.index,
                found,
            });
        }
        let added = self.batch.stage_entry(entry, None, &self.shared.observer);
        added.map_err(|error| replay_error(found, &error))?;
        if self.batch.is_full() {
            let full = std::mem::replace(&mut self.batch, ApplyBatch::for_recovery(self.shared.visible_state()));
            full.commit(self.shared).map_err(|error| replay_error(found, &error))?;
            self.batch = ApplyBatch::for_recovery(self.shared.visible_state());
        }
        Ok(())
    }

    /// Writes the last batch, and returns the ID of the last applied entry.
    pub(crate) fn finish(self) -> Result<Option<LogId>, ReplayError> {
        let last = self.batch.applied.last_applied;
        if !self.batch.results.is_empty() {
            let index = last.map_or(0, |last| last.index);
            self.batch
                .commit(self.shared)
                .map_err(|error| replay_error(index, &error))?;
        }
        Ok(last)
    }

    /// Applies one entry, whose index may skip ahead, and replaces the membership. Writes nothing if the entry's
    /// command is rejected.
    pub(crate) fn apply_with_membership(
        shared: &'s Arc<SharedState>,
        entry: Entry,
        membership: StoredMembership,
    ) -> Result<ProposalResult, ReplayError> {
        let index = entry.log_id.index;
        let mut batch = ApplyBatch::for_recovery(shared.visible_state());
        let added = batch.stage_entry(entry, None, &shared.observer);
        added.map_err(|error| replay_error(index, &error))?;
        batch.applied.membership = membership;
        let proposal_result = batch.results.last().and_then(|(_, result)| result.verdict.clone());
        let proposal_result = proposal_result.ok_or_else(|| ReplayError::Apply {
            index,
            detail: "it holds no proposal".to_owned(),
        })?;
        if proposal_result.is_ok() {
            batch.commit(shared).map_err(|error| replay_error(index, &error))?;
        }
        Ok(proposal_result)
    }
}

fn replay_error(index: u64, error: &ApplyError) -> ReplayError {
    ReplayError::Apply {
        index,
        detail: with_causes(&error),
    }
}
