//! Scheduled and on-demand backups to a directory or bucket. A backup is the latest snapshot plus the log entries after
//! it.
//!
//! Any node can take one. Only the leader runs the schedule, which it derives from the backups at the destination, so
//! it survives leader changes. Encrypted values stay encrypted, and the encryption keys are not included.

mod destination;
pub(crate) mod fetch;
mod manifest;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use confman_api::cluster::BackupView;
use confman_api::internal::{BackupStatus, FailedBackup};
use confman_core::causes::with_causes;
use confman_core::ids::{ClusterId, Timestamp};
use confman_store::backup::{BackupError, BackupSource};
use confman_store::{SnapshotDir, SnapshotFile, StateReader, snapshot};
use tokio::sync::{Mutex, watch};
use tokio::time::MissedTickBehavior;
use tokio_util::sync::CancellationToken;

pub(crate) use self::destination::{Destination, DestinationError};
pub(crate) use self::manifest::{BackupManifest, FileRecord};
use crate::telemetry::metrics::Metrics;
use crate::time::now;

/// How often the leader checks whether a scheduled backup is due.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);
/// Delay before a failed scheduled backup is retried.
const RETRY_DELAY: Duration = Duration::from_mins(5);
/// How long a backup waits for a purge that has the space it needs.
const PURGE_TIMEOUT: Duration = Duration::from_secs(20);
const PURGE_POLL_INTERVAL: Duration = Duration::from_millis(100);
const LOG_FILE: &str = "log";
const SNAPSHOT_DIR: &str = "snapshot";

#[derive(Clone, Debug)]
pub(crate) struct BackupOptions {
    /// `None` disables backups.
    pub destination: Option<Destination>,
    /// Time between scheduled backups. Zero means on demand only.
    pub interval: Duration,
    /// Number of backups to retain. Older ones are deleted after a new one completes.
    pub keep: usize,
    /// Directory on the data volume for temporary files.
    pub scratch: PathBuf,
}

