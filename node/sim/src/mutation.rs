//! Mistakes that a test can plant in what the simulation stands in for, one at a time: storage, reads, identity. Those in the
//! rules themselves are patches in `e2e/mutations`.

pub use crate::compat::mutation::*;
use std::cell::Cell;

/// One mistake.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr, strum::VariantArray)]
#[strum(serialize_all = "kebab-case")]
pub enum Mutation {
    /// Entries are acknowledged before they are synced.
    AcknowledgedBeforeSync,
    /// A vote is only kept in memory.
    VoteNotKept,
    /// What is cut off the end of the log is there again after a crash.
    TruncationNotKept,
    /// What was purged is gone, but not that it was.
    PurgeNotKept,
    /// The state is written without how far it is applied, so that entries are applied again after a crash.
    AppliedOutsideTheBatch,
    /// What came of calls is not written with the state.
    CallsOutsideTheBatch,
    /// How far a snapshot goes is written before its content.
    SnapshotHalfInstalled,
    /// A state that is ahead of its log is opened with a snapshot that is behind.
    SnapshotBehindTheState,
    /// An entry that cannot be read is passed over.
    DamagedEntrySkipped,
    /// A member that lost its volume comes back under its old id.
    IdUsedAgain,
    /// Who believes to lead reads its own state without asking anybody.
    LeaderReadsAlone,
    /// A read takes the index that an earlier one was given.
    ReadIndexUsedAgain,
}

impl Mutation {
    /// Every mistake.
    pub const ALL: &[Self] = <Self as strum::VariantArray>::VARIANTS;

    /// Its name.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// The mistake of this name.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|mutation| mutation.name() == name)
    }
}

thread_local! {
    static ENABLED: Cell<Option<Mutation>> = const { Cell::new(None) };
}

/// Plants `mistake`, and no other, for this thread; none takes it away again.
pub fn enable_mutation(mistake: Option<Mutation>) {
    ENABLED.set(mistake);
}

/// True if `mistake` is planted.
pub(crate) fn is_enabled(mutation: Mutation) -> bool {
    ENABLED.get() == Some(mutation)
}
