//! Undoes a published request on behalf of its requester or a publisher. This is allowed only within the undo window,
//! and needs no further approval.

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyResult, Context};
use crate::apply::workflow::review::Review;
use crate::apply::workflow::undo::{UndoInput, apply_undo};
use crate::proposal::ReviewRequest;
use crate::publish_request::Decision;
use crate::state::StateView;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &ReviewRequest) -> ApplyResult<StateUpdate, V> {
    let review = Review::load(context, command, Decision::Undo)?;
    let groups = review.authorize_undo()?;
    let input = UndoInput {
        request: review.request,
        lineage: &review.lineage,
        caller: Some((&review.reviewer, groups)),
        comment: review.comment,
        is_expiry: false,
        verdict: command.verdict.as_ref(),
    };
    apply_undo(context, input)
}
