//! Below cluster version 10, the oldest key wins, as it does on the nodes of 0.9 that may share the cluster.

use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::state::StateView as _;
use confman_store::{ReadError, SnapshotView};

pub(super) fn by_age<'v>(
    view: &SnapshotView<'_>,
    layers: &[NamespacePath],
    rivals: &[&'v Version],
) -> Result<Vec<&'v ConfigKey>, ReadError> {
    let mut ranked = Vec::new();
    for rival in rivals {
        ranked.push((live_since_index(view, layers, &rival.key)?, &rival.key));
    }
    ranked.sort();
    Ok(ranked.into_iter().map(|(_, key)| key).collect())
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
