//! Orders the edits of one commit, so that a key which moves between a parent and its children never goes missing.
//!
//! The request of an edit that prunes a key opens only after the sets that supply that key have published it. Its
//! reviewers then see what readers will really get, and the supplier cannot outdate it. A request that was open before
//! the supplier appeared is replaced, and its approvals are not relayed in the meantime.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_api::ids::NamespacePath;
use confman_crds::{ConfigNamespace, PendingKey, PublishRequest};
use confman_translate::config_set::inherits;
use kube::ResourceExt as _;
use kube::runtime::reflector::ObjectRef;

use crate::runtime::caches::config_set_summary::ConfigSetSummary;
use crate::runtime::caches::stores::Stores;
use crate::runtime::caches::view;

/// A set that has to publish `key` before another set prunes it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Supplier {
    pub(super) key: String,
    /// `None` for a set in another Kubernetes namespace, of which the readers of a status may know nothing.
    pub(super) name: Option<String>,
    /// True if readers would lack the key otherwise. If not, they would only get an outdated value for a while.
    pub(super) is_needed: bool,
    /// True if that set in turn needs a key of this one, so that neither can go first.
    pub(super) is_deadlocked: bool,
}

/// The permanent sets of one cluster.
pub(super) struct Tree<'a> {
    sets: Vec<Placed<'a>>,
    /// The paths with `inherit: false`.
    isolated: BTreeSet<NamespacePath>,
}

struct Placed<'a> {
    set: &'a ConfigSetSummary,
    path: NamespacePath,
}

/// That a set waits for the one at the index `supplier`.
struct Dependency<'a> {
    supplier: usize,
    key: &'a str,
    is_needed: bool,
}

impl<'a> Tree<'a> {
    /// Builds the tree around `own`.
    pub(super) fn around(
        own: &ConfigNamespace,
        namespaces: &[Arc<ConfigNamespace>],
        sets: &'a [Arc<ConfigSetSummary>],
    ) -> Self {
        let is_in_tree = view::in_tree_of(own);
        let (mut paths, mut isolated) = (BTreeMap::new(), BTreeSet::new());
        for object in namespaces {
            if is_in_tree(object)
                && let Ok(path) = NamespacePath::parse(&object.spec.path)
            {
                isolated.extend((!object.spec.inherit).then(|| path.clone()));
                let metadata = &object.metadata;
                paths.insert((metadata.namespace.as_deref(), metadata.name.as_deref()), path);
            }
        }

        let place = |set: &'a Arc<ConfigSetSummary>| {
            let path = paths
                .get(&(set.metadata.namespace.as_deref(), Some(set.target_name())))?
                .clone();
            set.is_permanent().then_some(Placed { set, path })
        };
        let mut sets: Vec<_> = sets.iter().filter_map(place).collect();
        // The cache has no order, and a status must not change without a reason.
        sets.sort_by_key(|placed| (&placed.set.metadata.namespace, &placed.set.metadata.name));
        Self { sets, isolated }
    }

    fn find(&self, set: &ConfigSetSummary) -> Option<(usize, &Placed<'a>)> {
        let mut sets = self.sets.iter().enumerate();
        sets.find(|(_, placed)| placed.set.metadata.uid == set.metadata.uid)
    }

    /// Lists the sets for which `set` must wait before it prunes `deletes`.
    pub(super) fn suppliers(&self, set: &ConfigSetSummary, deletes: &[String]) -> Vec<Supplier> {
        let Some((index, own)) = self.find(set) else {
            return Vec::new();
        };

        let mut suppliers = Vec::new();
        for dependency in self.dependencies(own, deletes) {
            let is_circular = self.waits_for(dependency.supplier, index, dependency.is_needed);
            // An outdated value for a while is better than waiting for each other.
            if is_circular && !dependency.is_needed {
                continue;
            }
            let other = self.sets.get(dependency.supplier).map(|placed| placed.set);
            let visible = other.filter(|other| other.metadata.namespace == set.metadata.namespace);
            suppliers.push(Supplier {
                key: dependency.key.to_owned(),
                name: visible.map(ConfigSetSummary::name_any),
                is_needed: dependency.is_needed,
                is_deadlocked: is_circular,
            });
        }
        suppliers
    }

    fn dependencies<'k>(&self, waiter: &Placed<'_>, deletes: &'k [String]) -> Vec<Dependency<'k>> {
        let mut found = Vec::new();
        if deletes.is_empty() {
            return found;
        }
        for (supplier, other) in self.sets.iter().enumerate() {
            let is_above = inherits(&waiter.path, &other.path, &self.isolated);
            if !is_above && !inherits(&other.path, &waiter.path, &self.isolated) {
                continue;
            }
            for key in deletes {
                if let Some(is_needed) = supplies(other.set, key, is_above) {
                    found.push(Dependency {
                        supplier,
                        key,
                        is_needed,
                    });
                }
            }
        }
        found
    }

    /// Whether the set at `start` waits for the one at `goal`, directly or through others.
    fn waits_for(&self, start: usize, goal: usize, only_if_needed: bool) -> bool {
        let (mut seen, mut unvisited) = (BTreeSet::from([start]), vec![start]);
        while let Some(waiter) = unvisited.pop().and_then(|index| self.sets.get(index)) {
            for dependency in self.dependencies(waiter, waiter.set.pending_deletes()) {
                if (dependency.is_needed || !only_if_needed) && seen.insert(dependency.supplier) {
                    unvisited.push(dependency.supplier);
                }
            }
        }
        seen.contains(&goal)
    }
}

