//! The on-disk layout: every file, column family and key.
//!
//! Prefix bytes are never reused, even after a table is removed. Integers in keys are big-endian, so that they sort
//! numerically. Values are records in the [`crate::codec`] envelope, named below by their kind.
//!
//! **Data directory**
//!
//! | path | content |
//! |---|---|
//! | `LOCK` | locked by the process that uses the directory |
//! | `identity` | node ID, incarnation and cluster ID (kind `Identity`) |
//! | `floor` | lower bound on what this node has acknowledged; see `log_store/floor.rs` |
//! | `log/` | RocksDB database of the Raft log |
//! | `state/CURRENT` | name of the live generation, `gen-N` |
//! | `state/gen-N/` | RocksDB database of the state |
//! | `snapshots/INDEX-TERM-NODE/` | the newest snapshot: `manifest` (kind `SnapshotManifest`) and `files/` |
//! | `snapshots/incoming-*`, `snapshots/building-*` | unfinished snapshots, removed at startup |
//!
//! **Log database** (`options.rs` describes the settings of both databases)
//!
//! | family | key | kind |
//! |---|---|---|
//! | `log` | index u64 | `LogEntry` |
//! | `meta` | `vote` | `Vote` |
//! | `meta` | `purged`, `committed` | `LogId` |
//! | `meta` | `compacted` | a copy of row 05 of the state, once all files are checked |
//! | `meta` | `format` | u32, [`FORMAT`] |
//!
//! **State database**
//!
//! | family | prefix | rest of the key | kind |
//! |---|---|---|---|
//! | `state` | 01 | | u32, [`FORMAT`] |
//! | `state` | 02 | | `Applied` |
//! | `state` | 03 | | `ClusterRecord` |
//! | `state` | 04 | | `AuditHead` |
//! | `state` | 05 | | u64 purge index, u64 last old file number; differs between members; see `purge.rs` |
//! | `state` | 10 | key ID | `StampKey` |
//! | `state` | 11 | nonce | `NonceUse` |
//! | `state` | 12 | path | `ConfigNamespace` |
//! | `state` | 13 | Kubernetes namespace, 00, name | `ClaimedPath` |
//! | `state` | 14 | path, 00, key | `ConfigEntry`; omitted if it would only name the live version |
//! | `state` | 15 | path, 00, key | `LiveRow`; only while the key has a value |
//! | `state` | 16 | request ID | `PublishRequest` |
//! | `state` | 17 | request state u8, request ID | index: requests by state |
//! | `state` | 18 | subtree, 00, submit index u64, request ID | index: requests of a subtree, by age |
//! | `state` | 19 | Kubernetes namespace, 00, name, 00, spec digest | `AppliedSpec`; with a digest of zeros, the last request of a `ConfigSet` |
//! | `state` | 1a | path, 00, request ID | index: open requests of a namespace |
//! | `state` | 1b | path | `Revision`: the namespace's content revision |
//! | `state` | 1c | path, 00, key | `Draft` |
//! | `state` | 1d | path, 00, revision u64 | `StoredSchema` |
//! | `state` | 1e | path | `Revision`: the schema's latest revision |
//! | `state` | 1f | name | `ApiKeyRecord` |
//! | `state` | 40 | delivery ID | `Delivery`; only while it is unfinished |
//! | `state` | 41 | path, 00, target | `TargetHealth` |
//! | `state` | 42 | idempotency key digest | `IdempotencyRecord` |
//! | `state` | 43 | expiry in ms i64, idempotency key digest | index: idempotency keys by expiry |
//! | `state` | 44 | digest of the API key's token, name | index: API keys by token digest |
//! | `state` | 45 | subtree, 00, submit index u64, request ID | index: open requests of a subtree, by age |
//! | `state` | 46 | request ID, 00, number u64 | `Comment` |
//! | `state` | 47 | path, 00, name of a `ConfigSet` | `ManagedKeys` |
//! | `state` | 48 | index u64 | `SharedChange`; only while a queue lists it |
//! | `state` | 49 | path | `LedgerQueue`: the rest of the ledger in row 12; see `shared_changes.rs` |
//! | `history` | 20 | path, 00, key, 00, number u64 | `Version` |
//! | `audit` | 30 | index u64, seq u32 | `AuditEvent` |
//! | `audit` | 31 | subtree, 00, index u64, seq u32 | index: audit events of a subtree, by time; for a run of events, the last seq u32 |
//! | `audit` | 32 | index u64, seq u32 | `SettingsRecord` of that audit event |
//! | `audit` | 33 | index u64, seq u32 | index: audit events with `change.undoes` |
//! | `audit` | 34 | path, 00, index u64, record u32 | the events that the subtree inherits: first and last seq u32 of each run |
//! | `audit` | 35 | path, 00, index u64, 01 or 00 | index: creations and deletions of a namespace |
//!
//! Index rows have an empty value. *Subtree* means one row for the namespace's own path and one for each ancestor.
//! Index 31 has no rows for `/`. Before cluster version 10, it also got the ancestors' events that changed the subtree's
//! effective values, which `view/inherited.rs` finds in 34 and 35 since. The separator 00 cannot occur in a path, a key,
//! a request ID or a Kubernetes name.

