//! Makes a volume that of the only member of a new cluster: from itself, where the majority of its cluster is lost, or from
//! a backup. Everything in the log of a volume is kept, what was not committed too: somebody may have been told that it
//! was, by a leader that is gone.
//!
//! The new data are made aside and then take the place of the old ones, so that a crash at any step is mended by running it
//! again. What was there before stays in `before-recovery-…`.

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
use crate::model::{Entry, log_position};
use crate::open::{STAGING_DIR, Store, open, open_locked};
use crate::options::Options;
use crate::rebuild::{NewCluster, RebuildError, RebuildSummary, check_empty, rebuild};
use crate::snapshot::{SnapshotDir, build};
use crate::{crash_point, durable};

/// Written once the new folder is complete.
const COMPLETE_MARKER: &str = "complete";
const STAGED_DATA_DIR: &str = "data";
const DOWNLOAD_DIR: &str = "backup";
const OLD_DATA_PREFIX: &str = "before-recovery-";
/// Everything in a data folder but the lock, which stays with the folder. The identity comes last.
const DATA_DIR_ENTRIES: [&str; 5] = ["log", "state", "snapshots", "floor", "identity"];

/// Recovers the volume in `folder`, which must be one of the cluster `lost`. None is what it made if a run before had made
/// it and was interrupted while moving it into place.
///
/// # Errors
/// If the volume is in use, of another cluster, or damaged, or something cannot be written.
pub async fn recover(
    dir: &Path,
    options: &Options,
    lost: &ClusterId,
    new: &NewCluster,
) -> Result<Option<RebuildSummary>, RebuildError> {
    if !dir.join("identity").exists() && !dir.join(STAGING_DIR).exists() {
        return Err(RebuildError::OtherCluster {
            found: "none".to_owned(),
            expected: lost.clone(),
        });
    }
    let lock = Arc::new(DataDirLock::acquire(dir)?);
    if resume(dir, Some(lost), new)? {
        return Ok(None);
    }
    let staging = dir.join(STAGING_DIR);
    let store = open_locked(dir, options, Arc::clone(&lock))?;
    check_cluster(&store, lost)?;
    let snapshot = build(&store.stats.state)?;
    let first = snapshot
        .manifest()
        .meta
        .last_log_id
        .map_or(0, |covered| covered.index + 1);
    let tail = store.log.entries(first, u64::MAX).map_err(RebuildError::Log)?;
    durable::create_dir(&staging).map_err(RebuildError::file("create", &staging))?;
    let tail = tail.into_iter().map(Ok);
    let rebuilt = rebuild(&staging.join(STAGED_DATA_DIR), options, (Some(&snapshot), tail), new).await?;
    drop(snapshot);
    drop(store);
    mark_complete(&staging, lost, new)?;
    crash_point::reach("recover-before-move");
    swap_in_staged(dir, lost)?;
    Ok(Some(rebuilt))
}

/// Moves away what a node of the cluster `lost` has in `folder`, so that it begins anew and can join another one. False if there
/// is nothing of that cluster. One that is interrupted is run again.
///
/// # Errors
/// If the folder is in use, or something cannot be read or moved.
pub fn set_aside(dir: &Path, lost: &ClusterId) -> Result<bool, RebuildError> {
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
    durable::sync_dir(dir).map_err(RebuildError::file("sync", dir))?;
    Ok(true)
}

