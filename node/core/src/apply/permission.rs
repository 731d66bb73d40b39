//! Checks whether a caller may act on a publish request, without performing the action.

use super::commands;
use super::context::{ApplyError, ApplyResult, Context, authorize};
use super::inheritance::{check_not_frozen, effect_of_request};
use super::workflow::review::Review;
use super::workflow::undo::{check_undo_available, check_undo_effect};
use crate::access::Action;
use crate::ids::LogPosition;
use crate::outcome::Rejection;
use crate::proposal::{Command, Proposal};
use crate::publish_request::Decision;
use crate::state::StateView;

/// Returns the rejection that the caller in `proposal` would get for approving, rejecting, publishing, withdrawing or
/// undoing now, or `None` if the caller is permitted. Unlike a dry run it does not check the content, so it is cheap
/// and needs no schema verdict.
///
/// # Errors
/// Only if `view` could not be read.
pub fn check_review_permission<V: StateView>(
    view: &V,
    position: LogPosition,
    proposal: &Proposal,
) -> Result<Option<Rejection>, V::Error> {
    match check_permission(&Context::new(view, position, proposal)?, &proposal.command) {
        Ok(()) => Ok(None),
        Err(ApplyError::Rejected(refusal)) => Ok(Some(refusal.rejection)),
        Err(ApplyError::Storage(fault)) => Err(fault),
    }
}

#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "any other command is checked by running it"
)]
fn check_permission<V: StateView>(context: &Context<'_, V>, command: &Command) -> ApplyResult<(), V> {
    match command {
        Command::ApproveRequest(command) => Ok(Review::load(context, command, Decision::Approve)?.check_approver()?),
        Command::RejectRequest(command) => Ok(Review::load(context, command, Decision::Reject)?.check_rejecter()?),
        Command::PublishApproved(command) => {
            let review = Review::load(context, command, Decision::Publish)?;
            let namespace = &review.request.namespace;
            authorize(&review.reviewer.actor, Action::Publish, &review.lineage, namespace)?;
            review.check_publisher()?;
            review.check_not_delayed(context)?;
            let effect = effect_of_request(context, &review.request, &review.lineage, None)?;
            Ok(check_not_frozen(
                context,
                Some(&review.request),
                effect.as_ref(),
                Some(&review.reviewer),
            )?)
        }
        Command::UndoRequest(command) => {
            let review = Review::load(context, command, Decision::Undo)?;
            // Check availability first, since that result is the same for every caller and channel.
            check_undo_available(context, &review.request, &review.lineage)?;
            review.authorize_undo()?;
            check_undo_effect(context, &review.request, &review.lineage, Some(&review.reviewer), None).map(drop)
        }
        other => commands::dispatch(context, other).map(drop),
    }
}
