//! What the nodes remember of a deploy. Nonce rows name the log entries that published and undid it, and the audit events
//! of those entries have its keys and the cause.
//!
//! A deploy has no table of its own. It uses the table of stamp nonces, which maps a text to a request ID: the row
//! `deploy-staged-42` says that log entry 42 published a deploy ahead of its canary, and the ID `write-42` encodes that
//! index.

use serde::{Deserialize, Serialize};

use crate::cluster_version::Feature;
use crate::digest::Digest;
use crate::entry::Version;
use crate::ids::{ConfigKey, NamespacePath};
use crate::rollout::{ChangeState, WithheldChange, direct_write_id, direct_write_index};
use crate::state::{Change, StateView};

/// How far a deploy has come.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "state", rename_all = "camelCase")]
pub enum DeployProgress {
    Unknown,
    /// It is queued, in a stage or baking.
    RollingOut,
    Delivered,
    /// It has failed, or was aborted or undone before its bake ended.
    Failed {
        cause: String,
    },
}

/// An accepted deploy.
#[derive(Clone, Copy, Debug)]
pub struct DeployRecord<'a> {
    pub namespace: &'a NamespacePath,
    /// The log entry that published it.
    pub index: u64,
}

impl<'a> DeployRecord<'a> {
    pub fn find<V: StateView>(view: &V, namespace: &'a NamespacePath, id: &str) -> Result<Option<Self>, V::Error> {
        Ok(read_index(view, &id_nonce(namespace, id))?.map(|index| Self { namespace, index }))
    }

    /// Returns the deploy that wrote `version`, if one did.
    pub(crate) fn of_version<V: StateView>(view: &V, version: &'a Version) -> Result<Option<Self>, V::Error> {
        let record = Self {
            namespace: &version.namespace,
            index: version.position.index,
        };
        let is_deploy = view.has(Feature::Deploys)? && (record.is_staged(view)? || record.is_applied(view)?);
        Ok(is_deploy.then_some(record))
    }

    /// Whether the log entry published a deploy ahead of its canary.
    pub fn is_staged<V: StateView>(self, view: &V) -> Result<bool, V::Error> {
        Ok(view.nonce(&self.nonce(STAGED))?.is_some())
    }

    /// Whether the log entry published a deploy that the users of its `ConfigMap` had already.
    pub fn is_applied<V: StateView>(self, view: &V) -> Result<bool, V::Error> {
        Ok(view.nonce(&self.nonce(APPLIED))?.is_some())
    }

