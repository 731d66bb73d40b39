//! The leader's schema validation result, which it attaches to a proposal.
//!
//! Apply never evaluates schemas. A verdict records the revisions that the leader read, and apply rejects it as
//! outdated if they have changed.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::digest::Digest;
use crate::ids::{ConfigKey, NamespacePath};
use crate::schema::{KeyRules, Violation};
use crate::warning::Warning;

/// A *verdict*: the leader's validation of a change of one key, or a whole change set, against the schemas.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Verdict {
    /// The revision of each namespace whose schema applies. If the set or a revision differs at apply, the verdict is
    /// outdated.
    pub namespaces: BTreeMap<NamespacePath, u64>,
    /// The content revision of the key's namespace, if a schema depends on other keys too.
    #[serde(default)]
    pub content_revision: Option<u64>,
    /// The live version that the change was compared with, 0 for none. `None` if the new value is valid whatever it
    /// replaces, so that concurrent writers of one key do not invalidate each other's verdicts.
    pub live_version: Option<u64>,
    /// The schemas' rules for the changed key.
    #[serde(default)]
    pub rules: KeyRules,
    /// Violations that the change would introduce, at most [`crate::schema::MAX_VIOLATIONS`].
    #[serde(default)]
    pub violations: Vec<Violation>,
    /// The schemas' rules for each key of a change set that has any. Used instead of `rules`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub key_rules: BTreeMap<ConfigKey, KeyRules>,
    /// The warnings that refuse the change. Under `workflow.warnings: deny`, the leader always lists them. Without that
    /// setting, it lists those that break readers, if there are any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub warnings: Option<Vec<Warning>>,
    /// The validated effective views. Set from cluster version 3 on, unless the result depends only on the namespace's
    /// schemas and the new values.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub views: Option<Box<ValidatedViews>>,
}

/// The effective views that the leader validated, and its findings that apply cannot compute itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ValidatedViews {
    /// The fingerprint of the change's effect at validation time.
    pub fingerprint: Digest,
    /// What the leader read during validation, and so what the fingerprint covers.
    pub read: ReadSet,
    /// The affected descendants that can only be found by parsing values.
    #[serde(default, skip_serializing_if = "OverrideImpact::is_empty")]
    pub reach: OverrideImpact,
    /// True if a violation concerns an immutable or encrypted key. An undo that exactly restores the earlier state may
    /// ignore other violations, but not these. This is a separate flag because the list of violations may be truncated
    /// or may not show it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub forbids_undo: bool,
    /// The rollouts in which an urgent change or an ending would make a view invalid, beside or without the changes that
    /// are running there.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub conflicts: BTreeSet<NamespacePath>,
}

/// What the leader read besides the edited keys. Writes to anything else do not invalidate its verdict.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct ReadSet {
    /// The namespaces whose schemas relate keys to each other. The leader read every key of each changed view to which
    /// one of these schemas applies.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub cross_key_schemas: BTreeSet<NamespacePath>,
    /// True if the leader read every descendant's keys, to find other spellings of a final key.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub all_descendants: bool,
    /// True if the leader compared the settings inside objects and files with the patterns of the approver rules.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub approver_rules: bool,
    /// The namespaces whose rollout's views the leader validated.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub rollouts: BTreeSet<NamespacePath>,
}

/// What a change affects beyond the keys that it names, as found by parsing values.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct OverrideImpact {
    /// Descendants with a value that a final key starts or stops overriding, under any spelling.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub overridden: BTreeSet<NamespacePath>,
    /// Descendants whose Spring clients see the change, because Spring merges the object or file with the override.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub merged: BTreeSet<NamespacePath>,
    /// The patterns of approver rules that match a changed setting inside an object or file.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub patterns: BTreeSet<String>,
}

impl OverrideImpact {
    pub(crate) fn is_empty(&self) -> bool {
        self.overridden.is_empty() && self.merged.is_empty() && self.patterns.is_empty()
    }

    pub(crate) fn merge(&mut self, other: &Self) {
        self.overridden.extend(other.overridden.iter().cloned());
        self.merged.extend(other.merged.iter().cloned());
        self.patterns.extend(other.patterns.iter().cloned());
    }
}

impl Verdict {
    /// The schemas' rules for `key`, which must be one of the validated keys.
    pub fn rules_for(&self, key: &ConfigKey) -> &KeyRules {
        self.key_rules.get(key).unwrap_or(&self.rules)
    }
}
