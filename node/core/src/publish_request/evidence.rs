//! What a request records about the pull requests behind it.
//!
//! A namespace with `workflow.pullRequests` lets approvals on a forge count as the review. The leader looks for the
//! merged pull requests that made a request's change. If it finds them, the request gets `Evidence`. If not, the
//! request needs ordinary review, and a `Fallback` may still name those who wrote the change, whose approvals then do
//! not count.
//!
//! A login is an account on the forge, `user:FORGE/NUMERIC_ID`. It stands for a person through an alias in the identity
//! settings, or through membership of a mapped team. Without an alias, `principal` equals `login`.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::digest::Digest;
use crate::identity::Identity;
use crate::ids::{ConfigKey, Timestamp};
use crate::principal::Principal;

/// The result of the leader's last attempt to find the pull requests behind a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum PullRequestCheck {
    /// Merged pull requests made exactly this change. They may still have too few approvals.
    Verified(Evidence),
    /// Why the request needs ordinary review.
    NotCovered(String),
    /// Why the forge gave no complete answer. The leader keeps trying.
    ForgeUnavailable(String),
    /// Like `NotCovered` or `ForgeUnavailable`, but something is known about who wrote the change.
    Attributed(Fallback),
}

/// Who wrote a change that needs ordinary review.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Fallback {
    /// Why the request needs ordinary review, and who can give it.
    pub message: String,
    pub is_forge_unavailable: bool,
    pub(crate) forge: String,
    /// Everyone whom any check has found: their forge logins, and the people that those map to.
    pub(crate) contributors: BTreeSet<Principal>,
    /// The logins of all writers, if every one maps to a person. Otherwise empty.
    pub(crate) writers: BTreeSet<Principal>,
    /// The digest of the settings under which `writers` were found.
    pub(crate) source: Digest,
}

/// A request's *evidence*: the merged pull requests that the leader has verified for it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Evidence {
    /// The [`crate::review_rules::PullRequestSource::digest`] of the settings at verification.
    pub source: Digest,
    /// Oldest first, and never empty. Each needs enough approvals by itself.
    pub pull_requests: Vec<CoveringPullRequest>,
    /// When the membership of teams was last recorded. `None` if the forge maps no teams.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub teams_read_at: Option<Timestamp>,
}

/// A verified pull request, and the part of the request that it accounts for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct CoveringPullRequest {
    pub record: PullRequestRecord,
    /// The keys whose approver rules it must meet.
    pub keys: BTreeSet<ConfigKey>,
    /// Why a review does not count, or why the author is not established; one sentence each.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// The logins of those who pushed its change. Empty before cluster version 4.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub writers: BTreeSet<Principal>,
    /// The logins of its writers and approvers who are in mapped teams, and the groups that they have from those.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub members: BTreeMap<Principal, BTreeSet<Principal>>,
}

/// A merged pull request with its authors and approvers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = AuditPullRequest))]
pub struct PullRequestRecord {
    /// Name of the forge in the cluster's identity settings.
    pub forge: String,
    /// The repository, as `OWNER/NAME`.
    pub repository: String,
    /// The repository's numeric ID.
    pub repository_id: u64,
    /// The pull request's number.
    pub number: u32,
    /// The https URL of the pull request's page.
    // Built from the cluster's settings, never taken from the forge.
    pub url: String,
    /// The pull request's last commit.
    pub commit: String,
    /// The commit that the merge put on the branch.
    pub merge_commit: String,
    /// Time of the merge.
    #[cfg_attr(feature = "openapi", schema(value_type = String, format = DateTime))]
    pub merged_at: Timestamp,
    /// Those who wrote its change: their forge logins, and the people that those map to.
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<String>))]
    pub contributors: BTreeSet<Principal>,
    /// True if everyone who pushed its change is a person. A machine's request then needs no extra approval.
    pub has_human_author: bool,
    /// The approvals that counted at verification. May be empty.
    pub approvals: Vec<ForgeApproval>,
}

/// An approval of a pull request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = AuditForgeApproval))]
pub struct ForgeApproval {
    /// The person that `login` mapped to.
    // For the member of a team who has no alias, `login` itself.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub principal: Principal,
    /// The account on the forge, as `user:FORGE/NUMERIC_ID`.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub login: Principal,
    /// The person's groups, from the forge's settings and teams.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Vec<String>>))]
    pub groups: BTreeSet<Principal>,
}

impl PullRequestCheck {
    pub const MAX_MESSAGE_BYTES: usize = 1024;

    pub const fn evidence(&self) -> Option<&Evidence> {
        match self {
            Self::Verified(evidence) => Some(evidence),
            Self::NotCovered(_) | Self::ForgeUnavailable(_) | Self::Attributed(_) => None,
        }
    }

    pub(crate) const fn fallback(&self) -> Option<&Fallback> {
        match self {
            Self::Attributed(fallback) => Some(fallback),
            Self::Verified(_) | Self::NotCovered(_) | Self::ForgeUnavailable(_) => None,
        }
    }
}

impl Evidence {
    /// Whether it was verified under the rules of cluster version 4.
    pub(crate) fn is_by_content(&self) -> bool {
        self.pull_requests.iter().any(|pull| !pull.writers.is_empty())
    }
}

impl Fallback {
    pub(crate) fn mapped_contributors<'a>(&'a self, identity: &'a Identity) -> impl Iterator<Item = &'a Principal> {
        mapped(&self.contributors, &self.forge, identity)
    }
}

/// The `names` that are known outside `forge` under the current aliases. An unmapped account is left out: it can approve
/// nothing in Confman, and as a name from another realm it would make every approver indistinguishable from it.
fn mapped<'a>(
    names: &'a BTreeSet<Principal>,
    forge: &'a str,
    identity: &'a Identity,
) -> impl Iterator<Item = &'a Principal> {
    names
        .iter()
        .filter(move |name| name.realm != forge || identity.aliases.contains_key(*name))
}

impl PullRequestRecord {
    pub(crate) fn mapped_contributors<'a>(&'a self, identity: &'a Identity) -> impl Iterator<Item = &'a Principal> {
        mapped(&self.contributors, &self.forge, identity)
    }
}

impl CoveringPullRequest {
    /// The approvals whose accounts still map to people, with the groups that they still have.
    pub(crate) fn current_approvals(&self, identity: &Identity) -> Vec<ForgeApproval> {
        let forge = identity.forges.iter().find(|forge| forge.name == self.record.forge);
        let people = self.record.approvals.iter().filter(|it| {
            identity.aliases.contains_key(&it.login)
                || (it.principal == it.login && self.members.contains_key(&it.login))
        });
        let current = people.map(|approval| {
            let mut groups = &approval.groups & &forge.map_or_default(|it| it.groups_of(&approval.principal));
            groups.extend(self.members.get(&approval.login).into_iter().flatten().cloned());
            ForgeApproval {
                groups,
                ..approval.clone()
            }
        });
        current.collect()
    }

    /// Takes from each approver the groups of the teams that they have left. `groups_of` gives a login's current ones.
    pub(crate) fn drop_leavers(&mut self, groups_of: impl Fn(&Principal) -> BTreeSet<Principal>) {
        let members = &mut self.members;
        self.record.approvals.retain_mut(|approval| {
            let before = members.remove(&approval.login).unwrap_or_default();
            let kept = &before & &groups_of(&approval.login);
            approval.groups = &approval.groups - &(&before - &kept);
            if kept.is_empty() {
                return approval.principal != approval.login;
            }
            members.insert(approval.login.clone(), kept);
            true
        });
    }
}
