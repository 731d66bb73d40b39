//! Decides which namespace owns a Consul folder. The path `a/http/rule` can name the nested key `http/rule` of `/a`, or
//! the key `rule` of `/a/http`.
//!
//! The deepest namespace on the path owns it, with one exception: a namespace that was created over an ancestor's keys
//! waits until the ancestor has deleted them all. So creating it changes nothing for readers, and the handover is an
//! ordinary change of the ancestor's values, with its reviews, rollout and undo.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::ids::{ConfigKey, NamespacePath};
use crate::namespace::ConfigNamespace;
use crate::setting_name::{FOLDER_SEPARATOR, parse_folder, to_stored};
use crate::snapshot::NamespaceMap;
use crate::state::StateView;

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
