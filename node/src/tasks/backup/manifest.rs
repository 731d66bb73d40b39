//! The backup manifest, `backup.json`, which describes a backup and lists each file's digest. It is written last and
//! deleted first, so its presence marks the backup as complete.

use confman_api::cluster::BackupView;
use confman_core::ids::{ClusterId, Timestamp};
use serde::{Deserialize, Serialize};

use super::destination::{Destination, DestinationError};

pub(super) const FILE_NAME: &str = "backup.json";

/// The contents of `backup.json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct BackupManifest {
    /// Format version; restoring a newer format fails. Future formats must keep the current fields, or an old binary
    /// would skip the unparsable manifest and restore an older backup instead.
    pub format: u32,
    pub cluster_id: ClusterId,
    /// The backup's name, unique within the cluster.
    pub name: String,
    /// When the backup started.
    pub taken_at: Timestamp,
    /// The node that took the backup.
    pub node_id: String,
    /// Version of the binary that took the backup.
    pub version: String,
    /// Log index of the snapshot, which is the earliest restorable point.
    pub snapshot_index: u64,
    /// Log index of the last entry, which is the latest restorable point.
    pub last_index: u64,
    pub files: Vec<FileRecord>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct FileRecord {
    /// `/`-separated path relative to the backup's directory.
    pub name: String,
    pub bytes: u64,
    /// The file's SHA-256, hex-encoded.
    pub sha256: String,
}

impl BackupManifest {
    pub(crate) const FORMAT: u32 = 1;

    /// Returns the path of this backup's file `name`, relative to the destination.
    pub(super) fn file_path(&self, name: &str) -> String {
        format!("{}/{}/{name}", self.cluster_id, self.name)
    }

    /// Whether this manifest describes backup `name` of `cluster` and lists only files inside that directory. Guards
    /// against path traversal through a forged manifest.
    fn matches_location(&self, cluster: &str, name: &str) -> bool {
        let is_plain = |part: &str| !part.is_empty() && part != "." && part != ".." && !part.contains('\\');
        let is_inside = |file: &FileRecord| file.name.split('/').all(is_plain);
        self.cluster_id.as_str() == cluster && self.name == name && is_plain(name) && self.files.iter().all(is_inside)
    }

    pub(super) fn to_json(&self) -> Vec<u8> {
        serde_json::to_vec_pretty(self).expect("a record of texts and numbers is JSON")
    }

    pub(super) fn to_view(&self) -> BackupView {
        BackupView {
            name: self.name.clone(),
            cluster_id: self.cluster_id.clone(),
            taken_at: self.taken_at,
            snapshot_index: self.snapshot_index,
            last_index: self.last_index,
            bytes: self.files.iter().map(|file| file.bytes).sum(),
        }
    }
}

/// Returns a backup name that sorts by time and ends with the last log index.
pub(super) fn backup_name(taken_at: Timestamp, last_index: u64) -> String {
    let time: String = taken_at
        .to_string()
        .chars()
        .filter(char::is_ascii_alphanumeric)
        .collect();
    format!("{time}-{last_index}")
}

/// Lists the complete backups of one cluster or of all, oldest first. Sorts by log index, since clocks may be wrong.
/// Manifests that are corrupt or do not match their location are logged and skipped.
pub(super) async fn list(
    destination: &Destination,
    cluster: Option<&ClusterId>,
) -> Result<Vec<BackupManifest>, DestinationError> {
    let clusters = match cluster {
        Some(cluster) => vec![cluster.to_string()],
        None => destination.list_dirs("").await?,
    };
    let mut backups = Vec::new();
    for cluster in clusters {
        for name in destination.list_dirs(&cluster).await? {
            let manifest_path = format!("{cluster}/{name}/{FILE_NAME}");
            let Some(bytes) = destination.get(&manifest_path).await? else {
                continue;
            };
            match serde_json::from_slice::<BackupManifest>(&bytes) {
                Ok(backup) if backup.matches_location(&cluster, &name) => backups.push(backup),
                Ok(_) => tracing::warn!(
                    place = manifest_path,
                    "skipping a backup whose manifest does not match its location"
                ),
                Err(error) => tracing::warn!(place = manifest_path, %error, "skipping a damaged backup"),
            }
        }
    }
    backups.sort_by(|one, other| {
        (one.last_index, one.taken_at, &one.name).cmp(&(other.last_index, other.taken_at, &other.name))
    });
    Ok(backups)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_sort_by_time_and_include_last_index() {
        let name = |millis, index| backup_name(Timestamp::from_millis(millis), index);
        assert_eq!(name(0, 7), "19700101T000000000Z-7");
        assert!(name(1_000, 7) < name(2_000, 6));
    }

    #[test]
    fn manifest_with_path_outside_backup_is_rejected() {
        let backup = |name: &str, file: &str| BackupManifest {
            format: 1,
            cluster_id: ClusterId::parse("cluster").expect("an id"),
            name: name.to_owned(),
            taken_at: Timestamp::from_millis(0),
            node_id: "1".to_owned(),
            version: "1".to_owned(),
            snapshot_index: 0,
            last_index: 1,
            files: vec![FileRecord {
                name: file.to_owned(),
                bytes: 1,
                sha256: String::new(),
            }],
        };
        assert!(backup("name", "snapshot/files/CURRENT").matches_location("cluster", "name"));
        for (name, file) in [
            ("other", "log"),
            ("../name", "log"),
            ("name", "../log"),
            ("name", "/etc/passwd"),
            ("name", "snapshot/../../log"),
        ] {
            assert!(!backup(name, file).matches_location("cluster", "name"), "{name} {file}");
        }
        assert!(!backup("name", "log").matches_location("another", "name"));
    }
}
