//! Remembers which names each namespace's keys have had, so that an ancestor's change needs no lookup in the descendants
//! that lack its keys, and no write searches a folder that has never had a key.
//!
//! It keeps a hash of each key's outermost name, and of the prefix of each of its folders. Names are added before their
//! rows are written, and stay until a restart. So one instance serves every snapshot, and errs only by knowing too many.

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hasher as _};
use std::sync::Arc;

use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::setting_name::FOLDER_SEPARATOR;
use parking_lot::RwLock;
use rocksdb::ReadOptions;

use crate::generation::Generation;
use crate::keys::{self, Family};

#[derive(Default)]
struct Names {
    /// Sorted by name first, so that a search passes no namespace that lacks the name.
    holders: BTreeSet<(u64, Arc<NamespacePath>)>,
    /// The one copy of each path in `holders`.
    paths: BTreeSet<Arc<NamespacePath>>,
}

impl Names {
    fn contains(&self, name: u64, namespace: &NamespacePath) -> bool {
        let path = self.paths.get(namespace);
        path.is_some_and(|path| self.holders.contains(&(name, Arc::clone(path))))
    }

    fn insert(&mut self, name: u64, namespace: &NamespacePath) {
        let known = self.paths.get(namespace).cloned();
        let path = known.unwrap_or_else(|| {
            let new = Arc::new(namespace.clone());
            self.paths.insert(Arc::clone(&new));
            new
        });
        self.holders.insert((name, path));
    }
}

/// Copies share their content. It is `None` if the rows could not be read, which their readers then report.
#[derive(Clone, Default)]
pub(crate) struct KeyNames(Option<Arc<RwLock<Names>>>);

impl KeyNames {
    pub(crate) fn load(generation: &Generation) -> Self {
        Self(read_names(generation).map(|names| Arc::new(RwLock::new(names))))
    }

    pub(crate) fn insert(&self, namespace: &NamespacePath, key: &ConfigKey) {
        let Some(names) = &self.0 else { return };
        for name in hash_names(key.as_str()) {
            let is_known = names.read().contains(name, namespace);
            if !is_known {
                names.write().insert(name, namespace);
            }
        }
    }

    /// Returns false only if no key of `namespace` starts with `prefix`, because one of its folders has never had a key.
    pub(crate) fn may_have_prefix(&self, namespace: &NamespacePath, prefix: &str) -> bool {
        let (Some(names), Some(folder)) = (&self.0, folder_prefixes(prefix).last()) else {
            return true;
        };
        names.read().contains(hash(folder), namespace)
    }

    /// See `StateView::key_holders_below`.
    pub(crate) fn holders_below(&self, path: &NamespacePath, keys: &[&ConfigKey]) -> Option<BTreeSet<NamespacePath>> {
        let wanted: BTreeSet<u64> = keys.iter().map(|key| hash_outermost(key.as_str())).collect();
        let start = Arc::new(path.clone());
        let names = self.0.as_ref()?.read();
        let mut holders = BTreeSet::new();
        for name in wanted {
            let later = names.holders.range((name, Arc::clone(&start))..);
            let near = later.take_while(|(other, holder)| *other == name && holder.as_str().starts_with(path.as_str()));
            let below = near.filter(|(_, holder)| holder.is_below(path));
            holders.extend(below.map(|(_, holder)| NamespacePath::clone(holder)));
        }
        Some(holders)
    }
}

/// Lists the prefixes of `key` that end with a separator, shortest first.
fn folder_prefixes(key: &str) -> impl Iterator<Item = &str> {
    let separators = key.match_indices(FOLDER_SEPARATOR);
    separators.filter_map(move |(start, separator)| key.get(..start + separator.len()))
}

fn hash_names(key: &str) -> impl Iterator<Item = u64> {
    folder_prefixes(key).map(hash).chain([hash_outermost(key)])
}

fn hash_outermost(key: &str) -> u64 {
    hash(key.split_once(FOLDER_SEPARATOR).map_or(key, |(folder, _)| folder))
}

