//! Names from earlier releases, kept so that dependent crates still compile. Nothing in this workspace uses them.

#![allow(
    missing_docs,
    clippy::pedantic,
    clippy::wrong_self_convention,
    reason = "released signatures"
)]

#[cfg(feature = "client")]
pub(crate) mod client {
    pub use crate::client::{
        FormattedValue as Represented, GovernedResult as Governed, LongPollChange as WaitedChange,
        LongPollResult as Waited, OperatorClient as CourierClient, OperatorClientOptions as CourierOptions,
        RollbackResult as RolledBack, WatchEvent as Watched,
    };
}
pub(crate) mod cursor {
    pub use crate::cursor::{decode as read, encode as write};
}
pub(crate) mod internal {
    pub use crate::internal::{
        ClusterGovernanceStatus as ClusterStanding, CommandResponse as Recorded, InitialiseRequest as Initialise,
        ReviewSource as ReviewOf,
    };
}
pub(crate) mod limits {
    pub use crate::limits::{
        REQUESTS_SCANNED as REQUESTS_LOOKED_AT, STALL_TIMEOUT as STANDSTILL, WATCHES_PER_PRINCIPAL as WATCHES_OF_ONE,
        markdown_table as table,
    };
}
pub(crate) mod projection {
    pub use crate::projection::{
        CompareRequest as CompareValues, CompareResponse as Compared, NamespaceStatus as NamespaceStanding,
    };
}
pub(crate) mod target {
    pub use crate::target::{
        DIFF_SUFFIX as DIFF, META_SUFFIX as META, parse_key as key, parse_namespace as namespace,
        parse_request_id as request_id, parse_suffixed_key as suffixed_key, strip_route_prefix as behind,
    };
}
pub(crate) mod webhook {
    pub use crate::webhook::{AddressClass as Reach, classify_address as classify};
}
pub(crate) mod yaml {
    pub use crate::yaml::{from_json as of_json, from_json_with_block_scalars as with_block_scalars};
}
pub(crate) mod audit {
    pub use crate::audit::VerifiedChain as Chain;
}
pub(crate) mod config {
    pub use crate::config::write_value_view as render;
}
pub(crate) mod history {
    pub use crate::history::is_value_hidden as is_hidden;
}
pub(crate) mod openapi {
    pub use crate::openapi::render_document as document;
}
pub(crate) mod publish_request {
    pub use crate::publish_request::{KeyChangeContent as Content, PublishingOptions as Terms};
}
pub(crate) mod watch {
    pub use crate::watch::{
        CHANGE_SET_END_EVENT as CHANGE_SET_END, CLOSED_EVENT as CLOSED, READY_EVENT as READY, RESET_EVENT as RESET,
    };
}

#[deprecated = "renamed; use the item that it forwards to"]
mod methods {
    use crate::api_keys::ApiKeyView;
    use crate::change_set::{KeyChangeBody, KeyChangeView};
    use crate::config::{KeyView, MetaPatch};
    use crate::diff::DiffView;
    use crate::draft::DraftView;
    use crate::effective::EffectiveValueView;
    use crate::history::VersionView;
    use crate::limits::Limit;
    use crate::namespaces::{FreezeView, NamespaceView};
    use crate::projection::NamespaceStatus;
    use crate::publish_request::{PublishRequestItem, PublishRequestView, RefusalView, WaitingView};
    use crate::schema::SchemaView;
    use crate::watch::{ChangeKind, ChangeView};
    use confman_core::api_key::ApiKeyRecord;
    use confman_core::audit::{AuditAction, AuditEvent};
    use confman_core::diff::Diff;
    use confman_core::entry::{Draft, EntryMeta, Version};
    use confman_core::hold::Hold;
    use confman_core::ids::{ConfigKey, Timestamp};
    use confman_core::namespace::ConfigNamespace;
    use confman_core::outcome::Rejection;
    use confman_core::publish_request::{PublishRequest, RequestedChange};
    use confman_core::state::StoredSchema;
    use confman_core::value::ConfigValue;
    use std::sync::Arc;
    use std::time::Duration;

