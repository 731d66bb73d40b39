//! Approves or rejects a request, provided that it is an erasure.

use crate::apply::StateUpdate;
use crate::apply::commands::request::{approve_request, reject_request};
use crate::apply::context::{ApplyResult, Context, invalid_field};
use crate::proposal::DecideErasure;
use crate::state::StateView;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &DecideErasure) -> ApplyResult<StateUpdate, V> {
    let id = &command.review.request_id;
    if context.load_request(id)?.erasure().is_none() {
        Err(invalid_field("id", format!("request {id} is no erasure")))?;
    }
    if command.is_approval {
        approve_request::apply(context, &command.review)
    } else {
        reject_request::apply(context, &command.review)
    }
}
