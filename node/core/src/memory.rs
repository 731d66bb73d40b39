//! An in-memory implementation of the replicated state, for offline validation, for tests, and as the reference for
//! the on-disk store.

mod snapshot;

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::sync::Arc;

use crate::api_key::ApiKeyRecord;
use crate::audit::{AuditEvent, AuditHead};
use crate::cluster::{ClusterRecord, StampKey};
use crate::comment::Comment;
use crate::digest::Digest;
use crate::entry::{ConfigEntry, Draft, Version, VersionHead};
use crate::idempotency::IdempotencyRecord;
use crate::ids::{ConfigKey, NamespacePath, RequestId, Timestamp};
use crate::namespace::{ConfigNamespace, RoleClock, SchemaReference};
use crate::publish_request::PublishRequest;
use crate::snapshot::{NamespaceMap, descendant_namespaces};
use crate::state::{Change, Occupant, SettingsRecord, StateView, StoredSchema};
use crate::sweep::Row;
use crate::webhook::{Delivery, TargetHealth};

/// The whole state in ordered maps; reading it never fails.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MemoryState {
    cluster: Option<Arc<ClusterRecord>>,
    stamp_keys: BTreeMap<String, StampKey>,
    nonces: BTreeMap<String, RequestId>,
    applied_specs: BTreeMap<(String, String, Digest), RequestId>,
    pub(crate) namespaces: Arc<NamespaceMap>,
    claims: BTreeMap<(String, String), NamespacePath>,
    entries: BTreeMap<NamespacePath, BTreeMap<ConfigKey, ConfigEntry>>,
    versions: BTreeMap<(NamespacePath, ConfigKey, u64), Version>,
    requests: BTreeMap<RequestId, PublishRequest>,
    requests_by_namespace: BTreeMap<NamespacePath, BTreeSet<RequestId>>,
    /// The published requests that have yet to expire.
    expiring_requests: BTreeSet<RequestId>,
    comments: BTreeMap<RequestId, Vec<Comment>>,
    content_revisions: BTreeMap<NamespacePath, u64>,
    drafts: BTreeMap<(NamespacePath, ConfigKey), Draft>,
    schemas: BTreeMap<SchemaReference, StoredSchema>,
    last_schema_revisions: BTreeMap<NamespacePath, u64>,
    api_keys: BTreeMap<String, ApiKeyRecord>,
    deliveries: BTreeMap<String, Delivery>,
    target_health: BTreeMap<(NamespacePath, String), TargetHealth>,
    idempotency: BTreeMap<Digest, IdempotencyRecord>,
    /// An index of the idempotency records by expiry time. The on-disk store has the same index, so both prune the same
    /// records.
    idempotency_expiries: BTreeSet<(Timestamp, Digest)>,
    audit: Vec<AuditEvent>,
    settings_records: BTreeMap<(u64, u32), SettingsRecord>,
}

impl MemoryState {
    pub fn commit(&mut self, changes: Vec<Change>) {
        for change in changes {
            self.apply_change(change);
        }
    }

