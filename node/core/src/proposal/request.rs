//! The commands on publish requests: submitting, reviewing, withdrawing, publishing and undoing.

use serde::{Deserialize, Serialize};

use crate::digest::Digest;
use crate::ids::Period;
use crate::ids::{ConfigKey, NamespacePath, RequestId};
use crate::principal::{Actor, Principal};
use crate::publish_request::{PullRequestCheck, RequestSpec};
use crate::pull_request::{Directory, Manifest, MergedPullRequest, Writers};
use crate::stamp::{RequesterStatement, ReviewStatement, Signed};
use crate::verdict::Verdict;

/// Opens a publish request for a caller authenticated over HTTP.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct OpenRequest {
    pub actor: Actor,
    pub namespace: NamespacePath,
    /// The requested changes. Apply sets the spec's `namespaceRef` to the namespace's path.
    pub spec: RequestSpec,
    /// The rejected, withdrawn or superseded request that this one replaces.
    #[serde(default)]
    pub resubmits: Option<RequestId>,
    /// The leader's schema validation result; `None` if no schema applies.
    #[serde(default)]
    pub verdict: Option<Verdict>,
}

/// Opens a publish request from a `PublishRequest` object. Idempotent by `request_id`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct SubmitRequest {
    /// UID of the object.
    pub request_id: RequestId,
    /// The spec as stored by the API server, without `requestedBy`.
    pub spec: RequestSpec,
    /// The stamp of the user who created the object. It binds `spec` by its digest.
    pub requester: Signed<RequesterStatement>,
    /// The leader's schema validation result; `None` if no schema applies.
    #[serde(default)]
    pub verdict: Option<Verdict>,
}

/// A reviewer's decision on a publish request. Repeating the same decision by the same reviewer is a no-op.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ReviewRequest {
    pub request_id: RequestId,
    pub review: Review,
    /// The leader's schema validation result, for a review that may publish; `None` if no schema applies.
    #[serde(default)]
    pub verdict: Option<Verdict>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Review {
    /// From a Kubernetes object, signed by admission.
    Stamped(Box<Signed<ReviewStatement>>),
    /// From a caller authenticated over HTTP.
    Authenticated(AuthenticatedReview),
}

/// A review over HTTP. The enclosing `Command` variant gives the decision.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct AuthenticatedReview {
    pub actor: Actor,
    pub digest: Digest,
    /// The reviewer's comment, at most 2 KiB.
    #[serde(default)]
    pub comment: Option<String>,
    /// Whether the reviewer has logged in through Kubernetes. Set from cluster version 10 on.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_kubernetes_login: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct WithdrawRequest {
    pub request_id: RequestId,
    pub cause: WithdrawCause,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum WithdrawCause {
    /// The requester withdrew it with a stamped review whose decision is `Withdraw`.
    ByRequester(Box<Signed<ReviewStatement>>),
    /// The requester withdrew it over HTTP.
    ByActor(AuthenticatedReview),
    /// The `PublishRequest` object with this UID was deleted, or its `ConfigSet` is about to delete it.
    ObjectDeleted,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct AddComment {
    pub actor: Actor,
    pub request_id: RequestId,
    /// The key of the request that the comment is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<ConfigKey>,
    pub text: String,
}

/// Publishes an approved request whose hold has expired. The leader proposes it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct PublishWaiting {
    pub request_id: RequestId,
    /// The leader's schema validation result; `None` if no schema applies.
    #[serde(default)]
    pub verdict: Option<Verdict>,
    /// Why the leader could not validate the request. If set, the request is superseded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refusal: Option<String>,
}

/// What the leader read from the forge about an open request. Only the leader proposes it, never for a caller.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct VerifyPullRequests {
    pub request_id: RequestId,
    /// The request's content digest.
    pub digest: Digest,
    /// The [`crate::review_rules::PullRequestSource::digest`] of the settings that the leader used.
    pub source: Digest,
    /// The manifest at the tip of the branch.
    pub manifest: Manifest,
    /// The pull requests that [`crate::pull_request::Baseline::cover`] selected; none for an approved request.
    pub pull_requests: Vec<MergedPullRequest>,
    /// `None` before cluster version 4.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub directory: Option<Directory>,
    /// The leader's schema validation result; `None` if no schema applies.
    #[serde(default)]
    pub verdict: Option<Verdict>,
}

/// Why the leader found no evidence for a pending request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ReportPullRequestCheck {
    pub request_id: RequestId,
    /// `NotCovered` or `ForgeUnavailable`.
    pub check: PullRequestCheck,
    /// `None` if the leader could not find out, and before cluster version 4.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub writers: Option<Writers>,
}

/// Undoes a request that was approved with `autoUndo`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct UndoRollout {
    pub request_id: RequestId,
    pub rollout: FailedRollout,
    /// The leader's schema validation result for the restored values; `None` if no schema applies.
    #[serde(default)]
    pub verdict: Option<Verdict>,
}

/// The operator's report of a failed rollout.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct FailedRollout {
    /// The namespace whose projection was rolled out. Only a request in exactly this namespace can be undone.
    pub namespace: NamespacePath,
    /// The content digest of the request to undo.
    pub digest: Digest,
    /// Which pod failed and why, at most 2 KiB.
    pub cause: String,
}

/// Stops the approval of `approver` from counting. They may approve again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct DismissApproval {
    /// The caller, who must be the approver or may review the request.
    pub actor: Actor,
    pub request_id: RequestId,
    pub approver: Principal,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub comment: Option<String>,
}

/// Activates a standby change, or ends its activation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ActivateStandby {
    pub actor: Actor,
    /// The standby change.
    pub request_id: RequestId,
    /// Default: the longest that was approved.
    pub duration: Option<Period>,
    pub is_end: bool,
    pub comment: Option<String>,
    /// The leader's schema validation result for the values to publish or restore.
    pub verdict: Option<Verdict>,
}
