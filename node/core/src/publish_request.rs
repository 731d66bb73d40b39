//! Publish requests: proposed changes to keys or to governance, with their review history and the digests that
//! approvals bind to.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use strum::VariantArray;

use crate::cluster_version::Feature;
use crate::digest::Digest;
use crate::ids::{ClusterId, ConfigKey, LogPosition, NamespacePath, RequestId, Timestamp};
use crate::namespace::Claim;
use crate::principal::Principal;
use crate::value::ConfigValue;

mod changes;
mod evidence;
mod governance;
mod inheritance;
mod publishing;
mod requirements;
mod subtree;
mod temporary;
mod undo;

pub use changes::{KeyChange, KeyChangeRef, KeyState, RequestedChange, change_set_digest};
pub use evidence::{CoveringPullRequest, Evidence, Fallback, ForgeApproval, PullRequestCheck, PullRequestRecord};
pub use governance::{ClusterChange, GovernanceChange, SettingsChange, SettingsScope};
pub use inheritance::Inheritance;
pub use publishing::PublishingOptions;
pub use requirements::{RequiredRule, Requirements};
pub use subtree::{Subtree, SubtreeNamespace};
pub use temporary::{StandbyProblem, TemporaryState};
pub use undo::UndoRecord;

/// The requested changes: the canonical spec of a `PublishRequest` object without `requestedBy`.
///
/// The requester's stamp binds its [`crate::publish_request::spec_digest`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RequestSpec {
    /// Name of the `ConfigNamespace` object in the same Kubernetes namespace, or the path for a request over HTTP.
    pub namespace_ref: String,
    /// The key to change; for a change set, the first one.
    pub key: ConfigKey,
    pub operation: Operation,
    /// The new value. A `Put` needs either this or `draft`.
    #[serde(default)]
    pub value: Option<ConfigValue>,
    /// The live version that the change is based on, 0 if the key must not exist. `None` accepts whichever is live at
    /// submission.
    #[serde(default)]
    pub expected_version: Option<u64>,
    /// The requester's justification, at most 2 KiB.
    #[serde(default)]
    pub reason: Option<String>,
    /// The users on whose behalf the request was made, at most 16: Kubernetes user names in an object, role subjects
    /// over HTTP. They may not approve it.
    #[serde(default)]
    pub on_behalf_of: BTreeSet<String>,
    /// The version to restore; required for `Rollback`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to_version: Option<u64>,
    /// Digest of the draft to publish instead of `value`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub draft: Option<Digest>,
    /// For a change set, the changes after the first; see [`Self::changes`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub more: Vec<KeyChange>,
    /// The options as requested, before defaults are applied.
    #[serde(rename = "terms", default, skip_serializing_if = "PublishingOptions::is_empty")]
    pub options: PublishingOptions,
    /// The content revision that the namespace must still have at submission and at publication. A namespace restore
    /// sets it, because a restore also depends on the keys that it does not list.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expected_revision: Option<u64>,
    /// The unpublished request of which this is the next revision. It is withdrawn if it is open.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub amends: Option<RequestId>,
    /// The published request that this one takes back. It grants nothing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reverts: Option<RequestId>,
}

impl RequestSpec {
    /// The largest value in a Kubernetes object before cluster version 6, which allows [`Self::MAX_OBJECT_BYTES`].
    pub(crate) const MAX_VALUE_BYTES: usize = 128 * 1024;
    pub(crate) const MAX_REASON_BYTES: usize = 2048;
    pub const MAX_ON_BEHALF_OF: usize = 16;
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Operation {
    Put,
    Delete,
    /// Publish the value of an earlier version again.
    Rollback,
    Govern,
    /// A value from a newer node. Only clients produce it.
    #[serde(deserialize_with = "crate::unknown::only_in_response")]
    Unknown,
}

#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, strum::Display, VariantArray,
)]
pub enum RequestState {
    PendingReview,
    /// The request has enough approvals, and waits for a publisher, its `publishAt` or the end of a freeze. A standby
    /// change stays in this state.
    Approved,
    /// Published, although later changes may have replaced the values.
    Published,
    Rejected,
    /// Closed without a decision.
    Withdrawn,
    /// Closed without publishing: the request's base changed, it failed its checks when its hold ended, or its object's
    /// spec had been published before. In the last case, [`PublishRequest::published_version`] has the earlier version.
    Superseded,
    /// A value from a newer node. Only clients produce it.
    #[serde(deserialize_with = "crate::unknown::only_in_response")]
    Unknown,
}

