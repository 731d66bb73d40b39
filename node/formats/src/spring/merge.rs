//! Whether a change of an object or a file reaches a descendant that overrides its key. Confman replaces such a value whole, but
//! Spring merges it by property, so the descendant's clients get every property that the override does not set.

use std::collections::BTreeSet;

use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::value::ConfigValue;

use super::files::{is_file_in, parts};
use super::name::Name;

/// The Spring properties that differ between two values of a key.
pub struct ChangedProperties<'k> {
    key: &'k ConfigKey,
    /// If the key is read as a property, and if it is read as a file.
    as_property: BTreeSet<String>,
    as_file: BTreeSet<String>,
}

impl<'k> ChangedProperties<'k> {
    /// What changes when `key` goes from `old` to `new`.
    pub fn between(key: &'k ConfigKey, old: Option<&ConfigValue>, new: Option<&ConfigValue>) -> Self {
        let changed = |is_file: bool| {
            let [old, new] = [old, new].map(|value| {
                let parts = value.into_iter().flat_map(|value| parts(key, value));
                let parts = parts.filter(|part| part.is_document == is_file);
                let properties = parts.flat_map(|part| {
                    let with_conditions = move |(name, value): (String, serde_json::Value)| {
                        (name, value.to_string(), part.conditions.clone())
                    };
                    part.properties.into_iter().map(with_conditions)
                });
                properties.collect::<BTreeSet<_>>()
            });
            let differing = old.symmetric_difference(&new);
            differing.map(|(name, ..)| unit(name)).collect()
        };
        Self {
            key,
            as_property: changed(false),
            as_file: changed(true),
        }
    }

    /// True if the Spring clients of `namespace` get one of them although it overrides the key with `value`.
    pub fn reach(&self, namespace: &NamespacePath, value: &ConfigValue) -> bool {
        let is_file = is_file_in(self.key, namespace);
        let changed = if is_file { &self.as_file } else { &self.as_property };
        // A document for some profile does not override anything for the others.
        let parts = parts(self.key, value).into_iter();
        let always = parts.filter(|part| part.is_document == is_file && part.conditions.is_empty());
        let set: BTreeSet<_> = always
            .flat_map(|part| part.properties)
            .map(|(name, _)| unit(&name))
            .collect();
        !changed.is_subset(&set)
    }
}

/// What one source overrides as a whole: a property, or the list that it is in.
fn unit(name: &str) -> String {
    Name::of(name).outermost_list().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reaches(key: &str, [old, new, overriding]: [&str; 3]) -> bool {
        let key = ConfigKey::parse(key).expect("a key");
        let value = |text: &str| ConfigValue::from_json_text(text).or_else(|_| ConfigValue::from_text(text));
        let [old, new, overriding] = [old, new, overriding].map(|text| value(text).expect("a value"));
        let namespace = NamespacePath::parse("/apps/shop").expect("a path");
        ChangedProperties::between(&key, Some(&old), Some(&new)).reach(&namespace, &overriding)
    }

    #[test]
    fn member_reaches_an_override_only_if_that_does_not_set_it() {
        assert!(reaches(
            "pool",
            [r#"{"size":1}"#, r#"{"size":1,"debug":true}"#, r#"{"size":5}"#]
        ));
        assert!(reaches(
            "pool",
            [r#"{"size":1,"debug":true}"#, r#"{"size":1}"#, r#"{"size":5}"#]
        ));
        assert!(!reaches(
            "pool",
            [r#"{"maxSize":1,"a":1}"#, r#"{"maxSize":2,"a":1}"#, r#"{"max-size":5}"#]
        ));
    }

    #[test]
    fn list_is_overridden_whole() {
        assert!(!reaches("hosts", ["[1]", "[1,2,3]", "[9]"]));
    }

    #[test]
    fn only_spring_files_are_merged() {
        let texts = ["a: 1", "a: 1\nb: 2", "a: 5"];
        assert!(reaches("application.yml", texts) && reaches("shop-prod.yaml", texts));
        assert!(!reaches("prometheus.yml", texts));
    }

    #[test]
    fn override_for_one_profile_does_not_hide_a_property() {
        let overriding = "b: 1\n---\nspring.config.activate.on-profile: prod\na: 5";
        assert!(reaches("application.yml", ["a: 1", "a: 2", overriding]));
        assert!(!reaches("application.yml", ["b: 1", "b: 2", overriding]));
    }
}
