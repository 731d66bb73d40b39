//! Turns the state changes from `confman_core::apply` into database rows, and stages them so that later entries of a
//! batch see the changes of earlier ones.
//!
//! Also maintains the secondary indexes and the live-value rows. Nothing is written until `commit`.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::Arc;

use confman_core::api_key::ApiKeyRecord;
use confman_core::audit::{AuditEvent, AuditHead};
use confman_core::cluster::ClusterRecord;
use confman_core::cluster_version::Feature;
use confman_core::entry::{ConfigEntry, Version};
use confman_core::ids::NamespacePath;
use confman_core::inherited::InheritedEvents;
use confman_core::namespace::{ConfigNamespace, RoleClock};
use confman_core::publish_request::{PublishRequest, RequestState};
use confman_core::snapshot::descendant_namespaces;
use confman_core::state::{Change, StateView as _, StoredSchema};

use crate::codec::{self, AppliedRow, AppliedSpec, ClaimedPath, InheritedChanges, LiveRow, NonceUse, Record, Revision};
use crate::crash_point;
use crate::generation::{LARGE_VALUE_BYTES, ReadError, Row, RowChanges, StateRecord, read_row};
use crate::indexes::Indexes;
use crate::keys::{self, Family, RowKey};
use crate::model::to_log_position;
use crate::namespaces::ChangedNamespaces;
use crate::replica_hash::RowHash;
use crate::shared_changes::{SharedChanges, find_queued_change, read_queue};
use crate::state::VisibleState;
use crate::view::rows::{RowSource, View};

/// The visible state with the current batch's changes layered on top.
pub(crate) struct Overlay {
    base: Arc<VisibleState>,
    /// The staged rows. Sorted by key, because RocksDB inserts rows fastest in order.
    rows: RowChanges,
    /// Total memory of all staged writes, including overwritten ones.
    staged_bytes: usize,
    namespaces: ChangedNamespaces,
    inherited_changes: InheritedChanges,
    cluster: Option<Arc<ClusterRecord>>,
    indexes: Indexes,
    changes_api_keys: bool,
    changes_open_requests: bool,
    /// The new head of the audit chain, if an event was appended. Its row is written once, at commit.
    audit_head: Option<AuditHead>,
    /// Hash of the rows written by the current entry.
    row_hash: RowHash,
}

/// Every replica must apply an entry alike, so the readers' clock is taken off the namespaces that apply sees.
fn without_clock(namespace: &Arc<ConfigNamespace>) -> Arc<ConfigNamespace> {
    Arc::clone(namespace).judged_by(RoleClock::Unset)
}

impl RowSource for Overlay {
    fn get_record<R: StateRecord>(&self, family: Family, key: &[u8]) -> Result<Option<R>, ReadError> {
        match self.rows.get(key) {
            Some(row) => read_row(key, row.as_ref()),
            None => self.base.generation.get_cached_record(family, key),
        }
    }

    fn namespace(&self, path: &NamespacePath) -> Option<Arc<ConfigNamespace>> {
        match self.namespaces.get(path) {
            Some(changed) => changed.as_ref().map(without_clock),
            None => self.base.namespaces.map.get(path).map(without_clock),
        }
    }

    fn namespaces_below(&self, path: &NamespacePath) -> Vec<Arc<ConfigNamespace>> {
        let stored = descendant_namespaces(&self.base.namespaces.map, path);
        let mut staged = self
            .namespaces
            .iter()
            .filter(|(changed, _)| changed.is_below(path))
            .peekable();
        if staged.peek().is_none() {
            return stored.map(|(_, namespace)| without_clock(namespace)).collect();
        }
        let mut found: BTreeMap<_, _> = stored.collect();
        for (changed, namespace) in staged {
            match namespace {
                Some(namespace) => found.insert(changed, namespace),
                None => found.remove(changed),
            };
        }
        found.into_values().map(without_clock).collect()
    }

    fn cluster(&self) -> Option<Arc<ClusterRecord>> {
        self.cluster.clone()
    }

    fn indexes(&self) -> &Indexes {
        &self.indexes
    }

    fn audit_head(&self) -> Result<Option<AuditHead>, ReadError> {
        match &self.audit_head {
            Some(head) => Ok(Some(head.clone())),
            None => self.get_record(Family::State, keys::AUDIT_HEAD_KEY),
        }
    }

