//! Decides which namespace owns a Consul folder. The path `a/http/rule` can name the nested key `http/rule` of `/a`, or
//! the key `rule` of `/a/http`. Here `http/` is a *folder*, and `/a` is its *holder*.
//!
//! The deepest namespace on the path owns it, with one exception: a namespace that was created over an ancestor's keys
//! waits until the ancestor has deleted them all. So creating it changes nothing for readers, and the *handover* is an
//! ordinary change of the ancestor's values, with its reviews, rollout and undo.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::ids::{ConfigKey, NamespacePath};
use crate::namespace::{ConfigNamespace, iter_lineage};
use crate::outcome::Rejection;
use crate::rollout::{WithheldChange, governing_rollout};
use crate::setting_name::{FOLDER_SEPARATOR, parse_folder, to_stored};
use crate::snapshot::NamespaceMap;
use crate::state::StateView;
use crate::unsettled::{Cause, History, Unsettled, Withheld};

/// Deleted keys, each with the change that deleted it.
type Deletions = BTreeMap<ConfigKey, Arc<Unsettled>>;

/// An ancestor that still answers for the folder of a namespace below it.
#[derive(Debug)]
pub struct Keeper {
    pub namespace: NamespacePath,
    /// How many bytes at the start of the Consul path name `namespace`.
    pub folder_length: usize,
}

/// Finds the ancestor that answers for the Consul `path` in place of the deepest namespace on it. `has_keys` tells
/// whether a namespace itself has keys with a prefix, in the reader's view.
pub fn find_keeper<E>(
    namespaces: &NamespaceMap,
    path: &str,
    mut has_keys: impl FnMut(&NamespacePath, &str) -> Result<bool, E>,
) -> Result<Option<Keeper>, E> {
    let mut owner = Keeper {
        namespace: NamespacePath::root(),
        folder_length: 0,
    };
    let mut is_kept = false;
    for (slash, _) in path.match_indices('/').take(NamespacePath::MAX_SEGMENTS) {
        let named = path.get(..slash).and_then(parse_folder);
        let Some(namespace) = named.and_then(|named| namespaces.get(&named)) else {
            continue;
        };
        let prefix = to_stored(path.get(owner.folder_length..=slash).unwrap_or_default());
        is_kept = namespace.created_over_keys && has_keys(&owner.namespace, &prefix)?;
        if !is_kept {
            owner = Keeper {
                namespace: namespace.path.clone(),
                folder_length: slash + 1,
            };
        }
    }
    Ok(is_kept.then_some(owner))
}

/// Lists the namespaces that the folders of the key `name` in `holder` would be, outermost first. Each comes with the
/// prefix that the keys in that folder share.
pub fn folder_paths<'k>(holder: &NamespacePath, name: &'k str) -> Vec<(NamespacePath, &'k str)> {
    let mut folders = Vec::new();
    for (start, separator) in name.match_indices(FOLDER_SEPARATOR) {
        let prefix = name.get(..start + separator.len()).unwrap_or_default();
        let folder = format!("{holder}/{}", prefix.replace(FOLDER_SEPARATOR, "/"));
        let Some(path) = parse_folder(folder.trim_start_matches('/')) else {
            break;
        };
        if path.is_below(holder) {
            folders.push((path, prefix));
        }
    }
    folders
}

/// A folder of nested keys that is also a namespace.
#[derive(Debug)]
pub struct Folder {
    pub namespace: Arc<ConfigNamespace>,
    /// What the stored names of the ancestor's keys in this folder begin with.
    pub prefix: String,
}

impl Folder {
    /// Lists the folders of `key` in `holder` that are namespaces, outermost first.
    pub(crate) fn around<V: StateView>(
        view: &V,
        holder: &NamespacePath,
        key: &ConfigKey,
    ) -> Result<Vec<Self>, V::Error> {
        let mut folders = Vec::new();
        for (path, prefix) in folder_paths(holder, key.as_str()) {
            if let Some(namespace) = view.namespace(&path)? {
                folders.push(Self {
                    namespace,
                    prefix: prefix.to_owned(),
                });
            }
        }
        Ok(folders)
    }

    /// Returns whether the ancestor `holder` still owns this folder.
    pub(crate) fn is_kept_by<V: StateView>(&self, view: &V, holder: &NamespacePath) -> Result<bool, V::Error> {
        Ok(self.namespace.created_over_keys && view.has_key_with_prefix(holder, &self.prefix)?)
    }

