//! Lets the validator read the in-memory state.

use std::convert::Infallible;
use std::sync::Arc;

use super::MemoryState;
use crate::effective::{EffectiveKey, OwnKey, resolve_key};
use crate::entry::Version;
use crate::ids::{ConfigKey, NamespacePath, RequestId};
use crate::publish_request::PublishRequest;
use crate::snapshot::{MAX_PAGE_BYTES, NamespaceMap, Snapshot};

impl Snapshot for MemoryState {
    fn namespaces(&self) -> &Arc<NamespaceMap> {
        &self.namespaces
    }

    fn get_live_version(&self, namespace: &NamespacePath, key: &ConfigKey) -> Result<Option<Version>, Infallible> {
        Ok(self
            .find_entry(namespace, key)
            .and_then(|entry| self.live_version(entry))
            .cloned())
    }

    fn live_keys(&self, namespace: &NamespacePath, prefix: &str, limit: usize) -> Result<Vec<ConfigKey>, Infallible> {
        let keys = self.live_entries(namespace).map(|entry| &entry.key);
        Ok(keys
            .filter(|key| key.as_str().starts_with(prefix))
            .take(limit)
            .cloned()
            .collect())
    }

    fn final_keys(&self, namespace: &NamespacePath) -> Result<Vec<ConfigKey>, Infallible> {
        let marked = self.live_entries(namespace).filter(|entry| entry.meta.is_final);
        Ok(marked.map(|entry| entry.key.clone()).collect())
    }

    fn may_have_final_keys(&self, namespace: &NamespacePath, _limit: usize) -> Result<bool, Infallible> {
        Ok(self.live_entries(namespace).any(|entry| entry.meta.is_final))
    }

    fn visit_live_page(
        &self,
        namespace: &NamespacePath,
        after: Option<&ConfigKey>,
        limit: usize,
        mut visit: impl FnMut(Version),
    ) -> Result<Option<ConfigKey>, Infallible> {
        let mut bytes = 0;
        let mut last = after;
        let entries = self.live_entries(namespace).filter(|entry| Some(&entry.key) > after);
        for (count, version) in entries.filter_map(|entry| self.live_version(entry)).enumerate() {
            if count >= limit || bytes >= MAX_PAGE_BYTES {
                return Ok(last.cloned());
            }
            bytes += version.value.as_ref().map_or(0, |value| value.canonical_bytes().len());
            last = Some(&version.key);
            visit(version.clone());
        }
        Ok(None)
    }

    fn effective_version(&self, layers: &[NamespacePath], key: &ConfigKey) -> Result<Option<Version>, Infallible> {
        let mut candidates = Vec::new();
        for (layer, namespace) in layers.iter().enumerate() {
            if let Some(entry) = self.find_entry(namespace, key)
                && let Some(version) = entry.live
            {
                let own = OwnKey {
                    key: key.clone(),
                    version,
                    is_final: entry.meta.is_final,
                };
                candidates.push(EffectiveKey { layer, own });
            }
        }
        match resolve_key(candidates).and_then(|found| layers.get(found.layer)) {
            Some(namespace) => self.get_live_version(namespace, key),
            None => Ok(None),
        }
    }

    fn newest_versions(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        limit: usize,
    ) -> Result<Vec<Version>, Infallible> {
        let row = |number: u64| (namespace.clone(), key.clone(), number);
        let newest = self.versions.range(row(0)..=row(u64::MAX)).rev().take(limit);
        Ok(newest.map(|(_, version)| version.clone()).collect())
    }

    fn list_open_requests(&self, namespace: &NamespacePath, limit: usize) -> Result<Vec<PublishRequest>, Infallible> {
        Ok(self.iter_open_requests(namespace).take(limit).cloned().collect())
    }

    fn list_expiring_request_ids(&self) -> Result<Vec<RequestId>, Infallible> {
        Ok(self.expiring_requests.iter().cloned().collect())
    }
}
