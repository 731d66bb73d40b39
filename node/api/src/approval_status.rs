//! The parts of requests' and namespaces' views that show pull requests and approver rules.

use std::collections::BTreeSet;

use confman_core::ids::{NamespacePath, Timestamp};
use confman_core::principal::Principal;
use confman_core::publish_request::{CoveringPullRequest, PullRequestCheck};
use confman_core::review_rules::ApproverRule;
use confman_core::reviewers::{Approvals, AwaitedAdmins, OwnApproval, UnmetRule};
use confman_core::setting_name::show_keys;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The most subjects that a message lists.
const MAX_NAMES: usize = 8;
const NOBODY_LEFT: &str = ", but too few people are left to approve, since no author of any revision can: an admin \
                           must grant someone the role, or someone else must submit the change anew";

/// What the nodes found out about the pull requests behind a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct PullRequestsView {
    /// The result of the last check.
    pub state: PullRequestState,
    /// For `NotCovered` and `ForgeUnavailable`: the reason.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
    /// For `Verified`: the pull requests, oldest first. Each needs enough approvals by itself.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub items: Vec<PullRequestView>,
}

/// `Checking`: the forge has not answered yet. `Verified`: merged pull requests made exactly this change, although they
/// may have too few approvals. `NotCovered`: the request needs ordinary review. `ForgeUnavailable`: the nodes keep
/// trying, and ordinary review works meanwhile.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub enum PullRequestState {
    /// The forge has not answered yet.
    Checking,
    /// Merged pull requests made exactly this change.
    Verified,
    /// The request needs ordinary review.
    NotCovered,
    /// The forge gave no complete answer.
    ForgeUnavailable,
    /// A value from a newer node. Only clients produce it.
    Unknown,
}

/// A merged pull request that made a part of the request's change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct PullRequestView {
    /// The repository, as `OWNER/NAME`.
    pub repository: String,
    /// The pull request's number.
    pub number: u32,
    /// The https URL of the pull request's page.
    pub url: String,
    /// The pull request's last commit.
    pub commit: String,
    /// Time of the merge.
    #[schema(value_type = String, format = DateTime)]
    pub merged_at: Timestamp,
    /// The people whose approvals counted at verification.
    #[schema(value_type = Vec<String>)]
    pub approvers: Vec<Principal>,
    /// Why a review does not count, or why the author is not established.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
}

impl PullRequestsView {
    /// The view of a request that the leader has not checked yet.
    pub const CHECKING: Self = Self {
        state: PullRequestState::Checking,
        message: None,
        items: Vec::new(),
    };

    pub(crate) fn from_check(check: PullRequestCheck) -> Self {
        let (state, message, items) = match check {
            PullRequestCheck::Verified(evidence) => (PullRequestState::Verified, None, evidence.pull_requests),
            PullRequestCheck::NotCovered(reason) => (PullRequestState::NotCovered, Some(reason), Vec::new()),
            PullRequestCheck::Attributed(known) if known.is_forge_unavailable => {
                (PullRequestState::ForgeUnavailable, Some(known.message), Vec::new())
            }
            PullRequestCheck::Attributed(known) => (PullRequestState::NotCovered, Some(known.message), Vec::new()),
            PullRequestCheck::ForgeUnavailable(reason) => {
                (PullRequestState::ForgeUnavailable, Some(reason), Vec::new())
            }
        };
        Self {
            state,
            message: message.map(show_keys),
            items: items.into_iter().map(PullRequestView::from_evidence).collect(),
        }
    }
}

impl PullRequestView {
    fn from_evidence(CoveringPullRequest { record, notes, .. }: CoveringPullRequest) -> Self {
        Self {
            repository: record.repository,
            number: record.number,
            url: record.url,
            commit: record.commit,
            merged_at: record.merged_at,
            approvers: record
                .approvals
                .into_iter()
                .map(|approval| approval.principal)
                .collect(),
            notes,
        }
    }
}

/// How far an open request is from having enough approvals.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ApprovalCountView {
    /// Number of approvals that count. With several pull requests, those of the one that lacks the most.
    pub counted: usize,
    /// Number of approvals needed.
    pub needed: u8,
    /// Number of unmet approver rules. An unmet `minNativeApprovals` counts as one, and so does a missing admin once
    /// there are enough approvals.
    pub unmet_rules: usize,
}

impl ApprovalCountView {
    /// Summarizes `approvals`.
    pub fn from_approvals(approvals: &Approvals) -> Self {
        let lacks_admin = !approvals.has_all_sides && approvals.approvers.len() >= usize::from(approvals.required);
        Self {
            counted: approvals.approvers.len(),
            needed: approvals.required,
            unmet_rules: approvals.unmet_rules.len()
                + usize::from(approvals.missing_native > 0)
                + usize::from(lacks_admin),
        }
    }
}

/// What the caller's approval of an open request would do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct OwnApprovalView {
    /// True if the caller has approved in Confman, and that was not dismissed. The approval may have stopped counting.
    pub given: bool,
    /// True if approving now would bring the request closer to publication. That may also hold after an earlier
    /// approval, such as when a rule was added since.
    pub would_count: bool,
    /// The fewest further people and machines who would still have to approve afterwards.
    pub missing_after: usize,
}

