//! Counters that the log and the state update, and that [`crate::StoreStats`] reads.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use parking_lot::Mutex;

/// What the writers count.
#[derive(Debug, Default)]
pub(crate) struct Counters {
    pub(crate) synced_batches: AtomicU64,
    pub(crate) appended_entries: AtomicU64,
    pub(crate) flushed_entries: AtomicU64,
    pub(crate) queued_bytes: AtomicU64,
    pub(crate) tail_bytes: AtomicU64,
    /// Bytes of entries in the log, ever growing while the process lives.
    pub(crate) log_bytes: AtomicU64,
    /// `log_bytes` when the newest snapshot was made.
    pub(crate) log_bytes_at_snapshot: AtomicU64,
    /// Index up to which the log is on the disk.
    pub(crate) durable_index: AtomicU64,
    /// When the disk was given what it writes for the log now; none if that is nothing.
    pub(crate) write_started_at: Mutex<Option<Instant>>,
}

impl Counters {
    pub(crate) fn add(counter: &AtomicU64, amount: usize) {
        counter.fetch_add(amount as u64, Ordering::Relaxed);
    }

    pub(crate) fn subtract(counter: &AtomicU64, amount: usize) {
        counter.fetch_sub(amount as u64, Ordering::Relaxed);
    }

    /// Does `write`, which writes for the log, and notes how long it takes.
    pub(crate) fn track_write<T>(&self, write: impl FnOnce() -> T) -> T {
        *self.write_started_at.lock() = Some(Instant::now());
        let written = write();
        *self.write_started_at.lock() = None;
        written
    }

    pub(crate) fn total_log_bytes(&self) -> u64 {
        self.log_bytes.load(Ordering::Relaxed)
    }

    /// A snapshot was made or installed: the log from here on is what the next one will save.
    pub(crate) fn record_snapshot(&self, log_bytes: u64) {
        self.log_bytes_at_snapshot.store(log_bytes, Ordering::Relaxed);
    }
}
