//! The reads that validation needs beyond those of the state machine, and lookups in the map of all namespaces.

use std::collections::BTreeMap;
use std::ops::Bound;
use std::sync::Arc;

use crate::entry::Version;
use crate::ids::{ConfigKey, NamespacePath, RequestId};
use crate::namespace::{ConfigNamespace, inheritance_chain};
use crate::publish_request::PublishRequest;
use crate::rollout::{EarlierValues, Rollout};
use crate::schema_changes::SchemaChanges;
use crate::state::StateView;
use crate::validation_error::ReadFailure;

/// Bounds the memory of one page of rows.
pub const MAX_PAGE_BYTES: usize = 4 << 20;

/// All config namespaces, by path.
pub type NamespaceMap = BTreeMap<NamespacePath, Arc<ConfigNamespace>>;

/// A consistent view of the whole state, on disk or in memory.
pub trait Snapshot: StateView<Error: ReadFailure> {
    /// A map that someone holds never changes, so caches compare the pointer.
    fn namespaces(&self) -> &Arc<NamespaceMap>;
    /// The latest changes that have led to [`Self::namespaces`], if the snapshot keeps them.
    fn schema_changes(&self) -> Option<&SchemaChanges> {
        None
    }
    /// The key's live version; `None` if the key is deleted or never existed.
    fn get_live_version(&self, namespace: &NamespacePath, key: &ConfigKey) -> Result<Option<Version>, Self::Error>;
    /// The first `limit` live keys that start with `prefix`, in order.
    fn live_keys(&self, namespace: &NamespacePath, prefix: &str, limit: usize) -> Result<Vec<ConfigKey>, Self::Error>;
    /// The live keys that are marked final.
    fn final_keys(&self, namespace: &NamespacePath) -> Result<Vec<ConfigKey>, Self::Error>;
    /// Returns false only if there are no final keys. Reads at most `limit` rows from disk to find out.
    fn may_have_final_keys(&self, namespace: &NamespacePath, limit: usize) -> Result<bool, Self::Error>;
    /// Visits live versions in key order, up to `limit` of them or about [`MAX_PAGE_BYTES`]. Returns the `after` of the
    /// next page, if there is one.
    fn visit_live_page(
        &self,
        namespace: &NamespacePath,
        after: Option<&ConfigKey>,
        limit: usize,
        visit: impl FnMut(Version),
    ) -> Result<Option<ConfigKey>, Self::Error>;
    /// The version of `key` in the effective view over `layers`, given nearest first.
    fn effective_version(&self, layers: &[NamespacePath], key: &ConfigKey) -> Result<Option<Version>, Self::Error>;
    /// Up to `limit` versions of a key, newest first.
    fn newest_versions(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        limit: usize,
    ) -> Result<Vec<Version>, Self::Error>;
    /// Up to `limit` open requests in `namespace`, ordered by ID.
    fn list_open_requests(&self, namespace: &NamespacePath, limit: usize) -> Result<Vec<PublishRequest>, Self::Error>;
    /// The IDs of the published requests that have yet to expire.
    fn list_expiring_request_ids(&self) -> Result<Vec<RequestId>, Self::Error>;
    /// Those of [`Self::list_expiring_request_ids`] that are in `namespace` itself. A store should answer from memory.
    fn expiring_ids_in(&self, namespace: &NamespacePath) -> Result<Vec<RequestId>, Self::Error> {
        let mut ids = Vec::new();
        for id in self.list_expiring_request_ids()? {
            if self.request(&id)?.is_some_and(|it| it.namespace == *namespace) {
                ids.push(id);
            }
        }
        Ok(ids)
    }
    /// The IDs of the open standby changes in `namespace`. Every write asks this, so a store should answer from memory.
    fn standby_ids(&self, namespace: &NamespacePath) -> Result<Vec<RequestId>, Self::Error> {
        let open = self.list_open_requests(namespace, usize::MAX)?.into_iter();
        Ok(open
            .filter(PublishRequest::is_standby)
            .map(|standby| standby.id)
            .collect())
    }
    /// The sum of [`PublishRequest::temporary_value_count`] in `namespace`. A store should answer from memory.
    fn temporary_value_count(&self, namespace: &NamespacePath) -> Result<usize, Self::Error> {
        let mut requests = self.list_open_requests(namespace, usize::MAX)?;
        for id in self.expiring_ids_in(namespace)? {
            requests.extend(self.request(&id)?);
        }
        Ok(requests.iter().map(PublishRequest::temporary_value_count).sum())
    }
}

/// A snapshot that can also show what a rollout serves.
pub trait RolloutSnapshot: Snapshot {
    /// The rollout of `path` that belongs to this snapshot's rows, which may be newer than its namespaces.
    fn stored_rollout(&self, path: &NamespacePath) -> Result<Option<Arc<Rollout>>, Self::Error>;
    /// Runs `read` with the keys in `earlier` shown in their earlier state.
    fn with_earlier_values<T>(&self, earlier: Option<EarlierValues>, read: impl FnOnce() -> T) -> T;
}

/// Returns the namespace at `path`, if it exists, and its existing ancestors, nearest first.
pub fn lineage(namespaces: &NamespaceMap, path: &NamespacePath) -> Vec<Arc<ConfigNamespace>> {
    let found = path
        .self_and_ancestor_strs()
        .filter_map(|ancestor| namespaces.get(ancestor).cloned());
    found.collect()
}

/// Returns the namespaces that contribute to the effective view of `path`, nearest first.
pub fn inheritance_layers(namespaces: &NamespaceMap, path: &NamespacePath) -> Vec<NamespacePath> {
    let lineage = path
        .self_and_ancestor_strs()
        .filter_map(|ancestor| namespaces.get(ancestor).map(Arc::as_ref));
    inheritance_chain(lineage).map(|layer| layer.path.clone()).collect()
}

/// Like [`lineage`], without allocating.
pub fn iter_ancestry<'n>(
    namespaces: &'n NamespaceMap,
    path: &'n NamespacePath,
) -> impl Iterator<Item = &'n ConfigNamespace> {
    let paths = path.self_and_ancestor_strs();
    paths.filter_map(|ancestor| namespaces.get(ancestor).map(Arc::as_ref))
}

/// Iterates over the namespaces in `map` that are strictly below `path`.
pub fn descendant_namespaces<'m>(
    map: &'m NamespaceMap,
    path: &'m NamespacePath,
) -> impl Iterator<Item = (&'m NamespacePath, &'m Arc<ConfigNamespace>)> {
    let after = |text: &str| map.range::<str, _>((Bound::Excluded(text), Bound::Unbounded));
    let mut later = after(path.as_str());

    // Every write comes here several times, so the prefix is built only if a sibling may be in the way.
    let is_sibling = |next: &NamespacePath| next.as_str().starts_with(path.as_str()) && !next.is_below(path);
    if later.clone().next().is_some_and(|(next, _)| is_sibling(next)) {
        later = after(&descendant_prefix(path));
    }
    later.take_while(|(candidate, _)| candidate.is_below(path))
}

/// The text after which the descendants of `path` follow in order. They do not follow `path` itself, since a sibling
/// such as `/a-b` sorts between `/a` and `/a/b`.
pub fn descendant_prefix(path: &NamespacePath) -> String {
    [path.as_str().trim_end_matches('/'), "/"].concat()
}
