//! Has the replicas compare what they have come to. Nothing changes by it: what is compared is how the entries before were
//! applied, which the store knows.

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyResult, Context};
use crate::outcome::Outcome;
use crate::state::StateView;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>) -> ApplyResult<StateUpdate, V> {
    context.cluster()?;
    Ok(StateUpdate::unchanged(Outcome::ReplicasCompared))
}