    fn apply_change(&mut self, change: Change) {
        match change {
            Change::PutCluster(record) => self.cluster = Some(Arc::new(record)),
            Change::PutStampKey(key) => drop(self.stamp_keys.insert(key.key_id.clone(), key)),
            Change::PutNonce { nonce, request_id } => drop(self.nonces.insert(nonce, request_id)),
            Change::PutAppliedSpec {
                kubernetes_namespace,
                name,
                spec_digest,
                request_id,
            } => {
                self.applied_specs
                    .insert((kubernetes_namespace, name, spec_digest), request_id);
            }

            Change::PutNamespace(namespace) => {
                let namespace = Arc::new(*namespace).judged_by(RoleClock::Unset);
                Arc::make_mut(&mut self.namespaces).insert(namespace.path.clone(), namespace);
            }
            Change::PutClaim {
                kubernetes_namespace,
                name,
                path,
            } => {
                self.claims.insert((kubernetes_namespace, name), path);
            }
            Change::DeleteClaim {
                kubernetes_namespace,
                name,
            } => {
                self.claims.remove(&(kubernetes_namespace, name));
            }

            Change::PutEntry(entry) => {
                let own = self.entries.entry(entry.namespace.clone()).or_default();
                own.insert(entry.key.clone(), entry);
            }
            Change::PutVersion(version) => {
                let row_key = (version.namespace.clone(), version.key.clone(), version.number);
                self.versions.insert(row_key, *version);
            }
            Change::PutRequest(request) => self.put_request(*request),
            Change::DeleteNamespace(path) => {
                Arc::make_mut(&mut self.namespaces).remove(&path);
            }
            Change::DeleteVersion { namespace, key, number } => {
                self.versions.remove(&(namespace, key, number));
            }
            Change::PutContentRevision { path, revision } => {
                self.content_revisions.insert(path, revision);
            }

            Change::PutComment(comment) => self.put_comment(*comment),
            Change::PutDraft(draft) => {
                self.drafts.insert((draft.namespace.clone(), draft.key.clone()), *draft);
            }
            Change::DeleteDraft { namespace, key } => {
                self.drafts.remove(&(namespace, key));
            }

            Change::DeleteSchema(reference) => drop(self.schemas.remove(&reference)),
            Change::PutSchema(schema) => {
                let SchemaReference { path, revision } = schema.reference.clone();
                self.last_schema_revisions.insert(path, revision);
                self.schemas.insert(schema.reference.clone(), *schema);
            }

            Change::PutApiKey(key) => {
                self.api_keys.insert(key.name.clone(), *key);
            }

            Change::PutDelivery(delivery) => {
                self.deliveries.insert(delivery.id.clone(), *delivery);
            }
            Change::DeleteDelivery { id } => {
                self.deliveries.remove(&id);
            }
            Change::PutTargetHealth(health) => {
                let row_key = (health.namespace.clone(), health.target.to_string());
                self.target_health.insert(row_key, *health);
            }

            Change::PutIdempotency(record) => {
                self.idempotency_expiries.insert((record.ends_at, record.key));
                self.idempotency.insert(record.key, *record);
            }
            Change::DeleteIdempotency { ends_at, key } => {
                self.idempotency_expiries.remove(&(ends_at, key));
                self.idempotency.remove(&key);
            }

            Change::AppendAudit(event) => self.audit.push(*event),
            Change::ReplaceAudit(event) => {
                if let Some(stored) = self.audit.iter_mut().find(|it| it.id == event.id) {
                    *stored = *event;
                }
            }

            // These rows only serve queries. Apply never reads them, so they are not stored here.
            Change::PutInheritedEvents(_)
            | Change::MarkLifetime { .. }
            | Change::ListInheritedEvent { .. }
            | Change::ListInheritedRun { .. }
            | Change::PutManagedKeys(_)
            | Change::DeleteManagedKeys { .. } => {}

            Change::PutSettingsRecord(record) => {
                self.settings_records.insert((record.index, record.seq), *record);
            }
        }
    }

    fn put_comment(&mut self, comment: Comment) {
        let thread = self.comments.entry(comment.request_id.clone()).or_default();
        match thread.iter_mut().find(|stored| stored.number == comment.number) {
            Some(stored) => *stored = comment,
            None => thread.push(comment),
        }
    }

    fn put_request(&mut self, request: PublishRequest) {
        let own = self.requests_by_namespace.entry(request.namespace.clone()).or_default();
        own.insert(request.id.clone());
        if request.awaits_expiry() {
            self.expiring_requests.insert(request.id.clone());
        } else {
            self.expiring_requests.remove(&request.id);
        }
        self.requests.insert(request.id.clone(), request);
    }

    fn iter_open_requests(&self, namespace: &NamespacePath) -> impl Iterator<Item = &PublishRequest> {
        let ids = self.requests_by_namespace.get(namespace).into_iter().flatten();
        ids.filter_map(|id| self.requests.get(id))
            .filter(|request| !request.state.is_final())
    }

    fn find_entry(&self, namespace: &NamespacePath, key: &ConfigKey) -> Option<&ConfigEntry> {
        self.entries.get(namespace)?.get(key)
    }

    fn own_entries(&self, namespace: &NamespacePath) -> impl Iterator<Item = &ConfigEntry> {
        self.entries.get(namespace).into_iter().flat_map(BTreeMap::values)
    }

    fn live_entries(&self, namespace: &NamespacePath) -> impl Iterator<Item = &ConfigEntry> {
        self.own_entries(namespace).filter(|entry| entry.live.is_some())
    }

    fn live_version(&self, entry: &ConfigEntry) -> Option<&Version> {
        self.versions
            .get(&(entry.namespace.clone(), entry.key.clone(), entry.live?))
    }

    /// All drafts, ordered by namespace and key.
    pub fn drafts(&self) -> impl Iterator<Item = &Draft> {
        self.drafts.values()
    }

    /// Unfinished deliveries, ordered by ID.
    pub fn deliveries(&self) -> impl Iterator<Item = &Delivery> {
        self.deliveries.values()
    }

    /// All audit events, oldest first.
    pub fn audit(&self) -> &[AuditEvent] {
        &self.audit
    }

    pub fn requests(&self) -> impl Iterator<Item = &PublishRequest> {
        self.requests.values()
    }

