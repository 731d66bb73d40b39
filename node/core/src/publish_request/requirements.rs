//! The review rules that a request must meet besides its number of approvals.

use serde::{Deserialize, Serialize};

use crate::ids::NamespacePath;
use crate::review_rules::ApproverRule;

/// Collected at submission and at each decision, from the request's lineage and the protected namespaces that it
/// changes. Like the number of approvals, requirements never drop while a request is open.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Requirements {
    /// Distinct rules. Collecting stops at one more than [`Self::MAX_RULES`], and such a request is refused.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub rules: Vec<RequiredRule>,
    /// The approvals that must be given in Confman if pull requests provide the others.
    pub min_native_approvals: u8,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RequiredRule {
    /// The namespace that sets the rule; the first one found if several do.
    pub namespace: NamespacePath,
    pub rule: ApproverRule,
}

impl Requirements {
    pub const MAX_RULES: usize = 64;

    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    pub(crate) fn contains(&self, rule: &ApproverRule) -> bool {
        self.rules.iter().any(|required| required.rule == *rule)
    }

    pub(crate) fn add(&mut self, namespace: &NamespacePath, rule: &ApproverRule) {
        if self.rules.len() <= Self::MAX_RULES && !self.contains(rule) {
            self.rules.push(RequiredRule {
                namespace: namespace.clone(),
                rule: rule.clone(),
            });
        }
    }
}
