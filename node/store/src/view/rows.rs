//! Implements `confman_core`'s `StateView` over any source of rows: a database snapshot, the latest rows, or a staged
//! batch.
//!
//! A config key has up to three kinds of rows. The history has one for each *version*. The *live row* exists while the
//! key has a value, and holds a copy of the live version (`Inline`), or only its number if it is large (`Stored`). The
//! *entry* holds the rest, such as metadata or the fact of a deletion. A *plain* entry would say no more than the live
//! row, and is not stored. A *described* entry is any other.
//!
//! `live_keys` and `has_key_with_prefix` ignore [`EarlierValues`], while `list_keys` applies them.

use std::sync::Arc;

use confman_core::api_key::ApiKeyRecord;
use confman_core::audit::{AuditEvent, AuditHead};
use confman_core::cluster::{ClusterRecord, StampKey};
use confman_core::comment::Comment;
use confman_core::digest::Digest;
use confman_core::entry::{ConfigEntry, Draft, Version, VersionHead};
use confman_core::idempotency::IdempotencyRecord;
use confman_core::ids::{ConfigKey, NamespacePath, RequestId, Timestamp};
use confman_core::namespace::{ConfigNamespace, SchemaReference};
use confman_core::publish_request::PublishRequest;
use confman_core::rollout::EarlierValues;
use confman_core::state::{KeyHolders, Occupant, SchemaUser, SettingsRecord, StateView, StoredSchema};
use confman_core::webhook::{Delivery, TargetHealth};

use crate::codec::{AppliedSpec, ClaimedPath, LiveRow, LiveRowHead, NonceUse, PermanentLiveVersion, Revision};
use crate::generation::{ReadError, StateRecord};
use crate::indexes::Indexes;
use crate::keys::{self, Family};
use crate::shared_changes::StateRows;

/// A source of database rows and in-memory namespaces for a [`View`].
pub trait RowSource {
    fn get_record<R: StateRecord>(&self, family: Family, key: &[u8]) -> Result<Option<R>, ReadError>;
    fn namespace(&self, path: &NamespacePath) -> Option<Arc<ConfigNamespace>>;
    /// Namespaces strictly below `path`, in path order.
    fn namespaces_below(&self, path: &NamespacePath) -> Vec<Arc<ConfigNamespace>>;
    fn cluster(&self) -> Option<Arc<ClusterRecord>>;
    fn indexes(&self) -> &Indexes;
    /// The keys to show in an earlier state; see [`super::SnapshotView::with_earlier_values`].
    fn earlier_values(&self) -> Option<Arc<EarlierValues>> {
        None
    }
    /// Returns the head of the audit chain, or `None` before the first event.
    fn audit_head(&self) -> Result<Option<AuditHead>, ReadError> {
        self.get_record(Family::State, keys::AUDIT_HEAD_KEY)
    }
    /// Returns the first `limit` row keys that start with `prefix`.
    fn list_row_keys(&self, family: Family, prefix: &[u8], limit: usize) -> Result<Vec<Vec<u8>>, ReadError>;
    /// Returns `read`, which interprets rows of this source, unchanged. Only a snapshot raises a storage fault here:
    /// the latest rows may disagree because of a concurrent write, and the state machine raises its own faults.
    fn raise_fault_if_corrupt<T>(&self, read: Result<T, ReadError>) -> Result<T, ReadError> {
        read
    }
}

/// Parses the config key from the key of a live row, or of an entry row, whose prefix has the same length.
pub(super) fn config_key_from_row(namespace: &NamespacePath, row_key: &[u8]) -> Result<ConfigKey, ReadError> {
    let prefix = keys::live_values_prefix(namespace, "").len();
    let text = row_key.get(prefix..).and_then(|key| std::str::from_utf8(key).ok());
    text.and_then(|text| ConfigKey::parse(text).ok())
        .ok_or(ReadError::Missing {
            prefix: keys::LIVE_VALUES_PREFIX,
        })
}

/// Typed access to the replicated state, on top of the row source `R`.
pub struct View<R>(pub(crate) R);

impl<S: RowSource> StateRows for View<S> {
    fn find_record<R: StateRecord>(&self, key: &[u8]) -> Result<Option<R>, ReadError> {
        self.0.get_record(Family::State, key)
    }
}

