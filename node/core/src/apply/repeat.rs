//! Repeats of a call: the first answer again, and nothing twice.

use std::collections::BTreeSet;

use crate::idempotency::IdempotencyRecord;
use crate::ids::Timestamp;
use crate::outcome::Rejection;
use crate::proposal::Proposal;
use crate::state::{Change, StateView};

use super::Accepted;
use super::context::{Context, Step, Stop};

/// Most ended records that one entry forgets; each entry adds at most one.
const MOST_FORGOTTEN: usize = 4;

/// The answer to the same call before; none if this is the first.
pub(crate) fn known<V: StateView>(context: &Context<'_, V>, proposal: &Proposal) -> Step<Option<Accepted>, V> {
    let Some(asked) = proposal.idempotency else {
        return Ok(None);
    };
    let record = context.view.idempotency(asked.key).map_err(Stop::Fault)?;
    match record.filter(|record| context.time <= record.ends_at) {
        Some(record) if record.fingerprint == asked.fingerprint => Ok(Some(Accepted::unchanged(record.outcome))),
        Some(_) => Err(Rejection::IdempotencyKeyReused)?,
        None => Ok(None),
    }
}

/// Remembers what came of a call that carries a key, and forgets a few that are too old to be repeated.
pub(crate) fn remember<V: StateView>(
    context: &Context<'_, V>,
    proposal: &Proposal,
    mut accepted: Accepted,
) -> Step<Accepted, V> {
    let Some(asked) = proposal.idempotency else {
        return Ok(accepted);
    };
    let ended = context.view.ended_idempotency(context.time, MOST_FORGOTTEN);
    let ended = ended.map_err(Stop::Fault)?.into_iter();
    // The earlier record of this key goes in any case: its end would take the new one with it.
    let earlier = context.view.idempotency(asked.key).map_err(Stop::Fault)?;
    let gone: BTreeSet<_> = ended
        .chain(earlier.map(|record| (record.ends_at, record.key)))
        .collect();
    let forgotten = gone
        .into_iter()
        .map(|(ends_at, key)| Change::DeleteIdempotency { ends_at, key });
    accepted.changes.extend(forgotten);
    accepted
        .changes
        .push(Change::PutIdempotency(Box::new(IdempotencyRecord {
            key: asked.key,
            fingerprint: asked.fingerprint,
            outcome: accepted.outcome.clone(),
            position: context.at,
            ends_at: Timestamp::from_millis(context.time.as_millis() + IdempotencyRecord::LIFE_MS),
        })));
    Ok(accepted)
}
