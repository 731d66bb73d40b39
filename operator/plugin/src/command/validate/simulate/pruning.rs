//! Finds the keys that each `ConfigSet` drops, and the sets that it must wait for, as the operator would.
//!
//! A set drops a key if it listed that key in the base, and no set of the namespace lists it now. If the set itself was
//! removed, its dropped keys pass to its heir: the first remaining set that lists one of its keys. A supplier is a set
//! in an ancestor or descendant that adds a key which another set prunes. It must be published first, so that readers
//! never lack the key.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::ids::{ConfigKey, NamespacePath, Timestamp};
use confman_api::internal::{ManagedKeys, Operation};
use confman_api::setting_name::show_keys;
use confman_translate::config_set::is_permanent;
use confman_translate::config_set::{abandoned_message, inherits, not_pruned_message};
use confman_translate::projection::is_deployed;

use super::group::Declared;
use super::state::Simulation;
use super::values::Submission;
use crate::command::validate::finding::Severity;
use crate::command::validate::manifest::{Content, Kind, Manifest};

/// The sets whose values stay, by name, each with its keys.
fn permanent_sets<'a>(declared: &Declared<'a>) -> BTreeMap<&'a str, BTreeSet<String>> {
    let sets = declared.writers.iter().filter(|manifest| is_permanent_set(manifest));
    let with_keys = |manifest: &&'a Manifest| (manifest.id.name.as_str(), manifest.keys().into_iter().collect());
    sets.map(with_keys).collect()
}

fn is_permanent_set(manifest: &Manifest) -> bool {
    matches!(&manifest.content, Content::Set(set) if is_permanent(&set.spec))
}

impl<'a> Simulation<'a> {
    /// Returns the keys of `target` that no set lists any more, by the set that answers for them. Warns about those
    /// that would stay live.
    pub(super) fn dropped_keys(&mut self, target: &Declared<'a>) -> BTreeMap<&'a str, Vec<String>> {
        let (path, group) = (&target.namespace.path, self.group);
        let sets = permanent_sets(target);
        let is_dropped = |key: &&String| {
            !sets.values().any(|listed| listed.contains(*key)) && !is_deployed(&target.namespace.spec.projections, key)
        };

        let mut dropped = BTreeMap::<&str, Vec<String>>::new();
        let position = group
            .base
            .binary_search_by_key(&path.as_str(), |it| it.namespace.path.as_str());
        let earlier = position.ok().and_then(|position| group.base.get(position));
        for (name, keys) in earlier.into_iter().flat_map(permanent_sets) {
            let left: Vec<_> = keys.iter().filter(is_dropped).cloned().collect();
            if left.is_empty() {
                continue;
            }
            let remains = target
                .writers
                .iter()
                .any(|it| it.id.name == name && it.id.kind == Kind::ConfigSet);
            if let Some(heir) = remains.then_some(name).or_else(|| find_heir(path, name, &keys, &sets)) {
                dropped.entry(heir).or_default().extend(left);
            } else {
                let message = abandoned_message(name, &show_keys(left.join(", ")));
                self.warn_after_change(target.manifest, &message);
            }
        }

        for manifest in &target.writers {
            if let Content::Set(set) = &manifest.content
                && let Some(keys) = dropped.get(manifest.id.name.as_str()).filter(|_| !set.spec.prunes())
            {
                self.warn_after_change(manifest, &not_pruned_message(&show_keys(keys.join(", "))));
            }
        }
        dropped
    }

    fn warn_after_change(&mut self, manifest: &Manifest, message: &str) {
        self.report(manifest.at(Severity::Warning, "/spec", format!("after this change, {message}")));
    }

    /// Notes in each of the `submissions` the sets above or below that add a key which it prunes.
    pub(super) fn link_suppliers(&self, submissions: &mut [Submission<'a>]) {
        let declared = self.group.head.iter().map(|declared| declared.namespace);
        let isolated = declared.filter(|namespace| !namespace.spec.inherit);
        let isolated: BTreeSet<_> = isolated.map(|namespace| namespace.path.clone()).collect();

        let mut adders = BTreeMap::<ConfigKey, Vec<(&NamespacePath, &Manifest)>>::new();
        for submission in submissions.iter().filter(|it| is_permanent_set(it.manifest)) {
            let path = &submission.target.namespace.path;
            let puts = submission.spec.change_refs().filter(|change| change.value.is_some());
            for change in puts.filter(|change| !self.cluster.has_value(path, change.key)) {
                adders
                    .entry(change.key.clone())
                    .or_default()
                    .push((path, submission.manifest));
            }
        }

        for submission in submissions
            .iter_mut()
            .filter(|it| it.manifest.id.kind == Kind::ConfigSet)
        {
            let own = &submission.target.namespace.path;
            let deletions = submission
                .spec
                .change_refs()
                .filter(|it| it.operation == Operation::Delete);
            for key in deletions.map(|change| change.key) {
                for (path, manifest) in adders.get(key).into_iter().flatten() {
                    if inherits(own, path, &isolated) || inherits(path, own, &isolated) {
                        submission.suppliers.push((key.clone(), &manifest.id));
                    }
                }
            }
        }
    }
}

fn find_heir<'a>(
    path: &NamespacePath,
    deleted: &str,
    keys: &BTreeSet<String>,
    sets: &BTreeMap<&'a str, BTreeSet<String>>,
) -> Option<&'a str> {
    let record = ManagedKeys {
        namespace: path.clone(),
        set: deleted.to_owned(),
        keys: keys.iter().filter_map(|key| ConfigKey::parse(key).ok()).collect(),
        recorded_at: Timestamp::default(),
    };
    record.find_heir(
        sets.iter()
            .map(|(name, listed)| (*name, |key: &str| listed.contains(key))),
    )
}
