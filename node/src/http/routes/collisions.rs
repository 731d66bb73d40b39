//! Resolves collisions between keys that map to the same variable or file name. The oldest key wins, so that a new key
//! never changes what an application reads under that name.

use std::collections::BTreeMap;

use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::state::StateView as _;
use confman_formats::write::Layout;
use confman_store::{ReadError, SnapshotView};

/// Sorts each key after the older keys that it collides with, because renderers give a contested name to the first key.
/// Keys without a collision keep their order, and ties are broken by key.
pub(super) fn sort_oldest_first(
    view: &SnapshotView<'_>,
    layers: &[NamespacePath],
    layout: Layout,
    versions: &mut [Version],
) -> Result<(), ReadError> {
    sort_oldest_first_by(view, layers, versions, |key| layout.name_for_key(key).ok())
}

/// Like [`sort_oldest_first`], for keys that get their names from `name_of`.
pub(super) fn sort_oldest_first_by(
    view: &SnapshotView<'_>,
    layers: &[NamespacePath],
    versions: &mut [Version],
    name_of: impl Fn(&ConfigKey) -> Option<String>,
) -> Result<(), ReadError> {
    let mut by_name = BTreeMap::<String, Vec<ConfigKey>>::new();
    for version in &*versions {
        if let Some(name) = name_of(&version.key) {
            by_name.entry(name).or_default().push(version.key.clone());
        }
    }
    let mut ranks = BTreeMap::<ConfigKey, usize>::new();
    for keys in by_name.into_values().filter(|keys| keys.len() > 1) {
        let mut by_age = Vec::new();
        for key in keys {
            by_age.push((live_since_index(view, layers, &key)?, key));
        }
        by_age.sort();
        ranks.extend(by_age.into_iter().enumerate().map(|(rank, (_, key))| (key, rank)));
    }
    versions.sort_by_key(|version| ranks.get(&version.key).copied().unwrap_or(0));
    Ok(())
}

/// Returns the log index since which `key` has been continuously live in one of `layers`, within retained history.
fn live_since_index(view: &SnapshotView<'_>, layers: &[NamespacePath], key: &ConfigKey) -> Result<u64, ReadError> {
    let mut since = u64::MAX;
    for layer in layers {
        let live = view.live_head(layer, key)?.map_or(0, |head| head.number);
        for number in (1..=live).rev() {
            let retained = view.version(layer, key, number)?;
            let Some(version) = retained.filter(|version| version.value.is_some()) else {
                break;
            };
            since = since.min(version.position.index);
        }
    }
    Ok(since)
}
