//! The open state, shared by the state machine, readers and snapshots.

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

use crate::apply_observer::Observed;
use crate::codec::AppliedRow;
use crate::counters::Counters;
use crate::fault::FaultHandle;
use crate::generation::{Generation, GenerationError, ReadError, decode_row};
use crate::identity::FolderLock;
use crate::keys::{self, Family};
use crate::model::log_position;
use crate::options::Options;
use crate::snapshot_dir::{BrokenOff, SnapshotDir};

/// Every namespace by its path, in memory: each request needs some.
pub type NamespaceMap = BTreeMap<NamespacePath, Arc<ConfigNamespace>>;

/// One state that readers may see: database, namespaces and position that belong together.
pub(crate) struct Published {
    pub(crate) generation: Arc<Generation>,
    pub(crate) namespaces: Arc<NamespaceMap>,
    pub(crate) cluster: Option<Arc<ClusterRecord>>,
    /// Those that callers have shown, by the digest of their text. States share them until one changes a key.
    pub(crate) api_keys: Arc<RwLock<BTreeMap<Digest, Arc<ApiKeyRecord>>>>,
    pub(crate) applied: AppliedRow,
}

impl Published {
    /// What `generation` holds.
    pub(crate) fn load(generation: Arc<Generation>) -> Result<Self, ReadError> {
        let applied = generation.applied()?;
        let mut namespaces = NamespaceMap::new();
        let mut rows = generation.database().raw_iterator_cf(generation.family(Family::State));
        rows.seek([keys::NAMESPACES]);
        while let Some((key, value)) = rows.item() {
            if key.first() != Some(&keys::NAMESPACES) {
                break;
            }
            let namespace: ConfigNamespace = decode_row(key, value)?;
            namespaces.insert(namespace.path.clone(), Arc::new(namespace));
            rows.next();
        }
        rows.status()?;
        drop(rows);
        let cluster = generation.record(Family::State, keys::CLUSTER)?.map(Arc::new);
        Ok(Self {
            generation,
            namespaces: Arc::new(namespaces),
            cluster,
            api_keys: Arc::default(),
            applied,
        })
    }

    /// Position of the last applied entry.
    pub(crate) fn position(&self) -> Option<LogPosition> {
        self.applied.last_applied.as_ref().map(log_position)
    }
}

/// What state machine, readers and snapshot builders share.
pub(crate) struct StateShared {
    published: ArcSwap<Published>,
    position: watch::Sender<Option<LogPosition>>,
    /// The newest snapshot.
    pub(crate) snapshot: Mutex<Option<SnapshotDir>>,
    /// What there is of a snapshot that came in part; none once a whole one is there.
    pub(crate) broken_off: Mutex<Option<BrokenOff>>,
    /// Held while a snapshot is built or installed, which may take seconds.
    pub(crate) making_snapshot: Mutex<()>,
    pub(crate) state_folder: PathBuf,
    pub(crate) snapshots_folder: PathBuf,
    pub(crate) options: Options,
    pub(crate) cache: Cache,
    pub(crate) counters: Arc<Counters>,
    pub(crate) fault: FaultHandle,
    /// Who looks on while entries are applied.
    pub(crate) observed: Observed,
    _lock: Arc<FolderLock>,
}

/// What the state is opened with.
pub(crate) struct StateParts {
    pub(crate) state_folder: PathBuf,
    pub(crate) snapshots_folder: PathBuf,
    pub(crate) options: Options,
    pub(crate) cache: Cache,
    pub(crate) counters: Arc<Counters>,
    pub(crate) fault: FaultHandle,
    pub(crate) lock: Arc<FolderLock>,
}

impl StateShared {
    /// What was read. A node whose state is damaged must not go on beside others whose state is not: whoever sees it raises the fault.
    pub(crate) fn sound<T>(&self, read: Result<T, ReadError>) -> Result<T, ReadError> {
        read.inspect_err(|error| {
            if error.is_damage() {
                self.fault.raise("read the state", &with_causes(error));
            }
        })
    }

    pub(crate) fn new(parts: StateParts, published: Published, snapshot: Option<SnapshotDir>) -> Arc<Self> {
        let StateParts {
            state_folder,
            snapshots_folder,
            options,
            cache,
            counters,
            fault,
            lock,
        } = parts;
        Arc::new(Self {
            position: watch::Sender::new(published.position()),
            published: ArcSwap::from_pointee(published),
            snapshot: Mutex::new(snapshot),
            broken_off: Mutex::new(None),
            making_snapshot: Mutex::new(()),
            state_folder,
            snapshots_folder,
            options,
            cache,
            counters,
            fault,
            observed: Observed::default(),
            _lock: lock,
        })
    }

    /// The state that readers see now.
    pub(crate) fn published(&self) -> Arc<Published> {
        self.published.load_full()
    }

    /// Lets readers see `state`.
    pub(crate) fn publish(&self, state: Published) {
        let position = state.position();
        self.published.store(Arc::new(state));
        self.position.send_replace(position);
    }

    pub(crate) fn watch_position(&self) -> watch::Receiver<Option<LogPosition>> {
        self.position.subscribe()
    }

    /// Opens the generation in `folder`.
    pub(crate) fn open_generation(&self, folder: &Path) -> Result<Generation, GenerationError> {
        Generation::open(folder, &self.options, &self.cache)
    }
}
