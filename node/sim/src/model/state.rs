//! The replicated state: the real `confman-core` rules applied to its in-memory state.

use std::fmt::Write as _;
use std::hash::{DefaultHasher, Hasher as _};

use confman_core::apply::apply;
use confman_core::ids::Timestamp;
use confman_core::memory::MemoryState;
use confman_core::state::{Change, StateView as _};
use openraft::EntryPayload;

use super::{Entry, LogId, StoredMembership, Verdict, log_position};

/// A log entry and the result of applying it on one member.
#[derive(Clone, Debug)]
pub struct AppliedEntry {
    pub entry: Entry,
    /// `None` for an entry without a proposal.
    pub verdict: Option<Verdict>,
    /// The state changes that the entry caused.
    pub changes: Vec<Change>,
    /// Rolling hash of all entries, verdicts and changes up to this entry.
    pub history: u64,
}

/// The replicated state, its applied position, and a hash of its history.
#[derive(Clone, Debug, Default)]
pub struct StoredState {
    pub memory: MemoryState,
    pub applied: Option<LogId>,
    pub membership: StoredMembership,
    /// Rolling hash of all entries, verdicts and changes applied so far.
    pub history: u64,
}

impl StoredState {
    pub fn apply(&mut self, entry: &Entry) -> AppliedEntry {
        let position = log_position(&entry.log_id);
        let mut verdict = None;
        let mut changes = Vec::new();
        match &entry.payload {
            EntryPayload::Blank => {}
            EntryPayload::Normal(proposed) => {
                let Ok(applied) = apply(&self.memory, position, &proposed.0);
                verdict = Some(applied.result);
                changes = applied.changes;
                self.memory.commit(changes.clone());
            }
            EntryPayload::Membership(membership) => {
                self.membership = StoredMembership::new(Some(entry.log_id), membership.clone());
            }
        }
        self.applied = Some(entry.log_id);
        let mut hash = HashWriter(DefaultHasher::new());
        hash.0.write_u64(self.history);
        // Writing to a hash never fails.
        let _ = write!(hash, "{:?}{verdict:?}{changes:?}", entry.log_id);
        self.history = hash.0.finish();
        AppliedEntry {
            entry: entry.clone(),
            verdict,
            changes,
            history: self.history,
        }
    }

    /// Index of the last applied entry; 0 before the first.
    pub fn index(&self) -> u64 {
        self.applied.map_or(0, |log_id| log_id.index)
    }

    pub fn clear_idempotency_records(&mut self) {
        let end_of_time = Timestamp::from_millis(i64::MAX);
        let Ok(records) = self.memory.ended_idempotency(end_of_time, usize::MAX);
        let delete = |(ends_at, key)| Change::DeleteIdempotency { ends_at, key };
        self.memory.commit(records.into_iter().map(delete).collect());
    }
}

struct HashWriter(DefaultHasher);

impl std::fmt::Write for HashWriter {
    fn write_str(&mut self, text: &str) -> std::fmt::Result {
        self.0.write(text.as_bytes());
        Ok(())
    }
}
