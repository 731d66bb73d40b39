//! Read access to the state: live values, versions, requests, namespaces and the audit log. Never waits for a writer.
//!
//! `StateReader` serves single lookups directly. `StateReader::read` gives a consistent view for lists and for reads
//! that span several rows.
//!
//! A view has two sources: rows from a RocksDB snapshot, and the in-memory `VisibleState` with the namespaces and
//! indexes. The snapshot is taken later, so the rows can be newer. `stored_rollout` and `find_expiring` allow for that.
//!
//! A view can show some keys in an earlier state; see [`SnapshotView::with_earlier_values`].

mod audit;
#[cfg(test)]
mod damage_tests;
mod effective;
mod indexed;
mod inherited;
#[cfg(test)]
mod inherited_tests;
mod listing;
mod requests;
pub(crate) mod rows;
mod search;
mod tables;
#[cfg(test)]
mod tests;
mod validation;

use std::cell::{OnceCell, RefCell};
use std::sync::Arc;

use confman_core::api_key::ApiKeyRecord;
use confman_core::cluster::{ClusterRecord, FIRST_VERSION};
use confman_core::digest::Digest;
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, LogPosition, NamespacePath, RequestId};
use confman_core::log_time::TimeResets;
use confman_core::namespace::ConfigNamespace;
use confman_core::publish_request::PublishRequest;
use confman_core::rollout::{EarlierValues, Rollout};
use confman_core::snapshot::descendant_namespaces;
use confman_core::state::StateView as _;
use rocksdb::{DB, ReadOptions, SnapshotWithThreadMode};
use tokio::sync::watch;

pub use self::audit::FilterAction;
pub use self::listing::{AuditPosition, AuditRange, LiveRange, Page, PageBudget, ScanOrder};
pub use self::requests::{RequestRange, RequestSources};
use self::rows::{RowSource, View};
use crate::codec::AppliedRow;
use crate::generation::{Generation, ReadError, StateRecord, decode_row};
use crate::indexes::{ExpiringRequests, Indexes};
use crate::keys::{self, Family};
use crate::model::NodeId;
use crate::shared_changes::SharedChanges;
use crate::state::{NamespaceMap, SharedState, VisibleState};

const MAX_CACHED_API_KEYS: usize = 10_000;

/// Reads the replicated state. Cheap to clone.
#[derive(Clone)]
pub struct StateReader {
    shared: Arc<SharedState>,
}

/// Reads rows from one RocksDB snapshot, so that they are consistent across column families.
pub struct SnapshotRows<'r> {
    shared: &'r SharedState,
    state: &'r VisibleState,
    /// Taken lazily on the first row read, because some readers need only the in-memory namespaces.
    snapshot: OnceCell<SnapshotWithThreadMode<'r, DB>>,
    earlier: RefCell<Option<Arc<EarlierValues>>>,
    /// See [`VisibleState::newest_expiring`]. Taken right after the snapshot.
    newest_expiring: OnceCell<Arc<ExpiringRequests>>,
}

/// A consistent view of the whole state. Implements `StateView`, and also lists rows in pages.
pub type SnapshotView<'r> = View<SnapshotRows<'r>>;

/// Reads the latest rows without a snapshot, so two lookups may see different states.
struct LatestRows<'r> {
    shared: &'r SharedState,
    state: Arc<VisibleState>,
}

impl RowSource for LatestRows<'_> {
    fn get_record<R: StateRecord>(&self, family: Family, key: &[u8]) -> Result<Option<R>, ReadError> {
        let generation = &self.state.generation;
        let sequence = generation.database().latest_sequence_number();
        let cached = generation.get_cached_record_at(family, key, sequence);
        let record = cached.unwrap_or_else(|| generation.get_record(family, key));
        self.shared.raise_fault_if_corrupt(record)
    }

    fn namespace(&self, path: &NamespacePath) -> Option<Arc<ConfigNamespace>> {
        self.state.namespaces.map.get(path).cloned()
    }

    fn namespaces_below(&self, path: &NamespacePath) -> Vec<Arc<ConfigNamespace>> {
        descendant_namespaces(&self.state.namespaces.map, path)
            .map(|(_, found)| Arc::clone(found))
            .collect()
    }

    fn cluster(&self) -> Option<Arc<ClusterRecord>> {
        self.state.cluster.clone()
    }

    fn indexes(&self) -> &Indexes {
        &self.state.indexes
    }

    fn list_row_keys(&self, family: Family, prefix: &[u8], limit: usize) -> Result<Vec<Vec<u8>>, ReadError> {
        let generation = &self.state.generation;
        self.shared
            .raise_fault_if_corrupt(generation.list_row_keys(family, prefix, limit, ReadOptions::default()))
    }
}

