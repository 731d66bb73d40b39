//! One entry of a rollout's ledger.

use std::collections::{BTreeMap, BTreeSet};

use super::{BaseVersions, ChangeState, TemporaryKind, WithheldChange, direct_write_index};
use crate::entry::Version;
use crate::ids::{ConfigKey, NamespacePath, RequestId};
use crate::publish_request::PublishRequest;
use crate::request_names::{ById, RequestNames};
use crate::stored_text::{self, StoredText};

impl WithheldChange {
    /// A queued, permanent change that was published at log `index`, and has no keys yet.
    pub fn new(namespace: NamespacePath, index: u64) -> Self {
        Self {
            index,
            first_index: index,
            namespace,
            request_id: None,
            versions: BaseVersions::default(),
            finals: BTreeMap::new(),
            is_undo: false,
            is_urgent: false,
            state: ChangeState::Queued,
            temporary: None,
            bases: BaseVersions::default(),
            needs: BTreeSet::new(),
            corrects: BTreeSet::new(),
            deployed_to: None,
            hidden_by: BTreeSet::new(),
            is_remainder: false,
            failed_at: None,
            kept_by: None,
        }
    }

    /// Describes a published request, to leave it out of a view. Its `versions` may name deletions.
    pub fn for_request(request: &PublishRequest) -> Option<Self> {
        let changes = request.effective_changes();
        Some(Self {
            request_id: Some(request.id.clone()),
            versions: changes
                .map(|change| (change.key.clone(), change.base_version))
                .collect(),
            is_urgent: request.is_urgent(),
            temporary: match request.activates() {
                Some(_) => Some(TemporaryKind::Activation),
                None => request.options.expires_after.map(|_| TemporaryKind::Expiring),
            },
            ..Self::new(request.namespace.clone(), request.published_index()?)
        })
    }

    /// Like [`Self::for_request`], for the direct write of `version`.
    pub fn for_direct_write(version: &Version) -> Self {
        let mut change = Self::new(version.namespace.clone(), version.position.index);
        change
            .versions
            .insert(version.key.clone(), version.number.saturating_sub(1));
        change
    }

    /// What people pass to a command to name this change.
    pub fn id(&self) -> String {
        self.id_in(&ById)
    }

    /// Like [`Self::id`], with what `names` calls the request.
    pub fn id_in(&self, names: &dyn RequestNames) -> String {
        let request_id = self.request_id.as_ref();
        request_id.map_or_else(|| format!("write-{}", self.index), |id| names.name(id))
    }

    pub(crate) fn has_id(&self, id: &RequestId) -> bool {
        let is_own = |index| (self.first_index..=self.index).contains(&index);
        self.request_id.as_ref() == Some(id) || direct_write_index(id).is_some_and(is_own)
    }

    /// How messages and audit events name this change.
    pub(crate) fn name(&self) -> StoredText {
        self.name_in(&ById)
    }

    pub(crate) fn name_in(&self, names: &dyn RequestNames) -> StoredText {
        match &self.request_id {
            Some(id) => stored_text::change_of_request(&names.name(id)),
            None => stored_text::change_at_revision(self.index),
        }
    }

    pub(crate) const fn is_merged(&self) -> bool {
        self.first_index < self.index
    }

    pub const fn is_temporary(&self) -> bool {
        self.temporary.is_some()
    }

    pub fn is_activation(&self) -> bool {
        self.temporary == Some(TemporaryKind::Activation)
    }

    pub const fn has_failed(&self) -> bool {
        matches!(self.state, ChangeState::Failed(_))
    }

    pub(crate) fn is_queued(&self) -> bool {
        self.state == ChangeState::Queued
    }

    /// Whether this change and `other` both have a value or the `final` flag of some key.
    pub(crate) fn shares_key_with(&self, other: &Self) -> bool {
        let shares_value = || self.versions.keys().any(|key| other.versions.contains_key(key));
        let shares_flag = || self.finals.keys().any(|key| other.finals.contains_key(key));
        self.namespace == other.namespace && (shares_value() || shares_flag())
    }

    /// Whether it lists or carries a value of `earlier`.
    pub(crate) fn needs_change(&self, earlier: &Self) -> bool {
        self.needs
            .iter()
            .any(|(_, index)| earlier.overlaps(&self.namespace, *index, *index))
    }

    /// Whether it lists a value of the change at log `index`, and does not write that key itself.
    pub(crate) fn lists_value_of(&self, index: u64) -> bool {
        self.needs
            .iter()
            .any(|(key, needed)| *needed == index && !self.bases.contains_key(key))
    }

    /// Whether it permanently replaces a value of `earlier` with one that lacks some of that change.
    pub(crate) fn is_fix_of(&self, earlier: &Self) -> bool {
        let is_later = self.index > earlier.index && !self.is_temporary() && self.shares_key_with(earlier);
        is_later && (self.corrects.contains(&earlier.index) || !self.needs_change(earlier))
    }

    /// Lets it start without the changes that it corrects, as far as it has their lines in its own values.
    pub(crate) fn stop_waiting_for_corrected(&mut self) {
        self.needs
            .retain(|(key, index)| !(self.corrects.contains(index) && self.bases.contains_key(key)));
    }

    pub fn is_running(&self) -> bool {
        self.state == ChangeState::Running
    }

    pub fn is_paused(&self) -> bool {
        self.state == ChangeState::Paused
    }

    /// Whether this entry has a publish in common with the log indexes `first..=last` of `namespace`.
    pub fn overlaps(&self, namespace: &NamespacePath, first: u64, last: u64) -> bool {
        self.first_index <= last && first <= self.index && self.namespace == *namespace
    }

    pub fn keys(&self) -> impl Iterator<Item = &ConfigKey> {
        self.versions.keys().chain(self.finals.keys())
    }
}
