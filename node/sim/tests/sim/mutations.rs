//! Enables each mutation in turn, to prove that the invariants detect real bugs.

use confman_sim::mutation::{Mutation, enable_mutation};

use crate::scenarios::restart_after_truncation;
use crate::{is_violated, run_seed};

/// Each mutation must be detected within this many seeds.
const MAX_SEEDS: u64 = 300;

/// openraft rebuilds a snapshot that is older than the purged log when it starts, so this mutation has no effect.
const HARMLESS: Mutation = Mutation::SnapshotBehindTheState;

const DETECTED_BY: [(Mutation, &str); 11] = [
    (Mutation::AcknowledgedBeforeSync, "acknowledged-writes-survive"),
    (Mutation::VoteNotKept, "votes-are-kept"),
    (Mutation::TruncationNotKept, "members-run"),
    (Mutation::PurgeNotKept, "members-run"),
    (Mutation::AppliedOutsideTheBatch, "replicas-are-equal"),
    (Mutation::CallsOutsideTheBatch, "replicas-are-equal"),
    (Mutation::SnapshotHalfInstalled, "replicas-are-equal"),
    (Mutation::DamagedEntrySkipped, "replicas-are-equal"),
    (Mutation::IdUsedAgain, "members-run"),
    (Mutation::LeaderReadsAlone, "reads-are-fresh"),
    (Mutation::ReadIndexUsedAgain, "reads-are-fresh"),
];

/// Returns the first seed that violates `invariant`, and prints every invariant violated up to that seed.
fn first_violating_seed(name: &str, invariant: &str) -> Option<u64> {
    let mut others = std::collections::BTreeMap::new();
    let found = (1..=MAX_SEEDS).find(|seed| {
        let report = run_seed(*seed);
        for violation in &report.violations {
            let first = (*seed, violation.detail.clone());
            others.entry(violation.invariant).or_insert(first);
        }
        is_violated(&report.violations, invariant)
    });
    eprintln!("{name}: {invariant} at seed {found:?}; {others:#?}");
    found
}

#[test]
#[ignore = "up to 300 seeds for each mutation"]
fn long_each_mutation_violates_its_invariant() {
    let only = std::env::var("MUTATION").ok();
    let mut missed = Vec::new();
    for (mutation, invariant) in DETECTED_BY {
        let name = mutation.name();
        assert_eq!(Mutation::from_name(name), Some(mutation));
        if only.as_ref().is_some_and(|only| only != name) {
            continue;
        }
        enable_mutation(Some(mutation));
        let is_detected = if mutation == Mutation::TruncationNotKept {
            // Random faults trigger this mutation only once in hundreds of seeds, so use a scripted scenario.
            is_violated(&restart_after_truncation().1, invariant)
        } else {
            first_violating_seed(name, invariant).is_some()
        };
        if !is_detected {
            missed.push(name);
        }
        enable_mutation(None);
    }
    assert_eq!(missed, Vec::<&str>::new());
    let harmful = Mutation::ALL.iter().copied().filter(|mutation| *mutation != HARMLESS);
    assert!(harmful.eq(DETECTED_BY.map(|(mutation, _)| mutation)));
}