impl RowSource for SnapshotRows<'_> {
    fn get_record<R: StateRecord>(&self, family: Family, key: &[u8]) -> Result<Option<R>, ReadError> {
        let sequence = self.snapshot().sequence_number();
        if let Some(cached) = self.generation().get_cached_record_at(family, key, sequence) {
            return self.shared.raise_fault_if_corrupt(cached);
        }
        let family = self.state.generation.column_family(family);
        let row = self.snapshot().get_pinned_cf(family, key).map_err(ReadError::from);
        let record = row.and_then(|row| row.map(|bytes| decode_row(key, &bytes)).transpose());
        self.shared.raise_fault_if_corrupt(record)
    }

    fn namespace(&self, path: &NamespacePath) -> Option<Arc<ConfigNamespace>> {
        self.state.namespaces.map.get(path).cloned()
    }

    fn namespaces_below(&self, path: &NamespacePath) -> Vec<Arc<ConfigNamespace>> {
        descendant_namespaces(&self.state.namespaces.map, path)
            .map(|(_, found)| Arc::clone(found))
            .collect()
    }

    fn cluster(&self) -> Option<Arc<ClusterRecord>> {
        self.state.cluster.clone()
    }

    fn indexes(&self) -> &Indexes {
        &self.state.indexes
    }

    fn list_row_keys(&self, family: Family, prefix: &[u8], limit: usize) -> Result<Vec<Vec<u8>>, ReadError> {
        self.shared.raise_fault_if_corrupt(
            self.generation()
                .list_row_keys(family, prefix, limit, self.read_options()),
        )
    }

    fn earlier_values(&self) -> Option<Arc<EarlierValues>> {
        self.earlier.borrow().clone()
    }

    fn raise_fault_if_corrupt<T>(&self, read: Result<T, ReadError>) -> Result<T, ReadError> {
        self.shared.raise_fault_if_corrupt(read)
    }
}

impl<'r> SnapshotRows<'r> {
    fn generation(&self) -> &'r Generation {
        &self.state.generation
    }

    fn snapshot(&self) -> &SnapshotWithThreadMode<'r, DB> {
        let snapshot = self.snapshot.get_or_init(|| self.generation().database().snapshot());
        self.newest_expiring
            .get_or_init(|| self.state.newest_expiring.load_full());
        snapshot
    }

    /// Returns, in order, the IDs that `find` selects among the requests that may await their expiry in these rows.
    fn find_expiring(&self, find: impl Fn(&ExpiringRequests) -> Vec<RequestId>) -> Vec<RequestId> {
        self.snapshot();
        let mut ids = find(&self.state.indexes.expiring_requests);
        ids.extend(self.newest_expiring.get().into_iter().flat_map(|newest| find(newest)));
        ids.sort();
        ids.dedup();
        ids
    }

    fn read_options(&self) -> ReadOptions {
        let mut options = ReadOptions::default();
        options.set_snapshot(self.snapshot());
        options
    }
}

impl SnapshotView<'_> {
    pub fn namespaces(&self) -> &Arc<NamespaceMap> {
        &self.0.state.namespaces.map
    }

    pub fn time_resets(&self) -> TimeResets {
        let cluster = self.0.cluster();
        cluster.map_or_default(|it| it.time_resets.clone())
    }

    /// Runs `read` with the keys in `earlier` shown in their earlier state: in entries, live versions, lists of keys
    /// and effective views.
    pub fn with_earlier_values<T>(&self, earlier: Option<EarlierValues>, read: impl FnOnce() -> T) -> T {
        let outer = self.0.earlier.replace(earlier.map(Arc::new));
        let result = read();
        self.0.earlier.replace(outer);
        result
    }

    /// Returns the rollout of `path` that belongs to this view's rows. Those may be newer than [`Self::namespaces`],
    /// whose rollout would then not hold back the newest change.
    pub fn stored_rollout(&self, path: &NamespacePath) -> Result<Option<Arc<Rollout>>, ReadError> {
        let applied: Option<AppliedRow> = self.0.get_record(Family::State, keys::APPLIED_ROW_KEY)?;
        if applied.is_some_and(|it| it.last_applied == self.0.state.applied.last_applied) {
            return Ok(self.0.namespace(path).and_then(|found| found.rollout.clone()));
        }
        let stored: Option<ConfigNamespace> = self.0.get_record(Family::State, &keys::namespace_key(path))?;
        let Some(stored) = stored else { return Ok(None) };
        let complete = SharedChanges::default().complete(self, stored);
        Ok(self.0.raise_fault_if_corrupt(complete)?.rollout)
    }

    /// Returns the position of the last entry that this view is guaranteed to contain. It may contain later ones.
    pub fn applied_position(&self) -> Option<LogPosition> {
        self.0.state.applied_position()
    }
}

impl StateReader {
    pub(crate) fn new(shared: Arc<SharedState>) -> Self {
        Self { shared }
    }

    /// Returns the position of the last applied entry that is visible to reads.
    pub fn applied_position(&self) -> Option<LogPosition> {
        self.shared.visible_state().applied_position()
    }

    /// Returns false only if no request was opened or closed after `position`. Reads no rows.
    pub fn open_requests_changed_since(&self, position: Option<LogPosition>) -> bool {
        self.shared.visible_state().open_requests_changed_at > position
    }

    pub fn watch_applied_position(&self) -> watch::Receiver<Option<LogPosition>> {
        self.shared.watch_position()
    }

