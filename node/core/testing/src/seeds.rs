//! The seeds of random histories. They are the same on every run, unless the environment chooses others.

use std::ops::Range;

use proptest::test_runner::{RngAlgorithm, TestRng};

#[expect(
    clippy::disallowed_methods,
    reason = "the variables only choose which histories a test runs"
)]
pub(crate) fn read_variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|text| !text.is_empty())
}

/// The seed in `SEED`, or 0.
pub fn first_seed() -> u64 {
    read_variable("SEED").map_or(0, |text| text.parse().expect("SEED is a number"))
}

/// Reads `variable` as a range of seeds, or as a count of them from [`first_seed`] on.
pub fn seeds(variable: &str, default_count: u64) -> Range<u64> {
    let parse = |number: &str| number.parse::<u64>().expect("a count, or a range such as 17..18");
    let text = read_variable(variable).unwrap_or_else(|| default_count.to_string());
    let seeds = match text.split_once("..") {
        Some((start, end)) => parse(start)..parse(end),
        None => first_seed()..first_seed() + parse(&text),
    };
    eprintln!("{variable}={seeds:?}");
    seeds
}

pub fn seeded_rng(seed: u64) -> TestRng {
    TestRng::from_seed(RngAlgorithm::ChaCha, &seed.to_le_bytes().repeat(4))
}