impl<R: RowSource> View<R> {
    /// Returns a key's live version, or `None` if the key is deleted or never existed. Costs one lookup, or two for a
    /// large value.
    pub fn get_live_version(&self, namespace: &NamespacePath, key: &ConfigKey) -> Result<Option<Version>, ReadError> {
        match self
            .0
            .earlier_values()
            .and_then(|earlier| earlier.version(namespace, key))
        {
            Some(0) => return Ok(None),
            Some(number) => return self.resolve_live_row(namespace, key, LiveRow::Stored(number)).map(Some),
            None => {}
        }
        let row: Option<LiveRow> = self
            .0
            .get_record(Family::State, &keys::live_value_key(namespace, key))?;
        row.map(|row| self.resolve_live_row(namespace, key, row)).transpose()
    }

    pub fn live_keys(
        &self,
        namespace: &NamespacePath,
        prefix: &str,
        limit: usize,
    ) -> Result<Vec<ConfigKey>, ReadError> {
        if !self.0.indexes().key_names.may_have_prefix(namespace, prefix) {
            return Ok(Vec::new());
        }
        let row_prefix = keys::live_values_prefix(namespace, prefix);
        let rows = self.0.list_row_keys(Family::State, &row_prefix, limit)?;
        let found = rows.iter().map(|row| config_key_from_row(namespace, row));
        self.0.raise_fault_if_corrupt(found.collect())
    }

    /// Returns `found`, which another row refers to, so that its absence is corruption. `prefix` is the first byte of
    /// its row key.
    pub(super) fn require_row<T>(&self, found: Option<T>, prefix: u8) -> Result<T, ReadError> {
        self.0
            .raise_fault_if_corrupt(found.ok_or(ReadError::Missing { prefix }))
    }

    /// Returns the version that `row` holds, or loads the one that it names from the history.
    pub(crate) fn resolve_live_row(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        row: LiveRow,
    ) -> Result<Version, ReadError> {
        match row {
            LiveRow::Inline(version) => Ok(*version),
            LiveRow::Stored(number) => self.require_row(self.version(namespace, key, number)?, keys::VERSIONS_PREFIX),
        }
    }

    /// Returns the key's entry as `earlier` shows it, given the `stored` row.
    fn earlier_entry(
        &self,
        earlier: &EarlierValues,
        namespace: &NamespacePath,
        key: &ConfigKey,
        stored: Option<ConfigEntry>,
    ) -> Result<Option<ConfigEntry>, ReadError> {
        let (number, is_final) = (earlier.version(namespace, key), earlier.is_final(namespace, key));
        if number.is_none() && is_final.is_none() {
            return Ok(stored);
        }
        let entry = match stored {
            Some(stored) => Some(stored),
            None => self.plain_entry(namespace, key)?,
        };
        Ok(entry.map(|mut entry| {
            entry.live = number.map_or(entry.live, |number| (number > 0).then_some(number));
            entry.meta.is_final = is_final.unwrap_or(entry.meta.is_final);
            entry
        }))
    }

    /// Returns the entry of a key that has no `ConfigEntry` row.
    fn plain_entry(&self, namespace: &NamespacePath, key: &ConfigKey) -> Result<Option<ConfigEntry>, ReadError> {
        let live: Option<LiveRowHead> = self
            .0
            .get_record(Family::State, &keys::live_value_key(namespace, key))?;
        Ok(live.map(|live| ConfigEntry::plain(namespace, key, live.version_number())))
    }

    /// Returns the API key whose token has the digest `hash`, even if it is expired or revoked.
    pub fn api_key_by_hash(&self, hash: Digest) -> Result<Option<ApiKeyRecord>, ReadError> {
        match self.first_key_suffix(&keys::api_key_hash_index_prefix(hash))? {
            Some(name) => self.api_key(&name),
            None => Ok(None),
        }
    }

    /// Returns the IDs in the part of the open-request index that starts with `prefix`.
    fn open_request_ids(&self, prefix: &[u8]) -> Result<Vec<RequestId>, ReadError> {
        let rows = self.0.list_row_keys(Family::State, prefix, usize::MAX)?;
        let ids = rows.iter().map(|row| keys::parse_open_request_id(row));
        self.require_row(ids.collect::<Option<Vec<_>>>(), keys::OPEN_REQUESTS_PREFIX)
    }

