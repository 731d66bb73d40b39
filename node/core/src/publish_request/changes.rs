//! A request as a list of key changes. A single key is a list of one; two or more are a change set.
//!
//! The first change is stored in the top-level fields of a single-key request, so the encoding and digests of such
//! requests stay compatible. Read changes through this module, not through those fields.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{KeyChangeContent, Operation, PublishRequest, PublishingOptions, RequestSpec, content_digest};
use crate::digest::Digest;
use crate::ids::{ClusterId, ConfigKey, NamespacePath};
use crate::value::ConfigValue;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct KeyChange {
    pub key: ConfigKey,
    pub operation: Operation,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<ConfigValue>,
    /// The live version that the change was made against, 0 for no such key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expected_version: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to_version: Option<u64>,
    /// Digest of the draft that a `Put` publishes instead of `value`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub draft: Option<Digest>,
}

impl KeyChange {
    /// Builds a change that restores `version`, or deletes the key if that is 0. The change expects `live` to be the
    /// live version.
    pub fn for_restore(key: ConfigKey, version: u64, live: u64) -> Self {
        let to_version = (version > 0).then_some(version);
        Self {
            key,
            operation: to_version.map_or(Operation::Delete, |_| Operation::Rollback),
            value: None,
            expected_version: Some(live),
            to_version,
            draft: None,
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub struct KeyChangeRef<'a> {
    pub key: &'a ConfigKey,
    pub operation: Operation,
    pub value: Option<&'a ConfigValue>,
    /// The live version that the change was made against.
    pub expected_version: Option<u64>,
    pub to_version: Option<u64>,
    /// Digest of the draft that a `Put` publishes.
    pub draft: Option<Digest>,
}

/// The state of one key of a change set, recorded at submission.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct KeyState {
    /// The value of the draft or earlier version at submission, if the change itself has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub value: Option<ConfigValue>,
    /// The key's last version at submission, counting a deletion; 0 before the first.
    pub base_version: u64,
    /// Whether diffs hide the value.
    pub is_sensitive: bool,
    /// True if the key already had the requested value. It gets no new version, but changing it still makes the request
    /// stale.
    pub is_unchanged: bool,
    /// The version that the request published or found live.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub published_version: Option<u64>,
}

/// One key of a submitted request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RequestedChange<'a> {
    pub key: &'a ConfigKey,
    pub operation: Operation,
    pub to_version: Option<u64>,
    /// The live version that the requester expected.
    pub expected_version: Option<u64>,
    /// The value to publish; `None` for a deletion.
    pub value: Option<&'a ConfigValue>,
    /// See [`KeyState::base_version`].
    pub base_version: u64,
    /// See [`KeyState::is_sensitive`].
    pub is_sensitive: bool,
    /// See [`KeyState::is_unchanged`]; only in change sets.
    pub is_unchanged: bool,
    /// See [`KeyState::published_version`].
    pub published_version: Option<u64>,
}

impl<'a> RequestedChange<'a> {
    pub fn is_masked(&self) -> bool {
        self.is_sensitive || self.value.is_some_and(|value| value.protection().is_some())
    }

    fn to_content(self, cluster_id: &'a ClusterId, namespace: &'a NamespacePath) -> KeyChangeContent<'a> {
        KeyChangeContent {
            cluster_id,
            namespace,
            key: self.key,
            operation: self.operation,
            value_digest: self.value.map(ConfigValue::digest),
            base_version: self.base_version,
            to_version: self.to_version,
        }
    }
}

/// The digest that an approval of a change set binds to, computed from the ordered content digests of its changed keys.
pub fn change_set_digest(contents: &[Digest]) -> Digest {
    #[derive(Serialize)]
    struct ChangeSet<'a> {
        changes: &'a [Digest],
    }
    Digest::of_canonical(&ChangeSet { changes: contents })
}

impl RequestSpec {
    pub const MAX_KEYS: usize = 2_000;
    /// Maximum total size of a change set's values, including those from drafts and earlier versions.
    pub const MAX_CHANGE_SET_BYTES: usize = 4 * 1024 * 1024;
    /// Maximum total size of the values in one `PublishRequest` object.
    pub const MAX_OBJECT_BYTES: usize = 1024 * 1024;

    /// Builds a spec from a list of changes, or returns `None` if the list is empty.
    pub fn from_changes(namespace_ref: String, changes: impl IntoIterator<Item = KeyChange>) -> Option<Self> {
        let mut changes = changes.into_iter();
        let first = changes.next()?;
        Some(Self {
            namespace_ref,
            key: first.key,
            operation: first.operation,
            value: first.value,
            expected_version: first.expected_version,
            reason: None,
            on_behalf_of: BTreeSet::new(),
            to_version: first.to_version,
            draft: first.draft,
            more: changes.collect(),
            options: PublishingOptions::default(),
            expected_revision: None,
            amends: None,
            reverts: None,
        })
    }

    /// Returns whether this is a change set, meaning that it has more than one key.
    pub fn is_change_set(&self) -> bool {
        !self.more.is_empty()
    }

    /// The change of each key, in the order that the requester gave.
    pub fn changes(&self) -> impl Iterator<Item = KeyChange> {
        let first = KeyChange {
            key: self.key.clone(),
            operation: self.operation,
            value: self.value.clone(),
            expected_version: self.expected_version,
            to_version: self.to_version,
            draft: self.draft,
        };
        std::iter::once(first).chain(self.more.iter().cloned())
    }

