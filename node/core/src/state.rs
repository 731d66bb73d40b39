//! The interface between the rules and storage: apply reads through `StateView` and returns a list of `Change`s. The
//! store implements it on disk, and `MemoryState` in memory.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::api_key::ApiKeyRecord;
use crate::audit::{AuditEvent, AuditHead};
use crate::cluster::{ClusterRecord, StampKey};
use crate::cluster_version::Feature;
use crate::comment::Comment;
use crate::digest::Digest;
use crate::entry::{ConfigEntry, Draft, Version, VersionHead};
use crate::idempotency::IdempotencyRecord;
use crate::ids::{ConfigKey, NamespacePath, RequestId, Timestamp};
use crate::inherited::InheritedEvents;
use crate::managed_keys::ManagedKeys;
use crate::namespace::{ConfigNamespace, SchemaReference};
use crate::publish_request::PublishRequest;
use crate::webhook::{Delivery, TargetHealth};

/// Read access to the replicated state as it was before the entry being applied.
///
/// An `Err` is a storage failure and stops the node. A missing row is `Ok(None)`.
pub trait StateView {
    type Error: std::error::Error + Send + Sync + 'static;

    /// The cluster record, or `None` before bootstrap.
    fn cluster(&self) -> Result<Option<Arc<ClusterRecord>>, Self::Error>;
    /// Returns whether the cluster's version has `feature`. Before bootstrap, it has none.
    fn has(&self, feature: Feature) -> Result<bool, Self::Error> {
        Ok(self.cluster()?.is_some_and(|cluster| cluster.has(feature)))
    }
    /// See [`crate::log_time::TimeResets::corrected`].
    fn corrected_time(&self, index: u64, time: Timestamp) -> Result<Timestamp, Self::Error> {
        Ok(self
            .cluster()?
            .map_or(time, |cluster| cluster.time_resets.corrected(index, time)))
    }
    fn stamp_key(&self, key_id: &str) -> Result<Option<StampKey>, Self::Error>;
    /// The ID of the request that used this stamp nonce, if any.
    fn nonce(&self, nonce: &str) -> Result<Option<RequestId>, Self::Error>;
    /// The request that published this spec of the `PublishRequest` object `kubernetes_namespace/name`.
    fn applied_spec(
        &self,
        kubernetes_namespace: &str,
        name: &str,
        spec_digest: Digest,
    ) -> Result<Option<RequestId>, Self::Error>;
    fn namespace(&self, path: &NamespacePath) -> Result<Option<Arc<ConfigNamespace>>, Self::Error>;
    /// The path that the `ConfigNamespace` object `kubernetes_namespace/name` claims.
    fn claimed_path(&self, kubernetes_namespace: &str, name: &str) -> Result<Option<NamespacePath>, Self::Error>;
    /// Namespaces strictly below `path`, in path order.
    fn namespaces_below(&self, path: &NamespacePath) -> Result<Vec<Arc<ConfigNamespace>>, Self::Error>;
    /// The key's entry. It exists from the first version on, even after the key is deleted.
    fn entry(&self, namespace: &NamespacePath, key: &ConfigKey) -> Result<Option<ConfigEntry>, Self::Error>;
    /// Like `entry`, but needs a single lookup and returns `None` for a plain entry ([`ConfigEntry::is_plain`]).
    fn described_entry(&self, namespace: &NamespacePath, key: &ConfigKey) -> Result<Option<ConfigEntry>, Self::Error>;
    /// The keys that have a [`Self::described_entry`], in order.
    fn described_keys(&self, namespace: &NamespacePath) -> Result<Vec<ConfigKey>, Self::Error>;

