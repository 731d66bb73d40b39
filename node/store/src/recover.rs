//! Turns a volume into the only member of a new cluster, either from its own data after quorum loss or from a backup.
//!
//! Recovery keeps the volume's whole log, including entries not known to be committed, because a lost leader may have
//! acknowledged them. The new data is built in a staging directory and then swapped in, so a run that crashes at any
//! step can be repeated. The old data stays in `before-recovery-…`.

#[cfg(test)]
mod tests;

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use confman_core::ids::{ClusterId, LogPosition};
use openraft::storage::RaftLogStorage as _;

use crate::backup::BackupError;
use crate::identity::{DataDirLock, IdentityFile};
use crate::model::{Entry, to_log_position};
use crate::open::{STAGING_DIR, Store, open, open_locked};
use crate::options::Options;
use crate::rebuild::{NewClusterSpec, RebuildError, RebuildSummary, check_dir_is_empty, rebuild};
use crate::snapshot::{SnapshotDir, build};
use crate::{crash_point, durable};

/// Name of the marker file that is written once the staged data is complete.
const COMPLETE_MARKER: &str = "complete";
const STAGED_DATA_DIR: &str = "data";
const DOWNLOAD_DIR: &str = "backup";
const OLD_DATA_PREFIX: &str = "before-recovery-";
/// Names of everything in a data directory except the lock file, which is never moved. The identity must be moved last.
const DATA_DIR_ENTRIES: [&str; 5] = ["log", "state", "snapshots", "floor", "identity"];

/// Recovers the volume in `dir`, which must belong to the cluster `lost`. Returns `None` if an interrupted run had
/// already built the new data, and this call only finished moving it into place.
///
/// # Errors
/// If the volume is in use, belongs to another cluster or is corrupt, or on a write error.
pub async fn recover(
    dir: &Path,
    options: &Options,
    lost: &ClusterId,
    new_cluster: &NewClusterSpec,
) -> Result<Option<RebuildSummary>, RebuildError> {
    if !dir.join("identity").exists() && !dir.join(STAGING_DIR).exists() {
        return Err(RebuildError::OtherCluster {
            found: "none".to_owned(),
            expected: lost.clone(),
        });
    }
    let lock = Arc::new(DataDirLock::acquire(dir)?);
    if resume_interrupted_run(dir, Some(lost), new_cluster)? {
        return Ok(None);
    }
    let staging = dir.join(STAGING_DIR);
    let store = open_locked(dir, options, Arc::clone(&lock))?;
    check_cluster_id(&store, lost)?;
    let snapshot = build(&store.stats.state)?;
    let covered = snapshot.manifest().meta.last_log_id;
    let first = covered.map_or(0, |covered| covered.index + 1);
    let tail = store.log.read_entries(first, u64::MAX).map_err(RebuildError::Log)?;
    durable::create_dir(&staging).map_err(RebuildError::file_error("create", &staging))?;
    let tail = tail.into_iter().map(Ok);
    let rebuilt = rebuild(
        &staging.join(STAGED_DATA_DIR),
        options,
        (Some(&snapshot), tail),
        new_cluster,
    )
    .await?;
    drop(snapshot);
    drop(store);
    mark_complete(&staging, lost, new_cluster)?;
    crash_point::reach("recover-before-move");
    swap_in_staged(dir, lost)?;
    Ok(Some(rebuilt))
}

/// Moves the data of cluster `lost` aside, so that the node starts empty and can join another cluster. Returns false if
/// `dir` has no data of that cluster. After an interruption, calling it again finishes the move.
///
/// # Errors
/// If the directory is in use, or on an I/O error.
pub fn set_aside_cluster_data(dir: &Path, lost: &ClusterId) -> Result<bool, RebuildError> {
    if !IdentityFile::exists(dir) {
        return Ok(false);
    }
    let _lock = DataDirLock::acquire(dir)?;
    if IdentityFile::open(dir)?.get().cluster_id.as_ref() != Some(lost) {
        return Ok(false);
    }
    for name in DATA_DIR_ENTRIES {
        move_aside(dir, lost, name)?;
    }
    durable::sync_dir(dir).map_err(RebuildError::file_error("sync", dir))?;
    Ok(true)
}

