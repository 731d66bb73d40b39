//! Counters that the log store and the snapshot code update, and that [`crate::StoreStats`] exposes.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use parking_lot::Mutex;

#[derive(Debug, Default)]
pub(crate) struct Counters {
    pub(crate) synced_batches: AtomicU64,
    pub(crate) appended_entries: AtomicU64,
    pub(crate) flushed_entries: AtomicU64,
    pub(crate) queued_bytes: AtomicU64,
    pub(crate) tail_cache_bytes: AtomicU64,
    /// Total bytes of log entries. Only grows while the process runs; a purge does not reduce it.
    pub(crate) log_bytes: AtomicU64,
    pub(crate) log_bytes_at_snapshot: AtomicU64,
    /// Highest log index that is synced to disk.
    pub(crate) durable_index: AtomicU64,
    pub(crate) purge_missing_bytes: AtomicU64,
    /// When the current disk write of the log started, or `None` if none is in progress.
    pub(crate) write_started_at: Mutex<Option<Instant>>,
}

impl Counters {
    pub(crate) fn add(counter: &AtomicU64, amount: usize) {
        counter.fetch_add(amount as u64, Ordering::Relaxed);
    }

    pub(crate) fn subtract(counter: &AtomicU64, amount: usize) {
        counter.fetch_sub(amount as u64, Ordering::Relaxed);
    }

    /// Runs `write`, a disk write of the log, and records its start time so that a hung disk can be detected.
    pub(crate) fn track_write<T>(&self, write: impl FnOnce() -> T) -> T {
        *self.write_started_at.lock() = Some(Instant::now());
        let written = write();
        *self.write_started_at.lock() = None;
        written
    }

    pub(crate) fn total_log_bytes(&self) -> u64 {
        self.log_bytes.load(Ordering::Relaxed)
    }

    pub(crate) fn record_snapshot(&self, log_bytes: u64) {
        self.log_bytes_at_snapshot.store(log_bytes, Ordering::Relaxed);
    }
}
