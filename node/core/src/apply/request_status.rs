//! Tells readers whether a request is outdated or can be undone, by the same checks that approving and undoing use.

use super::context::{ApplyError, ApplyResult, Context};
use super::workflow::decide::stale_reason;
use super::workflow::undo::check_undo_available;
use crate::effect::Effect;
use crate::ids::Timestamp;
use crate::publish_request::PublishRequest;
use crate::state::StateView;

/// Returns why an open request can no longer be published. Without its `effect`, changes of the inherited values that
/// it reveals are not noticed.
pub fn outdated_reason<V: StateView>(
    view: &V,
    request: &PublishRequest,
    effect: Option<&Effect>,
) -> Result<Option<String>, V::Error> {
    if request.state.is_final() {
        return Ok(None);
    }
    let context = Context::for_reading(view, view.audit_head()?.time)?;
    Ok(unless_rejected::<_, V>(stale_reason(&context, request, effect))?
        .flatten()
        .map(String::from))
}

/// Returns the end of the request's undo window, if it is open at `now` and none of the keys has changed since.
pub fn undoable_until<V: StateView>(
    view: &V,
    request: &PublishRequest,
    now: Timestamp,
) -> Result<Option<Timestamp>, V::Error> {
    if !request.options.allows_undo() {
        return Ok(None);
    }
    let context = Context::for_reading(view, now)?;
    let lineage = context.existing_lineage(&request.namespace);
    unless_rejected::<_, V>(lineage.and_then(|lineage| check_undo_available(&context, request, &lineage)))
}

fn unless_rejected<T, V: StateView>(result: ApplyResult<T, V>) -> Result<Option<T>, V::Error> {
    match result {
        Ok(value) => Ok(Some(value)),
        Err(ApplyError::Rejected(_)) => Ok(None),
        Err(ApplyError::Storage(fault)) => Err(fault),
    }
}
