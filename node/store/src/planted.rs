//! Deprecated mutation names, kept so that code which imports them still compiles. The mutations are now patches in
//! `e2e/mutations`.

/// The name of a deliberate bug used in mutation testing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mistake {
    /// Log entries and votes are acknowledged before they are synced.
    AcknowledgedBeforeSync,
    /// The state is written without its applied index, so entries are applied again after a restart.
    AppliedOutsideTheBatch,
    /// A leader serves reads without confirming its leadership with a quorum.
    LeaderReadsAlone,
    /// A write with an unknown outcome is reported as rejected.
    UnknownCalledRefused,
    /// Watches miss the first of several simultaneous changes.
    WatchSkipsChanges,
}

impl Mistake {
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

/// Always false: mutations can no longer be enabled at run time.
pub const fn is_planted(_: Mistake) -> bool {
    false
}