use std::borrow::Borrow;
use std::ops::Deref;

use confman_core::digest::Digest;
use confman_core::ids::{ConfigKey, NamespacePath, RequestId, Timestamp};
use confman_core::namespace::SchemaReference;
use confman_core::publish_request::RequestState;
use confman_core::sweep::Table;
use smallvec::SmallVec;

/// The format of both databases that this binary writes, and the only one that it reads. Format 1 had a `ConfigEntry`
/// row for every key.
pub const FORMAT: u32 = 2;

/// Column family of the log entries.
pub const LOG_FAMILY: &str = "log";
/// Column family of the log's metadata: vote, purged ID, committed ID and format.
pub const META_FAMILY: &str = "meta";
pub const VOTE_KEY: &[u8] = b"vote";
pub const PURGED_KEY: &[u8] = b"purged";
pub const COMMITTED_KEY: &[u8] = b"committed";
pub(crate) const COMPACTED_KEY: &[u8] = b"compacted";
pub const LOG_FORMAT_KEY: &[u8] = b"format";

pub const STATE_FORMAT_KEY: &[u8] = &[0x01];
/// Key of the row that holds the last applied log ID and the membership.
pub const APPLIED_ROW_KEY: &[u8] = &[0x02];
pub const CLUSTER_RECORD_KEY: &[u8] = &[0x03];
pub const AUDIT_HEAD_KEY: &[u8] = &[0x04];
pub const REWRITTEN_KEY: &[u8] = &[0x05];
pub(crate) const STAMP_KEYS_PREFIX: u8 = 0x10;
pub(crate) const NONCES_PREFIX: u8 = 0x11;
pub(crate) const NAMESPACES_PREFIX: u8 = 0x12;
/// Prefix of the paths claimed by `ConfigNamespace` objects.
pub(crate) const CLAIMS_PREFIX: u8 = 0x13;
pub(crate) const ENTRIES_PREFIX: u8 = 0x14;
pub(crate) const LIVE_VALUES_PREFIX: u8 = 0x15;
pub(crate) const REQUESTS_PREFIX: u8 = 0x16;
pub(crate) const REQUESTS_BY_STATE_PREFIX: u8 = 0x17;
pub(crate) const REQUESTS_BY_SUBTREE_PREFIX: u8 = 0x18;
/// Prefix of the rows that record which request published an object's spec.
pub(crate) const APPLIED_SPECS_PREFIX: u8 = 0x19;
/// Prefix of the index of open requests by namespace.
pub(crate) const OPEN_REQUESTS_PREFIX: u8 = 0x1a;
pub(crate) const CONTENT_REVISIONS_PREFIX: u8 = 0x1b;
pub(crate) const DRAFTS_PREFIX: u8 = 0x1c;
pub(crate) const SCHEMAS_PREFIX: u8 = 0x1d;
/// Prefix of each schema's latest revision number.
pub(crate) const LATEST_SCHEMA_REVISIONS_PREFIX: u8 = 0x1e;
pub(crate) const API_KEYS_PREFIX: u8 = 0x1f;
pub(crate) const DELIVERIES_PREFIX: u8 = 0x40;
pub(crate) const TARGET_HEALTH_PREFIX: u8 = 0x41;
pub(crate) const IDEMPOTENCY_PREFIX: u8 = 0x42;
/// Prefix of the index of idempotency keys by expiry time.
pub(crate) const IDEMPOTENCY_BY_EXPIRY_PREFIX: u8 = 0x43;
pub(crate) const API_KEYS_BY_HASH_PREFIX: u8 = 0x44;
pub(crate) const OPEN_REQUESTS_BY_SUBTREE_PREFIX: u8 = 0x45;
const COMMENTS_PREFIX: u8 = 0x46;
const MANAGED_KEYS_PREFIX: u8 = 0x47;
pub(crate) const SHARED_CHANGES_PREFIX: u8 = 0x48;
pub(crate) const LEDGER_QUEUES_PREFIX: u8 = 0x49;
pub(crate) const VERSIONS_PREFIX: u8 = 0x20;
pub(crate) const AUDIT_EVENTS_PREFIX: u8 = 0x30;
pub(crate) const AUDIT_BY_SUBTREE_PREFIX: u8 = 0x31;
const SETTINGS_RECORDS_PREFIX: u8 = 0x32;
pub(crate) const UNDOS_BENEATH_PREFIX: u8 = 0x33;
pub(crate) const INHERITED_EVENTS_PREFIX: u8 = 0x34;
const LIFETIMES_PREFIX: u8 = 0x35;

