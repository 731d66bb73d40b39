//! What the proposing leader found by the schemas, and which revisions it looked at. Apply compares the revisions.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::digest::Digest;
use crate::effect::ReadSet;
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
    /// [`crate::effect::Effect::fingerprint`] at the time.
    pub fingerprint: Digest,
    /// What that covers.
    pub read: ReadSet,
    /// The descendants with a value that a final key starts or stops to override under another spelling.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub overridden: BTreeSet<NamespacePath>,
    /// True if a violation is about an immutable key. The list may be cut short, or not say so.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub changes_immutable: bool,
}

impl Verdict {
    /// What the schemas say about `key`, which is one of those validated.
    pub fn rules_of(&self, key: &ConfigKey) -> &KeyRules {
        self.key_rules.get(key).unwrap_or(&self.rules)
    }
}
