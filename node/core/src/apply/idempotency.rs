//! Makes writes with an `Idempotency-Key` safe to retry: a retry gets the stored outcome and changes nothing.

use std::collections::BTreeSet;

use crate::idempotency::IdempotencyRecord;
use crate::ids::Timestamp;
use crate::outcome::Rejection;
use crate::proposal::Proposal;
use crate::state::{Change, StateView};

use super::StateUpdate;
use super::context::{ApplyError, ApplyResult, Context};

/// Maximum expired idempotency records that one log entry deletes. An entry adds at most one record, so pruning keeps
/// up.
const MAX_PRUNED_RECORDS: usize = 4;

/// Returns the stored outcome if `proposal` retries an earlier write. Fails if its key was used for a different write.
pub(crate) fn replay_stored_outcome<V: StateView>(
    context: &Context<'_, V>,
    proposal: &Proposal,
) -> ApplyResult<Option<StateUpdate>, V> {
    let Some(idempotency) = proposal.idempotency else {
        return Ok(None);
    };
    let record = context.view.idempotency(idempotency.key).map_err(ApplyError::Storage)?;
    match record.filter(|record| context.time <= record.ends_at) {
        Some(record) if record.fingerprint == idempotency.fingerprint => {
            Ok(Some(StateUpdate::unchanged(record.outcome)))
        }
        Some(_) => Err(Rejection::IdempotencyKeyReused)?,
        None => Ok(None),
    }
}

/// Adds the idempotency record of an accepted write to `update`, and prunes a few expired records.
pub(crate) fn record_outcome<V: StateView>(
    context: &Context<'_, V>,
    proposal: &Proposal,
    mut update: StateUpdate,
) -> ApplyResult<StateUpdate, V> {
    let Some(idempotency) = proposal.idempotency else {
        return Ok(update);
    };
    let expired = context.view.ended_idempotency(context.time, MAX_PRUNED_RECORDS);
    let expired = expired.map_err(ApplyError::Storage)?.into_iter();
    // Always delete this key's earlier record, or pruning it later would delete the new one too.
    let earlier = context.view.idempotency(idempotency.key).map_err(ApplyError::Storage)?;
    let obsolete: BTreeSet<_> = expired
        .chain(earlier.map(|record| (record.ends_at, record.key)))
        .collect();
    let deletions = obsolete
        .into_iter()
        .map(|(ends_at, key)| Change::DeleteIdempotency { ends_at, key });
    update.changes.extend(deletions);
    update.changes.push(Change::PutIdempotency(Box::new(IdempotencyRecord {
        key: idempotency.key,
        fingerprint: idempotency.fingerprint,
        outcome: update.outcome.clone(),
        position: context.position,
        ends_at: Timestamp::from_millis(context.time.as_millis() + IdempotencyRecord::TTL_MS),
    })));
    Ok(update)
}
