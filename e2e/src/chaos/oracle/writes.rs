//! Write checks: no write is lost, duplicated or reordered, and every stored version comes from a client.

use std::collections::BTreeMap;

use super::super::history::{Action, Operation, Outcome};
use super::{StoredVersion, Violation, ViolationKind};

pub(super) fn check(operations: &[&Operation], changes: &[StoredVersion]) -> Vec<Violation> {
    let mut violations = Vec::new();
    check_versions(operations, changes, &mut violations);
    check_acknowledged(operations, changes, &mut violations);
    check_origins(operations, changes, &mut violations);
    check_order(operations, &mut violations);
    violations
}

/// Checks that versions are 1, 2, 3 … with increasing log indices.
fn check_versions(operations: &[&Operation], changes: &[StoredVersion], violations: &mut Vec<Violation>) {
    let key = operations.first().map_or("", |operation| &operation.key);
    let mut last_index = 0;
    for (expected, change) in (1..).zip(changes) {
        if change.version != expected || change.index <= last_index {
            let evidence = format!("{key} has {change:?} where version {expected} after index {last_index} should be");
            violations.push(Violation::new(ViolationKind::VersionGap, evidence));
            return;
        }
        last_index = change.index;
    }
}

/// Checks that each acknowledged write is stored under the version that the client received.
fn check_acknowledged(operations: &[&Operation], changes: &[StoredVersion], violations: &mut Vec<Violation>) {
    let mut acknowledged: BTreeMap<u64, &Operation> = BTreeMap::new();
    for operation in operations {
        let Outcome::Written { version, index } = operation.outcome else {
            continue;
        };
        if let Some(other) = acknowledged.insert(version, operation) {
            let evidence = format!("{operation}; and {other}");
            violations.push(Violation::new(ViolationKind::DuplicatedVersion, evidence));
        }
        let change = changes.iter().find(|change| change.version == version);
        let matches_write =
            |change: &StoredVersion| change.value.as_deref() == operation.value() && change.index == index;
        if !change.is_some_and(matches_write) {
            let elsewhere = changes.iter().find(|change| {
                operation.value().is_some() && change.value.as_deref() == operation.value() || change.index == index
            });
            let broken = elsewhere.map_or(ViolationKind::LostWrite, |_| ViolationKind::DuplicatedVersion);
            let evidence = format!("{operation}; there is {change:?} instead");
            violations.push(Violation::new(broken, evidence));
        }
    }
}

/// Checks that each stored version comes from exactly one write that was not rejected.
fn check_origins(operations: &[&Operation], changes: &[StoredVersion], violations: &mut Vec<Violation>) {
    let may_have_happened =
        |operation: &Operation| matches!(operation.outcome, Outcome::Written { .. } | Outcome::Unknown(_));
    let mut deletions = operations
        .iter()
        .filter(|operation| matches!(operation.action, Action::Delete(_)) && may_have_happened(operation))
        .count();
    let mut values: BTreeMap<&str, u64> = BTreeMap::new();
    for change in changes {
        let Some(value) = &change.value else {
            if deletions == 0 {
                let evidence = format!("nobody deleted {change:?}");
                violations.push(Violation::new(ViolationKind::Phantom, evidence));
            }
            deletions = deletions.saturating_sub(1);
            continue;
        };
        if let Some(other) = values.insert(value, change.version) {
            let evidence = format!("{value} was written once and is version {other} and {}", change.version);
            violations.push(Violation::new(ViolationKind::DuplicatedVersion, evidence));
        }
        let writer = operations.iter().find(|operation| operation.value() == Some(value));
        match writer {
            None => violations.push(Violation::new(
                ViolationKind::Phantom,
                format!("nobody wrote {change:?}"),
            )),
            Some(writer) if !may_have_happened(writer) => {
                let evidence = format!("{writer}; there is {change:?}");
                violations.push(Violation::new(ViolationKind::RefusedWriteHappened, evidence));
            }
            Some(_) => {}
        }
    }
}

/// Checks that a write acknowledged before another was sent has the lower version.
fn check_order(operations: &[&Operation], violations: &mut Vec<Violation>) {
    let version_of = |operation: &Operation| match operation.outcome {
        Outcome::Written { version, .. } => Some(version),
        Outcome::Seen { .. } | Outcome::Mismatch | Outcome::Absent | Outcome::Refused(_) | Outcome::Unknown(_) => None,
    };
    let written = operations
        .iter()
        .filter_map(|operation| Some((version_of(operation)?, *operation)));
    let written: Vec<_> = written.collect();
    for (version, operation) in &written {
        let earlier = written.iter().filter(|(_, other)| other.is_before(operation));
        let newest = earlier.max_by_key(|(version, _)| *version);
        if let Some((_, other)) = newest.filter(|(other, _)| other >= version) {
            let evidence = format!("{other}; then {operation}");
            violations.push(Violation::new(ViolationKind::WritesReordered, evidence));
        }
        if let Action::Put(_, Some(expected)) | Action::Delete(Some(expected)) = operation.action
            && *version != expected + 1
        {
            let evidence = format!("{operation}: version {expected} was not the last one");
            violations.push(Violation::new(ViolationKind::WritesReordered, evidence));
        }
    }
}
