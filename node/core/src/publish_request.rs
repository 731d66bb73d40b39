//! The workflow item for a change of one or more keys, or of governance.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use strum::VariantArray;

use crate::digest::Digest;
use crate::ids::{ClusterId, ConfigKey, LogPosition, NamespacePath, RequestId, Timestamp};
use crate::principal::Principal;
use crate::value::ConfigValue;

mod changes;
mod governance;
mod inheritance;
mod terms;

pub use crate::compat::publish_request::*;
pub use changes::{KeyChange, KeyChangeRef, KeyState, RequestedChange, change_set_digest};
pub use governance::{ClusterChange, GovernanceChange, SettingsChange};
pub use inheritance::Inheritance;
pub use terms::{Terms, UndoRecord};

/// What a requester asked for: the canonical spec of a `PublishRequest` object without `requestedBy`.
///
/// The requester's stamp binds [`crate::publish_request::spec_digest`] of this.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RequestSpec {
    /// Name of the `ConfigNamespace` object in the same Kubernetes namespace; without an object, the path.
    pub namespace_ref: String,
    /// The key to change.
    pub key: ConfigKey,
    /// What to do with it.
    pub operation: Operation,
    /// The new value; required for `Put`.
    #[serde(default)]
    pub value: Option<ConfigValue>,
    /// Live version the change was made against, 0 for "no such key"; none: whatever is live at submission.
    #[serde(default)]
    pub expected_version: Option<u64>,
    /// Why, at most 2 KiB.
    #[serde(default)]
    pub reason: Option<String>,
    /// Kubernetes user names that this was made on behalf of, at most 16; they may not approve it.
    #[serde(default)]
    pub on_behalf_of: BTreeSet<String>,
    /// The version to go back to; required for `Rollback`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to_version: Option<u64>,
    /// Digest of the draft whose value is asked for, instead of `value`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub draft: Option<Digest>,
    /// The changes after the first, of a change set; see [`Self::changes`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub more: Vec<KeyChange>,
    /// The terms, as asked for.
    #[serde(default, skip_serializing_if = "Terms::is_empty")]
    pub terms: Terms,
    /// The content revision that the namespace must still have at submission and at publication. A restore sets it, since it is
    /// about all keys and not only those that it lists.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expected_revision: Option<u64>,
}

impl RequestSpec {
    /// Largest value in canonical form, in bytes: the object and its copy in an annotation must fit etcd's limit.
    pub const MAX_VALUE_BYTES: usize = 128 * 1024;
    /// Longest reason in bytes.
    pub const MAX_REASON_BYTES: usize = 2048;
    /// Most people that a request is made on behalf of.
    pub const MAX_ON_BEHALF_OF: usize = 16;
}

/// What a request does to its key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Operation {
    /// Publish a new value.
    Put,
    /// Delete the key.
    Delete,
    /// Publish the value of an earlier version again.
    Rollback,
    /// Change the governance of the namespace.
    Govern,
}

/// Where a request stands.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, strum::Display, VariantArray,
)]
pub enum RequestState {
    /// Waiting for reviews.
    PendingReview,
    /// Enough approvals; waits for a publisher, for its `publishAt` or for the end of a freeze.
    Approved,
    /// The value is live (or was, since).
    Published,
    /// Someone said no.
    Rejected,
    /// Ended without a decision.
    Withdrawn,
    /// Approved, but the live version had moved; or this very spec of this very object was published before, as
    /// [`PublishRequest::published_version`] then says. Nothing was published.
    Superseded,
}

impl RequestState {
    /// Every state.
    pub const ALL: [Self; 6] = *Self::VARIANTS.as_array().expect("one per variant");

    /// True once nothing more can happen.
    pub const fn is_final(self) -> bool {
        match self {
            Self::PendingReview | Self::Approved => false,
            Self::Published | Self::Rejected | Self::Withdrawn | Self::Superseded => true,
        }
    }
}

/// What a reviewer decided.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, strum::Display)]
pub enum Decision {
    /// Publish it.
    Approve,
    /// Do not; final.
    Reject,
    /// The requester takes it back.
    Withdraw,
    /// Publish what is approved.
    Publish,
    /// Undo what is published, within its undo window.
    Undo,
}

