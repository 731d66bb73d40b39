//! Helps to find the breaks of a change, which refuse it unless `workflow.warnings` is set.
//!
//! Every write passes through here, so `may_break_readers` rules most of them out without computing their effect. The
//! verdict records no revision for this check, so that concurrent writers of new keys do not outdate each other.

use std::cell::LazyCell;
use std::collections::BTreeSet;

use confman_core::effect::inheriting_descendants;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::setting_name::FOLDER_SEPARATOR;
use confman_core::snapshot::{Snapshot, inheritance_layers};
use confman_core::value::ConfigValue;
use confman_core::warning::Warning;
use confman_formats::write::Layout;

use super::WrittenValue;
use super::collisions::find_overlaps;
use super::rendering::{alphanumeric_chars, projected_layouts};
use super::syntax::{has_file_format, invalid_syntax_warning, merge_remains_warning};
use crate::{MAX_INLINE_KEYS, ValidationError, Validator};

/// Maximum bytes that inline validation parses or renders.
const MAX_INLINE_BYTES: usize = 16 << 10;
/// Maximum new keys times namespaces to probe. Beyond that, listing each namespace's keys once is cheaper.
const MAX_PROBES: usize = 64;
/// The keys that one step of a probe reads.
const PROBE_KEYS: usize = 16;
/// What a probe expects between the words of a key, where too many keys start alike to compare them all.
const SEPARATORS: [&str; 10] = ["-", ".", "_", "__", ":", FOLDER_SEPARATOR, " ", "[", "].", "]["];
/// Maximum versions of a key that are searched for the value that a change brings back.
const MAX_EARLIER_VERSIONS: usize = 1_000;

impl Validator {
    /// Returns false if writing `values` breaks no file and no format. A deletion never does.
    pub(super) fn may_break_readers<V: Snapshot>(
        &self,
        view: &V,
        namespace: &NamespacePath,
        values: &[(&ConfigKey, Option<&ConfigValue>)],
    ) -> Result<bool, ValidationError<V::Error>> {
        let Some(own) = view.namespaces().get(namespace) else {
            return Ok(false);
        };
        self.defer_if(values.len() > MAX_INLINE_KEYS)?;
        let descendants = inheriting_descendants(view, namespace)?;
        let reached = descendants.iter().chain([own]);
        let layouts: BTreeSet<Layout> = reached.flat_map(|it| projected_layouts(it)).collect();

        let (mut added, mut parsed_bytes) = (Vec::new(), 0);
        for &(key, value) in values {
            let Some(value) = value else { continue };
            let put = WrittenValue {
                key,
                value: self.host.decrypt_or_original(namespace, key, value),
                is_hidden: true,
            };
            let is_file = has_file_format(&put);
            if is_file || !layouts.is_empty() {
                parsed_bytes += put.value.canonical_bytes().len();
                self.defer_if(parsed_bytes > MAX_INLINE_BYTES)?;
            }
            if (is_file && invalid_syntax_warning(&put, None, true, true).is_some())
                || merge_remains_warning(&put, None, true).is_some()
                || !layouts.iter().all(|layout| can_hold(*layout, &put))
            {
                return Ok(true);
            }
            if view.live_head(namespace, key)?.is_none() {
                added.push(key);
            }
        }

        let mut related = inheritance_layers(view.namespaces(), namespace);
        related.extend(descendants.iter().map(|it| it.path.clone()));
        let written: Vec<&ConfigKey> = values.iter().filter_map(|(key, value)| value.map(|_| *key)).collect();
        let holders = LazyCell::new(|| view.key_holders_below(namespace, &written));
        for other in &related {
            let may_overlap = !other.is_below(namespace) || holders.may_include(other);
            if may_overlap && !find_overlaps(view, other, &written)?.is_empty() {
                return Ok(true);
            }
        }
        Ok(may_contest_name(view, &related, &added)?)
    }
}

fn can_hold(layout: Layout, put: &WrittenValue<'_>) -> bool {
    layout.name_for_key(put.key).is_ok() && layout.check_value(put.key, &put.value).is_ok()
}

/// Returns whether a format may give one of the `added` keys the name of another one, or of a key in `namespaces`.
fn may_contest_name<V: Snapshot>(
    view: &V,
    namespaces: &[NamespacePath],
    added: &[&ConfigKey],
) -> Result<bool, V::Error> {
    let distinct: BTreeSet<String> = added.iter().map(|key| alphanumeric_chars(key)).collect();
    if distinct.len() < added.len() || added.len() * namespaces.len() > MAX_PROBES {
        return Ok(true);
    }
    for namespace in namespaces {
        for key in added {
            if has_similar_key(view, namespace, key)? {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

/// Returns whether `namespace` has a key that differs from `key` only in punctuation. The search narrows word by word,
/// so its cost does not grow with the namespace.
fn has_similar_key<V: Snapshot>(view: &V, namespace: &NamespacePath, key: &ConfigKey) -> Result<bool, V::Error> {
    let letters = alphanumeric_chars(key);
    let is_similar = |other: &ConfigKey| other != key && alphanumeric_chars(other) == letters;
    let mut prefixes = vec![String::new()];
    // Keys that start with a letter get the same name only if they start with the same word.
    if !key.as_str().starts_with(|it: char| it.is_ascii_alphabetic()) {
        prefixes.extend(SEPARATORS.map(str::to_owned));
    }
    let words = key.as_str().split(|it: char| !it.is_ascii_alphanumeric());
    for word in words.filter(|word| !word.is_empty()) {
        for start in std::mem::take(&mut prefixes) {
            let prefix = start + word;
            let found = view.live_keys(namespace, &prefix, PROBE_KEYS)?;
            if found.iter().any(is_similar) {
                return Ok(true);
            }
            if found.len() == PROBE_KEYS {
                prefixes.extend(SEPARATORS.map(|separator| format!("{prefix}{separator}")));
            }
        }
    }
    Ok(false)
}

/// Leaves out the `breaks` of keys that return to an earlier value, as in a rollback, a restore or a revert in Git.
pub(super) fn without_ways_back<V: Snapshot>(
    view: &V,
    namespace: &NamespacePath,
    values: &[(&ConfigKey, Option<&ConfigValue>)],
    mut breaks: Vec<Warning>,
) -> Result<Vec<Warning>, V::Error> {
    for &(key, value) in values {
        if let Some(value) = value
            && breaks.iter().any(|warning| warning.key == *key)
            && has_had_value(view, namespace, key, value)?
        {
            breaks.retain(|warning| warning.key != *key);
        }
    }
    Ok(breaks)
}

/// A secret has a keyed digest, so only its stored version matches, and never a guess in plain text.
fn has_had_value<V: Snapshot>(
    view: &V,
    namespace: &NamespacePath,
    key: &ConfigKey,
    value: &ConfigValue,
) -> Result<bool, V::Error> {
    let newest = view.newest_versions(namespace, key, 1)?;
    let last = newest.first().map_or(0, |version| version.number);
    let digest = Some(value.digest());
    for number in (1..=last).rev().take(MAX_EARLIER_VERSIONS) {
        let version = view.version(namespace, key, number)?;
        if version.is_some_and(|version| version.digest == digest) {
            return Ok(true);
        }
    }
    Ok(false)
}
