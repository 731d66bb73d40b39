//! Availability during faults: how long writes stalled and how many reads failed.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::time::Duration;

use super::fault::FaultKind;
use super::history::{Action, Operation, Outcome};

/// A fault's kind, start and end. The end includes the time until the cluster accepted writes again, if the fault
/// waited for that.
pub(crate) type FaultSpan = (FaultKind, Duration, Duration);

/// Renders, per fault kind, the longest time without an acknowledged write (median, p99, maximum) and the number of
/// failed reads.
pub(crate) fn render(operations: &[Operation], spans: &[FaultSpan]) -> String {
    let mut acknowledged: Vec<_> = operations
        .iter()
        .filter(|operation| matches!(operation.outcome, Outcome::Written { .. }))
        .map(|operation| operation.completed)
        .collect();
    acknowledged.sort();
    let mut kinds: BTreeMap<FaultKind, (Vec<Duration>, usize)> = BTreeMap::new();
    for (kind, from, to) in spans {
        let (gaps, failed) = kinds.entry(*kind).or_default();
        gaps.extend(longest_gap(&acknowledged, *from, *to));
        *failed += failed_reads(operations, (*from, *to));
    }
    let mut text = String::from("longest time without a write, in ms: median, 99 %, most; reads that failed\n");
    for (kind, (mut gaps, failed)) in kinds {
        gaps.sort();
        let percentile = |percent: usize| {
            let rank = (gaps.len() * percent).div_ceil(100).max(1) - 1;
            gaps.get(rank).map_or(0, Duration::as_millis)
        };
        let (median, p99, max) = (percentile(50), percentile(99), percentile(100));
        let name = format!("{kind:?}");
        let _ = writeln!(text, "  {name:<18} {median:>6} {p99:>6} {max:>6}; {failed}");
    }
    text
}

/// The longest interval between two acknowledgements that overlaps `from..=to`.
fn longest_gap(acknowledged: &[Duration], from: Duration, to: Duration) -> Option<Duration> {
    let pairs = acknowledged
        .windows(2)
        .filter_map(|pair| Some((*pair.first()?, *pair.last()?)));
    let within = pairs.filter(|(first, second)| *second >= from && *first <= to);
    within.map(|(first, second)| second.saturating_sub(first)).max()
}

/// Counts the failed linearizable reads that were in flight during `span`.
fn failed_reads(operations: &[Operation], span: (Duration, Duration)) -> usize {
    let has_failed = |operation: &&Operation| {
        operation.action == Action::Read
            && matches!(operation.outcome, Outcome::Refused(_) | Outcome::Unknown(_))
            && operation.overlaps(span)
    };
    operations.iter().filter(has_failed).count()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn longest_gap_includes_intervals_overlapping_fault() {
        let times = [100, 110, 950, 960, 9_000].map(Duration::from_millis);
        let between = |from, to| {
            let gap = longest_gap(&times, Duration::from_millis(from), Duration::from_millis(to));
            gap.map(|gap| gap.as_millis())
        };
        assert_eq!(between(105, 940), Some(840));
        assert_eq!(between(105, 1_000), Some(8_040));
        assert_eq!(between(101, 102), Some(10));
        assert_eq!(between(9_001, 9_002), None);
    }
}
