//! Spells nested keys as Azure's clients do: `db/url` is `db:url` in filters and in replies.

use std::collections::BTreeSet;

use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::setting_name::FOLDER_SEPARATOR;
use confman_core::state::StateView as _;
use confman_store::{ReadError, SnapshotView};

use super::super::adapter::NamePattern;
use super::super::effective::view_layers;

pub(super) fn is_nested(key: &ConfigKey) -> bool {
    key.as_str().contains(FOLDER_SEPARATOR)
}

fn with_colons(key: &ConfigKey) -> String {
    key.as_str().replace(FOLDER_SEPARATOR, ":")
}

/// Returns the name of `key` in a reply, or `None` for Consul's entry for a folder. A client whose `filter` has the stored
/// spelling gets that.
pub(super) fn served_name(key: &ConfigKey, filter: &[NamePattern]) -> Option<String> {
    let stored = key.as_str();
    let asks_for_stored = |pattern: &NamePattern| pattern.text.contains(FOLDER_SEPARATOR) && pattern.matches(stored);
    if filter.iter().any(asks_for_stored) {
        return Some(stored.to_owned());
    }
    (!stored.ends_with(FOLDER_SEPARATOR)).then(|| with_colons(key))
}

/// Returns the sorted patterns for the stored names that `filter` selects. Each colon may or may not stand for a slash,
/// so the keys of the view decide.
pub(super) fn stored_patterns(
    view: &SnapshotView<'_>,
    namespace: &NamespacePath,
    filter: &[NamePattern],
) -> Result<Vec<NamePattern>, ReadError> {
    if !filter.iter().any(|pattern| pattern.text.contains(':')) {
        return Ok(filter.to_vec());
    }
    let mut patterns: BTreeSet<_> = filter.iter().cloned().collect();
    for layer in view_layers(view, namespace) {
        for key in view.list_keys(&layer, usize::MAX)?.into_iter().filter(is_nested) {
            let name = with_colons(&key);
            for pattern in filter.iter().filter(|pattern| pattern.matches(&name)) {
                patterns.insert(NamePattern {
                    text: key.as_str().chars().take(pattern.text.chars().count()).collect(),
                    is_prefix: pattern.is_prefix,
                });
            }
        }
    }
    Ok(patterns.into_iter().collect())
}
