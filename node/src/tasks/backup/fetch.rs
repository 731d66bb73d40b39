//! Finds and downloads a backup for a restore, verifying each file against the SHA-256 in the manifest.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use confman_core::ids::ClusterId;
use confman_store::backup::{BackupError, read_entries};
use confman_store::{SnapshotDir, SnapshotError};

use super::destination::{Destination, DestinationError};
use super::manifest::{self, BackupManifest};
use super::{LOG_FILE, SNAPSHOT_DIR};

/// Selects the backup to restore from.
#[derive(Clone, Debug, Default)]
pub(crate) struct BackupSelector {
    /// The cluster whose backups are searched. Required if the destination holds several clusters and `name` is `None`.
    pub cluster_id: Option<ClusterId>,
    /// The backup's name; `None` selects the newest matching backup.
    pub name: Option<String>,
    /// Log index to restore up to, which the backup must cover. `None` restores all entries.
    pub at_index: Option<u64>,
}

impl BackupSelector {
    fn matches(&self, backup: &BackupManifest) -> bool {
        let is_named = self.name.as_ref().is_none_or(|name| backup.name == *name);
        let covers = |index: u64| (backup.snapshot_index..=backup.last_index).contains(&index);
        is_named && self.at_index.is_none_or(covers)
    }
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum FetchError {
    #[error(transparent)]
    Destination(#[from] DestinationError),
    #[error("there is no such backup; there are: {there}")]
    NotFound {
        /// The available backups, formatted for the error message.
        there: String,
    },
    /// The destination holds backups of several clusters, and none was selected.
    #[error(
        "there are backups of several clusters; choose one with spec.restoreFrom.clusterId or --from-cluster-id: {clusters}"
    )]
    Several {
        /// Comma-separated cluster IDs, each with the date and size of its newest backup.
        clusters: String,
    },
    /// The backup's format is newer than this binary supports.
    #[error(
        "the backup {name} has format {found}, this binary supports {}: use the version that made it, {version}, or a newer one",
        BackupManifest::FORMAT
    )]
    Format {
        name: String,
        found: u32,
        /// Version of the binary that took the backup.
        version: String,
    },
    #[error("the file {name} of the backup is damaged: its SHA-256 is {found}, not {expected}")]
    Damaged {
        name: String,
        found: String,
        expected: String,
    },
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
    #[error(transparent)]
    Entries(#[from] BackupError),
}

/// A backup that has been downloaded and verified.
#[derive(Debug)]
pub(crate) struct FetchedBackup {
    /// `None` if the node had no snapshot when the backup was taken.
    pub snapshot: Option<SnapshotDir>,
    log: PathBuf,
}

impl FetchedBackup {
    /// Reads the backup's log entries.
    pub(crate) fn entries(
        &self,
    ) -> Result<impl Iterator<Item = Result<confman_store::types::Entry, BackupError>> + use<>, BackupError> {
        read_entries(&self.log)
    }
}

/// Returns the manifest of the newest backup that matches `selector`.
///
/// # Errors
/// Fails if no backup matches, the cluster is ambiguous or the backup's format is too new.
pub(crate) async fn find(source: &Destination, selector: &BackupSelector) -> Result<BackupManifest, FetchError> {
    let backups = manifest::list(source, selector.cluster_id.as_ref()).await?;
    let clusters = describe_clusters(&backups);
    if clusters.len() > 1 && selector.name.is_none() {
        return Err(FetchError::Several {
            clusters: clusters.join(", "),
        });
    }
    let Some(backup) = backups.iter().rev().find(|backup| selector.matches(backup)) else {
        let describe = |backup: &BackupManifest| {
            let (first, last) = (backup.snapshot_index, backup.last_index);
            format!("{} (log index {first} to {last})", backup.name)
        };
        let available: Vec<_> = backups.iter().map(describe).collect();
        let available = if available.is_empty() {
            "none".to_owned()
        } else {
            available.join(", ")
        };
        return Err(FetchError::NotFound { there: available });
    };
    if backup.format > BackupManifest::FORMAT {
        return Err(FetchError::Format {
            name: backup.name.clone(),
            found: backup.format,
            version: backup.version.clone(),
        });
    }
    Ok(backup.clone())
}

