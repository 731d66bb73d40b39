//! The judge of a history: what clients were told, held against what the cluster has in the end.

mod linearizable;
mod reads;
mod writes;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fmt;

use super::history::{Operation, group_by_key};
pub use crate::compat::chaos_oracle::*;

/// A promise that was broken.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ViolationKind {
    /// A write that was acknowledged is not there (I1).
    LostWrite,
    /// The versions of a key are not 1, 2, 3 … in the order of the log (I5).
    VersionGap,
    /// Two writes were told the same version, or one was told another than it has (I5).
    DuplicatedVersion,
    /// There is a value that nobody wrote.
    Phantom,
    /// A write that was refused is there (I11).
    RefusedWriteHappened,
    /// A write came before one that was acknowledged before it was sent (I2).
    WritesReordered,
    /// A linearizable read was older than what was acknowledged or seen before it was sent (I2).
    StaleRead,
    /// A read was of a version that nobody had sent yet (I2).
    ReadFromTheFuture,
    /// A read was of no version that there is, or of another value than that version has.
    WrongValue,
    /// A read was of an older state than that of the log index that it named.
    OlderThanItsIndex,
    /// A node answered with an older index than before (stale reads).
    IndexWentBack,
    /// No order of the operations explains the answers.
    NotLinearizable,
    /// Two nodes have different states at the same index (I4).
    ReplicasDiffer,
    /// The audit trail does not verify, or is not that of the accepted changes (I9).
    AuditBroken,
    /// A change has a time that is yet to come: a leader with a wrong clock wrote.
    TimeRanAhead,
    /// A watch did not tell of each change once and in order (I10).
    WatchBroken,
    /// After a restart of all nodes the state is another (I12).
    RestartChangedState,
    /// A node whose disk failed went on.
    SurvivedFailedSync,
}

/// A broken promise, and what shows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// Which promise.
    pub broken: ViolationKind,
    /// The evidence.
    pub evidence: String,
}

impl Violation {
    /// Says that `broken` is shown by `evidence`.
    pub fn new(broken: ViolationKind, evidence: impl Into<String>) -> Self {
        let evidence = evidence.into();
        Self { broken, evidence }
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{:?}: {}", self.broken, self.evidence)
    }
}

/// A version that the cluster has in the end.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredVersion {
    /// 1, 2, 3 … per key.
    pub version: u64,
    /// Log index of it.
    pub index: u64,
    /// The value; none of a deletion.
    pub value: Option<String>,
}

/// What the cluster has in the end: the versions of each key, oldest first.
pub type FinalState = BTreeMap<String, Vec<StoredVersion>>;

/// What became of judging.
#[derive(Clone, Debug, Default)]
pub struct CheckResult {
    /// Every broken promise that was found.
    pub violations: Vec<Violation>,
    /// Keys whose history was put in order by search.
    pub ordered: usize,
    /// Keys whose history was too long for that.
    pub undecided: usize,
}

/// Judges `operations` by what the cluster has in the end.
pub fn check_history(operations: &[Operation], final_state: &FinalState) -> CheckResult {
    let mut result = CheckResult::default();
    let keys = group_by_key(operations);
    let no_changes = Vec::new();
    for (key, key_operations) in &keys {
        let changes = final_state.get(*key).unwrap_or(&no_changes);
        result.violations.extend(writes::check(key_operations, changes));
        result.violations.extend(reads::check(key_operations, changes));
        match linearizable::is_linearizable(key_operations) {
            Some(true) => result.ordered += 1,
            Some(false) => result.violations.push(Violation::new(
                ViolationKind::NotLinearizable,
                format!("no order explains the {} operations of {key}", key_operations.len()),
            )),
            None => result.undecided += 1,
        }
    }
    for key in final_state.keys().filter(|key| !keys.contains_key(key.as_str())) {
        let evidence = format!("nobody ever wrote {key}");
        result.violations.push(Violation::new(ViolationKind::Phantom, evidence));
    }
    result.violations.extend(reads::check_index_monotonic(operations));
    result
}