/// Removes what recoveries have left in `folder`; false if there is nothing.
///
/// # Errors
/// If something cannot be removed.
pub fn remove_set_aside(dir: &Path) -> io::Result<bool> {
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

fn check_cluster(store: &Store, expected: &ClusterId) -> Result<(), RebuildError> {
    match store.identity.get().cluster_id {
        Some(found) if found == *expected => Ok(()),
        found => Err(RebuildError::OtherCluster {
            found: found.map_or_else(|| "none".to_owned(), |found| found.to_string()),
            expected: expected.clone(),
        }),
    }
}

/// Where the log of the volume in `folder`, which must be one of `cluster`, ends: of several that are left the furthest is
/// the one to recover.
///
/// # Errors
/// If the volume is in use, of another cluster, or damaged.
pub async fn end_of_log(dir: &Path, options: &Options, cluster: &ClusterId) -> Result<LogPosition, RebuildError> {
    let mut store = open(dir, options)?;
    check_cluster(&store, cluster)?;
    let last = store.log.get_log_state().await.map_err(RebuildError::Log)?.last_log_id;
    let last = last.map_or(LogPosition { term: 0, index: 0 }, |last| log_position(&last));
    Ok(store.reader.applied().map_or(last, |applied| applied.max(last)))
}

/// A volume that a backup is restored into; nobody else can use it meanwhile.
#[derive(Debug)]
pub struct Restore {
    dir: PathBuf,
    _lock: DataDirLock,
}

impl Restore {
    /// Begins to restore into `folder`, which must be empty; none if an interrupted run had made everything, and this one
    /// has moved it into place.
    ///
    /// # Errors
    /// If the folder is in use or not empty, or something cannot be removed or made.
    pub fn begin(dir: &Path, new: &NewCluster) -> Result<Option<Self>, RebuildError> {
        durable::create_dir(dir).map_err(RebuildError::file("create", dir))?;
        let lock = DataDirLock::acquire(dir)?;
        if resume(dir, None, new)? {
            return Ok(None);
        }
        check_empty(dir)?;
        Ok(Some(Self {
            dir: dir.to_owned(),
            _lock: lock,
        }))
    }

    /// Where the files of the backup are brought to.
    pub fn download_dir(&self) -> PathBuf {
        self.dir.join(STAGING_DIR).join(DOWNLOAD_DIR)
    }

    /// Restores the snapshot and the entries of a backup, which are in [`Self::download_dir`].
    ///
    /// # Errors
    /// If the wanted entry is out of reach, or something cannot be read or written. Nothing is in the volume then but what
    /// the next try removes.
    pub async fn finish(
        self,
        options: &Options,
        source: (Option<&SnapshotDir>, impl Iterator<Item = Result<Entry, BackupError>>),
        new: &NewCluster,
    ) -> Result<RebuildSummary, RebuildError> {
        let staging = self.dir.join(STAGING_DIR);
        let rebuilt = rebuild(&staging.join(STAGED_DATA_DIR), options, source, new).await?;
        mark_complete(&staging, &rebuilt.lost, new)?;
        swap_in_staged(&self.dir, &rebuilt.lost)?;
        Ok(rebuilt)
    }
}

/// What a complete run has made of what, for the run that goes on with it.
fn marker_text(lost: &ClusterId, new: &NewCluster) -> String {
    format!("cluster {} at {} from cluster {lost}", new.cluster_id, new.address)
}

fn mark_complete(staging: &Path, lost: &ClusterId, new: &NewCluster) -> Result<(), RebuildError> {
    durable::replace_file(staging, COMPLETE_MARKER, marker_text(lost, new).as_bytes())
        .map_err(RebuildError::file("write", staging))
}

/// Goes on with what an interrupted run has left: true if that was complete and is in its place now, else it is gone.
fn resume(dir: &Path, lost: Option<&ClusterId>, new: &NewCluster) -> Result<bool, RebuildError> {
    let staging = dir.join(STAGING_DIR);
    let marker_path = staging.join(COMPLETE_MARKER);
    let marker = durable::read_if_exists(&marker_path).map_err(RebuildError::file("read", &marker_path))?;
    let Some(marker) = marker else {
        if staging.exists() {
            fs::remove_dir_all(&staging).map_err(RebuildError::file("remove", &staging))?;
        }
        return Ok(false);
    };
    let marker = String::from_utf8_lossy(&marker).into_owned();
    let from = marker.rsplit(' ').next().and_then(|id| ClusterId::parse(id).ok());
    match from {
        Some(from) if lost.is_none_or(|lost| *lost == from) && marker == marker_text(&from, new) => {
            swap_in_staged(dir, &from)?;
            Ok(true)
        }
        Some(_) | None => Err(RebuildError::OtherRun {
            made: marker,
            folder: staging,
        }),
    }
}

/// Keeps what the lost cluster had beside what takes its place.
fn move_aside(dir: &Path, lost: &ClusterId, name: &str) -> Result<(), RebuildError> {
    let (path, old_data_dir) = (dir.join(name), dir.join(format!("{OLD_DATA_PREFIX}{lost}")));
    if path.exists() {
        durable::create_dir(&old_data_dir).map_err(RebuildError::file("create", &old_data_dir))?;
        durable::rename_and_sync(&path, &old_data_dir.join(name)).map_err(RebuildError::file("move away", &path))?;
    }
    Ok(())
}

/// Moves the old parts away and the new ones into their place. A part that was moved by an earlier run is not there any
/// more.
fn swap_in_staged(dir: &Path, lost: &ClusterId) -> Result<(), RebuildError> {
    let staging = dir.join(STAGING_DIR);
    for name in DATA_DIR_ENTRIES {
        let (staged, target) = (staging.join(STAGED_DATA_DIR).join(name), dir.join(name));
        if !staged.exists() {
            continue;
        }
        move_aside(dir, lost, name)?;
        crash_point::reach("recover-between-moves");
        durable::rename_and_sync(&staged, &target).map_err(RebuildError::file("move", &staged))?;
    }
    durable::sync_dir(dir).map_err(RebuildError::file("sync", dir))?;
    // What says that it is complete goes last: a run that ends in between is gone on with.
    for leftover in [STAGED_DATA_DIR, DOWNLOAD_DIR] {
        let leftover = staging.join(leftover);
        if leftover.exists() {
            fs::remove_dir_all(&leftover).map_err(RebuildError::file("remove", &leftover))?;
        }
    }
    crash_point::reach("recover-before-end");
    fs::remove_dir_all(&staging).map_err(RebuildError::file("remove", &staging))?;
    durable::sync_dir(dir).map_err(RebuildError::file("sync", dir))
}
