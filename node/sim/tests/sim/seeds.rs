//! Runs many seeds, and checks the invariants and that the faults occurred often enough. `make sim` runs more seeds.

use std::collections::BTreeMap;

use confman_sim::faults::FAULT_COUNTERS;

use crate::run_seed;

const SEEDS: u64 = 200;
/// Minimum counts per `SEEDS` runs. Runs in which nothing goes wrong would prove nothing.
const MIN_COUNTS: [(&str, u64); 17] = [
    ("leaders", 600),
    ("entries committed", 10_000),
    ("entries lost unsynced", 50),
    ("votes lost unsynced", 2),
    ("snapshots installed", 20),
    ("learners promoted", 40),
    ("lost volumes replaced", 20),
    ("members stopped by damage", 5),
    ("joint changes finished by another leader", 1),
    ("writes acknowledged", 10_000),
    ("outcomes unknown", 1_000),
    ("repeated calls recognised", 50),
    ("requests published", 500),
    ("approvals refused", 500),
    ("linearizable reads", 4_000),
    ("stale reads", 4_000),
    ("reads of a member that lags", 100),
];

fn env_number(name: &str) -> Option<u64> {
    let text = std::env::var(name).ok()?;
    Some(text.parse().expect("a number"))
}

#[test]
fn no_invariant_is_violated_whatever_the_seed() {
    let seeds = env_number("SEEDS").unwrap_or(SEEDS);
    let first = env_number("SEED").unwrap_or(1);
    let mut counts: BTreeMap<&str, u64> = BTreeMap::new();
    let mut violations: Vec<u64> = Vec::new();
    for seed in first..first + seeds {
        let report = run_seed(seed);
        for (name, count) in &report.counts {
            *counts.entry(name).or_default() += count;
        }
        if !report.violations.is_empty() {
            eprintln!("{report}");
            violations.push(seed);
        }
    }
    eprintln!("{seeds} runs: {counts:#?}");
    assert_eq!(violations, Vec::<u64>::new(), "seeds that violate something");
    // A few seeds are too small a sample for the minimum counts.
    if seeds < SEEDS {
        return;
    }
    let count_of = |name: &str| counts.get(name).copied().unwrap_or(0);
    let scaled = |minimum: u64| minimum * seeds / SEEDS;
    let faults = FAULT_COUNTERS.into_iter().map(|fault| (fault, 5));
    let missing: Vec<_> = faults
        .chain(MIN_COUNTS)
        .filter(|(name, minimum)| count_of(name) < scaled(*minimum))
        .collect();
    assert_eq!(missing, Vec::<(&str, u64)>::new(), "too rare, of {counts:#?}");
}

#[test]
fn member_restarts_after_crash_loses_truncation_of_its_log() {
    // A deposed leader with a slow disk applies its successor's entry, and crashes before its log has synced.
    let report = run_seed(711_144);
    assert!(report.violations.is_empty(), "{report}");
}

#[test]
fn same_seed_gives_same_run() {
    for seed in [3, 1_000, u64::MAX] {
        let (once, again) = (run_seed(seed), run_seed(seed));
        assert_eq!((once.trace, once.counts), (again.trace, again.counts), "seed {seed}");
    }
    assert_ne!(run_seed(1).trace, run_seed(2).trace);
}
