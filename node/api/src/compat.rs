//! Names from releases 0.1.0 and 0.2.0, kept so that dependent crates still compile. Nothing in this workspace uses them.

#![allow(missing_docs, clippy::pedantic, clippy::wrong_self_convention, reason = "released signatures")]

#[cfg(feature = "client")]
pub(crate) mod client { pub use crate::client::{FormattedValue as Represented, GovernedResult as Governed, LongPollChange as WaitedChange, LongPollResult as Waited, OperatorClient as CourierClient, OperatorClientOptions as CourierOptions, RollbackResult as RolledBack, WatchEvent as Watched}; }
pub(crate) mod cursor { pub use crate::cursor::{decode as read, encode as write}; }
pub(crate) mod internal { pub use crate::internal::{ClusterGovernanceStatus as ClusterStanding, CommandResponse as Recorded, InitialiseRequest as Initialise}; }
pub(crate) mod limits { pub use crate::limits::{REQUESTS_SCANNED as REQUESTS_LOOKED_AT, STALL_TIME as STANDSTILL, WATCHES_PER_PRINCIPAL as WATCHES_OF_ONE}; }
pub(crate) mod projection { pub use crate::projection::{CompareResponse as Compared, NamespaceStatus as NamespaceStanding}; }
pub(crate) mod target { pub use crate::target::strip_route_prefix as behind; }
pub(crate) mod webhook { pub use crate::webhook::AddressClass as Reach; }
pub(crate) mod yaml { pub use crate::yaml::from_json as of_json; }

#[deprecated = "renamed; use the item that it forwards to"]
mod methods {
    use confman_core::entry::EntryMeta;
    use confman_core::ids::{ConfigKey, NamespacePath, Timestamp};
    use confman_core::namespace::ConfigNamespace;
    use confman_core::outcome::Outcome;
    use confman_core::proposal::GovernCluster;
    use confman_core::value::ConfigValue;
    use crate::change_set::KeyChangeBody;
    use crate::client::{BuildError, Client, ClientError, FormattedValue, GovernedResult, OperatorClient};
    use crate::config::MetaPatch;
    use crate::internal::{ClusterGovernanceStatus, CommandResponse};
    use crate::limits::Limit;
    use crate::namespaces::NamespaceView;
    use crate::projection::NamespaceStatus;
    use crate::reading::Representation;
    use std::sync::Arc;
    use std::time::Duration;

    impl KeyChangeBody {
        pub fn of(key: ConfigKey, value: Option<&ConfigValue>) -> Self { Self::put_or_delete(key, value) }
    }
    impl Limit {
        pub const fn time(&self) -> Duration { self.duration() }
    }
    impl MetaPatch {
        pub fn over(self, meta: EntryMeta) -> EntryMeta { self.apply_to(meta) }
    }
    impl NamespaceStatus {
        pub const MOST: usize = Self::MAX_COUNT;
    }
    impl NamespaceView {
        pub fn within(namespace: &ConfigNamespace, lineage: &[Arc<ConfigNamespace>], now: Timestamp) -> Self { Self::with_effective_settings(namespace, lineage, now) }
    }
    #[cfg(feature = "client")]
    impl Client {
        pub async fn description(&self, namespace: &NamespacePath, key: &ConfigKey) -> Result<Option<EntryMeta>, ClientError> { self.metadata(namespace, key).await }
        pub async fn represented_value(&self, namespace: &NamespacePath, key: &ConfigKey, form: Representation) -> Result<Option<FormattedValue>, ClientError> { self.formatted_value(namespace, key, form).await }
        pub async fn represented_effective_value(&self, namespace: &NamespacePath, key: &ConfigKey, form: Representation) -> Result<Option<FormattedValue>, ClientError> { self.formatted_effective_value(namespace, key, form).await }
        pub async fn describe(&self, namespace: &NamespacePath, key: &ConfigKey, changes: &MetaPatch) -> Result<GovernedResult<EntryMeta>, ClientError> { self.update_metadata(namespace, key, changes).await }
    }
    #[cfg(feature = "client")]
    impl OperatorClient {
        pub fn only(&self, endpoint: &str) -> Result<Self, BuildError> { self.for_endpoint(endpoint) }
        pub async fn govern(&self, body: &GovernCluster) -> Result<CommandResponse<Outcome>, ClientError> { self.set_governance(body).await }
        pub async fn cluster_standing(&self) -> Result<ClusterGovernanceStatus, ClientError> { self.governance_status().await }
        pub async fn standing(&self, path: &NamespacePath) -> Result<NamespaceStatus, ClientError> { self.namespace_status(path).await }
    }
}