    /// Every row that a sweep can change, in the order of [`crate::sweep::Table`].
    pub fn rows(&self) -> Vec<Row> {
        fn boxed<'a, T: Clone + 'a>(rows: impl IntoIterator<Item = &'a T>, wrap: fn(Box<T>) -> Row) -> Vec<Row> {
            rows.into_iter().cloned().map(Box::new).map(wrap).collect()
        }
        let tables = [
            boxed(self.versions.values(), Row::Version),
            boxed(self.requests.values(), Row::Request),
            boxed(self.drafts.values(), Row::Draft),
            boxed(self.comments.values().flatten(), Row::Comment),
            boxed(&self.audit, Row::Event),
            boxed(self.idempotency.values(), Row::Idempotency),
            boxed(self.namespaces.values().map(Arc::as_ref), Row::Namespace),
            boxed(self.settings_records.values(), Row::Settings),
        ];
        tables.concat()
    }

    /// All retained versions, ordered by namespace, key and number.
    pub fn versions(&self) -> impl Iterator<Item = &Version> {
        self.versions.values()
    }
}

impl StateView for MemoryState {
    type Error = Infallible;

    fn cluster(&self) -> Result<Option<Arc<ClusterRecord>>, Infallible> {
        Ok(self.cluster.clone())
    }

    fn stamp_key(&self, key_id: &str) -> Result<Option<StampKey>, Infallible> {
        Ok(self.stamp_keys.get(key_id).cloned())
    }

    fn nonce(&self, nonce: &str) -> Result<Option<RequestId>, Infallible> {
        Ok(self.nonces.get(nonce).cloned())
    }

    fn applied_spec(
        &self,
        kubernetes_namespace: &str,
        name: &str,
        spec_digest: Digest,
    ) -> Result<Option<RequestId>, Infallible> {
        let applied = (kubernetes_namespace.to_owned(), name.to_owned(), spec_digest);
        Ok(self.applied_specs.get(&applied).cloned())
    }

    fn namespace(&self, path: &NamespacePath) -> Result<Option<Arc<ConfigNamespace>>, Infallible> {
        Ok(self.namespaces.get(path).cloned())
    }

    fn claimed_path(&self, kubernetes_namespace: &str, name: &str) -> Result<Option<NamespacePath>, Infallible> {
        let claim = (kubernetes_namespace.to_owned(), name.to_owned());
        Ok(self.claims.get(&claim).cloned())
    }

    fn namespaces_below(&self, path: &NamespacePath) -> Result<Vec<Arc<ConfigNamespace>>, Infallible> {
        let below = descendant_namespaces(&self.namespaces, path);
        Ok(below.map(|(_, namespace)| Arc::clone(namespace)).collect())
    }

    fn entry(&self, namespace: &NamespacePath, key: &ConfigKey) -> Result<Option<ConfigEntry>, Infallible> {
        Ok(self.find_entry(namespace, key).cloned())
    }

    fn described_entry(&self, namespace: &NamespacePath, key: &ConfigKey) -> Result<Option<ConfigEntry>, Infallible> {
        Ok(self.entry(namespace, key)?.filter(|entry| !entry.is_plain()))
    }

    fn described_keys(&self, namespace: &NamespacePath) -> Result<Vec<ConfigKey>, Infallible> {
        let own = self.own_entries(namespace);
        Ok(own.filter(|it| !it.is_plain()).map(|it| it.key.clone()).collect())
    }

    fn live_head(&self, namespace: &NamespacePath, key: &ConfigKey) -> Result<Option<VersionHead>, Infallible> {
        let entry = self.find_entry(namespace, key);
        Ok(entry.and_then(|entry| self.live_version(entry)).map(Version::head))
    }

    fn list_keys(&self, namespace: &NamespacePath, limit: usize) -> Result<Vec<ConfigKey>, Infallible> {
        let live = self.live_entries(namespace);
        Ok(live.take(limit).map(|entry| entry.key.clone()).collect())
    }

    fn version(&self, namespace: &NamespacePath, key: &ConfigKey, number: u64) -> Result<Option<Version>, Infallible> {
        Ok(self.versions.get(&(namespace.clone(), key.clone(), number)).cloned())
    }

    fn request(&self, id: &RequestId) -> Result<Option<PublishRequest>, Infallible> {
        Ok(self.requests.get(id).cloned())
    }

    fn open_requests(&self) -> Result<Vec<RequestId>, Infallible> {
        let mut open: Vec<_> = self.requests.values().filter(|it| !it.state.is_final()).collect();
        open.sort_by_key(|request| &request.namespace);
        Ok(open.into_iter().map(|request| request.id.clone()).collect())
    }

    fn expiring_requests(&self) -> Result<Vec<RequestId>, Infallible> {
        Ok(self.expiring_requests.iter().cloned().collect())
    }

