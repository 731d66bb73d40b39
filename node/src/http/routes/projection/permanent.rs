//! Finds what the files of a projection would be without temporary changes. A deploy is merged into those.
//!
//! For example, an activated standby change replaces `routes.yaml` for an hour. The projection has the temporary file,
//! and this module finds the one that returns when the hour is over.
//!
//! In `ServedView`, `layers` are the namespaces that provide the values. In a key's history, a layer is what one change
//! has made of that key. It is unsettled while that change is temporary, or a rollout has not finished with it.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::deploy::FileContent;
use confman_core::deploy::withheld_from_config_maps;
use confman_core::entry::Version;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::rollout::{EarlierValues, WithheldChange};
use confman_core::snapshot::lineage;
use confman_core::state::StateView;
use confman_core::unsettled::{History, Withheld};
use confman_core::value::{ConfigValue, ValueType};
use confman_formats::write::{Layout, to_flat_text};
use confman_schema::SchemaSet;
use confman_store::{PageBudget, ReadError, SnapshotView};

use super::folder::Folder;
use crate::validate::is_withheld_from_projection;

/// The permanent version of each key that a temporary change alters; `None` if the key then has no value.
type PermanentVersions = BTreeMap<ConfigKey, Option<Version>>;

/// The view that a projection renders.
pub(super) struct ServedView<'a> {
    pub(super) layers: &'a [NamespacePath],
    pub(super) folder: &'a Folder,
    /// The keys that a rollout serves at an earlier version than the published one.
    pub(super) earlier: Option<&'a EarlierValues>,
    /// The changes that its stage gets beyond the last good view.
    pub(super) changes: &'a BTreeSet<u64>,
    pub(super) versions: &'a [Version],
}

impl ServedView<'_> {
    /// Returns the version that each key has once the temporary changes end, if that is another one.
    pub(super) fn permanent_versions(
        &self,
        view: &SnapshotView<'_>,
        budget: PageBudget,
    ) -> Result<PermanentVersions, ReadError> {
        // `earlier` starts with the versions of this view. Each temporarily changed key is then set to its permanent
        // version too, and the view is read again, so that inheritance applies to the result.
        let mut earlier = self.earlier.cloned().unwrap_or_default();
        let mut permanent = PermanentVersions::new();
        // The longest path is the projected namespace. The others are its ancestors.
        let own = self.layers.iter().max_by_key(|path| path.as_str().len());
        let ancestry = own.map_or_default(|own| lineage(view.namespaces(), own));
        let withheld = withheld_from_config_maps(&ancestry);
        // Collect the keys that may have a temporary change. A temporarily deleted key has no version in the view, so
        // it is found among the described keys: those whose stored entry says more than their live version.
        let expiring = self.versions.iter().filter(|version| version.expiry.is_some());
        let mut keys: BTreeSet<_> = expiring.map(|version| version.key.clone()).collect();
        for path in self.layers {
            keys.extend(StateView::described_keys(view, path)?);
            keys.extend(earlier.keys(path).cloned());
        }
        for key in keys.iter().filter(|key| self.folder.inner_key(key).is_some()) {
            for path in self.layers {
                if let Some(number) = self.beneath_temporary(view, &withheld, path, key)? {
                    earlier.set_version(path, key.clone(), number);
                    permanent.insert(key.clone(), None);
                }
            }
        }
        if permanent.is_empty() {
            return Ok(permanent);
        }
        let read = || view.effective_versions_below(self.layers, self.folder.prefix.as_ref(), budget);
        for version in view.with_earlier_values(Some(earlier), read)?.unwrap_or_default() {
            if let Some(slot) = permanent.get_mut(&version.key) {
                *slot = Some(version);
            }
        }
        // Drop the keys whose result is what the projection has already. That happens if an override hides an
        // ancestor's temporary value.
        permanent.retain(|_, version| version.as_ref().is_none_or(|version| !self.versions.contains(version)));
        Ok(permanent)
    }

    /// If this view has a temporary layer of the key, returns its permanent version; 0 for no value.
    fn beneath_temporary(
        &self,
        view: &SnapshotView<'_>,
        withheld: &Withheld,
        path: &NamespacePath,
        key: &ConfigKey,
    ) -> Result<Option<u64>, ReadError> {
        let mut history = History::new(view);
        // A stack has a key's unsettled layers, newest first, and the settled one beneath them. A key without a stack
        // has only its published layer, which is permanent.
        let Some(stack) = history.stack(path, key, withheld)? else {
            return Ok(None);
        };
        // Find the layer that this view has: the published one, unless a rollout serves an earlier version.
        let served = match self.earlier.and_then(|earlier| earlier.version(path, key)) {
            None => history.top(path, key)?,
            // The rollout serves "no value" in place of the published layer, and does not record which deletion that
            // is. Take the newest earlier layer without a value. The default is the state before the first version.
            Some(0) => stack
                .layers()
                .skip(1)
                .find(|layer| layer.digest.is_none())
                .cloned()
                .unwrap_or_default(),
            Some(number) => history.at(path, key, number)?,
        };
        if served.temporary.is_none() {
            return Ok(None);
        }
        // The permanent value is the newest permanent layer beneath the served one that this stage gets. If the stage
        // gets none of the unsettled layers, it is the settled one.
        // A paused change has passed its stages, so every stage gets it. `original` is the version that a layer's
        // change wrote, and so orders the layers.
        let is_included = |change: &WithheldChange| change.is_paused() || self.changes.contains(&change.index);
        let included = stack.unsettled.iter().find(|(layer, unsettled)| {
            layer.original < served.original && layer.temporary.is_none() && is_included(&unsettled.change)
        });
        let layer = included.map_or(&stack.settled, |(layer, _)| layer);
        Ok(Some(layer.digest.map_or(0, |_| layer.number)))
    }
}

pub(super) fn to_files(
    versions: PermanentVersions,
    schemas: &SchemaSet,
    folder: &Folder,
) -> BTreeMap<String, Option<FileContent>> {
    let files = versions.into_iter().filter_map(|(key, version)| {
        let name = Layout::Files.name_for_key(&folder.inner_key(&key)?).ok()?;
        let public = version.filter(|version| !is_withheld_from_projection(version, schemas));
        Some((
            name,
            public.and_then(|version| version.value).as_ref().map(file_content),
        ))
    });
    files.collect()
}

pub(in crate::http::routes) fn file_content(value: &ConfigValue) -> FileContent {
    if value.value_type() == ValueType::Binary {
        FileContent::Binary(to_flat_text(value))
    } else {
        FileContent::Text(to_flat_text(value))
    }
}