    /// Returns the stored schemas whose row keys start with `prefix`.
    fn schema_references(&self, prefix: &[u8]) -> Result<Vec<SchemaReference>, ReadError> {
        let rows = self.0.list_row_keys(Family::State, prefix, usize::MAX)?;
        let references = rows.iter().map(|row| keys::parse_schema_key(row));
        self.require_row(references.collect::<Option<Vec<_>>>(), keys::SCHEMAS_PREFIX)
    }

    /// Finds the first row key that starts with `prefix`, and returns the part after the prefix.
    fn first_key_suffix(&self, prefix: &[u8]) -> Result<Option<String>, ReadError> {
        let first = self.0.list_row_keys(Family::State, prefix, 1)?;
        let rest = first.first().and_then(|key| key.get(prefix.len()..));
        Ok(rest.map(|rest| String::from_utf8_lossy(rest).into_owned()))
    }
}

impl<R: RowSource> StateView for View<R> {
    type Error = ReadError;

    fn cluster(&self) -> Result<Option<Arc<ClusterRecord>>, ReadError> {
        Ok(self.0.cluster())
    }

    fn stamp_key(&self, key_id: &str) -> Result<Option<StampKey>, ReadError> {
        self.0.get_record(Family::State, &keys::stamp_key_row_key(key_id))
    }

    fn nonce(&self, nonce: &str) -> Result<Option<RequestId>, ReadError> {
        let used: Option<NonceUse> = self.0.get_record(Family::State, &keys::nonce_key(nonce))?;
        Ok(used.map(|used| used.request_id))
    }

    fn applied_spec(
        &self,
        kubernetes_namespace: &str,
        name: &str,
        spec_digest: Digest,
    ) -> Result<Option<RequestId>, ReadError> {
        let key = keys::applied_spec_key(kubernetes_namespace, name, spec_digest);
        let applied: Option<AppliedSpec> = self.0.get_record(Family::State, &key)?;
        Ok(applied.map(|applied| applied.request_id))
    }

    fn namespace(&self, path: &NamespacePath) -> Result<Option<Arc<ConfigNamespace>>, ReadError> {
        Ok(self.0.namespace(path))
    }

    fn claimed_path(&self, kubernetes_namespace: &str, name: &str) -> Result<Option<NamespacePath>, ReadError> {
        let claimed: Option<ClaimedPath> = self
            .0
            .get_record(Family::State, &keys::claim_key(kubernetes_namespace, name))?;
        Ok(claimed.map(|claimed| claimed.path))
    }

    fn namespaces_below(&self, path: &NamespacePath) -> Result<Vec<Arc<ConfigNamespace>>, ReadError> {
        Ok(self.0.namespaces_below(path))
    }

    fn open_requests(&self) -> Result<Vec<RequestId>, ReadError> {
        self.open_request_ids(&[keys::OPEN_REQUESTS_PREFIX])
    }

    fn expiring_requests(&self) -> Result<Vec<RequestId>, ReadError> {
        let prefix = keys::expiring_request_index_prefix();
        let rows = self.0.list_row_keys(Family::State, &prefix, usize::MAX)?;
        let ids = rows
            .iter()
            .map(|row| RequestId::parse(std::str::from_utf8(row.get(prefix.len()..)?).ok()?).ok());
        self.require_row(ids.collect::<Option<Vec<_>>>(), keys::REQUESTS_PREFIX)
    }

    fn open_requests_in(&self, namespace: &NamespacePath) -> Result<Vec<RequestId>, ReadError> {
        self.open_request_ids(&keys::open_request_index_prefix(namespace))
    }

    fn occupant(&self, path: &NamespacePath) -> Result<Option<Occupant>, ReadError> {
        let live = keys::live_values_prefix(path, "");
        if let Some(key) = self.first_key_suffix(&live)? {
            return Ok(ConfigKey::parse(&key).ok().map(Occupant::Key));
        }
        if let Some(key) = self.first_key_suffix(&keys::drafts_prefix(path))? {
            return Ok(ConfigKey::parse(&key).ok().map(Occupant::Draft));
        }
        let open = self.first_key_suffix(&keys::open_request_index_prefix(path))?;
        Ok(open.and_then(|id| RequestId::parse(&id).ok()).map(Occupant::Request))
    }

