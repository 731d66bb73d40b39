//! Finds the descendants whose values change only for Spring or .NET clients. `confman_core` cannot detect this, because it
//! neither parses nor decrypts values.
//!
//! Spring treats `DB.URL`, `db.url`, and `url` inside the object `db` or an `application.yml` as one property, so a
//! final key overrides the other spellings. Spring also merges objects and files with their overrides.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use confman_core::effect::{Edit, Effect, spring_may_merge};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::snapshot::Snapshot;
use confman_core::unsettled::History;
use confman_formats::spring::{ChangedProperties, FinalLocks};
use confman_schema::Stopwatch;

use super::deadline::check_deadline;
use super::{ValidationError, Validator};
use crate::baseline::last_good_layer;
use crate::large_work;

impl Validator {
    /// Returns the descendants in which a final key of `edit` starts or stops overriding a setting. Returns
    /// `None`, without reading any descendant, if the final keys lock the same properties as before.
    pub(super) fn overridden_descendants<V: Snapshot>(
        &self,
        state: &V,
        effect: &Effect,
        edit: &Edit<'_>,
        started: Stopwatch,
    ) -> Result<Option<BTreeSet<NamespacePath>>, ValidationError<V::Error>> {
        let namespace = effect.own_view().path();
        let keys: BTreeSet<&ConfigKey> = effect.final_keys().iter().collect();
        self.defer_if(!keys.is_empty())?;
        if keys.is_empty() {
            return Ok(None);
        }
        let stored = self.load_final_locks(state, namespace, keys.iter().copied())?;
        let (wider, narrower) = match edit {
            Edit::Values(_) => {
                let mut new = FinalLocks::default();
                for (key, value) in edit.new_values().filter(|(key, _)| keys.contains(key)) {
                    large_work::run_on([value], || {
                        new.add_key(key, &self.host.decrypt_or_original(namespace, key, value));
                    });
                }
                (new, stored)
            }
            Edit::Final(..) | Edit::Settings(_) | Edit::Create => (stored, FinalLocks::default()),
        };
        if wider == narrower {
            return Ok(None);
        }
        let mut overridden = BTreeSet::new();
        for descendant in effect.descendants() {
            check_deadline(started)?;
            if self.has_locked_property(state, descendant.path(), &wider, &narrower)? {
                overridden.insert(descendant.path().clone());
            }
        }
        Ok(Some(overridden))
    }

    /// Returns the descendants that override a key of `edit`, but whose Spring clients still see a changed property
    /// through merging.
    pub(super) fn merged_descendants<V: Snapshot>(
        &self,
        state: &V,
        effect: &Effect,
        edit: &Edit<'_>,
        started: Stopwatch,
    ) -> Result<BTreeSet<NamespacePath>, ValidationError<V::Error>> {
        let mut merged = BTreeSet::new();
        self.defer_if(!effect.merged_keys().is_empty())?;
        if effect.merged_keys().is_empty() {
            return Ok(merged);
        }

        let (namespace, new_values) = (effect.own_view().path(), edit.new_values().collect::<BTreeMap<_, _>>());
        let mut history = History::new(state);
        for key in effect.merged_keys() {
            // The new value is compared with both the live and the last good one.
            let live = state.live_head(namespace, key)?.map_or(0, |live| live.number);
            let good = last_good_layer(state, &mut history, namespace, key)?.number;
            let mut differences = Vec::new();
            for number in BTreeSet::from([live, good]) {
                let old = history.value(namespace, key, number)?;
                let [old, new] = [old.as_ref(), new_values.get(key).copied()]
                    .map(|it| Some(self.host.decrypt_or_original(namespace, key, it?)));
                let (old, new) = (old.as_deref(), new.as_deref());
                differences.push(large_work::run_on(old.into_iter().chain(new), || {
                    ChangedProperties::between(key, old, new)
                }));
            }

            // Only a descendant that gets the key from below the edited namespace, before and after, has an override.
            for view in effect.descendants() {
                let unchanged = view.key(key).filter(|it| !it.changes_origin());
                let Some(origin) = unchanged
                    .and_then(|it| it.after())
                    .filter(|it| it.namespace.is_below(namespace))
                else {
                    continue;
                };
                check_deadline(started)?;

                let overriding = state
                    .version(&origin.namespace, key, origin.version)?
                    .and_then(|it| it.value);
                if overriding.is_some_and(|it| {
                    let plain = self.host.decrypt_or_original(&origin.namespace, key, &it);
                    let path = view.path();
                    large_work::run_on([&it], || {
                        differences.iter().any(|changed| changed.affects(path, &plain))
                    })
                }) {
                    merged.insert(view.path().clone());
                }
            }
        }

        Ok(merged)
    }

    /// Returns the settings that the live values of `keys` lock if those keys are final.
    pub(super) fn load_final_locks<'k, V: Snapshot>(
        &self,
        state: &V,
        namespace: &NamespacePath,
        keys: impl Iterator<Item = &'k ConfigKey>,
    ) -> Result<FinalLocks, V::Error> {
        let mut locks = FinalLocks::default();
        for key in keys {
            if let Some(value) = state.get_live_version(namespace, key)?.and_then(|live| live.value) {
                large_work::run_on([&value], || {
                    locks.add_key(key, &self.host.decrypt_or_original(namespace, key, &value));
                });
            }
        }
        Ok(locks)
    }

    /// Returns `true` if `namespace` has a setting that `wider` locks and `narrower` does not.
    fn has_locked_property<V: Snapshot>(
        &self,
        state: &V,
        namespace: &NamespacePath,
        wider: &FinalLocks,
        narrower: &FinalLocks,
    ) -> Result<bool, V::Error> {
        let (mut after, mut overrides) = (None, false);
        loop {
            let next = state.visit_live_page(namespace, after.as_ref(), super::MAX_KEYS, |version| {
                if let Some(value) = version.value.as_ref().filter(|_| !overrides) {
                    // Only mergeable values need decrypting: any other value is a single property regardless of its
                    // contents.
                    let value = if spring_may_merge(&version.key, value) {
                        self.host.decrypt_or_original(namespace, &version.key, value)
                    } else {
                        Cow::Borrowed(value)
                    };
                    overrides = large_work::run_on([&*value], || {
                        wider.naming_that_locks_more(narrower, &version.key, &value).is_some()
                    });
                }
            })?;
            if overrides || next.is_none() {
                return Ok(overrides);
            }
            after = next;
        }
    }
}
