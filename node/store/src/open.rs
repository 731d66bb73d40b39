//! Opens a data directory: takes the lock, loads the durability floor, identity, log and state, and checks that they
//! are consistent with each other.

#[cfg(test)]
mod tests;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use confman_core::causes::with_causes;
use rocksdb::Cache;

use crate::backup::BackupSource;
use crate::counters::Counters;
use crate::durable;
use crate::fault::FaultHandle;
use crate::identity::{DataDirLock, IdentityError, IdentityFile};
use crate::log_store::{FloorFile, LogOpenArgs, LogStore, OpenLogError, OpenedLog};
use crate::model::LogId;
use crate::options::Options;
use crate::snapshot::{SnapshotError, SnapshotInbox, build, install_snapshot, open_state};
use crate::state::{SharedState, StateOpenArgs};
use crate::state_machine::StateMachine;
use crate::stats::{StoreStats, sum_property};
use crate::view::StateReader;

/// The subdirectory in which a recovery or restore builds the new data.
pub(crate) const STAGING_DIR: &str = "recovered";

/// Why a data directory could not be opened. Where the administrator can fix the cause, the message says how.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    #[error("failed to create {}", folder.display())]
    Folder {
        folder: PathBuf,
        #[source]
        source: io::Error,
    },
    /// The volume has no free space for the files created at startup.
    #[error("the volume of {} is full; expand it, and delete nothing in that directory: this node then resumes", folder.display())]
    Full { folder: PathBuf },
    #[error(transparent)]
    Identity(#[from] IdentityError),
    #[error(
        "failed to read {}, which records what this node has acknowledged; if a newer Confman version wrote it, run \
         that one; if it is damaged, restore it, or empty the data directory, so that this node joins as a new member",
        path.display()
    )]
    Floor {
        path: PathBuf,
        #[source]
        source: io::Error,
    },
    #[error("failed to open the log of this node")]
    Log(#[from] OpenLogError),
    #[error(
        "failed to open the state of this node; if its files are damaged, empty the data directory, so that it joins as a new \
         member"
    )]
    State(#[source] SnapshotError),
    /// A recovery or restore was interrupted and must be resumed.
    #[error("a recovery or restore of {} was interrupted; run `confman-node recover` or `restore` again with the same arguments to resume it", folder.display())]
    Recovering { folder: PathBuf },
    /// The log could not be read or truncated while aligning it with the state.
    #[error("failed to match the log of this node with its state")]
    Match(#[source] io::Error),
    /// The log was purged past the state's last applied entry.
    #[error(
        "the state of this node ends at {applied}, but its log was purged up to {purged}: the entries in between are missing; \
         empty the data directory, so that this node joins as a new member"
    )]
    StateBehindLog {
        /// The state's last applied log ID.
        applied: String,
        purged: LogId,
    },
}

/// The handles to an open data directory. All but the state machine are cheap to clone. The directory is unlocked once
/// all of them are dropped.
pub struct Store {
    pub log: LogStore,
    pub state_machine: StateMachine,
    pub reader: StateReader,
    pub identity: IdentityFile,
    pub backup: BackupSource,
    pub inbox: SnapshotInbox,
    pub stats: StoreStats,
    /// Signals a fatal storage error, after which the process must exit.
    pub fault: FaultHandle,
}

/// Opens or creates the data directory `dir`. Blocks while RocksDB replays its write-ahead log.
pub fn open(dir: &Path, options: &Options) -> Result<Store, OpenError> {
    create_dir(dir)?;
    let lock = Arc::new(DataDirLock::acquire(dir)?);
    if dir.join(STAGING_DIR).exists() {
        return Err(OpenError::Recovering { folder: dir.to_owned() });
    }
    open_locked(dir, options, lock)
}

/// Like [`open`], for a caller that already holds the lock.
pub(crate) fn open_locked(dir: &Path, options: &Options, lock: Arc<DataDirLock>) -> Result<Store, OpenError> {
    open_components(dir, options, lock).map_err(|error| {
        // RocksDB exposes OS errors only as text. Detect a full disk, because the advice for corruption would have the
        // user wipe a healthy volume.
        let message = with_causes(&error);
        if message.contains("No space left on device") || message.contains("quota exceeded") {
            OpenError::Full { folder: dir.to_owned() }
        } else {
            error
        }
    })
}

