//! The fault kinds, and counts of how often each was injected and had an effect.

use std::collections::BTreeMap;
use std::fmt;

use clap::ValueEnum;

/// A kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub enum FaultKind {
    /// SIGKILL the leader.
    KillLeader,
    /// SIGKILL a follower.
    KillFollower,
    /// SIGKILL all nodes at once.
    KillAll,
    /// Pause the leader.
    PauseLeader,
    /// Pause a follower.
    PauseFollower,
    /// Partition off a minority that includes the leader.
    CutLeaderOff,
    /// Partition off a minority of followers.
    CutFollowerOff,
    /// Drop the leader's outbound traffic.
    MuteLeader,
    /// Drop the leader's inbound traffic.
    DeafLeader,
    /// Partition the cluster so that only one follower reaches all nodes.
    Bridge,
    /// Connections of the leader are reset.
    ResetLeader,
    /// The leader's link is slow.
    SlowLink,
    /// The leader's disk is slow to sync.
    SlowSync,
    /// The leader's disk fails to sync: the node must exit.
    FailedSync,
    /// The leader's volume is full.
    FullDisk,
    /// A follower restarts with a full volume: it must recover once there is free space.
    NoByteLeft,
    /// The leader's volume loses what was not synced.
    PowerCutOfLeader,
    /// All volumes lose what was not synced, at once.
    PowerCutOfAll,
    /// A node loses its volume, and joins again by itself.
    LostVolume,
    /// Transfer leadership.
    Handover,
    /// The leader's clock is suddenly minutes or hours off.
    ClockStep,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct FaultCount {
    pub done: usize,
    /// Number of injections with an observable effect.
    pub effective: usize,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct FaultTally(BTreeMap<FaultKind, FaultCount>);

impl FaultTally {
    pub(crate) fn new(kinds: &[FaultKind]) -> Self {
        Self(kinds.iter().map(|kind| (*kind, FaultCount::default())).collect())
    }

    pub(crate) fn record(&mut self, kind: FaultKind, is_effective: bool) {
        let count = self.0.entry(kind).or_default();
        count.done += 1;
        count.effective += usize::from(is_effective);
    }

    pub(crate) fn kinds(&self) -> impl Iterator<Item = FaultKind> {
        self.0.keys().copied()
    }

    pub(crate) fn total_injections(&self) -> usize {
        self.0.values().map(|count| count.done).sum()
    }

    /// The kinds that never had an effect, so the run proves nothing about them.
    pub(crate) fn ineffective_kinds(&self) -> Vec<FaultKind> {
        let ineffective = self.0.iter().filter(|(_, count)| count.effective == 0);
        ineffective.map(|(kind, _)| *kind).collect()
    }
}

impl fmt::Display for FaultTally {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (kind, FaultCount { done, effective }) in &self.0 {
            let name = format!("{kind:?}");
            writeln!(formatter, "  {name:<18} {done:>4} done, {effective:>4} with effect")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tally_reports_kinds_without_effect() {
        let mut tally = FaultTally::new(&[FaultKind::Bridge, FaultKind::KillAll, FaultKind::SlowSync]);
        tally.record(FaultKind::KillAll, true);
        tally.record(FaultKind::KillAll, false);
        tally.record(FaultKind::Bridge, false);
        assert_eq!(tally.ineffective_kinds(), [FaultKind::Bridge, FaultKind::SlowSync]);
        assert_eq!(tally.total_injections(), 3);
    }
}
