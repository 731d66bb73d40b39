//! Hands the projections' rollouts and the watch from before cluster version 5 over to the ledger.
//!
//! The ledger takes the published values for good ones. So the operator first finishes the changes that were in flight,
//! and the handover is refused if another one has been published since.

use super::moving::refuse;
use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context};
use crate::apply::journal::Journal;
use crate::apply::staging::{put_rollout, with_scope};
use crate::ids::NamespacePath;
use crate::namespace::{inheritance_chain, iter_lineage};
use crate::outcome::Outcome;
use crate::state::StateView;

pub(super) fn adopt<V: StateView>(
    context: &Context<'_, V>,
    path: &NamespacePath,
    up_to: u64,
) -> ApplyResult<StateUpdate, V> {
    let lineage = context.existing_lineage(path)?;
    let found = lineage
        .first()
        .and_then(|own| Some((own, own.settings.rollout_settings().scope()?)));
    let (own, scope) = found.ok_or_else(|| refuse(format!("{path} has no rollout")))?;
    let moved = |revision| Outcome::RolloutMoved {
        revision,
        decided: Vec::new(),
    };
    if let Some(rollout) = own.rollout_or_watch() {
        if rollout.scope == scope {
            return Ok(StateUpdate::unchanged(moved(rollout.revision)));
        }
        if !rollout.changes.is_empty() {
            Err(refuse("an earlier change is still being rolled out"))?;
        }
    }
    for provider in inheritance_chain(iter_lineage(&lineage)) {
        let is_relevant = provider.path == *path || own.rolls_out_inherited(scope);
        if is_relevant
            && context
                .view
                .content_revision(&provider.path)
                .map_err(ApplyError::Storage)?
                > up_to
        {
            Err(refuse(format!("{} has changed meanwhile", provider.path)))?;
        }
    }
    let mut journal = Journal::new(context);
    journal.put(put_rollout(own, with_scope(context, own, Some(scope))?));
    Ok(journal.finish(moved(context.position.index)))
}