/// A column family of the state database.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Family {
    /// Small rows that are read by key.
    State,
    /// Versions of values, which are large and rarely read.
    History,
    /// Audit events, which are written once and read in order.
    Audit,
}

impl Family {
    pub const ALL: [Self; 3] = [Self::State, Self::History, Self::Audit];

    /// Returns the column family that stores `key`. The first byte decides, because no two families share a prefix.
    pub(crate) fn for_key(key: &[u8]) -> Self {
        match key.first() {
            Some(&VERSIONS_PREFIX) => Self::History,
            Some(
                &(AUDIT_EVENTS_PREFIX
                | AUDIT_BY_SUBTREE_PREFIX
                | SETTINGS_RECORDS_PREFIX
                | UNDOS_BENEATH_PREFIX
                | INHERITED_EVENTS_PREFIX
                | LIFETIMES_PREFIX),
            ) => Self::Audit,
            Some(_) | None => Self::State,
        }
    }

    pub const fn name(self) -> &'static str {
        match self {
            Self::State => "state",
            Self::History => "history",
            Self::Audit => "audit",
        }
    }
}

pub(crate) const fn table_prefix(table: Table) -> u8 {
    match table {
        Table::Versions => VERSIONS_PREFIX,
        Table::Requests => REQUESTS_PREFIX,
        Table::Drafts => DRAFTS_PREFIX,
        Table::Comments => COMMENTS_PREFIX,
        Table::Audit => AUDIT_EVENTS_PREFIX,
        Table::Idempotency => IDEMPOTENCY_PREFIX,
        Table::Settings => SETTINGS_RECORDS_PREFIX,
        Table::Namespaces => NAMESPACES_PREFIX,
    }
}

pub fn log_entry_key(index: u64) -> [u8; 8] {
    index.to_be_bytes()
}