    fn list_row_keys(&self, family: Family, prefix: &[u8], limit: usize) -> Result<Vec<Vec<u8>>, ReadError> {
        let changed = || {
            let rows = self.rows.range::<[u8], _>((Bound::Included(prefix), Bound::Unbounded));
            rows.take_while(|(key, _)| key.starts_with(prefix))
        };
        let deleted = changed().filter(|(_, row)| row.is_none()).count();
        let base_limit = limit.saturating_add(deleted);
        let base = self
            .base
            .generation
            .list_row_keys_for_apply(family, prefix, base_limit)?;
        let mut found: BTreeSet<Vec<u8>> = base.into_iter().collect();
        for (key, row) in changed() {
            match row {
                Some(_) => found.insert(key.to_vec()),
                None => found.remove(&key[..]),
            };
        }
        Ok(found.into_iter().take(limit).collect())
    }
}

impl View<Overlay> {
    pub(crate) fn with_overlay(base: Arc<VisibleState>) -> Self {
        Self(Overlay {
            cluster: base.cluster.clone(),
            indexes: base.indexes.clone(),
            base,
            rows: RowChanges::new(),
            staged_bytes: 0,
            namespaces: BTreeMap::new(),
            inherited_changes: InheritedChanges::default(),
            changes_api_keys: false,
            changes_open_requests: false,
            audit_head: None,
            row_hash: RowHash::default(),
        })
    }

    pub(super) fn batch_bytes(&self) -> usize {
        self.0.staged_bytes
    }

    /// Stages the changes of one entry, and returns the hash of the rows that they write.
    pub(crate) fn stage(&mut self, mut changes: Vec<Change>) -> Result<RowHash, ReadError> {
        // Stage versions first, because a live row is built from its version.
        changes.sort_by_key(|change| !matches!(change, Change::PutVersion(_)));
        let mut shared = SharedChanges::default();
        for change in changes {
            self.stage_change(change, &mut shared)?;
        }
        for (index, change) in shared.into_rows() {
            match change {
                Some(change) => self.put(keys::shared_change_key(index), &change),
                None => self.delete_row(keys::shared_change_key(index)),
            }
        }
        Ok(std::mem::take(&mut self.0.row_hash))
    }

