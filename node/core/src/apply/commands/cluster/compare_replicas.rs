//! Handles the periodic divergence check. It changes no state: the store compares how the earlier entries were applied.

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyResult, Context};
use crate::outcome::Outcome;
use crate::state::StateView;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>) -> ApplyResult<StateUpdate, V> {
    context.cluster()?;
    Ok(StateUpdate::unchanged(Outcome::ReplicasCompared))
}
