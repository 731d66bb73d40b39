//! Evaluates schemas in the views that unsettled changes can lead to. The core lists those
//! views and resolves their keys (`docs/adr/0043-unsettled-changes.md`).
//!
//! A `View` names the namespaces that contribute values (`providers`) and the unsettled changes to leave out
//! (`omitted`), such as a kill switch that will expire. This module builds the JSON document of such a view, and
//! compares the violations of two of them. `relations.rs` and `rollout.rs` decide which views to compare.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use confman_core::effect::{Edit, Origin};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::rollout::{Rollout, WithheldChange};
use confman_core::schema::Violation;
use confman_core::snapshot::Snapshot;
use confman_core::unsettled::{History, Unsettled, View, Withheld};
use confman_core::value::ConfigValue;
use confman_schema::{NamespaceDocument, ParsedValue, SchemaSet, Stopwatch};

use super::deadline::check_deadline;
use super::origins::{Omissions, OriginCache};
use super::temporary::TemporaryChanges;
use super::view_object::ViewObject;
use super::{ValidationError, Validator};

/// A larger value is parsed again for each view, to bound the memory.
const MAX_KEPT_VALUE_BYTES: usize = 4 << 10;

/// Keys with their effective values; `None` for a key without one.
pub(super) type Values<'k> = Vec<(&'k ConfigKey, Option<ParsedValue>)>;

/// An edit that is not stored yet.
#[derive(Default)]
pub(super) struct Unpublished<'a> {
    namespace: Option<&'a NamespacePath>,
    values: BTreeMap<&'a ConfigKey, Option<(&'a ConfigValue, Origin)>>,
    finals: BTreeMap<&'a ConfigKey, bool>,
}

impl<'a> Unpublished<'a> {
    pub(super) fn new(namespace: &'a NamespacePath, edit: &Edit<'a>, unchanged: &[&ConfigKey]) -> Self {
        let origin = |value: &ConfigValue| Origin {
            namespace: namespace.clone(),
            version: 0,
            digest: value.digest(),
        };
        let mut unpublished = Self {
            namespace: Some(namespace),
            ..Self::default()
        };
        match edit {
            Edit::Values(values) => {
                for &(key, value) in values {
                    unpublished
                        .values
                        .insert(key, value.map(|value| (value, origin(value))));
                }
            }
            Edit::Final(key, is_final) => unpublished.finals.extend([(*key, *is_final)]),
            Edit::Settings(_) | Edit::Create => {}
        }
        for key in unchanged {
            unpublished.values.remove(*key);
        }
        unpublished
    }

    pub(super) fn writes(&self, key: &ConfigKey) -> bool {
        self.values.contains_key(key)
    }

    pub(super) fn keys(&self) -> impl Iterator<Item = &'a ConfigKey> {
        self.values.keys().chain(self.finals.keys()).copied()
    }

    fn apply(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        stored: (Option<Origin>, bool),
    ) -> (Option<Origin>, bool) {
        if self.namespace != Some(namespace) {
            return stored;
        }
        let written = self
            .values
            .get(key)
            .map(|value| value.as_ref().map(|(_, origin)| origin.clone()));
        (
            written.unwrap_or(stored.0),
            self.finals.get(key).copied().unwrap_or(stored.1),
        )
    }
}

/// Two views of one namespace, to find the violations that only the second has.
pub(super) struct Comparison<'c> {
    pub(super) before: View<'c>,
    pub(super) after: View<'c>,
    /// What `after` has beyond the stored values.
    pub(super) edit: &'c Unpublished<'c>,
    /// The keys that the edit can change.
    pub(super) keys: &'c [&'c ConfigKey],
}

/// Builds and compares the views of one validation, and caches what they have in common.
pub(super) struct ServedViews<'a, V> {
    validator: &'a Validator,
    state: &'a V,
    history: History<'a, V>,
    started: Stopwatch,
    pub(super) object: ViewObject<'a, V>,
    temporary: TemporaryChanges,
    origins: OriginCache,
    parsed: BTreeMap<(ConfigKey, u64, NamespacePath), ParsedValue>,
}