    fn stage_change(&mut self, change: Change, shared: &mut SharedChanges) -> Result<(), ReadError> {
        match change {
            Change::PutCluster(cluster) => {
                self.put(keys::CLUSTER_RECORD_KEY.into(), &cluster);
                self.0.cluster = Some(Arc::new(cluster));
            }
            Change::PutStampKey(key) => self.put(keys::stamp_key_row_key(&key.key_id), &key),
            Change::PutNonce { nonce, request_id } => {
                self.put(keys::nonce_key(&nonce), &NonceUse { request_id });
            }
            Change::PutAppliedSpec {
                kubernetes_namespace,
                name,
                spec_digest,
                request_id,
            } => self.put(
                keys::applied_spec_key(&kubernetes_namespace, &name, spec_digest),
                &AppliedSpec { request_id },
            ),

            Change::PutNamespace(namespace) => return self.put_namespace(*namespace, shared),
            Change::DeleteNamespace(path) => return self.delete_namespace(path, shared),
            Change::PutClaim {
                kubernetes_namespace,
                name,
                path,
            } => self.put(keys::claim_key(&kubernetes_namespace, &name), &ClaimedPath { path }),
            Change::DeleteClaim {
                kubernetes_namespace,
                name,
            } => self.delete_row(keys::claim_key(&kubernetes_namespace, &name)),

            Change::PutEntry(entry) => return self.put_entry(&entry),
            Change::PutVersion(version) => {
                let key = keys::version_key(&version.namespace, &version.key, version.number);
                self.stage_row(key, Some(Row::from_version(&version)));
            }
            Change::PutRequest(request) => return self.put_request(request),

            Change::AppendAudit(event) => return self.append_audit(&event),
            Change::ReplaceAudit(event) => self.put(keys::audit_event_key(event.position.index, event.seq), &*event),
            Change::PutSettingsRecord(it) => self.put(keys::settings_record_key(it.index, it.seq), &*it),
            Change::PutInheritedEvents(record) => self.put_inherited_events(&record),
            Change::MarkLifetime {
                path,
                index,
                is_created,
            } => self.put_index_row(keys::lifetime_key(&path, index, is_created)),
            Change::ListInheritedEvent { namespace, index, seq } => {
                self.put_index_row(keys::audit_subtree_index_key(&namespace, index, seq));
            }
            Change::ListInheritedRun {
                namespace,
                index,
                first,
                last,
            } => {
                let row = Row::from_bytes(last.to_be_bytes().to_vec());
                self.stage_row(keys::audit_subtree_index_key(&namespace, index, first), Some(row));
            }

            Change::DeleteVersion { namespace, key, number } => {
                self.delete_row(keys::version_key(&namespace, &key, number));
            }
            Change::PutContentRevision { path, revision } => {
                self.put(keys::content_revision_key(&path), &Revision(revision));
            }

            Change::PutComment(comment) => self.put(keys::comment_key(&comment.request_id, comment.number), &*comment),
            Change::PutDraft(draft) => self.put(keys::draft_key(&draft.namespace, &draft.key), &*draft),
            Change::DeleteDraft { namespace, key } => self.delete_row(keys::draft_key(&namespace, &key)),

            Change::DeleteSchema(reference) => {
                let old = self.schema(&reference)?;
                self.0.indexes.update_schema(old.as_ref(), None);
                self.delete_row(keys::schema_key(&reference));
            }
            Change::PutSchema(schema) => return self.put_schema(&schema),
            Change::PutApiKey(key) => return self.put_api_key(&key),

            Change::PutDelivery(delivery) => self.put(keys::delivery_key(&delivery.id), &*delivery),
            Change::DeleteDelivery { id } => self.delete_row(keys::delivery_key(&id)),
            Change::PutTargetHealth(health) => {
                let key = keys::target_health_key(&health.namespace, health.target.as_str());
                self.put(key, &*health);
            }

            Change::PutManagedKeys(record) => {
                self.put(keys::managed_keys_key(&record.namespace, &record.set), &*record);
            }
            Change::DeleteManagedKeys { namespace, set } => self.delete_row(keys::managed_keys_key(&namespace, &set)),

            Change::PutIdempotency(record) => {
                self.put_index_row(keys::idempotency_expiry_index_key(record.ends_at, record.key));
                self.put(keys::idempotency_record_key(record.key), &*record);
            }
            Change::DeleteIdempotency { ends_at, key } => {
                self.delete_row(keys::idempotency_expiry_index_key(ends_at, key));
                self.delete_row(keys::idempotency_record_key(key));
            }
        }

        Ok(())
    }

    fn put_namespace(&mut self, mut new: ConfigNamespace, shared: &mut SharedChanges) -> Result<(), ReadError> {
        let old = self.0.namespace(&new.path);
        let is_queued = match &old {
            Some(old) => self.extend_ledger_queue(old, &mut new, shared)?,
            None => false,
        };
        if !is_queued {
            self.delete_ledger_queue(old.as_deref(), shared)?;
            let row = Row::from_namespace(self.0.inherited_changes.encode(&new));
            self.stage_row(keys::namespace_key(&new.path), Some(row));
        }
        self.0.indexes.update_namespace(old.as_deref(), Some(&new));
        self.0.namespaces.insert(new.path.clone(), Some(Arc::new(new)));
        Ok(())
    }

    fn delete_namespace(&mut self, path: NamespacePath, shared: &mut SharedChanges) -> Result<(), ReadError> {
        let old = self.0.namespace(&path);
        self.delete_ledger_queue(old.as_deref(), shared)?;
        self.delete_row(keys::namespace_key(&path));
        self.0.indexes.update_namespace(old.as_deref(), None);
        self.0.namespaces.insert(path, None);
        Ok(())
    }

    /// Stages `new` as a longer queue, if a shared change is all that it adds to `old`. Returns whether it is.
    fn extend_ledger_queue(
        &mut self,
        old: &ConfigNamespace,
        new: &mut ConfigNamespace,
        shared: &mut SharedChanges,
    ) -> Result<bool, ReadError> {
        let cluster = self.0.cluster.as_ref();
        if !cluster.is_some_and(|cluster| cluster.has(Feature::InheritedAtSource)) {
            return Ok(false);
        }
        let Some(change) = find_queued_change(old, new) else {
            return Ok(false);
        };
        let index = change.index;
        if !shared.share(&*self, change)? {
            return Ok(false);
        }
        let mut queue = read_queue(&*self, old)?;
        queue.0.push(index);
        self.put(keys::ledger_queue_key(&old.path), &queue);
        Ok(true)
    }

