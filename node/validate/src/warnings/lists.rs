//! Warns when a namespace's flattened list is shorter than the one it inherits. Items are inherited one by one, so its
//! effective view then continues with the ancestor's items.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::effect::{Edit, Effect};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::snapshot::Snapshot;
use confman_core::value::ConfigValue;
use confman_core::warning::Warning;
use confman_formats::lists::{outermost_list, summarize, trailing_items};

use super::super::MAX_KEYS;
use super::{MayRead, common_prefix, display_name, summarise_names};

/// Returns the list that a write is about: the one that `key` is in, or `key` itself for an array or an empty value.
pub(super) fn written_list<'k>(key: &'k ConfigKey, value: Option<&ConfigValue>) -> Option<&'k str> {
    let is_whole_list = |value: &ConfigValue| {
        value.protection().is_none() && matches!(value.canonical_bytes(), [] | [b'[', ..] | b"null")
    };
    outermost_list(key).or_else(|| value.is_some_and(is_whole_list).then_some(key.as_str()))
}

pub(super) fn mixed_list_warnings<V: Snapshot>(
    state: &V,
    edit: &Edit<'_>,
    effect: &Effect,
    may_read: MayRead<'_>,
) -> Result<Vec<Warning>, V::Error> {
    let (Edit::Values(values), own_view) = (edit, effect.own_view()) else {
        return Ok(Vec::new());
    };

    // Each list is reported under its first changed key.
    let written = values
        .iter()
        .rev()
        .filter_map(|&(key, value)| Some((written_list(key, value)?, key)));
    let written: BTreeMap<&str, &ConfigKey> = written.collect();
    let Some(prefix) = written.keys().copied().reduce(common_prefix) else {
        return Ok(Vec::new());
    };

    let changed_key = |key: &ConfigKey| written.get(outermost_list(key).unwrap_or(key.as_str())).copied();
    let load_items = |namespace: &NamespacePath| -> Result<BTreeSet<ConfigKey>, V::Error> {
        let keys = state.live_keys(namespace, prefix, MAX_KEYS)?.into_iter();
        Ok(keys.filter(|key| changed_key(key).is_some()).collect())
    };

    // Collect the namespace's items as they are after the edit, and those that it inherits.
    let (mut own, mut inherited, mut added) = (load_items(own_view.path())?, BTreeSet::new(), BTreeSet::new());
    for &(key, value) in values.iter().filter(|(key, _)| changed_key(key).is_some()) {
        if value.is_none() {
            own.remove(key);
        } else if own.insert(key.clone()) && outermost_list(key).is_some() {
            added.insert(key);
        }
    }
    for ancestor in own_view.layers().skip(1) {
        inherited.extend(load_items(&ancestor.path)?);
    }

    let mut warnings = Vec::new();
    for (list, items) in trailing_items(&own, &inherited) {
        let message = format!(
            "the list {list} is shorter than the inherited one, so all but Spring Cloud Config clients also get {}; to replace a \
             list whole, store it as one key in both namespaces",
            summarize(&items)
        );
        let key = items.first().and_then(|item| changed_key(item));
        warnings.extend(key.map(|key| Warning::new(Warning::MIXED_LIST, key, message)));
    }

    // An added item also reaches the descendants whose own list is shorter.
    let mut lengthened = BTreeMap::<&ConfigKey, Vec<String>>::new();
    for view in effect.descendants().iter().filter(|_| !added.is_empty()) {
        let overrides = load_items(view.path())?;
        if overrides.is_empty() {
            continue;
        }
        for items in trailing_items(&overrides, own.iter().chain(&inherited)).into_values() {
            if let Some(&key) = added.iter().find(|key| items.contains(**key)) {
                lengthened
                    .entry(key)
                    .or_default()
                    .push(display_name(view, effect, may_read));
            }
        }
    }

    warnings.extend(lengthened.into_iter().map(|(key, namespaces)| {
        let namespaces = summarise_names(namespaces);
        let message = format!(
            "all but Spring Cloud Config clients also get this item in {namespaces}, whose own list is shorter"
        );
        Warning::new(Warning::MIXED_LIST, key, message)
    }));

    Ok(warnings)
}
