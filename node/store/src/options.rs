//! The store's tunable sizes and timings, and the reasons for the RocksDB settings in `log_store/database.rs` and
//! `generation/database.rs`. `docs/adr/0003-two-databases.md` explains why there are two databases.
//!
//! | | log | state |
//! |---|---|---|
//! | write-ahead log | synced with each batch | none: lost writes are replayed from the Raft log |
//! | after a crash | a torn tail is dropped; earlier corruption fails the open | as of the last flush |
//! | flush | each column family separately | all column families atomically |
//! | compression | none | none at first, then LZ4; Zstandard for history and audit at the bottom level |
//! | large values | inline | in blob files |
//!
//! **WAL recovery.** A torn tail is the normal result of a crash and was never acknowledged. RocksDB's point-in-time
//! mode would also open a WAL with earlier corruption, silently dropping every acknowledged entry after it.
//!
//! **Atomic flush.** Without a WAL, the applied index could otherwise reach the disk before the changes it covers.
//!
//! **Blob files** keep compactions from copying large values.
//!
//! **Compaction** of the state waits for twice the usual number of files. Its keys are written in random order, so each
//! compaction rewrites most of the next level.
//!
//! **Small write buffers** save a tenth of a busy node's memory, compared with twice the size. They cost 4% more CPU time
//! under constant writes to 200,000 keys.
//!
//! **Four background jobs** for the state allow one flush and up to three compactions. With a single compaction thread,
//! a long compaction of large values let the other families' files pile up until RocksDB stalled writes: 366 times
//! while writing 1 GiB.
//!
//! **No compression** for data that is soon purged or compacted gives about 6% more write throughput.
//!
//! **Small blocks and LZ4** suit live rows, which are read one at a time. With **partitioned indexes and filters**, a
//! cache miss reads a few KiB instead of those of a whole file. Over 500,000 keys, these together give 3.1 times the
//! reads and 1.4 times the writes of 16 KiB blocks with Zstandard.
//!
//! **Zstandard level 1** takes half the time of the default level, for a tenth more bytes.

/// The store's memory limits and batch sizes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Options {
    /// Size limit of the in-memory cache of the newest log entries, in bytes. Entries that are not yet on disk may
    /// exceed the limit. Default 32 MiB.
    pub tail_cache_bytes: usize,
    /// Size of the RocksDB block cache that both databases share, in bytes. Default 32 MiB.
    pub block_cache_bytes: usize,
    /// Size of one of the log's two write buffers, in bytes. Default 4 MiB.
    pub log_write_buffer_bytes: usize,
    /// Total size of the state's write buffers, in bytes. A restart after a crash replays at most about this much.
    /// Default 8 MiB.
    pub state_write_buffer_bytes: usize,
    /// Size at which the flusher stops adding writes to one batch, in bytes. Default 4 MiB.
    pub flush_batch_bytes: usize,
    /// Approximate limit on the bytes of entries that one `limited_get_log_entries` call returns. Default 1 MiB.
    pub read_batch_bytes: usize,
    /// How far the durability floor may lag behind the last acknowledged entry, in milliseconds. Default 100.
    pub floor_lag_ms: u64,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            tail_cache_bytes: 32 << 20,
            block_cache_bytes: 32 << 20,
            log_write_buffer_bytes: 4 << 20,
            state_write_buffer_bytes: 8 << 20,
            flush_batch_bytes: 4 << 20,
            read_batch_bytes: 1 << 20,
            floor_lag_ms: 100,
        }
    }
}

/// Returns the RocksDB options that both databases share. They sync files incrementally, so that an fsync never waits
/// behind a whole file, and keep RocksDB's info log small.
pub(crate) fn common_db_options() -> rocksdb::Options {
    let mut options = rocksdb::Options::default();
    options.create_if_missing(true);
    options.create_missing_column_families(true);
    options.set_bytes_per_sync(1 << 20);
    options.set_keep_log_file_num(2);
    options.set_max_log_file_size(1 << 20);
    options.set_log_level(rocksdb::LogLevel::Warn);
    options.set_stats_dump_period_sec(0);
    options
}
