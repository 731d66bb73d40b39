//! Resolves keys through inheritance in the views that can be served.
//!
//! A *view* is what some reader gets: the published values without some unsettled changes. So a key can have several
//! values at once. If `/shop/prod` overrides `pool` only temporarily, its readers can get both the override and, later,
//! the value of `/shop`. Rules must allow for both.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::{History, Layer, Unsettled, Withheld};
use crate::entry::Origin;
use crate::ids::{ConfigKey, NamespacePath};
use crate::namespace::{ConfigNamespace, inheritance_chain, iter_lineage};
use crate::rollout::WithheldChange;
use crate::state::StateView;

/// Up to this many changes, every combination of them is listed.
const MAX_COMBINED_CHANGES: usize = 4;

/// The published values of a namespace without some unsettled changes.
#[derive(Clone, Default)]
pub struct View<'a> {
    /// The namespaces that provide values, nearest first.
    pub providers: Vec<&'a NamespacePath>,
    pub omitted: Vec<&'a WithheldChange>,
}

/// Lists the non-empty sets of `changes` that may end, smallest first. Of many changes, it lists each alone and each with
/// all before it, so give them in the order in which they are expected to end.
pub fn combinations<T: Copy>(changes: &[T]) -> Vec<Vec<T>> {
    let mut sets: Vec<Vec<T>> = Vec::new();
    for (position, change) in changes.iter().enumerate() {
        if changes.len() <= MAX_COMBINED_CHANGES {
            let extended: Vec<_> = sets.iter().map(|set| [set.as_slice(), &[*change]].concat()).collect();
            sets.extend(extended);
        } else if position > 0 {
            sets.push(changes.iter().take(position + 1).copied().collect());
        }
        sets.push(vec![*change]);
    }
    sets.sort_by_key(Vec::len);
    sets
}

/// The states that a namespace can inherit for a key.
#[derive(Default)]
pub(crate) struct Inheritable {
    /// The layers of the ancestors, nearest first, up to the first that is sure to have a value.
    pub(crate) layers: Vec<(NamespacePath, Layer)>,
    /// The changes that make more than one of them possible.
    pub(crate) unsettled: Vec<Arc<Unsettled>>,
}

