//! Handles the periodic divergence check. The handler changes no state; the store does the check, by comparing the
//! replicas' hashes of the entries applied so far.

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyResult, Context};
use crate::outcome::Outcome;
use crate::state::StateView;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>) -> ApplyResult<StateUpdate, V> {
    context.cluster()?;
    Ok(StateUpdate::unchanged(Outcome::ReplicasCompared))
}