    fn has_drafts(&self, path: &NamespacePath) -> Result<bool, ReadError> {
        Ok(self.first_key_suffix(&keys::drafts_prefix(path))?.is_some())
    }

    fn draft_keys(&self, path: &NamespacePath, limit: usize) -> Result<Vec<ConfigKey>, ReadError> {
        let prefix = keys::drafts_prefix(path);
        let rows = self.0.list_row_keys(Family::State, &prefix, limit)?;
        let parse = |row: &Vec<u8>| ConfigKey::parse(std::str::from_utf8(row.get(prefix.len()..)?).ok()?).ok();
        Ok(rows.iter().filter_map(parse).collect())
    }

    fn api_keys_within(&self, path: &NamespacePath) -> Result<Vec<ApiKeyRecord>, ReadError> {
        let names = self.0.indexes().api_keys.in_subtree(path);
        names.iter().filter_map(|name| self.api_key(name).transpose()).collect()
    }

    fn has_entries(&self, path: &NamespacePath) -> Result<bool, ReadError> {
        let has_entry_row = self.first_key_suffix(&keys::entries_prefix(path))?.is_some();
        Ok(has_entry_row || self.first_key_suffix(&keys::live_values_prefix(path, ""))?.is_some())
    }

    fn content_revision(&self, path: &NamespacePath) -> Result<u64, ReadError> {
        let revision: Option<Revision> = self.0.get_record(Family::State, &keys::content_revision_key(path))?;
        Ok(revision.map_or(0, |revision| revision.0))
    }

    fn was_used_below(&self, path: &NamespacePath) -> Result<bool, ReadError> {
        let prefix = keys::content_revisions_below_prefix(path);
        Ok(!self.0.list_row_keys(Family::State, &prefix, 1)?.is_empty())
    }

    fn draft(&self, namespace: &NamespacePath, key: &ConfigKey) -> Result<Option<Draft>, ReadError> {
        self.0.get_record(Family::State, &keys::draft_key(namespace, key))
    }

    fn schema(&self, reference: &SchemaReference) -> Result<Option<StoredSchema>, ReadError> {
        self.0.get_record(Family::State, &keys::schema_key(reference))
    }

    fn schema_revisions(&self) -> Result<Vec<SchemaReference>, ReadError> {
        self.schema_references(&[keys::SCHEMAS_PREFIX])
    }

    fn schema_revisions_at(&self, path: &NamespacePath) -> Result<Vec<SchemaReference>, ReadError> {
        self.schema_references(&keys::schema_revisions_prefix(path))
    }

    fn possible_schema_users(&self, path: &NamespacePath) -> Result<Vec<SchemaUser>, ReadError> {
        Ok(self.0.indexes().possible_schema_users(path))
    }

    fn last_schema_revision(&self, path: &NamespacePath) -> Result<u64, ReadError> {
        let revision: Option<Revision> = self
            .0
            .get_record(Family::State, &keys::latest_schema_revision_key(path))?;
        Ok(revision.map_or(0, |revision| revision.0))
    }

    fn api_key(&self, name: &str) -> Result<Option<ApiKeyRecord>, ReadError> {
        self.0.get_record(Family::State, &keys::api_key_row_key(name))
    }

    fn delivery(&self, id: &str) -> Result<Option<Delivery>, ReadError> {
        self.0.get_record(Family::State, &keys::delivery_key(id))
    }

    fn target_health(&self, namespace: &NamespacePath, target: &str) -> Result<Option<TargetHealth>, ReadError> {
        self.0
            .get_record(Family::State, &keys::target_health_key(namespace, target))
    }

    fn idempotency(&self, key: Digest) -> Result<Option<IdempotencyRecord>, ReadError> {
        self.0.get_record(Family::State, &keys::idempotency_record_key(key))
    }

    fn audit_event(&self, index: u64, seq: u32) -> Result<Option<AuditEvent>, ReadError> {
        self.0.get_record(Family::Audit, &keys::audit_event_key(index, seq))
    }

