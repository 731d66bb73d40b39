//! Benchmarks: runs the same load, bounded in time and operation count, against Confman, etcd, Consul and a bare HTTP
//! server, and measures how a node scales with keys and watches.

pub mod activity;
mod application;
pub mod bare;
mod cgroup;
pub mod change_sets;
mod clients;
pub mod compare;
pub mod consul;
pub mod cpu;
pub(crate) mod drive;
pub(crate) mod etcd;
pub mod growth;
pub mod http;
pub(crate) mod http2;
pub mod instructions;
pub mod large_reads;
pub mod large_state;
pub mod limits;
pub mod memory;
pub(crate) mod namespaces;
mod options;
pub mod pages;
pub(crate) mod plot;
pub mod pods;
pub(crate) mod publish;
pub mod report;
pub mod retention;
pub mod rollouts;
pub mod views;
pub mod watches;
mod wrapper;

use anyhow::Context as _;

use self::http::Operation;
use crate::harness::kubernetes::cache_dir;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Workload {
    pub operation: Operation,
    pub keys: u64,
    pub value_bytes: usize,
}

/// Creates a temporary directory under the home directory. On some systems the default one is in memory, where fsync
/// costs nothing.
pub fn scratch_dir() -> anyhow::Result<tempfile::TempDir> {
    let parent = cache_dir()?.join("bench");
    std::fs::create_dir_all(&parent).context("create the folder for the data")?;
    tempfile::tempdir_in(parent).context("create a folder for the data")
}

/// The key for operation number `sequence`, out of `keys` keys; consecutive operations use different keys.
pub fn key(sequence: u64, keys: u64) -> String {
    // An odd multiplier visits every key before it repeats when `keys` is a power of ten.
    format!("key-{:06}", sequence.wrapping_mul(7_919) % keys)
}

/// A value of `bytes` bytes that is unique to `sequence` (provided that 20 digits fit).
pub fn value(sequence: u64, bytes: usize) -> String {
    let digits = sequence.to_string();
    // `format!` cannot pad this: its width is limited to 65,535.
    "0".repeat(bytes.saturating_sub(digits.len())) + &digits
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn keys_do_not_repeat_until_all_visited() {
        let keys: BTreeSet<_> = (0..1_000).map(|sequence| key(sequence, 1_000)).collect();
        assert_eq!(keys.len(), 1_000);
    }

    #[test]
    fn values_have_requested_size_and_differ() {
        assert_eq!(value(7, 20), "00000000000000000007");
        assert_eq!(value(7, 1 << 20).len(), 1 << 20);
        assert_ne!(value(7, 256), value(8, 256));
    }
}