    fn open_requests_in(&self, namespace: &NamespacePath) -> Result<Vec<RequestId>, Infallible> {
        Ok(self
            .iter_open_requests(namespace)
            .map(|request| request.id.clone())
            .collect())
    }

    fn occupant(&self, path: &NamespacePath) -> Result<Option<Occupant>, Infallible> {
        let live = self.live_entries(path).next();
        let draft = || self.drafts.keys().find(|(namespace, _)| namespace == path);
        let request = || self.iter_open_requests(path).next();
        Ok(live
            .map(|entry| Occupant::Key(entry.key.clone()))
            .or_else(|| draft().map(|(_, key)| Occupant::Draft(key.clone())))
            .or_else(|| request().map(|request| Occupant::Request(request.id.clone()))))
    }

    fn has_drafts(&self, path: &NamespacePath) -> Result<bool, Infallible> {
        Ok(self.drafts.keys().any(|(namespace, _)| namespace == path))
    }

    fn draft_keys(&self, path: &NamespacePath, limit: usize) -> Result<Vec<ConfigKey>, Infallible> {
        let own = self.drafts.keys().filter(|(namespace, _)| namespace == path);
        Ok(own.take(limit).map(|(_, key)| key.clone()).collect())
    }

    fn has_entries(&self, path: &NamespacePath) -> Result<bool, Infallible> {
        Ok(self.entries.contains_key(path))
    }

    fn content_revision(&self, path: &NamespacePath) -> Result<u64, Infallible> {
        Ok(self.content_revisions.get(path).copied().unwrap_or(0))
    }

    fn was_used_below(&self, path: &NamespacePath) -> Result<bool, Infallible> {
        Ok(self.content_revisions.keys().any(|used| used.is_below(path)))
    }

    fn comments(&self, id: &RequestId) -> Result<Vec<Comment>, Infallible> {
        Ok(self.comments.get(id).cloned().unwrap_or_default())
    }

    fn draft(&self, namespace: &NamespacePath, key: &ConfigKey) -> Result<Option<Draft>, Infallible> {
        Ok(self.drafts.get(&(namespace.clone(), key.clone())).cloned())
    }

    fn schema(&self, reference: &SchemaReference) -> Result<Option<StoredSchema>, Infallible> {
        Ok(self.schemas.get(reference).cloned())
    }

    fn last_schema_revision(&self, path: &NamespacePath) -> Result<u64, Infallible> {
        Ok(self.last_schema_revisions.get(path).copied().unwrap_or(0))
    }

    fn schema_revisions(&self) -> Result<Vec<SchemaReference>, Infallible> {
        Ok(self.schemas.keys().cloned().collect())
    }

    fn api_key(&self, name: &str) -> Result<Option<ApiKeyRecord>, Infallible> {
        Ok(self.api_keys.get(name).cloned())
    }

    fn api_keys_within(&self, path: &NamespacePath) -> Result<Vec<ApiKeyRecord>, Infallible> {
        let is_within = |key: &&ApiKeyRecord| {
            let scope = key.governing_namespace();
            scope == *path || scope.is_below(path)
        };
        Ok(self.api_keys.values().filter(is_within).cloned().collect())
    }

    fn delivery(&self, id: &str) -> Result<Option<Delivery>, Infallible> {
        Ok(self.deliveries.get(id).cloned())
    }

    fn target_health(&self, namespace: &NamespacePath, target: &str) -> Result<Option<TargetHealth>, Infallible> {
        Ok(self.target_health.get(&(namespace.clone(), target.to_owned())).cloned())
    }

    fn idempotency(&self, key: Digest) -> Result<Option<IdempotencyRecord>, Infallible> {
        Ok(self.idempotency.get(&key).cloned())
    }

    fn ended_idempotency(&self, time: Timestamp, limit: usize) -> Result<Vec<(Timestamp, Digest)>, Infallible> {
        let expired = self
            .idempotency_expiries
            .iter()
            .take_while(|(ends_at, _)| *ends_at < time);
        Ok(expired.take(limit).copied().collect())
    }

    fn audit_event(&self, index: u64, seq: u32) -> Result<Option<AuditEvent>, Infallible> {
        let is_at = |it: &&AuditEvent| (it.position.index, it.seq) == (index, seq);
        Ok(self.audit.iter().find(is_at).cloned())
    }

    fn event_settings(&self, index: u64, seq: u32) -> Result<Option<SettingsRecord>, Infallible> {
        Ok(self.settings_records.get(&(index, seq)).cloned())
    }

    fn audit_head(&self) -> Result<AuditHead, Infallible> {
        let empty = AuditHead::default();
        Ok(self.audit.last().map_or(empty, |last| AuditHead {
            count: self.audit.len() as u64,
            hash: last.hash,
            time: last.time,
        }))
    }
}