pub(crate) fn parse_log_index(key: &[u8]) -> Option<u64> {
    Some(u64::from_be_bytes(key.try_into().ok()?))
}

pub fn stamp_key_row_key(key_id: &str) -> RowKey {
    RowKey::new(STAMP_KEYS_PREFIX).push_str(key_id)
}

pub fn nonce_key(nonce: &str) -> RowKey {
    RowKey::new(NONCES_PREFIX).push_str(nonce)
}

pub fn applied_spec_key(kubernetes_namespace: &str, name: &str, spec_digest: Digest) -> RowKey {
    let object = RowKey::new(APPLIED_SPECS_PREFIX)
        .push_segment(kubernetes_namespace)
        .push_segment(name);
    object.push_digest(spec_digest)
}

pub fn namespace_key(path: &NamespacePath) -> RowKey {
    RowKey::new(NAMESPACES_PREFIX).push_str(path.as_str())
}

pub fn shared_change_key(index: u64) -> RowKey {
    RowKey::new(SHARED_CHANGES_PREFIX).push_u64(index)
}

pub fn ledger_queue_key(path: &NamespacePath) -> RowKey {
    RowKey::new(LEDGER_QUEUES_PREFIX).push_str(path.as_str())
}

pub fn claim_key(kubernetes_namespace: &str, name: &str) -> RowKey {
    RowKey::new(CLAIMS_PREFIX)
        .push_segment(kubernetes_namespace)
        .push_str(name)
}

/// Key prefix of the entries in `namespace`.
pub(crate) fn entries_prefix(namespace: &NamespacePath) -> RowKey {
    RowKey::new(ENTRIES_PREFIX).push_segment(namespace.as_str())
}

pub fn entry_key(namespace: &NamespacePath, key: &ConfigKey) -> RowKey {
    entries_prefix(namespace).push_str(key.as_str())
}

pub fn live_value_key(namespace: &NamespacePath, key: &ConfigKey) -> RowKey {
    live_values_prefix(namespace, key.as_str())
}

/// Key prefix of the live values in `namespace` whose config keys start with `prefix`.
pub(crate) fn live_values_prefix(namespace: &NamespacePath, prefix: &str) -> RowKey {
    RowKey::new(LIVE_VALUES_PREFIX)
        .push_segment(namespace.as_str())
        .push_str(prefix)
}

pub fn content_revision_key(path: &NamespacePath) -> RowKey {
    RowKey::new(CONTENT_REVISIONS_PREFIX).push_str(path.as_str())
}

/// Key prefix of the content revisions of the namespaces below `path`, which is not `/`.
pub(crate) fn content_revisions_below_prefix(path: &NamespacePath) -> RowKey {
    content_revision_key(path).push_str("/")
}

/// Key prefix of the drafts in `namespace`.
pub(crate) fn drafts_prefix(namespace: &NamespacePath) -> RowKey {
    RowKey::new(DRAFTS_PREFIX).push_segment(namespace.as_str())
}

pub fn draft_key(namespace: &NamespacePath, key: &ConfigKey) -> RowKey {
    drafts_prefix(namespace).push_str(key.as_str())
}

/// Key prefix of all revisions of the schema at `path`.
pub(crate) fn schema_revisions_prefix(path: &NamespacePath) -> RowKey {
    RowKey::new(SCHEMAS_PREFIX).push_segment(path.as_str())
}

pub fn schema_key(reference: &SchemaReference) -> RowKey {
    schema_revisions_prefix(&reference.path).push_u64(reference.revision)
}

/// The inverse of [`schema_key`].
pub(crate) fn parse_schema_key(key: &[u8]) -> Option<SchemaReference> {
    let (prefix, revision) = key.split_last_chunk::<8>()?;
    let path = prefix.strip_prefix(&[SCHEMAS_PREFIX])?.strip_suffix(&[0])?;
    Some(SchemaReference {
        path: NamespacePath::parse(std::str::from_utf8(path).ok()?).ok()?,
        revision: u64::from_be_bytes(*revision),
    })
}