/// Lists those of `deletes` that readers might lack if the open `request` of a set were published now. A later commit
/// may have moved them to another set, and the controller of sets may not have replaced the request yet.
pub(crate) async fn find_premature_deletes(
    request: &PublishRequest,
    deletes: Vec<String>,
    stores: &Stores,
) -> Vec<String> {
    let Some(reference) = request.spec.config_set_ref.as_ref().filter(|_| !deletes.is_empty()) else {
        return Vec::new();
    };
    if stores.sets.wait_until_ready().await.is_err() || stores.namespaces.wait_until_ready().await.is_err() {
        return deletes;
    }

    let namespace = request.namespace().unwrap_or_default();
    let set = stores.sets.get(&ObjectRef::new(&reference.name).within(&namespace));
    let target = ObjectRef::new(&request.spec.namespace_ref.name).within(&namespace);
    let (Some(set), Some(target)) = (set, stores.namespaces.get(&target)) else {
        return Vec::new();
    };

    let sets = stores.sets.state();
    let tree = Tree::around(&target, &stores.namespaces.state(), &sets);
    let Some((_, own)) = tree.find(&set) else {
        return Vec::new();
    };
    let may_be_needed = |dependency: &Dependency<'_>| {
        let supplier = tree.sets.get(dependency.supplier);
        dependency.is_needed || supplier.is_some_and(|supplier| !supplier.set.is_observed())
    };
    let awaited = tree.dependencies(own, &deletes).into_iter().filter(may_be_needed);
    let keys: BTreeSet<_> = awaited.map(|dependency| dependency.key.to_owned()).collect();
    keys.into_iter().collect()
}

/// Returns `None` if a deletion of `key` need not wait for `set`, and else whether readers would lack the key.
///
/// `is_above` says that the deleting set inherits from `set`. `Some(true)` means that `set` has yet to add the key.
/// `Some(false)` means that readers would only get an outdated value, or that the status of `set` is not up to date
/// yet.
fn supplies(set: &ConfigSetSummary, key: &str, is_above: bool) -> Option<bool> {
    if !set.is_observed() {
        // Its next status will tell.
        let is_pruned = is_above && set.pending_deletes().iter().any(|pruned| pruned == key);
        return (set.lists(key) || is_pruned).then_some(false);
    }
    match set.status.pending_keys.get(key)? {
        PendingKey::Add => Some(true),
        PendingKey::Change => is_above.then_some(false),
    }
}

