//! Fuzzers for everything that a node parses. `node/fuzz/run SECONDS` runs each of them.
//!
//! The targets are in `node/fuzz-targets`, whose tests replay the committed corpora without libFuzzer.

pub use confman_fuzz_targets as targets;