/// Parses the states in [`RequestState::ALL`], so that no query can ask for `Unknown`.
impl std::str::FromStr for RequestState {
    type Err = strum::ParseError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let found = Self::ALL.into_iter().find(|state| state.to_string() == text);
        found.ok_or(strum::ParseError::VariantNotFound)
    }
}

impl TryFrom<&str> for RequestState {
    type Error = strum::ParseError;

    fn try_from(text: &str) -> Result<Self, Self::Error> {
        text.parse()
    }
}

impl RequestState {
    /// Every state that a stored request can have.
    pub const ALL: [Self; 6] = {
        let (_unknown, known) = Self::VARIANTS.split_last().expect("a variant");
        *known.as_array().expect("one per variant")
    };

    pub const fn is_final(self) -> bool {
        match self {
            Self::PendingReview | Self::Approved | Self::Unknown => false,
            Self::Published | Self::Rejected | Self::Withdrawn | Self::Superseded => true,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, strum::Display)]
pub enum Decision {
    Approve,
    /// Closes the request permanently.
    Reject,
    Withdraw,
    /// Publishes an approved request manually.
    Publish,
    /// Undoes a published request within its undo window.
    Undo,
}

/// One event in a request's history.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Step {
    pub kind: StepKind,
    /// The principal that the login resolved to at the time.
    pub actor: Principal,
    /// The login, if it differs from `actor`. Kept because aliases may change later.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub login: Option<Principal>,
    /// The actor's groups that grant the right to review or that count as people. Kept so that both can be checked
    /// again at publication.
    #[serde(default)]
    pub groups: BTreeSet<Principal>,
    /// Proposal time of the command that added this step.
    pub at: Timestamp,
    pub position: LogPosition,
    /// The actor's comment or reason, at most 2 KiB.
    #[serde(default)]
    pub comment: Option<String>,
    /// When this approval was dismissed. It no longer counts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dismissed_at: Option<Timestamp>,
    /// Whether a machine gave this review for an approver rule. Such an approval never counts as a person's, whatever the
    /// identity settings say later.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_by_machine: bool,
    /// For such a review with an API key, those who have seen the key because they issued it.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub key_issuers: BTreeSet<Principal>,
}

impl Step {
    /// The actor and, if different, the login.
    pub(crate) fn actor_and_login(&self) -> impl Iterator<Item = &Principal> {
        [&self.actor].into_iter().chain(&self.login)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, strum::EnumString)]
pub enum StepKind {
    Submitted,
    Approved,
    Rejected,
    /// Withdrawn by the requester, by an amendment, or because its object was deleted.
    Withdrawn,
    /// Published as [`PublishRequest::published_version`].
    Published,
    Superseded,
    /// A value from a newer node. Only clients produce it.
    #[serde(deserialize_with = "crate::unknown::only_in_response")]
    Unknown,
}

/// The `PublishRequest` object that a request came from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RequestObject {
    pub kubernetes_namespace: String,
    pub name: String,
    /// Kubernetes user name of the requester, as stamped.
    pub requested_by_username: String,
}

/// What a publish request changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[allow(clippy::large_enum_variant, reason = "most requests are for keys")]
pub enum Subject {
    /// One key, or a change set.
    Key(RequestSpec),
    Governance(Box<GovernanceChange>),
}

