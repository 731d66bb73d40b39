//! The difference between the live state and a view that lacks some changes.

use std::collections::BTreeMap;

use super::{Rollout, WithheldChange};
use crate::ids::{ConfigKey, NamespacePath};

/// The keys that a reader sees in an earlier state, as when a rollout withholds a change from it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EarlierValues {
    versions: BTreeMap<NamespacePath, BTreeMap<ConfigKey, u64>>,
    finals: BTreeMap<NamespacePath, BTreeMap<ConfigKey, bool>>,
}

impl EarlierValues {
    /// The version to serve instead of the live one; 0 for no value.
    pub fn version(&self, namespace: &NamespacePath, key: &ConfigKey) -> Option<u64> {
        self.versions.get(namespace)?.get(key).copied()
    }

    pub fn is_final(&self, namespace: &NamespacePath, key: &ConfigKey) -> Option<bool> {
        self.finals.get(namespace)?.get(key).copied()
    }

    /// The keys of `namespace` for which [`Self::version`] has an answer, in order.
    pub fn keys(&self, namespace: &NamespacePath) -> impl Iterator<Item = &ConfigKey> + use<'_> {
        self.versions.get(namespace).into_iter().flat_map(BTreeMap::keys)
    }

    /// The keys of `namespace` for which [`Self::is_final`] has an answer.
    pub fn flipped_keys(&self, namespace: &NamespacePath) -> impl Iterator<Item = &ConfigKey> + use<'_> {
        self.finals.get(namespace).into_iter().flat_map(BTreeMap::keys)
    }

    pub fn set_version(&mut self, namespace: &NamespacePath, key: ConfigKey, number: u64) {
        self.versions.entry(namespace.clone()).or_default().insert(key, number);
    }

    pub fn set_final(&mut self, namespace: &NamespacePath, key: ConfigKey, is_final: bool) {
        self.finals.entry(namespace.clone()).or_default().insert(key, is_final);
    }
}

impl Rollout {
    /// Describes the last good view plus the paused changes and those that `is_included`.
    pub fn earlier_values(&self, is_included: impl Fn(&WithheldChange) -> bool) -> EarlierValues {
        let mut earlier = EarlierValues::default();
        for change in &self.changes {
            let (path, is_included) = (&change.namespace, change.is_paused() || is_included(change));
            overlay(
                earlier.versions.entry(path.clone()).or_default(),
                &change.versions,
                is_included,
            );
            overlay(
                earlier.finals.entry(path.clone()).or_default(),
                &change.finals,
                is_included,
            );
        }
        earlier
    }

    /// Returns what [`Self::earlier_values`] has for one key, without looking at the other keys.
    pub fn earlier_version(
        &self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        is_included: impl Fn(&WithheldChange) -> bool,
    ) -> Option<u64> {
        let mut earlier = None;
        for change in self
            .changes
            .iter()
            .rev()
            .filter(|change| change.namespace == *namespace)
        {
            let Some(before) = change.versions.get(key) else {
                continue;
            };
            if change.is_paused() || is_included(change) {
                break;
            }
            earlier = Some(*before);
        }
        earlier
    }
}

/// A key is served as it was before the first excluded change that follows the last included one.
fn overlay<T: Copy>(earlier: &mut BTreeMap<ConfigKey, T>, before: &BTreeMap<ConfigKey, T>, is_included: bool) {
    for (key, before) in before {
        if is_included {
            earlier.remove(key);
        } else {
            earlier.entry(key.clone()).or_insert(*before);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rollout::ChangeState;

    #[test]
    fn earlier_version_agrees_with_earlier_values() {
        let paths = ["/a", "/b"].map(|path| NamespacePath::parse(path).expect("a path"));
        let keys = ["x", "y"].map(|key| ConfigKey::parse(key).expect("a key"));
        let states = [ChangeState::Queued, ChangeState::Running, ChangeState::Paused];
        // Each digit in base 12 picks the namespace, key and state of one change.
        for mut digits in 0..12_usize.pow(3) {
            let mut rollout = Rollout::default();
            for index in 0..3 {
                rollout.changes.push(WithheldChange {
                    versions: [(keys[digits / 2 % 2].clone(), index)].into_iter().collect(),
                    state: states[digits / 4 % 3].clone(),
                    ..WithheldChange::new(paths[digits % 2].clone(), index)
                });
                digits /= 12;
            }
            assert_eq!(
                rollout.earlier_version(&paths[0], &keys[0], WithheldChange::is_running),
                rollout
                    .earlier_values(WithheldChange::is_running)
                    .version(&paths[0], &keys[0]),
                "{rollout:?}"
            );
        }
    }
}
