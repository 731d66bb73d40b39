//! Oracle tests on fixed histories: each invalid one must report the expected violations, and each valid one none.

use std::time::Duration;

use super::super::history::{Action, LiveVersion, Operation, Outcome};
use super::ViolationKind::{
    DuplicatedVersion, IndexWentBack, LostWrite, NotLinearizable, OlderThanItsIndex, Phantom, ReadFromTheFuture,
    RefusedWriteHappened, StaleRead, VersionGap, WritesReordered, WrongValue,
};
use super::{FinalState, StoredVersion, ViolationKind, check_history};

const KEY: &str = "key";

/// `times` holds the start and end in milliseconds.
fn operation(times: (u64, u64), action: Action, outcome: Outcome) -> Operation {
    Operation {
        client: 0,
        node: (0, 1),
        key: KEY.to_owned(),
        action,
        invoked: Duration::from_millis(times.0),
        completed: Duration::from_millis(times.1),
        repeats: 0,
        outcome,
    }
}

fn put(times: (u64, u64), value: &str, outcome: Outcome) -> Operation {
    operation(times, Action::Put(value.to_owned(), None), outcome)
}

fn read(times: (u64, u64), live: Option<(u64, &str)>, index: u64) -> Operation {
    operation(times, Action::Read, seen(live, index))
}

fn read_stale(times: (u64, u64), live: Option<(u64, &str)>, index: u64) -> Operation {
    operation(times, Action::ReadStale, seen(live, index))
}

/// Log index 10 for version 1, 20 for version 2, and so on.
fn written(version: u64) -> Outcome {
    let index = version * 10;
    Outcome::Written { version, index }
}

fn seen(live: Option<(u64, &str)>, index: u64) -> Outcome {
    let live = live.map(|(version, value)| LiveVersion {
        version,
        value: value.to_owned(),
    });
    Outcome::Seen { live, index }
}

fn unknown() -> Outcome {
    Outcome::Unknown("no answer".to_owned())
}

/// One value per version; `None` is a deletion.
fn build_state(values: &[Option<&str>]) -> FinalState {
    let changes = (1..).zip(values).map(|(version, value)| StoredVersion {
        version,
        index: version * 10,
        value: value.map(str::to_owned),
    });
    FinalState::from([(KEY.to_owned(), changes.collect())])
}

fn violations(operations: &[Operation], final_state: &FinalState) -> Vec<ViolationKind> {
    let result = check_history(operations, final_state);
    assert_eq!(result.undecided, 0);
    let mut names: Vec<_> = result.violations.iter().map(|violation| violation.broken).collect();
    names.sort();
    names.dedup();
    names
}

#[test]
fn valid_history_has_no_violations() {
    let operations = [
        put((0, 1), "a", written(1)),
        read((2, 3), Some((1, "a")), 10),
        operation((4, 5), Action::Put("b".to_owned(), Some(1)), written(2)),
        operation((4, 6), Action::Put("c".to_owned(), Some(1)), Outcome::Mismatch),
        operation((7, 8), Action::Delete(Some(2)), written(3)),
        operation((9, 10), Action::Delete(None), Outcome::Absent),
        read((11, 12), None, 30),
        read_stale((13, 14), Some((1, "a")), 15),
    ];
    assert_eq!(violations(&operations, &build_state(&[Some("a"), Some("b"), None])), []);
}

#[test]
fn unknown_writes_may_apply_late_or_never() {
    let operations = [
        put((0, 5), "a", unknown()),
        put((1, 5), "never", unknown()),
        read((6, 7), None, 5),
        put((8, 9), "b", written(1)),
        // The first write is applied long after its client gave up.
        read((10, 11), Some((2, "a")), 20),
        operation((12, 13), Action::Delete(None), unknown()),
        read((14, 15), None, 31),
        put((16, 17), "refused", Outcome::Refused("no-leader".to_owned())),
    ];
    assert_eq!(violations(&operations, &build_state(&[Some("b"), Some("a"), None])), []);
}

#[test]
fn history_with_many_unknown_writes_stays_decidable() {
    let lost = (0..40).map(|number| put((0, 1), &format!("lost {number}"), unknown()));
    let operations: Vec<_> = lost
        .chain([put((2, 3), "a", written(1)), put((4, 5), "b", written(2))])
        .collect();
    assert_eq!(violations(&operations, &build_state(&[Some("a"), Some("b")])), []);
}

#[test]
fn concurrent_operations_may_happen_in_any_order() {
    let operations = [
        put((0, 10), "a", written(2)),
        put((0, 10), "b", written(1)),
        read((0, 10), Some((1, "b")), 10),
        read((0, 10), None, 3),
        read((0, 10), Some((2, "a")), 20),
    ];
    assert_eq!(violations(&operations, &build_state(&[Some("b"), Some("a")])), []);
}

#[test]
fn lost_write_is_detected() {
    let operations = [put((0, 1), "a", written(1))];
    assert_eq!(violations(&operations, &build_state(&[])), [LostWrite]);
    let overwritten = [put((0, 1), "a", written(1)), put((2, 3), "b", unknown())];
    let evidence = check_history(&overwritten, &build_state(&[Some("b")]));
    // Another write holds that log position, so one of the two was acknowledged with the wrong version.
    assert!(!evidence.violations.is_empty());
}

#[test]
fn stale_linearizable_read_is_detected() {
    let operations = [
        put((0, 1), "a", written(1)),
        put((2, 3), "b", written(2)),
        read((4, 5), Some((1, "a")), 10),
    ];
    let found = violations(&operations, &build_state(&[Some("a"), Some("b")]));
    assert_eq!(found, [StaleRead, NotLinearizable]);
}

