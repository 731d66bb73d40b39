//! Records one webhook delivery attempt, and schedules the retry or removes the finished delivery.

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
    // Ignore an attempt that was already counted: the command is a duplicate, or comes from a former leader.
    let Some(delivery) = delivery.filter(|delivery| delivery.attempts == command.attempt) else {
        return Ok(StateUpdate::unchanged(Outcome::DeliveryRecorded));
    };
    let mut health = load_target_health(context, &delivery)?;
    let updated = delivery.after_attempt(command.result, context.time, command.jitter_permille);
    health.record_attempt(&updated, command.result, context.time);
    let mut journal = Journal::new(context);
    journal.put(Change::PutTargetHealth(Box::new(health)));
    journal.put(if updated.state.is_final() {
        Change::DeleteDelivery { id: updated.id }
    } else {
        Change::PutDelivery(Box::new(updated))
    });
    Ok(journal.finish(Outcome::DeliveryRecorded))
}
