//! Types shared by the reconcile steps: the observed state, the plan and its outcome.

use confman_api::ids::RequestId;
use confman_api::internal::{PublishRequestView, ReviewRequest, SubmitRequest, WithdrawRequest};
use confman_api::warning::Warning;
use confman_crds::{PublishRequest, RefusedReview, Review, Violation};

use crate::node_client::result_cache::CachedResults;

/// Everything that a plan is made from.
#[derive(Clone, Debug)]
pub(crate) struct Observed {
    /// The object.
    pub object: PublishRequest,
    /// Its UID as an id.
    pub id: RequestId,
    /// What the cluster knows, or why it cannot be asked.
    pub view: RequestLookup,
    /// Revision of the namespace, as last reported.
    pub revision: Option<i64>,
    /// What the cluster has answered of late.
    pub cached_results: CachedResults,
}

/// What the cluster knows.
#[derive(Clone, Debug)]
pub(crate) enum RequestLookup {
    /// It was submitted.
    Found(Box<PublishRequestView>),
    /// It was not.
    NotSubmitted,
    /// It was made for a cluster that this one has taken the place of, and is not among what was kept.
    Lost,
    /// It cannot be asked: reason and message.
    Unavailable(&'static str, String),
}

/// What is to be done.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Plan {
    /// The object is going away; the sweep finds it gone.
    Deleting,
    /// Another object must change first: reason and message.
    Wait(&'static str, String),
    /// Nobody can do anything with this object: reason and message.
    Stall(&'static str, String),
    /// The cluster does not know it yet.
    Submit(Box<SubmitRequest>),
    /// Each review that the cluster has not recorded.
    Relay(Vec<ReviewAction>),
}

/// What to do about one review.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum ReviewAction {
    /// Tell the cluster.
    Review(Review, Box<ReviewRequest>),
    /// Tell the cluster that the requester takes it back.
    Withdraw(Review, Box<WithdrawRequest>),
    /// It was refused, or cannot even be sent.
    Rejected(RefusedReview),
}

/// What came of it.
#[derive(Clone, Debug, Default)]
pub(crate) struct RelayResult {
    /// The request as the cluster has it afterwards.
    pub request: Option<PublishRequestView>,
    /// The submission was refused: reason and message.
    pub rejection: Option<(String, String)>,
    /// Every review that is refused.
    pub refused_reviews: Vec<RefusedReview>,
    /// What the schema does not allow, where something was refused for that.
    pub violations: Vec<Violation>,
    /// The warnings that the workflow denies, where something was refused for them.
    pub warnings: Vec<Warning>,
}
