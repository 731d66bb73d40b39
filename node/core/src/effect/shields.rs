//! An override shields its namespace: it keeps an ancestor's edit of the key from reaching it. This module keeps
//! unsettled changes from counting as such a shield, or from hiding what the edit changes.
//!
//! Suppose that `/shop/eu` overrides `limit` for one hour, and `/shop` changes `limit` meanwhile. `/shop/eu` gets the
//! new value when the hour is over, so the edit must meet its schema and approvers now. Such an override is a gap in
//! the shield. Likewise, an edit is compared with the value beneath a temporary or failed one.
//!
//! The *lasting* layer of a key's [stack](crate::unsettled::Stack) is the newest one that is neither temporary nor
//! failed.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::{Effect, EffectiveValue, KeyEffect};
use crate::cluster_version::Feature;
use crate::ids::{ConfigKey, NamespacePath};
use crate::state::StateView;
use crate::unsettled::{History, Unsettled, Withheld};

pub(super) struct Shields<'v, V> {
    history: History<'v, V>,
    /// The edited namespace.
    source: &'v NamespacePath,
    withheld: Withheld,
    compares_with_last_good: bool,
    /// The overrides that shield their namespace, but have a temporary or failed value that readers will not keep.
    passing: BTreeSet<(NamespacePath, ConfigKey)>,
}

impl<'v, V: StateView> Shields<'v, V> {
    /// Returns `None` before cluster version 5, where rules see only the published values.
    pub(super) fn new(view: &'v V, source: &'v NamespacePath) -> Result<Option<Self>, V::Error> {
        if !view.has(Feature::UnsettledChanges)? {
            return Ok(None);
        }
        Ok(Some(Self {
            history: History::new(view),
            source,
            withheld: Withheld::around(view, source)?,
            compares_with_last_good: view.has(Feature::Places)?,
            passing: BTreeSet::new(),
        }))
    }

    /// Compares each written value with the one beneath the key's temporary and failed changes. Repeating one of those
    /// is a change, although the published value stays the same. Call it before adding descendants.
    ///
    /// `written` has the keys of which a request writes a new version, even with the published value.
    pub(super) fn look_beneath(&mut self, effect: &mut Effect, written: &BTreeSet<&ConfigKey>) -> Result<(), V::Error> {
        if effect.is_governance {
            return Ok(());
        }
        for key in Arc::make_mut(&mut effect.own.base_keys) {
            let Some(stack) = self.history.stack(self.source, &key.key, &self.withheld)? else {
                continue;
            };
            // This is `None` for a deletion, even if the key then inherits a value.
            let new = key.after().filter(|after| after.is_new()).map(|after| after.digest);
            key.differs_beneath = written.contains(&key.key) && stack.layers().any(|layer| layer.digest != new);
            let mut layers = vec![stack.lasting().clone()];
            if self.compares_with_last_good {
                // The lasting layer may be a queued edit that carries a failed one.
                layers.push(
                    self.history
                        .last_good_at(self.source, &key.key, stack.lasting().number)?,
                );
                layers.dedup_by_key(|layer| layer.original);
            }
            // The first layer is the published value, with which `effect` has compared the edit already.
            for layer in layers.iter().filter(|layer| stack.layers().next() != Some(*layer)) {
                key.differs_beneath |= layer.digest != new;
                let (origin, is_final) = (layer.origin(self.source), key.was_final());
                effect.beneath.push(KeyEffect {
                    before: origin.map(Arc::new).map(|origin| EffectiveValue { origin, is_final }),
                    ..key.clone()
                });
            }
        }
        Ok(())
    }

    /// Lists the changes without which the override in `namespace` would not shield it from `inherited`.
    pub(super) fn find_gaps(
        &mut self,
        namespace: &NamespacePath,
        inherited: &KeyEffect,
    ) -> Result<Vec<Arc<Unsettled>>, V::Error> {
        let key = &inherited.key;
        let is_changed = inherited.changes_origin() || inherited.changes_value();
        // An unchanged key needs no shield, and the caller resolves a final key, which wins over any override.
        if !is_changed || inherited.was_final() || inherited.is_final() {
            return Ok(Vec::new());
        }
        // A rollout still withholds a change of the key's `final` flag, so for some readers the override does not win.
        if let Some(flip) = self.withheld.flipping_final(self.source, key) {
            return Ok(vec![Arc::clone(flip)]);
        }
        let Some(stack) = self.history.stack(namespace, key, &self.withheld)? else {
            return Ok(Vec::new());
        };
        if stack.may_lack_value() {
            // Only the changes since the key last had no value matter, because the override goes away if they end.
            let above = stack.unsettled.iter().take_while(|(layer, _)| layer.digest.is_some());
            return Ok(above.map(|(_, change)| Arc::clone(change)).collect());
        }
        if stack.changes().any(|change| change.is_passing()) {
            self.passing.insert((namespace.clone(), key.clone()));
        }
        Ok(Vec::new())
    }

    /// Returns whether `namespace` has deleted one of `keys`, and may have it again.
    pub(super) fn has_returning_override<'k>(
        &mut self,
        namespace: &NamespacePath,
        keys: impl Iterator<Item = &'k ConfigKey>,
    ) -> Result<bool, V::Error> {
        for key in keys {
            if self
                .history
                .unsettled_deletion(namespace, key, &self.withheld)?
                .is_some()
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The leader finds out from the published override whether Spring merges an edit into it. Where readers will have
    /// another override, assume that it does.
    pub(super) fn add_merged_descendants(self, effect: &mut Effect) {
        let is_merged =
            |key| effect.merged_keys.contains(key) && effect.own.key(key).is_some_and(KeyEffect::changes_value);
        for (namespace, key) in self.passing.iter().filter(|(_, key)| is_merged(key)) {
            for view in &effect.descendants {
                let origin = view.key(key).and_then(KeyEffect::after);
                if origin.is_some_and(|origin| origin.namespace == *namespace) {
                    effect.override_impact.merged.insert(view.path().clone());
                }
            }
        }
    }
}
