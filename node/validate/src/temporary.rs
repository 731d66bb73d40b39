//! Finds the temporary changes of some namespaces, without loading those of all others each time.

use std::collections::BTreeMap;
use std::sync::Arc;

use confman_core::ids::{NamespacePath, RequestId};
use confman_core::rollout::HeldChange;
use confman_core::snapshot::Snapshot;
use confman_core::unsettled::{Cause, Unsettled};

use super::{ValidationError, Validator};

/// The most requests that inline validation loads to learn their namespaces.
const MAX_INLINE_REQUESTS: usize = 4;

/// The namespace of each request that awaits its expiry. A request never moves, so this is kept between validations.
pub(super) type ExpiringRequests = Arc<BTreeMap<RequestId, NamespacePath>>;

/// The temporary changes that one validation has loaded.
#[derive(Default)]
pub(super) struct TemporaryChanges {
    expiring: Option<ExpiringRequests>,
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
        let expiring = match &self.expiring {
            Some(known) => Arc::clone(known),
            None => validator.expiring_requests(state)?,
        };
        let mut changes: Vec<Arc<Unsettled>> = Vec::new();
        for (id, _) in expiring.iter().filter(|(_, namespace)| providers.contains(namespace)) {
            validator.defer_if(true)?;
            if let Some(known) = self.loaded.get(id) {
                changes.extend(known.clone());
                continue;
            }
            let change = state.request(id)?.as_ref().and_then(Unsettled::temporary).map(Arc::new);
            self.loaded.insert(id.clone(), change.clone());
            changes.extend(change);
        }
        self.expiring = Some(expiring);
        changes.sort_by_key(|unsettled| match unsettled.cause {
            Cause::Temporary(end) => Some(end),
            Cause::Rollout(_) => None,
        });
        Ok(changes)
    }

    /// Returns whether `change` comes from [`Self::list`]. It then names all its keys, which a rollout's entry may not.
    pub(super) fn has_listed(&self, change: &HeldChange) -> bool {
        let loaded = change.request_id.as_ref().and_then(|id| self.loaded.get(id)?.as_ref());
        loaded.is_some_and(|unsettled| std::ptr::eq(&raw const unsettled.change, change))
    }
}

impl Validator {
    fn expiring_requests<V: Snapshot>(&self, state: &V) -> Result<ExpiringRequests, ValidationError<V::Error>> {
        let mut ids = state.list_expiring_request_ids()?;
        ids.sort();
        let known = Arc::clone(&*self.expiring.read());
        if known.keys().eq(&ids) {
            return Ok(known);
        }
        self.defer_if(ids.iter().filter(|id| !known.contains_key(*id)).count() > MAX_INLINE_REQUESTS)?;
        let mut current = BTreeMap::new();
        for id in ids {
            let namespace = match known.get(&id) {
                Some(namespace) => Some(namespace.clone()),
                None => state.request(&id)?.map(|request| request.namespace),
            };
            current.extend(namespace.map(|namespace| (id, namespace)));
        }
        let current = Arc::new(current);
        *self.expiring.write() = Arc::clone(&current);
        Ok(current)
    }
}
