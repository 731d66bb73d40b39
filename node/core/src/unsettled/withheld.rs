//! Combines the ledgers of several rollouts, and finds their changes by namespace and log index.
//!
//! One change can be in several ledgers, because the rollouts of descendants also list the changes that they inherit.
//! An entry is merged if it stands for several publishes, from `first_index` to `index`. A flip is a change of a key's
//! `final` flag.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::{Unsettled, rollouts_around};
use crate::ids::{ConfigKey, NamespacePath};
use crate::namespace::ConfigNamespace;
use crate::rollout::WithheldChange;
use crate::state::StateView;

/// The changes that any of several rollouts has not accepted, each listed once.
#[derive(Default)]
pub struct Withheld {
    /// In the order of the log.
    changes: Vec<Arc<Unsettled>>,
    /// Has every namespace in which one of the changes was published.
    sources: BTreeMap<NamespacePath, Source>,
}

/// The changes of one namespace that cannot be found by their log index.
#[derive(Default)]
struct Source {
    merged: Vec<Arc<Unsettled>>,
    first_flips: BTreeMap<ConfigKey, Arc<Unsettled>>,
}

impl Withheld {
    /// Collects the ledgers of `namespaces`, which list ancestors first. A change is attributed to the first rollout in
    /// which it has failed, or else to the first that lists it.
    pub fn by<'n>(namespaces: impl IntoIterator<Item = &'n Arc<ConfigNamespace>>) -> Self {
        Self::by_except(namespaces, |_| false)
    }

    /// Like [`Self::by`], without the entries that `is_exempt`.
    pub(crate) fn by_except<'n>(
        namespaces: impl IntoIterator<Item = &'n Arc<ConfigNamespace>>,
        is_exempt: impl Fn(&WithheldChange) -> bool,
    ) -> Self {
        let mut found = BTreeMap::<_, (&NamespacePath, &WithheldChange)>::new();
        let id = |change: &WithheldChange| (change.index, change.first_index);
        // Of several entries for one change, prefer one that is no remainder of an accepted change, then one that has
        // failed, and then one that still withholds a key.
        let rank = |change: &WithheldChange| {
            let has_keys = !(change.versions.is_empty() && change.finals.is_empty());
            (!change.is_remainder, change.has_failed(), has_keys)
        };
        let mut previous: &[WithheldChange] = &[];
        for namespace in namespaces {
            let Some(rollout) = namespace.active_rollout() else {
                continue;
            };
            for (position, change) in rollout.entries().enumerate() {
                // Thousands of siblings can list the same changes, and a repeat needs no lookup.
                let is_repeat = previous
                    .get(position)
                    .is_some_and(|seen| id(seen) == id(change) && rank(seen) == rank(change));
                if is_repeat || is_exempt(change) {
                    continue;
                }
                let listed = (&namespace.path, change);
                let known = found.entry(id(change)).or_insert(listed);
                if rank(change) > rank(known.1) {
                    *known = listed;
                }
            }
            previous = rollout.changes.as_slice();
        }
        let mut withheld = Self::default();
        for (path, change) in found.into_values() {
            withheld.push(path, change);
        }
        withheld
    }

    fn push(&mut self, owner: &NamespacePath, change: &WithheldChange) {
        let unsettled = Arc::new(Unsettled::in_rollout(owner, change));
        let source = self.sources.entry(change.namespace.clone()).or_default();
        if change.is_merged() {
            source.merged.push(Arc::clone(&unsettled));
        }
        for key in change.finals.keys() {
            source
                .first_flips
                .entry(key.clone())
                .or_insert_with(|| Arc::clone(&unsettled));
        }
        self.changes.push(unsettled);
    }

    /// Collects the ledgers that concern the readers at and below `path`.
    pub fn around<V: StateView>(view: &V, path: &NamespacePath) -> Result<Self, V::Error> {
        Ok(Self::by(&rollouts_around(view, path)?))
    }

    pub fn changes(&self) -> &[Arc<Unsettled>] {
        &self.changes
    }

    pub(super) fn has_changes_of(&self, namespace: &NamespacePath) -> bool {
        self.sources.contains_key(namespace)
    }

    /// Lists the changes whose last publish is at log `index`.
    pub(super) fn at(&self, index: u64) -> &[Arc<Unsettled>] {
        let start = self.changes.partition_point(|listed| listed.change.index < index);
        let end = self.changes.partition_point(|listed| listed.change.index <= index);
        self.changes.get(start..end).unwrap_or_default()
    }

    /// Lists the changes that include the publish at log `index` in `namespace`, in the order of [`Self::changes`].
    pub(super) fn including<'w>(
        &'w self,
        namespace: &'w NamespacePath,
        index: u64,
    ) -> impl Iterator<Item = &'w Arc<Unsettled>> {
        let merged = self
            .sources
            .get(namespace)
            .into_iter()
            .flat_map(|source| &source.merged);
        let later = merged.filter(move |listed| listed.change.index > index);
        let candidates = self.at(index).iter().chain(later);
        candidates.filter(move |listed| listed.change.overlaps(namespace, index, index))
    }

    /// Finds a change that has flipped the `final` flag of a key.
    pub(crate) fn flipping_final(&self, namespace: &NamespacePath, key: &ConfigKey) -> Option<&Arc<Unsettled>> {
        self.sources.get(namespace)?.first_flips.get(key)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn index_finds_what_a_scan_finds() {
        let paths = ["/a", "/b"].map(|path| NamespacePath::parse(path).expect("a path"));
        let mut withheld = Withheld::default();
        for (source, first_index, index) in [(0, 2, 2), (1, 3, 3), (0, 1, 4), (0, 4, 4), (0, 2, 6), (1, 5, 8)] {
            let path: &NamespacePath = &paths[source];
            let change = WithheldChange {
                first_index,
                ..WithheldChange::new(path.clone(), index)
            };
            withheld.push(path, &change);
        }
        for path in &paths {
            for index in 0..10 {
                let scanned = withheld
                    .changes()
                    .iter()
                    .filter(|listed| listed.change.overlaps(path, index, index));
                assert!(withheld.including(path, index).eq(scanned), "{path} at {index}");
            }
        }
    }
}