/// One recorded transition of a request, with its place in the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Step {
    /// What happened.
    pub kind: StepKind,
    /// In whose name, as the login was known then.
    pub actor: Principal,
    /// As the reviewer logged in, where that was another name. Who is behind it may be known otherwise later.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub login: Option<Principal>,
    /// Groups of the reviewer that gave the right to review; so the right can be looked at again when it is decided.
    #[serde(default)]
    pub groups: BTreeSet<Principal>,
    /// Proposal time.
    pub at: Timestamp,
    /// Log position.
    pub position: LogPosition,
    /// What the person wrote, at most 2 KiB.
    #[serde(default)]
    pub comment: Option<String>,
}

impl Step {
    /// Every name that it was taken under.
    pub fn names(&self) -> impl Iterator<Item = &Principal> {
        [&self.actor].into_iter().chain(&self.login)
    }
}

/// Kind of a [`Step`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum StepKind {
    /// Opened.
    Submitted,
    /// One approval counted.
    Approved,
    /// Rejected.
    Rejected,
    /// Withdrawn by the requester, or because its object was deleted.
    Withdrawn,
    /// Published as [`PublishRequest::published_version`].
    Published,
    /// Superseded, see [`RequestState::Superseded`].
    Superseded,
}

/// The `PublishRequest` object that a request came from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RequestObject {
    /// Its Kubernetes namespace.
    pub kubernetes_namespace: String,
    /// Its name.
    pub name: String,
    /// Kubernetes user name of the requester, as stamped.
    pub requested_by_username: String,
}

/// What a request is about.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[expect(clippy::large_enum_variant, reason = "most requests are for keys")]
pub enum Subject {
    /// One key, or a change set.
    Key(RequestSpec),
    /// The governance of the namespace.
    Governance(Box<GovernanceChange>),
}

/// A publish request as replicated.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct PublishRequest {
    /// UID of its object; without one, `pr-` and the log index of its submission.
    pub id: RequestId,
    /// Its object; none for one made over HTTP, or by a change of governance.
    pub object: Option<RequestObject>,
    /// Config namespace of the change.
    pub namespace: NamespacePath,
    /// What was asked for.
    pub subject: Subject,
    /// The value that a draft or an earlier version had at submission, where the spec itself has none.
    pub value: Option<ConfigValue>,
    /// Digest of what was asked for; a repeat with another is refused.
    pub spec_digest: Digest,
    /// What reviewers approve: see [`crate::publish_request::content_digest`].
    pub digest: Digest,
    /// Last version at submission, a deletion counted, 0 before the first; of governance: revision of the namespace.
    pub base_version: u64,
    /// The requester.
    pub requested_by: Principal,
    /// Everyone who had a hand in it, the requester among them: none of them may approve.
    pub contributors: BTreeSet<Principal>,
    /// Approvals needed by the policy at submission (one more when the requester is no named human).
    pub required_approvals: u8,
    /// Where it stands.
    pub state: RequestState,
    /// Every transition, oldest first; the approvals among them are the ones counted.
    pub steps: Vec<Step>,
    /// The version it made, or found live; for a superseded one: the version that the same spec made before.
    #[serde(default)]
    pub published_version: Option<u64>,
    /// The rejected request that this one tries again.
    #[serde(default)]
    pub resubmits: Option<RequestId>,
    /// True if the schema calls the key sensitive or encrypted: its value is not shown in diffs.
    #[serde(default)]
    pub is_sensitive: bool,
    /// True if the policy at submission let somebody publish what is approved; that stays so.
    #[serde(default)]
    pub waits_for_publisher: bool,
    /// Of a change set, one per key, in place of `value`, `base_version` and `published_version`; see [`Self::changes`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub key_states: Vec<KeyState>,
    /// The terms that reviewers approve: those of the spec, with the namespace's default undo window.
    #[serde(default, skip_serializing_if = "Terms::is_empty")]
    pub terms: Terms,
    /// True if only a [`crate::hold::Hold`] kept its last approval from publishing it: the leader publishes it afterwards.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_held: bool,
    /// Set once it is undone; its state stays `Published`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undone: Option<Box<UndoRecord>>,
    /// What it depends on in other namespaces; none before cluster version 3, and if it cannot alter a view.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub inheritance: Option<Box<Inheritance>>,
}

