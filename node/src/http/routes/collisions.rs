//! Resolves collisions between keys that want the same place, variable or file name. The winner is the one that Spring's
//! readers get, so a response depends only on the values that are served.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use confman_core::entry::Version;
use confman_core::ids::ConfigKey;
use confman_core::state::StateView as _;
use confman_formats::write::object;
use confman_store::{ReadError, SnapshotView};

/// The greatest wins: the final key nearest to the root, or else the key nearest to the reader.
pub(super) fn precedence(view: &SnapshotView<'_>, version: &Version) -> Result<usize, ReadError> {
    let entry = view.described_entry(&version.namespace, &version.key)?;
    let is_final = entry.is_some_and(|entry| entry.meta.is_final);
    let depth = version.namespace.segments().count();
    Ok(if is_final { usize::MAX - depth } else { depth })
}

/// Sorts each key after those that win its name from `name_of`, because renderers give a contested name to the first key.
/// Within a namespace, the key with fewer slashes wins. Keys without a collision keep their order.
pub(super) fn sort_winners_first(
    view: &SnapshotView<'_>,
    versions: &mut [Version],
    name_of: impl Fn(&ConfigKey) -> Option<String>,
) -> Result<(), ReadError> {
    let mut by_name = BTreeMap::<String, Vec<&Version>>::new();
    for version in &*versions {
        if let Some(name) = name_of(&version.key) {
            by_name.entry(name).or_default().push(version);
        }
    }
    let mut ranks = BTreeMap::<ConfigKey, usize>::new();
    for rivals in by_name.into_values().filter(|rivals| rivals.len() > 1) {
        let ranked = by_precedence(view, &rivals)?;
        ranks.extend(ranked.into_iter().enumerate().map(|(rank, key)| (key.clone(), rank)));
    }
    versions.sort_by_key(|version| ranks.get(&version.key).copied().unwrap_or(0));
    Ok(())
}

fn by_precedence<'v>(view: &SnapshotView<'_>, rivals: &[&'v Version]) -> Result<Vec<&'v ConfigKey>, ReadError> {
    let mut ranked = Vec::new();
    for rival in rivals {
        ranked.push((
            Reverse(precedence(view, rival)?),
            rival.key.folders().count(),
            &rival.key,
        ));
    }
    ranked.sort();
    Ok(ranked.into_iter().map(|(.., key)| key).collect())
}

/// Like [`sort_winners_first`], for the places of a plain view, where `db` competes with `db/url`.
pub(super) fn sort_for_nesting(view: &SnapshotView<'_>, versions: &mut [Version]) -> Result<(), ReadError> {
    let keys: BTreeSet<_> = versions.iter().map(|version| version.key.to_string()).collect();
    sort_winners_first(view, versions, |key| {
        let outermost = key.folders().find(|folder| keys.contains(*folder));
        Some(outermost.unwrap_or(key.as_str()).to_owned())
    })
}

/// For formats that do not nest: takes out of each object the members that a key below it wins, so that no reader gets
/// the loser. Secrets stay as they are.
pub(super) fn remove_lost_members(view: &SnapshotView<'_>, versions: &mut [Version]) -> Result<(), ReadError> {
    let positions: BTreeMap<&str, usize> = versions.iter().map(|it| it.key.as_str()).zip(0..).collect();
    let mut losses = Vec::new();
    for inner in &*versions {
        for &position in inner.key.folders().filter_map(|folder| positions.get(folder)) {
            if precedence(view, inner)? > precedence(view, &versions[position])? {
                losses.push((position, inner.key.clone(), inner.value.clone()));
            }
        }
    }
    for (position, key, winner) in losses {
        let outer = &mut versions[position];
        let plain = outer.value.as_ref().filter(|value| value.protection().is_none());
        let pair = plain.zip(winner.as_ref());
        if let Some(rest) = pair.and_then(|(value, winner)| object::without((&outer.key, value), (&key, winner))) {
            outer.value = Some(rest);
        }
    }
    Ok(())
}
