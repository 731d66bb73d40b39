//! Names from earlier releases, kept so that dependent crates still compile. Nothing in this workspace uses them.

#![allow(
    missing_docs,
    clippy::pedantic,
    clippy::wrong_self_convention,
    reason = "released signatures"
)]

pub(crate) mod backup {
    pub use crate::backup::BackupContents as Gathered;
}
pub(crate) mod keys {
    pub use crate::keys::{
        API_KEYS_BY_HASH_PREFIX as API_KEYS_BY_HASH, API_KEYS_PREFIX as API_KEYS, APPLIED_ROW_KEY as APPLIED,
        APPLIED_SPECS_PREFIX as APPLIED_SPECS, AUDIT_BY_SUBTREE_PREFIX as AUDIT_OF_SUBTREE,
        AUDIT_EVENTS_PREFIX as AUDIT_EVENTS, AUDIT_HEAD_KEY as AUDIT_HEAD, CLAIMS_PREFIX as CLAIMS,
        CLUSTER_RECORD_KEY as CLUSTER, COMMITTED_KEY as COMMITTED, CONTENT_REVISIONS_PREFIX as CONTENT_REVISIONS,
        DELIVERIES_PREFIX as DELIVERIES, DRAFTS_PREFIX as DRAFTS, ENTRIES_PREFIX as ENTRIES,
        IDEMPOTENCY_BY_EXPIRY_PREFIX as IDEMPOTENCY_BY_END, IDEMPOTENCY_PREFIX as IDEMPOTENCY,
        LATEST_SCHEMA_REVISIONS_PREFIX as LAST_SCHEMAS, LIVE_VALUES_PREFIX as LIVE, LOG_FAMILY as LOG,
        LOG_FORMAT_KEY as LOG_FORMAT, META_FAMILY as META, NAMESPACES_PREFIX as NAMESPACES, NONCES_PREFIX as NONCES,
        OPEN_REQUESTS_BY_SUBTREE_PREFIX as OPEN_REQUESTS_OF_SUBTREE, OPEN_REQUESTS_PREFIX as OPEN_REQUESTS,
        PURGED_KEY as PURGED, REQUESTS_BY_STATE_PREFIX as REQUESTS_BY_STATE,
        REQUESTS_BY_SUBTREE_PREFIX as REQUESTS_OF_SUBTREE, REQUESTS_PREFIX as REQUESTS, SCHEMAS_PREFIX as SCHEMAS,
        STAMP_KEYS_PREFIX as STAMP_KEYS, STATE_FORMAT_KEY as STATE_FORMAT, TARGET_HEALTH_PREFIX as TARGET_HEALTH,
        VERSIONS_PREFIX as VERSIONS, VOTE_KEY as VOTE, api_key_hash_index_key as api_key_by_hash,
        api_key_hash_index_prefix as api_keys_by_hash, api_key_row_key as api_key, applied_spec_key as applied_spec,
        audit_event_key as audit_event, audit_subtree_index_key as audit_in_subtree,
        audit_subtree_index_prefix as audit_of_subtree, claim_key as claim, content_revision_key as content_revision,
        delivery_key as delivery, draft_key as draft, drafts_prefix as drafts, entries_prefix as entries,
        entry_key as entry, idempotency_expiry_index_key as idempotency_by_end, idempotency_record_key as idempotency,
        latest_schema_revision_key as last_schema, live_value_key as live, live_values_prefix as live_prefix,
        log_entry_key as log_entry, namespace_key as namespace, nonce_key as nonce,
        open_request_index_key as open_request, open_request_index_prefix as open_requests,
        parse_audit_position as audit_position, parse_idempotency_expiry_index_key as ended_idempotency,
        parse_log_index as log_index, parse_open_request_id as id_of_open_request, prefix_upper_bound as end_of_prefix,
        request_key as request, request_state_index_key as request_by_state,
        request_state_index_prefix as requests_by_state, request_subtree_index_key as request_of_subtree,
        request_subtree_index_prefix as requests_of_subtree, schema_key as schema, schema_revisions_prefix as schemas,
        stamp_key_row_key as stamp_key, target_health_key as target_health, version_key as version,
        versions_prefix as versions,
    };
}
pub(crate) mod root {
    pub use crate::{
        ApplyEvent as ApplyStep, NewClusterSpec as NewCluster, NodeIdentity as Identity, ProposalResult as Verdict,
        ScanOrder as Order, read_last_log_position as end_of_log, remove_set_aside_data as remove_set_aside,
        set_aside_cluster_data as set_aside,
    };
    pub use crate::{EntryResult as Answer, FilterAction as Take, PageBudget as Room, RebuildSummary as Rebuilt};
    pub mod planted {
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Mistake {
            AcknowledgedBeforeSync,
            AppliedOutsideTheBatch,
            LeaderReadsAlone,
            UnknownCalledRefused,
            WatchSkipsChanges,
        }
        impl Mistake {
            pub const fn name(self) -> &'static str {
                [
                    "acknowledged-before-sync",
                    "applied-outside-the-batch",
                    "leader-reads-alone",
                    "unknown-called-refused",
                    "watch-skips-changes",
                ][self as usize]
            }
        }
        pub const fn is_planted(_: Mistake) -> bool {
            false
        }
    }
}
pub(crate) mod types {
    pub use crate::types::{EntryResult as Answer, ProposalResult as Verdict, to_log_position as log_position};
}
pub(crate) mod snapshot {
    pub use crate::snapshot::{FILES_DIR_NAME as FILES, MANIFEST_FILE_NAME as MANIFEST};
}