/// Deletes the `before-recovery-…` directories in `dir`. Returns false if there are none.
///
/// # Errors
/// If `dir` cannot be listed, or one of those directories cannot be removed.
pub fn remove_set_aside_data(dir: &Path) -> io::Result<bool> {
    let mut found = false;
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        if entry.file_name().to_string_lossy().starts_with(OLD_DATA_PREFIX) {
            fs::remove_dir_all(entry.path())?;
            found = true;
        }
    }
    Ok(found)
}

fn check_cluster_id(store: &Store, expected: &ClusterId) -> Result<(), RebuildError> {
    match store.identity.get().cluster_id {
        Some(found) if found == *expected => Ok(()),
        found => Err(RebuildError::OtherCluster {
            found: found.map_or_else(|| "none".to_owned(), |found| found.to_string()),
            expected: expected.clone(),
        }),
    }
}

/// Returns the last log position of the volume in `dir`, which must belong to `cluster`. Of several surviving volumes,
/// recover the one with the highest position.
///
/// # Errors
/// If the volume is in use, belongs to another cluster or is corrupt.
pub async fn read_last_log_position(
    dir: &Path,
    options: &Options,
    cluster: &ClusterId,
) -> Result<LogPosition, RebuildError> {
    let mut store = open(dir, options)?;
    check_cluster_id(&store, cluster)?;
    let last = store.log.get_log_state().await.map_err(RebuildError::Log)?.last_log_id;
    let last = last.map_or(LogPosition { term: 0, index: 0 }, |last| to_log_position(&last));
    Ok(store
        .reader
        .applied_position()
        .map_or(last, |applied| applied.max(last)))
}

/// An in-progress restore from a backup. Holds the lock on the target directory.
#[derive(Debug)]
pub struct Restore {
    dir: PathBuf,
    _lock: DataDirLock,
}

impl Restore {
    /// Starts a restore into `dir`, which must be empty. Returns `None` if an interrupted run had already built the
    /// data, and this call only finished moving it into place.
    ///
    /// # Errors
    /// If the directory is in use or not empty, or on an I/O error.
    pub fn begin(dir: &Path, new_cluster: &NewClusterSpec) -> Result<Option<Self>, RebuildError> {
        durable::create_dir(dir).map_err(RebuildError::file_error("create", dir))?;
        let lock = DataDirLock::acquire(dir)?;
        if resume_interrupted_run(dir, None, new_cluster)? {
            return Ok(None);
        }
        check_dir_is_empty(dir)?;
        Ok(Some(Self {
            dir: dir.to_owned(),
            _lock: lock,
        }))
    }

    pub fn download_dir(&self) -> PathBuf {
        self.dir.join(STAGING_DIR).join(DOWNLOAD_DIR)
    }

    /// Restores the backup's snapshot and entries, which are in [`Self::download_dir`].
    ///
    /// # Errors
    /// If the requested index is unavailable, or on an I/O error. The next attempt removes any partial result.
    pub async fn finish(
        self,
        options: &Options,
        source: (Option<&SnapshotDir>, impl Iterator<Item = Result<Entry, BackupError>>),
        new_cluster: &NewClusterSpec,
    ) -> Result<RebuildSummary, RebuildError> {
        let staging = self.dir.join(STAGING_DIR);
        let rebuilt = rebuild(&staging.join(STAGED_DATA_DIR), options, source, new_cluster).await?;
        mark_complete(&staging, &rebuilt.lost, new_cluster)?;
        swap_in_staged(&self.dir, &rebuilt.lost)?;
        Ok(rebuilt)
    }
}

