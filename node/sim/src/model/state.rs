//! The replicated state: the real rules over the core's in-memory state.

use std::fmt::Write as _;
use std::hash::{DefaultHasher, Hasher as _};

use confman_core::apply::apply;
use confman_core::ids::Timestamp;
use confman_core::memory::MemoryState;
use confman_core::state::{Change, StateView as _};
use openraft::EntryPayload;

use super::{Entry, LogId, StoredMembership, Verdict, log_position};

/// One entry as a member applied it.
#[derive(Clone, Debug)]
pub struct AppliedEntry {
    /// The entry.
    pub entry: Entry,
    /// What the rules said.
    pub verdict: Option<Verdict>,
    /// What they wrote.
    pub changes: Vec<Change>,
    /// Differs where anything up to here did.
    pub history: u64,
}

/// The state, how far it is applied, and a hash of all that led to it.
#[derive(Clone, Debug, Default)]
pub struct StoredState {
    /// What the rules have written.
    pub memory: MemoryState,
    /// The last applied entry.
    pub applied: Option<LogId>,
    /// The last applied membership.
    pub membership: StoredMembership,
    /// Differs where entries, verdicts or changes before it did.
    pub history: u64,
}

impl StoredState {
    /// Applies `entry`.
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

    /// Drops what came of every call.
    pub fn clear_idempotency_records(&mut self) {
        let Ok(records) = self
            .memory
            .ended_idempotency(Timestamp::from_millis(i64::MAX), usize::MAX);
        let deletions = records
            .into_iter()
            .map(|(ends_at, key)| Change::DeleteIdempotency { ends_at, key });
        self.memory.commit(deletions.collect());
    }
}

struct HashWriter(DefaultHasher);

impl std::fmt::Write for HashWriter {
    fn write_str(&mut self, text: &str) -> std::fmt::Result {
        self.0.write(text.as_bytes());
        Ok(())
    }
}
