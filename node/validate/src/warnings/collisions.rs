//! Finds the changes that would put a key below one that is no object, such as `cache/ttl` below `cache: true`. A plain
//! view has one place for both.
//!
//! Two new keys can arrive in one change, as in an imported Consul tree, since that moves no value that is being read.

use std::collections::BTreeSet;

use confman_core::effect::{Effect, KeyEffect, ViewEffect};
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::setting_name::FOLDER_SEPARATOR;
use confman_core::snapshot::Snapshot;
use confman_core::text::SmolStr;
use confman_core::warning::Warning;
use confman_formats::write::object::can_merge;

use super::WrittenValue;
use crate::{MayRead, Validator};

/// Maximum keys to look up in a namespace. Beyond that, listing its keys once is cheaper.
const MAX_PROBES: usize = 64;

/// Returns each of the `written` keys with every live key of `namespace` that is above or below it.
pub(super) fn find_overlaps<V: Snapshot>(
    view: &V,
    namespace: &NamespacePath,
    written: &[&ConfigKey],
) -> Result<Vec<(ConfigKey, ConfigKey)>, V::Error> {
    let listed = (written.len() > MAX_PROBES).then(|| view.live_keys(namespace, "", usize::MAX));
    let listed: Option<BTreeSet<ConfigKey>> = listed.transpose()?.map(BTreeSet::from_iter);

    let mut overlaps = Vec::new();
    for &key in written {
        let prefix: SmolStr = [key.as_str(), FOLDER_SEPARATOR].into_iter().collect();
        let mut others = match &listed {
            Some(listed) => {
                let later = listed
                    .range(key..)
                    .take_while(|it| it.as_str().starts_with(key.as_str()));
                later
                    .filter(|it| it.as_str().starts_with(prefix.as_str()))
                    .cloned()
                    .collect()
            }
            None => view.live_keys(namespace, &prefix, usize::MAX)?,
        };
        for folder in key.folders().filter_map(|folder| ConfigKey::parse(folder).ok()) {
            let is_live = match &listed {
                Some(listed) => listed.contains(&folder),
                None => view.live_head(namespace, &folder)?.is_some(),
            };
            others.extend(is_live.then_some(folder));
        }
        overlaps.extend(others.into_iter().map(|other| (key.clone(), other)));
    }
    Ok(overlaps)
}

impl Validator {
    /// Returns a warning for each of `puts` that creates a collision in a view that it reaches.
    pub(super) fn collision_warnings<V: Snapshot>(
        &self,
        view: &V,
        effect: &Effect,
        puts: &[WrittenValue<'_>],
        may_read: MayRead<'_>,
    ) -> Result<Vec<Warning>, V::Error> {
        let written: BTreeSet<&ConfigKey> = puts.iter().map(|put| put.key).collect();
        let layers = effect.own_view().layers().map(|layer| (&layer.path, effect.own_view()));
        let keys: Vec<&ConfigKey> = written.iter().copied().collect();
        let holders = view.key_holders_below(effect.own_view().path(), &keys);
        let descendants = effect.descendants().iter().map(|it| (it.path(), it));
        let descendants = descendants.filter(|(path, _)| holders.may_include(path));

        let (mut warnings, mut warned) = (Vec::new(), BTreeSet::new());
        // A key of another namespace first meets the change in the lower of the two views.
        for (namespace, reached) in layers.chain(descendants) {
            for (key, other) in find_overlaps(view, namespace, &keys)? {
                let Some(put) = puts.iter().find(|put| *put.key == key && !warned.contains(&key)) else {
                    continue;
                };
                if self.creates_collision(view, reached, puts, put, &other)? {
                    let is_named = reached.path() == effect.own_view().path() || may_read(namespace);
                    warnings.push(collision_warning(&key, is_named.then_some((namespace, &other))));
                    warned.insert(key);
                }
            }
        }
        Ok(warnings)
    }

    fn creates_collision<V: Snapshot>(
        &self,
        view: &V,
        reached: &ViewEffect,
        puts: &[WrittenValue<'_>],
        put: &WrittenValue<'_>,
        other: &ConfigKey,
    ) -> Result<bool, V::Error> {
        let is_read = |key: &ConfigKey| {
            reached
                .key(key)
                .is_none_or(|it| it.before().is_some() && it.after().is_some())
        };
        if !reached.key(put.key).is_some_and(KeyEffect::changes_value) || !is_read(other) {
            return Ok(false);
        }
        let layers: Vec<_> = reached.layers().map(|layer| layer.path.clone()).collect();
        let blocks = |outer: &Version, inner: &ConfigKey| {
            outer.value.as_ref().is_some_and(|value| {
                let value = self.host.decrypt_or_original(&outer.namespace, &outer.key, value);
                !can_merge((&outer.key, &value), inner)
            })
        };

        let before = view.effective_version(&layers, put.key)?;
        Ok(if put.key.folders().any(|folder| folder == other.as_str()) {
            let outer = view.effective_version(&layers, other)?;
            let is_blocked = match puts.iter().find(|it| it.key == other) {
                Some(written) => !can_merge((other, &written.value), put.key),
                None => outer.is_some_and(|outer| blocks(&outer, put.key)),
            };
            before.is_none() && is_blocked
        } else {
            !can_merge((put.key, &put.value), other) && !before.is_some_and(|before| blocks(&before, other))
        })
    }
}

fn collision_warning(key: &ConfigKey, other: Option<(&NamespacePath, &ConfigKey)>) -> Warning {
    let other = other.map_or_else(
        || "a key of a descendant".to_owned(),
        |(namespace, other)| format!("{} of {namespace}", other.shown()),
    );
    let message = format!(
        "{} collides with {other}: one needs an object where the other has another value. Rename or delete one",
        key.shown()
    );
    Warning::new(Warning::NOT_RENDERABLE, key, message)
}
