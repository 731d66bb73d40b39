//! What the proposing leader found by the schemas, and which revisions it looked at. Apply compares the revisions.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::digest::Digest;
use crate::ids::{ConfigKey, NamespacePath};
use crate::schema::{KeyRules, Violation};
use crate::warning::Warning;

/// The judgement on the change of one key, or on the combined result of a change set.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Verdict {
    /// Revision of every namespace whose schema holds for the key. Another set, or another revision: judge again.
    pub namespaces: BTreeMap<NamespacePath, u64>,
    /// Content revision of the key's namespace, where a schema looks at more than the key alone.
    #[serde(default)]
    pub content_revision: Option<u64>,
    /// Live version of the key that the change was compared with, 0 where it had none. None if the new value is allowed whatever it
    /// replaces: writers of one key then do not outdate each other.
    pub live_version: Option<u64>,
    /// What the schemas say about the key.
    #[serde(default)]
    pub rules: KeyRules,
    /// Violations that the change would bring in, at most [`crate::schema::MAX_VIOLATIONS`].
    #[serde(default)]
    pub violations: Vec<Violation>,
    /// Of a change set, in place of `rules`: the keys that the schemas say something about.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub key_rules: BTreeMap<ConfigKey, KeyRules>,
    /// The warnings about the change. The leader looks for them only where `workflow.warnings` is `deny`; none elsewhere.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub warnings: Option<Vec<Warning>>,
    /// From cluster version 3 on, unless the result depends on nothing but the namespace's schemas and the new values.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub views: Option<Box<ValidatedViews>>,
}

/// Which effective views the leader validated, and what it found that apply cannot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ValidatedViews {
    /// The fingerprint of the change's effect at the time.
    pub fingerprint: Digest,
    /// What that covers.
    pub read: ReadSet,
    /// The descendants that the change reaches in ways that only parsed values show.
    #[serde(default, skip_serializing_if = "OverrideImpact::is_empty")]
    pub reach: OverrideImpact,
    /// True if a violation is about an immutable or encrypted key, for which undo has no exception. The list of violations may
    /// be cut short, or not say so.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub forbids_undo: bool,
}

/// What the leader read besides the edited keys. Writes to anything else do not outdate its verdict.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct ReadSet {
    /// The namespaces whose schemas relate keys to each other, so that it read the whole of each changed view under them.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub cross_key_schemas: BTreeSet<NamespacePath>,
    /// It read every descendant's keys, to find other spellings of a final key.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub all_descendants: bool,
}

/// Descendants that a change reaches although they have values of their own.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct OverrideImpact {
    /// Those with a value that a final key starts or stops to override, under any spelling.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub overridden: BTreeSet<NamespacePath>,
    /// Those whose Spring clients get a changed member of an object or a file, which Spring merges with the override.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub merged: BTreeSet<NamespacePath>,
}

impl OverrideImpact {
    pub(crate) fn is_empty(&self) -> bool {
        self.overridden.is_empty() && self.merged.is_empty()
    }

    pub(crate) fn add(&mut self, other: &Self) {
        self.overridden.extend(other.overridden.iter().cloned());
        self.merged.extend(other.merged.iter().cloned());
    }
}

impl Verdict {
    /// What the schemas say about `key`, which is one of those validated.
    pub fn rules_for(&self, key: &ConfigKey) -> &KeyRules {
        self.key_rules.get(key).unwrap_or(&self.rules)
    }
}