    fn delete_ledger_queue(
        &mut self,
        owner: Option<&ConfigNamespace>,
        shared: &mut SharedChanges,
    ) -> Result<(), ReadError> {
        let Some(owner) = owner else { return Ok(()) };
        let queue = read_queue(&*self, owner)?;
        if !queue.0.is_empty() {
            shared.release(&*self, &queue)?;
            self.delete_row(keys::ledger_queue_key(&owner.path));
        }
        Ok(())
    }

    fn put_schema(&mut self, schema: &StoredSchema) -> Result<(), ReadError> {
        let reference = &schema.reference;
        let old = self.schema(reference)?;
        self.0.indexes.update_schema(old.as_ref(), Some(schema));
        let latest = keys::latest_schema_revision_key(&reference.path);
        self.put(latest, &Revision(reference.revision));
        self.put(keys::schema_key(reference), schema);
        Ok(())
    }

    fn put_api_key(&mut self, key: &ApiKeyRecord) -> Result<(), ReadError> {
        let old = self.api_key(&key.name)?;
        self.0.indexes.update_api_key(old.as_ref(), key);
        self.0.changes_api_keys = true;
        self.put_index_row(keys::api_key_hash_index_key(key.hash, &key.name));
        self.put(keys::api_key_row_key(&key.name), key);
        Ok(())
    }

    /// Stages a key's live row, and its `ConfigEntry` row unless that row would hold nothing but the live version
    /// number.
    fn put_entry(&mut self, entry: &ConfigEntry) -> Result<(), ReadError> {
        let ConfigEntry {
            namespace, key, live, ..
        } = entry;
        let entry_key = keys::entry_key(namespace, key);
        if !entry.is_plain() {
            self.put(entry_key, entry);
        } else if self.0.get_record::<ConfigEntry>(Family::State, &entry_key)?.is_some() {
            self.delete_row(entry_key);
        }
        let live_key = keys::live_value_key(namespace, key);
        let Some(number) = live else {
            self.delete_row(live_key);
            return Ok(());
        };
        self.0.indexes.key_names.insert(namespace, key);
        let written = self.0.rows.get(&keys::version_key(namespace, key, *number));
        let written = written.and_then(Option::as_ref);
        if let Some(version) = written.filter(|row| row.bytes().len() < LARGE_VALUE_BYTES) {
            let row = version.to_inline_live_row();
            self.stage_row(live_key, Some(row));
        } else if let Some(version) = self.version(namespace, key, *number)? {
            self.put(live_key, &to_live_row(version));
        }
        Ok(())
    }

    /// Stages a request and updates the indexes that list it.
    fn put_request(&mut self, request: Box<PublishRequest>) -> Result<(), ReadError> {
        let before = self.shared_request(&request.id)?;
        let previous_state = before.as_ref().map(|before| before.state);
        if let Some(state) = previous_state.filter(|state| *state != request.state) {
            self.delete_row(keys::request_state_index_key(state, &request.id));
        }
        self.put_index_row(keys::request_state_index_key(request.state, &request.id));
        self.index_request_in_subtrees(previous_state, &request);
        if request.awaits_expiry() {
            self.put_index_row(keys::expiring_request_index_key(&request.id));
        } else if before.as_deref().is_some_and(PublishRequest::awaits_expiry) {
            self.delete_row(keys::expiring_request_index_key(&request.id));
        }
        self.0.indexes.update_request(before.as_deref(), &request);
        let open = keys::open_request_index_key(&request.namespace, &request.id);
        if request.state.is_final() {
            self.delete_row(open);
        } else {
            self.put_index_row(open);
        }
        self.stage_row(keys::request_key(&request.id), Some(Row::from_request(request)));
        Ok(())
    }