    /// The key's live version without its value; `None` if the key is deleted or never existed.
    fn live_head(&self, namespace: &NamespacePath, key: &ConfigKey) -> Result<Option<VersionHead>, Self::Error>;
    /// The first `limit` live keys of a namespace, in order.
    fn list_keys(&self, namespace: &NamespacePath, limit: usize) -> Result<Vec<ConfigKey>, Self::Error>;
    /// Narrows down the namespaces below `path` that have one of `keys`, or a key above or below one of them. Replicas
    /// may differ in how many others they include, so use it only to skip lookups.
    fn key_holders_below(&self, _path: &NamespacePath, _keys: &[&ConfigKey]) -> KeyHolders {
        KeyHolders::Any
    }
    /// Returns whether a published key of the namespace starts with `prefix`. A store should not list them all.
    fn has_key_with_prefix(&self, namespace: &NamespacePath, prefix: &str) -> Result<bool, Self::Error> {
        let keys = self.list_keys(namespace, usize::MAX)?;
        Ok(keys.iter().any(|key| key.as_str().starts_with(prefix)))
    }
    fn version(&self, namespace: &NamespacePath, key: &ConfigKey, number: u64) -> Result<Option<Version>, Self::Error>;
    /// Like [`Self::version`], but for a temporary version returns the one that it returns to.
    fn permanent_version(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        number: u64,
    ) -> Result<Option<Version>, Self::Error> {
        let found = self.version(namespace, key, number)?;
        match found
            .as_ref()
            .map(|version| self.returns_to(version))
            .transpose()?
            .flatten()
        {
            Some(number) => self.version(namespace, key, number),
            None => Ok(found),
        }
    }
    /// Like [`Self::version`], but `None` unless the version is temporary. Every request asks this about its base, so a
    /// store should answer without reading the value.
    fn temporary_version(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        number: u64,
    ) -> Result<Option<Version>, Self::Error> {
        Ok(self.version(namespace, key, number)?.filter(|it| it.expiry.is_some()))
    }
    /// The version that `version` returns to, if it is temporary. `None` if its namespace has been deleted since, even
    /// if the namespace was then created again.
    fn returns_to(&self, version: &Version) -> Result<Option<u64>, Self::Error> {
        let Some(expiry) = version.expiry else { return Ok(None) };
        let namespace = self.namespace(&version.namespace)?;
        let published_at = self.corrected_time(version.position.index, version.published_at)?;
        let is_current = namespace.is_some_and(|it| it.created_at <= published_at);
        Ok(is_current.then_some(expiry.returns_to))
    }
    fn request(&self, id: &RequestId) -> Result<Option<PublishRequest>, Self::Error>;
    /// Like [`Self::request`], for a caller that does not change it. A store should not copy a cached request.
    fn shared_request(&self, id: &RequestId) -> Result<Option<Arc<PublishRequest>>, Self::Error> {
        Ok(self.request(id)?.map(Arc::new))
    }
    /// The comments on a request, oldest first.
    fn comments(&self, id: &RequestId) -> Result<Vec<Comment>, Self::Error>;
    /// The IDs of the requests that await review or publication, by namespace and then by ID. Audit events follow this
    /// order.
    fn open_requests(&self) -> Result<Vec<RequestId>, Self::Error>;
    /// The IDs of the published requests that have yet to expire.
    fn expiring_requests(&self) -> Result<Vec<RequestId>, Self::Error>;
    /// The IDs of the open requests in `namespace` itself, in the order of [`Self::open_requests`]. The default
    /// implementation loads every open request, so a store with an index should override it.
    fn open_requests_in(&self, namespace: &NamespacePath) -> Result<Vec<RequestId>, Self::Error> {
        let mut ids = Vec::new();
        for id in self.open_requests()? {
            if self
                .request(&id)?
                .is_some_and(|request| request.namespace == *namespace)
            {
                ids.push(id);
            }
        }
        Ok(ids)
    }
    /// A live key, draft or open request that prevents deleting the namespace, preferred in that order. Descendants
    /// are not considered.
    fn occupant(&self, path: &NamespacePath) -> Result<Option<Occupant>, Self::Error>;
    /// Returns whether any key of the namespace has a draft.
    fn has_drafts(&self, path: &NamespacePath) -> Result<bool, Self::Error>;
    /// The first `limit` keys of the namespace that have a draft, in order.
    fn draft_keys(&self, path: &NamespacePath, limit: usize) -> Result<Vec<ConfigKey>, Self::Error>;
    /// Returns whether any key has history at `path`, including keys of a deleted namespace.
    fn has_entries(&self, path: &NamespacePath) -> Result<bool, Self::Error>;
    /// Log index of the last change to a value or a `final` flag in the namespace; 0 before the first.
    fn content_revision(&self, path: &NamespacePath) -> Result<u64, Self::Error>;
    /// Returns whether a namespace below `path`, which is not `/`, has had a value or has been deleted.
    fn was_used_below(&self, path: &NamespacePath) -> Result<bool, Self::Error>;
    fn draft(&self, namespace: &NamespacePath, key: &ConfigKey) -> Result<Option<Draft>, Self::Error>;
    fn schema(&self, reference: &SchemaReference) -> Result<Option<StoredSchema>, Self::Error>;
    /// Every stored revision, ordered by path and number.
    fn schema_revisions(&self) -> Result<Vec<SchemaReference>, Self::Error>;
    /// Those of [`Self::schema_revisions`] that are at `path`.
    fn schema_revisions_at(&self, path: &NamespacePath) -> Result<Vec<SchemaReference>, Self::Error> {
        let mut revisions = self.schema_revisions()?;
        revisions.retain(|reference| reference.path == *path);
        Ok(revisions)
    }
    /// Whatever may name the stored schema at a path directly, in order. The default implementation lists everything, so
    /// a store with an index should override it.
    fn possible_schema_users(&self, _path: &NamespacePath) -> Result<Vec<SchemaUser>, Self::Error> {
        let root = NamespacePath::root();
        let namespaces = self.namespace(&root)?.into_iter().chain(self.namespaces_below(&root)?);
        let mut users: Vec<_> = namespaces.map(|it| SchemaUser::Namespace(it.path.clone())).collect();
        for id in self.open_requests()? {
            users.extend(self.request(&id)?.map(|it| SchemaUser::Request(it.namespace, id)));
        }
        users.extend(self.schema_revisions()?.into_iter().map(SchemaUser::Schema));
        Ok(users)
    }
    /// The last revision that was stored at `path`, even if it is deleted; 0 before the first.
    fn last_schema_revision(&self, path: &NamespacePath) -> Result<u64, Self::Error>;
    fn api_key(&self, name: &str) -> Result<Option<ApiKeyRecord>, Self::Error>;
    /// The API keys whose scope is at or below `path`, which is not `/`, in no order.
    fn api_keys_within(&self, path: &NamespacePath) -> Result<Vec<ApiKeyRecord>, Self::Error>;
    /// An unfinished webhook delivery.
    fn delivery(&self, id: &str) -> Result<Option<Delivery>, Self::Error>;
    /// The delivery statistics of a webhook target, or `None` before its first delivery.
    fn target_health(&self, namespace: &NamespacePath, target: &str) -> Result<Option<TargetHealth>, Self::Error>;
    /// The idempotency record for the key with this digest, even if it has expired.
    fn idempotency(&self, key: Digest) -> Result<Option<IdempotencyRecord>, Self::Error>;
    /// Up to `limit` idempotency keys that expired before `time`, oldest first.
    fn ended_idempotency(&self, time: Timestamp, limit: usize) -> Result<Vec<(Timestamp, Digest)>, Self::Error>;
    fn audit_head(&self) -> Result<AuditHead, Self::Error>;
    fn audit_event(&self, index: u64, seq: u32) -> Result<Option<AuditEvent>, Self::Error>;
    /// The old and new settings of an audit event.
    fn event_settings(&self, index: u64, seq: u32) -> Result<Option<SettingsRecord>, Self::Error>;
}