impl<'a, V: Snapshot> ServedViews<'a, V> {
    pub(super) fn new(validator: &'a Validator, state: &'a V) -> Self {
        Self {
            validator,
            state,
            history: History::new(state),
            started: Stopwatch::start(),
            object: ViewObject::new(validator, state),
            temporary: TemporaryChanges::default(),
            origins: OriginCache::default(),
            parsed: BTreeMap::new(),
        }
    }

    /// Lists the temporary changes in `providers`, the first to expire first.
    pub(super) fn temporary_changes(
        &mut self,
        providers: &[&NamespacePath],
    ) -> Result<Vec<Arc<Unsettled>>, ValidationError<V::Error>> {
        self.temporary.list(self.validator, self.state, providers)
    }

    /// Lists the keys in which the views of `rollout` can differ, now or once some of the `temporary` changes have ended.
    pub(super) fn staged_keys(
        &mut self,
        rollout: &Rollout,
        providers: &[&NamespacePath],
        temporary: &[Arc<Unsettled>],
    ) -> Result<BTreeSet<ConfigKey>, ValidationError<V::Error>> {
        let mut keys = BTreeSet::new();
        for entry in rollout.entries() {
            keys.extend(entry.keys().chain(entry.bases.keys()).cloned());
        }
        // A rollout's entry may not list a key that a temporary value hides, so look for it in the layers of such keys.
        let covered: BTreeSet<_> = temporary.iter().flat_map(|unsettled| unsettled.change.keys()).collect();
        for key in covered {
            for provider in providers {
                for layer in self.history.layers(provider, key, &Withheld::default())? {
                    if rollout
                        .entries()
                        .any(|entry| entry.overlaps(provider, layer.index, layer.index))
                    {
                        keys.insert(key.clone());
                    }
                }
            }
        }
        Ok(keys)
    }

    pub(super) fn new_violations(
        &mut self,
        schemas: &SchemaSet,
        comparison: &Comparison<'_>,
    ) -> Result<Vec<Violation>, ValidationError<V::Error>> {
        self.validator.defer_if(true)?;
        check_deadline(self.started)?;
        let after = self.document(schemas, comparison, &comparison.after, comparison.edit)?;
        // Most views are valid, and then the earlier one need not be built.
        if schemas.violations(&after).is_empty() {
            return Ok(Vec::new());
        }
        let before = self.document(schemas, comparison, &comparison.before, &Unpublished::default())?;
        Ok(schemas.validate_changes(&before, &after, []))
    }

    /// Like [`Self::new_violations`], for two stored views over `layers`.
    pub(super) fn added_violations(
        &mut self,
        schemas: &SchemaSet,
        layers: &[NamespacePath],
        omitted_before: &[&WithheldChange],
        omitted_after: &[&WithheldChange],
    ) -> Result<Vec<Violation>, ValidationError<V::Error>> {
        let comparison = Comparison {
            before: View {
                providers: layers.iter().collect(),
                omitted: omitted_before.to_vec(),
            },
            after: View {
                providers: layers.iter().collect(),
                omitted: omitted_after.to_vec(),
            },
            edit: &Unpublished::default(),
            keys: &[],
        };
        self.new_violations(schemas, &comparison)
    }

