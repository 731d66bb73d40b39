//! Leaves out the settings that would override a nearer or final one in .NET, which merges keys that Confman keeps apart.
//!
//! For example, `/shop` has an object `Db` with the member `Url`, and `/shop/prod` has the key `Db:Url`. The effective
//! view has both keys, but to .NET they are one setting, and the client would keep whichever it reads last. Such keys
//! are rivals. The response has the object without `Url`, so that the value of the nearer namespace wins.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::problem::Problem;
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::setting_name::{Naming, SettingName};
use confman_core::state::StateView as _;
use confman_formats::dotnet::{Claims, Remainder};
use confman_store::{ReadError, SnapshotView};

use super::super::adapter::NamePattern;
use super::super::effective::view_layers;
use super::nested::is_nested;
use crate::budget::large_work;
use crate::http::served::Decryptor;

/// The precedence of a key, where the lowest rank wins: whether it is not final, the order of its namespace, and
/// whether it is nested.
///
/// Final keys come first, from the root down, and then the others, from the namespace up. Within a namespace, nested
/// keys come after those in .NET's own spelling.
type Rank = (bool, usize, bool);

/// The effective values that may share a setting with a key of one page, by precedence.
#[derive(Default)]
pub(super) struct Rivals(BTreeMap<Rank, Vec<Version>>);

impl Rivals {
    /// Loads the rivals of the keys on `page`. A client merges only what it loads, so a key counts if it matches one of
    /// `selected` or is final.
    pub(super) fn load(
        view: &SnapshotView<'_>,
        namespace: &NamespacePath,
        page: &[Version],
        selected: &[NamePattern],
    ) -> Result<Self, ReadError> {
        let (layers, mut rivals) = (view_layers(view, namespace), Self::default());
        let has_nested = page.iter().any(|version| is_nested(&version.key));
        if (layers.len() < 2 && !has_nested) || page.is_empty() {
            return Ok(rivals);
        }
        for key in related_keys(view, &layers, page)? {
            let Some(version) = view.effective_version(&layers, &key)? else {
                continue;
            };
            let entry = view.described_entry(&version.namespace, &key)?;
            let is_final = entry.is_some_and(|entry| entry.meta.is_final);
            let distance = layers.iter().position(|it| *it == version.namespace).unwrap_or(0);
            if is_final {
                rivals
                    .0
                    .entry((false, layers.len() - distance, is_nested(&key)))
                    .or_default()
                    .push(version);
            } else if selected.iter().any(|pattern| pattern.matches(key.as_str())) {
                rivals
                    .0
                    .entry((true, distance, is_nested(&key)))
                    .or_default()
                    .push(version);
            }
        }
        Ok(rivals)
    }

    /// Returns what is left of each value without the settings that a key of a lower rank has. Values of one rank do
    /// not remove each other's settings, and the client picks the last.
    pub(super) fn resolve(self, decryptor: &Decryptor) -> Result<BTreeMap<ConfigKey, Remainder>, Problem> {
        let (mut claims, mut remainders) = (Claims::default(), BTreeMap::new());
        for ((is_overridable, ..), versions) in self.0 {
            let mut kept = Vec::new();
            for version in versions {
                let Version { key, value, .. } = decryptor.decrypt(version)?;
                let Some(value) = value else { continue };
                let remainder = large_work::run_on([&value], || claims.remainder(&key, &value));
                kept.extend((remainder != Remainder::Nothing).then(|| (key.clone(), value)));
                remainders.insert(key, remainder);
            }
            let add = if is_overridable { Claims::add } else { Claims::add_final };
            for (key, value) in &kept {
                large_work::run_on([value], || add(&mut claims, key, value));
            }
        }
        Ok(remainders)
    }
}

/// Returns the keys that may share a setting with another key. Two keys may do so if their ranks differ, one of them is
/// on the `page`, and one's name equals or contains the other's.
fn related_keys(
    view: &SnapshotView<'_>,
    layers: &[NamespacePath],
    page: &[Version],
) -> Result<BTreeSet<ConfigKey>, ReadError> {
    let name_of = |key: &ConfigKey| SettingName::parse(Naming::DotNet, key.as_str());
    let mut by_name = BTreeMap::<String, Vec<&Version>>::new();
    for version in page {
        let name = name_of(&version.key).as_str().to_owned();
        by_name.entry(name).or_default().push(version);
    }
    let mut related = BTreeSet::new();
    for layer in layers {
        for key in view.list_keys(layer, usize::MAX)? {
            let name = name_of(&key);
            let later = by_name.range(name.as_str().to_owned()..);
            let nested = later.take_while(|(other, _)| other.starts_with(name.as_str()));
            let containing = name.prefixes().filter_map(|prefix| by_name.get(prefix));
            let versions = nested.map(|(_, versions)| versions).chain(containing).flatten();
            for version in versions.filter(|version| version.key != key) {
                if version.namespace != *layer || is_nested(&version.key) != is_nested(&key) {
                    related.extend([key.clone(), version.key.clone()]);
                }
            }
        }
    }
    Ok(related)
}