/// Whether a change of the set `changed` can begin or end the wait of `set`.
pub(super) fn may_wait_for(set: &ConfigSetSummary, changed: &ConfigSetSummary) -> bool {
    let is_touched = |key: &String| {
        changed.lists(key) || changed.status.pending_keys.contains_key(key) || changed.pending_deletes().contains(key)
    };
    set.metadata.uid != changed.metadata.uid && set.pending_deletes().iter().any(is_touched)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn namespace(name: &str, path: &str, inherit: bool) -> Arc<ConfigNamespace> {
        let spec = json!({"clusterRef": {"namespace": "config", "name": "demo"}, "path": path, "inherit": inherit});
        let object = json!({"metadata": {"namespace": "config", "name": name}, "spec": spec});
        Arc::new(serde_json::from_value(object).expect("a namespace"))
    }

    /// A set in the namespace of the same name.
    fn set(name: &str, pending: &Value, deletes: &[&str]) -> Arc<ConfigSetSummary> {
        let object = json!({"metadata": {"namespace": "config", "name": name, "uid": name, "generation": 1},
            "spec": {"namespaceRef": {"name": name}, "edit": {"requestedBy": {"nonce": "n"}, "deletes": deletes}},
            "status": {"observedGeneration": 1, "pendingKeys": pending}});
        Arc::new(serde_json::from_value(object).expect("a set"))
    }

    /// Describes the suppliers of the first of `sets`.
    fn suppliers(sets: &[Arc<ConfigSetSummary>]) -> Vec<String> {
        let namespaces = [
            namespace("top", "/t", true),
            namespace("eu", "/t/eu", true),
            namespace("us", "/t/us", true),
            namespace("lab", "/t/lab", false),
            namespace("bench", "/t/lab/bench", true),
        ];
        let tree = Tree::around(&namespaces[0], &namespaces, sets);
        let describe = |found: Supplier| {
            let suffix = if found.is_deadlocked { " for ever" } else { "" };
            format!("{} from {}{suffix}", found.key, found.name.unwrap_or_default())
        };
        let found = tree.suppliers(&sets[0], sets[0].pending_deletes());
        found.into_iter().map(describe).collect()
    }

    #[test]
    fn deletion_waits_only_for_sets_that_its_readers_depend_on() {
        let adding = ["top", "eu", "us", "lab", "bench"].map(|name| set(name, &json!({"db": "Add"}), &[]));
        let of = |name: &str| {
            let others = adding.iter().filter(|other| other.name_any() != name).cloned();
            let sets: Vec<_> = [set(name, &json!({}), &["db"])].into_iter().chain(others).collect();
            suppliers(&sets)
        };
        assert_eq!(of("top"), ["db from eu", "db from us"]);
        assert_eq!(of("eu"), ["db from top"]);
        assert_eq!(of("bench"), ["db from lab"]);
    }

    #[test]
    fn child_waits_for_the_new_value_of_its_parent_but_not_the_reverse() {
        let (top, eu) = (
            set("top", &json!({"db": "Change"}), &["db"]),
            set("eu", &json!({"db": "Change"}), &["db"]),
        );
        assert_eq!(suppliers(&[eu.clone(), top.clone()]), ["db from top"]);
        assert!(suppliers(&[top, eu]).is_empty());
    }

    #[test]
    fn circle_is_a_deadlock_only_if_each_key_is_missing() {
        let eu = set("eu", &json!({"down": "Add"}), &["up"]);
        let top = |change: &str| set("top", &json!({"up": change}), &["down"]);
        assert_eq!(suppliers(&[eu.clone(), top("Add")]), ["up from top for ever"]);
        assert!(suppliers(&[eu.clone(), top("Change")]).is_empty());
        assert_eq!(suppliers(&[top("Change"), eu]), ["down from eu"]);
    }
}