    /// Returns the last good values of those `keys` that have an unsettled change in `providers`: first without
    /// the temporary values that applications have, then with them. The list is empty if all keys are settled.
    pub(super) fn last_good_values<'k>(
        &mut self,
        providers: Vec<&NamespacePath>,
        keys: impl Iterator<Item = &'k ConfigKey>,
        withheld: &Withheld,
    ) -> Result<Vec<Values<'k>>, ValidationError<V::Error>> {
        let mut unsettled_keys = BTreeSet::new();
        let mut changes = BTreeMap::new();
        for key in keys {
            for provider in &providers {
                if let Some(stack) = self.history.stack(provider, key, withheld)? {
                    unsettled_keys.insert(key);
                    changes.extend(
                        stack
                            .changes()
                            .map(|unsettled| (unsettled.change.index, Arc::clone(unsettled))),
                    );
                }
            }
        }
        if unsettled_keys.is_empty() {
            return Ok(Vec::new());
        }
        let omitted = changes.values().map(|unsettled| &unsettled.change).collect();
        let mut view = View { providers, omitted };
        let permanent = self.resolve(unsettled_keys.clone(), &view, &Unpublished::default())?;
        view.omitted
            .retain(|change| withheld.changes().iter().any(|it| it.change.index == change.index));
        let delivered = self.resolve(unsettled_keys, &view, &Unpublished::default())?;
        let mut baselines = vec![permanent, delivered];
        baselines.dedup();
        Ok(baselines)
    }

    /// Builds `view` from the published one, by resolving again each key that can differ.
    fn document(
        &mut self,
        schemas: &SchemaSet,
        comparison: &Comparison<'_>,
        view: &View<'_>,
        edit: &Unpublished<'_>,
    ) -> Result<NamespaceDocument, ValidationError<V::Error>> {
        #[cfg(test)]
        crate::growth_tests::count(&crate::growth_tests::VIEWS);
        let omitted = comparison.before.omitted.iter().chain(&comparison.after.omitted);
        let omitted_keys = omitted.flat_map(|change| change.keys());
        let keys: BTreeSet<_> = omitted_keys.chain(comparison.keys.iter().copied()).collect();
        let resolved = self.resolve(keys, view, edit)?;
        if schemas.is_property_only() {
            return Ok(NamespaceDocument::default().with_parsed(resolved));
        }
        let published = self.object.load(comparison.after.providers.iter().copied())?;
        Ok(published.with_parsed(resolved))
    }

    fn resolve<'k>(
        &mut self,
        keys: BTreeSet<&'k ConfigKey>,
        view: &View<'_>,
        edit: &Unpublished<'_>,
    ) -> Result<Values<'k>, ValidationError<V::Error>> {
        let mut resolved = Vec::new();
        for (key, origin) in self.find_origins(keys, view, edit)? {
            let value = match origin {
                Some(origin) => self.load_value(key, &origin, edit)?,
                None => None,
            };
            resolved.push((key, value));
        }
        Ok(resolved)
    }

    fn find_origins<'k>(
        &mut self,
        keys: BTreeSet<&'k ConfigKey>,
        view: &View<'_>,
        edit: &Unpublished<'_>,
    ) -> Result<Vec<(&'k ConfigKey, Option<Origin>)>, V::Error> {
        let mut found = Vec::new();
        if keys.is_empty() {
            return Ok(found);
        }
        let omissions = Omissions::new(view, &self.temporary);
        let known = self.origins.for_view(&view.providers, &omissions);
        for key in keys {
            let omitted = omissions.concerning(key);
            let id = (
                key.clone(),
                omitted.iter().map(|change| change.index).collect::<Vec<_>>(),
            );
            let is_stored = !edit.writes(key) && !edit.finals.contains_key(key);
            if is_stored && let Some(origin) = known.get(&id) {
                found.push((key, origin.clone()));
                continue;
            }
            #[cfg(test)]
            crate::growth_tests::count(&crate::growth_tests::LOOKUPS);
            let narrowed = View {
                providers: view.providers.clone(),
                omitted,
            };
            let origin = self
                .history
                .effective_value(&narrowed, key, |namespace, stored| edit.apply(namespace, key, stored))?;
            if is_stored {
                known.insert(id, origin.clone());
            }
            found.push((key, origin));
        }
        Ok(found)
    }

    fn load_value(
        &mut self,
        key: &ConfigKey,
        origin: &Origin,
        edit: &Unpublished<'_>,
    ) -> Result<Option<ParsedValue>, ValidationError<V::Error>> {
        let id = (key.clone(), origin.version, origin.namespace.clone());
        if let Some(known) = self.parsed.get(&id) {
            return Ok(Some(known.clone()));
        }
        let stored = self
            .state
            .version(&origin.namespace, key, origin.version)?
            .and_then(|version| version.value);
        let written = edit.values.get(key).and_then(Option::as_ref).map(|(value, _)| *value);
        let value = if origin.is_new() { written } else { stored.as_ref() };
        let Some(value) = value else {
            return Ok(None);
        };
        let parsed = self
            .validator
            .schema_value(&origin.namespace, key, value, &mut self.object.meter)?;
        if !origin.is_new() && value.canonical_bytes().len() <= MAX_KEPT_VALUE_BYTES {
            self.parsed.insert(id, parsed.clone());
        }
        Ok(Some(parsed))
    }
}
