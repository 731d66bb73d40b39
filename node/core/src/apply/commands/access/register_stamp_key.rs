//! Registers a stamp key that a current key has signed. Keys overlap during rotation, and each one expires.

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyResult, Context};
use crate::apply::governance::stamp_key::{is_registered, write_stamp_key};
use crate::apply::journal::Journal;
use crate::outcome::Outcome;
use crate::proposal::RegisterStampKey;
use crate::state::StateView;
use crate::stored_text;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &RegisterStampKey) -> ApplyResult<StateUpdate, V> {
    let key = &command.key.statement.key;
    let outcome = Outcome::StampKeyRegistered {
        key_id: key.key_id.clone(),
    };
    context.verify_stamp(&command.key, |statement| &statement.cluster_id)?;
    if is_registered(context, key)? {
        return Ok(StateUpdate::unchanged(outcome));
    }
    let mut journal = Journal::new(context);
    write_stamp_key(
        &mut journal,
        key,
        stored_text::stamp_key_signed(&key.key_id, &command.key.key_id),
    );
    Ok(journal.finish(outcome))
}
