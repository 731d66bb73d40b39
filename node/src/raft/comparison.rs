//! Comparison of the replicas: the leader asks every voter what the last comparison noted there, and writes what a majority
//! says into the log. A replica that has noted something else stops, the leader too. Its state was damaged, or a rule was
//! not the same everywhere; either way nobody may read from it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use confman_core::digest::Digest;
use confman_core::proposal::{Checkpoint, Command, CompareReplicas};
use confman_store::StateReader;
use tokio::sync::watch;
use tokio::time::MissedTickBehavior;
use tokio_util::sync::CancellationToken;

use super::propose::Proposer;
use super::report::Reporter;
use super::wire::MemberReport;
pub use crate::compat::raft_comparison::*;
use crate::telemetry::metrics::Metrics;

/// What a leader compares with.
pub struct ConsistencyChecker {
    /// Knows how far the members were at the last comparison.
    pub state: StateReader,
    /// Asks the members.
    pub reporter: Reporter,
    /// Writes the comparison.
    pub proposer: Proposer,
    /// Counts what cannot be decided.
    pub metrics: Metrics,
}

/// Has the replicas compared while this node leads, until `stop`.
pub async fn run(
    checker: ConsistencyChecker,
    interval: Duration,
    leading: watch::Receiver<bool>,
    stop: CancellationToken,
) {
    let ConsistencyChecker {
        state,
        reporter,
        proposer,
        metrics,
    } = checker;
    let mut ticks = tokio::time::interval(interval);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    // True while something was written before the last comparison, which the next one confirms.
    let mut is_unconfirmed = true;
    while stop.run_until_cancelled(ticks.tick()).await.is_some() {
        if !*leading.borrow() {
            is_unconfirmed = true;
            continue;
        }
        let own = reporter.local_report();
        let has_new_writes = own.last_applied_index > own.checkpoint_index;
        if !has_new_writes && !is_unconfirmed {
            continue;
        }
        let others = reporter.other_voters().await;
        if !has_majority(&own, &others) {
            continue;
        }
        let agreed = majority_checkpoint(&own, &others);
        // Another comparison would replace the hashes, and nobody could tell any more.
        if agreed.is_none() && has_diverged(&own, &others) {
            metrics.record_disputed_comparison();
            tracing::error!(
                index = own.checkpoint_index,
                "replicas have diverged and no quorum agrees on a state; restore the unavailable members"
            );
            continue;
        }
        let comparison = CompareReplicas {
            agreed,
            kept: reporter.acked_indexes(&state),
        };
        match proposer.propose_as_leader(Command::CompareReplicas(comparison)).await {
            // A write may have been committed while the reports were collected.
            Ok(result) => is_unconfirmed = has_new_writes || result.position.index > own.last_applied_index + 1,
            Err(error) => tracing::debug!(%error, "the replicas cannot be compared now"),
        }
    }
}

/// How many voters have noted each index, version and hash. What several versions of the program wrote is left out: the same content may
/// have another form.
fn tally<'r>(own: &'r MemberReport, others: &'r [Option<MemberReport>]) -> BTreeMap<(u64, &'r str, &'r [u8]), usize> {
    let reports = std::iter::once(own).chain(others.iter().flatten());
    let mut counts = BTreeMap::new();
    for report in reports.filter(|report| report.checkpoint_index > 0 && !report.checkpoint_version.is_empty()) {
        let key = (
            report.checkpoint_index,
            report.checkpoint_version.as_str(),
            report.checkpoint_hash.as_slice(),
        );
        *counts.entry(key).or_default() += 1;
    }
    counts
}

/// True if most voters have come to the last comparison: before that it is too early to judge it.
fn has_majority(own: &MemberReport, others: &[Option<MemberReport>]) -> bool {
    let voters = others.len() + 1;
    let reached = others
        .iter()
        .flatten()
        .filter(|other| other.checkpoint_index == own.checkpoint_index);
    reached.count() + 1 > voters / 2
}

/// True if two voters have come to different states by the same entries.
fn has_diverged(own: &MemberReport, others: &[Option<MemberReport>]) -> bool {
    let mut seen = BTreeSet::new();
    tally(own, others)
        .into_keys()
        .any(|(index, version, _)| !seen.insert((index, version)))
}

/// What a majority of the voters has noted; none if there is no such majority.
fn majority_checkpoint(own: &MemberReport, others: &[Option<MemberReport>]) -> Option<Checkpoint> {
    let voters = others.len() + 1;
    let ((index, version, hash), _) = tally(own, others)
        .into_iter()
        .find(|(_, members)| *members > voters / 2)?;
    Some(Checkpoint {
        index,
        hash: Digest::from_bytes(hash.try_into().ok()?),
        version: version.to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(index: u64, hash: &[u8]) -> MemberReport {
        MemberReport {
            checkpoint_version: "1".to_owned(),
            checkpoint_index: index,
            checkpoint_hash: if index == 0 {
                Vec::new()
            } else {
                Digest::of(hash).as_bytes().to_vec()
            },
            ..MemberReport::default()
        }
    }

    fn checkpoint(index: u64, hash: &[u8]) -> Checkpoint {
        Checkpoint {
            index,
            hash: Digest::of(hash),
            version: "1".to_owned(),
        }
    }

    #[test]
    fn majority_of_voters_decides_checkpoint() {
        let (one, other) = (report(7, b"one"), report(7, b"other"));
        let both = [Some(one.clone()), Some(one.clone())];
        assert_eq!(majority_checkpoint(&one, &both), Some(checkpoint(7, b"one")));
        assert_eq!(
            majority_checkpoint(&other, &both),
            Some(checkpoint(7, b"one")),
            "the leader may be wrong"
        );
        assert_eq!(
            majority_checkpoint(&one, &[Some(one.clone()), None]),
            Some(checkpoint(7, b"one"))
        );
        assert_eq!(majority_checkpoint(&one, &[Some(other.clone()), None]), None);
        assert_eq!(majority_checkpoint(&one, &[None, None]), None);
        assert_eq!(
            majority_checkpoint(&one, &[Some(other), Some(report(7, b"third"))]),
            None
        );
        assert_eq!(majority_checkpoint(&one, &[]), Some(checkpoint(7, b"one")));
    }

    #[test]
    fn no_majority_without_checkpoint_or_common_version() {
        assert_eq!(
            majority_checkpoint(&report(0, b""), &[Some(report(0, b"")), None]),
            None
        );
        let with_version = |version: &str| MemberReport {
            checkpoint_version: version.to_owned(),
            ..report(7, b"one")
        };
        assert_eq!(
            majority_checkpoint(&with_version("1"), &[Some(with_version("2")), None]),
            None
        );
        assert_eq!(
            majority_checkpoint(&with_version(""), &[Some(with_version("")), Some(with_version(""))]),
            None,
            "several wrote it"
        );
    }

    #[test]
    fn lagging_or_unreachable_member_is_not_divergent() {
        let own = report(7, b"one");
        assert!(has_diverged(&own, &[Some(report(7, b"other")), None]));
        assert!(!has_diverged(&own, &[Some(report(5, b"other")), None]));
        assert!(!has_diverged(&own, &[Some(own.clone()), None]));
    }
}
