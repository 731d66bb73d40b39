//! Warns when a request adds a setting that another key already has in another spelling, such as `db.url` beside `db/url`
//! or beside the object `db`. Some clients merge the two, and others keep them apart. A new key that differs from another
//! only by its separators, such as `DB_URL`, is probably meant to be that key, so it warns too.
//!
//! The names of a secret's members are part of its value, so only its key is compared.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::effect::{Edit, Effect, KeyEffect, ViewEffect};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::setting_name::{FOLDER_SEPARATOR, Naming, SettingName};
use confman_core::snapshot::Snapshot;
use confman_core::value::{ConfigValue, ValueType};
use confman_core::warning::Warning;
use confman_formats::spring::changed_property_names;

use super::super::{Gate, MAX_KEYS};
use super::MayRead;
use crate::large_work;

/// Limits the existing keys that one request is compared with, in all namespaces together.
const MAX_COMPARED_KEYS: usize = 5 * MAX_KEYS;
/// Limits the existing values that are searched for members.
const MAX_SEARCHED_BYTES: usize = 1 << 20;
/// With more prefixes than this, one scan of a namespace replaces a scan for each.
const MAX_PREFIXES: usize = 4;

const SAME_SETTING: &str = "is the same setting in another spelling, so clients may disagree about its value";
const OTHER_SEPARATORS: &str = "has the same name with other separators, and this key does not replace it";

/// Spring's naming with nesting at `:` covers whatever any client merges.
pub(super) fn setting_name(text: &str) -> SettingName {
    SettingName::parse(Naming::Spring, &text.replace(':', "."))
}

/// Returns `key` in lower case, without the punctuation inside it. A mark between digits stays, since `1.10` is not `11.0`.
fn without_separators(key: &ConfigKey) -> String {
    let mut joined = String::new();
    let mut follows_separator = false;
    for letter in key.as_str().chars() {
        let is_separator = !joined.is_empty() && is_punctuation(letter);
        if follows_separator && letter.is_ascii_digit() && joined.ends_with(|last: char| last.is_ascii_digit()) {
            joined.push('.');
        }
        if !is_separator {
            joined.push(letter.to_ascii_lowercase());
        }
        follows_separator = is_separator;
    }
    joined
}

/// Covers ASCII, Latin-1, and the general, CJK and full-width marks, but no accent or emoji.
fn is_punctuation(letter: char) -> bool {
    !letter.is_alphanumeric()
        && matches!(letter, ' '..='\u{bf}' | '\u{2010}'..='\u{205e}' | '\u{2212}' | '\u{3001}'..='\u{301f}' | '\u{ff01}'..='\u{ff65}')
}

fn is_folder_entry(key: &ConfigKey) -> bool {
    key.as_str().ends_with(FOLDER_SEPARATOR)
}

fn has_members(value: &ConfigValue) -> bool {
    value.value_type() == ValueType::Json && value.protection().is_none()
}

fn member_names(key: &ConfigKey, value: Option<&ConfigValue>) -> BTreeSet<String> {
    let Some(value) = value.filter(|value| has_members(value)) else {
        return BTreeSet::new();
    };
    let flatten = || changed_property_names(key, [None, Some(value)], true, std::iter::empty());
    large_work::run_on([value], flatten).unwrap_or_default()
}

/// Returns the full names of the members that `new` has and `old` lacks.
pub(super) fn added_members(key: &ConfigKey, old: Option<&ConfigValue>, new: Option<&ConfigValue>) -> BTreeSet<String> {
    &member_names(key, new) - &member_names(key, old)
}

pub(super) fn other_spelling_warnings<V: Snapshot>(
    gate: &Gate<'_, V>,
    edit: &Edit<'_>,
    effect: &Effect,
    may_read: MayRead<'_>,
    earlier: &[Warning],
) -> Result<Vec<Warning>, V::Error> {
    let mut search = Search::for_added_settings(gate, edit, effect)?;
    if search.added.is_empty() {
        return Ok(Vec::new());
    }
    // Keys that collide in a projection have a warning already.
    for warning in earlier.iter().filter(|warning| warning.code == Warning::NOT_RENDERABLE) {
        search.new_keys.remove(&without_separators(&warning.key));
    }
    let namespace = effect.own_view().path();
    for (key, value) in edit.new_values() {
        let is_searched = search.may_contain_added(key) && !gate.is_secret_key(namespace, key);
        search.compare(key, is_searched.then_some(value), Some("this request"));
    }
    search.compare_stored(gate, edit, effect, may_read)?;
    let found = search.found.into_iter();
    Ok(found
        .map(|(key, (_, message))| Warning::new(Warning::OTHER_SPELLING, key, message))
        .collect())
}

#[derive(Default)]
struct Search<'a> {
    /// The keys of the request, by the normalized names of the settings that they add.
    added: BTreeMap<String, Vec<&'a ConfigKey>>,
    /// The new keys of the request, by their names without separators.
    new_keys: BTreeMap<String, Vec<&'a ConfigKey>>,
    /// The first characters of those keys, in both cases.
    prefixes: BTreeSet<String>,
    /// The first other spelling of each key, and the message about it.
    found: BTreeMap<&'a ConfigKey, (ConfigKey, String)>,
}

