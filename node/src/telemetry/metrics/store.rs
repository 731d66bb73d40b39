//! Storage metrics: disk and memory usage, and log write counts.

use std::sync::atomic::Ordering;

use prometheus_client::metrics::counter::Counter;

use super::ScrapeInputs;
use super::register::{GaugeVec, IntGauge, RegistryBuilder, set};

pub(super) struct StoreMetrics {
    free_bytes: IntGauge,
    is_full: IntGauge,
    log_bytes: IntGauge,
    state_bytes: IntGauge,
    table_bytes: GaugeVec<1>,
    memory_bytes: IntGauge,
    tail_cache_bytes: IntGauge,
    queued_bytes: IntGauge,
    since_snapshot_bytes: IntGauge,
    appended_entries: Counter,
    flushed_entries: Counter,
    synced_batches: Counter,
}

impl StoreMetrics {
    pub(super) fn new(builder: &mut RegistryBuilder) -> Self {
        Self {
            free_bytes: builder.gauge("volume_free_bytes", "Free disk space on the data volume."),
            is_full: builder.gauge(
                "storage_full",
                "1 while writes are refused because the volume is almost full.",
            ),
            log_bytes: builder.gauge("log_disk_bytes", "Size of the log on disk."),
            state_bytes: builder.gauge("state_disk_bytes", "Size of the state on disk."),
            table_bytes: builder.gauge_vec(
                "state_table_bytes",
                ["table"],
                "Estimated size of each table of the state on disk.",
            ),
            memory_bytes: builder.gauge("rocksdb_memory_bytes", "Memory used by RocksDB."),
            tail_cache_bytes: builder.gauge("log_tail_cache_bytes", "Size of the log entries cached in memory."),
            queued_bytes: builder.gauge(
                "log_queued_bytes",
                "Size of the log entries queued for writing to disk.",
            ),
            since_snapshot_bytes: builder.gauge("log_since_snapshot_bytes", "Size of the log since the last snapshot."),
            appended_entries: builder.counter("log_appended_entries", "Entries appended to the log."),
            flushed_entries: builder.counter("log_flushed_entries", "Log entries flushed to disk."),
            synced_batches: builder.counter("log_synced_batches", "Log batches written and fsynced."),
        }
    }

    pub(super) fn sample(&self, sample: &ScrapeInputs<'_>) {
        let stats = sample.stats;
        set(&self.free_bytes, sample.free_bytes);
        set(&self.is_full, u64::from(sample.is_storage_full));
        set(&self.log_bytes, stats.log_disk_bytes());
        set(&self.state_bytes, stats.state_disk_bytes());
        for (table, bytes) in stats.state_bytes_by_table() {
            self.table_bytes.set([table], bytes);
        }
        set(&self.memory_bytes, stats.rocksdb_memory_bytes());
        set(&self.tail_cache_bytes, stats.tail_cache_bytes());
        set(&self.queued_bytes, stats.queued_bytes());
        set(&self.since_snapshot_bytes, stats.log_bytes_since_snapshot());
        set_counter(&self.appended_entries, stats.appended_entries());
        set_counter(&self.flushed_entries, stats.flushed_entries());
        set_counter(&self.synced_batches, stats.synced_batches());
    }
}

/// Copies a total that the store maintains into `counter`.
fn set_counter(counter: &Counter, total: u64) {
    counter.inner().store(total, Ordering::Relaxed);
}