    /// Like [`Self::changes`], without copying the values.
    pub fn change_refs(&self) -> impl Iterator<Item = KeyChangeRef<'_>> {
        let first = KeyChangeRef {
            key: &self.key,
            operation: self.operation,
            value: self.value.as_ref(),
            expected_version: self.expected_version,
            to_version: self.to_version,
            draft: self.draft,
        };
        std::iter::once(first).chain(self.more.iter().map(|change| KeyChangeRef {
            key: &change.key,
            operation: change.operation,
            value: change.value.as_ref(),
            expected_version: change.expected_version,
            to_version: change.to_version,
            draft: change.draft,
        }))
    }

    pub fn keys(&self) -> impl Iterator<Item = &ConfigKey> {
        std::iter::once(&self.key).chain(self.more.iter().map(|change| &change.key))
    }

    pub fn duplicate_keys(&self) -> BTreeSet<&ConfigKey> {
        let mut seen = BTreeSet::new();
        let keys = self.keys().filter(|_| !self.more.is_empty());
        keys.filter(|key| !seen.insert(*key)).collect()
    }

    /// Mutable access to the values written inline in the spec, so that the leader can encrypt them.
    pub fn values_mut(&mut self) -> impl Iterator<Item = (&ConfigKey, &mut ConfigValue)> {
        let more = self.more.iter_mut().map(|change| (&change.key, &mut change.value));
        let all = std::iter::once((&self.key, &mut self.value)).chain(more);
        all.filter_map(|(key, value)| Some((key, value.as_mut()?)))
    }
}

impl PublishRequest {
    /// Returns whether this is a change set, meaning that it has more than one key.
    pub fn is_change_set(&self) -> bool {
        !self.key_states.is_empty()
    }

    /// The change of each key, in the order that the requester gave. Empty for a governance request.
    pub fn changes(&self) -> impl Iterator<Item = RequestedChange<'_>> {
        let requested = self.spec().into_iter().flat_map(RequestSpec::change_refs);
        requested.enumerate().map(|(index, requested)| {
            let state = self.key_states.get(index);
            RequestedChange {
                key: requested.key,
                operation: requested.operation,
                to_version: requested.to_version,
                expected_version: requested.expected_version,
                value: state
                    .map_or(&self.value, |state| &state.value)
                    .as_ref()
                    .or(requested.value),
                base_version: state.map_or(self.base_version, |state| state.base_version),
                is_sensitive: state.map_or(self.is_sensitive, |state| state.is_sensitive),
                is_unchanged: state.is_some_and(|state| state.is_unchanged),
                published_version: state.map_or(self.published_version, |state| state.published_version),
            }
        })
    }

    /// The changes that create a new version when the request is published.
    pub fn effective_changes(&self) -> impl Iterator<Item = RequestedChange<'_>> {
        self.changes().filter(|change| !change.is_unchanged)
    }

    /// The keys of [`Self::effective_changes`], each with its new value or `None` for a deletion.
    pub(crate) fn effective_values(&self) -> Vec<(&ConfigKey, Option<&ConfigValue>)> {
        self.effective_changes()
            .map(|change| (change.key, change.value))
            .collect()
    }

    /// The changes that undo this published request, provided that none of its keys has changed since.
    pub fn inverse_changes(&self) -> impl Iterator<Item = KeyChange> {
        self.effective_changes().filter_map(|change| {
            let published = change
                .published_version
                .filter(|version| *version > change.base_version)?;
            let live = if change.value.is_some() { published } else { 0 };
            Some(KeyChange::for_restore(change.key.clone(), change.base_version, live))
        })
    }

    /// Stores the state of each key, in order. A single key uses the request's own fields instead of `key_states`.
    pub(crate) fn set_key_states(&mut self, mut states: Vec<KeyState>) {
        self.is_sensitive = states.iter().any(|state| state.is_sensitive);
        if states.len() > 1 {
            self.key_states = states;
        } else if let Some(only) = states.pop() {
            self.value = only.value;
            self.base_version = only.base_version;
            self.published_version = only.published_version;
        }
    }

    /// Bases the key at `index` on a later `version` than at submission.
    pub(crate) fn set_base_version(&mut self, index: usize, version: u64) {
        match self.key_states.get_mut(index) {
            Some(state) => state.base_version = version,
            None => self.base_version = version,
        }
    }

    /// Records that the key at `index` was published as `version`.
    pub(crate) fn set_published_version(&mut self, index: usize, version: u64, is_sensitive: bool) {
        self.is_sensitive |= is_sensitive;
        match self.key_states.get_mut(index) {
            Some(state) => (state.published_version, state.is_sensitive) = (Some(version), is_sensitive),
            None => self.published_version = Some(version),
        }
    }

    /// The digest that approvals bind to, which covers the changes and the options.
    pub(crate) fn digest_of_changes(&self, cluster_id: &ClusterId) -> Digest {
        let contents = self
            .effective_changes()
            .map(|change| change.to_content(cluster_id, &self.namespace));
        let contents: Vec<Digest> = contents.map(|content| content_digest(&content)).collect();
        self.options.bind_to_digest(match contents.as_slice() {
            [only] if !self.is_change_set() => *only,
            all => change_set_digest(all),
        })
    }
}