impl<'a> Search<'a> {
    fn for_added_settings<V: Snapshot>(gate: &Gate<'_, V>, edit: &Edit<'a>, effect: &Effect) -> Result<Self, V::Error> {
        let mut search = Self::default();
        for (key, value) in edit.new_values().filter(|(key, _)| !is_folder_entry(key)) {
            let before = effect.own_view().key(key).and_then(KeyEffect::before);
            if before.is_none() {
                search.add(key, key.as_str());
                search.new_keys.entry(without_separators(key)).or_default().push(key);
            }
            if !has_members(value) || gate.is_secret_key(effect.own_view().path(), key) {
                continue;
            }
            let old = match before {
                Some(origin) => gate.view.version(&origin.namespace, key, origin.version)?,
                None => None,
            };
            if gate.has_secrets(&old) {
                continue;
            }
            let old = old.and_then(|version| version.value);
            for name in added_members(key, old.as_ref(), Some(value)) {
                search.add(key, &name);
            }
        }
        if search.prefixes.len() > MAX_PREFIXES {
            search.prefixes = BTreeSet::from([String::new()]);
        }
        Ok(search)
    }

    fn add(&mut self, key: &'a ConfigKey, name: &str) {
        self.added
            .entry(setting_name(name).as_str().to_owned())
            .or_default()
            .push(key);
        let first: String = name.chars().take(1).collect();
        self.prefixes
            .extend([first.to_ascii_lowercase(), first.to_ascii_uppercase()]);
    }

    /// Returns whether `other` is named like an added setting, or like an object that could have one as a member.
    fn may_contain_added(&self, other: &ConfigKey) -> bool {
        let name = setting_name(other.as_str());
        let next = self.added.range(name.as_str().to_owned()..).next();
        next.is_some_and(|(added, _)| added.starts_with(name.as_str()))
    }

    /// Compares the keys of the request's namespace, then those of its ancestors, then those of its descendants.
    fn compare_stored<V: Snapshot>(
        &mut self,
        gate: &Gate<'_, V>,
        edit: &Edit<'_>,
        effect: &Effect,
        may_read: MayRead<'_>,
    ) -> Result<(), V::Error> {
        let Edit::Values(values) = edit else {
            return Ok(());
        };

        let changed: BTreeSet<&ConfigKey> = values.iter().map(|(key, _)| *key).collect();
        let namespace = effect.own_view().path();
        let layers: Vec<_> = effect.own_view().layers().map(|layer| layer.path.clone()).collect();
        let mut keys_left = MAX_COMPARED_KEYS;
        let mut bytes_left = MAX_SEARCHED_BYTES;

        for owner in layers.iter().chain(effect.descendants().iter().map(ViewEffect::path)) {
            let is_descendant = owner.is_below(namespace);
            for other in self.similar_keys(gate.view, owner, &mut keys_left)? {
                if owner == namespace && changed.contains(&other) {
                    continue;
                }

                let is_readable = !is_descendant || may_read(owner);
                let version = if !is_readable || bytes_left == 0 {
                    None
                } else if is_descendant {
                    gate.view.get_live_version(owner, &other)?
                } else {
                    // The caller may not know an ancestor's value that is overridden.
                    gate.view.effective_version(&layers, &other)?
                };
                let value = version.as_ref().and_then(|version| version.value.as_ref());
                bytes_left = bytes_left.saturating_sub(large_work::value_bytes(value));

                let visible = version.filter(|version| version.namespace == *owner && !gate.is_secret(version));
                let value = visible.and_then(|version| version.value);
                self.compare(&other, value.as_ref(), is_readable.then_some(owner.as_str()));
            }

            if keys_left == 0 {
                break;
            }
        }

        Ok(())
    }

    fn similar_keys<V: Snapshot>(
        &self,
        state: &V,
        owner: &NamespacePath,
        keys_left: &mut usize,
    ) -> Result<Vec<ConfigKey>, V::Error> {
        let mut similar = Vec::new();
        for prefix in &self.prefixes {
            let keys = state.live_keys(owner, prefix, MAX_KEYS)?;
            // An empty scan takes time too.
            *keys_left = keys_left.saturating_sub(keys.len().max(1));
            similar.extend(
                keys.into_iter()
                    .filter(|key| self.may_contain_added(key) || self.new_keys.contains_key(&without_separators(key))),
            );
        }
        Ok(similar)
    }

    /// Records the added settings that `other` or a member of its `value` has too. `place` says where `other` is, and is
    /// `None` if the caller may not know.
    fn compare(&mut self, other: &ConfigKey, value: Option<&ConfigValue>, place: Option<&str>) {
        if is_folder_entry(other) {
            return;
        }
        let mut names = member_names(other, value);
        names.insert(other.as_str().to_owned());
        let mut matches: Vec<(&'a ConfigKey, &str, &str)> = Vec::new();
        for name in &names {
            for &key in self.added.get(setting_name(name).as_str()).into_iter().flatten() {
                matches.push((key, name.as_str(), SAME_SETTING));
            }
        }
        for &key in self.new_keys.get(&without_separators(other)).into_iter().flatten() {
            matches.push((key, other.as_str(), OTHER_SEPARATORS));
        }
        for (key, name, relation) in matches {
            // Two keys of one request get one warning between them.
            let is_reported = self.found.get(other).is_some_and(|(partner, _)| partner == key);
            if key != other && !is_reported {
                self.found
                    .entry(key)
                    .or_insert_with(|| (other.clone(), describe(other, name, place, relation)));
            }
        }
    }
}

fn describe(other: &ConfigKey, name: &str, place: Option<&str>, relation: &str) -> String {
    let existing = match place {
        None => "a key in a namespace below".to_owned(),
        Some(place) if name == other.as_str() => format!("the key {} in {place}", other.shown()),
        Some(place) => format!("a member of the key {} in {place}", other.shown()),
    };
    format!("{existing} {relation}; use that key, or delete it")
}
