//! The oracle's model of each key's versions, draft and metadata.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::entry::{EntryMeta, Version};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::principal::Principal;
use confman_core::value::ConfigValue;

/// A namespace path and a key name.
pub(super) type KeyPath = (String, String);

pub(super) fn key_path(namespace: &NamespacePath, key: &ConfigKey) -> KeyPath {
    (namespace.to_string(), key.to_string())
}

/// An unpublished value, and the logins that wrote to it.
pub(super) struct Draft {
    pub(super) value: ConfigValue,
    pub(super) contributors: BTreeSet<Principal>,
}

#[derive(Default)]
pub(super) struct Keys {
    /// Values in version order; `None` is a deletion.
    versions: BTreeMap<KeyPath, Vec<Option<ConfigValue>>>,
    drafts: BTreeMap<KeyPath, Draft>,
    meta: BTreeMap<KeyPath, EntryMeta>,
}

impl Keys {
    /// The last version number, counting deletions; 0 before the first. It is the base of a new request.
    pub(super) fn last_version(&self, location: &KeyPath) -> u64 {
        self.versions.get(location).map_or(0, |versions| versions.len() as u64)
    }

    /// The value of version `number`; `None` for a deletion.
    pub(super) fn value(&self, location: &KeyPath, number: u64) -> Option<ConfigValue> {
        let at = usize::try_from(number).expect("few versions") - 1;
        self.versions[location][at].clone()
    }

    pub(super) fn live(&self, location: &KeyPath) -> Option<&ConfigValue> {
        self.versions.get(location)?.last()?.as_ref()
    }

    pub(super) fn is_live(&self, location: &KeyPath) -> bool {
        self.live(location).is_some()
    }

    /// Whether the key is final whenever it has a value.
    pub(super) fn is_marked_final(&self, location: &KeyPath) -> bool {
        self.meta.get(location).is_some_and(|meta| meta.is_final)
    }

    pub(super) fn is_final(&self, location: &KeyPath) -> bool {
        self.is_live(location) && self.is_marked_final(location)
    }

    pub(super) fn only_tightens(&self, location: &KeyPath, meta: &EntryMeta) -> bool {
        let empty = EntryMeta::default();
        let current = self.meta.get(location).unwrap_or(&empty);
        (meta.is_final || !current.is_final) && current.pins.iter().all(|pin| meta.pins.contains(pin))
    }

    pub(super) fn set_meta(&mut self, location: KeyPath, meta: EntryMeta) {
        let last = self.last_version(&location);
        assert!(last > 0, "metadata for a key without versions");
        assert!(meta.pins.iter().all(|pin| (1..=last).contains(pin)), "unknown version");
        self.meta.insert(location, meta);
    }

    /// The key's draft, if its value matches the predicate.
    pub(super) fn draft_of(&self, location: &KeyPath, value: impl Fn(&ConfigValue) -> bool) -> Option<&Draft> {
        self.drafts.get(location).filter(|draft| value(&draft.value))
    }

    pub(super) fn put_draft(&mut self, location: KeyPath, value: ConfigValue, by: Principal) {
        let before = self.drafts.remove(&location);
        let mut contributors = before.map_or_else(BTreeSet::new, |draft| draft.contributors);
        contributors.insert(by);
        self.drafts.insert(location, Draft { value, contributors });
    }

    pub(super) fn delete_draft(&mut self, location: &KeyPath) {
        assert!(self.drafts.remove(location).is_some(), "there was a draft");
    }

    /// Appends a version, and deletes the draft if it had that value.
    pub(super) fn add_version(&mut self, version: &Version) {
        let location = key_path(&version.namespace, &version.key);
        assert_eq!(version.number, self.last_version(&location) + 1, "no number twice");
        let is_published = |value: &ConfigValue| Some(value) == version.value.as_ref();
        if self.draft_of(&location, is_published).is_some() {
            self.drafts.remove(&location);
        }
        self.versions.entry(location).or_default().push(version.value.clone());
    }
}
