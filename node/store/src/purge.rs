//! Removes the bytes that a sweep has replaced from this member's files: first from the state, then from the snapshot,
//! then from the log. Each step checks its result and can be repeated. The caller sees to the free space.
//!
//! A sweep erases, expires or re-encrypts stored values through Raft, but their old bytes stay in RocksDB's files, in
//! the snapshot and in the log entries that wrote them. Each member therefore runs a *purge* of its own:
//! `rewrite_state`, `replace_old_snapshot`, then `compact_log`. The last step also needs Raft's own log purge, which
//! only drops entries, to have passed the end of the sweep.

#[cfg(test)]
mod tests;

use std::ffi::CStr;
use std::path::Path;
use std::sync::atomic::Ordering;
use std::{fs, io};

use rocksdb::{Range, WriteBatch, WriteOptions, properties};

use crate::keys::{self, Family};
use crate::log_store::LogError;
use crate::log_store::database::{log_family, meta_family, read_meta_row};
use crate::model::LogId;
use crate::rewrite::{BLOB, LAST_LEVEL, TABLE, WAL, is_old, last_file_number, rewrite, wait_until_deleted};
use crate::snapshot::{SnapshotDir, build_unless};
use crate::state::VisibleState;
use crate::stats::{StoreStats, sum_property};
use crate::{crash_point, durable};

const BLOB_GARBAGE: &CStr = c"rocksdb.live-blob-file-garbage-size";

/// Records a checked rewrite of the state. It is a row of the state, so it travels in snapshots with the files that it
/// describes. A member that installs a snapshot without it purges the state itself.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Rewritten {
    /// The log index at which the sweep has ended.
    index: u64,
    /// The highest RocksDB file number from before the rewrite. Files up to it may have the replaced bytes.
    last_old_file: u64,
}

impl Rewritten {
    fn encode(self) -> Vec<u8> {
        [self.index.to_le_bytes(), self.last_old_file.to_le_bytes()].concat()
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        let (index, rest) = bytes.split_first_chunk::<8>()?;
        Some(Self {
            index: u64::from_le_bytes(*index),
            last_old_file: u64::from_le_bytes(rest.try_into().ok()?),
        })
    }

    /// Returns whether `snapshot` includes the whole sweep, and has no file from before the rewrite.
    fn covers(self, snapshot: &SnapshotDir) -> bool {
        let manifest = snapshot.manifest();
        let mut files = manifest.files.iter();
        manifest.meta.last_log_id.is_some_and(|last| last.index >= self.index)
            && !files.any(|file| is_old(&file.name, &[TABLE, BLOB], self.last_old_file))
    }
}

impl VisibleState {
    fn purge_index(&self) -> u64 {
        self.cluster.as_ref().map_or(0, |cluster| cluster.sweeps.purge_index)
    }

    /// The rewrite that has followed the last sweep, if any.
    fn rewritten(&self) -> io::Result<Option<Rewritten>> {
        let row = self.generation.get_row(Family::State, keys::REWRITTEN_KEY);
        let found = row.map_err(io::Error::other)?.as_deref().and_then(Rewritten::decode);
        Ok(found.filter(|rewritten| rewritten.index == self.purge_index()))
    }
}

impl StoreStats {
    /// Returns the log index at which the last sweep ended, or `None` once this member has checked that its files no
    /// longer contain what the sweep replaced.
    ///
    /// # Errors
    /// If the log or the state cannot be read.
    pub fn pending_purge(&self) -> Result<Option<u64>, LogError> {
        let visible = self.state.visible_state();
        let index = visible.purge_index();
        if index == 0 {
            return Ok(None);
        }
        let row = self.log.get_cf(meta_family(&self.log), keys::COMPACTED_KEY);
        let checked = row.map_err(LogError::Access)?.as_deref().and_then(Rewritten::decode);
        // The last step copies the state's record to the log database. The two differ again after a later sweep, or
        // once a snapshot with another record has been installed.
        let is_done = checked.is_some() && checked == visible.rewritten().map_err(LogError::Purge)?;
        Ok((!is_done).then_some(index))
    }

    /// Whether a sweep is running, or has changed rows and not yet asked for their purge.
    pub fn expects_purge(&self) -> bool {
        let cluster = self.state.visible_state().cluster.clone();
        cluster.is_some_and(|cluster| cluster.sweeps.needs_purge || !cluster.sweeps.pending.is_empty())
    }

    /// Whether an erasure or a re-encryption is running.
    pub fn is_sweeping(&self) -> bool {
        let cluster = self.state.visible_state().cluster.clone();
        cluster.is_some_and(|cluster| !cluster.sweeps.pending.is_empty())
    }

    /// The free space that this member lacks for a pending or expected purge.
    pub fn purge_missing_bytes(&self) -> u64 {
        self.counters.purge_missing_bytes.load(Ordering::Relaxed)
    }

    /// Returns the previous value.
    pub fn set_purge_missing_bytes(&self, bytes: u64) -> u64 {
        self.counters.purge_missing_bytes.swap(bytes, Ordering::Relaxed)
    }

