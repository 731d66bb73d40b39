//! Records in each key's entry which of its versions have failed, and what has been delivered since.
//!
//! A rollout's ledger lists a failed change only for a while, so the key itself remembers the failure. Otherwise a
//! later revert could send the same value again unnoticed. For example, version 4 crashes the canary, and the fix in
//! version 5 is delivered: the entry keeps the failure of version 4, and notes that version 5 replaced it.

use std::collections::BTreeMap;

use super::context::Context;
use crate::cluster_version::Feature;
use crate::entry::{ConfigEntry, Version, VersionFailure};
use crate::ids::{ConfigKey, NamespacePath, Timestamp};
use crate::rollout::{WithheldChange, was_untested};
use crate::state::{Change, StateView};
use crate::unsettled::{History, rollouts_around};

/// The entries that one command updates.
pub(super) struct FailureRecords<'v, V> {
    view: &'v V,
    history: History<'v, V>,
    time: Timestamp,
    /// Log index of the command, from cluster version 7.
    index: Option<u64>,
    updated: BTreeMap<(NamespacePath, ConfigKey), ConfigEntry>,
}

impl<'v, V: StateView> FailureRecords<'v, V> {
    pub(super) fn new(context: &Context<'v, V>) -> Self {
        Self {
            view: context.view,
            history: History::new(context.view),
            time: context.time,
            index: context.has(Feature::Places).then_some(context.position.index),
            updated: BTreeMap::new(),
        }
    }

    /// Records that `change` has failed in the rollout of `owner`. An activation stays with its readers, and is left out.
    pub(super) fn add(&mut self, owner: &NamespacePath, change: &WithheldChange) -> Result<(), V::Error> {
        if change.is_activation() {
            return Ok(());
        }
        let namespace = &change.namespace;
        for (key, base) in &change.bases {
            let Some((version, mut entry)) = self
                .history
                .written_version(change, key)?
                .zip(self.load(namespace, key)?)
            else {
                continue;
            };
            entry.outcomes.add_failure(VersionFailure {
                version: version.number,
                base: self.history.permanent_at(namespace, key, *base)?.number,
                digest: version.digest,
                request_id: version.request_id,
                rollout: owner.clone(),
                at: self.time,
                index: self.index,
                replaced_by: None,
                are_edits_delivered: false,
            });
            self.updated.insert((namespace.clone(), key.clone()), entry);
        }
        Ok(())
    }

    /// Updates the failures in the rollout of `owner`, which has now delivered `batch`, oldest change first.
    /// A temporary value proves nothing: an activation is not tested, and its end leaves the failed version on top again.
    pub(super) fn clear(&mut self, owner: &NamespacePath, batch: &[WithheldChange]) -> Result<(), V::Error> {
        let mut last_writers = BTreeMap::new();
        for change in batch.iter().filter(|change| !change.is_temporary()) {
            last_writers.extend(change.versions.keys().map(|key| ((&change.namespace, key), change)));
        }
        for ((namespace, key), change) in last_writers {
            let outcomes = self.history.outcomes(namespace, key)?;
            for failure in outcomes.failures().iter().filter(|failure| failure.rollout == *owner) {
                if let Some(delivered) = self.history.written_version(change, key)?
                    && delivered.number >= failure.version
                    && let Some(mut entry) = self.load(namespace, key)?
                {
                    let wrote_it = |it: &WithheldChange| {
                        it.namespace == *namespace && it.bases.get(key).is_some_and(|base| base + 1 == failure.version)
                    };
                    let is_retried = delivered.number == failure.version || batch.iter().any(wrote_it);
                    let known = entry.outcomes.clone();
                    note_delivery(self.view, &mut entry, failure, &delivered, is_retried)?;
                    if entry.outcomes != known {
                        self.updated.insert((namespace.clone(), key.clone()), entry);
                    }
                }
            }
        }
        Ok(())
    }

    pub(super) fn into_rows(self) -> impl Iterator<Item = Change> {
        self.updated.into_values().map(Change::PutEntry)
    }