/// Something that can bind a stored schema, or refer to it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SchemaUser {
    Namespace(NamespacePath),
    /// An open request for the settings of that namespace.
    Request(NamespacePath, RequestId),
    Schema(SchemaReference),
}

/// Content that prevents a namespace from being deleted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Occupant {
    Key(ConfigKey),
    Draft(ConfigKey),
    Request(RequestId),
}

impl std::fmt::Display for Occupant {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Key(key) => write!(formatter, "the live key {key}"),
            Self::Draft(key) => write!(formatter, "a draft of {key}"),
            Self::Request(id) => write!(formatter, "the open publish request {id}"),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct StoredSchema {
    pub reference: SchemaReference,
    /// Canonical JSON text.
    pub text: String,
    pub stored_by: crate::principal::Principal,
    pub stored_at: Timestamp,
    /// The owner, if it is not the schema's own path.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub team_path: Option<NamespacePath>,
}

/// A [`crate::settings_diff::SettingsDiff`] in the form that is kept for good.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct SettingsRecord {
    /// Log index of the audit event.
    pub index: u64,
    /// The event's position within that log entry.
    pub seq: u32,
    /// JSON text.
    pub before: String,
    /// JSON text.
    pub after: String,
}

/// See [`StateView::key_holders_below`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KeyHolders {
    Any,
    Only(BTreeSet<NamespacePath>),
}

impl KeyHolders {
    pub fn may_include(&self, path: &NamespacePath) -> bool {
        match self {
            Self::Any => true,
            Self::Only(paths) => paths.contains(path),
        }
    }
}

