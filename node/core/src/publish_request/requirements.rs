//! The review rules that a request must meet besides its number of approvals.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::ids::NamespacePath;
use crate::principal::{Actor, Principal};
use crate::review_rules::ApproverRule;

/// Collected at submission and at each decision, from the request's lineage and the protected namespaces that it
/// changes. Before cluster version 4, a rule stays even if it is removed from the namespace.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Requirements {
    /// Distinct rules. Collecting stops at one more than [`Self::MAX_RULES`], and such a request is refused.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub rules: Vec<RequiredRule>,
    /// The approvals that must be given in Confman if pull requests provide the others.
    pub min_native_approvals: u8,
    /// True if the rules were matched against every spelling of the keys.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub any_spelling: bool,
    /// If the requester needed no review: the other authors, each with the groups that they are known to be in. They
    /// must need none either.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub co_authors: BTreeMap<Principal, BTreeSet<Principal>>,
    /// Set if the request was submitted as an instant rollback: the approvals that the restored version had.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub restored_approvals: Option<usize>,
    /// If the request turns review on: the root admins afterwards. They may read and review it without a role.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub new_root_admins: BTreeSet<Principal>,
    /// If the request is a recovery of root admins that replaces the owner: the next owner.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub successor: Option<Principal>,
    /// True if a governance change lets deploys change more keys. Set at submission, from cluster version 8 on.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub accepts_more_deploys: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RequiredRule {
    /// The namespace that sets the rule; the first one found if several do.
    pub namespace: NamespacePath,
    pub rule: ApproverRule,
    /// For the rule of a descendant: the subjects who may review there, and could be among the rule's. They can meet the
    /// rule without a role in the request's namespace.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub reviewers: BTreeSet<Principal>,
    /// For a descendant's rule for machines: whether the request is urgent, and would pass a freeze of that descendant.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_passed_below: bool,
}

impl RequiredRule {
    pub(crate) fn new(namespace: &NamespacePath, rule: &ApproverRule, reviewers: BTreeSet<&Principal>) -> Self {
        let is_group = |subject: &Principal| rule.treats_as_group(subject);
        let subjects = &rule.subjects;
        let may_be_named = |it: &&Principal| is_group(it) || subjects.contains(it) || subjects.iter().any(is_group);
        Self {
            namespace: namespace.clone(),
            rule: rule.clone(),
            reviewers: reviewers.into_iter().filter(may_be_named).cloned().collect(),
            is_passed_below: false,
        }
    }

    /// Returns whether the person `actor` can meet this rule through a role in the descendant that sets it.
    pub(crate) fn is_met_from_below_by(&self, actor: &Actor) -> bool {
        !self.rule.machines && actor.is_among(&self.rule.subjects) && actor.is_among(&self.reviewers)
    }
}

impl Requirements {
    pub const MAX_RULES: usize = 64;

    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    pub(crate) fn contains(&self, rule: &ApproverRule) -> bool {
        self.rules.iter().any(|required| required.rule == *rule)
    }

    /// Adds `required` unless there are too many rules, or the same people can meet an equal one.
    pub(crate) fn add(&mut self, required: RequiredRule) {
        // The rule's namespace decides which admins can let an urgent request go ahead without the machine's approval.
        // So an equal rule in another namespace is not a duplicate.
        let depends_on_namespace = required.rule.machines && required.reviewers.is_empty();
        let is_same = |other: &RequiredRule| {
            other.rule == required.rule
                && other.reviewers == required.reviewers
                && other.is_passed_below == required.is_passed_below
                && (!depends_on_namespace || other.namespace == required.namespace)
        };
        if self.rules.len() <= Self::MAX_RULES && !self.rules.iter().any(is_same) {
            self.rules.push(required);
        }
    }
}