impl From<OwnApproval> for OwnApprovalView {
    fn from(own: OwnApproval) -> Self {
        Self {
            given: own.is_given,
            would_count: own.would_count,
            missing_after: own.missing_after,
        }
    }
}

/// An approver rule that applies in a namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct EffectiveRuleView {
    /// The namespace that sets the rule.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// The rule's key patterns.
    pub keys: Vec<String>,
    /// The subjects whose approvals count towards the rule.
    #[schema(value_type = Vec<String>)]
    pub subjects: BTreeSet<Principal>,
    /// The number of approvals that the rule requires.
    pub count: u8,
    /// True if machines meet the rule instead of people.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub machines: bool,
}

impl EffectiveRuleView {
    pub(crate) fn new(namespace: &NamespacePath, rule: &ApproverRule) -> Self {
        Self {
            namespace: namespace.clone(),
            keys: rule.keys.clone(),
            subjects: rule.subjects.clone(),
            count: rule.count,
            machines: rule.machines,
        }
    }
}

/// A requirement that the request's approvals do not meet yet: an approver rule, an admin's approval, or a number of
/// approvals that too few people can give.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct UnmetRuleView {
    /// The namespace that sets the rule. Absent for a descendant that the caller may not read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub namespace: Option<NamespacePath>,
    /// The rule's key patterns. Empty unless it is an approver rule.
    pub keys: Vec<String>,
    /// The subjects whose approvals count towards the rule.
    #[schema(value_type = Vec<String>)]
    pub subjects: BTreeSet<Principal>,
    /// The number of approvals that the rule requires.
    pub count: u8,
    /// True if machines meet the rule instead of people.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub machines: bool,
    /// The approvers who count towards the rule so far.
    #[schema(value_type = Vec<String>)]
    pub approvers: Vec<Principal>,
    /// What is missing, such as `1 approval from group:dba for db.*`.
    pub message: String,
    /// True if too few of the subjects may approve: they lack the role, or contributed to the request.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unmeetable: bool,
}

impl UnmetRuleView {
    /// Builds the view of `unmet`, naming its namespace only if `may_name` allows that.
    pub fn new(unmet: UnmetRule, may_name: impl Fn(&NamespacePath) -> bool) -> Self {
        let mut rule = unmet.required.rule;
        let count = rule.count;
        rule.count = count.saturating_sub(u8::try_from(unmet.approvers.len()).unwrap_or(u8::MAX));
        Self {
            namespace: Some(unmet.required.namespace).filter(may_name),
            message: show_keys(rule.to_string()),
            keys: rule.keys,
            subjects: rule.subjects,
            count,
            machines: rule.machines,
            approvers: unmet.approvers,
            unmeetable: false,
        }
    }

    /// Builds the view of the `admins` whose approval is missing.
    pub fn from_admins(admins: AwaitedAdmins, can_be_met: bool) -> Self {
        let missing = usize::from(admins.count).saturating_sub(admins.approvers.len());
        let others = admins.subjects.iter().filter(|it| !admins.approvers.contains(it));
        let names: Vec<String> = others.take(MAX_NAMES).map(ToString::to_string).collect();
        let ending = if can_be_met {
            format!(", such as {}", names.join(" or "))
        } else {
            NOBODY_LEFT.to_owned()
        };
        Self {
            message: format!(
                "{} from an admin of {}{ending}",
                describe_count(missing),
                admins.namespace
            ),
            namespace: Some(admins.namespace),
            keys: Vec::new(),
            subjects: admins.subjects,
            count: admins.count,
            machines: false,
            approvers: admins.approvers,
            unmeetable: !can_be_met,
        }
    }

    /// Builds the view of `approvals` that the `eligible` subjects are too few to complete.
    pub fn too_few_people(namespace: NamespacePath, approvals: &Approvals, eligible: BTreeSet<Principal>) -> Self {
        let missing = usize::from(approvals.required).saturating_sub(approvals.approvers.len());
        Self {
            namespace: Some(namespace),
            keys: Vec::new(),
            subjects: eligible,
            count: approvals.required,
            machines: false,
            approvers: approvals.approvers.clone(),
            message: format!("{}{NOBODY_LEFT}", describe_count(missing)),
            unmeetable: true,
        }
    }

    /// Marks the rule as one that nobody can meet, and says what to do about it.
    #[must_use]
    pub fn unmeetable(mut self) -> Self {
        self.unmeetable = true;
        self.message += if self.machines {
            ", which no machine can give: it needs the role viewer, and neither it nor the issuer of its key may have \
             contributed; an admin must grant the role or change the rule"
        } else {
            ", which nobody can give: an admin must grant them the role publisher or change the rule, or \
             someone else must submit the change"
        };
        self
    }
}

fn describe_count(approvals: usize) -> String {
    format!("{approvals} approval{}", if approvals == 1 { "" } else { "s" })
}
