//! Records one try to deliver a webhook: when the next one is due, or that none is.

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context};
use crate::apply::journal::{Journal, load_target_health};
use crate::outcome::Outcome;
use crate::proposal::RecordDelivery;
use crate::state::{Change, StateView};

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &RecordDelivery) -> ApplyResult<StateUpdate, V> {
    context.cluster()?;
    let delivery = context
        .view
        .delivery(&command.delivery_id)
        .map_err(ApplyError::Storage)?;
    // A repeat, or the word of a sender that was deposed in between: counted already.
    let Some(delivery) = delivery.filter(|delivery| delivery.attempts == command.attempt) else {
        return Ok(StateUpdate::unchanged(Outcome::DeliveryRecorded));
    };
    let mut health = load_target_health(context, &delivery)?;
    let after = delivery.after_attempt(command.result, context.time, command.jitter_permille);
    health.record_attempt(&after, command.result, context.time);
    let mut journal = Journal::new(context);
    journal.put(Change::PutTargetHealth(Box::new(health)));
    journal.put(if after.state.is_final() {
        Change::DeleteDelivery { id: after.id }
    } else {
        Change::PutDelivery(Box::new(after))
    });
    Ok(journal.finish(Outcome::DeliveryRecorded))
}