impl PublishRequest {
    /// Every approval that was given, in order.
    pub fn approvals(&self) -> impl Iterator<Item = &Step> {
        self.steps.iter().filter(|step| step.kind == StepKind::Approved)
    }

    /// Who gave them.
    pub fn approvers(&self) -> impl Iterator<Item = &Principal> {
        self.approvals().map(|step| &step.actor)
    }

    /// What a stamped review of it names: the UID of the object that asked, and who did; none where no object asked.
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
                GovernanceChange::Entry { .. } | GovernanceChange::Identity(_) | GovernanceChange::StampKey(_) => None,
            },
            Subject::Key(_) => None,
        }
    }

    /// The key that it changes, if it changes exactly one.
    pub fn key(&self) -> Option<&ConfigKey> {
        match &self.subject {
            Subject::Key(spec) => (!spec.is_set()).then_some(&spec.key),
            Subject::Governance(change) => match change.as_ref() {
                GovernanceChange::Entry { key, meta: _ } => Some(key),
                GovernanceChange::Settings(_)
                | GovernanceChange::Identity(_)
                | GovernanceChange::StampKey(_)
                | GovernanceChange::Cluster(_) => None,
            },
        }
    }

    /// What it does; `Put` for a change set with different operations.
    pub fn operation(&self) -> Operation {
        match &self.subject {
            Subject::Key(spec) if spec.more.iter().any(|change| change.operation != spec.operation) => Operation::Put,
            Subject::Key(spec) => spec.operation,
            Subject::Governance(_) => Operation::Govern,
        }
    }

    /// What was asked for, of a request for a key.
    pub fn spec(&self) -> Option<&RequestSpec> {
        match &self.subject {
            Subject::Key(spec) => Some(spec),
            Subject::Governance(_) => None,
        }
    }

    /// The value that goes live; none for a deletion, a change set or a governance change.
    pub fn new_value(&self) -> Option<&ConfigValue> {
        self.changes().next().filter(|_| !self.is_set())?.value
    }

    /// Whether one of its values is shown to nobody: the schema calls it secret, or it is protected like one.
    pub fn is_hidden(&self) -> bool {
        self.changes().any(|change| change.is_hidden())
    }

    /// Why it was asked for.
    pub fn reason(&self) -> Option<&str> {
        match &self.subject {
            Subject::Key(spec) => spec.reason.as_deref(),
            Subject::Governance(change) => match change.as_ref() {
                GovernanceChange::Settings(change) => Some(&change.loosens),
                GovernanceChange::Cluster(change) => Some(&change.loosens),
                GovernanceChange::Entry { .. } | GovernanceChange::Identity(_) | GovernanceChange::StampKey(_) => None,
            },
        }
    }
}

/// Digest of a request's spec: what the requester's stamp binds.
pub fn spec_digest(spec: &RequestSpec) -> Digest {
    Digest::of_canonical(spec)
}

/// What an approval binds to. Two requests with equal digests would have the same effect.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Content<'a> {
    /// The cluster.
    pub cluster_id: &'a ClusterId,
    /// Namespace of the key.
    pub namespace: &'a NamespacePath,
    /// The key.
    pub key: &'a ConfigKey,
    /// What is done to it.
    pub operation: Operation,
    /// Digest of the new value.
    pub value_digest: Option<Digest>,
    /// Live version at submission, 0 for none.
    pub base_version: u64,
    /// The version that a rollback goes back to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub to_version: Option<u64>,
}

/// What an approval of a change of governance binds to.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub struct GovernanceContent<'a> {
    /// The cluster.
    pub cluster_id: &'a ClusterId,
    /// The namespace.
    pub namespace: &'a NamespacePath,
    /// Always [`Operation::Govern`].
    pub operation: Operation,
    /// Digest of the change, [`Digest::of_canonical`].
    pub change_digest: Digest,
    /// Revision of the namespace at submission.
    pub base_revision: u64,
    /// Digest of what is changed as it was at submission, where no revision tells: description of a key, identity.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub base_digest: Option<Digest>,
}

/// Digest of `content`.
pub fn content_digest(content: &Content<'_>) -> Digest {
    Digest::of_canonical(content)
}