    /// Estimates the space that [`Self::rewrite_state`] needs. The snapshot keeps the old files until it is replaced.
    pub fn state_rewrite_bytes(&self) -> u64 {
        let visible = self.state.visible_state();
        let database = visible.generation.database();
        let live = self
            .state_disk_bytes()
            .saturating_sub(sum_property(database, BLOB_GARBAGE));
        let mut bytes = live + 2 * sum_property(database, properties::CUR_SIZE_ALL_MEM_TABLES);
        for file in database.live_files().unwrap_or_default() {
            let is_written_twice = file.level < LAST_LEVEL || file.column_family_name == Family::History.name();
            if is_written_twice {
                bytes += file.size as u64;
            }
        }
        bytes
    }

    /// Estimates the space that [`Self::compact_log`] needs to move the entries after `index` through the levels.
    pub fn log_rewrite_bytes(&self, index: u64) -> u64 {
        let [start, end] = [index + 1, u64::MAX].map(keys::log_entry_key);
        let sizes = self
            .log
            .get_approximate_sizes_cf(log_family(&self.log), &[Range::new(&start, &end)]);
        2 * sizes.into_iter().sum::<u64>() + sum_property(&self.log, properties::CUR_SIZE_ALL_MEM_TABLES)
    }

    /// Whether [`Self::rewrite_state`] has succeeded since the last sweep.
    pub fn is_state_rewritten(&self) -> io::Result<bool> {
        Ok(self.state.visible_state().rewritten()?.is_some())
    }

    /// Replaces every file of the state. Blocking. A failure loses nothing, and is no storage fault.
    pub fn rewrite_state(&self) -> io::Result<()> {
        // A snapshot would keep the intermediate files.
        let _guard = self.state.snapshot_lock.lock();
        let visible = self.state.visible_state();
        let generation = &visible.generation;
        let families = Family::ALL.map(|family| generation.column_family(family));
        let history = generation.column_family(Family::History);
        let rewritten = Rewritten {
            index: visible.purge_index(),
            last_old_file: rewrite(generation.database(), &families, Some(history))?,
        };
        crash_point::reach("purge-after-rewrite");
        // This bypasses the caches, which allow only one writer and never have this row.
        let mut batch = WriteBatch::default();
        batch.put_cf(
            generation.column_family(Family::State),
            keys::REWRITTEN_KEY,
            rewritten.encode(),
        );
        generation.database().write_without_wal(batch).map_err(io::Error::other)
    }

    /// Replaces a snapshot from before the rewrite of the state, even if it is up to date. Blocking.
    pub fn replace_old_snapshot(&self) -> io::Result<()> {
        if let Some(rewritten) = self.state.visible_state().rewritten()? {
            build_unless(&self.state, |current| rewritten.covers(current)).map_err(io::Error::other)?;
        }
        Ok(())
    }

    /// Ends the purge of `index` by removing the purged entries from the log's files. Does nothing until those include
    /// `index`, and all older states and snapshots are gone. Blocking.
    ///
    /// # Errors
    /// If the log cannot be read or written, or one of its old files stays.
    pub fn compact_log(&self, index: u64) -> Result<(), LogError> {
        let purged: Option<LogId> = read_meta_row(&self.log, keys::PURGED_KEY)?;
        if purged.is_none_or(|last| last.index < index) {
            return Ok(());
        }
        match self.check_state_files().map_err(LogError::Purge)? {
            Some(rewritten) if rewritten.index == index => self.rewrite_log(rewritten).map_err(LogError::Purge),
            Some(_) | None => Ok(()),
        }
    }

    /// Returns the rewrite once no file from before it is left. Reads, transfers and backups keep theirs until they end.
    fn check_state_files(&self) -> io::Result<Option<Rewritten>> {
        let _guard = self.state.snapshot_lock.lock();
        *self.state.partial_snapshot.lock() = None;
        let visible = self.state.visible_state();
        let snapshot = self.state.snapshot.lock().clone();
        let Some((rewritten, snapshot)) = visible.rewritten()?.zip(snapshot) else {
            return Ok(None);
        };
        let is_clean = rewritten.covers(&snapshot)
            && has_no_other_folder(&self.state.snapshots_dir, snapshot.dir())?
            && has_no_other_folder(&self.state.state_dir, visible.generation.database().path())?;
        Ok(is_clean.then_some(rewritten))
    }

    fn rewrite_log(&self, rewritten: Rewritten) -> io::Result<()> {
        let database = &*self.log;
        let meta = meta_family(database);
        let last_old_wal = last_file_number(database.path())?;
        // A flush starts a new write-ahead log only if there is something to flush.
        database
            .delete_cf(meta, keys::COMPACTED_KEY)
            .map_err(io::Error::other)?;
        rewrite(database, &[meta, log_family(database)], None)?;
        wait_until_deleted(database.path(), &[WAL], last_old_wal)?;
        let mut synced = WriteOptions::default();
        synced.set_sync(true);
        let written = database.put_cf_opt(meta, keys::COMPACTED_KEY, rewritten.encode(), &synced);
        written.map_err(io::Error::other)
    }
}

fn has_no_other_folder(parent: &Path, kept: &Path) -> io::Result<bool> {
    for entry in fs::read_dir(parent)? {
        let path = entry?.path();
        if path.is_dir() && path != kept {
            tracing::info!(folder = %path.display(), "a purge waits until this folder is no longer in use");
            return Ok(false);
        }
    }
    durable::sync_dir(parent)?;
    Ok(true)
}
