//! The store's counters and sizes, for metrics and for deciding when to snapshot. All getters are cheap.

use std::ffi::CStr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use confman_core::proposal::Checkpoint;
use rocksdb::{DB, Range, properties};

use crate::apply_observer::ApplyObserver;
use crate::counters::Counters;
use crate::keys::{self, Family};
use crate::state::SharedState;

const TOTAL_BLOB_FILE_SIZE: &CStr = c"rocksdb.total-blob-file-size";
/// The key prefixes of requests and their indexes.
const REQUEST_PREFIXES: [u8; 5] = [
    keys::REQUESTS_PREFIX,
    keys::REQUESTS_BY_STATE_PREFIX,
    keys::REQUESTS_BY_SUBTREE_PREFIX,
    keys::OPEN_REQUESTS_PREFIX,
    keys::OPEN_REQUESTS_BY_SUBTREE_PREFIX,
];

/// A handle to the store's counters and sizes. Cheap to clone.
#[derive(Clone)]
pub struct StoreStats {
    pub(crate) counters: Arc<Counters>,
    pub(crate) log: Arc<DB>,
    #[cfg(test)]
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

    /// Grows by the size of each appended log entry.
    pub fn total_log_bytes(&self) -> u64 {
        self.counters.total_log_bytes()
    }

    pub fn synced_batches(&self) -> u64 {
        self.counters.synced_batches.load(Ordering::Relaxed)
    }

    /// Number of syncs of the log's WAL, as counted by RocksDB.
    #[cfg(test)]
    pub(crate) fn wal_syncs(&self) -> u64 {
        self.log_options
            .get_ticker_count(rocksdb::statistics::Ticker::WalFileSynced)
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

    /// Estimates how [`Self::state_disk_bytes`] divides among the tables, each with its indexes. Reads no rows.
    pub fn state_bytes_by_table(&self) -> [(&'static str, u64); 6] {
        let generation = self.state.visible_state().generation.clone();
        let database = generation.database();
        let family_bytes = |family: Family| -> u64 {
            let family = generation.column_family(family);
            let read = |name: &CStr| database.property_int_value_cf(family, name).ok().flatten().unwrap_or(0);
            read(properties::TOTAL_SST_FILES_SIZE) + read(TOTAL_BLOB_FILE_SIZE)
        };
        let prefix_bytes = |prefixes: &[u8]| -> u64 {
            let bounds: Vec<_> = prefixes.iter().map(|&prefix| ([prefix], [prefix + 1])).collect();
            let ranges: Vec<_> = bounds.iter().map(|(start, end)| Range::new(start, end)).collect();
            let sizes = database.get_approximate_sizes_cf(generation.column_family(Family::State), &ranges);
            sizes.into_iter().sum()
        };
        let requests = prefix_bytes(&REQUEST_PREFIXES);
        let comments = prefix_bytes(&[keys::table_prefix(confman_core::sweep::Table::Comments)]);
        let idempotency = prefix_bytes(&[keys::IDEMPOTENCY_PREFIX, keys::IDEMPOTENCY_BY_EXPIRY_PREFIX]);
        let other = family_bytes(Family::State).saturating_sub(requests + comments + idempotency);
        [
            ("versions", family_bytes(Family::History)),
            ("requests", requests),
            ("comments", comments),
            ("audit", family_bytes(Family::Audit)),
            ("idempotency", idempotency),
            ("other", other),
        ]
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
    use std::collections::BTreeMap;

    use confman_core::publish_request::RequestState;
    use confman_core::state::Change;
    use confman_store_samples::{audit_event, request, version};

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

    #[test]
    fn table_sizes_follow_what_is_written_and_add_up() {
        let (_dir, store) = temp_store();
        let sizes_after = |index, changes| {
            write(&store, index, changes);
            // A snapshot flushes the state.
            crate::snapshot::build(&store.stats.state).expect("a snapshot");
            BTreeMap::from(store.stats.state_bytes_by_table())
        };
        let closed = |number| request(&format!("request-{number}"), RequestState::Rejected, number);
        let requests = (0..2_000).map(|number| Change::PutRequest(Box::new(closed(number))));
        let sizes = sizes_after(1, requests.collect());
        assert!(sizes["requests"] > store.stats.state_disk_bytes() / 2, "{sizes:?}");
        assert_eq!((sizes["versions"], sizes["audit"]), (0, 0));

        let changes = vec![
            Change::PutVersion(Box::new(version("/a", "k", 1, &"x".repeat(10_000)))),
            Change::AppendAudit(Box::new(audit_event("/a", 2, 0))),
        ];
        let sizes = sizes_after(2, changes);
        assert!(sizes["versions"] > 0 && sizes["audit"] > 0, "{sizes:?}");
        let total = store.stats.state_disk_bytes();
        assert!(sizes.values().sum::<u64>().abs_diff(total) < total / 10, "{sizes:?}");
    }
}
