//! Determines whether a change of an object or file affects a descendant that overrides its key. Confman replaces such
//! a value whole, but Spring merges it by property, so the descendant's clients get every property that the override
//! does not set.

use std::collections::BTreeSet;

use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::value::ConfigValue;

use super::files::{candidate_groups, is_served_as_file, is_spring_file};
use super::override_unit;

/// The Spring properties that differ between two values of a key.
pub struct ChangedProperties<'k> {
    key: &'k ConfigKey,
    /// Names of the changed properties if the key is read as a plain key. `as_file` holds those if it is read as a
    /// file.
    as_property: BTreeSet<String>,
    as_file: BTreeSet<String>,
}

impl<'k> ChangedProperties<'k> {
    pub fn between(key: &'k ConfigKey, old: Option<&ConfigValue>, new: Option<&ConfigValue>) -> Self {
        let changed = |is_file: bool| {
            let [old, new] = [old, new].map(|value| {
                let groups = value.into_iter().flat_map(|value| candidate_groups(key, value));
                let groups = groups.filter(|group| group.is_document == is_file);
                let properties = groups.flat_map(|group| {
                    let with_conditions = move |(name, value): (String, serde_json::Value)| {
                        (name, value.to_string(), group.conditions.clone())
                    };
                    group.properties.into_iter().map(with_conditions)
                });
                properties.collect::<BTreeSet<_>>()
            });
            let differing = old.symmetric_difference(&new);
            differing.map(|(name, ..)| override_unit(name)).collect()
        };
        Self {
            key,
            as_property: changed(false),
            as_file: changed(true),
        }
    }

    pub(super) fn into_names(self, is_file: bool) -> BTreeSet<String> {
        if is_file { self.as_file } else { self.as_property }
    }

    /// Returns `true` if the Spring clients of `namespace` see a changed property, although that namespace overrides
    /// the key with `value`.
    pub fn affects(&self, namespace: &NamespacePath, value: &ConfigValue) -> bool {
        let is_file = is_served_as_file(self.key, namespace);
        let changed = if is_file { &self.as_file } else { &self.as_property };
        // A profile-specific document overrides nothing for the other profiles.
        let groups = candidate_groups(self.key, value).into_iter();
        let unconditional = groups.filter(|group| group.is_document == is_file && group.conditions.is_empty());
        let overridden: BTreeSet<_> = unconditional
            .flat_map(|group| group.properties)
            .map(|(name, _)| override_unit(&name))
            .collect();
        !changed.is_subset(&overridden)
    }
}

/// Returns the names of the properties that differ between two values of `key`, or that either one has if `all` is set.
/// A file counts if an application at or above one of `namespaces` would read it. Returns `None` if a value has too many
/// properties to tell.
pub fn changed_property_names<'n>(
    key: &ConfigKey,
    values: [Option<&ConfigValue>; 2],
    all: bool,
    namespaces: impl Iterator<Item = &'n NamespacePath>,
) -> Option<BTreeSet<String>> {
    let is_file = is_spring_file(key.as_str(), namespaces.flat_map(NamespacePath::segments));
    let [old, new] = values.map(|value| {
        let mut properties = BTreeSet::new();
        // The position counts, since a later document overrides an earlier one.
        let groups = value
            .into_iter()
            .flat_map(|value| candidate_groups(key, value))
            .enumerate();
        for (position, group) in groups.filter(|(_, group)| is_file || !group.is_document) {
            if group.is_too_large {
                return None;
            }
            let place = (position, group.conditions);
            let own = group.properties.into_iter();
            properties.extend(own.map(|(name, value)| (name, value.to_string(), place.clone())));
        }
        Some(properties)
    });
    let (old, new) = (old?, new?);
    let changed = old.union(&new).filter(|it| all || old.contains(it) != new.contains(it));
    Some(changed.map(|(name, ..)| name.clone()).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn affects_override(key: &str, [old, new, overriding]: [&str; 3]) -> bool {
        let key = ConfigKey::parse(key).expect("a key");
        let value = |text: &str| ConfigValue::from_json_text(text).or_else(|_| ConfigValue::from_text(text));
        let [old, new, overriding] = [old, new, overriding].map(|text| value(text).expect("a value"));
        let namespace = NamespacePath::parse("/apps/shop").expect("a path");
        ChangedProperties::between(&key, Some(&old), Some(&new)).affects(&namespace, &overriding)
    }

    #[test]
    fn changed_member_affects_override_that_omits_it() {
        let (plain, debug, overriding) = (r#"{"size":1}"#, r#"{"size":1,"debug":true}"#, r#"{"size":5}"#);
        assert!(affects_override("pool", [plain, debug, overriding]));
        assert!(affects_override("pool", [debug, plain, overriding]));
        let respelled = [r#"{"maxSize":1,"a":1}"#, r#"{"maxSize":2,"a":1}"#, r#"{"max-size":5}"#];
        assert!(!affects_override("pool", respelled));
    }

    #[test]
    fn list_is_overridden_whole() {
        assert!(!affects_override("hosts", ["[1]", "[1,2,3]", "[9]"]));
    }

    #[test]
    fn only_spring_files_are_merged() {
        let texts = ["a: 1", "a: 1\nb: 2", "a: 5"];
        assert!(affects_override("application.yml", texts) && affects_override("shop-prod.yaml", texts));
        assert!(!affects_override("prometheus.yml", texts));
        assert!(!affects_override("web¦application.yml", texts));
    }

    #[test]
    fn profile_specific_override_does_not_hide_change() {
        let overriding = "b: 1\n---\nspring.config.activate.on-profile: prod\na: 5";
        assert!(affects_override("application.yml", ["a: 1", "a: 2", overriding]));
        assert!(!affects_override("application.yml", ["b: 1", "b: 2", overriding]));
    }
}
