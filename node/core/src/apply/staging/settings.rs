//! Starts, adjusts and ends a namespace's rollout as its settings change.
//!
//! A ledger's *scope* says whom it protects: HTTP readers, projected `ConfigMap`s, both, or nobody if it only watches.
//! A new ledger starts with the changes that an ancestor's rollout still withholds from the namespace, so that adding a
//! rollout releases nothing.

use std::sync::Arc;

use crate::apply::context::{ApplyError, ApplyResult, Context};
use crate::apply::unsettled::check_rollout_can_go;
use crate::namespace::{ConfigNamespace, inheritance_chain, iter_lineage};
use crate::rollout::{ChangeState, Rollout, WithheldChange, governing_rollout};
use crate::rollout_settings::RolloutScope;
use crate::state::StateView;

/// Makes the rollout of `namespace` match its settings, and restarts an attempt whose stage is gone.
pub(super) fn follow_settings<V: StateView>(
    context: &Context<'_, V>,
    namespace: &mut ConfigNamespace,
) -> ApplyResult<(), V> {
    let scope = wanted_scope(context, namespace)?;
    if scope != namespace.rollout_or_watch().map(|rollout| rollout.scope) {
        namespace.rollout = Some(Arc::new(with_scope(context, namespace, scope)?));
    }
    let stored = context.view.namespace(&namespace.path).map_err(ApplyError::Storage)?;
    // A rollout that only now begins to cover inherited values must also withhold what the ancestor's rollout does.
    let inherits = |found: &ConfigNamespace| Some(found.rolls_out_inherited(found.active_rollout()?.scope));
    if stored.as_deref().and_then(inherits) == Some(false)
        && inherits(namespace) == Some(true)
        && let Some(rollout) = namespace.active_rollout().cloned()
    {
        namespace.rollout = Some(Arc::new(with_withheld_above(context, namespace, rollout)?));
    }
    if let Some(plan) = namespace.rollout_plan()
        && let Some(rollout) = &mut namespace.rollout
        && let Some(attempt) = &rollout.attempt
        && plan.position(attempt.stage.as_deref()).is_none()
    {
        Arc::make_mut(rollout).stop(&ChangeState::Queued, context.position.index);
    }
    Ok(())
}

/// Decides which settings the ledger runs. Projections and the watch need an operator, and those from before cluster
/// version 5 stay with it until it has finished their running changes and hands them over.
///
/// Returns `None` if the namespace needs no ledger. Normally that is the scope that its settings ask for. It is limited
/// to HTTP readers if no `ConfigNamespace` object manages the namespace, or until the operator's handover.
fn wanted_scope<V: StateView>(
    context: &Context<'_, V>,
    namespace: &ConfigNamespace,
) -> ApplyResult<Option<RolloutScope>, V> {
    let scope_of = |found: &ConfigNamespace| found.rollout_or_watch().map(|rollout| rollout.scope);
    let rollout_settings = namespace.settings.rollout_settings();
    let full = rollout_settings.scope();
    // A ledger that covers more than HTTP readers has had its handover, so it follows the settings directly.
    if full == scope_of(namespace) || scope_of(namespace).is_some_and(|scope| scope != RolloutScope::Readers) {
        return Ok(full);
    }
    let stored = context.view.namespace(&namespace.path).map_err(ApplyError::Storage)?;
    let awaits_handover =
        stored.is_some_and(|stored| stored.settings.rollout_settings().awaits_handover(scope_of(&stored)));
    if awaits_handover || namespace.claim.is_none() {
        return Ok(rollout_settings.rollout.map(|_| RolloutScope::Readers));
    }
    Ok(full)
}

/// Returns the ledger of `namespace` once it has this `scope`, or once it is removed.
pub(in crate::apply) fn with_scope<V: StateView>(
    context: &Context<'_, V>,
    namespace: &ConfigNamespace,
    scope: Option<RolloutScope>,
) -> ApplyResult<Rollout, V> {
    // This refuses to narrow or remove a rollout while that would release a failed change.
    check_rollout_can_go(context, namespace, scope)?;
    let mut rollout = match (scope, namespace.active_rollout()) {
        (Some(scope), Some(rollout)) => Rollout {
            scope,
            ..rollout.clone()
        },
        (Some(scope), None) => {
            // `covered` has the changes whose keys later ones have overwritten, and which return if those are undone.
            let earlier = namespace.rollout.iter().flat_map(|earlier| &earlier.covered);
            let new = Rollout {
                enabled_at: Some(context.position.index),
                scope,
                covered: earlier.cloned().collect(),
                ..Rollout::default()
            };
            with_withheld_above(context, namespace, new)?
        }
        (None, Some(removed)) => {
            // An undo must not bring back a failed change, even without the rollout.
            let failed = removed.covered.iter().filter(|change| change.has_failed());
            Rollout {
                covered: failed.cloned().collect(),
                scope: removed.scope,
                ..Rollout::default()
            }
        }
        (None, None) => Rollout::default(),
    };
    rollout.mark_switched(context.position.index);
    Ok(rollout)
}

/// Adds to `rollout` what an ancestor's has so far withheld from the readers of `namespace`.
fn with_withheld_above<V: StateView>(
    context: &Context<'_, V>,
    namespace: &ConfigNamespace,
    mut rollout: Rollout,
) -> ApplyResult<Rollout, V> {
    let path = &namespace.path;
    let index = context.position.index;
    let lineage = context.lineage(path)?;
    let ancestors = iter_lineage(&lineage).filter(|ancestor| ancestor.path != *path);
    let providers = inheritance_chain([namespace].into_iter().chain(ancestors));
    let Some((_, governing)) = governing_rollout(providers.skip(1)) else {
        return Ok(rollout);
    };
    let is_selected = governing
        .attempt
        .as_ref()
        .is_some_and(|attempt| attempt.selects_namespace(path));
    let mut governing = governing.clone();
    // These readers already have the paused changes, and the running ones if a stage has selected their namespace.
    // Accept those in a copy of the ancestor's ledger, which leaves only what is withheld from them.
    let served = governing.indexes(|change| change.is_paused() || (is_selected && change.is_running()));
    governing.accept(&served, index);
    for change in governing.entries() {
        let is_known = rollout.entries().any(|known| known.index == change.index);
        if !is_known
            && (change.namespace == *path
                || (path.is_below(&change.namespace) && namespace.rolls_out_inherited(rollout.scope)))
        {
            rollout.changes.push(WithheldChange {
                state: ChangeState::Queued,
                deployed_to: None,
                ..change.clone()
            });
        }
    }
    rollout.sort_entries();
    Ok(rollout)
}