fn open_components(dir: &Path, options: &Options, lock: Arc<DataDirLock>) -> Result<Store, OpenError> {
    let [log_dir, state_dir, snapshots_dir] = ["log", "state", "snapshots"].map(|name| dir.join(name));
    let is_new = !log_dir.exists() && !state_dir.exists();
    // Check this first: without an identity, `open_floor` would overwrite the existing floor.
    IdentityFile::check_exists_unless_new(dir, is_new)?;
    let floor = open_floor(dir)?;
    let identity = IdentityFile::open(dir)?;
    for dir in [&log_dir, &state_dir, &snapshots_dir] {
        create_dir(dir)?;
    }

    let counters = Arc::new(Counters::default());
    let fault = FaultHandle::new();
    let cache = Cache::new_lru_cache(options.block_cache_bytes);

    let log_args = LogOpenArgs {
        dir: &log_dir,
        options,
        cache: &cache,
        counters: Arc::clone(&counters),
        fault: fault.clone(),
        lock: Arc::clone(&lock),
    };
    let log = LogStore::open(log_args, floor)?;

    let (visible, snapshot) = open_state(&state_dir, &snapshots_dir, options, &cache).map_err(OpenError::State)?;
    let state_args = StateOpenArgs {
        state_dir,
        snapshots_dir,
        options: options.clone(),
        cache,
        counters: Arc::clone(&counters),
        fault: fault.clone(),
        lock,
    };
    let state = SharedState::new(state_args, visible, snapshot);

    align_state_and_log(&state, &log)?;
    estimate_log_bytes(&counters, &log);

    let store_stats = StoreStats {
        counters,
        log: log.database,
        #[cfg(test)]
        log_options: Arc::new(log.database_options),
        state: Arc::clone(&state),
    };
    Ok(Store {
        reader: StateReader::new(Arc::clone(&state)),
        backup: BackupSource::new(store_stats.clone(), log.store.clone()),
        inbox: SnapshotInbox::new(Arc::clone(&state)),
        state_machine: StateMachine::new(Arc::clone(&state), log.store.clone()),
        stats: store_stats,
        log: log.store,
        identity,
        fault,
    })
}

fn create_dir(dir: &Path) -> Result<(), OpenError> {
    durable::create_dir(dir).map_err(|source| OpenError::Folder {
        folder: dir.to_owned(),
        source,
    })
}

/// Opens the floor file, or creates it for a new node. It is created before the identity file, so it must exist if the
/// identity file does.
fn open_floor(dir: &Path) -> Result<FloorFile, OpenError> {
    let floor = if IdentityFile::exists(dir) {
        FloorFile::open(dir)
    } else {
        FloorFile::create(dir)
    };
    floor.map_err(|source| OpenError::Floor {
        path: dir.join("floor"),
        source,
    })
}

/// Repairs the mismatches between the state, snapshot and log that a crash can leave, and rejects any others.
fn align_state_and_log(state: &SharedState, log: &OpenedLog) -> Result<(), OpenError> {
    let snapshot = state.snapshot.lock().clone();
    let in_snapshot = snapshot
        .as_ref()
        .and_then(|snapshot| snapshot.manifest().meta.last_log_id);
    // A snapshot that is newer than the state means that a crash interrupted its installation. Finish it now: openraft
    // would too, but only after comparing the log with the old state.
    if let Some(snapshot) = snapshot.filter(|_| in_snapshot > state.visible_state().applied.last_applied) {
        install_snapshot(state, &snapshot.manifest().meta, &snapshot).map_err(OpenError::State)?;
    }
    let applied = state.visible_state().applied.last_applied;
    if let Some(purged) = log.purged.filter(|purged| applied < Some(*purged)) {
        let applied = applied.map_or_else(|| "nothing".to_owned(), |applied| applied.to_string());
        return Err(OpenError::StateBehindLog { applied, purged });
    }
    let Some(applied) = applied else {
        return Ok(());
    };
    let is_superseded = has_superseded_tail(applied, log)?;
    // A node applies committed entries even before its own log has synced them. After a crash in that window, openraft
    // purges the log up to the state, and a purged log needs a snapshot that is at least as new.
    if (Some(applied) > log.last || is_superseded) && in_snapshot < Some(applied) {
        build(state).map_err(OpenError::State)?;
    }
    if is_superseded {
        // The snapshot covers every committed entry. Truncating first lowers the floor, so a crash after either step
        // leaves a log that opens.
        log.store.enqueue_truncate(log.purged).map_err(OpenError::Match)?;
        log.store.enqueue_purge(applied).map_err(OpenError::Match)?;
    }
    Ok(())
}

/// Returns whether the log ends with uncommitted entries whose replacements the state has already applied. openraft
/// would treat that as corruption.
fn has_superseded_tail(applied: LogId, log: &OpenedLog) -> Result<bool, OpenError> {
    let Some(last) = log.last else {
        return Ok(false);
    };
    if last.index < applied.index {
        return Ok(last > applied);
    }
    let found = log.store.read_entries(applied.index, applied.index + 1);
    let found = found.map_err(OpenError::Match)?;
    Ok(last < applied || found.first().is_some_and(|entry| entry.log_id != applied))
}

/// Initializes the log size counter from RocksDB's estimate, because the counter is not persisted.
fn estimate_log_bytes(counters: &Counters, log: &OpenedLog) {
    let on_disk = sum_property(&log.database, rocksdb::properties::ESTIMATE_LIVE_DATA_SIZE)
        + sum_property(&log.database, rocksdb::properties::CUR_SIZE_ALL_MEM_TABLES);
    counters.log_bytes.store(on_disk, Ordering::Relaxed);
}