#[test]
fn read_older_than_earlier_read_is_detected() {
    let operations = [
        put((0, 1), "a", written(1)),
        put((2, 100), "b", unknown()),
        read((4, 5), Some((2, "b")), 20),
        read((6, 7), Some((1, "a")), 10),
    ];
    let found = violations(&operations, &build_state(&[Some("a"), Some("b")]));
    assert_eq!(found, [StaleRead, NotLinearizable]);
}

#[test]
fn read_missing_deletion_is_detected() {
    let operations = [
        put((0, 1), "a", written(1)),
        operation((2, 3), Action::Delete(None), written(2)),
        read((4, 5), Some((1, "a")), 10),
    ];
    let found = violations(&operations, &build_state(&[Some("a"), None]));
    assert_eq!(found, [StaleRead, NotLinearizable]);
}

#[test]
fn stale_read_must_not_predate_reported_index() {
    let writes = [put((0, 1), "a", written(1)), put((2, 3), "b", written(2))];
    let final_state = build_state(&[Some("a"), Some("b")]);
    let with = |read: Operation| writes.iter().cloned().chain([read]).collect::<Vec<_>>();
    let current = with(read_stale((4, 5), Some((1, "a")), 19));
    assert_eq!(violations(&current, &final_state), []);
    // A result newer than the reported index is allowed.
    let newer = with(read_stale((4, 5), Some((2, "b")), 19));
    assert_eq!(violations(&newer, &final_state), []);
    let misreported = with(read_stale((4, 5), Some((1, "a")), 20));
    assert_eq!(violations(&misreported, &final_state), [OlderThanItsIndex]);
}

#[test]
fn decreasing_index_is_detected_unless_node_restarted() {
    let mut operations = [
        put((0, 1), "a", written(1)),
        read_stale((2, 3), Some((1, "a")), 12),
        read_stale((4, 5), Some((1, "a")), 11),
    ];
    let final_state = build_state(&[Some("a")]);
    assert_eq!(violations(&operations, &final_state), [IndexWentBack]);
    operations[2].node = (0, 2);
    assert_eq!(violations(&operations, &final_state), []);
}

#[test]
fn duplicated_version_is_detected() {
    let operations = [put((0, 9), "a", written(1)), put((1, 9), "b", written(1))];
    let found = violations(&operations, &build_state(&[Some("a")]));
    assert_eq!(found, [DuplicatedVersion, NotLinearizable]);
}

#[test]
fn write_applied_twice_is_detected() {
    let operations = [put((0, 1), "a", written(1))];
    let found = violations(&operations, &build_state(&[Some("a"), Some("a")]));
    assert_eq!(found, [DuplicatedVersion]);
}

#[test]
fn version_gap_is_detected() {
    let operations = [put((0, 1), "a", written(1)), put((2, 3), "b", unknown())];
    let mut gap = build_state(&[Some("a"), Some("b")]);
    if let Some(changes) = gap.get_mut(KEY) {
        changes[1].version = 3;
    }
    assert_eq!(violations(&operations, &gap), [VersionGap]);
}

#[test]
fn phantom_write_is_detected() {
    let operations = [put((0, 1), "a", written(1))];
    let found = violations(&operations, &build_state(&[Some("a"), Some("from nowhere")]));
    assert_eq!(found, [Phantom]);
    assert_eq!(violations(&operations, &build_state(&[Some("a"), None])), [Phantom]);
    let mut other_key = build_state(&[Some("a")]);
    other_key.insert("other".to_owned(), Vec::new());
    assert_eq!(violations(&operations, &other_key), [Phantom]);
}

#[test]
fn phantom_seen_only_by_read_is_detected() {
    let operations = [put((0, 1), "a", written(1)), read((2, 3), Some((2, "x")), 20)];
    let found = violations(&operations, &build_state(&[Some("a")]));
    assert_eq!(found, [WrongValue, NotLinearizable]);
}

#[test]
fn read_from_future_is_detected() {
    let operations = [read((0, 1), Some((1, "a")), 10), put((2, 3), "a", written(1))];
    let found = violations(&operations, &build_state(&[Some("a")]));
    assert_eq!(found, [ReadFromTheFuture, NotLinearizable]);
}

#[test]
fn rejected_write_that_applied_is_detected() {
    for outcome in [Outcome::Refused("no-leader".to_owned()), Outcome::Mismatch] {
        let operations = [operation((0, 1), Action::Put("a".to_owned(), Some(7)), outcome)];
        let found = violations(&operations, &build_state(&[Some("a")]));
        assert_eq!(found, [RefusedWriteHappened]);
    }
}

#[test]
fn reordered_writes_are_detected() {
    let operations = [put((0, 1), "a", written(2)), put((2, 3), "b", written(1))];
    let found = violations(&operations, &build_state(&[Some("b"), Some("a")]));
    assert_eq!(found, [WritesReordered, NotLinearizable]);
}

#[test]
fn conditional_write_over_wrong_version_is_detected() {
    let operations = [
        put((0, 1), "a", written(1)),
        put((0, 2), "b", written(2)),
        operation((3, 4), Action::Put("c".to_owned(), Some(1)), written(3)),
    ];
    let found = violations(&operations, &build_state(&[Some("a"), Some("b"), Some("c")]));
    assert_eq!(found, [WritesReordered, NotLinearizable]);
}

#[test]
fn unjustified_rejection_is_not_linearizable() {
    for rejected in [
        operation((2, 3), Action::Put("b".to_owned(), Some(1)), Outcome::Mismatch),
        operation((2, 3), Action::Delete(None), Outcome::Absent),
    ] {
        let operations = [put((0, 1), "a", written(1)), rejected];
        assert_eq!(violations(&operations, &build_state(&[Some("a")])), [NotLinearizable]);
    }
}