    /// Lists the deploys among `changes` that carry a temporary value, which their delivery would make permanent.
    pub(crate) fn trials<V: StateView>(
        view: &V,
        changes: impl Iterator<Item = &'a WithheldChange>,
    ) -> Result<Vec<&'a WithheldChange>, V::Error> {
        let mut trials = Vec::new();
        for change in changes.filter(|change| change.request_id.is_none()) {
            let (namespace, index) = (&change.namespace, change.index);
            let row = view.nonce(&Self { namespace, index }.nonce(TRIAL))?;
            trials.extend(row.map(|_| change));
        }
        Ok(trials)
    }

    pub(crate) fn trial_row(self) -> Option<Change> {
        index_row(self.nonce(TRIAL), self.index)
    }

    pub(crate) fn published_rows(self, id: &str, is_applied: bool) -> Vec<Change> {
        let nonces = [
            id_nonce(self.namespace, id),
            self.nonce(if is_applied { APPLIED } else { STAGED }),
        ];
        nonces
            .into_iter()
            .filter_map(|nonce| index_row(nonce, self.index))
            .collect()
    }

    /// Returns the row which says that the log entry at `undo_index` took it back before it had passed a test.
    pub(crate) fn undone_row(self, undo_index: u64) -> Option<Change> {
        index_row(self.nonce(UNDONE), undo_index)
    }

    /// Describes it as a change, to leave it out of a view. Its `versions` are those before the ones that it wrote.
    pub fn to_change<V: StateView>(self, view: &V) -> Result<WithheldChange, V::Error> {
        let mut change = WithheldChange::new(self.namespace.clone(), self.index);
        let mut seq = 0;
        while let Some(event) = view.audit_event(self.index, seq)? {
            let base = event.change.and_then(|written| written.new_version?.checked_sub(1));
            change.versions.extend(event.resource.key.zip(base));
            seq += 1;
        }
        Ok(change)
    }

    /// Returns the nearest namespace whose rollout has not finished with it or has failed it, and the entry there.
    pub fn find_in_ledger<V: StateView>(self, view: &V) -> Result<Option<(NamespacePath, WithheldChange)>, V::Error> {
        for path in self.namespace.self_and_ancestors() {
            let Some(owner) = view.namespace(&path)? else { continue };
            let Some(rollout) = owner.rollout_or_watch() else {
                continue;
            };
            let failed = rollout.covered.iter().filter(|entry| entry.has_failed());
            let mut entries = rollout.unfinished().chain(failed);
            if let Some(entry) = entries.find(|entry| entry.overlaps(self.namespace, self.index, self.index)) {
                return Ok(Some((path, entry.clone())));
            }
        }
        Ok(None)
    }

    pub fn progress<V: StateView>(self, view: &V) -> Result<DeployProgress, V::Error> {
        if self.is_applied(view)? {
            return Ok(DeployProgress::Delivered);
        }
        if let Some(undo_index) = read_index(view, &self.nonce(UNDONE))? {
            let comment = view.audit_event(undo_index, 0)?.and_then(|event| event.comment);
            let cause = comment.unwrap_or_else(|| "it was undone".to_owned());
            return Ok(DeployProgress::Failed { cause });
        }
        if let Some((_, entry)) = self.find_in_ledger(view)? {
            return Ok(match entry.state {
                ChangeState::Failed(cause) => DeployProgress::Failed { cause },
                ChangeState::Queued | ChangeState::Running | ChangeState::Paused => DeployProgress::RollingOut,
            });
        }
        for (key, base) in self.to_change(view)?.versions {
            if self.has_failed_version(view, &key, base + 1)? {
                let cause = "its rollout failed, and a later change has replaced it".to_owned();
                return Ok(DeployProgress::Failed { cause });
            }
        }
        Ok(DeployProgress::Delivered)
    }

    /// Returns whether version `number` has failed in the rollout of the deploy's namespace or an ancestor. A failure
    /// in a descendant's rollout does not fail the deploy.
    fn has_failed_version<V: StateView>(self, view: &V, key: &ConfigKey, number: u64) -> Result<bool, V::Error> {
        let entry = view.described_entry(self.namespace, key)?;
        let failure = entry.as_ref().and_then(|entry| entry.outcomes.failure_of(number));
        Ok(failure.is_some_and(|failure| !failure.rollout.is_below(self.namespace)))
    }

    fn nonce(self, fact: &str) -> String {
        format!("deploy-{fact}-{}", self.index)
    }
}

const STAGED: &str = "staged";
const APPLIED: &str = "applied";
const TRIAL: &str = "trial";
const UNDONE: &str = "undone";

/// Describes the direct write that created `version`. Only a deploy has more than one key.
pub fn written_together<V: StateView>(view: &V, version: &Version) -> Result<WithheldChange, V::Error> {
    match DeployRecord::of_version(view, version)? {
        Some(deploy) => deploy.to_change(view),
        None => Ok(WithheldChange::for_direct_write(version)),
    }
}

fn id_nonce(namespace: &NamespacePath, id: &str) -> String {
    format!("deploy-{}", Digest::of(format!("{namespace} {id}").as_bytes()).hex())
}

fn index_row(nonce: String, index: u64) -> Option<Change> {
    direct_write_id(index).map(|request_id| Change::PutNonce { nonce, request_id })
}

fn read_index<V: StateView>(view: &V, nonce: &str) -> Result<Option<u64>, V::Error> {
    Ok(view.nonce(nonce)?.as_ref().and_then(direct_write_index))
}