/// The replicated record of a publish request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct PublishRequest {
    /// The UID of the request's object, or `pr-` and the log index of its submission if it has none.
    pub id: RequestId,
    /// The `PublishRequest` object that the request came from. `None` for a request over HTTP and for a governance
    /// request.
    pub object: Option<RequestObject>,
    pub namespace: NamespacePath,
    pub subject: Subject,
    /// The value of the draft or earlier version at submission, if the spec itself has none.
    pub value: Option<ConfigValue>,
    /// Digest of the requested change. A resubmission with the same ID and another digest is rejected.
    pub spec_digest: Digest,
    /// The content digest that reviewers approve; see [`crate::publish_request::content_digest`].
    pub digest: Digest,
    /// The key's last version at submission, counting deletions; 0 before the first. For a governance request, the
    /// namespace's revision.
    pub base_version: u64,
    pub requested_by: Principal,
    /// The requester and all authors of the change. None of them may approve.
    pub contributors: BTreeSet<Principal>,
    /// The approvals that the request needs, including an extra one if the requester is not a person. Set at
    /// submission, and raised if the policy becomes stricter.
    pub required_approvals: u8,
    pub state: RequestState,
    /// The history, oldest first. Approvals are counted from these steps.
    pub steps: Vec<Step>,
    /// The version number of the requested value: the new version once published, or the live one if the key already
    /// had that value. For a request superseded because its spec was already applied, the version published then.
    #[serde(default)]
    pub published_version: Option<u64>,
    /// The previous revision: the closed request that this one replaces.
    #[serde(default)]
    pub resubmits: Option<RequestId>,
    /// The next revision: the first request that replaced this one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revised_by: Option<RequestId>,
    /// True if the schema marks the key as sensitive or encrypted. Diffs then hide the value.
    #[serde(default)]
    pub is_sensitive: bool,
    /// True if publishing was manual at submission. The request then needs a publisher even if the policy changes
    /// later.
    #[serde(default)]
    pub waits_for_publisher: bool,
    /// For a change set, one state per key, replacing `value`, `base_version` and `published_version`; see
    /// [`Self::changes`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub key_states: Vec<KeyState>,
    /// The options that reviewers approve: those of the spec, with the namespace's default undo window.
    #[serde(rename = "terms", default, skip_serializing_if = "PublishingOptions::is_empty")]
    pub options: PublishingOptions,
    /// True if the request is approved and waits only for a [`crate::hold::Hold`]. The leader publishes it when the
    /// hold ends.
    #[serde(rename = "isHeld", default, skip_serializing_if = "std::ops::Not::not")]
    pub is_delayed: bool,
    /// Set once the request is undone; its state stays `Published`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undone: Option<Box<UndoRecord>>,
    /// The request's dependencies on other namespaces. `None` before cluster version 3, or if it cannot alter a view.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub inheritance: Option<Box<Inheritance>>,
    #[serde(default, skip_serializing_if = "Requirements::is_empty")]
    pub requirements: Requirements,
    /// `None` until the leader has asked the forge, and in a namespace without `workflow.pullRequests`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pull_request_check: Option<Box<PullRequestCheck>>,
    /// `None` unless the request is a standby change or an activation, or could not expire.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub temporary: Option<Box<TemporaryState>>,
}

impl PublishRequest {
    /// Every recorded approval by a person that was not dismissed, in order, whether or not it still counts.
    pub fn approvals(&self) -> impl Iterator<Item = &Step> {
        let steps = self.steps.iter();
        steps.filter(|step| step.kind == StepKind::Approved && !step.is_by_machine && step.dismissed_at.is_none())
    }

    pub fn approvers(&self) -> impl Iterator<Item = &Principal> {
        self.approvals().map(|step| &step.actor)
    }

    /// The verified pull requests behind this request, whether or not they still count.
    pub fn evidence(&self) -> Option<&Evidence> {
        self.pull_request_check.as_ref()?.evidence()
    }

    pub(crate) fn fallback(&self) -> Option<&Fallback> {
        self.pull_request_check.as_ref()?.fallback()
    }

    /// The claim of the `ConfigNamespace` object that made this open request, if releasing it withdraws the request.
    pub fn releasable_claim(&self, cluster_version: u16) -> Option<&Claim> {
        let is_releasable = Feature::ReleaseWithdraws.is_in(cluster_version) && !self.state.is_final();
        self.settings_change()?.claim.as_ref().filter(|_| is_releasable)
    }

    /// The object UID and requester that a review stamp must name, or `None` if the request did not come from an
    /// object.
    pub fn review_stamp_binding(&self) -> Option<(&str, String)> {
        if let Some(object) = &self.object {
            return Some((self.id.as_str(), object.requested_by_username.clone()));
        }
        match &self.subject {
            Subject::Governance(change) => match change.as_ref() {
                GovernanceChange::Settings(change) => {
                    let claim = change.claim.as_ref()?;
                    Some((&claim.uid, self.requested_by.to_string()))
                }
                GovernanceChange::Cluster(change) => {
                    Some((change.cluster_id.object_uid(), self.requested_by.to_string()))
                }
                GovernanceChange::Entry { .. }
                | GovernanceChange::Identity(_)
                | GovernanceChange::StampKey(_)
                | GovernanceChange::Erasure(_) => None,
            },
            Subject::Key(_) => None,
        }
    }

