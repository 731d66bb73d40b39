//! Mutations (deliberate bugs) that a test can enable, one at a time, to check that the invariants catch them.
//!
//! These cover the simulated storage, reads and node identity. Mutations of the real rules are patches in
//! `e2e/mutations`.

use std::cell::Cell;

/// A deliberate bug in the simulated node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr, strum::VariantArray)]
#[strum(serialize_all = "kebab-case")]
pub enum Mutation {
    /// Entries are acknowledged before they are synced.
    AcknowledgedBeforeSync,
    /// Votes are kept only in memory.
    VoteNotKept,
    /// Truncated log entries reappear after a crash.
    TruncationNotKept,
    /// A purge deletes the entries but does not persist the purged log ID.
    PurgeNotKept,
    /// The state is written without its applied index, so entries are applied again after a crash.
    AppliedOutsideTheBatch,
    /// Idempotency records are not written with the state.
    CallsOutsideTheBatch,
    /// A snapshot's applied index is written before its content.
    SnapshotHalfInstalled,
    /// A state that is ahead of its log is opened without first making a snapshot that covers it.
    SnapshotBehindTheState,
    /// An unreadable entry is skipped.
    DamagedEntrySkipped,
    /// A member that lost its volume comes back with its old ID.
    IdUsedAgain,
    /// A leader serves reads without confirming its leadership with a quorum.
    LeaderReadsAlone,
    /// A read reuses the read index of an earlier one.
    ReadIndexUsedAgain,
}

impl Mutation {
    pub const ALL: &[Self] = <Self as strum::VariantArray>::VARIANTS;

    pub fn name(self) -> &'static str {
        self.into()
    }

    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|mutation| mutation.name() == name)
    }
}

thread_local! {
    static ENABLED: Cell<Option<Mutation>> = const { Cell::new(None) };
}

/// Enables only `mutation` on this thread. `None` disables all mutations.
pub fn enable_mutation(mutation: Option<Mutation>) {
    ENABLED.set(mutation);
}

pub(crate) fn is_enabled(mutation: Mutation) -> bool {
    ENABLED.get() == Some(mutation)
}
