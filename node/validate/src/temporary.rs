//! Finds the temporary changes of some namespaces, without loading those of all others.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_core::ids::{NamespacePath, RequestId};
use confman_core::rollout::WithheldChange;
use confman_core::snapshot::Snapshot;
use confman_core::unsettled::{Cause, Unsettled};

use super::{ValidationError, Validator};

/// The temporary changes that one validation has loaded.
#[derive(Default)]
pub(super) struct TemporaryChanges {
    /// The IDs of the requests that await their expiry, by namespace.
    expiring: BTreeMap<NamespacePath, Vec<RequestId>>,
    loaded: BTreeMap<RequestId, Option<Arc<Unsettled>>>,
}

impl TemporaryChanges {
    /// Lists the temporary changes in `providers`, the first to expire first.
    pub(super) fn list<V: Snapshot>(
        &mut self,
        validator: &Validator,
        state: &V,
        providers: &[&NamespacePath],
    ) -> Result<Vec<Arc<Unsettled>>, ValidationError<V::Error>> {
        let mut ids = BTreeSet::new();
        for &provider in providers {
            if !self.expiring.contains_key(provider) {
                self.expiring.insert(provider.clone(), state.expiring_ids_in(provider)?);
            }
            ids.extend(self.expiring.get(provider).into_iter().flatten().cloned());
        }

        let mut changes: Vec<Arc<Unsettled>> = Vec::new();
        for id in &ids {
            validator.defer_if(true)?;
            if let Some(known) = self.loaded.get(id) {
                changes.extend(known.clone());
                continue;
            }
            let change = state.request(id)?.as_ref().and_then(Unsettled::temporary).map(Arc::new);
            self.loaded.insert(id.clone(), change.clone());
            changes.extend(change);
        }
        changes.sort_by_key(|unsettled| match unsettled.cause {
            Cause::Temporary(end) => Some(end),
            Cause::Rollout(_) => None,
        });
        Ok(changes)
    }

    /// Returns whether `change` comes from [`Self::list`]. It then names all its keys, which a rollout's entry may not.
    pub(super) fn has_listed(&self, change: &WithheldChange) -> bool {
        let loaded = change.request_id.as_ref().and_then(|id| self.loaded.get(id)?.as_ref());
        loaded.is_some_and(|unsettled| std::ptr::eq(&raw const unsettled.change, change))
    }
}
