//! Retires a stamp key before it expires. Its record is kept, so the key cannot be registered again.

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context, invalid_field};
use crate::apply::governance::stamp_key::write_stamp_key;
use crate::apply::journal::Journal;
use crate::cluster::StampKey;
use crate::cluster_version::Feature;
use crate::ids::Timestamp;
use crate::outcome::{Outcome, Rejection};
use crate::proposal::RetireStampKey;
use crate::state::StateView;
use crate::stored_text;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &RetireStampKey) -> ApplyResult<StateUpdate, V> {
    let retirement = &command.order;
    context.verify_stamp(retirement, |statement| &statement.cluster_id)?;
    let key_id = retirement.statement.key_id.clone();
    if key_id == retirement.key_id {
        Err(invalid_field(
            "keyId",
            "a key cannot retire itself: the cluster might be left with none",
        ))?;
    }
    let Some(key) = context.view.stamp_key(&key_id).map_err(ApplyError::Storage)? else {
        return Err(Rejection::UnknownStampKey { key_id })?;
    };
    let outcome = Outcome::StampKeyRetired { key_id };
    if key.not_after < context.clock {
        return Ok(StateUpdate::unchanged(outcome));
    }
    let not_after = if context.has(Feature::TimeResets) {
        // No reset of the time goes back this far.
        Timestamp::default()
    } else {
        // Expire the key one millisecond in the past, because later log entries can have the same time as this one.
        Timestamp::from_millis(context.time.as_millis() - 1)
    };
    let mut journal = Journal::new(context);
    // Audited as a registration: release 0.1 clients cannot read an audit log that has an unknown action.
    let comment = stored_text::stamp_key_retired(&key.key_id, &retirement.key_id);
    write_stamp_key(&mut journal, &StampKey { not_after, ..key }, comment);
    Ok(journal.finish(outcome))
}