fn hash(name: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    hasher.write(name.as_bytes());
    hasher.finish()
}

fn read_names(generation: &Generation) -> Option<Names> {
    let mut options = ReadOptions::default();
    options.fill_cache(false);
    options.set_iterate_upper_bound([keys::LIVE_VALUES_PREFIX + 1]);
    let mut rows = generation
        .database()
        .raw_iterator_cf_opt(generation.column_family(Family::State), options);
    rows.seek([keys::LIVE_VALUES_PREFIX]);

    let mut names = Names::default();
    while let Some(row_key) = rows.key() {
        let (namespace, key) = std::str::from_utf8(row_key.get(1..)?).ok()?.split_once('\0')?;
        let namespace = NamespacePath::parse(namespace).ok()?;
        for name in hash_names(key) {
            names.insert(name, &namespace);
        }
        rows.next();
    }
    rows.status().ok()?;
    Some(names)
}

#[cfg(test)]
mod tests {
    use confman_core::entry::ConfigEntry;
    use confman_core::state::{Change, KeyHolders, StateView as _};
    use confman_store_samples::{key, path, version};

    use super::*;
    use crate::test_store::{temp_store, write};

    #[test]
    fn finds_the_descendants_with_a_key_or_one_in_its_folder() {
        let (_dir, store) = temp_store();
        let nested = format!("db{FOLDER_SEPARATOR}host");
        let mut changes = Vec::new();
        for (at, name) in [
            ("/a", "db"),
            ("/a-b", "db"),
            ("/a/b", "db"),
            ("/a/c", nested.as_str()),
            ("/a/d", "dbx"),
            ("/ab", "db"),
        ] {
            changes.push(Change::PutVersion(Box::new(version(at, name, 1, "v"))));
            changes.push(Change::PutEntry(ConfigEntry::plain(&path(at), &key(name), 1)));
        }
        write(&store, 1, changes);

        let expected = BTreeSet::from([path("/a/b"), path("/a/c")]);
        let loaded = KeyNames::load(&store.stats.state.visible_state().generation);
        for wanted in [key("db"), key(&nested)] {
            assert_eq!(loaded.holders_below(&path("/a"), &[&wanted]).as_ref(), Some(&expected));
            let holders = store
                .reader
                .read(|view| view.key_holders_below(&path("/a"), &[&wanted]));
            assert_eq!(holders, KeyHolders::Only(expected.clone()));
        }
        let all = loaded.holders_below(&path("/"), &[&key("db")]);
        assert_eq!(all.map(|all| all.len()), Some(5));
    }

    #[test]
    fn only_folders_that_have_had_a_key_are_searched() {
        let (_dir, store) = temp_store();
        let stored = |name: &str| name.replace('/', FOLDER_SEPARATOR);
        let mut changes = Vec::new();
        for name in ["db", "db/pool/size", "mq"].map(stored) {
            changes.push(Change::PutVersion(Box::new(version("/a", &name, 1, "v"))));
            changes.push(Change::PutEntry(ConfigEntry::plain(&path("/a"), &key(&name), 1)));
        }
        write(&store, 1, changes);

        let state = store.stats.state.visible_state();
        let loaded = KeyNames::load(&state.generation);
        for (at, prefix, count) in [
            ("/a", "db", 2),
            ("/a", "db/", 1),
            ("/a", "db/po", 1),
            ("/a", "db/pool/", 1),
            ("/a", "db/host/", 0),
            ("/a", "mq/", 0),
            ("/b", "db/", 0),
        ] {
            let (at, prefix) = (path(at), stored(prefix));
            for names in [&state.indexes.key_names, &loaded] {
                assert_eq!(names.may_have_prefix(&at, &prefix), count > 0, "{prefix}");
            }
            let found = store.reader.read(|view| view.live_keys(&at, &prefix, usize::MAX));
            assert_eq!(found.expect("a read").len(), count, "{prefix}");
        }
    }
}
