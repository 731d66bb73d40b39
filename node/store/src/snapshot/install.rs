//! Installs a snapshot as a new generation of the state, and finds the live generation at startup.
//!
//! 1. The snapshot becomes this node's newest.
//! 2. Its files are linked into `gen-N+1`.
//! 3. `CURRENT` is switched to that generation.
//! 4. Readers see the new state.
//!
//! A crash between steps 1 and 3 leaves the old state and a newer snapshot, which is installed again at startup. A
//! later crash leaves the new state, and openraft purges the log up to it.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use confman_core::causes::with_causes;
use rocksdb::Cache;

use super::build::{create_empty_dir, promote_to_newest};
use super::{BUILDING_PREFIX, INCOMING_PREFIX};
use crate::generation::Generation;
use crate::model::{SnapshotFile, SnapshotMeta};
use crate::options::Options;
use crate::snapshot_dir::{FILES_DIR_NAME, SnapshotDir, SnapshotError, write_manifest};
use crate::state::{SharedState, VisibleState};
use crate::{crash_point, durable};

/// Name of the file that holds the name of the live generation.
const CURRENT: &str = "CURRENT";
const GENERATION_PREFIX: &str = "gen-";

/// Replaces the state with the one in `snapshot`, which must match `meta`. Blocking.
pub(crate) fn install_snapshot(
    shared: &SharedState,
    meta: &SnapshotMeta,
    snapshot: &SnapshotDir,
) -> Result<(), SnapshotError> {
    let _guard = shared.snapshot_lock.lock();
    let announced = &snapshot.manifest().meta;
    if announced != meta {
        return Err(mismatch_error(announced, meta));
    }
    let log_bytes = shared.counters.total_log_bytes();
    let stored = store_as_newest(shared, snapshot)?;
    let previous = shared.visible_state();
    let number = read_current_generation(&shared.state_dir)? + 1;
    let dir = shared.state_dir.join(format!("{GENERATION_PREFIX}{number}"));
    link_or_copy_files(&stored, &dir)?;
    crash_point::reach("install-before-open");
    let generation = shared.open_generation(&dir)?;
    let state = VisibleState::load(Arc::new(generation))?;
    let found = SnapshotMeta {
        last_log_id: state.applied.last_applied,
        last_membership: state.applied.membership.clone(),
    };
    if found != *meta {
        return Err(mismatch_error(&found, meta));
    }
    crash_point::reach("install-before-current");
    set_current_generation(&shared.state_dir, number)?;
    crash_point::reach("install-after-current");
    shared.set_visible_state(state);
    previous.generation.mark_replaced();
    shared.counters.record_snapshot(log_bytes);
    Ok(())
}

fn mismatch_error(found: &SnapshotMeta, announced: &SnapshotMeta) -> SnapshotError {
    SnapshotError::OtherState {
        found: found.to_string(),
        announced: announced.to_string(),
    }
}

/// Links `snapshot` into the snapshots directory as this node's newest, unless it is the newest already.
fn store_as_newest(shared: &SharedState, snapshot: &SnapshotDir) -> Result<SnapshotDir, SnapshotError> {
    let current = shared.snapshot.lock().clone();
    if let Some(current) = current
        && current.manifest().meta == snapshot.manifest().meta
    {
        return Ok(current);
    }
    let dir = shared.snapshots_dir.join(format!("{BUILDING_PREFIX}received"));
    create_empty_dir(&dir)?;
    link_or_copy_files(snapshot, &dir.join(FILES_DIR_NAME))?;
    write_manifest(&dir, snapshot.manifest())?;
    promote_to_newest(shared, &dir, snapshot.manifest().clone())
}

/// Hard-links the immutable files of `snapshot` into the new directory `to`, copies the others, and syncs them.
fn link_or_copy_files(snapshot: &SnapshotDir, to: &Path) -> Result<(), SnapshotError> {
    create_empty_dir(to)?;
    for SnapshotFile { name, .. } in &snapshot.manifest().files {
        let (from, target) = (snapshot.files_dir().join(name), to.join(name));
        let extension = from.extension();
        let immutable = extension.is_some_and(|extension| extension == "sst" || extension == "blob");
        let linked = immutable && fs::hard_link(&from, &target).is_ok();
        if !linked {
            fs::copy(&from, &target).map_err(SnapshotError::file_error("copy", &from))?;
            durable::sync_file(&target).map_err(SnapshotError::file_error("sync", &target))?;
        }
    }
    durable::sync_dir(to).map_err(SnapshotError::file_error("sync", to))?;
    match to.parent() {
        Some(parent) => durable::sync_dir(parent).map_err(SnapshotError::file_error("sync", parent)),
        None => Ok(()),
    }
}