/// A row change that apply returns for the store to write. A put replaces the row with the same key.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(
    clippy::large_enum_variant,
    reason = "the variants are public, and changes are short-lived"
)]
pub enum Change {
    PutCluster(ClusterRecord),
    /// Stores a stamp key under its `key_id`.
    PutStampKey(StampKey),
    PutNonce {
        nonce: String,
        request_id: RequestId,
    },
    /// Marks an object's spec as published by the given request. With a digest of zeros, names the last request of a
    /// `ConfigSet`. With empty names and the digest of a path, names the recursive deletion that has ended it.
    PutAppliedSpec {
        kubernetes_namespace: String,
        name: String,
        spec_digest: Digest,
        request_id: RequestId,
    },
    /// Stores a namespace under its path.
    PutNamespace(Box<ConfigNamespace>),
    /// Records that the object `kubernetes_namespace/name` claims `path`.
    PutClaim {
        kubernetes_namespace: String,
        name: String,
        path: NamespacePath,
    },
    DeleteClaim {
        kubernetes_namespace: String,
        name: String,
    },
    /// Stores a key's entry under its namespace and key.
    PutEntry(ConfigEntry),
    /// Stores a version under its namespace, key and number. Only a sweep or the extension of an activation overwrites
    /// one, and keeps its digest.
    PutVersion(Box<Version>),
    /// Stores a publish request under its ID.
    PutRequest(Box<PublishRequest>),
    /// Stores a comment under its request and number.
    PutComment(Box<Comment>),
    DeleteNamespace(NamespacePath),
    /// Deletes a version that is past retention.
    DeleteVersion {
        namespace: NamespacePath,
        key: ConfigKey,
        number: u64,
    },
    /// Sets a namespace's content revision: the log index of the last change to its values.
    PutContentRevision {
        path: NamespacePath,
        revision: u64,
    },
    /// Stores a draft under its namespace and key.
    PutDraft(Box<Draft>),
    DeleteDraft {
        namespace: NamespacePath,
        key: ConfigKey,
    },
    /// Stores a revision of a schema, and makes it the latest revision at its path.
    PutSchema(Box<StoredSchema>),
    /// Deletes a revision. Its number is never reused, because manifests and caches identify a text by it.
    DeleteSchema(SchemaReference),
    /// Stores an API key under its name.
    PutApiKey(Box<ApiKeyRecord>),
    /// Stores an unfinished webhook delivery under its ID.
    PutDelivery(Box<Delivery>),
    /// Removes a webhook delivery that succeeded or was abandoned.
    DeleteDelivery {
        id: String,
    },
    /// Stores a webhook target's delivery statistics under its namespace and name.
    PutTargetHealth(Box<TargetHealth>),
    /// Stores the outcome of a write under its idempotency key.
    PutIdempotency(Box<IdempotencyRecord>),
    DeleteIdempotency {
        ends_at: Timestamp,
        key: Digest,
    },
    /// Appends an audit event under its log index and sequence number, and advances the audit head.
    AppendAudit(Box<AuditEvent>),
    /// Overwrites an audit event with its erased form.
    ReplaceAudit(Box<AuditEvent>),
    /// Stores the old and new settings of an audit event under that event's log index and sequence number.
    PutSettingsRecord(Box<SettingsRecord>),
    /// Adds an ancestor's audit events to the audit views of the namespaces whose effective values they changed.
    PutInheritedEvents(InheritedEvents),
    /// Records that the log entry `index` creates or deletes a namespace, which inherits events only while it exists.
    MarkLifetime {
        path: NamespacePath,
        index: u64,
        is_created: bool,
    },
    /// Like [`Self::PutInheritedEvents`] before cluster version 10, for one event and one descendant.
    ListInheritedEvent {
        /// The descendant whose audit view lists the event.
        namespace: NamespacePath,
        /// Log index of the event.
        index: u64,
        /// The event's position within that log entry.
        seq: u32,
    },
    /// Like [`Self::ListInheritedEvent`], for the consecutive events from `first` to `last`.
    ListInheritedRun {
        namespace: NamespacePath,
        index: u64,
        first: u32,
        last: u32,
    },
    /// Stores the keys of a `ConfigSet` under its config namespace and name.
    PutManagedKeys(Box<ManagedKeys>),
    DeleteManagedKeys {
        namespace: NamespacePath,
        set: String,
    },
}
