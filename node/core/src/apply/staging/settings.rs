//! Starts, adjusts and ends a namespace's rollout as its settings change.

use std::sync::Arc;

use crate::apply::context::{ApplyResult, Context};
use crate::apply::unsettled::check_rollout_can_go;
use crate::namespace::{ConfigNamespace, iter_lineage};
use crate::rollout::{HeldChange, HeldState, Rollout, governing_rollout};
use crate::state::StateView;

/// Makes the rollout of `namespace` match its settings, and restarts an attempt whose stage is gone.
pub(super) fn follow_settings<V: StateView>(
    context: &Context<'_, V>,
    namespace: &mut ConfigNamespace,
) -> ApplyResult<(), V> {
    let index = context.position.index;
    let mut rollout = match (namespace.settings.safeguards().rollout, namespace.active_rollout()) {
        (None, None) => return Ok(()),
        (None, Some(removed)) => {
            check_rollout_can_go(namespace)?;
            // An undo must not bring back a failed change, even without the rollout.
            let failed = removed.covered.iter().filter(|change| change.has_failed());
            Rollout {
                covered: failed.cloned().collect(),
                ..Rollout::default()
            }
        }
        (Some(_), None) => new_rollout(context, namespace)?,
        (Some(rules), Some(rollout)) => {
            let attempt = rollout.attempt.as_ref();
            if attempt.is_none_or(|attempt| rules.position(attempt.stage.as_deref()).is_some()) {
                return Ok(());
            }
            rollout.clone()
        }
    };
    rollout.stop(&HeldState::Queued, index);
    namespace.rollout = Some(Arc::new(rollout));
    Ok(())
}

/// Builds a rollout that withholds what an ancestor's has so far withheld from the readers of `namespace`.
fn new_rollout<V: StateView>(context: &Context<'_, V>, namespace: &ConfigNamespace) -> ApplyResult<Rollout, V> {
    let path = &namespace.path;
    let index = context.position.index;
    let mut rollout = Rollout {
        enabled_at: Some(index),
        covered: namespace
            .rollout
            .iter()
            .flat_map(|earlier| &earlier.covered)
            .cloned()
            .collect(),
        ..Rollout::default()
    };
    let lineage = context.lineage(path)?;
    let ancestors = iter_lineage(&lineage).filter(|ancestor| ancestor.path != *path);
    let Some((_, governing)) = governing_rollout([namespace].into_iter().chain(ancestors)) else {
        return Ok(rollout);
    };
    let is_selected = governing
        .attempt
        .as_ref()
        .is_some_and(|attempt| attempt.selects_namespace(path));
    let mut governing = governing.clone();
    let served = governing.indexes(|change| change.is_paused() || (is_selected && change.is_running()));
    governing.accept(&served, index);
    for change in governing.entries() {
        let is_known = rollout.covered.iter().any(|known| known.index == change.index);
        if !is_known && (change.namespace == *path || path.is_below(&change.namespace)) {
            rollout.changes.push(HeldChange {
                state: HeldState::Queued,
                ..change.clone()
            });
        }
    }
    rollout.sort_entries();
    Ok(rollout)
}
