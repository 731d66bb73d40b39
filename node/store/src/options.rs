//! Sizes and times of the store, with their defaults; and how its two databases are set, which `log_store/database.rs` and
//! `generation/database.rs` do. `docs/adr/0003-two-databases.md` says why there are two.
//!
//! | | log | state |
//! |---|---|---|
//! | write-ahead log | synced with each batch: what is acknowledged is on the disk | none: what a crash takes is applied again from the log |
//! | after a crash | a torn end is cut off, damage before it refuses to open | as of the last flush |
//! | flush | each family by itself | all families at once |
//! | compression | none | none at first, then LZ4, and Zstandard where history and audit come to rest |
//! | large values | with the others | in files of their own |
//!
//! - **A torn end** is what a crash leaves, and was never acknowledged. RocksDB could also open a log up to its first damage ("point in
//!   time"), and would silently drop every acknowledged entry after that.
//! - **All families at once**: without a write-ahead log, "last applied" could else be on the disk without what was applied.
//! - **Files of their own** for large values, or every compaction would copy them.
//! - **Compactions** of the state wait for twice as many files as usual: its keys are written in no order, so that each one writes most of
//!   the next level again.
//! - **Four background jobs** for the state, which RocksDB makes one flush and up to three compactions. With one compaction, a long one of
//!   large values lets the files of the other families pile up until RocksDB holds writes back: 366 times while 1 GiB was written.
//! - **No compression** of what is soon purged, or written anew by the next compaction: about 6 % more writes.
//! - **Small blocks and LZ4** for live rows, which are looked up one by one, and **indexes and filters in parts**, so that a look-up which
//!   misses the cache reads a few KiB of them and not those of a whole file. Together, over 500,000 keys: 3.1 times the reads and 1.4 times
//!   the writes of 16 KiB with Zstandard.
//! - **Zstandard** at its lowest level takes half the time of the usual one, for a tenth more bytes.

/// How much memory and disk the store takes. The defaults keep an idle node under 100 MiB.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Options {
    /// Newest log entries kept in memory for replication and apply, in bytes. Entries that are not on disk yet are kept
    /// beyond it. Default 32 MiB.
    pub tail_cache_bytes: usize,
    /// RocksDB block cache shared by both databases, in bytes. Default 32 MiB.
    pub block_cache_bytes: usize,
    /// Write buffer of the log, in bytes; two of them at most. Default 16 MiB.
    pub log_write_buffer_bytes: usize,
    /// Write buffers of the state, all together, in bytes. Default 32 MiB. A crash replays at most about this much.
    pub state_write_buffer_bytes: usize,
    /// Largest batch that the log writes at once, in bytes. Default 4 MiB.
    pub flush_batch_bytes: usize,
    /// Most bytes of entries in one answer to `limited_get_log_entries`. Default 1 MiB.
    pub read_batch_bytes: usize,
    /// How far the durability floor may lag behind the last acknowledged entry, in milliseconds. Default 100.
    pub floor_lag_ms: u64,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            tail_cache_bytes: 32 << 20,
            block_cache_bytes: 32 << 20,
            log_write_buffer_bytes: 16 << 20,
            state_write_buffer_bytes: 32 << 20,
            flush_batch_bytes: 4 << 20,
            read_batch_bytes: 1 << 20,
            floor_lag_ms: 100,
        }
    }
}

/// What log and state have in common: files reach the disk as they are written, so that no sync waits behind a whole one, and what
/// RocksDB logs about itself stays small.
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
