//! Simulation tests: random seeds, determinism, scripted failure scenarios, and mutations.

mod mutations;
mod scenarios;
mod seeds;

use std::time::Duration;

use confman_sim::invariants::Violation;
use confman_sim::run::{Options, Report, run};

const FAULT_DURATION: Duration = Duration::from_secs(20);

fn run_seed(seed: u64) -> Report {
    run(Options {
        seed,
        disturbed_for: FAULT_DURATION,
        prints: std::env::var_os("TRACE").is_some(),
    })
}

fn is_violated(violations: &[Violation], invariant: &str) -> bool {
    violations.iter().any(|found| found.invariant == invariant)
}
