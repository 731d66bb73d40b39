//! The first values that the view of a new namespace awaits.
//!
//! The operator knows the `ConfigSet`s, and names one key of each unpublished one in a label of the namespace. A set's
//! keys are published together, so a node can tell from that key when the wait is over, without the operator.

use std::collections::{BTreeMap, BTreeSet};

use crate::ids::{ConfigKey, NamespacePath};

const LABEL_PREFIX: &str = "confman.io/first-values-";
/// The operator names further keys as these are published.
pub const MAX_LABELS: usize = 32;

/// A key, with the namespace that is to publish it: that of the view, or an ancestor.
pub type AwaitedKey = (NamespacePath, ConfigKey);

/// Each value is the depth of the namespace and the key, since a label has no room for a path as well.
pub fn to_labels(awaited: &BTreeSet<AwaitedKey>) -> impl Iterator<Item = (String, String)> {
    let numbered = awaited.iter().take(MAX_LABELS).enumerate();
    numbered.map(|(number, (path, key))| {
        let depth = path.segments().count();
        (format!("{LABEL_PREFIX}{number}"), format!("{depth} {key}"))
    })
}

/// Whether the labels may have had no room for other keys than `named`. Only the operator can end such a wait.
pub fn may_omit_keys(named: &[AwaitedKey]) -> bool {
    named.len() >= MAX_LABELS
}

/// Reads the keys that the view of `namespace` awaits from its `labels`.
pub fn from_labels(namespace: &NamespacePath, labels: &BTreeMap<String, String>) -> Vec<AwaitedKey> {
    let parse = |text: &str| {
        let (depth, key) = text.split_once(' ')?;
        let depth: usize = depth.parse().ok()?;
        let mut paths = namespace.self_and_ancestors();
        let path = paths.find(|path| path.segments().count() == depth)?;
        Some((path, ConfigKey::parse(key).ok()?))
    };
    let named = labels.iter().filter(|(name, _)| name.starts_with(LABEL_PREFIX));
    named.filter_map(|(_, text)| parse(text)).collect()
}