    /// Runs `read` on a consistent view of the state. Does not wait for writers.
    pub fn read<T>(&self, read: impl FnOnce(&SnapshotView<'_>) -> T) -> T {
        let state = self.shared.visible_state();
        let rows = SnapshotRows {
            shared: &self.shared,
            snapshot: OnceCell::new(),
            earlier: RefCell::default(),
            newest_expiring: OnceCell::new(),
            state: &state,
        };
        read(&View(rows))
    }

    fn latest_view(&self) -> View<LatestRows<'_>> {
        View(LatestRows {
            shared: &self.shared,
            state: self.shared.visible_state(),
        })
    }

    /// Returns a key's live version, from the cache if possible. A miss costs one database lookup, or two for a large
    /// value.
    pub fn get_live_version(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
    ) -> Result<Option<Arc<Version>>, ReadError> {
        let view = self.latest_view();
        let cache = view.0.state.generation.live_values();
        let row = keys::live_value_key(namespace, key);
        let epoch = match cache.get(&row) {
            Ok(version) => return Ok(Some(version)),
            Err(epoch) => epoch,
        };
        let live = match view.get_live_version(namespace, key) {
            // Retention may have deleted the version between the two lookups. Only a snapshot tells that from damage.
            Err(ReadError::Missing { .. }) => {
                let live = self.read(|snapshot| snapshot.get_live_version(namespace, key))?;
                return Ok(live.map(Arc::new));
            }
            live => live?.map(Arc::new),
        };
        if let Some(version) = &live {
            cache.insert(row.into(), version, epoch);
        }
        Ok(live)
    }

    pub fn get_version(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        number: u64,
    ) -> Result<Option<Version>, ReadError> {
        self.latest_view().version(namespace, key, number)
    }

    /// Like [`Self::get_version`], through the cache of live values. For a version that a rollout serves in their place.
    pub fn get_cached_version(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        number: u64,
    ) -> Result<Option<Arc<Version>>, ReadError> {
        let view = self.latest_view();
        let cache = view.0.state.generation.live_values();
        let row = keys::version_key(namespace, key, number);
        let epoch = match cache.get(&row) {
            Ok(version) => return Ok(Some(version)),
            Err(epoch) => epoch,
        };
        let found = view.version(namespace, key, number)?.map(Arc::new);
        if let Some(version) = &found {
            cache.insert(row.into(), version, epoch);
        }
        Ok(found)
    }

    pub fn get_request(&self, id: &RequestId) -> Result<Option<PublishRequest>, ReadError> {
        self.latest_view().request(id)
    }

    /// Like [`Self::get_request`], without copying a cached request.
    pub fn get_shared_request(&self, id: &RequestId) -> Result<Option<Arc<PublishRequest>>, ReadError> {
        self.latest_view().shared_request(id)
    }

    /// Returns the API key whose token has the digest `hash`, even if it is expired or revoked. Found keys are cached.
    pub fn api_key_by_hash(&self, hash: Digest) -> Result<Option<Arc<ApiKeyRecord>>, ReadError> {
        let view = self.latest_view();
        let cache = &view.0.state.api_keys;
        if let Some(key) = cache.read().get(&hash) {
            return Ok(Some(Arc::clone(key)));
        }
        let found = view.api_key_by_hash(hash)?.map(Arc::new);
        if let Some(key) = &found {
            let mut cache = cache.write();
            if cache.len() >= MAX_CACHED_API_KEYS {
                cache.pop_first();
            }
            cache.insert(hash, Arc::clone(key));
        }
        Ok(found)
    }

    /// Returns the cluster record, or `None` before bootstrap. The `Arc` stays the same until the record changes.
    pub fn cluster(&self) -> Option<Arc<ClusterRecord>> {
        self.shared.visible_state().cluster.clone()
    }

    /// Returns the current cluster version. Commands and formats of later versions must not be written yet.
    pub fn cluster_version(&self) -> u16 {
        self.cluster().map_or(FIRST_VERSION, |cluster| cluster.version)
    }

    /// Returns true if the applied state lists node `id` as a member. The log may be ahead of it.
    pub fn has_member(&self, id: NodeId) -> bool {
        let membership = &self.shared.visible_state().applied.membership;
        membership.membership().get_node(&id).is_some()
    }

    /// Returns true if node `id` was removed from the cluster. A removed node may never rejoin.
    pub fn was_removed(&self, id: NodeId) -> bool {
        self.shared.visible_state().applied.removed.contains(&id)
    }

    /// Returns the durable log index of member `id` as of the last replica comparison, or 0 if none was recorded.
    pub fn durable_index_of(&self, id: NodeId) -> u64 {
        self.shared.visible_state().applied.kept.get(&id).copied().unwrap_or(0)
    }

    /// Returns all config namespaces, from memory.
    pub fn namespaces(&self) -> Arc<NamespaceMap> {
        Arc::clone(&self.shared.visible_state().namespaces.map)
    }

    /// Returns the config namespace at `path`, from memory.
    pub fn namespace(&self, path: &NamespacePath) -> Option<Arc<ConfigNamespace>> {
        self.shared.visible_state().namespaces.map.get(path).cloned()
    }
}
