//! Adds a stamp key with the approval of two root admins who log in to the nodes directly.
//!
//! This is the recovery path when no current key is left to sign the next one, or the current key cannot be trusted.

use crate::access::Action;
use crate::apply::StateUpdate;
use crate::apply::context::{ApplyResult, Context, authorize};
use crate::apply::governance::request;
use crate::apply::governance::stamp_key::is_registered;
use crate::apply::journal::Journal;
use crate::ids::NamespacePath;
use crate::outcome::Outcome;
use crate::proposal::AddStampKey;
use crate::publish_request::GovernanceChange;
use crate::state::StateView;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &AddStampKey) -> ApplyResult<StateUpdate, V> {
    let root = NamespacePath::root();
    let caller = context.authenticated_caller(&command.actor, &root)?;
    let lineage = context.lineage(&root)?;
    authorize(&caller.actor, Action::Govern, &lineage, &root)?;
    if is_registered(context, &command.key)? {
        let key_id = command.key.key_id.clone();
        return Ok(StateUpdate::unchanged(Outcome::StampKeyRegistered { key_id }));
    }
    let change = GovernanceChange::StampKey(command.key.clone());
    request::open_governance_request(context, Journal::new(context), &caller, &lineage, change)
}
