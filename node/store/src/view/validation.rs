//! Lets the validator read a snapshot. Most calls go to an inherent method, which takes precedence over the trait's.

use std::sync::Arc;

use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath, RequestId};
use confman_core::publish_request::PublishRequest;
use confman_core::rollout::{EarlierValues, Rollout};
use confman_core::schema_changes::SchemaChanges;
use confman_core::snapshot::{NamespaceMap, RolloutSnapshot, Snapshot};
use confman_core::validation_error::ReadFailure;

use super::{LiveRange, PageBudget, SnapshotView};
use crate::generation::ReadError;

impl ReadFailure for ReadError {}

impl Snapshot for SnapshotView<'_> {
    fn namespaces(&self) -> &Arc<NamespaceMap> {
        Self::namespaces(self)
    }

    fn get_live_version(&self, namespace: &NamespacePath, key: &ConfigKey) -> Result<Option<Version>, ReadError> {
        Self::get_live_version(self, namespace, key)
    }

    fn live_keys(&self, namespace: &NamespacePath, prefix: &str, limit: usize) -> Result<Vec<ConfigKey>, ReadError> {
        Self::live_keys(self, namespace, prefix, limit)
    }

    fn final_keys(&self, namespace: &NamespacePath) -> Result<Vec<ConfigKey>, ReadError> {
        Self::final_keys(self, namespace)
    }

    fn may_have_final_keys(&self, namespace: &NamespacePath, limit: usize) -> Result<bool, ReadError> {
        Self::may_have_final_keys(self, namespace, limit)
    }

    fn visit_live_page(
        &self,
        namespace: &NamespacePath,
        after: Option<&ConfigKey>,
        limit: usize,
        visit: impl FnMut(Version),
    ) -> Result<Option<ConfigKey>, ReadError> {
        let range = LiveRange {
            namespace,
            prefix: "",
            after,
        };
        self.visit_live_versions(range, &mut PageBudget::for_items(limit), visit)
    }

    fn effective_version(&self, layers: &[NamespacePath], key: &ConfigKey) -> Result<Option<Version>, ReadError> {
        Self::effective_version(self, layers, key)
    }

    fn newest_versions(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        limit: usize,
    ) -> Result<Vec<Version>, ReadError> {
        Ok(self.list_versions(namespace, key, None, limit)?.items)
    }

    fn list_open_requests(&self, namespace: &NamespacePath, limit: usize) -> Result<Vec<PublishRequest>, ReadError> {
        Self::list_open_requests(self, namespace, limit)
    }

    fn list_expiring_request_ids(&self) -> Result<Vec<RequestId>, ReadError> {
        Self::list_expiring_request_ids(self)
    }

    fn expiring_ids_in(&self, namespace: &NamespacePath) -> Result<Vec<RequestId>, ReadError> {
        Ok(self
            .0
            .find_expiring(|expiring| expiring.get(namespace).cloned().collect()))
    }

    fn schema_changes(&self) -> Option<&SchemaChanges> {
        Some(&self.0.state.namespaces.schema_changes)
    }

    fn standby_ids(&self, namespace: &NamespacePath) -> Result<Vec<RequestId>, ReadError> {
        Ok(self.0.state.indexes.standby_changes.get(namespace).cloned().collect())
    }

    fn temporary_value_count(&self, namespace: &NamespacePath) -> Result<usize, ReadError> {
        let requests = self.0.state.indexes.temporary_values.get(namespace);
        Ok(requests.map(|(_, count)| count).sum())
    }
}

impl RolloutSnapshot for SnapshotView<'_> {
    fn stored_rollout(&self, path: &NamespacePath) -> Result<Option<Arc<Rollout>>, ReadError> {
        Self::stored_rollout(self, path)
    }

    fn with_earlier_values<T>(&self, earlier: Option<EarlierValues>, read: impl FnOnce() -> T) -> T {
        Self::with_earlier_values(self, earlier, read)
    }
}