impl<V: StateView> History<'_, V> {
    /// Returns the value that `namespace` itself has for `key` in `view`, and whether the key is final there.
    fn own_value(
        &mut self,
        view: &View<'_>,
        namespace: &NamespacePath,
        key: &ConfigKey,
    ) -> Result<(Option<Origin>, bool), V::Error> {
        let layer = match self.leave_out(namespace, key, &view.omitted)?.pop() {
            Some((_, remaining)) => remaining,
            None => self.top(namespace, key)?,
        };
        let own = view
            .omitted
            .iter()
            .filter(|change| !change.finals.is_empty() && change.namespace == *namespace);
        let first_flip = own
            .filter_map(|change| Some((change.index, *change.finals.get(key)?)))
            .min();
        let is_final = match first_flip {
            Some((_, was_final)) => was_final,
            None => self.is_final(namespace, key)?,
        };
        Ok((layer.origin(namespace), is_final))
    }

    /// Returns the effective value of `key` in `view`. `edit` may replace a namespace's own value and `final` flag.
    pub fn effective_value(
        &mut self,
        view: &View<'_>,
        key: &ConfigKey,
        edit: impl Fn(&NamespacePath, (Option<Origin>, bool)) -> (Option<Origin>, bool),
    ) -> Result<Option<Origin>, V::Error> {
        let mut nearest = None;
        // From the root down: the first final value wins, and otherwise the nearest one.
        for provider in view.providers.iter().rev() {
            match edit(provider, self.own_value(view, provider, key)?) {
                (Some(origin), true) => return Ok(Some(origin)),
                (own, _) => nearest = own.or(nearest),
            }
        }
        Ok(nearest)
    }

    /// Finds what a namespace whose nearest ancestor starts `ancestors` can inherit for `key`.
    pub(crate) fn inheritable(
        &mut self,
        ancestors: &[Arc<ConfigNamespace>],
        key: &ConfigKey,
        withheld: &Withheld,
    ) -> Result<Inheritable, V::Error> {
        let mut found = Inheritable::default();
        let mut is_overridden = false;
        for ancestor in inheritance_chain(iter_lineage(ancestors)) {
            let path = &ancestor.path;
            let flip = withheld.flipping_final(path, key);
            // A nearer ancestor has a value in every view, so this one matters only if its key is or may be final.
            if is_overridden && flip.is_none() && !self.is_final(path, key)? {
                continue;
            }
            found.unsettled.extend(flip.filter(|_| is_overridden).cloned());
            let layers = match self.stack(path, key, withheld)? {
                Some(stack) => {
                    found.unsettled.extend(stack.changes().cloned());
                    stack.layers().cloned().collect()
                }
                None => vec![self.top(path, key)?],
            };
            is_overridden |= layers.iter().all(|layer| layer.digest.is_some());
            found
                .layers
                .extend(layers.into_iter().map(|layer| (path.clone(), layer)));
        }
        Ok(found)
    }

    /// Finds the activation that the first namespace of `lineage` would lose by overriding `key`.
    pub fn inherited_activation(
        &mut self,
        lineage: &[Arc<ConfigNamespace>],
        key: &ConfigKey,
    ) -> Result<Option<Arc<Unsettled>>, V::Error> {
        for ancestor in inheritance_chain(iter_lineage(lineage)).skip(1) {
            // Most ancestors have never had a value. One cached row says so, while a new key's rows are in no cache.
            if self.view.content_revision(&ancestor.path)? == 0 {
                continue;
            }
            let Some(entry) = self.view.entry(&ancestor.path, key)? else {
                continue;
            };
            let withheld = self.withheld_in(lineage);
            if let Some(stack) = self.stack(&ancestor.path, key, &withheld)? {
                let mut temporary = stack.layers().filter_map(|layer| layer.temporary.as_ref());
                let activation = temporary.find(|unsettled| unsettled.change.is_activation());
                if activation.is_some() || !stack.may_lack_value() {
                    return Ok(activation.cloned());
                }
            } else if entry.live.is_some() {
                break;
            }
        }
        Ok(None)
    }

    /// Returns the change that deleted a key, if some reader has the key or will have it again.
    pub(crate) fn unsettled_deletion(
        &mut self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        withheld: &Withheld,
    ) -> Result<Option<Arc<Unsettled>>, V::Error> {
        if self.view.live_head(namespace, key)?.is_some() {
            return Ok(None);
        }
        let stack = self
            .stack(namespace, key, withheld)?
            .filter(super::Stack::may_have_value);
        Ok(stack.and_then(|stack| stack.changes().next().cloned()))
    }

    /// Returns whether `namespace` itself has a value of `key` in every view, which shields it from the inherited ones.
    pub(crate) fn is_sure_to_have_value(
        &mut self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        withheld: &Withheld,
    ) -> Result<bool, V::Error> {
        let is_live = self.view.live_head(namespace, key)?.is_some();
        Ok(is_live
            && !self
                .stack(namespace, key, withheld)?
                .is_some_and(|stack| stack.may_lack_value()))
    }

    /// Returns whether the first namespace of `lineage` has `key` only through changes that have failed.
    pub fn has_only_failed_values(
        &mut self,
        lineage: &[Arc<ConfigNamespace>],
        key: &ConfigKey,
        withheld: &Withheld,
    ) -> Result<bool, V::Error> {
        let Inheritable { layers, unsettled } = self.inheritable(lineage, key, withheld)?;
        let failed = unsettled
            .iter()
            .map(|unsettled| &unsettled.change)
            .filter(|change| change.has_failed());
        let mut values = layers.iter().filter(|(_, layer)| layer.digest.is_some()).peekable();
        let has_values = values.peek().is_some();
        Ok(has_values
            && values.all(|(path, layer)| {
                failed
                    .clone()
                    .any(|change| change.overlaps(path, layer.index, layer.index))
            }))
    }

    /// Lists the live and the deleted keys of `namespace`.
    pub(crate) fn keys_ever_written(&self, namespace: &NamespacePath) -> Result<BTreeSet<ConfigKey>, V::Error> {
        let live = self.view.list_keys(namespace, usize::MAX)?;
        Ok(live.into_iter().chain(self.view.described_keys(namespace)?).collect())
    }

    fn is_final(&self, namespace: &NamespacePath, key: &ConfigKey) -> Result<bool, V::Error> {
        let entry = self.view.described_entry(namespace, key)?;
        Ok(entry.is_some_and(|entry| entry.meta.is_final))
    }
}

#[cfg(test)]
mod tests {
    use super::combinations;

    #[test]
    fn few_changes_are_combined_in_every_way_and_many_in_order() {
        assert_eq!(combinations(&[1, 2]), [vec![1], vec![2], vec![1, 2]]);
        assert_eq!(combinations(&[1, 2, 3, 4]).len(), 15);
        let many = combinations(&[1, 2, 3, 4, 5]);
        assert_eq!(many.len(), 9);
        assert_eq!(many.last(), Some(&vec![1, 2, 3, 4, 5]));
    }
}