/// Returns the content of the completion marker, which a resumed run compares with its own arguments.
fn marker_text(lost: &ClusterId, new_cluster: &NewClusterSpec) -> String {
    format!(
        "cluster {} at {} from cluster {lost}",
        new_cluster.cluster_id, new_cluster.address
    )
}

fn mark_complete(staging: &Path, lost: &ClusterId, new_cluster: &NewClusterSpec) -> Result<(), RebuildError> {
    durable::replace_file(staging, COMPLETE_MARKER, marker_text(lost, new_cluster).as_bytes())
        .map_err(RebuildError::file_error("write", staging))
}

/// Handles the staging directory of an interrupted run. If the staged data is complete, swaps it in and returns true;
/// otherwise deletes it and returns false.
fn resume_interrupted_run(
    dir: &Path,
    lost: Option<&ClusterId>,
    new_cluster: &NewClusterSpec,
) -> Result<bool, RebuildError> {
    let staging = dir.join(STAGING_DIR);
    let marker_path = staging.join(COMPLETE_MARKER);
    let marker = durable::read_if_exists(&marker_path).map_err(RebuildError::file_error("read", &marker_path))?;
    let Some(marker) = marker else {
        if staging.exists() {
            fs::remove_dir_all(&staging).map_err(RebuildError::file_error("remove", &staging))?;
        }
        return Ok(false);
    };
    let marker = String::from_utf8_lossy(&marker).into_owned();
    let marker_cluster = marker.rsplit(' ').next().and_then(|id| ClusterId::parse(id).ok());
    match marker_cluster {
        Some(marker_cluster)
            if lost.is_none_or(|lost| *lost == marker_cluster)
                && marker == marker_text(&marker_cluster, new_cluster) =>
        {
            swap_in_staged(dir, &marker_cluster)?;
            Ok(true)
        }
        Some(_) | None => Err(RebuildError::OtherRun {
            made: marker,
            folder: staging,
        }),
    }
}

/// Moves the entry `name` of the data directory into `before-recovery-…`, if it exists.
fn move_aside(dir: &Path, lost: &ClusterId, name: &str) -> Result<(), RebuildError> {
    let (path, old_data_dir) = (dir.join(name), dir.join(format!("{OLD_DATA_PREFIX}{lost}")));
    if path.exists() {
        durable::create_dir(&old_data_dir).map_err(RebuildError::file_error("create", &old_data_dir))?;
        durable::rename_and_sync(&path, &old_data_dir.join(name))
            .map_err(RebuildError::file_error("move away", &path))?;
    }
    Ok(())
}

/// Moves the old data aside and the staged data into place, skipping whatever an earlier run has already moved.
fn swap_in_staged(dir: &Path, lost: &ClusterId) -> Result<(), RebuildError> {
    let staging = dir.join(STAGING_DIR);
    for name in DATA_DIR_ENTRIES {
        let (staged, target) = (staging.join(STAGED_DATA_DIR).join(name), dir.join(name));
        if !staged.exists() {
            continue;
        }
        move_aside(dir, lost, name)?;
        crash_point::reach("recover-between-moves");
        durable::rename_and_sync(&staged, &target).map_err(RebuildError::file_error("move", &staged))?;
    }
    durable::sync_dir(dir).map_err(RebuildError::file_error("sync", dir))?;
    // Remove the completion marker last, so that a run interrupted here can still be resumed.
    for leftover in [STAGED_DATA_DIR, DOWNLOAD_DIR] {
        let leftover = staging.join(leftover);
        if leftover.exists() {
            fs::remove_dir_all(&leftover).map_err(RebuildError::file_error("remove", &leftover))?;
        }
    }
    crash_point::reach("recover-before-end");
    fs::remove_dir_all(&staging).map_err(RebuildError::file_error("remove", &staging))?;
    durable::sync_dir(dir).map_err(RebuildError::file_error("sync", dir))
}