fn set_current_generation(state_dir: &Path, number: u64) -> Result<(), SnapshotError> {
    let name = format!("{GENERATION_PREFIX}{number}\n");
    durable::replace_file(state_dir, CURRENT, name.as_bytes())
        .map_err(SnapshotError::file_error("write CURRENT in", state_dir))
}

fn read_current_generation(state_dir: &Path) -> Result<u64, SnapshotError> {
    let path = state_dir.join(CURRENT);
    let content = fs::read_to_string(&path).map_err(SnapshotError::file_error("read", &path))?;
    let digits = content.trim_end().strip_prefix(GENERATION_PREFIX);
    let number = digits.and_then(|number| number.parse().ok());
    number.ok_or(SnapshotError::NoCurrent { path })
}

/// Opens the live generation and the newest snapshot, and deletes any other generations and snapshots that a crash
/// left.
pub(crate) fn open_state(
    state_dir: &Path,
    snapshots_dir: &Path,
    options: &Options,
    cache: &Cache,
) -> Result<(VisibleState, Option<SnapshotDir>), SnapshotError> {
    let number = if state_dir.join(CURRENT).exists() {
        read_current_generation(state_dir)?
    } else {
        init_first_generation(state_dir)?
    };
    let live = state_dir.join(format!("{GENERATION_PREFIX}{number}"));
    for path in list_dir(state_dir)? {
        if file_name(&path).starts_with(GENERATION_PREFIX) && path != live {
            fs::remove_dir_all(&path).map_err(SnapshotError::file_error("remove", &path))?;
        }
    }
    let state = VisibleState::load(Arc::new(Generation::open(&live, options, cache)?))?;
    // Load the snapshot only after the state has opened. Loading deletes an unreadable snapshot, which must not happen
    // if a newer binary wrote the state and the snapshot.
    Ok((state, load_newest_snapshot(snapshots_dir)?))
}

fn init_first_generation(state_dir: &Path) -> Result<u64, SnapshotError> {
    let generations: Vec<String> = list_dir(state_dir)?.iter().map(|path| file_name(path)).collect();
    let first = format!("{GENERATION_PREFIX}1");
    let is_later = |name: &String| name.starts_with(GENERATION_PREFIX) && *name != first;
    if generations.iter().any(is_later) {
        let path = state_dir.join(CURRENT);
        return Err(SnapshotError::NoCurrent { path });
    }
    set_current_generation(state_dir, 1)?;
    Ok(1)
}

fn load_newest_snapshot(snapshots_dir: &Path) -> Result<Option<SnapshotDir>, SnapshotError> {
    let mut newest: Option<SnapshotDir> = None;
    for path in list_dir(snapshots_dir)? {
        let name = file_name(&path);
        if name.starts_with(BUILDING_PREFIX) || name.starts_with(INCOMING_PREFIX) {
            fs::remove_dir_all(&path).map_err(SnapshotError::file_error("remove", &path))?;
            continue;
        }
        match SnapshotDir::load(&path) {
            Ok(found) => {
                let last = |snapshot: &SnapshotDir| snapshot.manifest().meta.last_log_id;
                let (newer, older) = match newest.take() {
                    Some(other) if last(&other) > last(&found) => (other, Some(found)),
                    other => (found, other),
                };
                if let Some(older) = older {
                    older.mark_for_deletion();
                }
                newest = Some(newer);
            }
            Err(error) => {
                tracing::warn!(snapshot = %path.display(), error = with_causes(&error), "removing a damaged snapshot; a new one will be built");
                fs::remove_dir_all(&path).map_err(SnapshotError::file_error("remove", &path))?;
            }
        }
    }
    Ok(newest)
}

fn list_dir(dir: &Path) -> Result<Vec<PathBuf>, SnapshotError> {
    let entries = fs::read_dir(dir).map_err(SnapshotError::file_error("list", dir))?;
    let paths: Result<_, _> = entries.map(|entry| entry.map(|entry| entry.path())).collect();
    paths.map_err(SnapshotError::file_error("list", dir))
}

fn file_name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}
