//! Computes the changes after which a namespace's projections render what their `ConfigMap`s have now.
//!
//! Rendering loses types and renames keys. Both are taken from the live values, then from hints such as a `ConfigSet`,
//! and only then from the `ConfigMap`.
//!
//! This is the reverse of a projection, for `recover` and for `import` from an adopted `ConfigMap`. For example, if the
//! file `pool` has the text `20` and the live key `pool` is the number 10, the plan sets that key to the number 20. An
//! entry is one file, member, property or variable of the `ConfigMap`. A live key without an entry is deleted.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use confman_api::ids::{ConfigKey, NamespacePath};
use confman_api::value::{ConfigValue, ValueType};
use confman_crds::{Projection, ProjectionFormat};
use confman_formats::write::{Layout, dotenv, to_flat_text};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;

use super::{content, entry_name, inner_key, key_of, layout};
use crate::change::view::EffectiveView;
use crate::client::nodes::parse_value;
use crate::failure::{Failure, FailureKind};

/// The new value of each changed key; `None` deletes the key.
pub(crate) type Changes = BTreeMap<ConfigKey, Option<ConfigValue>>;
pub(crate) type KeyValue = (ConfigKey, ConfigValue);

/// The live values of a namespace.
#[derive(Clone, Default)]
pub(crate) struct Store {
    own: BTreeMap<ConfigKey, ConfigValue>,
    inherited: BTreeMap<ConfigKey, ConfigValue>,
    /// The sensitive keys, which are never projected.
    secrets: BTreeSet<ConfigKey>,
    /// The inherited keys that are known to be `final`, each with its ancestor.
    final_in: BTreeMap<ConfigKey, NamespacePath>,
}

impl Store {
    pub(crate) fn from_view(view: &EffectiveView) -> Result<Self, Failure> {
        let mut store = Self::default();
        for (key, live) in &view.values {
            if live.sensitive {
                store.secrets.insert(key.clone());
                continue;
            }
            let layer = if live.origin == view.path {
                &mut store.own
            } else {
                &mut store.inherited
            };
            layer.insert(key.clone(), parse_value(live.value.get(), live.value_type)?);
        }
        Ok(store)
    }

    /// Finds out which inherited keys among `changes` are `final`, which a listing of values does not say.
    pub(crate) async fn read_final_flags(&mut self, view: &EffectiveView, changes: &Changes) -> Result<(), Failure> {
        for (key, live) in &view.values {
            if live.origin == view.path || !changes.contains_key(key) {
                continue;
            }
            let action = format!("read the metadata of {} in {}", key.shown(), live.origin);
            let metadata = view.nodes.client.get_metadata(&live.origin, key).await;
            let metadata = metadata.map_err(|error| view.nodes.to_failure(&action, &error))?;
            if metadata.is_some_and(|it| it.is_final) {
                self.final_in.insert(key.clone(), live.origin.clone());
            }
        }
        Ok(())
    }

    pub(crate) fn get(&self, key: &ConfigKey) -> Option<&ConfigValue> {
        self.own.get(key).or_else(|| self.inherited.get(key))
    }

    fn values_for(&self, projection: &Projection) -> BTreeMap<&ConfigKey, &ConfigValue> {
        let inherited = self.inherited.iter().filter(|_| projection.effective == Some(true));
        inherited.chain(&self.own).collect()
    }

    /// Returns the keys of each projection that would be empty without the `deleted` keys.
    pub(crate) fn last_keys(&self, projections: &[Projection], deleted: &BTreeSet<ConfigKey>) -> BTreeSet<ConfigKey> {
        let mut last = BTreeSet::new();
        for projection in projections {
            let mut values = self.values_for(projection);
            values.retain(|key, _| entry_name(projections, projection, key).is_some());
            if values.keys().all(|key| deleted.contains(*key)) {
                last.extend(values.into_keys().cloned());
            }
        }
        last
    }
}

#[derive(Debug, Default)]
pub(crate) struct Plan {
    pub(crate) changes: Changes,
    /// No warning quotes a value.
    pub(crate) warnings: BTreeSet<String>,
}

/// `projections` are all those of the namespace. Earlier `hints` take precedence.
pub(crate) fn plan(
    store: &Store,
    projections: &[Projection],
    hints: &[KeyValue],
    mut maps: Vec<(&Projection, ConfigMap)>,
) -> Result<Plan, Failure> {
    // The formats that keep the most of a key's name and type go first.
    maps.sort_by_key(|(projection, _)| match projection.format {
        ProjectionFormat::Json | ProjectionFormat::Yaml => 0,
        ProjectionFormat::Properties => 1,
        ProjectionFormat::Keys => 2,
        ProjectionFormat::Dotenv => 3,
    });
    let mut planner = Planner {
        store: store.clone(),
        projections,
        hints,
        sources: BTreeMap::new(),
        plan: Plan::default(),
    };
    for (projection, map) in &maps {
        planner.add_map(projection, map)?;
        planner.check_dotenv(projection, map);
    }
    Ok(planner.plan)
}

struct Planner<'a> {
    /// The values with the changes so far.
    store: Store,
    projections: &'a [Projection],
    hints: &'a [KeyValue],
    /// The `ConfigMap` that has decided each key.
    sources: BTreeMap<ConfigKey, String>,
    plan: Plan,
}

