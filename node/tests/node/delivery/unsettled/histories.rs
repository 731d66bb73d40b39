//! Seeded random histories. `twins` checks laws 1 and 2, and `oracle` checks laws 3 to 6 after every step. `on_call`
//! takes a harmful change back by doing only what the nodes offer. `files` plays incidents inside generated files, and
//! takes its seeds from `CONFMAN_FILE_SEEDS`.
//!
//! `CONFMAN_UNSETTLED_SEEDS=500` runs that many seeds; `CONFMAN_UNSETTLED_SEEDS=17..18` runs a range. A failing seed
//! prints its history, in which levels 0, 1 and 2 are the parent, production and its region, and step N writes `vN`.

mod command;
mod document;
mod files;
mod generator;
mod incident;
mod on_call;
mod oracle;
mod twins;
mod world;

use std::panic::AssertUnwindSafe;

use confman_testing::seeds::seeds;
use futures::FutureExt as _;

use self::command::Cases;
use super::site::shared_node;

const DEFAULT_SEEDS: u64 = 20;

/// Runs every seed, also after a failure, and checks that the `required` cases have occurred.
async fn run_seeds(run: impl AsyncFn(u64, &mut Cases), required: &[&str]) {
    let _node = shared_node().await;
    let mut cases = Cases::default();
    let mut failed = Vec::new();
    let seeds = seeds("CONFMAN_UNSETTLED_SEEDS", DEFAULT_SEEDS);
    for seed in seeds.clone() {
        let history = AssertUnwindSafe(Box::pin(run(seed, &mut cases)));
        if history.catch_unwind().await.is_err() {
            failed.push(seed);
        }
    }
    eprintln!("{cases:#?}");
    assert!(failed.is_empty(), "these seeds fail: {failed:?}");
    if seeds.count() as u64 >= DEFAULT_SEEDS {
        let missing: Vec<_> = required.iter().filter(|case| !cases.has(case)).collect();
        assert!(missing.is_empty(), "the histories never reach {missing:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn unsettled_change_lifts_no_rule_and_leaves_no_trace() {
    run_seeds(twins::run, twins::REQUIRED_CASES).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn applications_get_only_what_was_reviewed() {
    run_seeds(oracle::run, oracle::REQUIRED_CASES).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn following_the_advice_ends_the_incident() {
    run_seeds(on_call::run, on_call::REQUIRED_CASES).await;
}
