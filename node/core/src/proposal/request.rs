//! Commands about publish requests: asking, reviewing, and taking back.

use serde::{Deserialize, Serialize};

use crate::digest::Digest;
use crate::ids::{NamespacePath, RequestId};
use crate::principal::Actor;
use crate::publish_request::RequestSpec;
use crate::stamp::{RequesterStatement, ReviewStatement, Signed};
use crate::verdict::Verdict;

/// Opens a publish request in the name of an authenticated caller.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct OpenRequest {
    /// Who asks.
    pub actor: Actor,
    /// Config namespace of the key.
    pub namespace: NamespacePath,
    /// What for; `namespaceRef` is the path.
    pub spec: RequestSpec,
    /// The rejected or withdrawn request that this one tries again.
    #[serde(default)]
    pub resubmits: Option<RequestId>,
    /// What the schemas say about it; none where none holds.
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
    /// Who created the object, signed by admission; binds the spec by its digest.
    pub requester: Signed<RequesterStatement>,
    /// What the schemas say about it; none where none holds.
    #[serde(default)]
    pub verdict: Option<Verdict>,
}

/// One review of one request. Idempotent by (request, reviewer, decision).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ReviewRequest {
    /// The request under review.
    pub request_id: RequestId,
    /// Who decided what on which digest.
    pub review: Review,
    /// What the schemas say about the change, of an approval that may publish; none where none holds.
    #[serde(default)]
    pub verdict: Option<Verdict>,
}

/// Who decided what, and how that is known.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Review {
    /// Signed by admission.
    Stamped(Box<Signed<ReviewStatement>>),
    /// By an authenticated caller.
    Authenticated(AuthenticatedReview),
}

/// The review of an authenticated caller; the command says what they decided.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct AuthenticatedReview {
    /// Who.
    pub actor: Actor,
    /// Content digest under review.
    pub digest: Digest,
    /// Why, at most 2 KiB.
    #[serde(default)]
    pub comment: Option<String>,
}

/// Ends a pending request without a decision.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct WithdrawRequest {
    /// The request to end.
    pub request_id: RequestId,
    /// Why it ends.
    pub cause: WithdrawCause,
}

/// Why a request is withdrawn.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum WithdrawCause {
    /// The requester said so in a stamped review with decision `Withdraw`.
    ByRequester(Box<Signed<ReviewStatement>>),
    /// The requester said so as an authenticated caller.
    ByActor(AuthenticatedReview),
    /// The `PublishRequest` object with this UID no longer exists.
    ObjectDeleted,
}

/// Publishes an approved request whose hold has ended. The leader proposes it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct PublishHeld {
    /// The request.
    pub request_id: RequestId,
    /// What the schemas say about the change; none where none applies.
    #[serde(default)]
    pub verdict: Option<Verdict>,
    /// Why the leader could give no verdict. It ends the request.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refusal: Option<String>,
}

/// Undoes a request that was approved with `autoUndo`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct UndoRollout {
    /// The request.
    pub request_id: RequestId,
    /// What failed.
    pub rollout: FailedRollout,
    /// What the schemas say about the restored values; none where none applies.
    #[serde(default)]
    pub verdict: Option<Verdict>,
}

/// The operator's report of a failed rollout.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct FailedRollout {
    /// The namespace whose projection was rolled out. Only a request of this very namespace is undone.
    pub namespace: NamespacePath,
    /// Digest of the request.
    pub digest: Digest,
    /// Which pod failed and why, at most 2 KiB.
    pub cause: String,
}
