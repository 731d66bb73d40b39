//! Has the leader encrypt the secrets of a subtree with the current key. No reader notices, so one admin is enough.

use crate::access::Action;
use crate::apply::StateUpdate;
use crate::apply::context::{ApplyResult, Context, authorize, granting_groups};
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::audit::AuditAction;
use crate::outcome::Outcome;
use crate::proposal::StartReencryption;
use crate::state::{Change, StateView};
use crate::stored_text;
use crate::sweep::Sweep;

pub(crate) fn apply<V: StateView>(
    context: &Context<'_, V>,
    command: &StartReencryption,
) -> ApplyResult<StateUpdate, V> {
    let path = &command.namespace;
    let caller = context.authenticated_caller(&command.actor, path)?;
    let lineage = context.existing_lineage(path)?;
    authorize(&caller.actor, Action::Govern, &lineage, path)?;
    let (mut cluster, outcome) = (context.cluster()?.clone(), Outcome::Swept { rows: 0 });
    if !cluster.sweeps.pending.insert(Sweep::Reencryption(path.clone())) {
        return Ok(StateUpdate::unchanged(outcome));
    }
    let mut journal = Journal::new(context);
    let groups = granting_groups(&caller.actor, Action::Govern, &lineage);
    let event = AuditEventBuilder::new(AuditAction::EntryDescribed, caller.principal(), path);
    journal.record_event(
        event
            .caller(&caller, groups)
            .comment(stored_text::reencryption_started()),
    );
    journal.put(Change::PutCluster(cluster));
    Ok(journal.finish(outcome))
}
