//! Chooses the combinations of unsettled changes whose end can alter the result of a comparison.

use std::collections::BTreeSet;
use std::sync::Arc;

use confman_core::ids::ConfigKey;
use confman_core::unsettled::{Cause, Unsettled, combinations};

/// The keys on which the new violations of a comparison depend.
pub(super) enum DecidingKeys {
    All,
    /// The compared views differ only in these keys, and the schemas judge each key on its own.
    Only(BTreeSet<ConfigKey>),
}

impl DecidingKeys {
    /// Like [`combinations`], without those whose last change has none of these keys. Such a combination has the same
    /// result as the one without that change, which comes earlier or is empty.
    pub(super) fn combinations<'u>(&self, changes: &[&'u Arc<Unsettled>]) -> Vec<Vec<&'u Arc<Unsettled>>> {
        if !changes.iter().any(|unsettled| self.may_change_with(unsettled)) {
            return Vec::new();
        }
        let mut sets = combinations(changes);
        sets.retain(|set| set.last().is_some_and(|last| self.may_change_with(last)));
        sets
    }

    fn may_change_with(&self, unsettled: &Unsettled) -> bool {
        match (self, &unsettled.cause) {
            (Self::Only(keys), Cause::Temporary(_)) => unsettled.change.keys().any(|key| keys.contains(key)),
            // A rollout's entry does not list its hidden keys.
            (Self::All, _) | (Self::Only(_), Cause::Rollout(_)) => true,
        }
    }
}
