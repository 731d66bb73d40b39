//! A snapshot with the rows of a dry run on top, as far as they decide which values are served.

use std::collections::BTreeMap;

use confman_core::digest::Digest;
use confman_core::effective::{EffectiveKey, OwnKey, resolve_key};
use confman_core::entry::{ConfigEntry, Version};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::namespace::ConfigNamespace;
use confman_core::rollout::{EarlierValues, Rollout, governing_rollout};
use confman_core::snapshot::inheritance_layers;
use confman_core::state::{Change, StateView as _};
use confman_store::{ReadError, SnapshotView};

use crate::Gate;

/// The namespace and version that provide an effective value.
pub(super) type Origin = (NamespacePath, u64);

pub(super) struct State<'a, 'v> {
    view: &'a SnapshotView<'v>,
    namespaces: BTreeMap<&'a NamespacePath, &'a ConfigNamespace>,
    entries: BTreeMap<&'a ConfigKey, Vec<&'a ConfigEntry>>,
    versions: Vec<&'a Version>,
}

impl<'a, 'v> State<'a, 'v> {
    pub(super) fn new(view: &'a SnapshotView<'v>, rows: &'a [Change]) -> Self {
        let mut state = Self {
            view,
            namespaces: BTreeMap::new(),
            entries: BTreeMap::new(),
            versions: Vec::new(),
        };
        for row in rows {
            if let Change::PutNamespace(namespace) = row {
                state.namespaces.insert(&namespace.path, namespace);
            } else if let Change::PutEntry(entry) = row {
                state.entries.entry(&entry.key).or_default().push(entry);
            } else if let Change::PutVersion(version) = row {
                state.versions.push(version);
            }
        }
        state
    }

    pub(super) fn written_keys(&self) -> impl Iterator<Item = &'a ConfigKey> {
        self.versions.iter().copied().map(|version| &version.key)
    }

    /// The namespaces whose rollout the rows write.
    pub(super) fn written_rollouts(&self) -> impl Iterator<Item = &'a NamespacePath> {
        let written = self.namespaces.values().copied();
        written.filter(|it| it.active_rollout().is_some()).map(|it| &it.path)
    }

    /// The digests of the written values that are no secrets.
    pub(super) fn plain_digests(&self, gate: &Gate<'_, '_>) -> Vec<Option<Digest>> {
        let plain = self.versions.iter().filter(|version| !gate.is_secret(version));
        plain.map(|version| version.digest).collect()
    }

    fn stored_namespace(&self, path: &NamespacePath) -> Option<&'a ConfigNamespace> {
        let view = self.view;
        view.namespaces().get(path).map(|found| &**found)
    }

    pub(super) fn rollout(&self, owner: &NamespacePath) -> Option<&'a Rollout> {
        let written = self.namespaces.get(owner).copied();
        written.or_else(|| self.stored_namespace(owner))?.rollout_or_watch()
    }

    /// Returns the namespace whose rollout applies to the HTTP readers of `path`, and then `path` itself if it has a
    /// rollout for its `ConfigMap`s alone.
    pub(super) fn owners(&self, path: &NamespacePath) -> [Option<&'a ConfigNamespace>; 2] {
        let lineage = path.self_and_ancestors().filter_map(|it| self.stored_namespace(&it));
        let is_for_config_maps =
            |own: &&ConfigNamespace| own.active_rollout().is_some_and(|it| !it.scope.has_readers());
        [
            governing_rollout(lineage).map(|(owner, _)| owner),
            self.stored_namespace(path).filter(is_for_config_maps),
        ]
    }

    /// Finds the value of `key` for a reader of `path` who gets the values in `earlier`.
    pub(super) fn origin(
        &self,
        path: &NamespacePath,
        key: &ConfigKey,
        earlier: &EarlierValues,
    ) -> Result<Option<Origin>, ReadError> {
        let layers = inheritance_layers(self.view.namespaces(), path);
        let mut candidates = Vec::new();
        for (layer, owner) in layers.iter().enumerate() {
            let Some(entry) = self.entry(owner, key)? else { continue };
            if let Some(version) = earlier.version(owner, key).or(entry.live).filter(|number| *number > 0) {
                let own = OwnKey {
                    is_final: earlier.is_final(owner, key).unwrap_or(entry.meta.is_final),
                    key: entry.key,
                    version,
                };
                candidates.push(EffectiveKey { layer, own });
            }
        }
        let found = resolve_key(candidates);
        Ok(found.and_then(|found| Some((layers.get(found.layer)?.clone(), found.own.version))))
    }

    fn entry(&self, namespace: &NamespacePath, key: &ConfigKey) -> Result<Option<ConfigEntry>, ReadError> {
        let mut written = self.entries.get(key).into_iter().flatten().copied();
        match written.rfind(|entry| entry.namespace == *namespace) {
            Some(entry) => Ok(Some(entry.clone())),
            None => self.view.entry(namespace, key),
        }
    }

    pub(super) fn version(&self, key: &ConfigKey, (namespace, number): &Origin) -> Result<Option<Version>, ReadError> {
        let mut written = self.versions.iter().copied();
        match written.rfind(|it| it.number == *number && it.key == *key && it.namespace == *namespace) {
            Some(version) => Ok(Some(version.clone())),
            None => self.view.version(namespace, key, *number),
        }
    }
}
