//! Deprecated names of mutations, kept for programs that import them. The mutations are patches in `e2e/mutations`.

/// One mistake.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mistake {
    /// Log entries and votes are acknowledged before they are on the disk.
    AcknowledgedBeforeSync,
    /// How far the state is applied is not written with it, so that entries are applied again after a restart.
    AppliedOutsideTheBatch,
    /// Who believes to lead reads its own state without asking anybody.
    LeaderReadsAlone,
    /// A write of which nobody knows is answered as one that was refused.
    UnknownCalledRefused,
    /// Of several changes at once, watches hear of all but the first.
    WatchSkipsChanges,
}

impl Mistake {
    /// Its name.
    pub const fn name(self) -> &'static str {
        match self {
            Self::AcknowledgedBeforeSync => "acknowledged-before-sync",
            Self::AppliedOutsideTheBatch => "applied-outside-the-batch",
            Self::LeaderReadsAlone => "leader-reads-alone",
            Self::UnknownCalledRefused => "unknown-called-refused",
            Self::WatchSkipsChanges => "watch-skips-changes",
        }
    }
}

/// Never true.
pub const fn is_planted(_: Mistake) -> bool {
    false
}
