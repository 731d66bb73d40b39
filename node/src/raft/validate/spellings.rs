//! Finds descendants' values that a final key overrides under another name. Spring treats `DB.URL`, `db.url` and `url` in the
//! object `db` or in an `application.yml` as one property, and the core cannot parse or decrypt values to see that.

use std::collections::BTreeSet;

use confman_core::effect::{Edit, Effect};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_formats::spring::Locks;
use confman_store::{LiveRange, ReadError, Room, SnapshotView};

use super::{Judge, JudgeError};

impl Judge {
    /// The descendants in which `edit` starts or stops to override a value. None if the final keys lock the same properties as
    /// before, so that no descendant had to be read.
    pub(super) fn overridden_spellings(
        &self,
        state: &SnapshotView<'_>,
        effect: &Effect,
        edit: &Edit<'_>,
    ) -> Result<Option<BTreeSet<NamespacePath>>, JudgeError> {
        let namespace = effect.own().path();
        let keys: BTreeSet<&ConfigKey> = effect.final_keys().iter().collect();
        if keys.is_empty() {
            return Ok(None);
        }
        if self.is_hurried {
            return Err(JudgeError::TakesLong);
        }
        let stored = self.locks(state, namespace, keys.iter().copied())?;
        let (wider, narrower) = match edit {
            Edit::Values(_) => {
                let mut new = Locks::default();
                for (key, value) in edit.new_values().filter(|(key, _)| keys.contains(key)) {
                    new.add_key(key, &self.opened(namespace, key, value));
                }
                (new, stored)
            }
            Edit::Final(..) | Edit::Settings(_) | Edit::Create => (stored, Locks::default()),
        };
        if wider == narrower {
            return Ok(None);
        }
        let mut overridden = BTreeSet::new();
        for descendant in effect.descendants() {
            if self.overrides_in(state, descendant.path(), &wider, &narrower)? {
                overridden.insert(descendant.path().clone());
            }
        }
        Ok(Some(overridden))
    }

    /// What the live values of `keys` lock, if they are final.
    pub(super) fn locks<'k>(
        &self,
        state: &SnapshotView<'_>,
        namespace: &NamespacePath,
        keys: impl Iterator<Item = &'k ConfigKey>,
    ) -> Result<Locks, ReadError> {
        let mut locks = Locks::default();
        for key in keys {
            if let Some(value) = state.live(namespace, key)?.and_then(|live| live.value) {
                locks.add_key(key, &self.opened(namespace, key, &value));
            }
        }
        Ok(locks)
    }

    fn overrides_in(
        &self,
        state: &SnapshotView<'_>,
        namespace: &NamespacePath,
        wider: &Locks,
        narrower: &Locks,
    ) -> Result<bool, ReadError> {
        let (mut after, mut overrides) = (None, false);
        loop {
            let range = LiveRange {
                namespace,
                prefix: "",
                after: after.as_ref(),
            };
            let next = state.live_versions(range, &mut Room::for_items(super::MOST_KEYS), |version| {
                if let Some(value) = version.value.as_ref().filter(|_| !overrides) {
                    let value = self.opened(namespace, &version.key, value);
                    overrides = wider.override_more_than(narrower, &version.key, &value);
                }
            })?;
            if overrides || next.is_none() {
                return Ok(overrides);
            }
            after = next;
        }
    }
}