    impl crate::problem::ProblemType {
        pub const fn of(rejection: &Rejection) -> Self {
            Self::for_rejection(rejection)
        }
    }
    impl KeyChangeBody {
        pub fn of(key: ConfigKey, value: Option<&ConfigValue>) -> Self {
            Self::put_or_delete(key, value)
        }
    }
    impl Limit {
        pub fn text(&self) -> String {
            self.format_value()
        }
        pub const fn time(&self) -> Duration {
            self.duration()
        }
    }
    impl MetaPatch {
        pub fn over(self, meta: EntryMeta) -> EntryMeta {
            self.apply_to(meta)
        }
    }
    impl NamespaceStatus {
        pub const MOST: usize = Self::MAX_COUNT;
    }
    impl NamespaceView {
        pub fn of(namespace: &ConfigNamespace) -> Self {
            Self::from_namespace(namespace)
        }
        pub fn within(namespace: &ConfigNamespace, lineage: &[Arc<ConfigNamespace>], now: Timestamp) -> Self {
            Self::with_effective_settings(namespace, lineage, now)
        }
    }
    impl ApiKeyView {
        pub fn of(key: &ApiKeyRecord, last_used_at: Option<Timestamp>) -> Self {
            Self::from_record(key, last_used_at)
        }
    }
    impl ChangeKind {
        pub const fn of(action: AuditAction) -> Self {
            Self::from_action(action)
        }
    }
    impl ChangeView {
        pub fn of(event: &AuditEvent) -> Self {
            Self::from_event(event)
        }
    }
    impl DiffView {
        pub fn of(diff: Diff, masked: bool) -> Self {
            Self::from_diff(diff, masked)
        }
    }
    impl DraftView {
        pub fn of(draft: Draft, sensitive: bool) -> Self {
            Self::from_draft(draft, sensitive)
        }
    }
    impl EffectiveValueView {
        pub fn of(version: &Version, deprecated: Option<String>) -> Option<Self> {
            Self::from_version(version, deprecated)
        }
    }
    impl FreezeView {
        pub fn at(lineage: &[Arc<ConfigNamespace>], time: Timestamp) -> Option<Self> {
            Self::active_at(lineage, time)
        }
    }
    impl KeyChangeView {
        pub fn of(change: RequestedChange<'_>) -> Option<Self> {
            Self::from_change(change)
        }
    }
    impl KeyView {
        pub fn of(version: &Version) -> Option<Self> {
            Self::from_version(version)
        }
    }
    impl PublishRequestItem {
        pub fn of(request: &PublishRequest) -> Self {
            Self::from_request(request)
        }
    }
    impl PublishRequestView {
        pub fn of(request: PublishRequest) -> Option<Self> {
            Self::from_request(request)
        }
    }
    impl RefusalView {
        pub fn of(rejection: &Rejection) -> Self {
            Self::from_rejection(rejection)
        }
    }
    impl SchemaView {
        pub fn of(stored: StoredSchema) -> Option<Self> {
            Self::from_stored(stored)
        }
    }
    impl VersionView {
        pub fn of(version: Version, values: bool) -> Self {
            Self::from_version(version, values)
        }
    }
    impl WaitingView {
        pub fn of(hold: Hold<'_>) -> Self {
            Self::from_hold(hold)
        }
    }
}

#[cfg(feature = "client")]
#[deprecated = "renamed; use the item that it forwards to"]
mod client_methods {
    use crate::api_keys::ApiKeyView;
    use crate::audit::AuditEventView;
    use crate::client::{
        AuditOrder, AuditQuery, BuildError, Client, ClientError, FormattedValue, GovernedResult, KeyFilter,
        OperatorClient, RequestFilter, Session,
    };
    use crate::cluster::{BackupsView, ClusterStatusView, StampKeysView};
    use crate::config::{ConfigValueView, KeyView, MetaPatch};
    use crate::draft::DraftView;
    use crate::effective::EffectiveValueView;
    use crate::history::{VersionDiffView, VersionView};
    use crate::internal::{ClusterGovernanceStatus, CommandResponse, NodeStatus, RequestReference};
    use crate::listing::{Page, Paging};
    use crate::namespaces::{NamespaceView, SchemaBindingView, WorkflowView};
    use crate::parse::ParsedView;
    use crate::projection::{
        CompareRequest, CompareResponse, NamespaceStatus, Projection, ProjectionQuery, Publication,
    };
    use crate::publish_request::{PublishRequestItem, PublishRequestView};
    use crate::reading::{Representation, ViewRepresentation};
    use crate::schema::{SchemaReport, SchemaView};
    use crate::webhook::WebhooksView;
    use crate::whoami::HealthView;
    use confman_core::cluster::StampKey;
    use confman_core::entry::EntryMeta;
    use confman_core::identity::Identity;
    use confman_core::ids::{ConfigKey, NamespacePath, RequestId};
    use confman_core::login::RequestHead;
    use confman_core::namespace::{ConfigNamespace, RoleAssignments, SchemaBinding};
    use confman_core::outcome::Outcome;
    use confman_core::proposal::{FailedRollout, GovernCluster};
    use confman_core::publish_request::RequestState;