#[deprecated = "renamed; use the item that it forwards to"]
mod methods {
    use crate::backup::{BackupContents, BackupError, BackupSource};
    use crate::codec::{InlineLiveRow, LiveRowHead};
    use crate::keys::Family;
    use crate::types::NodeId;
    use crate::{
        ApplyObserver, EncodedProposal, PageBudget, ReadError, Restore, SnapshotInbox, SnapshotManifest, StateReader,
        StoreStats,
    };
    use confman_core::entry::Version;
    use confman_core::ids::{ConfigKey, LogPosition, NamespacePath, RequestId};
    use confman_core::proposal::Checkpoint;
    use confman_core::publish_request::PublishRequest;
    use std::path::{Path, PathBuf};
    use std::sync::Arc;
    use std::time::Duration;
    use tokio::sync::watch;

    impl EncodedProposal {
        pub fn is_empty(&self) -> bool {
            self.as_bytes().is_empty()
        }
    }
    impl Family {
        pub fn of(key: &[u8]) -> Self {
            Self::for_key(key)
        }
    }
    impl InlineLiveRow {
        pub fn of(version: &[u8]) -> Self {
            Self::from_encoded_version(version)
        }
    }
    impl Restore {
        pub fn place(&self) -> PathBuf {
            self.download_dir()
        }
    }
    impl SnapshotInbox {
        pub fn there(&self, manifest: &SnapshotManifest) -> Vec<u32> {
            self.existing_files(manifest)
        }
    }
    impl StateReader {
        pub fn applied(&self) -> Option<LogPosition> {
            self.applied_position()
        }
        pub fn watch_applied(&self) -> watch::Receiver<Option<LogPosition>> {
            self.watch_applied_position()
        }
        pub fn live(&self, namespace: &NamespacePath, key: &ConfigKey) -> Result<Option<Arc<Version>>, ReadError> {
            self.get_live_version(namespace, key)
        }
        pub fn version(
            &self,
            namespace: &NamespacePath,
            key: &ConfigKey,
            number: u64,
        ) -> Result<Option<Version>, ReadError> {
            self.get_version(namespace, key, number)
        }
        pub fn request(&self, id: &RequestId) -> Result<Option<PublishRequest>, ReadError> {
            self.get_request(id)
        }
        pub fn kept_by(&self, id: NodeId) -> u64 {
            self.durable_index_of(id)
        }
    }
    impl StoreStats {
        pub fn observe_applies(&self, observer: ApplyObserver) {
            self.set_apply_observer(observer);
        }
        pub fn checkpoint(&self) -> Option<Checkpoint> {
            self.replica_checkpoint()
        }
        pub fn writes_for(&self) -> Duration {
            self.current_write_duration()
        }
    }
    impl BackupSource {
        pub fn gather(&self, log: &Path) -> Result<BackupContents, BackupError> {
            self.collect_backup(log)
        }
    }
    impl LiveRowHead {
        pub fn number(&self) -> u64 {
            self.version_number()
        }
    }
    impl PageBudget {
        pub const BYTES: usize = Self::DEFAULT_BYTES;
    }

    impl crate::SnapshotView<'_> {
        #[deprecated(note = "use `scan_candidates`")]
        pub fn search_candidates(
            &self,
            namespace: &NamespacePath,
            after: Option<&ConfigKey>,
            text: &str,
            budget: PageBudget,
        ) -> Result<crate::Page<Version, ConfigKey>, ReadError> {
            let text = text.to_uppercase();
            self.scan_candidates(namespace, after, |it| it.to_uppercase().contains(&text), budget)
        }
    }
}