impl Planner<'_> {
    fn add_map(&mut self, projection: &Projection, map: &ConfigMap) -> Result<(), Failure> {
        let source = map.name_any();
        let entries = content::read(projection, map).ok_or_else(|| {
            FailureKind::Rejected.with_message(format!(
                "ConfigMap {source} is not in the format of its projection.\nCorrect its content, and run this again"
            ))
        })?;
        let mut live = self.by_entry_name(projection, self.store.values_for(projection));
        let mut hinted = self.by_entry_name(projection, self.hints.iter().map(|hint| (&hint.0, &hint.1)));
        // An entry that a live value already renders needs no change. Any other gets its key and type from a hint that
        // renders it, or else from the first live value or hint of its name.
        for (name, entry) in entries {
            let mut known = live.remove(&name).unwrap_or_default();
            if let Some((key, _)) = known.iter().find(|(_, value)| renders_as(projection, value, &entry)) {
                self.sources.entry(key.clone()).or_insert_with(|| source.clone());
                continue;
            }
            let mut hints = hinted.remove(&name).unwrap_or_default();
            // A second key with the same name would be left out of the projection.
            hints.retain(|(key, _)| known.first().is_none_or(|(live_key, _)| live_key == key));
            known.extend(hints);
            let exact = known.iter().find(|(_, value)| renders_as(projection, value, &entry));
            let (key, value) = match exact.or(known.first()) {
                Some((key, model)) => (key.clone(), with_type_of(model, projection, entry)),
                None => (key_of(projection, &name)?, entry),
            };
            self.change(projection, &source, key, Some(value));
        }
        // The remaining live keys have no entry. They are deleted, unless the format cannot hold them anyway.
        for (key, value) in live.into_values().flatten() {
            let inner = layout(projection).zip(inner_key(projection, &key));
            let is_omitted = inner.is_some_and(|(layout, inner)| layout.check_value(&inner, &value).is_err());
            if !is_omitted {
                self.change(projection, &source, key, None);
            }
        }
        Ok(())
    }

    fn by_entry_name<'v>(
        &self,
        projection: &Projection,
        values: impl IntoIterator<Item = (&'v ConfigKey, &'v ConfigValue)>,
    ) -> BTreeMap<String, Vec<KeyValue>> {
        let mut named = BTreeMap::<String, Vec<KeyValue>>::new();
        for (key, value) in values {
            if let Some(name) = entry_name(self.projections, projection, key) {
                named.entry(name).or_default().push((key.clone(), value.clone()));
            }
        }
        named
    }

    fn change(&mut self, projection: &Projection, source: &str, key: ConfigKey, value: Option<ConfigValue>) {
        if let Some(obstacle) = self.find_obstacle(source, &key, value.as_ref()) {
            self.plan.warnings.insert(obstacle);
            return;
        }
        if projection.effective == Some(true) && self.store.inherited.contains_key(&key) {
            self.plan.warnings.insert(format!(
                "{} is inherited, and becomes an override. To avoid that, first submit its value in the ancestor",
                key.shown()
            ));
        }
        match &value {
            Some(value) => self.store.own.insert(key.clone(), value.clone()),
            None => self.store.own.remove(&key),
        };
        self.sources.insert(key.clone(), source.to_owned());
        self.plan.changes.insert(key, value);
    }

    fn find_obstacle(&self, source: &str, key: &ConfigKey, value: Option<&ConfigValue>) -> Option<String> {
        let shown = key.shown();
        if self.store.secrets.contains(key) {
            return Some(format!(
                "ConfigMap {source} has {shown}, which is sensitive and is not submitted. Move it to a Secret"
            ));
        }
        if let Some(ancestor) = self.store.final_in.get(key) {
            return Some(format!(
                "ConfigMap {source} differs in {shown}, which is final in {ancestor}. Submit its value there"
            ));
        }
        if value.is_none() && !self.store.own.contains_key(key) {
            return Some(format!(
                "ConfigMap {source} lacks {shown}, which is inherited. Delete it in the ancestor"
            ));
        }
        let other = self.sources.get(key)?;
        // Equal text only refines the type: JSON has base64 where a file is binary.
        (self.store.get(key).map(to_flat_text) != value.map(to_flat_text))
            .then(|| format!("ConfigMaps {other} and {source} differ in {shown}; {other} is used"))
    }

    /// The order of a dotenv file, and its comments on omitted keys, depend on names that its variables do not show.
    fn check_dotenv(&mut self, projection: &Projection, map: &ConfigMap) {
        let Some(Layout::Dotenv(dialect)) = layout(projection) else {
            return;
        };
        let values = self.store.values_for(projection).into_iter();
        let inner: BTreeMap<_, _> = values
            .filter_map(|(key, value)| Some((inner_key(projection, key)?, value.clone())))
            .collect();
        if content::only_file(map) != Some(dotenv::render(&inner, dialect).output.as_str()) {
            self.plan.warnings.insert(format!(
                "ConfigMap {} would not come out byte for byte, as when a variable is not named like its key. Submit \
                 such keys under their own names first",
                map.name_any()
            ));
        }
    }
}

fn renders_as(projection: &Projection, value: &ConfigValue, entry: &ConfigValue) -> bool {
    let is_binary = |it: &ConfigValue| it.value_type() == ValueType::Binary;
    match projection.format {
        ProjectionFormat::Json | ProjectionFormat::Yaml => value.to_json_text() == entry.to_json_text(),
        ProjectionFormat::Keys if is_binary(value) != is_binary(entry) => false,
        ProjectionFormat::Keys | ProjectionFormat::Dotenv | ProjectionFormat::Properties => {
            to_flat_text(value) == to_flat_text(entry)
        }
    }
}

/// Gives `entry` the type of `model`, unless that would change its rendering.
fn with_type_of(model: &ConfigValue, projection: &Projection, entry: ConfigValue) -> ConfigValue {
    let json = if model.json_string().is_some() {
        entry.to_json_text()
    } else {
        to_flat_text(&entry)
    };
    let typed = parse_value(&json, model.value_type()).ok();
    typed
        .filter(|typed| renders_as(projection, typed, &entry))
        .unwrap_or(entry)
}
