//! Finds what the undo or expiry of a request restores.

use std::ops::Deref;

use super::history::restored_without_layers;
use super::{History, Layer, Withheld};
use crate::cluster_version::Feature;
use crate::ids::{ConfigKey, NamespacePath};
use crate::publish_request::{PublishRequest, RequestedChange};
use crate::state::StateView;
use crate::value::ConfigValue;

impl PublishRequest {
    /// The changes that an undo takes back. A temporary change leaves alone the keys that a later change covers.
    pub(crate) fn undoable_changes<V: StateView>(&self, view: &V) -> Result<Vec<RequestedChange<'_>>, V::Error> {
        if !self.awaits_expiry() {
            return Ok(self.effective_changes().collect());
        }
        let mut history = History::new(view);
        let mut changes = Vec::new();
        for change in self.effective_changes() {
            let top = if view.has(Feature::UnsettledChanges)? {
                history.top(&self.namespace, change.key)?.original
            } else {
                history.last_version(&self.namespace, change.key)?
            };
            changes.extend((Some(top) == change.published_version).then_some(change));
        }
        Ok(changes)
    }

    /// Returns whether some reader has a value of this published request, or can get it when a later change ends. For an
    /// activation, this is what "active" means.
    pub fn can_be_served<V: StateView>(
        &self,
        history: &mut History<'_, V>,
        withheld: &Withheld,
    ) -> Result<bool, V::Error> {
        self.can_be_served_from(|key| history.layers(&self.namespace, key, withheld))
    }

    /// Like [`Self::can_be_served`], for a caller that keeps the [layers](History::layers) of each key.
    pub fn can_be_served_from<L: Deref<Target = [Layer]>, E>(
        &self,
        mut layers_of: impl FnMut(&ConfigKey) -> Result<L, E>,
    ) -> Result<bool, E> {
        for change in self.effective_changes() {
            let layers = layers_of(change.key)?;
            if layers
                .iter()
                .any(|layer| Some(layer.original) == change.published_version)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The values that an undo restores; `None` for a key that the undo deletes.
    pub fn replaced_values<V: StateView>(&self, view: &V) -> Result<Vec<(&ConfigKey, Option<ConfigValue>)>, V::Error> {
        let mut history = History::new(view);
        let mut values = Vec::new();
        for change in self.undoable_changes(view)? {
            let restored = history.restored(&self.namespace, change.key, change.base_version)?;
            let version = view.version(&self.namespace, change.key, restored.number)?;
            values.push((change.key, version.and_then(|version| version.value)));
        }
        Ok(values)
    }
}

impl<V: StateView> History<'_, V> {
    /// Returns the layer that comes to the top when the change that followed version `base` ends.
    pub fn restored(&mut self, namespace: &NamespacePath, key: &ConfigKey, base: u64) -> Result<Layer, V::Error> {
        if !self.view.has(Feature::UnsettledChanges)? {
            return restored_without_layers(self.view, namespace, key, base);
        }
        let layer = self.at(namespace, key, base)?;
        if layer.original == base {
            return Ok(layer);
        }
        // An earlier version may be an undo that a rollout still withholds. That undo must stay a layer of its own,
        // rather than stand for the version that it restored.
        let withheld = self.withheld_around(namespace)?;
        self.layer_at(namespace, key, base, |index| !withheld.at(index).is_empty())
    }
}