/// Describes each cluster by the last of its `backups`, which a restore would choose. The most recent comes first.
fn describe_clusters(backups: &[BackupManifest]) -> Vec<String> {
    let by_cluster: BTreeMap<_, _> = backups
        .iter()
        .map(|backup| (backup.cluster_id.as_str(), backup))
        .collect();
    let mut newest: Vec<_> = by_cluster.into_values().map(BackupManifest::to_view).collect();
    newest.sort_by_key(|backup| Reverse(backup.taken_at));
    let described = newest.iter().map(|backup| {
        format!(
            "{} (newest backup {}, {} bytes)",
            backup.cluster_id, backup.taken_at, backup.bytes
        )
    });
    described.collect()
}

/// Downloads `backup` into the directory `to`, and verifies each file's SHA-256.
pub(crate) async fn fetch(
    source: &Destination,
    backup: &BackupManifest,
    to: &Path,
) -> Result<FetchedBackup, FetchError> {
    for file in &backup.files {
        let found = source
            .get_file(&backup.file_path(&file.name), &to.join(&file.name))
            .await?;
        if found != file.sha256 {
            return Err(FetchError::Damaged {
                name: file.name.clone(),
                found,
                expected: file.sha256.clone(),
            });
        }
    }
    let dir = to.join(SNAPSHOT_DIR);
    let snapshot = dir.exists().then(|| SnapshotDir::load(&dir)).transpose()?;
    Ok(FetchedBackup {
        snapshot,
        log: to.join(LOG_FILE),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn newer_format_fails_without_fallback_to_older_backup() {
        let dir = tempfile::tempdir().expect("a folder");
        let destination = Destination::Folder(dir.path().to_owned());
        for (name, format, last_index) in [("older", 1, 7), ("newer", BackupManifest::FORMAT + 1, 9)] {
            let backup = serde_json::json!({
                "format": format, "clusterId": "cluster", "name": name, "takenAt": "2026-01-01T00:00:00Z",
                "nodeId": "1", "version": "9.8.7", "snapshotIndex": 1, "lastIndex": last_index, "files": [],
                "what only a newer program knows": true
            });
            let at = format!("cluster/{name}/{}", manifest::FILE_NAME);
            destination
                .put(&at, backup.to_string().as_bytes())
                .await
                .expect("it is stored");
        }
        let refused = find(&destination, &BackupSelector::default())
            .await
            .expect_err("it is refused");
        let refused = refused.to_string();
        assert!(refused.contains("the backup newer has format 2"), "{refused}");
        assert!(refused.contains("use the version that made it, 9.8.7"), "{refused}");
    }

    #[test]
    fn clusters_are_listed_with_their_newest_backups() {
        let backups = [("full", 1, 800), ("empty", 3, 10), ("full", 2, 900)].map(|(cluster, day, bytes)| {
            let backup = serde_json::json!({
                "format": 1, "clusterId": cluster, "name": "a", "takenAt": format!("2026-01-0{day}T00:00:00Z"),
                "nodeId": "1", "version": "1", "snapshotIndex": 1, "lastIndex": day,
                "files": [{"name": "log", "bytes": bytes, "sha256": ""}]
            });
            serde_json::from_str::<BackupManifest>(&backup.to_string()).expect("a manifest")
        });
        assert_eq!(
            describe_clusters(&backups),
            [
                "empty (newest backup 2026-01-03T00:00:00.000Z, 10 bytes)",
                "full (newest backup 2026-01-02T00:00:00.000Z, 900 bytes)"
            ]
        );
    }
}