    fn event_settings(&self, index: u64, seq: u32) -> Result<Option<SettingsRecord>, ReadError> {
        self.0.get_record(Family::Audit, &keys::settings_record_key(index, seq))
    }

    fn ended_idempotency(&self, time: Timestamp, limit: usize) -> Result<Vec<(Timestamp, Digest)>, ReadError> {
        let rows = self
            .0
            .list_row_keys(Family::State, &[keys::IDEMPOTENCY_BY_EXPIRY_PREFIX], limit)?;
        let expired = rows
            .iter()
            .filter_map(|row| keys::parse_idempotency_expiry_index_key(row));
        Ok(expired.take_while(|(ends_at, _)| *ends_at < time).collect())
    }

    fn entry(&self, namespace: &NamespacePath, key: &ConfigKey) -> Result<Option<ConfigEntry>, ReadError> {
        let stored_entry = self.described_entry(namespace, key)?;
        if stored_entry.is_some() {
            return Ok(stored_entry);
        }
        self.plain_entry(namespace, key)
    }

    fn described_entry(&self, namespace: &NamespacePath, key: &ConfigKey) -> Result<Option<ConfigEntry>, ReadError> {
        let stored: Option<ConfigEntry> = self.0.get_record(Family::State, &keys::entry_key(namespace, key))?;
        match self.0.earlier_values() {
            Some(earlier) => self.earlier_entry(&earlier, namespace, key, stored),
            None => Ok(stored),
        }
    }

    fn described_keys(&self, namespace: &NamespacePath) -> Result<Vec<ConfigKey>, ReadError> {
        let prefix = keys::entries_prefix(namespace);
        let rows = self.0.list_row_keys(Family::State, &prefix, usize::MAX)?;
        let found = rows.iter().map(|row| config_key_from_row(namespace, row));
        self.0.raise_fault_if_corrupt(found.collect())
    }

    fn live_head(&self, namespace: &NamespacePath, key: &ConfigKey) -> Result<Option<VersionHead>, ReadError> {
        // The live row may not be the version to show. Without earlier values, the head is read without decoding the
        // value.
        if self.0.earlier_values().is_some() {
            return Ok(self.get_live_version(namespace, key)?.map(|version| version.head()));
        }
        match self
            .0
            .get_record(Family::State, &keys::live_value_key(namespace, key))?
        {
            None => Ok(None),
            Some(LiveRowHead::Inline(head)) => Ok(Some(head)),
            Some(LiveRowHead::Stored(number)) => {
                let version: Option<VersionHead> = self
                    .0
                    .get_record(Family::History, &keys::version_key(namespace, key, number))?;
                self.require_row(version, keys::VERSIONS_PREFIX).map(Some)
            }
        }
    }

    fn list_keys(&self, namespace: &NamespacePath, limit: usize) -> Result<Vec<ConfigKey>, ReadError> {
        let mut keys = self.live_keys(namespace, "", limit)?;
        if let Some(earlier) = self.0.earlier_values() {
            keys.extend(earlier.keys(namespace).cloned());
            keys.retain(|key| earlier.version(namespace, key) != Some(0));
            keys.sort_unstable();
            keys.dedup();
            keys.truncate(limit);
        }
        Ok(keys)
    }

    fn key_holders_below(&self, path: &NamespacePath, keys: &[&ConfigKey]) -> KeyHolders {
        // An earlier value can be that of a key that was deleted before the node started.
        if self.0.earlier_values().is_some() {
            return KeyHolders::Any;
        }
        let holders = self.0.indexes().key_names.holders_below(path, keys);
        holders.map_or(KeyHolders::Any, KeyHolders::Only)
    }

    fn has_key_with_prefix(&self, namespace: &NamespacePath, prefix: &str) -> Result<bool, ReadError> {
        Ok(!self.live_keys(namespace, prefix, 1)?.is_empty())
    }

    fn version(&self, namespace: &NamespacePath, key: &ConfigKey, number: u64) -> Result<Option<Version>, ReadError> {
        self.0
            .get_record(Family::History, &keys::version_key(namespace, key, number))
    }