#[derive(Debug, thiserror::Error)]
pub enum TakeBackupError {
    #[error("this node was started without --backup-url, so it has no backup destination")]
    NoDestination,
    #[error("a backup is already running on this node")]
    Busy,
    #[error("the cluster is not initialised")]
    NotInitialised,
    /// Reading from this node's volume failed.
    #[error(transparent)]
    Source(#[from] BackupError),
    /// A snapshot file on this node's volume fails its checksum, so the backup could not be restored.
    #[error("{} on the volume of this node is damaged; empty its data directory, so that it joins as a new member", path.display())]
    Damaged { path: PathBuf },
    #[error(transparent)]
    Destination(#[from] DestinationError),
    #[error("the node is stopping")]
    Stopping,
}

/// Takes, lists and prunes this node's backups. Cheap to clone.
#[derive(Clone)]
pub struct Backups {
    inner: Arc<Inner>,
}

struct Inner {
    options: BackupOptions,
    source: BackupSource,
    state: StateReader,
    node_id: u64,
    metrics: Metrics,
    status: parking_lot::Mutex<BackupStatus>,
    run_lock: Mutex<()>,
}

impl Backups {
    /// Creates the backup service for one data volume, which both `source` and `state` must read.
    pub(crate) fn for_volume(
        options: BackupOptions,
        source: BackupSource,
        state: StateReader,
        node_id: u64,
        metrics: Metrics,
    ) -> Self {
        metrics.set_backup_configured(options.destination.is_some());
        Self {
            inner: Arc::new(Inner {
                options,
                source,
                state,
                node_id,
                metrics,
                status: parking_lot::Mutex::default(),
                run_lock: Mutex::new(()),
            }),
        }
    }

    pub(crate) fn log_path(&self) -> PathBuf {
        self.inner.options.scratch.join("backup-log")
    }

    async fn remove_log(&self) {
        let path = self.log_path();
        if let Err(error) = tokio::fs::remove_file(&path).await
            && error.kind() != std::io::ErrorKind::NotFound
        {
            tracing::warn!(path = %path.display(), %error, "a file that is no longer needed cannot be removed");
        }
    }

    /// Takes a backup now, then prunes old ones.
    ///
    /// # Errors
    /// Fails if the backup could not be stored completely. Partial files are deleted at once or, failing that, after a
    /// day.
    pub async fn take(&self) -> Result<BackupView, TakeBackupError> {
        let destination = self.destination()?;
        let _guard = self.inner.run_lock.try_lock().map_err(|_| TakeBackupError::Busy)?;
        let mut upload_dir = None;
        let log_path = self.log_path();

        // Clean up first, since incomplete backups may occupy the space that this one needs.
        let cleanup = match self.inner.state.cluster() {
            Some(cluster) => remove_incomplete_backups(destination, &cluster.cluster_id).await,
            None => Ok(()),
        };

        let outcome = self.upload_backup(destination, &log_path, &mut upload_dir).await;
        self.remove_log().await;
        if let (Err(_), Some(dir)) = (&outcome, upload_dir)
            && let Err(error) = destination.delete_dir(&dir).await
        {
            tracing::warn!(
                place = dir,
                error = with_causes(&error),
                "cannot remove the files of a failed backup"
            );
        }

        match &outcome {
            Ok(view) => self.record_newest(view),
            Err(error) => self.record_failure(error),
        }
        if outcome.is_err()
            && let Err(error) = &cleanup
        {
            self.record_prune_failure(error);
        }
        let view = outcome?;

        tracing::info!(
            name = view.name,
            index = view.last_index,
            bytes = view.bytes,
            "a backup is complete"
        );

        match self.prune(destination, &view).await.and(cleanup) {
            Ok(()) => self.inner.status.lock().prune_failed = None,
            Err(error) => self.record_prune_failure(&error),
        }
        Ok(view)
    }

    /// Lists this cluster's complete backups, oldest first.
    ///
    /// # Errors
    /// Fails if the destination cannot be read.
    pub(crate) async fn list(&self) -> Result<Vec<BackupView>, TakeBackupError> {
        let cluster = self.inner.state.cluster().ok_or(TakeBackupError::NotInitialised)?;
        let found = manifest::list(self.destination()?, Some(&cluster.cluster_id)).await?;
        Ok(found.iter().map(BackupManifest::to_view).collect())
    }

    /// Takes scheduled backups while this node is the leader, until `stop` is cancelled.
    pub async fn run(self, is_leader: watch::Receiver<bool>, stop: CancellationToken) {
        if let Ok(_guard) = self.inner.run_lock.try_lock() {
            // A crash during a backup leaves log entries here, where no erasure would find them.
            self.remove_log().await;
        }
        let interval = self.inner.options.interval;
        if self.inner.options.destination.is_none() || interval.is_zero() {
            return;
        }
        let mut ticks = tokio::time::interval(CHECK_INTERVAL.min(interval));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
        // The destination is not queried again before this time.
        let mut next_check = Instant::now();
        while stop.run_until_cancelled(ticks.tick()).await.is_some() {
            if !*is_leader.borrow() || self.inner.state.cluster().is_none() {
                next_check = Instant::now();
                continue;
            }
            if Instant::now() < next_check {
                continue;
            }
            let delay = tokio::select! {
                delay = self.take_if_due() => delay,
                () = stop.cancelled() => return,
            };
            next_check = Instant::now()
                + delay.unwrap_or_else(|error| {
                    tracing::error!(error = %with_causes(&error), "no backup can be taken");
                    RETRY_DELAY.min(interval)
                });
        }
    }

    /// Takes a backup if one is due, and returns the time until the next one is.
    async fn take_if_due(&self) -> Result<Duration, TakeBackupError> {
        let interval = self.inner.options.interval;
        let newest = self.list().await.inspect_err(|error| self.record_failure(error))?.pop();
        if let Some(newest) = newest {
            self.record_newest(&newest);
            let age = now().as_millis() - newest.taken_at.as_millis();
            // Ignore a backup dated in the future, which would otherwise postpone the schedule.
            let age = u64::try_from(age).ok().map(Duration::from_millis);
            if let Some(remaining) = age.and_then(|age| interval.checked_sub(age)) {
                return Ok(remaining);
            }
        }
        match self.take().await {
            Ok(_) => Ok(interval),
            // The running backup may still fail, so this one stays due.
            Err(TakeBackupError::Busy) => Ok(Duration::ZERO),
            Err(error) => Err(error),
        }
    }

    /// The latest success and failures seen since the node started.
    pub fn status(&self) -> BackupStatus {
        self.inner.status.lock().clone()
    }

    fn record_newest(&self, newest: &BackupView) {
        self.inner.metrics.set_last_backup(newest.taken_at, newest.bytes);
        self.inner.status.lock().last_at = Some(newest.taken_at);
    }

    fn record_failure(&self, error: &TakeBackupError) {
        self.inner.metrics.record_backup_failure();
        let error = with_causes(error);
        self.inner.status.lock().failed = Some(FailedBackup { at: now(), error });
    }

    fn record_prune_failure(&self, error: &DestinationError) {
        self.inner.metrics.record_backup_prune_failure();
        let error = with_causes(error);
        tracing::warn!(error, "old backups cannot be removed");
        self.inner.status.lock().prune_failed = Some(FailedBackup { at: now(), error });
    }

    fn destination(&self) -> Result<&Destination, TakeBackupError> {
        let destination = self.inner.options.destination.as_ref();
        destination.ok_or(TakeBackupError::NoDestination)
    }

    async fn wait_for_running_purge(&self) {
        let started = Instant::now();
        let is_running = || {
            matches!(
                self.inner.source.check_purged(),
                Err(BackupError::Purging { missing_bytes: 0 })
            )
        };
        while is_running() && started.elapsed() < PURGE_TIMEOUT {
            tokio::time::sleep(PURGE_POLL_INTERVAL).await;
        }
    }

    /// Uploads a backup, using `log` as a temporary file. Sets `upload_dir` before uploading, so that the caller can
    /// clean up after a failure.
    async fn upload_backup(
        &self,
        destination: &Destination,
        log_path: &Path,
        upload_dir: &mut Option<String>,
    ) -> Result<BackupView, TakeBackupError> {
        let cluster = self.inner.state.cluster().ok_or(TakeBackupError::NotInitialised)?;
        self.wait_for_running_purge().await;

        let taken_at = now();
        let source = self.inner.source.clone();
        let path = log_path.to_owned();
        // `gathered` keeps the snapshot's files from being deleted until it is dropped.
        let gathered = tokio::task::spawn_blocking(move || source.collect_backup(&path));
        let gathered = gathered.await.map_err(|_| TakeBackupError::Stopping)??;

        let mut files = vec![(LOG_FILE.to_owned(), log_path.to_owned(), None)];
        files.extend(gathered.snapshot.iter().flat_map(snapshot_files));
        let snapshot_log_id = gathered.snapshot.as_ref();
        let snapshot_log_id = snapshot_log_id.and_then(|snapshot| snapshot.manifest().meta.last_log_id);
        let mut backup = BackupManifest {
            format: BackupManifest::FORMAT,
            cluster_id: cluster.cluster_id.clone(),
            name: manifest::backup_name(taken_at, gathered.last.index),
            taken_at,
            node_id: self.inner.node_id.to_string(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            snapshot_index: snapshot_log_id.map_or(0, |snapshot_log_id| snapshot_log_id.index),
            last_index: gathered.last.index,
            files: Vec::with_capacity(files.len()),
        };

        *upload_dir = Some(backup.file_path(""));
        for (name, path, crc32c) in files {
            let stored = destination.put_file(&backup.file_path(&name), &path).await?;
            if crc32c.is_some_and(|expected| expected != stored.crc32c) {
                return Err(TakeBackupError::Damaged { path });
            }
            backup.files.push(FileRecord {
                name,
                bytes: stored.bytes,
                sha256: stored.sha256,
            });
        }

        // An erasure may have begun during the upload. Its purge cannot end while the file at `log_path` exists.
        self.inner.source.check_purged()?;
        // Write the manifest last: it marks the backup as complete.
        destination
            .put(&backup.file_path(manifest::FILE_NAME), &backup.to_json())
            .await?;
        Ok(backup.to_view())
    }

    /// Deletes the oldest backups beyond the retention count, but never `just_taken`. Continues past backups that
    /// cannot be deleted, such as those under a legal hold.
    async fn prune(&self, destination: &Destination, just_taken: &BackupView) -> Result<(), DestinationError> {
        let cluster = &just_taken.cluster_id;
        let backups = manifest::list(destination, Some(cluster)).await?;
        let excess = backups.len().saturating_sub(self.inner.options.keep.max(1));
        let old = backups.iter().filter(|backup| backup.name != just_taken.name);
        let mut result = Ok(());
        for old in old.take(excess) {
            tracing::info!(name = old.name, "removing an old backup");
            let removed = async {
                // Delete the manifest first, so that a partly deleted backup is never listed.
                destination.delete(&old.file_path(manifest::FILE_NAME)).await?;
                destination.delete_dir(&old.file_path("")).await
            };
            result = result.and(removed.await);
        }
        result
    }
}

/// Deletes backups of `cluster` that are over a day old and still have no manifest.
async fn remove_incomplete_backups(destination: &Destination, cluster: &ClusterId) -> Result<(), DestinationError> {
    let cutoff = manifest::backup_name(Timestamp::from_millis(now().as_millis() - 24 * 3_600_000), 0);
    let mut result = Ok(());
    for name in destination.list_dirs(cluster.as_str()).await? {
        let dir = format!("{cluster}/{name}");
        let manifest = format!("{dir}/{}", manifest::FILE_NAME);
        if name < cutoff && destination.get(&manifest).await?.is_none() {
            tracing::info!(name, "removing a backup that was never completed");
            result = result.and(destination.delete_dir(&dir).await);
        }
    }
    result
}

/// Lists a snapshot's files as (name in the backup, local path, CRC-32C if known).
fn snapshot_files(snapshot: &SnapshotDir) -> Vec<(String, PathBuf, Option<u32>)> {
    let manifest = format!("{SNAPSHOT_DIR}/{}", snapshot::MANIFEST_FILE_NAME);
    let mut files = vec![(manifest, snapshot.manifest_path(), None)];
    let listed = snapshot.manifest().files.iter();
    files.extend(listed.map(|SnapshotFile { name, crc32c, .. }| {
        let backup_name = format!("{SNAPSHOT_DIR}/{}/{name}", snapshot::FILES_DIR_NAME);
        (backup_name, snapshot.file_path(name), Some(*crc32c))
    }));
    files
}

/// Lists the complete backups of all clusters at `destination`, oldest first.
///
/// # Errors
/// Fails if the destination cannot be read.
pub(crate) async fn list_all(destination: &Destination) -> Result<Vec<BackupView>, DestinationError> {
    let found = manifest::list(destination, None).await?;
    Ok(found.iter().map(BackupManifest::to_view).collect())
}

#[cfg(test)]
mod tests {
    use confman_testing::world::World;

    use super::*;
    use crate::tasks::test_store::{catch_up, temp_store};

    #[tokio::test]
    async fn scheduled_backup_stays_due_while_another_runs() {
        let (_volume, mut store) = temp_store();
        catch_up(&mut store, &World::new()).await;
        let dir = tempfile::tempdir().expect("a directory");
        let options = BackupOptions {
            destination: Some(Destination::Folder(dir.path().join("backups"))),
            interval: Duration::from_hours(24),
            keep: 1,
            scratch: dir.path().to_owned(),
        };
        let backups = Backups::for_volume(
            options,
            store.backup.clone(),
            store.reader.clone(),
            1,
            Metrics::default(),
        );
        let _running = backups.inner.run_lock.lock().await;
        let delay = backups.take_if_due().await.expect("being busy is not a failure");
        assert!(delay <= CHECK_INTERVAL, "the next check is in {delay:?}");
    }
}
