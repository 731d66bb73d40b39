//! Tells whether a value carries part of an earlier change, as the next edit of a file usually does.
//!
//! A value *carries* a change if it keeps at least one of its edits. If a withheld change adds `debug: true` to a file,
//! and the next one changes only `pool`, the second value still has that line. Delivering it would deliver the first
//! change too. A change's share is how much of it the value carries: nothing, a part or all.

use std::sync::Arc;

use super::{History, Stack, Unsettled};
use crate::cluster_version::Feature;
use crate::ids::{ConfigKey, NamespacePath};
use crate::namespace::{inheritance_chain, iter_lineage};
use crate::places::{Edits, Fate, Outline, Rules};
use crate::state::StateView;
use crate::value::ConfigValue;

impl<V: StateView> History<'_, V> {
    /// Lists the unsettled changes in the `stack` of a key that `value` carries in whole or in part. The settled value
    /// carries none, so returning to it is always possible.
    pub fn carried_changes<'s>(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        stack: &'s Stack,
        value: Option<&ConfigValue>,
    ) -> Result<Vec<&'s Unsettled>, V::Error> {
        let shares = self.carried_shares(namespace, key, stack, value)?.into_iter();
        let carried = shares.filter(|(_, share)| *share != Carried::Nothing);
        Ok(carried.map(|(change, _)| change).collect())
    }

    /// Tells how much `value` carries of each unsettled change in `stack`, oldest first.
    pub(crate) fn carried_shares<'s>(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        stack: &'s Stack,
        value: Option<&ConfigValue>,
    ) -> Result<Vec<(&'s Unsettled, Carried)>, V::Error> {
        if value.map(ConfigValue::digest) == stack.settled.digest {
            let changes = stack.unsettled.iter().rev();
            return Ok(changes.map(|(_, change)| (change.as_ref(), Carried::Nothing)).collect());
        }
        if !self.view.has(Feature::Places)? {
            return self.legacy_shares(namespace, key, stack, value);
        }

        let settled = match self.value(namespace, key, stack.settled.number)? {
            Some(own) => Some(own),
            None => self.inherited_value(namespace, key)?,
        };
        let rules = Rules::of(self.view)?;
        let settled = Arc::new(Outline::under(rules, key, settled.as_ref()));
        let later = Outline::under(rules, key, value);

        let (mut beneath, mut before, mut share) = (&stack.settled, Arc::clone(&settled), Carried::Nothing);
        let mut shares = Vec::new();
        for (layer, unsettled) in stack.unsettled.iter().rev() {
            let after = Arc::new(Outline::under(
                rules,
                key,
                self.value(namespace, key, layer.number)?.as_ref(),
            ));

            // A layer that repeats the one beneath it makes the same change, and so has the same share.
            if layer.is_lost {
                share = Carried::Part;
            } else if layer.digest == value.map(ConfigValue::digest) {
                share = Carried::All;
            } else if layer.digest != beneath.digest {
                let edits = Edits::between_outlines(key, before, Arc::clone(&after));
                share = Carried::of(&edits.beyond(&settled), &later);
            }

            shares.push((unsettled.as_ref(), share));
            (beneath, before) = (layer, after);
        }
        Ok(shares)
    }

    /// Loads the value of version `number`; `None` for a deletion, or if retention has dropped it.
    pub fn value(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        number: u64,
    ) -> Result<Option<ConfigValue>, V::Error> {
        Ok(self
            .view
            .version(namespace, key, number)?
            .and_then(|version| version.value))
    }

    /// Loads the published value that `namespace` would inherit, unless it is a secret. A new override usually starts as
    /// a copy of it.
    pub(super) fn inherited_value(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
    ) -> Result<Option<ConfigValue>, V::Error> {
        let mut lineage = Vec::new();
        for path in namespace.self_and_ancestors() {
            lineage.extend(self.view.namespace(&path)?);
        }
        for ancestor in inheritance_chain(iter_lineage(&lineage)).skip(1) {
            if let Some(live) = self.view.live_head(&ancestor.path, key)? {
                let version = self.view.version(&ancestor.path, key, live.number)?;
                return Ok(version
                    .filter(|version| !version.is_secret())
                    .and_then(|version| version.value));
            }
        }
        Ok(None)
    }
}

/// How much of an earlier change a value has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Carried {
    Nothing,
    Part,
    All,
}

impl Carried {
    /// Only kept edits are carried. What cannot be compared is carried in part, so a reviewer can start it as a fix.
    pub(super) fn of(edits: &Edits, later: &Outline) -> Self {
        let fates = edits.fates_in_outline(later);
        if !fates.contains(&Fate::Kept) {
            Self::Nothing
        } else if edits.is_comparable_with(later) && fates.iter().all(|fate| *fate == Fate::Kept) {
            Self::All
        } else {
            Self::Part
        }
    }
}
