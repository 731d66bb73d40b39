//! The contents of a simulated log at one point in time.

use std::collections::BTreeMap;

use crate::model::{Entry, LogId, Vote};
use crate::mutation::{Mutation, is_enabled};

use super::Write;

#[derive(Clone, Default)]
pub(super) struct LogImage {
    pub(super) entries: BTreeMap<u64, Entry>,
    pub(super) vote: Option<Vote>,
    pub(super) purged: Option<LogId>,
    pub(super) committed: Option<LogId>,
}

impl LogImage {
    /// Returns the ID of the last entry, or of the last purged one if the log is empty.
    pub(super) fn last(&self) -> Option<LogId> {
        let last = self.entries.last_key_value().map(|(_, entry)| entry.log_id);
        last.or(self.purged)
    }

    /// Returns whether the log ends with entries that cannot belong to a log with the committed entry `applied`.
    pub(super) fn conflicts_with(&self, applied: LogId) -> bool {
        let Some(last) = self.last() else {
            return false;
        };
        if last.index < applied.index {
            return last > applied;
        }
        let stored = self.entries.get(&applied.index);
        last < applied || stored.is_some_and(|entry| entry.log_id != applied)
    }

    pub(super) fn append(&mut self, entries: &[Entry]) {
        let entries = entries.iter().map(|entry| (entry.log_id.index, entry.clone()));
        self.entries.extend(entries);
    }

    pub(super) fn truncate_after(&mut self, last: Option<LogId>) {
        let first_gone = last.map_or(0, |last| last.index + 1);
        drop(self.entries.split_off(&first_gone));
    }

    pub(super) fn purge(&mut self, upto: LogId) {
        self.entries = self.entries.split_off(&(upto.index + 1));
        self.purged = self.purged.max(Some(upto));
    }

    /// Applies a synced write.
    pub(super) fn write(&mut self, write: &Write) {
        match write {
            Write::Append(entries, _) => self.append(entries),
            Write::Vote(vote, _) => self.vote = Some(*vote),
            Write::TruncateAfter(_) if is_enabled(Mutation::TruncationNotKept) => {}
            Write::TruncateAfter(last) => self.truncate_after(*last),
            Write::Purge(upto) => {
                let before = self.purged;
                self.purge(*upto);
                if is_enabled(Mutation::PurgeNotKept) {
                    self.purged = before;
                }
            }
            Write::Committed(committed) => self.committed = Some(*committed),
        }
    }
}
