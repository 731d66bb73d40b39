//! Read checks: linearizable reads are never stale, and no read is older than the log index that it reports.

use std::collections::BTreeMap;

use super::super::history::{Action, LiveVersion, Operation, Outcome};
use super::{StoredVersion, Violation, ViolationKind};

pub(super) fn check(operations: &[&Operation], changes: &[StoredVersion]) -> Vec<Violation> {
    let mut violations = Vec::new();
    for operation in operations {
        let Outcome::Seen { live, index } = &operation.outcome else {
            continue;
        };
        check_content(operation, live.as_ref(), *index, changes, &mut violations);
        check_not_from_future(operation, live.as_ref(), operations, &mut violations);
        if operation.action == Action::Read {
            check_not_stale(operation, live.as_ref(), operations, changes, &mut violations);
        }
    }
    violations
}

/// Checks that a read returned the key's value as of the reported index or later.
fn check_content(
    operation: &Operation,
    live: Option<&LiveVersion>,
    index: u64,
    changes: &[StoredVersion],
    violations: &mut Vec<Violation>,
) {
    if let Some(live) = live {
        let change = changes.iter().find(|change| change.version == live.version);
        if change.and_then(|change| change.value.as_ref()) != Some(&live.value) {
            let evidence = format!("{operation}; there is {change:?}");
            violations.push(Violation::new(ViolationKind::WrongValue, evidence));
            return;
        }
    }
    // The result may be newer than the index, but not older.
    let (before, after): (Vec<_>, Vec<_>) = changes.iter().partition(|change| change.index <= index);
    let is_returned = |change: &StoredVersion| match live {
        Some(live) => change.version == live.version,
        None => change.value.is_none(),
    };
    let matches_at_index = before.last().map_or(live.is_none(), |change| is_returned(change));
    if !matches_at_index && !after.into_iter().any(is_returned) {
        let evidence = format!("{operation}; at that index there was {:?}", before.last());
        violations.push(Violation::new(ViolationKind::OlderThanItsIndex, evidence));
    }
}

fn check_not_from_future(
    operation: &Operation,
    live: Option<&LiveVersion>,
    operations: &[&Operation],
    violations: &mut Vec<Violation>,
) {
    let Some(live) = live else {
        return;
    };
    let writer = operations.iter().find(|other| other.value() == Some(&live.value));
    if let Some(writer) = writer.filter(|writer| writer.invoked > operation.completed) {
        let evidence = format!("{operation}; it was sent later: {writer}");
        violations.push(Violation::new(ViolationKind::ReadFromTheFuture, evidence));
    }
}

/// Checks that a linearizable read is not older than any write or linearizable read that completed before it was sent.
fn check_not_stale(
    operation: &Operation,
    live: Option<&LiveVersion>,
    operations: &[&Operation],
    changes: &[StoredVersion],
    violations: &mut Vec<Violation>,
) {
    // For an absent key, assume the newest deletion that could have happened by then.
    let read_version = live.map_or_else(
        || {
            let came_later = |change: &StoredVersion| {
                let wrote_change = |outcome: &Outcome| {
                    matches!(outcome, Outcome::Written { version, .. }
                        if *version == change.version)
                };
                let mut later = operations.iter().filter(|other| operation.is_before(other));
                later.any(|other| wrote_change(&other.outcome))
            };
            let deletions = changes
                .iter()
                .filter(|change| change.value.is_none() && !came_later(change));
            deletions.map(|change| change.version).max().unwrap_or(0)
        },
        |live| live.version,
    );
    let observed_version = |other: &&&Operation| match &other.outcome {
        Outcome::Written { version, .. } => Some(*version),
        Outcome::Seen { live: Some(live), .. } if other.action == Action::Read => Some(live.version),
        Outcome::Seen { .. } | Outcome::Mismatch | Outcome::Absent | Outcome::Refused(_) | Outcome::Unknown(_) => None,
    };
    let earlier = operations.iter().filter(|other| other.is_before(operation));
    let newest = earlier.filter_map(|other| Some((observed_version(&other)?, *other)));
    if let Some((version, other)) = newest.max_by_key(|(version, _)| *version)
        && version > read_version
    {
        let evidence = format!("{operation}; before it: {other}");
        violations.push(Violation::new(ViolationKind::StaleRead, evidence));
    }
}

pub(super) fn check_index_monotonic(operations: &[Operation]) -> Vec<Violation> {
    let mut reads: BTreeMap<(usize, u32), Vec<(&Operation, u64)>> = BTreeMap::new();
    for operation in operations {
        if let (Action::ReadStale, Outcome::Seen { index, .. }) = (&operation.action, &operation.outcome) {
            reads.entry(operation.node).or_default().push((operation, *index));
        }
    }
    let mut violations = Vec::new();
    for node_reads in reads.values_mut() {
        node_reads.sort_by_key(|(operation, _)| operation.invoked);
        let mut by_end = node_reads.clone();
        by_end.sort_by_key(|(operation, _)| operation.completed);
        let mut completed = by_end.into_iter().peekable();
        let mut highest: Option<(&Operation, u64)> = None;
        for (operation, index) in node_reads {
            let has_completed = |other: &(&Operation, u64)| other.0.completed < operation.invoked;
            while let Some(other) = completed.next_if(has_completed) {
                if highest.is_none_or(|(_, highest)| other.1 > highest) {
                    highest = Some(other);
                }
            }
            if let Some((other, _)) = highest.filter(|(_, highest)| *highest > *index) {
                let evidence = format!("{other}; then {operation}");
                violations.push(Violation::new(ViolationKind::IndexWentBack, evidence));
            }
        }
    }
    violations
}
