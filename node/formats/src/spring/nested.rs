//! Fits nested keys into Spring's property sources. As in Spring Cloud Consul, `hosts/0` is the property `hosts.0`, which
//! Spring Boot binds to a list as well as to a map.
//!
//! A nested key is one with a slash in its name. A group holds the properties of one key, or of one document of a file.
//! Groups are ordered by precedence, so the highest group or source is the one that comes first.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::spring::SpringTarget;
use confman_core::setting_name::{FOLDER_SEPARATOR, SettingName};

use super::{PropertyGroup, property_name, source_name};
use crate::lists::parse_index;

fn is_nested(group: &PropertyGroup<'_>) -> bool {
    group.key.name.as_str().contains(FOLDER_SEPARATOR)
}

/// Splits `name` at its first number, into the name of the list and the index.
fn list_item(name: &SettingName) -> Option<(&str, usize)> {
    name.prefixes().find_map(|list| {
        let next = name.as_str().strip_prefix(list)?.lines().next()?;
        Some((list, parse_index(next)?))
    })
}

/// Returns the list that a nested key is an item of: `hosts` for `hosts/0/url`.
pub(super) fn list_of(group: &PropertyGroup<'_>) -> Option<String> {
    if !is_nested(group) {
        return None;
    }
    let name = property_name(group.key.name.as_str());
    let (list, _) = list_item(&name).filter(|_| !name.is_in_list())?;
    Some(list.to_owned())
}

/// Removes the properties of nested keys that the same namespace also has in Spring's own spelling.
pub(super) fn drop_duplicates(groups: &mut [PropertyGroup<'_>]) {
    if !groups.iter().any(is_nested) {
        return;
    }
    let normalize = |name: &str| property_name(name).as_str().to_owned();
    let mut taken = BTreeSet::new();
    for group in groups.iter().filter(|group| !is_nested(group)) {
        let layer = group.layer;
        taken.extend(group.properties.keys().map(|name| (&layer.namespace, normalize(name))));
    }
    for group in groups.iter_mut().filter(|group| is_nested(group)) {
        let layer = group.layer;
        group
            .properties
            .retain(|name, _| !taken.contains(&(&layer.namespace, normalize(name))));
    }
}

/// A list that has a nested key among its items.
#[derive(Default)]
struct GatheredList {
    /// The position of the highest group that has an item.
    holder: Option<usize>,
    names: BTreeSet<String>,
    /// The highest source that has the list in Spring's own spelling, which replaces the items of all lower ones.
    last_source: Option<String>,
}

/// Moves the items of each nested list into the highest source that has one. Nested keys are inherited one by one, but
/// Spring Boot binds a list from a single source: it would ignore an override of `hosts/1`, and take one of `hosts/0`
/// for the whole list.
pub(super) fn gather_lists(groups: &mut [PropertyGroup<'_>], target: &SpringTarget) {
    let names = groups.iter().filter_map(list_of);
    let mut lists: BTreeMap<_, _> = names.map(|name| (name, GatheredList::default())).collect();
    if lists.is_empty() {
        return;
    }
    let mut items = Vec::new();
    for (position, group) in groups.iter_mut().enumerate() {
        let source = source_name(group, target);
        for (text, value) in std::mem::take(&mut group.properties) {
            let name = property_name(&text);
            let (list_name, index) = list_item(&name).unwrap_or_default();
            let Some(list) = lists.get_mut(list_name) else {
                group.properties.insert(text, value);
                continue;
            };
            if list.last_source.as_ref().is_some_and(|last| *last != source) {
                continue;
            }
            if index == 0 && name.override_unit() == list_name {
                list.last_source = Some(source.clone());
            }
            if list.names.insert(name.as_str().to_owned()) {
                items.push((*list.holder.get_or_insert(position), text, value));
            }
        }
    }
    for (holder, name, value) in items {
        groups[holder].properties.insert(name, value);
    }
}