pub fn latest_schema_revision_key(path: &NamespacePath) -> RowKey {
    RowKey::new(LATEST_SCHEMA_REVISIONS_PREFIX).push_str(path.as_str())
}

pub fn api_key_row_key(name: &str) -> RowKey {
    RowKey::new(API_KEYS_PREFIX).push_str(name)
}

/// Key prefix of the index rows for API keys whose token has the digest `hash`.
pub(crate) fn api_key_hash_index_prefix(hash: Digest) -> RowKey {
    RowKey::new(API_KEYS_BY_HASH_PREFIX).push_digest(hash)
}

pub fn api_key_hash_index_key(hash: Digest, name: &str) -> RowKey {
    api_key_hash_index_prefix(hash).push_str(name)
}

pub fn delivery_key(id: &str) -> RowKey {
    RowKey::new(DELIVERIES_PREFIX).push_str(id)
}

pub fn target_health_key(namespace: &NamespacePath, target: &str) -> RowKey {
    RowKey::new(TARGET_HEALTH_PREFIX)
        .push_segment(namespace.as_str())
        .push_str(target)
}

/// Key prefix of the rows of all `ConfigSet`s of `namespace`.
pub(crate) fn managed_keys_prefix(namespace: &NamespacePath) -> RowKey {
    RowKey::new(MANAGED_KEYS_PREFIX).push_segment(namespace.as_str())
}

pub fn managed_keys_key(namespace: &NamespacePath, set: &str) -> RowKey {
    managed_keys_prefix(namespace).push_str(set)
}

pub fn idempotency_record_key(key: Digest) -> RowKey {
    RowKey::new(IDEMPOTENCY_PREFIX).push_digest(key)
}

pub fn idempotency_expiry_index_key(ends_at: Timestamp, key: Digest) -> RowKey {
    // Timestamps are never negative, so they sort correctly as unsigned numbers.
    let millis = u64::try_from(ends_at.as_millis()).unwrap_or(0);
    RowKey::new(IDEMPOTENCY_BY_EXPIRY_PREFIX)
        .push_u64(millis)
        .push_digest(key)
}

pub(crate) fn parse_idempotency_expiry_index_key(row: &[u8]) -> Option<(Timestamp, Digest)> {
    let (rest, digest) = row.split_last_chunk::<32>()?;
    let (_, millis) = rest.split_last_chunk::<8>()?;
    let millis = i64::try_from(u64::from_be_bytes(*millis)).ok()?;
    Some((Timestamp::from_millis(millis), Digest::from_bytes(*digest)))
}

/// Key prefix of all versions of a config key.
pub(crate) fn versions_prefix(namespace: &NamespacePath, key: &ConfigKey) -> RowKey {
    RowKey::new(VERSIONS_PREFIX)
        .push_segment(namespace.as_str())
        .push_segment(key.as_str())
}

pub fn version_key(namespace: &NamespacePath, key: &ConfigKey, number: u64) -> RowKey {
    versions_prefix(namespace, key).push_u64(number)
}

pub fn request_key(id: &RequestId) -> RowKey {
    RowKey::new(REQUESTS_PREFIX).push_str(id.as_str())
}

pub fn comment_key(id: &RequestId, number: u64) -> RowKey {
    RowKey::new(COMMENTS_PREFIX).push_segment(id.as_str()).push_u64(number)
}

/// Key prefix of the index rows for requests in `state`.
pub(crate) fn request_state_index_prefix(state: RequestState) -> RowKey {
    let state = match state {
        RequestState::Unknown => 0,
        RequestState::PendingReview => 1,
        RequestState::Approved => 2,
        RequestState::Published => 3,
        RequestState::Rejected => 4,
        RequestState::Withdrawn => 5,
        RequestState::Superseded => 6,
    };
    RowKey::new(REQUESTS_BY_STATE_PREFIX).push_byte(state)
}

