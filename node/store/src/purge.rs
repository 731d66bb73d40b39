//! Removes the bytes that a sweep has replaced from RocksDB's files, which keep them until a compaction.
//!
//! A snapshot that covers the end of a sweep is built only from a compacted state. Any such snapshot is therefore free
//! of those bytes, and so is a state that was installed from one.

#[cfg(test)]
mod tests;

use std::ffi::CStr;
use std::time::Duration;

use confman_core::cluster::ClusterRecord;
use rocksdb::{BottommostLevelCompaction, ColumnFamily, CompactOptions, DB, WriteOptions};

use crate::generation::{Generation, ReadError};
use crate::keys::{self, Family};
use crate::log_store::LogError;
use crate::log_store::database::{log_family, meta_family, read_meta_row};
use crate::model::LogId;
use crate::state::VisibleState;
use crate::stats::StoreStats;

const OLDEST_READ: &CStr = c"rocksdb.oldest-snapshot-sequence";
/// The share of blob files, oldest first, whose live values a compaction moves to new files.
const BLOB_CUTOFF: &str = "blob_garbage_collection_age_cutoff";
const DEFAULT_BLOB_CUTOFF: &str = "0.25";

impl VisibleState {
    pub(crate) fn purge_index(&self) -> u64 {
        self.cluster.as_ref().map_or(0, |it| it.sweeps.purge_index)
    }
}

impl Generation {
    /// Like [`VisibleState::purge_index`], from the rows, which may be newer.
    pub(crate) fn purge_index(&self) -> Result<u64, ReadError> {
        let cluster: Option<ClusterRecord> = self.get_record(Family::State, keys::CLUSTER_RECORD_KEY)?;
        Ok(cluster.map_or(0, |it| it.sweeps.purge_index))
    }

    /// Rewrites every file of the state. Blocking; reads and writes go on meanwhile.
    pub(crate) fn compact(&self) -> Result<(), rocksdb::Error> {
        let database = self.database();
        let written = database.latest_sequence_number();
        // A compaction keeps the rows that a running read can still see.
        while (database.property_int_value(OLDEST_READ)?).is_some_and(|oldest| (1..written).contains(&oldest)) {
            std::thread::sleep(Duration::from_millis(10));
        }
        let history = self.column_family(Family::History);
        database.set_options_cf(history, &[(BLOB_CUTOFF, "1.0")])?;
        for family in Family::ALL {
            compact_family(database, self.column_family(family))?;
        }
        database.set_options_cf(history, &[(BLOB_CUTOFF, DEFAULT_BLOB_CUTOFF)])
    }
}

fn compact_family(database: &DB, family: &ColumnFamily) -> Result<(), rocksdb::Error> {
    database.flush_cf(family)?;
    let mut options = CompactOptions::default();
    options.set_bottommost_level_compaction(BottommostLevelCompaction::Force);
    database.compact_range_cf_opt(family, None::<&[u8]>, None::<&[u8]>, &options);
    // A compaction returns no error, but a failed one makes the next flush fail.
    database.flush_cf(family)
}

impl StoreStats {
    /// The index up to which the log must be purged and compacted because of a sweep, unless that is done.
    ///
    /// # Errors
    /// If the log cannot be read.
    pub fn pending_purge(&self) -> Result<Option<u64>, LogError> {
        let index = self.state.visible_state().purge_index();
        if index == 0 {
            return Ok(None);
        }
        let row = self.log.get_cf(meta_family(&self.log), keys::COMPACTED_KEY);
        let bytes = row.map_err(LogError::Access)?.and_then(|it| it.try_into().ok());
        Ok((bytes.map_or(0, u64::from_le_bytes) < index).then_some(index))
    }

    /// Removes the purged entries from the log's files, once those include `index`. Blocking.
    ///
    /// # Errors
    /// If the log cannot be read or written.
    pub fn compact_log(&self, index: u64) -> Result<(), LogError> {
        let database = &*self.log;
        let purged: Option<LogId> = read_meta_row(database, keys::PURGED_KEY)?;
        if purged.is_none_or(|it| it.index < index) {
            return Ok(());
        }
        // Both families share the write-ahead log, which goes only when both are flushed.
        for family in [meta_family(database), log_family(database)] {
            compact_family(database, family).map_err(LogError::Access)?;
        }
        let mut synced = WriteOptions::default();
        synced.set_sync(true);
        let written = database.put_cf_opt(meta_family(database), keys::COMPACTED_KEY, index.to_le_bytes(), &synced);
        written.map_err(LogError::Access)
    }
}
