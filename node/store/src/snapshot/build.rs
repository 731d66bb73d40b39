//! Builds a snapshot: takes a RocksDB checkpoint, writes its manifest, and renames it into place. The state machine
//! keeps applying entries meanwhile.

use std::fs::{self, File};
use std::io::{self, Read};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::sync::Arc;

use confman_core::causes::with_causes;
use openraft::RaftSnapshotBuilder;
use rocksdb::checkpoint::Checkpoint;

use super::BUILDING_PREFIX;
use crate::generation::Generation;
use crate::model::{SnapshotFile, SnapshotManifest, SnapshotMeta, TypeConfig};
use crate::snapshot_dir::{
    FILES_DIR_NAME, Snapshot, SnapshotDir, SnapshotError, is_state_file, snapshot_dir_name, write_manifest,
};
use crate::state::SharedState;
use crate::{crash_point, durable};

pub struct SnapshotBuilder {
    shared: Arc<SharedState>,
}

impl SnapshotBuilder {
    pub(crate) fn new(shared: Arc<SharedState>) -> Self {
        Self { shared }
    }
}

impl RaftSnapshotBuilder<TypeConfig> for SnapshotBuilder {
    type SnapshotData = SnapshotDir;

    async fn build_snapshot(&mut self) -> io::Result<Snapshot> {
        self.shared.fault.check()?;
        let shared = Arc::clone(&self.shared);
        let built = tokio::task::spawn_blocking(move || build(&shared)).await;
        let snapshot = built
            .map_err(io::Error::other)?
            .map_err(|error| io::Error::from(self.shared.fault.raise("build a snapshot", &with_causes(&error))))?;
        Ok(Snapshot {
            meta: snapshot.manifest().meta.clone(),
            snapshot,
        })
    }
}

/// Snapshots the current state, or returns the newest snapshot if it is up to date. The checkpoint flushes the state,
/// so the log up to the snapshot may then be purged. Blocking.
pub(crate) fn build(shared: &SharedState) -> Result<SnapshotDir, SnapshotError> {
    let applied = shared.visible_state().applied.last_applied;
    build_unless(shared, |current| current.manifest().meta.last_log_id >= applied)
}

/// Like [`build`], but `is_enough` decides whether the newest snapshot is kept.
pub(crate) fn build_unless(
    shared: &SharedState,
    is_enough: impl FnOnce(&SnapshotDir) -> bool,
) -> Result<SnapshotDir, SnapshotError> {
    let _guard = shared.snapshot_lock.lock();
    let visible = shared.visible_state();
    let current = shared.snapshot.lock().clone();
    if let Some(current) = &current
        && is_enough(current)
    {
        return Ok(current.clone());
    }
    let log_bytes = shared.counters.total_log_bytes();
    let dir = shared.snapshots_dir.join(format!("{BUILDING_PREFIX}state"));
    let manifest = create_checkpoint(&visible.generation, &dir, current.as_ref())?;
    write_manifest(&dir, &manifest)?;
    crash_point::reach("build-before-rename");
    let snapshot = promote_to_newest(shared, &dir, manifest)?;
    shared.counters.record_snapshot(log_bytes);
    Ok(snapshot)
}

/// Renames a finished snapshot into place and makes it the newest. The previous one is deleted once it is unused.
pub(super) fn promote_to_newest(
    shared: &SharedState,
    dir: &Path,
    manifest: SnapshotManifest,
) -> Result<SnapshotDir, SnapshotError> {
    let mut target = shared
        .snapshots_dir
        .join(snapshot_dir_name(manifest.meta.last_log_id.as_ref()));
    if shared
        .snapshot
        .lock()
        .as_ref()
        .is_some_and(|newest| newest.dir() == target)
    {
        // A purge replaces a snapshot with one of the same position.
        target.set_extension("purged");
    }
    if target.exists() {
        // A crash left this directory behind before it became the newest snapshot, so nothing refers to it.
        fs::remove_dir_all(&target).map_err(SnapshotError::file_error("remove", &target))?;
    }
    durable::rename_and_sync(dir, &target).map_err(SnapshotError::file_error("rename", dir))?;
    crash_point::reach("snapshot-after-rename");
    let snapshot = SnapshotDir::new(target, manifest);
    if let Some(previous) = shared.snapshot.lock().replace(snapshot.clone()) {
        previous.mark_for_deletion();
    }
    // Any partial transfer is obsolete now.
    *shared.partial_snapshot.lock() = None;
    Ok(snapshot)
}