/// Key prefix of the index rows for the published requests that the leader has yet to take back.
pub(crate) fn expiring_request_index_prefix() -> RowKey {
    RowKey::new(REQUESTS_BY_STATE_PREFIX).push_byte(7)
}

pub(crate) fn expiring_request_index_key(id: &RequestId) -> RowKey {
    expiring_request_index_prefix().push_str(id.as_str())
}

pub fn request_state_index_key(state: RequestState, id: &RequestId) -> RowKey {
    request_state_index_prefix(state).push_str(id.as_str())
}

/// Key prefix of the index rows for requests in the subtree at `path`: all of them, or only the open ones.
pub(crate) fn request_subtree_index_prefix(path: &NamespacePath, only_open: bool) -> RowKey {
    let prefix = if only_open {
        OPEN_REQUESTS_BY_SUBTREE_PREFIX
    } else {
        REQUESTS_BY_SUBTREE_PREFIX
    };
    RowKey::new(prefix).push_segment(path.as_str())
}

/// Key of the index row that lists request `id`, submitted at log index `submitted`, in the subtree at `path`.
pub fn request_subtree_index_key(path: &NamespacePath, only_open: bool, (submitted, id): (u64, &RequestId)) -> RowKey {
    request_subtree_index_prefix(path, only_open)
        .push_u64(submitted)
        .push_str(id.as_str())
}

/// Key prefix of the index rows for open requests in `namespace`.
pub(crate) fn open_request_index_prefix(namespace: &NamespacePath) -> RowKey {
    RowKey::new(OPEN_REQUESTS_PREFIX).push_segment(namespace.as_str())
}

pub(crate) fn parse_open_request_id(key: &[u8]) -> Option<RequestId> {
    let id = key.rsplit(|byte| *byte == 0).next()?;
    RequestId::parse(std::str::from_utf8(id).ok()?).ok()
}

pub fn open_request_index_key(namespace: &NamespacePath, id: &RequestId) -> RowKey {
    open_request_index_prefix(namespace).push_str(id.as_str())
}

pub fn audit_event_key(index: u64, seq: u32) -> RowKey {
    RowKey::new(AUDIT_EVENTS_PREFIX).push_u64(index).push_u32(seq)
}

pub fn undo_beneath_index_key(index: u64, seq: u32) -> RowKey {
    RowKey::new(UNDOS_BENEATH_PREFIX).push_u64(index).push_u32(seq)
}

pub fn settings_record_key(index: u64, seq: u32) -> RowKey {
    RowKey::new(SETTINGS_RECORDS_PREFIX).push_u64(index).push_u32(seq)
}

/// Key prefix of the index rows for audit events in the subtree at `path`.
pub(crate) fn audit_subtree_index_prefix(path: &NamespacePath) -> RowKey {
    RowKey::new(AUDIT_BY_SUBTREE_PREFIX).push_segment(path.as_str())
}

pub fn audit_subtree_index_key(path: &NamespacePath, index: u64, seq: u32) -> RowKey {
    audit_subtree_index_prefix(path).push_u64(index).push_u32(seq)
}

pub fn inherited_events_key(subtree: &NamespacePath, index: u64, record: u32) -> RowKey {
    RowKey::new(INHERITED_EVENTS_PREFIX)
        .push_segment(subtree.as_str())
        .push_u64(index)
        .push_u32(record)
}

/// Key prefix of the creations and deletions of the namespace at `path`.
pub(crate) fn lifetime_prefix(path: &NamespacePath) -> RowKey {
    RowKey::new(LIFETIMES_PREFIX).push_segment(path.as_str())
}

pub fn lifetime_key(path: &NamespacePath, index: u64, is_created: bool) -> RowKey {
    lifetime_prefix(path).push_u64(index).push_byte(u8::from(is_created))
}

