//! Counters and sizes of the store for metrics and for the snapshot trigger. All getters are cheap.

use std::ffi::CStr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use confman_core::proposal::Checkpoint;
use rocksdb::statistics::Ticker;
use rocksdb::{DB, properties};

use crate::apply_observer::ApplyObserver;
use crate::counters::Counters;
use crate::state::SharedState;

/// Size of the files that large values are in.
const TOTAL_BLOB_FILE_SIZE: &CStr = c"rocksdb.total-blob-file-size";

/// Numbers for metrics. Cheap to clone.
#[derive(Clone)]
pub struct StoreStats {
    pub(crate) counters: Arc<Counters>,
    pub(crate) log: Arc<DB>,
    pub(crate) log_options: Arc<rocksdb::Options>,
    pub(crate) state: Arc<SharedState>,
}

impl StoreStats {
    /// Lets `observer` look on while entries are applied; only the first one given does.
    pub fn observe_applies(&self, observer: ApplyObserver) {
        self.state.observer.set(observer);
    }

    /// What the last comparison of the replicas noted here; none before the first.
    pub fn checkpoint(&self) -> Option<Checkpoint> {
        self.state.visible().applied.replica_hash.checkpoint.clone()
    }

    /// Bytes of log entries written since the newest snapshot; an estimate right after a start.
    pub fn log_bytes_since_snapshot(&self) -> u64 {
        let at_snapshot = self.counters.log_bytes_at_snapshot.load(Ordering::Relaxed);
        self.counters
            .log_bytes
            .load(Ordering::Relaxed)
            .saturating_sub(at_snapshot)
    }

    /// Batches that the log wrote and synced.
    pub fn synced_batches(&self) -> u64 {
        self.counters.synced_batches.load(Ordering::Relaxed)
    }

    /// Syncs of the log's WAL as RocksDB itself counts them.
    pub fn wal_syncs(&self) -> u64 {
        self.log_options.get_ticker_count(Ticker::WalFileSynced)
    }

    /// Entries handed to the log.
    pub fn appended_entries(&self) -> u64 {
        self.counters.appended_entries.load(Ordering::Relaxed)
    }

    /// Entries that the log has made durable.
    pub fn flushed_entries(&self) -> u64 {
        self.counters.flushed_entries.load(Ordering::Relaxed)
    }

    /// Bytes of entries that wait for the disk.
    pub fn queued_bytes(&self) -> u64 {
        self.counters.queued_bytes.load(Ordering::Relaxed)
    }

    /// Index up to which the log is on the disk of this node.
    pub fn durable_index(&self) -> u64 {
        self.counters.durable_index.load(Ordering::Relaxed)
    }

    /// How long the disk has been at what it writes for the log now; zero if that is nothing.
    pub fn current_write_duration(&self) -> Duration {
        let since = *self.counters.write_started_at.lock();
        since.map_or(Duration::ZERO, |since| since.elapsed())
    }

    /// Bytes of entries in the tail cache.
    pub fn tail_cache_bytes(&self) -> u64 {
        self.counters.tail_bytes.load(Ordering::Relaxed)
    }

    /// Memory of RocksDB: write buffers of both databases, table readers, and the shared block cache.
    pub fn rocksdb_memory_bytes(&self) -> u64 {
        let generation = self.state.visible().generation.clone();
        let memory_of = |database: &DB| {
            sum_property(database, properties::CUR_SIZE_ALL_MEM_TABLES)
                + sum_property(database, properties::ESTIMATE_TABLE_READERS_MEM)
        };
        memory_of(&self.log) + memory_of(generation.database()) + sum_property(&self.log, properties::BLOCK_CACHE_USAGE)
    }

    /// Bytes of the log's tables on disk, WAL not counted.
    pub fn log_disk_bytes(&self) -> u64 {
        sum_property(&self.log, properties::TOTAL_SST_FILES_SIZE)
    }

    /// Bytes of the state's tables and large values on disk, snapshots not counted (they share most files).
    pub fn state_disk_bytes(&self) -> u64 {
        let generation = self.state.visible().generation.clone();
        sum_property(generation.database(), properties::TOTAL_SST_FILES_SIZE)
            + sum_property(generation.database(), TOTAL_BLOB_FILE_SIZE)
    }
}

/// A number that RocksDB keeps, summed over the families; 0 if it does not know.
pub(crate) fn sum_property(database: &DB, name: &CStr) -> u64 {
    let families = [crate::keys::LOG, crate::keys::META]
        .into_iter()
        .chain(crate::keys::Family::ALL.map(crate::keys::Family::name));
    families
        .filter_map(|family| database.cf_handle(family))
        .filter_map(|family| database.property_int_value_cf(family, name).ok().flatten())
        .sum()
}
