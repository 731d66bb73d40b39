//! Simulated clusters: many seeds, the same run twice, scenes that others have played badly, and planted mistakes.

mod mutations;
mod scenarios;
mod seeds;

use std::time::Duration;

use confman_sim::run::{Options, Report, run};

/// How long a cluster is disturbed, in simulated time.
const FAULT_DURATION: Duration = Duration::from_secs(20);

fn run_seed(seed: u64) -> Report {
    run(Options {
        seed,
        disturbed_for: FAULT_DURATION,
        prints: std::env::var_os("TRACE").is_some(),
    })
}
