//! Reads a namespace's effective view by merging its keys with inherited ones. Loads only the values on the page.
//!
//! A key that the view shows in an earlier state (`with_earlier_values`) may have been deleted since, and so have no
//! live row, or may not have existed yet.

use confman_core::effective::{EffectiveKey, EffectiveKeys, OwnKey, resolve_key};
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::state::StateView as _;
use rocksdb::{DB, DBRawIteratorWithThreadMode};

use super::listing::{LiveRange, PageBudget};
use super::{SnapshotRows, SnapshotView};
use crate::generation::ReadError;
use crate::keys::{self, Family};
use crate::view::rows::{RowSource as _, View, config_key_from_row};

/// Iterates over the live keys defined in one namespace, in order.
struct OwnKeys<'v, 'r> {
    view: &'v SnapshotView<'r>,
    namespace: &'v NamespacePath,
    rows: DBRawIteratorWithThreadMode<'v, DB>,
    /// The remaining keys that are shown in an earlier state, last first. They may have no live row.
    earlier: Vec<ConfigKey>,
}

impl OwnKeys<'_, '_> {
    /// Merges the live rows with the keys in `earlier`, in key order. Skips one that had no value in its earlier state.
    fn next_own_key(&mut self) -> Result<Option<OwnKey>, ReadError> {
        loop {
            let stored = match self.rows.key() {
                Some(row_key) => config_key_from_row(self.namespace, row_key).map(Some),
                None => self.rows.status().map(|()| None).map_err(ReadError::from),
            };
            let stored = self.view.0.raise_fault_if_corrupt(stored)?;
            let earlier = self
                .earlier
                .pop_if(|earlier| stored.as_ref().is_none_or(|stored| *earlier <= *stored));
            // Stay on the row if a key in `earlier` sorts before it.
            if stored.is_some() && (earlier.is_none() || earlier == stored) {
                self.rows.next();
            }
            match (earlier, stored) {
                (Some(key), _) => {
                    if let Some(own) = self.view.get_own_key(self.namespace, key)? {
                        return Ok(Some(own));
                    }
                }
                (None, Some(key)) => {
                    // A key with a live row must have a live entry.
                    let own = self.view.get_own_key(self.namespace, key)?;
                    return self.view.require_row(own, keys::ENTRIES_PREFIX).map(Some);
                }
                (None, None) => return Ok(None),
            }
        }
    }
}

impl Iterator for OwnKeys<'_, '_> {
    type Item = Result<OwnKey, ReadError>;

    fn next(&mut self) -> Option<Self::Item> {
        self.next_own_key().transpose()
    }
}

impl<'r> View<SnapshotRows<'r>> {
    /// Passes each effective value to `visit` in key order, until `budget` is used up. `layers` is the namespace
    /// followed by those that it inherits from, nearest first. Returns the cursor to pass as `after` for the next page,
    /// or `None` on the last page.
    pub fn visit_effective_versions(
        &self,
        layers: &[NamespacePath],
        after: Option<&ConfigKey>,
        budget: &mut PageBudget,
        mut visit: impl FnMut(Version),
    ) -> Result<Option<ConfigKey>, ReadError> {
        let mut keys = EffectiveKeys::new(layers.iter().map(|layer| self.iter_own_keys(layer, after)));
        let mut last = None;
        while !budget.is_used_up() {
            let Some(found) = keys.next().transpose()? else {
                return Ok(None);
            };
            let version = self.load_version(layers, &found)?;
            last = Some(version.key.clone());
            budget.consume(version.value.as_ref().map_or(0, |value| value.canonical_bytes().len()) + 256);
            visit(version);
        }
        let more = keys.next().transpose()?.is_some();
        Ok(last.or_else(|| after.cloned()).filter(|_| more))
    }

    /// Lists the effective values whose keys extend `prefix`, or all of them, in key order. Returns `None` if they
    /// exceed `budget`, against which no other key counts.
    pub fn effective_versions_below(
        &self,
        layers: &[NamespacePath],
        prefix: Option<&ConfigKey>,
        mut budget: PageBudget,
    ) -> Result<Option<Vec<Version>>, ReadError> {
        let mut keys = EffectiveKeys::new(layers.iter().map(|layer| self.iter_own_keys(layer, prefix)));
        let mut versions = Vec::new();
        while let Some(found) = keys.next().transpose()? {
            if !found.own.key.as_str().starts_with(prefix.map_or("", ConfigKey::as_str)) {
                break;
            }
            if budget.is_used_up() {
                return Ok(None);
            }
            let version = self.load_version(layers, &found)?;
            budget.consume(version.value.as_ref().map_or(0, |value| value.canonical_bytes().len()) + 256);
            versions.push(version);
        }
        Ok(Some(versions))
    }

    /// [`Self::visit_live_versions`] for a namespace with keys that are shown in an earlier state.
    pub(super) fn visit_earlier_versions(
        &self,
        range: LiveRange<'_>,
        budget: &mut PageBudget,
        mut visit: impl FnMut(Version),
    ) -> Result<Option<ConfigKey>, ReadError> {
        let mut last = range.after.cloned();
        for own in self.iter_own_keys(range.namespace, range.after) {
            let key = own?.key;
            if !key.as_str().starts_with(range.prefix) {
                continue;
            }
            if budget.is_used_up() {
                return Ok(last);
            }
            let version = self.require_row(self.get_live_version(range.namespace, &key)?, keys::LIVE_VALUES_PREFIX)?;
            budget.consume(version.value.as_ref().map_or(0, |value| value.canonical_bytes().len()) + 256);
            visit(version);
            last = Some(key);
        }
        Ok(None)
    }

