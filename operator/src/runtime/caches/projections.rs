//! What the operator remembers about projected `ConfigMap`s, so that a publish costs one write and no read. It keeps
//! metadata only, never values. Every write carries the remembered resource version, so a stale entry causes a conflict
//! rather than an overwrite.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Instant;

use confman_crds::{ConfigNamespace, DeletionPolicy, Projection};
use confman_translate::config_map::standing::accepted_projections;
use kube::ResourceExt as _;
use kube::api::ObjectMeta;
use parking_lot::Mutex;
use tokio::sync::OwnedMutexGuard;

use crate::uid_map::UidMap;

/// Clones share state.
#[derive(Clone, Default)]
pub(crate) struct ProjectionCache {
    /// By the UID of the `ConfigNamespace`.
    pub(crate) active: UidMap<Arc<ActiveProjections>>,
    /// By the UID of the `ConfigNamespace`.
    pub(crate) synced: UidMap<Arc<tokio::sync::Mutex<SyncedConfigMaps>>>,
    /// By the UID of the `ConfigNamespace`: the `ConfigMap`s that had no new pause or hand edit, and when. The watch removes
    /// the entry if one changes.
    pub(crate) unedited: UidMap<(Vec<String>, Instant)>,
    /// For each Kubernetes namespace whose `ConfigMap`s are being watched.
    pub(crate) owners: Arc<Mutex<BTreeMap<String, OwnerIndex>>>,
    /// The Kubernetes namespace, owner and name of each `ConfigMap` that may have copies. The end of its projection shows even
    /// while its cluster cannot release a claim.
    pub(crate) originals: Arc<Mutex<BTreeSet<[String; 3]>>>,
}

/// The projections without a rollout that the last reconcile found to be in effect, having checked that the object
/// claims its path in this cluster.
pub(crate) struct ActiveProjections {
    pub cluster_id: String,
    pub generation: Option<i64>,
    pub projections: Vec<Projection>,
    pub deletion_policy: Option<DeletionPolicy>,
}

/// By `ConfigMap` name.
pub(crate) type SyncedConfigMaps = BTreeMap<String, SyncedConfigMap>;

/// A `ConfigMap` whose content matched its digest annotation when it was last read or written.
pub(crate) struct SyncedConfigMap {
    pub metadata: ObjectMeta,
    pub deletion_policy: Option<DeletionPolicy>,
    pub synced_at: Instant,
}

impl ProjectionCache {
    /// Locks the `ConfigMap`s of `object`. A writer holds the lock from fetching the values until they are written, so
    /// that older values never overwrite newer ones.
    pub(crate) async fn lock(&self, object: &ConfigNamespace) -> OwnedMutexGuard<SyncedConfigMaps> {
        let lock = self
            .synced
            .update(&object.uid().unwrap_or_default(), |lock| Arc::clone(lock));
        lock.lock_owned().await
    }

    /// Records that the accepted projections of `owner` may have copies, so that these are released when the projections end.
    pub(crate) fn note_originals(&self, owner: &ConfigNamespace) {
        let (namespace, name) = (owner.namespace().unwrap_or_default(), owner.name_any());
        let mut originals = self.originals.lock();
        for projection in accepted_projections(owner) {
            originals.insert([namespace.clone(), name.clone(), projection.config_map_name.clone()]);
        }
    }

    /// Returns the names of the `ConfigMap`s whose owner annotation names `object`, or `None` if they are not watched.
    pub(crate) fn owned_names(&self, object: &ConfigNamespace) -> Option<Vec<String>> {
        Some(self.owners.lock().get(&object.namespace()?)?.names(&object.name_any()))
    }
}

/// The owner annotations of the `ConfigMap`s in one Kubernetes namespace.
#[derive(Default)]
pub(crate) struct OwnerIndex {
    owner_by_name: BTreeMap<String, String>,
    owners_and_names: BTreeSet<(String, String)>,
}

impl OwnerIndex {
    pub(crate) fn set(&mut self, name: &str, owner: Option<&str>) {
        if let Some((name, previous)) = self.owner_by_name.remove_entry(name) {
            self.owners_and_names.remove(&(previous, name));
        }
        if let Some(owner) = owner {
            self.owner_by_name.insert(name.to_owned(), owner.to_owned());
            self.owners_and_names.insert((owner.to_owned(), name.to_owned()));
        }
    }

    fn names(&self, owner: &str) -> Vec<String> {
        let from_owner = self.owners_and_names.range((owner.to_owned(), String::new())..);
        let entries = from_owner.take_while(|(found, _)| found == owner);
        entries.map(|(_, name)| name.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn owner_index_follows_transfers_and_deletions() {
        let mut index = OwnerIndex::default();
        for (name, owner) in [("x", "a"), ("y", "a"), ("z", "a"), ("y", "ab")] {
            index.set(name, Some(owner));
        }
        index.set("z", None);
        assert_eq!([index.names("a"), index.names("ab")], [["x"], ["y"]]);
    }
}
