//! A map from each key to a set of values. It is persistent: a copy takes constant time, and shares what neither changes.

use std::borrow::Borrow;
use std::ops::Bound;

use confman_core::ids::NamespacePath;
use confman_core::snapshot::descendant_prefix;
use rpds::{RedBlackTreeMapSync, RedBlackTreeSetSync};

#[derive(Clone)]
pub(crate) struct Multimap<K: Ord, V: Ord>(RedBlackTreeMapSync<K, RedBlackTreeSetSync<V>>);

impl<K: Ord, V: Ord> Default for Multimap<K, V> {
    fn default() -> Self {
        Self(RedBlackTreeMapSync::new_sync())
    }
}

impl<K: Ord + Clone, V: Ord + Clone> Multimap<K, V> {
    /// Replaces the entries that `list` finds for the `old` state of a row by those for its `new` state.
    pub(super) fn replace<R, E>(&mut self, old: Option<&R>, new: Option<&R>, list: impl Fn(&R) -> E)
    where
        E: IntoIterator<Item = (K, V)> + PartialEq,
    {
        let (old, new) = (old.map(&list), new.map(&list));
        if old == new {
            return;
        }
        for (key, value) in old.into_iter().flatten() {
            self.remove(&key, &value);
        }
        for (key, value) in new.into_iter().flatten() {
            self.insert(key, value);
        }
    }

    pub(super) fn insert(&mut self, key: K, value: V) {
        match self.0.get_mut(&key) {
            Some(values) => values.insert_mut(value),
            None => self.0.insert_mut(key, RedBlackTreeSetSync::new_sync().insert(value)),
        }
    }

    fn remove(&mut self, key: &K, value: &V) {
        let Some(values) = self.0.get_mut(key) else { return };
        values.remove_mut(value);
        if values.is_empty() {
            self.0.remove_mut(key);
        }
    }

    /// Returns the values of `key` in order.
    pub(crate) fn get<'m, Q>(&'m self, key: &Q) -> impl DoubleEndedIterator<Item = &'m V> + use<'m, K, V, Q>
    where
        K: Borrow<Q>,
        Q: Ord + ?Sized,
    {
        self.0.get(key).into_iter().flatten()
    }
}

impl<V: Ord + Clone> Multimap<NamespacePath, V> {
    /// Returns the values of `root` and of the paths below it.
    pub(crate) fn in_subtree(&self, root: &NamespacePath) -> Vec<V> {
        let prefix = descendant_prefix(root);
        let later = self.0.range::<str, _>((Bound::Excluded(&*prefix), Bound::Unbounded));
        let below = later.take_while(|(path, _)| path.is_below(root));
        let values = self.get(root).chain(below.flat_map(|(_, values)| values));
        values.cloned().collect()
    }
}