/// Returns the log index, and whether that entry created the namespace.
pub(crate) fn parse_lifetime_key(key: &[u8]) -> Option<(u64, bool)> {
    let (is_created, rest) = key.split_last()?;
    Some((u64::from_be_bytes(*rest.last_chunk::<8>()?), *is_created == 1))
}

/// Parses the log index and sequence number from the end of an audit key.
pub(crate) fn parse_audit_position(key: &[u8]) -> Option<(u64, u32)> {
    let (rest, seq) = key.split_last_chunk::<4>()?;
    let (_, index) = rest.split_last_chunk::<8>()?;
    Some((u64::from_be_bytes(*index), u32::from_be_bytes(*seq)))
}

/// Returns the exclusive upper bound of the keys that start with `prefix`, or `None` if every byte of `prefix` is
/// `0xff`.
pub(crate) fn prefix_upper_bound(prefix: &[u8]) -> Option<Vec<u8>> {
    let mut end = prefix.to_vec();
    while let Some(last) = end.pop() {
        if last < u8::MAX {
            end.push(last + 1);
            return Some(end);
        }
    }
    None
}

/// A row's key, or a prefix of one. A write builds dozens of them, so those of a usual length stay off the heap.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RowKey(SmallVec<[u8; 96]>);

impl Deref for RowKey {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.0
    }
}

impl Borrow<[u8]> for RowKey {
    fn borrow(&self) -> &[u8] {
        &self.0
    }
}

impl From<&[u8]> for RowKey {
    fn from(bytes: &[u8]) -> Self {
        Self(SmallVec::from_slice(bytes))
    }
}

impl From<RowKey> for Vec<u8> {
    fn from(key: RowKey) -> Self {
        key.to_vec()
    }
}

impl RowKey {
    fn new(prefix: u8) -> Self {
        Self(SmallVec::from_slice(&[prefix]))
    }

    fn push_str(mut self, text: &str) -> Self {
        self.0.extend_from_slice(text.as_bytes());
        self
    }

    /// Appends `text` and a zero separator.
    fn push_segment(self, text: &str) -> Self {
        self.push_str(text).push_byte(0)
    }

    fn push_digest(mut self, digest: Digest) -> Self {
        self.0.extend_from_slice(digest.as_bytes());
        self
    }

    fn push_byte(mut self, byte: u8) -> Self {
        self.0.push(byte);
        self
    }

    fn push_u64(mut self, number: u64) -> Self {
        self.0.extend_from_slice(&number.to_be_bytes());
        self
    }

    fn push_u32(mut self, number: u32) -> Self {
        self.0.extend_from_slice(&number.to_be_bytes());
        self
    }
}

#[cfg(test)]
mod tests {
    use confman_store_samples::path;

    use super::*;

    #[test]
    fn namespace_prefix_excludes_children_and_siblings() {
        let prefix = live_values_prefix(&path("/a"), "");
        let key = ConfigKey::parse("k").expect("a key");
        assert!(live_value_key(&path("/a"), &key).starts_with(&prefix));
        for other in ["/a/b", "/a-b", "/a.b", "/ab", "/"] {
            assert!(!live_value_key(&path(other), &key).starts_with(&prefix), "{other}");
        }
    }

    #[test]
    fn audit_position_round_trips() {
        let path = path("/a");
        assert_eq!(parse_audit_position(&audit_event_key(7, 3)), Some((7, 3)));
        assert_eq!(
            parse_audit_position(&audit_subtree_index_key(&path, 9, 1)),
            Some((9, 1))
        );
    }

    #[test]
    fn end_of_prefix_is_exclusive_upper_bound() {
        assert_eq!(prefix_upper_bound(&[1, 2]), Some(vec![1, 3]));
        assert_eq!(prefix_upper_bound(&[1, 0xff]), Some(vec![2]));
        assert_eq!(prefix_upper_bound(&[0xff]), None);
    }
}
