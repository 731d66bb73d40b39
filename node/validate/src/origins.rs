//! Remembers where keys get their values from, across views that differ only in which temporary changes have ended.
//!
//! `served.rs` builds a view for many combinations of ended (omitted) changes, but the end of a temporary change
//! affects only its own keys. If one change sets `a` and another `b`, the origin of `a` is thus the same whether or not
//! the second has ended, and is looked up once for both views.

use std::collections::BTreeMap;

use confman_core::effect::Origin;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::rollout::WithheldChange;
use confman_core::unsettled::View;

use super::temporary::TemporaryChanges;

/// Enough for the views of one rollout, which are compared in turn.
const MAX_FAMILIES: usize = 8;

/// The origin of a key, by the log indexes of the omitted changes that can concern it.
type Origins = BTreeMap<(ConfigKey, Vec<u64>), Option<Origin>>;

/// The omitted changes of a view, each with its position, sorted by the keys that they can concern.
#[derive(Default)]
pub(super) struct Omissions<'c> {
    temporary: BTreeMap<&'c ConfigKey, Vec<(usize, &'c WithheldChange)>>,
    /// These can concern any key.
    others: Vec<(usize, &'c WithheldChange)>,
}

impl<'c> Omissions<'c> {
    pub(super) fn new(view: &View<'c>, temporary: &TemporaryChanges) -> Self {
        let mut omissions = Self::default();
        for (position, &change) in view.omitted.iter().enumerate() {
            if temporary.has_listed(change) {
                for key in change.keys() {
                    omissions.temporary.entry(key).or_default().push((position, change));
                }
            } else {
                omissions.others.push((position, change));
            }
        }
        omissions
    }

    /// Lists the changes that can concern `key`, in the view's order.
    pub(super) fn concerning(&self, key: &ConfigKey) -> Vec<&'c WithheldChange> {
        let mut changes = self.others.clone();
        changes.extend(self.temporary.get(key).into_iter().flatten().copied());
        changes.sort_by_key(|(position, _)| *position);
        changes.into_iter().map(|(_, change)| change).collect()
    }
}

/// The views that have the same providers, and omit the same changes apart from temporary ones.
struct Family {
    providers: Vec<NamespacePath>,
    omitted: Vec<WithheldChange>,
    origins: Origins,
}

#[derive(Default)]
pub(super) struct OriginCache(Vec<Family>);

impl OriginCache {
    pub(super) fn for_view(&mut self, providers: &[&NamespacePath], omissions: &Omissions<'_>) -> &mut Origins {
        let providers = providers.iter().copied();
        let omitted = omissions.others.iter().map(|(_, change)| *change);
        let is_same = |family: &Family| {
            family.providers.iter().eq(providers.clone()) && family.omitted.iter().eq(omitted.clone())
        };
        if let Some(position) = self.0.iter().position(is_same) {
            return &mut self.0[position].origins;
        }
        let family = Family {
            providers: providers.cloned().collect(),
            omitted: omitted.cloned().collect(),
            origins: Origins::new(),
        };
        self.0.truncate(MAX_FAMILIES - 1);
        self.0.insert(0, family);
        &mut self.0[0].origins
    }
}
