//! Types that the request controller's steps share: the observed state, the plan and its result.

use confman_api::ids::{NamespacePath, RequestId};
use confman_api::internal::{Decision, PublishRequestView, ReviewRequest, SubmitRequest, WithdrawRequest};
use confman_api::warning::Warning;
use confman_crds::{PublishRequest, RefusedReview, Review, Violation};
use confman_translate::parse_decision;

use crate::node_client::result_cache::CachedResults;
use crate::reason::{Cause, Reason};

/// The input of the planner: a `PublishRequest` and the cluster's view of it.
#[derive(Clone, Debug)]
pub(crate) struct Observed {
    pub object: PublishRequest,
    /// The request's ID in the cluster, which is the object's UID.
    pub id: RequestId,
    /// The cluster's view of the request, or why it is unavailable.
    pub view: RequestLookup,
    /// The path that the `ConfigNamespace` has now, if its cluster can be reached.
    pub path: Option<NamespacePath>,
    /// The config namespace's `status.revision`. A cached review result is valid only while this is unchanged.
    pub namespace_revision: Option<i64>,
    /// The cached results of reviews that were already relayed.
    pub cached_results: CachedResults,
    /// The keys that the request of a `ConfigSet` must not prune yet, because readers might lack them.
    pub premature_deletes: Vec<String>,
}

impl Observed {
    /// Returns the path of the `ConfigNamespace` if that was recreated for another path than the one of `view`.
    pub(super) fn changed_path(&self, view: &PublishRequestView) -> Option<&NamespacePath> {
        self.path.as_ref().filter(|path| **path != view.namespace)
    }
}

#[derive(Clone, Debug)]
pub(crate) enum RequestLookup {
    Found(Box<PublishRequestView>),
    NotSubmitted,
    /// The request was stamped for a predecessor of this cluster, and did not survive the restore or recovery.
    Lost,
    /// The cluster cannot be queried yet.
    Unavailable(Cause),
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Plan {
    /// The object is terminating; the sweep task withdraws the request afterwards.
    Deleting,
    /// The request is waiting for its `ConfigNamespace`, its cluster or another `ConfigSet`.
    Wait(Cause),
    /// The request can never be submitted.
    Stall(Cause),
    /// Submit the request, which the cluster does not have yet.
    Submit(Box<SubmitRequest>),
    /// Withdraw the open request, which would publish to a path that its `ConfigNamespace` no longer has.
    Close,
    /// Handle each review that the cluster has not recorded.
    Relay(Vec<ReviewAction>),
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum ReviewAction {
    /// Send an approval, rejection, publish or undo to the cluster.
    Review(Review, Box<ReviewRequest>),
    Withdraw(Review, Box<WithdrawRequest>),
    /// Send nothing, and only report this refusal: the nodes have refused the review before, or it has no valid stamp.
    Refused(RefusedReview),
}

impl ReviewAction {
    /// The decision that the cluster is sent, if any.
    pub(super) fn decision(&self) -> Option<Decision> {
        match self {
            Self::Review(review, _) | Self::Withdraw(review, _) => parse_decision(&review.decision).ok(),
            Self::Refused(_) => None,
        }
    }
}

/// The result of sending a plan's commands to the nodes.
#[derive(Clone, Debug, Default)]
pub(crate) struct RelayResult {
    /// The cluster's view of the request after the commands.
    pub request: Option<PublishRequestView>,
    /// Set if the submission was rejected.
    pub rejection: Option<Cause>,
    pub refused_reviews: Vec<RefusedReview>,
    /// The schema violations that caused a rejection, if any.
    pub violations: Vec<Violation>,
    /// The warnings that caused a rejection because the workflow denies them, or those of a new unreviewed request.
    pub warnings: Vec<Warning>,
}

impl RelayResult {
    /// Whether something was refused for a reason that can go away without an event, so that it must be tried again.
    pub(super) fn needs_timed_retry(&self) -> bool {
        let of_submission = self.rejection.iter().map(|cause| cause.reason.clone());
        // A review that a freeze has refused is not sent again.
        let of_reviews = self
            .refused_reviews
            .iter()
            .filter(|review| review.reason != Reason::Frozen);
        let mut reasons = of_submission.chain(of_reviews.map(|review| Reason::from(review.reason.as_str())));
        reasons.any(|reason| reason.can_clear_unseen())
    }

    /// Returns the cause if the nodes have refused the submission, or a review of the open request, because a change
    /// that has not finished its rollout is in the way.
    pub(super) fn obstacle(&self) -> Option<Cause> {
        let message = match &self.request {
            None => {
                &self
                    .rejection
                    .as_ref()
                    .filter(|cause| cause.reason == Reason::RolloutRefused)?
                    .message
            }
            Some(request) if request.state.is_final() => return None,
            Some(_) => {
                let mut refused = self.refused_reviews.iter();
                &refused.find(|review| review.reason == Reason::RolloutRefused)?.message
            }
        };
        Some(Reason::RolloutRefused.with(format!("{message}. The operator keeps trying")))
    }
}
