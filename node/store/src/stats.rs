//! The store's counters and sizes, for metrics and for deciding when to snapshot. All getters are cheap.

use std::ffi::CStr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use confman_core::proposal::Checkpoint;
use rocksdb::statistics::Ticker;
use rocksdb::{DB, properties};

use crate::apply_observer::ApplyObserver;
use crate::counters::Counters;
use crate::keys::{self, Family};
use crate::state::SharedState;

const TOTAL_BLOB_FILE_SIZE: &CStr = c"rocksdb.total-blob-file-size";

/// A handle to the store's counters and sizes. Cheap to clone.
#[derive(Clone)]
pub struct StoreStats {
    pub(crate) counters: Arc<Counters>,
    pub(crate) log: Arc<DB>,
    pub(crate) log_options: Arc<rocksdb::Options>,
    pub(crate) state: Arc<SharedState>,
}

impl StoreStats {
    /// Registers `observer`, which the state machine calls as it applies entries. Only the first registration takes
    /// effect.
    pub fn set_apply_observer(&self, observer: ApplyObserver) {
        self.state.observer.set(observer);
    }

    /// Returns this replica's hash from the last replica comparison, or `None` before the first.
    pub fn replica_checkpoint(&self) -> Option<Checkpoint> {
        self.state.visible_state().applied.replica_hash.checkpoint.clone()
    }

    /// Bytes of log entries appended since the newest snapshot. Only an estimate after a restart.
    pub fn log_bytes_since_snapshot(&self) -> u64 {
        let at_snapshot = self.counters.log_bytes_at_snapshot.load(Ordering::Relaxed);
        self.counters.total_log_bytes().saturating_sub(at_snapshot)
    }

    pub fn synced_batches(&self) -> u64 {
        self.counters.synced_batches.load(Ordering::Relaxed)
    }

    /// Number of syncs of the log's WAL, as counted by RocksDB.
    pub fn wal_syncs(&self) -> u64 {
        self.log_options.get_ticker_count(Ticker::WalFileSynced)
    }

    /// Number of entries appended to the log since startup, including those that are not durable yet.
    pub fn appended_entries(&self) -> u64 {
        self.counters.appended_entries.load(Ordering::Relaxed)
    }

    /// Number of log entries synced to disk since startup.
    pub fn flushed_entries(&self) -> u64 {
        self.counters.flushed_entries.load(Ordering::Relaxed)
    }

    pub fn queued_bytes(&self) -> u64 {
        self.counters.queued_bytes.load(Ordering::Relaxed)
    }

    /// Highest log index that is synced on this node.
    pub fn durable_index(&self) -> u64 {
        self.counters.durable_index.load(Ordering::Relaxed)
    }

    /// How long the log's current disk write has been running, or zero if no write is in progress.
    pub fn current_write_duration(&self) -> Duration {
        let since = *self.counters.write_started_at.lock();
        since.map_or(Duration::ZERO, |since| since.elapsed())
    }

    pub fn tail_cache_bytes(&self) -> u64 {
        self.counters.tail_cache_bytes.load(Ordering::Relaxed)
    }

    /// RocksDB's memory: the write buffers and table readers of both databases, and the shared block cache.
    pub fn rocksdb_memory_bytes(&self) -> u64 {
        let generation = self.state.visible_state().generation.clone();
        // Read the block cache's usage from the cache itself, because every column family reports the whole cache as
        // its own.
        memory_excluding_block_cache(&self.log)
            + memory_excluding_block_cache(generation.database())
            + self.state.cache.get_usage() as u64
    }

    /// Size of the log's SST files, excluding the WAL.
    pub fn log_disk_bytes(&self) -> u64 {
        sum_property(&self.log, properties::TOTAL_SST_FILES_SIZE)
    }

    /// Size of the state's SST and blob files. Excludes snapshots, which share most of these files.
    pub fn state_disk_bytes(&self) -> u64 {
        let generation = self.state.visible_state().generation.clone();
        sum_property(generation.database(), properties::TOTAL_SST_FILES_SIZE)
            + sum_property(generation.database(), TOTAL_BLOB_FILE_SIZE)
    }
}

fn memory_excluding_block_cache(database: &DB) -> u64 {
    sum_property(database, properties::CUR_SIZE_ALL_MEM_TABLES)
        + sum_property(database, properties::ESTIMATE_TABLE_READERS_MEM)
}

/// Sums the integer RocksDB property `name` over all column families. An unavailable property counts as 0.
pub(crate) fn sum_property(database: &DB, name: &CStr) -> u64 {
    let families = [keys::LOG_FAMILY, keys::META_FAMILY]
        .into_iter()
        .chain(Family::ALL.map(Family::name));
    families
        .filter_map(|family| database.cf_handle(family))
        .filter_map(|family| database.property_int_value_cf(family, name).ok().flatten())
        .sum()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_store::{dump, temp_store, write};

    #[test]
    fn memory_counts_the_shared_block_cache_once() {
        let (_dir, store) = temp_store();
        write(&store, 1, Vec::new());
        // A snapshot flushes the state, so that reading it fills the cache.
        crate::snapshot::build(&store.stats.state).expect("a snapshot");
        dump(&store);
        let stats = &store.stats;
        let cached = stats.state.cache.get_usage() as u64;
        let unshared = memory_excluding_block_cache(&stats.log)
            + memory_excluding_block_cache(stats.state.visible_state().generation.database());
        assert!(cached > 0);
        assert_eq!(stats.rocksdb_memory_bytes(), unshared + cached);
    }
}