    pub fn effective_version(&self, layers: &[NamespacePath], key: &ConfigKey) -> Result<Option<Version>, ReadError> {
        let mut found = Vec::new();
        for (layer, namespace) in layers.iter().enumerate() {
            let own = self.get_own_key(namespace, key.clone())?;
            found.extend(own.map(|own| EffectiveKey { layer, own }));
        }
        resolve_key(found)
            .map(|found| self.load_version(layers, &found))
            .transpose()
    }

    fn load_version(&self, layers: &[NamespacePath], found: &EffectiveKey) -> Result<Version, ReadError> {
        let version = match layers.get(found.layer) {
            Some(namespace) => self.get_live_version(namespace, &found.own.key)?,
            None => None,
        };
        self.require_row(version, keys::LIVE_VALUES_PREFIX)
    }

    /// Returns the live version number and final flag of `key`, or `None` if it has no live value.
    fn get_own_key(&self, namespace: &NamespacePath, key: ConfigKey) -> Result<Option<OwnKey>, ReadError> {
        let entry = self.entry(namespace, &key)?;
        let live = entry.and_then(|entry| Some((entry.live?, entry.meta.is_final)));
        Ok(live.map(|(version, is_final)| OwnKey { key, version, is_final }))
    }

    fn iter_own_keys<'v>(&'v self, namespace: &'v NamespacePath, after: Option<&ConfigKey>) -> OwnKeys<'v, 'r> {
        let generation = self.0.generation();
        let mut options = self.0.read_options();
        let prefix = keys::live_values_prefix(namespace, "");
        if let Some(end) = keys::prefix_upper_bound(&prefix) {
            options.set_iterate_upper_bound(end);
        }
        let from = after.map_or(prefix.to_vec(), |key| {
            [keys::live_value_key(namespace, key).to_vec(), vec![0]].concat()
        });
        options.set_iterate_lower_bound(from);
        let family = generation.column_family(Family::State);
        let mut rows = generation.database().raw_iterator_cf_opt(family, options);
        rows.seek_to_first();
        let values = self.0.earlier_values();
        let earlier = values.iter().flat_map(|values| values.keys(namespace));
        let mut earlier: Vec<_> = earlier.filter(|key| Some(*key) > after).cloned().collect();
        earlier.reverse();
        OwnKeys {
            view: self,
            namespace,
            rows,
            earlier,
        }
    }
}

#[cfg(test)]
mod tests {
    use confman_core::entry::{ConfigEntry, EntryMeta};
    use confman_core::state::Change;
    use confman_store_samples::{key, path, version};

    use super::*;
    use crate::generation::LARGE_VALUE_BYTES;
    use crate::test_store::{temp_store, write};

    fn entry(at: &str, name: &str, live: Option<u64>, is_final: bool) -> Change {
        Change::PutEntry(ConfigEntry {
            live,
            meta: EntryMeta {
                is_final,
                ..EntryMeta::default()
            },
            ..ConfigEntry::plain(&path(at), &key(name), 7)
        })
    }

    fn publish(at: &str, name: &str, value: &str, is_final: bool) -> [Change; 2] {
        let version = version(at, name, 7, value);
        [
            Change::PutVersion(Box::new(version)),
            entry(at, name, Some(7), is_final),
        ]
    }

    #[test]
    fn effective_view_is_paged_with_value_origins() {
        let (_dir, store) = temp_store();
        let large = "x".repeat(LARGE_VALUE_BYTES);
        let mut changes = Vec::new();
        changes.extend(publish("/", "FIXED", "root", true));
        changes.extend(publish("/", "LARGE", &large, false));
        changes.extend(publish("/", "NEAR", "root", false));
        changes.extend(publish("/a", "FIXED", "a", false));
        changes.extend(publish("/a", "NEAR", "a", false));
        changes.extend(publish("/a/b", "OWN", "b", false));
        // Neither a sibling's keys nor a deleted key may appear, even if it was final.
        changes.extend(publish("/a-b", "OTHER", "x", false));
        changes.extend(publish("/", "GONE", "x", true));
        changes.push(entry("/", "GONE", None, true));
        write(&store, 1, changes);
        let layers = ["/a/b", "/a", "/"].map(path);
        let page = |after: Option<&ConfigKey>, items| {
            let (mut rows, mut budget) = (Vec::new(), PageBudget::for_items(items));
            let next = store.reader.read(|view| {
                view.visit_effective_versions(&layers, after, &mut budget, |version| {
                    let size = version.value.map_or(0, |value| value.canonical_bytes().len());
                    rows.push((version.key.to_string(), version.namespace.to_string(), size > 100));
                })
            });
            (rows, next.expect("a page"))
        };
        let row = |name: &str, at: &str, is_large| (name.to_owned(), at.to_owned(), is_large);
        let (first, next) = page(None, 2);
        assert_eq!(first, [row("FIXED", "/", false), row("LARGE", "/", true)]);
        let (second, next) = page(next.as_ref(), 2);
        assert_eq!(second, [row("NEAR", "/a", false), row("OWN", "/a/b", false)]);
        assert_eq!(next, None, "nothing is left");
    }

    #[test]
    fn single_key_lookup_respects_inheritance_and_final() {
        let (_dir, store) = temp_store();
        let mut changes = publish("/", "FIXED", "root", true).to_vec();
        changes.extend(publish("/a", "FIXED", "a", false));
        changes.extend(publish("/a", "NEAR", "a", false));
        write(&store, 1, changes);
        let layers = ["/a", "/"].map(path);
        let origin = |name: &str| {
            let found = store.reader.read(|view| view.effective_version(&layers, &key(name)));
            found.expect("a read").map(|version| version.namespace.to_string())
        };
        assert_eq!(origin("FIXED").as_deref(), Some("/"));
        assert_eq!(origin("NEAR").as_deref(), Some("/a"));
        assert_eq!(origin("OTHER"), None);
    }
}
