//! Finds the keys that override a setting of a standby change: in any spelling, as a member of an object, or in a Spring
//! file. Of a secret, only the key is compared.
//!
//! A *switch* is a standby change, such as a kill switch. If a switch sets `checkout.enabled` in `/shop`, and
//! `application.yml` in `/shop/eu` has that setting too, an activation does not reach the Spring clients of `/shop/eu`.
//! `KeyProperties::outranks` has Spring's order of precedence. The public functions return keys of the switch, and call
//! the overriding key `other` or `key`.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::effect::spring_may_merge;
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::publish_request::PublishRequest;
use confman_core::snapshot::Snapshot;
use confman_core::unsettled::History;
use confman_core::value::ConfigValue;
use confman_formats::spring::{KeyProperties, SHARED_FILES, is_spring_file};

use super::spellings::setting_name;
use crate::{Gate, MAX_KEYS, large_work};

/// The settings that a standby change or its activation changes.
pub struct Switch<'r> {
    namespace: &'r NamespacePath,
    /// All keys of the request, including the final ones.
    listed: BTreeSet<&'r ConfigKey>,
    /// Its keys, except the final ones, which nothing overrides.
    keys: Vec<KeyProperties<'r>>,
    /// The positions in `keys`, by the normalized names of their settings.
    by_name: BTreeMap<String, Vec<usize>>,
}

impl<'r> Switch<'r> {
    /// Finds the settings in which `request` differs from the last good values.
    ///
    /// A switch that changes one line of a file thus has that setting and the key's own name, but not the file's other
    /// settings.
    pub fn load<V: Snapshot>(gate: &Gate<'_, V>, request: &'r PublishRequest) -> Result<Self, V::Error> {
        let namespace = &request.namespace;
        let mut history = History::new(gate.view);
        let mut keys = Vec::new();
        let mut by_name = BTreeMap::<String, Vec<usize>>::new();
        for change in request.changes() {
            let key = change.key;
            if gate
                .view
                .described_entry(namespace, key)?
                .is_some_and(|entry| entry.meta.is_final)
            {
                continue;
            }
            let good = history.last_good_as_of(namespace, key, change.base_version, request.published_index())?;
            let good = gate.view.version(namespace, key, good.number)?;
            let is_secret = change.is_masked() || gate.is_secret_key(namespace, key) || gate.has_secrets(&good);
            let old = good.as_ref().and_then(|version| version.value.as_ref());
            let properties = parse(
                namespace,
                key,
                if is_secret { [None, None] } else { [old, change.value] },
            );
            for name in properties.names() {
                by_name.entry(name.clone()).or_default().push(keys.len());
            }
            keys.push(properties);
        }
        Ok(Self {
            namespace,
            listed: request.keys().collect(),
            keys,
            by_name,
        })
    }

    /// Maps each key of the switch that a live key of another name in `path` overrides to that key.
    pub fn overrides_in<V: Snapshot>(
        &self,
        gate: &Gate<'_, V>,
        path: &NamespacePath,
    ) -> Result<BTreeMap<&'r ConfigKey, ConfigKey>, V::Error> {
        let mut found = BTreeMap::new();
        for initial in self.initials(path) {
            for other in gate.view.live_keys(path, &String::from(initial), MAX_KEYS)? {
                if self.may_share_setting(path, &other)
                    && let Some(live) = gate.view.get_live_version(path, &other)?
                {
                    let overridden = self.overridden_by_version(gate, &live).into_values();
                    found.extend(overridden.filter(|key| **key != other).map(|key| (key, other.clone())));
                }
            }
        }
        Ok(found)
    }

    /// Lists the keys of the switch that lose a further setting once `key` has `value` in `path`.
    pub(super) fn newly_overridden<V: Snapshot>(
        &self,
        gate: &Gate<'_, V>,
        path: &NamespacePath,
        key: &ConfigKey,
        value: &ConfigValue,
    ) -> Result<BTreeSet<&'r ConfigKey>, V::Error> {
        if !self.may_share_setting(path, key) {
            return Ok(BTreeSet::new());
        }
        let live = gate.view.get_live_version(path, key)?;
        let is_secret = value.protection().is_some() || gate.is_secret_key(path, key) || gate.has_secrets(&live);
        let mut overridden = self.overridden_by(path, key, (!is_secret).then_some(value));
        if let Some(live) = &live {
            let already = self.overridden_by_version(gate, live);
            overridden.retain(|name, _| !already.contains_key(name));
        }
        Ok(overridden.into_values().collect())
    }

    fn overridden_by_version<V: Snapshot>(
        &self,
        gate: &Gate<'_, V>,
        version: &Version,
    ) -> BTreeMap<String, &'r ConfigKey> {
        let value = version.value.as_ref().filter(|_| !gate.is_secret(version));
        self.overridden_by(&version.namespace, &version.key, value)
    }

    /// Returns the settings that `key` overrides, each with the key of the switch that has it.
    fn overridden_by(
        &self,
        path: &NamespacePath,
        key: &ConfigKey,
        value: Option<&ConfigValue>,
    ) -> BTreeMap<String, &'r ConfigKey> {
        let other = parse(path, key, [None, value]);
        let mut overridden = BTreeMap::new();
        for name in other.names() {
            let positions = self.by_name.get(name).into_iter().flatten();
            let mut setters = positions.filter_map(|position| self.keys.get(*position));
            // The switch holds if one of its keys wins.
            if setters.clone().all(|own| other.outranks(own)) {
                overridden.extend(setters.next().map(|own| (name.clone(), own.key())));
            }
        }
        overridden
    }

    /// Returns false if the name of `key` shows that it overrides no setting of the switch, so that its value need not
    /// be loaded.
    fn may_share_setting(&self, path: &NamespacePath, key: &ConfigKey) -> bool {
        // The switch replaces its own keys, so they do not compete with it.
        if path == self.namespace && self.listed.contains(key) {
            return false;
        }
        let name = setting_name(key.as_str());
        // An object `db` can hold any setting that starts with `db`, and a Spring file any at all. An item of a list
        // overrides the whole list, whose name `override_unit` returns.
        let next = self.by_name.range(name.override_unit().to_owned()..).next();
        next.is_some_and(|(own, _)| own.starts_with(name.override_unit()))
            || is_spring_file(key.as_str(), path.segments())
    }

    /// Returns the first characters of the keys in `path` that may share a setting.
    fn initials(&self, path: &NamespacePath) -> BTreeSet<char> {
        let mut names: Vec<&str> = SHARED_FILES.to_vec();
        names.extend(path.segments());
        names.extend(self.by_name.keys().map(String::as_str));
        names.extend(self.listed.iter().map(|key| key.as_str()));
        let initials = names.into_iter().filter_map(|name| name.chars().next());
        initials
            .flat_map(|initial| [initial.to_ascii_lowercase(), initial.to_ascii_uppercase()])
            .collect()
    }
}

/// Returns the settings that differ between the old and new `values` of `key`. Only objects, arrays and Spring files
/// are looked into.
fn parse<'a>(namespace: &'a NamespacePath, key: &'a ConfigKey, values: [Option<&ConfigValue>; 2]) -> KeyProperties<'a> {
    let [old, new] = values.map(|value| value.filter(|value| spring_may_merge(key, value)));
    large_work::run_on(old.into_iter().chain(new), || {
        KeyProperties::between(namespace, key, old, new)
    })
}
