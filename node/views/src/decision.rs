//! Builds the command for a decision, whether it is proposed or only rehearsed.

use confman_core::ids::RequestId;
use confman_core::proposal::{AuthenticatedReview, Command, Review, ReviewRequest, WithdrawCause, WithdrawRequest};
use confman_core::publish_request::Decision;

pub fn decision_command(decision: Decision, request_id: RequestId, review: AuthenticatedReview) -> Command {
    if decision == Decision::Withdraw {
        return Command::WithdrawRequest(WithdrawRequest {
            request_id,
            cause: WithdrawCause::ByActor(review),
        });
    }
    let review = ReviewRequest {
        request_id,
        review: Review::Authenticated(review),
        verdict: None,
    };
    match decision {
        Decision::Approve => Command::ApproveRequest(review),
        Decision::Publish => Command::PublishApproved(review),
        Decision::Undo => Command::UndoRequest(review),
        Decision::Reject | Decision::Withdraw => Command::RejectRequest(review),
    }
}
