//! Tracks the settings that the `final` keys of one namespace protect from being overridden.
//!
//! A descendant namespace cannot override a `final` key, but a client could merge a differently named key into the same
//! setting. For example, Spring reads `db.maxSize` as `db.max-size`, and as the member `max-size` of an object `db`. A
//! nearer source is the property source of a namespace further down, which Spring prefers.

use std::collections::BTreeSet;

use confman_core::ids::ConfigKey;
use confman_core::setting_name::{Naming, SettingName};
use confman_core::value::{ConfigValue, ValueType};

use super::files::candidate_groups;
use super::flatten::Properties;
use super::property_name;
use crate::dotnet;

/// The settings that `final` keys lock for descendant namespaces, under any spelling.
#[derive(Default, PartialEq, Eq)]
pub struct FinalLocks {
    keys: BTreeSet<ConfigKey>,
    properties: BTreeSet<String>,
    /// Names of the final objects and lists. They are locked along with every property that is or could be nested in
    /// them.
    subtrees: BTreeSet<String>,
    dotnet: dotnet::Claims,
}

impl FinalLocks {
    /// Adds the settings that a final key locks for any application and profile.
    pub fn add_key(&mut self, key: &ConfigKey, value: &ConfigValue) {
        self.add_flattened(key, value, &possible_properties(key, value));
        self.dotnet.add_final(key, value);
    }

    /// Returns `true` if `self` locks a Spring property of the descendant's `key` and `value` that `other` does not
    /// lock.
    ///
    /// If `key` itself is final in `other`, all its properties count as locked there. With an empty `other`, this tells
    /// whether `self` locks any property of the key.
    pub fn locks_more_than(&self, other: &Self, key: &ConfigKey, value: &ConfigValue) -> bool {
        let properties = possible_properties(key, value);
        let mut names = properties.keys().map(|name| property_name(name));
        !other.has_key(key) && names.any(|name| self.is_locked(&name) && !other.is_locked(&name))
    }

    /// Like [`Self::locks_more_than`], for the clients of any protocol. Returns the naming under which it does.
    pub fn naming_that_locks_more(&self, other: &Self, key: &ConfigKey, value: &ConfigValue) -> Option<Naming> {
        if self.locks_more_than(other, key, value) {
            return Some(Naming::Spring);
        }
        (!other.has_key(key) && self.dotnet.shadows_more_than(&other.dotnet, key, value)).then_some(Naming::DotNet)
    }

    /// Locks `key` and its already flattened Spring `properties`.
    pub(super) fn add_flattened(&mut self, key: &ConfigKey, value: &ConfigValue, properties: &Properties) {
        self.keys.insert(key.clone());
        if value.value_type() == ValueType::Json {
            self.subtrees.insert(property_name(key.as_str()).as_str().to_owned());
        }
        for name in properties.keys().map(|name| property_name(name)) {
            // Any item in a nearer source would replace the whole list.
            if name.is_in_list() {
                self.subtrees.insert(name.override_unit().to_owned());
            }
            self.properties.insert(name.as_str().to_owned());
        }
    }

    pub fn is_empty(&self) -> bool {
        self.keys.is_empty()
    }

    pub(super) fn has_key(&self, key: &ConfigKey) -> bool {
        self.keys.contains(key)
    }

    pub(super) fn has_property(&self, name: &SettingName) -> bool {
        self.properties.contains(name.as_str())
    }

    /// Returns `true` if setting `name` in a nearer source would override a final property. This includes list items:
    /// `a[0]` and `a.0` both override `a=x,y`.
    pub(super) fn is_locked(&self, name: &SettingName) -> bool {
        let is_item_of = |list: &str| {
            // Each element of a normalized name ends with a line feed, so this is the element after `list`.
            let next = name.as_str()[list.len()..].lines().next();
            next.is_some_and(|next| next.parse::<usize>().is_ok()) && self.properties.contains(list)
        };
        self.has_property(name) || name.prefixes().any(|it| self.subtrees.contains(it) || is_item_of(it))
    }
}

fn possible_properties(key: &ConfigKey, value: &ConfigValue) -> Properties {
    let groups = candidate_groups(key, value).into_iter();
    groups.flat_map(|group| group.properties).collect()
}