    /// The changed key, if the request changes exactly one.
    pub fn key(&self) -> Option<&ConfigKey> {
        match &self.subject {
            Subject::Key(spec) => (!spec.is_change_set()).then_some(&spec.key),
            Subject::Governance(change) => match change.as_ref() {
                GovernanceChange::Entry { key, meta: _ } => Some(key),
                GovernanceChange::Settings(_)
                | GovernanceChange::Identity(_)
                | GovernanceChange::StampKey(_)
                | GovernanceChange::Erasure(_)
                | GovernanceChange::Cluster(_) => None,
            },
        }
    }

    /// Every key that the request names, including the key of a metadata change.
    pub fn keys(&self) -> impl Iterator<Item = &ConfigKey> {
        let governed = self.key().filter(|_| self.spec().is_none());
        self.changes().map(|change| change.key).chain(governed)
    }

    /// The request's operation; `Put` for a change set with mixed operations.
    pub fn operation(&self) -> Operation {
        match &self.subject {
            Subject::Key(spec) if spec.more.iter().any(|change| change.operation != spec.operation) => Operation::Put,
            Subject::Key(spec) => spec.operation,
            Subject::Governance(_) => Operation::Govern,
        }
    }

    pub fn spec(&self) -> Option<&RequestSpec> {
        match &self.subject {
            Subject::Key(spec) => Some(spec),
            Subject::Governance(_) => None,
        }
    }

    /// The value to publish; `None` for a deletion, a change set or a governance request.
    pub fn new_value(&self) -> Option<&ConfigValue> {
        self.changes().next().filter(|_| !self.is_change_set())?.value
    }

    /// Estimates the size of the request's changes, for reads that have a budget.
    pub fn value_bytes(&self) -> usize {
        let values = self.changes().map(|change| change.value);
        values
            .map(|it| 64 + it.map_or(0, |value| value.canonical_bytes().len()))
            .sum()
    }

    /// Returns whether any value must be masked, because the schema marks it as secret or it is stored as one.
    pub fn has_masked_values(&self) -> bool {
        self.changes().any(|change| change.is_masked())
    }

    /// The requester's reason, or for a governance request the summary of its loosenings.
    pub fn reason(&self) -> Option<&str> {
        match &self.subject {
            Subject::Key(spec) => spec.reason.as_deref(),
            Subject::Governance(change) => match change.as_ref() {
                GovernanceChange::Settings(change) => Some(&change.loosens),
                GovernanceChange::Cluster(change) => Some(&change.loosens),
                GovernanceChange::Erasure(erasure) => Some(&erasure.summary),
                GovernanceChange::Entry { .. } | GovernanceChange::Identity(_) | GovernanceChange::StampKey(_) => None,
            },
        }
    }
}

/// Digest of a request's spec: what the requester's stamp binds.
pub fn spec_digest(spec: &RequestSpec) -> Digest {
    Digest::of_canonical(spec)
}

/// The content that an approval of one key binds to. Two requests with equal digests have the same effect.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub struct KeyChangeContent<'a> {
    pub cluster_id: &'a ClusterId,
    pub namespace: &'a NamespacePath,
    pub key: &'a ConfigKey,
    pub operation: Operation,
    pub value_digest: Option<Digest>,
    /// The key's last version at submission, counting deletions; 0 before the first.
    pub base_version: u64,
    /// The version that a rollback restores.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub to_version: Option<u64>,
}

/// The content that an approval of a governance change binds to.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct GovernanceContent<'a> {
    pub cluster_id: &'a ClusterId,
    pub namespace: &'a NamespacePath,
    /// Always [`Operation::Govern`].
    pub operation: Operation,
    /// Digest of the change, [`Digest::of_canonical`].
    pub change_digest: Digest,
    /// Revision of the namespace at submission.
    pub base_revision: u64,
    /// Digest of the state at submission, for state without a revision: key metadata, identity or cluster governance.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub base_digest: Option<Digest>,
}

pub fn content_digest(content: &KeyChangeContent<'_>) -> Digest {
    Digest::of_canonical(content)
}