    fn temporary_version(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        number: u64,
    ) -> Result<Option<Version>, ReadError> {
        // The live row is cached, unlike the history.
        let live = self
            .0
            .get_record(Family::State, &keys::live_value_key(namespace, key))?;
        // The live row shows that this is the live version and never expires, so the history need not be read.
        if live == Some(PermanentLiveVersion(Some(number))) {
            return Ok(None);
        }
        Ok(self.version(namespace, key, number)?.filter(|it| it.expiry.is_some()))
    }

    fn request(&self, id: &RequestId) -> Result<Option<PublishRequest>, ReadError> {
        self.0.get_record(Family::State, &keys::request_key(id))
    }

    fn shared_request(&self, id: &RequestId) -> Result<Option<Arc<PublishRequest>>, ReadError> {
        self.0.get_record(Family::State, &keys::request_key(id))
    }

    fn comments(&self, id: &RequestId) -> Result<Vec<Comment>, ReadError> {
        // Comments are numbered from 1, and the first missing number ends the list.
        let load = |number| self.0.get_record(Family::State, &keys::comment_key(id, number));
        (1..=u64::MAX).map_while(|number| load(number).transpose()).collect()
    }

    fn audit_head(&self) -> Result<AuditHead, ReadError> {
        Ok(self.0.audit_head()?.unwrap_or_default())
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use confman_core::access::Role;
    use confman_core::apply::apply;
    use confman_core::entry::EntryMeta;
    use confman_core::memory::MemoryState;
    use confman_core::principal::{Actor, Principal};
    use confman_core::proposal::{AuthenticatedReview, Command, Review, ReviewRequest};
    use confman_core::publish_request::RequestState;
    use confman_core::rollout::{Rollout, WithheldChange};
    use confman_core::state::Change;
    use confman_core::unsettled::History;
    use confman_store_samples::{
        cluster_record, key, namespace, path, position, proposal, pull_requests, request, version,
    };

    use super::*;
    use crate::test_store::{dump, temp_store, write};

    #[test]
    fn entry_row_exists_only_for_non_plain_entries() {
        let (_dir, store) = temp_store();
        let (namespace, name) = (path("/a"), key("K"));
        let plain = ConfigEntry::plain(&namespace, &name, 1);
        let described = ConfigEntry {
            meta: EntryMeta {
                is_final: true,
                ..EntryMeta::default()
            },
            ..plain.clone()
        };
        let deleted = ConfigEntry {
            live: None,
            last_version: 2,
            ..plain.clone()
        };
        let published = Change::PutVersion(Box::new(version("/a", "K", 1, "v")));
        write(&store, 1, vec![published]);
        let steps = [(&plain, false), (&described, true), (&plain, false), (&deleted, true)];
        for (index, (entry, has_row)) in (2..).zip(steps) {
            write(&store, index, vec![Change::PutEntry(entry.clone())]);
            store.reader.read(|view| {
                assert_eq!(view.entry(&namespace, &name).expect("a read").as_ref(), Some(entry));
                assert!(view.has_entries(&namespace).expect("a read"));
            });
            let rows = dump(&store);
            let row = keys::entry_key(&namespace, &name);
            assert_eq!(rows.iter().any(|(_, key, _)| key[..] == row[..]), has_row, "{entry:?}");
        }
    }

    /// Counts the rows that are loaded or listed.
    struct CountedRows<R> {
        rows: R,
        count: Cell<usize>,
    }

    impl<S: RowSource> RowSource for CountedRows<S> {
        fn get_record<R: StateRecord>(&self, family: Family, key: &[u8]) -> Result<Option<R>, ReadError> {
            self.count.set(self.count.get() + 1);
            self.rows.get_record(family, key)
        }

        fn namespace(&self, path: &NamespacePath) -> Option<Arc<ConfigNamespace>> {
            self.rows.namespace(path)
        }

        fn namespaces_below(&self, path: &NamespacePath) -> Vec<Arc<ConfigNamespace>> {
            self.rows.namespaces_below(path)
        }

        fn cluster(&self) -> Option<Arc<ClusterRecord>> {
            self.rows.cluster()
        }

        fn indexes(&self) -> &Indexes {
            self.rows.indexes()
        }

        fn list_row_keys(&self, family: Family, prefix: &[u8], limit: usize) -> Result<Vec<Vec<u8>>, ReadError> {
            let found = self.rows.list_row_keys(family, prefix, limit)?;
            self.count.set(self.count.get() + found.len());
            Ok(found)
        }
    }

    fn put_request(id: &str, at: &str, state: RequestState) -> Change {
        Change::PutRequest(Box::new(PublishRequest {
            namespace: path(at),
            ..request(id, state, 1)
        }))
    }

    #[test]
    fn rejection_reads_no_requests_of_other_namespaces() {
        let (_dir, store) = temp_store();
        let (mut payments, dan) = (pull_requests::namespace(), Principal::user("dan"));
        payments
            .settings
            .governance
            .roles
            .insert(Role::Publisher, [dan.clone()].into());
        let rejected = request("rejected", RequestState::PendingReview, 1);
        let rejection = proposal(Command::RejectRequest(ReviewRequest {
            request_id: rejected.id.clone(),
            review: Review::Authenticated(AuthenticatedReview {
                actor: Actor::new(dan),
                digest: rejected.digest,
                comment: None,
                is_kubernetes_login: false,
            }),
            verdict: None,
        }));
        let changes = vec![
            Change::PutCluster(cluster_record()),
            Change::PutNamespace(Box::new(namespace("/"))),
            Change::PutNamespace(Box::new(payments)),
            Change::PutRequest(Box::new(rejected)),
        ];
        write(&store, 1, changes);
        let rows_read = || {
            let view = View(CountedRows {
                rows: View::with_overlay(store.stats.state.visible_state()).0,
                count: Cell::new(0),
            });
            let transition = apply(&view, position(9), &rejection).expect("a read");
            transition.result.expect("dan may reject it");
            view.0.count.get()
        };
        let alone = rows_read();
        let others = [
            ("r1", "/teams"),
            ("r2", "/teams/payments/eu"),
            ("r3", "/teams/payments-eu"),
        ];
        write(
            &store,
            2,
            others
                .map(|(id, at)| put_request(id, at, RequestState::Approved))
                .into(),
        );
        assert_eq!(rows_read(), alone);
    }

    #[test]
    fn queued_edits_of_a_key_are_read_once() {
        let (_dir, store) = temp_store();
        let (own, name) = (path("/a"), key("K"));
        let mut rollout = Rollout {
            enabled_at: Some(1),
            ..Rollout::default()
        };
        let mut changes = vec![Change::PutEntry(ConfigEntry::plain(&own, &name, 60))];
        for number in 1..=60 {
            let edit = Version {
                request_id: None,
                ..version("/a", "K", number, "v")
            };
            rollout.changes.push(WithheldChange::for_direct_write(&edit));
            changes.push(Change::PutVersion(Box::new(edit)));
        }
        changes.push(Change::PutNamespace(Box::new(ConfigNamespace {
            rollout: Some(Arc::new(rollout)),
            ..namespace("/a")
        })));
        write(&store, 1, changes);
        let view = View(CountedRows {
            rows: View::with_overlay(store.stats.state.visible_state()).0,
            count: Cell::new(0),
        });
        let mut history = History::new(&view);
        for most_rows in [3 * 60, 3] {
            let withheld = history.withheld_around(&own).expect("a read");
            assert_eq!(history.layers(&own, &name, &withheld).expect("a read").len(), 61);
            let rows = view.0.count.take();
            assert!(rows <= most_rows, "{rows} rows");
        }
    }

    #[test]
    fn open_requests_of_namespace_match_memory_state() {
        let (_dir, store) = temp_store();
        let changes = vec![
            put_request("r2", "/a", RequestState::Approved),
            put_request("r10", "/a", RequestState::PendingReview),
            put_request("r3", "/a", RequestState::Rejected),
            put_request("r4", "/a/b", RequestState::Approved),
            put_request("r5", "/a-b", RequestState::Approved),
        ];
        let mut memory = MemoryState::default();
        memory.commit(changes.clone());
        write(&store, 1, changes);
        let ids = store
            .reader
            .read(|view| view.open_requests_in(&path("/a")))
            .expect("a read");
        assert_eq!(ids.iter().map(RequestId::as_str).collect::<Vec<_>>(), ["r10", "r2"]);
        assert_eq!(memory.open_requests_in(&path("/a")), Ok(ids));
    }
}
