//! Closes an open request without a decision, because its requester withdrew it or its object was deleted.

use crate::apply::StateUpdate;
use crate::apply::caller::Caller;
use crate::apply::context::{ApplyResult, Context, check_digest_matches, check_length, invalid_field, invalid_stamp};
use crate::apply::journal::{Journal, text_in_event};
use crate::apply::steps::withdraw_open_request;
use crate::apply::workflow::review::verify_review_stamp;
use crate::outcome::{Outcome, Rejection};
use crate::proposal::{AuthenticatedReview, WithdrawCause, WithdrawRequest};
use crate::publish_request::{Decision, PublishRequest, RequestState};
use crate::stamp::ReviewStatement;
use crate::state::StateView;
use crate::stored_text::{self, StoredText};

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &WithdrawRequest) -> ApplyResult<StateUpdate, V> {
    let mut request = context.load_request(&command.request_id)?;
    let (caller, comment) = match &command.cause {
        // No stamp proves that the object was deleted, so the operator must not be able to close requests that have no
        // object.
        WithdrawCause::ObjectDeleted if request.object.is_none() => Err(invalid_field(
            "cause",
            "this request was not submitted through a Kubernetes object",
        ))?,
        WithdrawCause::ObjectDeleted => (None, Some(stored_text::object_deleted())),
        WithdrawCause::ByRequester(signed) => {
            verify_review_stamp(context, signed, &request, Decision::Withdraw)?;
            let caller = context.stamped_caller(&signed.statement.user, &signed.key_id)?;
            if !is_requester(context, &caller, &request)? {
                Err(invalid_stamp(not_requester_message(&caller, &request)))?;
            }
            check_digest_matches(request.digest, signed.statement.digest)?;
            (Some(caller), StoredText::comment_of(&signed.statement))
        }
        WithdrawCause::ByActor(review) => {
            let AuthenticatedReview {
                actor,
                digest,
                comment,
                is_kubernetes_login: _,
            } = review;
            check_length("comment", comment.as_deref(), ReviewStatement::MAX_COMMENT_BYTES)?;
            let caller = context.authenticated_caller(actor, &request.namespace)?;
            if !is_requester(context, &caller, &request)? {
                Err(Rejection::NotRequester {
                    principal: caller.principal().clone(),
                    requester: request.requested_by.clone(),
                })?;
            }
            check_digest_matches(request.digest, *digest)?;
            (Some(caller), StoredText::comment_of(review))
        }
    };

    match request.state {
        RequestState::PendingReview | RequestState::Approved => {}
        RequestState::Withdrawn => return Ok(unchanged_update(request)),
        state @ (RequestState::Published
        | RequestState::Rejected
        | RequestState::Superseded
        | RequestState::Unknown) => match command.cause {
            // An object may be deleted at any time; that does not change a finished request.
            WithdrawCause::ObjectDeleted => return Ok(unchanged_update(request)),
            WithdrawCause::ByRequester(_) | WithdrawCause::ByActor(_) => Err(Rejection::RequestNotPending { state })?,
        },
    }

    let mut journal = Journal::new(context);
    let comment = comment.map(|text| match &caller {
        Some(author) => text_in_event(context, author.principal(), text),
        None => text,
    });
    withdraw_open_request(context, &mut journal, caller.as_ref(), comment, &mut request);
    Ok(journal.finish(Outcome::Request(Box::new(request))))
}

/// Returns whether `caller` submitted `request`. Resolves the requester through the current aliases, which may be newer
/// than the request.
fn is_requester<V: StateView>(
    context: &Context<'_, V>,
    caller: &Caller,
    request: &PublishRequest,
) -> Result<bool, Rejection> {
    let identity = &context.cluster()?.identity;
    Ok(identity.resolve_person(&request.requested_by) == *caller.principal())
}

fn unchanged_update(request: PublishRequest) -> StateUpdate {
    StateUpdate::unchanged(Outcome::Request(Box::new(request)))
}

fn not_requester_message(caller: &Caller, request: &PublishRequest) -> String {
    format!(
        "only {} may withdraw this request, not {}",
        request.requested_by,
        caller.principal()
    )
}