    /// Indexes the request under its namespace and each ancestor, and in the open-request index while it is open.
    fn index_request_in_subtrees(&mut self, before: Option<RequestState>, request: &PublishRequest) {
        let (was_open, is_open) = (before.is_some_and(|state| !state.is_final()), !request.state.is_final());
        self.0.changes_open_requests |= was_open != is_open;
        if before.is_some() && was_open == is_open {
            return;
        }
        let submitted = request.steps.first().map_or(0, |step| step.position.index);
        for path in std::iter::once(request.namespace.clone()).chain(request.namespace.ancestors()) {
            if before.is_none() {
                let listed = keys::request_subtree_index_key(&path, false, (submitted, &request.id));
                self.put_index_row(listed);
            }
            let open = keys::request_subtree_index_key(&path, true, (submitted, &request.id));
            if is_open {
                self.put_index_row(open);
            } else if was_open {
                self.delete_row(open);
            }
        }
    }

    fn append_audit(&mut self, event: &AuditEvent) -> Result<(), ReadError> {
        let (index, seq) = (event.position.index, event.seq);
        let head = self.audit_head()?;
        self.put(keys::audit_event_key(index, seq), event);
        let namespace = &event.resource.namespace;
        let subtrees = namespace.self_and_ancestors();
        for path in subtrees.filter(|path| !path.is_root()) {
            self.put_index_row(keys::audit_subtree_index_key(&path, index, seq));
        }
        if event.change.as_ref().is_some_and(|change| change.undoes.is_some()) {
            self.put_index_row(keys::undo_beneath_index_key(index, seq));
        }
        self.0.audit_head = Some(AuditHead {
            count: head.count + 1,
            hash: event.hash,
            time: event.time,
        });
        Ok(())
    }

    fn put_inherited_events(&mut self, record: &InheritedEvents) {
        for (subtree, runs) in &record.subtrees {
            let key = keys::inherited_events_key(subtree, record.index, record.number);
            self.stage_row(key, Some(Row::from_bytes(codec::event_runs::encode(runs))));
        }
    }

    fn put<R: Record>(&mut self, key: RowKey, record: &R) {
        self.stage_row(key, Some(Row::from_bytes(codec::encode(record))));
    }

    /// Stages a secondary-index row, which has a key and an empty value.
    fn put_index_row(&mut self, key: RowKey) {
        self.stage_row(key, Some(Row::from_bytes(Vec::new())));
    }

    fn delete_row(&mut self, key: RowKey) {
        self.stage_row(key, None);
    }

    fn stage_row(&mut self, key: RowKey, row: Option<Row>) {
        self.0.row_hash.add_row(&key, row.as_ref().map(Row::bytes));
        self.0.staged_bytes += key.len() + row.as_ref().map_or(0, Row::memory_bytes);
        self.0.rows.insert(key, row);
    }

    /// Writes the staged rows and `applied` atomically, and returns the new state for readers.
    pub(crate) fn commit(mut self, applied: AppliedRow) -> Result<VisibleState, rocksdb::Error> {
        if let Some(head) = self.0.audit_head.take() {
            self.put(keys::AUDIT_HEAD_KEY.into(), &head);
        }
        self.put(keys::APPLIED_ROW_KEY.into(), &applied);
        let Overlay {
            base,
            namespaces,
            cluster,
            rows,
            indexes,
            changes_api_keys,
            changes_open_requests,
            ..
        } = self.0;
        base.newest_expiring.store(Arc::new(indexes.expiring_requests.clone()));
        crash_point::reach("apply-before-write");
        base.generation.write_rows(rows)?;
        crash_point::reach("apply-after-write");
        Ok(VisibleState {
            generation: Arc::clone(&base.generation),
            namespaces: base.namespaces.after(namespaces, applied.last_index()),
            cluster,
            indexes,
            newest_expiring: Arc::clone(&base.newest_expiring),
            api_keys: if changes_api_keys {
                Arc::default()
            } else {
                Arc::clone(&base.api_keys)
            },
            open_requests_changed_at: if changes_open_requests {
                applied.last_applied.as_ref().map(to_log_position)
            } else {
                base.open_requests_changed_at
            },
            applied,
        })
    }
}

/// Builds the live row for `version`: the whole version if its value is small, otherwise only the version number.
fn to_live_row(version: Version) -> LiveRow {
    let bytes = version.value.as_ref().map_or(0, |value| value.canonical_bytes().len());
    if bytes < LARGE_VALUE_BYTES {
        LiveRow::Inline(Box::new(version))
    } else {
        LiveRow::Stored(version.number)
    }
}