    /// Lists the deleted keys through which `holder` still answers some readers of this folder, or can do so again.
    pub(crate) fn withheld_deletions<V: StateView>(
        &self,
        view: &V,
        holder: &NamespacePath,
    ) -> Result<Deletions, V::Error> {
        let mut deletions = withheld_deletions(view, holder)?;
        deletions.retain(|key, _| self.namespace.created_over_keys && key.as_str().starts_with(&self.prefix));
        Ok(deletions)
    }

    /// The name of the ancestor's `key` in the folder's namespace. A folder's own entry has none.
    pub fn inner_key(&self, key: &ConfigKey) -> Option<ConfigKey> {
        ConfigKey::parse(key.as_str().strip_prefix(&self.prefix)?).ok()
    }
}

/// Keys of an ancestor that lie in the folder of a namespace below it.
#[derive(Debug)]
pub struct Overlap {
    pub folder: Folder,
    pub keys: Vec<ConfigKey>,
}

/// Groups the `keys` of `holder` by the deepest namespace on their paths, and leaves out those without one.
pub fn find_overlaps<'k, V: StateView>(
    view: &V,
    holder: &NamespacePath,
    keys: impl IntoIterator<Item = &'k ConfigKey>,
) -> Result<Vec<Overlap>, V::Error> {
    let mut overlaps = BTreeMap::new();
    for key in keys {
        if let Some(folder) = Folder::around(view, holder, key)?.pop() {
            let entry = overlaps.entry(folder.prefix.clone());
            let overlap = entry.or_insert_with(|| Overlap {
                folder,
                keys: Vec::new(),
            });
            overlap.keys.push(key.clone());
        }
    }
    Ok(overlaps.into_values().collect())
}

/// Lists the ancestors that have yet to hand the folder of `path` over for all readers, with their keys in it.
pub fn awaited_folders<V: StateView>(
    view: &V,
    path: &NamespacePath,
) -> Result<Vec<(NamespacePath, Overlap)>, V::Error> {
    let mut awaited = Vec::new();
    if view.namespace(path)?.is_none_or(|own| !own.created_over_keys) {
        return Ok(awaited);
    }
    for holder in path.ancestors() {
        let mut keys = view.list_keys(&holder, usize::MAX)?;
        keys.extend(withheld_deletions(view, &holder)?.into_keys());
        for overlap in find_overlaps(view, &holder, &keys)? {
            if overlap.folder.namespace.path == *path {
                awaited.push((holder.clone(), overlap));
            }
        }
    }
    Ok(awaited)
}

/// Lists the deletions in `holder` that the rollout of its readers has not delivered. No other rollout decides who answers.
fn withheld_deletions<V: StateView>(view: &V, holder: &NamespacePath) -> Result<Deletions, V::Error> {
    let mut lineage = Vec::new();
    for path in holder.self_and_ancestors() {
        lineage.extend(view.namespace(&path)?);
    }
    let mut deletions = Deletions::new();
    let Some((owner, rollout)) = governing_rollout(iter_lineage(&lineage)) else {
        return Ok(deletions);
    };
    let withheld = Withheld::by(lineage.iter().filter(|namespace| namespace.path == owner.path));
    let own = rollout.entries().filter(|change| change.namespace == *holder);
    let keys: BTreeSet<_> = own.flat_map(WithheldChange::keys).collect();
    let mut history = History::new(view);
    for key in keys {
        if let Some(deletion) = history.unsettled_deletion(holder, key, &withheld)?
            && matches!(deletion.cause, Cause::Rollout(_))
        {
            deletions.insert(key.clone(), deletion);
        }
    }
    Ok(deletions)
}

/// Refuses to retry a failed handover after its namespace has written into the folder again. It would keep the folder, and
/// readers would lose the other keys.
pub fn refuse_partial_handover<V: StateView>(view: &V, failed: &WithheldChange) -> Result<Option<Rejection>, V::Error> {
    let holder = &failed.namespace;
    for Overlap { folder, .. } in find_overlaps(view, holder, failed.keys())? {
        let deletions = folder.withheld_deletions(view, holder)?;
        if deletions.values().all(|deletion| deletion.change.index != failed.index) {
            continue;
        }
        let mut written_at = BTreeSet::new();
        for key in view.list_keys(holder, usize::MAX)? {
            if key.as_str().starts_with(&folder.prefix) {
                written_at.extend(view.live_head(holder, &key)?.map(|head| head.position.index));
            }
        }
        if written_at.first().is_some_and(|oldest| *oldest > failed.index) {
            let detail = format!(
                "{holder} has written into the folder of {} since {}, so a retry would only take keys from its readers; \
                 run `kubectl confman revert {}`, then hand the folder over again",
                folder.namespace.path,
                failed.name(),
                failed.id()
            );
            return Ok(Some(Rejection::RolloutRefused { detail }));
        }
    }
    Ok(None)
}