    fn load(&self, namespace: &NamespacePath, key: &ConfigKey) -> Result<Option<ConfigEntry>, V::Error> {
        match self.updated.get(&(namespace.clone(), key.clone())) {
            Some(entry) => Ok(Some(entry.clone())),
            None => self.view.entry(namespace, key),
        }
    }
}

/// Only a retry clears a failure. A later version with the same edits may have added what they lacked, so its delivery
/// says nothing about the failed version alone. Before cluster version 7, it cleared the failure too.
fn note_delivery<V: StateView>(
    view: &V,
    entry: &mut ConfigEntry,
    failure: &VersionFailure,
    delivered: &Version,
    is_retried: bool,
) -> Result<(), V::Error> {
    let is_legacy = !view.has(Feature::Places)?;
    let repeats =
        History::new(view).repeats_failure(&entry.namespace, &entry.key, failure, delivered.value.as_ref())?;
    if repeats && (is_retried || is_legacy) {
        entry.outcomes.forget_failure(failure.version);
    } else if !is_legacy {
        entry.outcomes.add_replacement(failure.version, delivered, repeats);
    }
    Ok(())
}

/// Adds the failure of `undone` to the `rows` of its automatic undo, if its rollout had accepted it without testing it
/// on a pod.
///
/// The ledger no longer lists an accepted change, so no move of the rollout can record that failure.
pub(super) fn record_if_untested<V: StateView>(
    context: &Context<'_, V>,
    undone: &WithheldChange,
    rows: &mut [Change],
) -> Result<(), V::Error> {
    if !was_untested(context.view, &undone.namespace, undone.index)? {
        return Ok(());
    }
    let change = WithheldChange {
        bases: undone.versions.clone(),
        ..undone.clone()
    };
    let mut records = FailureRecords::new(context);
    records.add(&change.namespace, &change)?;
    for row in rows {
        if let Change::PutEntry(entry) = row
            && let Some(base) = change.bases.get(&entry.key)
            && let Some(recorded) = records.load(&entry.namespace, &entry.key)?
            && let Some(failure) = recorded.outcomes.failure_of(base + 1)
        {
            entry.outcomes.add_failure(failure.clone());
        }
    }
    Ok(())
}

/// Updates the failures whose rollout has been removed. Publishing then delivers a value, unless it is temporary.
pub(super) fn clear_without_rollout<V: StateView>(
    view: &V,
    entry: &mut ConfigEntry,
    published: &Version,
) -> Result<(), V::Error> {
    if published.expiry.is_some() {
        return Ok(());
    }
    let known = entry.outcomes.clone();
    for failure in known.failures() {
        let owner = view.namespace(&failure.rollout)?;
        if owner.is_none_or(|owner| owner.rollout_or_watch().is_none()) {
            note_delivery(view, entry, failure, published, false)?;
        }
    }
    Ok(())
}

/// If `rows` raise the cluster version to 6 or beyond, records the failures that the ledgers have, with the time of the
/// upgrade.
pub(super) fn record_on_upgrade<V: StateView>(
    context: &Context<'_, V>,
    rows: &mut Vec<Change>,
) -> Result<(), V::Error> {
    let raises = |row: &Change| matches!(row, Change::PutCluster(cluster) if cluster.has(Feature::LastingFailures));
    if context.has(Feature::LastingFailures) || !rows.iter().any(raises) {
        return Ok(());
    }
    let stored = rollouts_around(context.view, &NamespacePath::root())?;
    let mut owners: BTreeMap<_, _> = stored.iter().map(|owner| (&owner.path, owner.as_ref())).collect();
    // An upgrade from cluster version 4 also rewrites the ledgers.
    for row in rows.iter() {
        if let Change::PutNamespace(owner) = row {
            owners.insert(&owner.path, owner.as_ref());
        }
    }
    let mut records = FailureRecords::new(context);
    for (path, owner) in owners {
        let entries = owner.rollout.iter().flat_map(|rollout| rollout.entries());
        for change in entries.filter(|change| change.has_failed()) {
            records.add(path, change)?;
        }
    }
    rows.extend(records.into_rows());
    Ok(())
}
