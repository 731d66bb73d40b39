//! Adds a stamp key that a current one has signed. Keys overlap, and each has an end.

use crate::apply::Accepted;
use crate::apply::context::{Context, Step};
use crate::apply::governance::stamp_key::{is_known, record};
use crate::apply::journal::Journal;
use crate::outcome::Outcome;
use crate::proposal::RegisterStampKey;
use crate::state::StateView;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &RegisterStampKey) -> Step<Accepted, V> {
    let key = &command.key.statement.key;
    let outcome = Outcome::StampKeyRegistered {
        key_id: key.key_id.clone(),
    };
    context.verify(&command.key, |statement| &statement.cluster_id)?;
    if is_known(context, key)? {
        return Ok(Accepted::unchanged(outcome));
    }
    let mut journal = Journal::new(context);
    record(&mut journal, key, &format!("signed by {}", command.key.key_id));
    Ok(journal.accept(outcome))
}