/// Creates `dir`, first removing anything that a crash left there.
pub(super) fn create_empty_dir(dir: &Path) -> Result<(), SnapshotError> {
    if dir.exists() {
        fs::remove_dir_all(dir).map_err(SnapshotError::file_error("remove", dir))?;
    }
    fs::create_dir(dir).map_err(SnapshotError::file_error("create", dir))
}

fn create_checkpoint(
    generation: &Generation,
    dir: &Path,
    previous: Option<&SnapshotDir>,
) -> Result<SnapshotManifest, SnapshotError> {
    create_empty_dir(dir)?;
    let files = dir.join(FILES_DIR_NAME);
    Checkpoint::new(generation.database())
        .and_then(|checkpoint| checkpoint.create_checkpoint(&files))
        .map_err(SnapshotError::Checkpoint)?;
    crash_point::reach("build-after-checkpoint");
    // The state machine keeps applying entries concurrently, so read the applied position from the checkpoint itself.
    let applied = Generation::peek_applied_row(&files)?;
    Ok(SnapshotManifest {
        meta: SnapshotMeta {
            last_log_id: applied.last_applied,
            last_membership: applied.membership,
        },
        files: checksum_state_files(&files, previous)?,
    })
}

/// Syncs and checksums the state's files in `dir`, and deletes any others. Reuses the checksums of files shared with
/// `previous`, because a state can be many gigabytes and is mostly unchanged.
fn checksum_state_files(dir: &Path, previous: Option<&SnapshotDir>) -> Result<Vec<SnapshotFile>, SnapshotError> {
    let mut found = Vec::new();
    for entry in fs::read_dir(dir).map_err(SnapshotError::file_error("list", dir))? {
        let path = entry.map_err(SnapshotError::file_error("list", dir))?.path();
        let name = path.file_name().map(|name| name.to_string_lossy().into_owned());
        match name.filter(|name| is_state_file(name)) {
            Some(name) => {
                let known = previous.and_then(|previous| find_linked_file(previous, &path, &name));
                let described = known.map_or_else(|| sync_and_checksum(&path, name), Ok);
                found.push(described.map_err(SnapshotError::file_error("read", &path))?);
            }
            None => fs::remove_file(&path).map_err(SnapshotError::file_error("remove", &path))?,
        }
    }
    found.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(found)
}

/// Returns the manifest entry in `previous` for the file `name`, if that file and `path` are hard links to the same
/// inode. The checksum is then still valid, because RocksDB never modifies a finished table file.
fn find_linked_file(previous: &SnapshotDir, path: &Path, name: &str) -> Option<SnapshotFile> {
    let known = previous.manifest().files.iter().find(|file| file.name == name)?;
    let (old, new) = (fs::metadata(previous.file_path(name)).ok()?, fs::metadata(path).ok()?);
    let is_same = old.dev() == new.dev() && old.ino() == new.ino() && new.len() == known.length;
    is_same.then(|| known.clone())
}

fn sync_and_checksum(path: &Path, name: String) -> io::Result<SnapshotFile> {
    let mut file = File::open(path)?;
    file.sync_all()?;
    let mut buffer = vec![0; 1 << 20];
    let mut length = 0;
    let mut crc32c = 0;
    loop {
        let read = file.read(&mut buffer)?;
        if read == 0 {
            return Ok(SnapshotFile { name, length, crc32c });
        }
        crc32c = crc32c::crc32c_append(crc32c, &buffer[..read]);
        length += read as u64;
    }
}