    impl Client {
        pub async fn audit(
            &self,
            namespace: &NamespacePath,
            query: &AuditQuery,
            order: AuditOrder,
            paging: &Paging,
        ) -> Result<Page<AuditEventView>, ClientError> {
            self.list_audit_events(namespace, query, order, paging).await
        }
        pub async fn cluster_status(&self) -> Result<ClusterStatusView, ClientError> {
            self.get_cluster_status().await
        }
        pub async fn backups(&self) -> Result<BackupsView, ClientError> {
            self.list_backups().await
        }
        pub async fn stamp_keys(&self) -> Result<StampKeysView, ClientError> {
            self.list_stamp_keys().await
        }
        pub async fn namespaces(&self, paging: &Paging) -> Result<Page<NamespaceView>, ClientError> {
            self.list_namespaces(paging).await
        }
        pub async fn namespace(&self, namespace: &NamespacePath) -> Result<Option<NamespaceView>, ClientError> {
            self.get_namespace(namespace).await
        }
        pub async fn roles(&self, namespace: &NamespacePath) -> Result<Option<RoleAssignments>, ClientError> {
            self.get_roles(namespace).await
        }
        pub async fn workflow(&self, namespace: &NamespacePath) -> Result<Option<WorkflowView>, ClientError> {
            self.get_workflow(namespace).await
        }
        pub async fn schema_binding(
            &self,
            namespace: &NamespacePath,
        ) -> Result<Option<SchemaBindingView>, ClientError> {
            self.get_schema_binding(namespace).await
        }
        pub async fn try_schema(
            &self,
            namespace: &NamespacePath,
            schema: Option<SchemaBinding>,
        ) -> Result<SchemaReport, ClientError> {
            self.dry_run_schema_binding(namespace, schema).await
        }
        pub async fn webhooks(&self, namespace: &NamespacePath) -> Result<Option<WebhooksView>, ClientError> {
            self.get_webhooks(namespace).await
        }
        pub async fn schema(
            &self,
            path: &NamespacePath,
            revision: Option<u64>,
        ) -> Result<Option<SchemaView>, ClientError> {
            self.get_schema(path, revision).await
        }
        pub async fn issued_keys(&self, paging: &Paging) -> Result<Page<ApiKeyView>, ClientError> {
            self.list_api_keys(paging).await
        }
        pub async fn identity(&self) -> Result<Identity, ClientError> {
            self.get_identity().await
        }
        pub async fn health(&self) -> Result<HealthView, ClientError> {
            self.check_liveness().await
        }
        pub async fn readiness(&self, quorum: bool) -> Result<HealthView, ClientError> {
            self.check_readiness(quorum).await
        }
        pub async fn openapi(&self) -> Result<String, ClientError> {
            self.get_openapi_document().await
        }
        pub async fn value(
            &self,
            namespace: &NamespacePath,
            key: &ConfigKey,
        ) -> Result<Option<ConfigValueView>, ClientError> {
            self.get_value(namespace, key).await
        }
        pub async fn value_of_version(
            &self,
            namespace: &NamespacePath,
            key: &ConfigKey,
            version: u64,
        ) -> Result<Option<ConfigValueView>, ClientError> {
            self.get_value_at_version(namespace, key, version).await
        }
        pub async fn keys(
            &self,
            namespace: &NamespacePath,
            filter: &KeyFilter,
            paging: &Paging,
        ) -> Result<Page<KeyView>, ClientError> {
            self.list_keys(namespace, filter, paging).await
        }
        pub async fn values(
            &self,
            namespace: &NamespacePath,
            filter: &KeyFilter,
            paging: &Paging,
        ) -> Result<Page<ConfigValueView>, ClientError> {
            self.list_values(namespace, filter, paging).await
        }
        pub async fn effective_file(
            &self,
            namespace: &NamespacePath,
            representation: ViewRepresentation,
        ) -> Result<String, ClientError> {
            self.get_effective_file(namespace, representation).await
        }
        pub async fn effective(
            &self,
            namespace: &NamespacePath,
            paging: &Paging,
        ) -> Result<Page<EffectiveValueView>, ClientError> {
            self.list_effective_values(namespace, paging).await
        }
        pub async fn effective_value(
            &self,
            namespace: &NamespacePath,
            key: &ConfigKey,
        ) -> Result<Option<EffectiveValueView>, ClientError> {
            self.get_effective_value(namespace, key).await
        }
        pub async fn history(
            &self,
            namespace: &NamespacePath,
            key: &ConfigKey,
            values: bool,
            paging: &Paging,
        ) -> Result<Option<Page<VersionView>>, ClientError> {
            self.list_versions(namespace, key, values, paging).await
        }
        pub async fn version_diff(
            &self,
            namespace: &NamespacePath,
            key: &ConfigKey,
            argument2: (Option<u64>, Option<u64>),
        ) -> Result<Option<VersionDiffView>, ClientError> {
            self.diff_versions(namespace, key, argument2).await
        }
        pub async fn drafts(&self, namespace: &NamespacePath, paging: &Paging) -> Result<Page<DraftView>, ClientError> {
            self.list_drafts(namespace, paging).await
        }
        pub async fn draft(
            &self,
            namespace: &NamespacePath,
            key: &ConfigKey,
        ) -> Result<Option<DraftView>, ClientError> {
            self.get_draft(namespace, key).await
        }
        pub async fn publish_requests(
            &self,
            filter: &RequestFilter,
            paging: &Paging,
        ) -> Result<Page<PublishRequestItem>, ClientError> {
            self.list_publish_requests(filter, paging).await
        }
        pub async fn publish_request(&self, id: &RequestId) -> Result<Option<PublishRequestView>, ClientError> {
            self.get_publish_request(id).await
        }
        pub async fn parse(&self, file: Vec<u8>, options: &[(&'static str, &str)]) -> Result<ParsedView, ClientError> {
            self.parse_file(file, options).await
        }
        pub async fn description(
            &self,
            namespace: &NamespacePath,
            key: &ConfigKey,
        ) -> Result<Option<EntryMeta>, ClientError> {
            self.get_metadata(namespace, key).await
        }
        pub async fn represented_value(
            &self,
            namespace: &NamespacePath,
            key: &ConfigKey,
            form: Representation,
        ) -> Result<Option<FormattedValue>, ClientError> {
            self.get_formatted_value(namespace, key, form).await
        }
        pub async fn represented_effective_value(
            &self,
            namespace: &NamespacePath,
            key: &ConfigKey,
            form: Representation,
        ) -> Result<Option<FormattedValue>, ClientError> {
            self.get_formatted_effective_value(namespace, key, form).await
        }
        pub async fn describe(
            &self,
            namespace: &NamespacePath,
            key: &ConfigKey,
            changes: &MetaPatch,
        ) -> Result<GovernedResult<EntryMeta>, ClientError> {
            self.update_metadata(namespace, key, changes).await
        }
    }
    impl OperatorClient {
        pub async fn status(&self) -> Result<NodeStatus, ClientError> {
            self.get_status().await
        }
        pub async fn stamp_keys(&self) -> Result<Vec<StampKey>, ClientError> {
            self.list_stamp_keys().await
        }
        pub async fn namespaces(&self) -> Result<Vec<ConfigNamespace>, ClientError> {
            self.list_namespaces().await
        }
        pub async fn namespaces_of(
            &self,
            path: &NamespacePath,
            argument1: (&str, &str),
        ) -> Result<Vec<ConfigNamespace>, ClientError> {
            self.list_namespaces_for_object(path, argument1).await
        }
        pub async fn publish_request(&self, id: &RequestId) -> Result<Option<PublishRequestView>, ClientError> {
            self.get_publish_request(id).await
        }
        pub async fn publish_requests(&self, state: RequestState) -> Result<Vec<RequestReference>, ClientError> {
            self.list_publish_requests(state).await
        }
        pub async fn projection(&self, query: &ProjectionQuery) -> Result<Projection, ClientError> {
            self.get_projection(query).await
        }
        pub async fn publications(
            &self,
            namespace: &NamespacePath,
            effective: bool,
            after: u64,
            up_to: u64,
        ) -> Result<Vec<Publication>, ClientError> {
            self.list_publications(namespace, effective, after, up_to).await
        }
        pub async fn undo_rollout(
            &self,
            id: &RequestId,
            rollout: FailedRollout,
        ) -> Result<CommandResponse<Outcome>, ClientError> {
            self.undo_after_failed_rollout(id, rollout).await
        }
        pub async fn compare(&self, body: &CompareRequest) -> Result<CompareResponse, ClientError> {
            self.compare_values(body).await
        }
        pub fn only(&self, endpoint: &str) -> Result<Self, BuildError> {
            self.for_endpoint(endpoint)
        }
        pub async fn govern(&self, body: &GovernCluster) -> Result<CommandResponse<Outcome>, ClientError> {
            self.set_governance(body).await
        }
        pub async fn cluster_standing(&self) -> Result<ClusterGovernanceStatus, ClientError> {
            self.get_governance_status().await
        }
        pub async fn standing(&self, path: &NamespacePath) -> Result<NamespaceStatus, ClientError> {
            self.get_namespace_status(path).await
        }
    }
    impl Session {
        pub async fn token(&self, request: RequestHead, body: &[u8]) -> Result<String, ClientError> {
            self.sign_token(request, body).await
        }
    }
}
