//! Checks a history: compares the responses that clients received with the cluster's final state.

mod linearizable;
mod reads;
mod writes;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fmt;

use super::history::{Operation, group_by_key};

/// The guarantee that was violated. `node/sim/src/invariants` checks most of them too.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ViolationKind {
    /// An acknowledged write is missing.
    LostWrite,
    /// The versions of a key are not 1, 2, 3 … in log order.
    VersionGap,
    /// Two writes were acknowledged with the same version, or a write with a version other than its stored one.
    DuplicatedVersion,
    /// A value exists that no client wrote.
    Phantom,
    /// A rejected write was applied.
    RefusedWriteHappened,
    /// A write was ordered before one that had been acknowledged before it was sent.
    WritesReordered,
    /// A linearizable read returned data older than what was acknowledged or read before it was sent.
    StaleRead,
    /// A read returned a value whose write had not been sent yet.
    ReadFromTheFuture,
    /// A read returned a version that does not exist, or the wrong value for its version.
    WrongValue,
    /// A read returned state older than the log index that it reported.
    OlderThanItsIndex,
    /// A node's stale read reported a lower index than an earlier one.
    IndexWentBack,
    /// No sequential order of the operations explains the responses.
    NotLinearizable,
    /// Divergence: two nodes have different states at the same index.
    ReplicasDiffer,
    /// The audit trail does not verify, or does not match the accepted changes.
    AuditBroken,
    /// A change has a timestamp in the future: a leader with a wrong clock accepted a write.
    TimeRanAhead,
    /// A watch did not deliver each change exactly once and in order.
    WatchBroken,
    /// The state changed across a restart of all nodes.
    RestartChangedState,
    /// A node kept running after a disk sync failed.
    SurvivedFailedSync,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Violation {
    pub broken: ViolationKind,
    pub evidence: String,
}

impl Violation {
    pub(crate) fn new(broken: ViolationKind, evidence: impl Into<String>) -> Self {
        let evidence = evidence.into();
        Self { broken, evidence }
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{:?}: {}", self.broken, self.evidence)
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct StoredVersion {
    pub version: u64,
    /// The log index that created this version.
    pub index: u64,
    /// `None` for a deletion.
    pub value: Option<String>,
}

/// The cluster's final state: the versions of each key, oldest first.
pub(crate) type FinalState = BTreeMap<String, Vec<StoredVersion>>;

#[derive(Clone, Debug, Default)]
pub(crate) struct CheckResult {
    pub violations: Vec<Violation>,
    /// Number of keys whose history was shown to be linearizable.
    pub ordered: usize,
    /// Number of keys for which the linearizability search hit its step limit.
    pub undecided: usize,
}

pub(crate) fn check_history(operations: &[Operation], final_state: &FinalState) -> CheckResult {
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
