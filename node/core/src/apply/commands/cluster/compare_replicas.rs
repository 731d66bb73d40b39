//! Has the replicas compare what they have come to. Nothing changes by it: what is compared is how the entries before were
//! applied, which the store knows.

use crate::apply::Accepted;
use crate::apply::context::{Context, Step};
use crate::outcome::Outcome;
use crate::state::StateView;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>) -> Step<Accepted, V> {
    context.cluster()?;
    Ok(Accepted::unchanged(Outcome::ReplicasCompared))
}
