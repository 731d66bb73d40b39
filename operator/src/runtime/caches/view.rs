//! The cached objects that fill the effective view of a `ConfigNamespace`.

use std::collections::BTreeSet;
use std::sync::Arc;

use confman_api::ids::NamespacePath;
use confman_crds::ConfigNamespace;
use confman_translate::config_set::inherits;

use super::config_set_summary::ConfigSetSummary;
use super::stores::Stores;
use crate::names::ClusterNames;

/// Returns a test of whether an object is in the tree of `owner`. Anyone can write any path into an object, so those of
/// other Kubernetes namespaces count only once the cluster has accepted them.
pub(crate) fn in_tree_of(owner: &ConfigNamespace) -> impl Fn(&ConfigNamespace) -> bool {
    let cluster = ClusterNames::referred_to_by(owner);
    move |other| {
        let is_declared = other.status.as_ref().is_some_and(|status| status.revision.is_some());
        let is_trusted = is_declared || other.metadata.namespace == owner.metadata.namespace;
        is_trusted && ClusterNames::referred_to_by(other) == cluster
    }
}

/// Returns the objects whose values `owner` inherits, with their paths.
pub(crate) fn ancestors(owner: &ConfigNamespace, stores: &Stores) -> Vec<(NamespacePath, Arc<ConfigNamespace>)> {
    let Some(path) = NamespacePath::parse(&owner.spec.path)
        .ok()
        .filter(|_| owner.spec.inherit)
    else {
        return Vec::new();
    };
    let is_in_tree = in_tree_of(owner);
    let candidates = stores
        .namespaces
        .state_filter(|other| owner.spec.path.starts_with(&other.spec.path) && is_in_tree(other));
    let with_path = |other: Arc<ConfigNamespace>| Some((NamespacePath::parse(&other.spec.path).ok()?, other));
    let mut found: Vec<_> = candidates.into_iter().filter_map(with_path).collect();

    let isolated = found.iter().filter(|(_, other)| !other.spec.inherit);
    let isolated: BTreeSet<_> = isolated.map(|(path, _)| path.clone()).collect();
    found.retain(|(above, _)| inherits(&path, above, &isolated));
    found.sort_by(|(left, _), (right, _)| left.cmp(right));
    found
}

/// Returns the permanent sets of `object`, by name.
pub(crate) fn sets_of(object: &ConfigNamespace, stores: &Stores) -> Vec<Arc<ConfigSetSummary>> {
    let (namespace, name) = (object.metadata.namespace.as_ref(), object.metadata.name.as_deref());
    let is_own = |set: &ConfigSetSummary| set.targets_namespace(namespace, name.unwrap_or_default());
    let mut sets = stores.sets.state_filter(|set| is_own(set) && set.is_permanent());
    sets.sort_by(|left, right| left.metadata.name.cmp(&right.metadata.name));
    sets
}
