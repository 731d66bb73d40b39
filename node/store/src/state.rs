//! The open state, shared by the state machine, readers and snapshot code.
//!
//! After each batch the state machine atomically swaps in a new `VisibleState`, so readers never wait for a writer.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use arc_swap::ArcSwap;
use confman_core::api_key::ApiKeyRecord;
use confman_core::causes::with_causes;
use confman_core::cluster::ClusterRecord;
use confman_core::digest::Digest;
use confman_core::ids::{LogPosition, NamespacePath};
use confman_core::namespace::ConfigNamespace;
use parking_lot::{Mutex, RwLock};
use rocksdb::Cache;
use tokio::sync::watch;

use crate::apply_observer::ObserverSlot;
use crate::codec::AppliedRow;
use crate::counters::Counters;
use crate::fault::FaultHandle;
use crate::generation::{Generation, GenerationError, ReadError, decode_row};
use crate::identity::DataDirLock;
use crate::indexes::{ExpiringRequests, Indexes};
use crate::keys::{self, Family};
use crate::model::to_log_position;
use crate::namespaces::Namespaces;
use crate::options::Options;
use crate::shared_changes::SharedChanges;
use crate::snapshot_dir::{PartialSnapshot, SnapshotDir};

/// All config namespaces by path. Kept in memory, because every request needs some of them.
pub type NamespaceMap = BTreeMap<NamespacePath, Arc<ConfigNamespace>>;

/// The state that readers see: the database, with the in-memory data and applied position that belong to it.
pub(crate) struct VisibleState {
    pub(crate) generation: Arc<Generation>,
    pub(crate) namespaces: Namespaces,
    pub(crate) cluster: Option<Arc<ClusterRecord>>,
    /// The API keys that callers have presented, by token digest. Cached until a log entry changes an API key.
    pub(crate) api_keys: Arc<RwLock<BTreeMap<Digest, Arc<ApiKeyRecord>>>>,
    /// No request was opened or closed after this position. Not stored, so it starts as the applied position.
    pub(crate) open_requests_changed_at: Option<LogPosition>,
    pub(crate) indexes: Indexes,
    /// The expiring requests of the newest batch, set before its rows are written. A reader's rows can be newer than this
    /// state, and a temporary value in them must not pass for a permanent one.
    pub(crate) newest_expiring: Arc<ArcSwap<ExpiringRequests>>,
    pub(crate) applied: AppliedRow,
}

impl AppliedRow {
    /// The log index of the last applied entry; 0 before the first.
    pub(crate) fn last_index(&self) -> u64 {
        self.last_applied.as_ref().map_or(0, |id| to_log_position(id).index)
    }
}

impl VisibleState {
    pub(crate) fn load(generation: Arc<Generation>) -> Result<Self, ReadError> {
        let applied = generation.read_applied_row()?;
        let mut namespaces = NamespaceMap::new();
        let mut shared_changes = SharedChanges::default();
        let mut rows = generation
            .database()
            .raw_iterator_cf(generation.column_family(Family::State));
        rows.seek([keys::NAMESPACES_PREFIX]);
        while let Some((key, value)) = rows.item() {
            if key.first() != Some(&keys::NAMESPACES_PREFIX) {
                break;
            }
            let namespace = shared_changes.complete(&*generation, decode_row(key, value)?)?;
            namespaces.insert(namespace.path.clone(), Arc::new(namespace));
            rows.next();
        }
        rows.status()?;
        drop(rows);
        let cluster = generation
            .get_record(Family::State, keys::CLUSTER_RECORD_KEY)?
            .map(Arc::new);
        Ok(Self {
            indexes: Indexes::load(&generation, &namespaces)?,
            generation,
            namespaces: Namespaces::new(namespaces, applied.last_index()),
            cluster,
            api_keys: Arc::default(),
            newest_expiring: Arc::default(),
            open_requests_changed_at: applied.last_applied.as_ref().map(to_log_position),
            applied,
        })
    }

    pub(crate) fn applied_position(&self) -> Option<LogPosition> {
        self.applied.last_applied.as_ref().map(to_log_position)
    }
}

/// Everything that the state machine, readers and snapshot code share.
pub(crate) struct SharedState {
    visible: ArcSwap<VisibleState>,
    position: watch::Sender<Option<LogPosition>>,
    /// The newest snapshot.
    pub(crate) snapshot: Mutex<Option<SnapshotDir>>,
    /// The files of an interrupted transfer. Cleared once a complete snapshot is stored.
    pub(crate) partial_snapshot: Mutex<Option<PartialSnapshot>>,
    /// Held while a snapshot is built or installed, which may take seconds.
    pub(crate) snapshot_lock: Mutex<()>,
    pub(crate) state_dir: PathBuf,
    pub(crate) snapshots_dir: PathBuf,
    pub(crate) options: Options,
    pub(crate) cache: Cache,
    pub(crate) counters: Arc<Counters>,
    pub(crate) fault: FaultHandle,
    /// Notified as entries are applied, for metrics and traces.
    pub(crate) observer: ObserverSlot,
    _lock: Arc<DataDirLock>,
}

pub(crate) struct StateOpenArgs {
    pub(crate) state_dir: PathBuf,
    pub(crate) snapshots_dir: PathBuf,
    pub(crate) options: Options,
    pub(crate) cache: Cache,
    pub(crate) counters: Arc<Counters>,
    pub(crate) fault: FaultHandle,
    pub(crate) lock: Arc<DataDirLock>,
}

impl SharedState {
    /// Returns `read` unchanged, and raises a storage fault if it failed because of corruption. A node with a corrupt
    /// state must not keep serving alongside healthy nodes.
    pub(crate) fn raise_fault_if_corrupt<T>(&self, read: Result<T, ReadError>) -> Result<T, ReadError> {
        read.inspect_err(|error| {
            if error.is_corruption() {
                self.fault.raise("read the state", &with_causes(error));
            }
        })
    }

    pub(crate) fn new(args: StateOpenArgs, visible: VisibleState, snapshot: Option<SnapshotDir>) -> Arc<Self> {
        let StateOpenArgs {
            state_dir,
            snapshots_dir,
            options,
            cache,
            counters,
            fault,
            lock,
        } = args;
        Arc::new(Self {
            position: watch::Sender::new(visible.applied_position()),
            visible: ArcSwap::from_pointee(visible),
            snapshot: Mutex::new(snapshot),
            partial_snapshot: Mutex::new(None),
            snapshot_lock: Mutex::new(()),
            state_dir,
            snapshots_dir,
            options,
            cache,
            counters,
            fault,
            observer: ObserverSlot::default(),
            _lock: lock,
        })
    }

    pub(crate) fn visible_state(&self) -> Arc<VisibleState> {
        self.visible.load_full()
    }

    /// Makes `state` visible to readers, and notifies the watchers of the applied position.
    pub(crate) fn set_visible_state(&self, state: VisibleState) {
        let position = state.applied_position();
        self.visible.store(Arc::new(state));
        self.position.send_replace(position);
    }

    pub(crate) fn watch_position(&self) -> watch::Receiver<Option<LogPosition>> {
        self.position.subscribe()
    }

    pub(crate) fn open_generation(&self, dir: &Path) -> Result<Generation, GenerationError> {
        Generation::open(dir, &self.options, &self.cache)
    }
}
