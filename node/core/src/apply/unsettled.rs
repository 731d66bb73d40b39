//! Refuses the commands that cannot be combined with an unsettled change. Each refusal names that change, and the command
//! that settles it. Before cluster version 5, nothing here refuses.
//!
//! Readers may get the value beneath an [unsettled](crate::unsettled::Unsettled) change. For example, `/shop/eu` may
//! not delete its override of a key while the value in `/shop` is temporary: its reviewers would see one value, and its
//! pods would soon get another.

use std::sync::Arc;

use super::context::{ApplyError, ApplyResult, Context, Lineage};
use super::refusal::Refusal;
use crate::cluster_version::Feature;
use crate::deploy::DeployRecord;
use crate::effect::{Edit, inheriting_descendants};
use crate::ids::{ConfigKey, NamespacePath};
use crate::namespace::{ConfigNamespace, inheritance_chain, iter_lineage};
use crate::outcome::Rejection;
use crate::publish_request::PublishRequest;
use crate::rollout::WithheldChange;
use crate::rollout_settings::RolloutScope;
use crate::state::StateView;
use crate::stored_text;
use crate::unsettled::{History, Stack, Unsettled, Withheld};

/// Looks for something among the unsettled changes that concern the readers at and below `path`. Finds nothing before
/// cluster version 5.
pub(super) fn search<'v, V: StateView, T: Default>(
    context: &Context<'v, V>,
    path: &NamespacePath,
    find: impl FnOnce(&mut History<'v, V>, &Withheld) -> Result<T, V::Error>,
) -> ApplyResult<T, V> {
    if !context.has(Feature::UnsettledChanges) {
        return Ok(T::default());
    }
    context.with_history(|history| {
        let withheld = history.withheld_around(path)?;
        find(history, &withheld)
    })
}

/// Like [`check_reveals_settled_values`], for what `request` publishes.
pub(super) fn check_request_reveals_settled_values<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
    lineage: &Lineage,
) -> ApplyResult<(), V> {
    let edit = match request.spec() {
        Some(_) => Some(Edit::Values(request.effective_values())),
        None => lineage.first().and_then(|own| request.to_edit(own)),
    };
    edit.map_or(Ok(()), |edit| check_reveals_settled_values(context, lineage, &edit))
}

/// Rejects an edit that would give readers a stored value which is unsettled. Its reviewers would see one value, and
/// applications could get another.
pub(super) fn check_reveals_settled_values<V: StateView>(
    context: &Context<'_, V>,
    lineage: &Lineage,
    edit: &Edit<'_>,
) -> ApplyResult<(), V> {
    let Some((own, ancestors)) = lineage.split_first() else {
        return Ok(());
    };

    let path = &own.path;
    let refusal = match edit {
        Edit::Values(values) if own.settings.governance.inherit && values.iter().any(|(_, value)| value.is_none()) => {
            search(context, path, |history, withheld| {
                for (key, _) in values.iter().filter(|(_, value)| value.is_none()) {
                    // If the override can still go away, the inherited values have been checked against this
                    // namespace's rules already. Only a lasting override has kept them from that.
                    if history.is_sure_to_have_value(path, key, withheld)?
                        && let Some(change) = history.inheritable(ancestors, key, withheld)?.unsettled.first()
                    {
                        return Ok(Some(Refusal::unsettled(
                            change,
                            stored_text::would_inherit_unsettled(key),
                        )));
                    }
                }
                Ok(None)
            })?
        }
        Edit::Settings(settings) if settings.governance.inherit => search(context, path, |history, withheld| {
            let found = find_unsettled_inheritance(context.view, history, withheld, path, ancestors)?;
            Ok(found.map(|change| Refusal::unsettled(&change, stored_text::would_inherit_unsettled(path))))
        })?,

        Edit::Final(key, is_final)
            if *is_final
                != context
                    .non_plain_entry(path, key)?
                    .is_some_and(|entry| entry.meta.is_final) =>
        {
            search(context, path, |history, withheld| {
                if *is_final
                    && context.has(Feature::OneActivation)
                    && let Some(change) = find_temporary_override(context.view, history, withheld, path, key)?
                {
                    return Ok(Some(Refusal::unsettled(
                        &change,
                        stored_text::final_would_hide_temporary(key),
                    )));
                }
                let stack = history.stack(path, key, withheld)?;
                let newest = stack.as_ref().and_then(|stack| stack.changes().next());
                Ok(newest.map(|change| Refusal::unsettled(change, stored_text::final_waits_for(key))))
            })?
        }

        Edit::Settings(_) => search(context, path, |history, withheld| {
            refuse_leaving_ancestors(history, withheld, path, ancestors)
        })?,
        Edit::Values(_) | Edit::Final(..) | Edit::Create => None,
    };

    refusal.map_or(Ok(()), |refusal| Err(refusal.into()))
}

fn find_temporary_override<V: StateView>(
    view: &V,
    history: &mut History<'_, V>,
    withheld: &Withheld,
    path: &NamespacePath,
    key: &ConfigKey,
) -> Result<Option<Arc<Unsettled>>, V::Error> {
    for descendant in inheriting_descendants(view, path)? {
        let stack = history.stack(&descendant.path, key, withheld)?;
        let temporary = stack
            .iter()
            .flat_map(Stack::layers)
            .find_map(|layer| layer.temporary.clone());
        if temporary.is_some() {
            return Ok(temporary);
        }
    }
    Ok(None)
}

/// Rejects taking `path` from the rollouts of its `ancestors` while one withholds a change that was made at or below it.
pub(super) fn check_subtree_leaves_no_rollout(path: &NamespacePath, ancestors: &Lineage) -> Result<(), Refusal> {
    let above = Withheld::by(ancestors.iter().rev());
    let can_be_served = |change: &WithheldChange| change.keys().next().is_some() || !change.hidden_by.is_empty();
    let is_own = |change: &WithheldChange| change.namespace == *path || change.namespace.is_below(path);
    let mut changes = above.changes().iter();
    match changes.find(|unsettled| is_own(&unsettled.change) && can_be_served(&unsettled.change)) {
        Some(own) => Err(Refusal::unsettled(own, stored_text::would_leave_rollout(path))),
        None => Ok(()),
    }
}

/// Without inheritance, the ancestors' rollouts no longer withhold anything from `path`, and its readers lose the keys
/// that the ancestors have deleted only for now.
fn refuse_leaving_ancestors<V: StateView>(
    history: &mut History<'_, V>,
    withheld: &Withheld,
    path: &NamespacePath,
    ancestors: &Lineage,
) -> Result<Option<Refusal>, V::Error> {
    if let Err(refusal) = check_subtree_leaves_no_rollout(path, ancestors) {
        return Ok(Some(refusal));
    }
    for ancestor in inheritance_chain(iter_lineage(ancestors)) {
        for key in history.keys_ever_written(&ancestor.path)? {
            if let Some(deletion) = history.unsettled_deletion(&ancestor.path, &key, withheld)?
                && !history.is_sure_to_have_value(path, &key, withheld)?
            {
                return Ok(Some(Refusal::unsettled(
                    &deletion,
                    stored_text::would_lose_key(path, &key),
                )));
            }
        }
    }
    Ok(None)
}

fn find_unsettled_inheritance<V: StateView>(
    view: &V,
    history: &mut History<'_, V>,
    withheld: &Withheld,
    path: &NamespacePath,
    ancestors: &Lineage,
) -> Result<Option<Arc<Unsettled>>, V::Error> {
    for ancestor in inheritance_chain(iter_lineage(ancestors)) {
        for key in history.keys_ever_written(&ancestor.path)? {
            let is_final = view
                .described_entry(&ancestor.path, &key)?
                .is_some_and(|entry| entry.meta.is_final);
            if let Some(change) = history.inheritable(ancestors, &key, withheld)?.unsettled.first()
                && (is_final || !history.is_sure_to_have_value(path, &key, withheld)?)
            {
                return Ok(Some(Arc::clone(change)));
            }
        }
    }
    Ok(None)
}

/// Rejects overriding a key that `ancestor` does not publish as final, if it is or will again be final for some
/// readers.
///
/// That happens while the deletion of a final key is unsettled (`is_marked_final`), or while a rollout withholds the
/// clearing of its flag.
pub(super) fn check_not_final_beneath<V: StateView>(
    context: &Context<'_, V>,
    lineage: &Lineage,
    ancestor: &NamespacePath,
    key: &ConfigKey,
    is_marked_final: bool,
) -> ApplyResult<(), V> {
    let may_be_final = is_marked_final || lineage.iter().any(|namespace| namespace.rollout.is_some());
    if !may_be_final || !context.has(Feature::UnsettledChanges) {
        return Ok(());
    }
    let hiding = context.with_history(|history| {
        let withheld = history.withheld_in(lineage);
        if is_marked_final {
            history.unsettled_deletion(ancestor, key, &withheld)
        } else {
            Ok(withheld.flipping_final(ancestor, key).cloned())
        }
    })?;
    hiding.map_or(Ok(()), |change| {
        Err(Refusal::unsettled(&change, stored_text::can_still_be_final(key, ancestor)).into())
    })
}

/// Rejects a direct write of a key that an active standby change has set. `last` is the key's last version.
pub(super) fn check_replaces_no_activation<V: StateView>(
    context: &Context<'_, V>,
    namespace: &NamespacePath,
    key: &ConfigKey,
    last: u64,
) -> ApplyResult<(), V> {
    if last == 0
        || context
            .view
            .temporary_version(namespace, key, last)
            .map_err(ApplyError::Storage)?
            .is_none()
    {
        return Ok(());
    }
    let stack = search(context, namespace, |history, _| {
        history.stack(namespace, key, &Withheld::default())
    })?;
    match stack
        .iter()
        .flat_map(Stack::changes)
        .find(|unsettled| unsettled.change.is_activation())
    {
        Some(activation) => Err(Refusal::unsettled(activation, stored_text::replacing_needs_review(key)))?,
        None => Ok(()),
    }
}

/// Rejects a direct write that adds an override of a key which an ancestor's active standby change has set.
pub(super) fn check_overrides_no_activation<V: StateView>(
    context: &Context<'_, V>,
    lineage: &Lineage,
    key: &ConfigKey,
) -> ApplyResult<(), V> {
    if !context.has(Feature::OneActivation) {
        return Ok(());
    }
    match context.with_history(|history| history.inherited_activation(lineage, key))? {
        Some(activation) => Err(Refusal::unsettled(
            &activation,
            stored_text::overriding_needs_review(key),
        ))?,
        None => Ok(()),
    }
}

/// Rejects giving `changes` to every reader for good, if that would make a temporary value permanent.
pub(super) fn check_delivers_no_trial<'c, V: StateView>(
    context: &Context<'_, V>,
    changes: impl Iterator<Item = &'c WithheldChange>,
) -> ApplyResult<(), V> {
    let trials = DeployRecord::trials(context.view, changes).map_err(ApplyError::Storage)?;
    let Some(trial) = trials.first() else { return Ok(()) };
    let detail = format!(
        "{} tests a deploy together with a temporary value, which it must not make permanent; the operator delivers that \
         deploy after its last stage, or you can abort it",
        trial.name()
    );
    Err(Rejection::RolloutRefused { detail })?
}

/// Rejects narrowing the rollout of `namespace` to the scope `next` while that would release a failed change, now or at
/// an expiry.
pub(super) fn check_rollout_can_go<V: StateView>(
    context: &Context<'_, V>,
    namespace: &ConfigNamespace,
    next: Option<RolloutScope>,
) -> ApplyResult<(), V> {
    let Some(rollout) = namespace.active_rollout() else {
        return Ok(());
    };
    // A team that moves from a projection's rollout to `spec.rollout` must settle its failures first, too.
    if next == Some(rollout.scope) || next == Some(RolloutScope::ReadersAndConfigMaps) {
        return Ok(());
    }

    match rollout.unfinished().find(|change| change.has_failed()) {
        Some(failed) => Err(Unsettled::in_rollout(&namespace.path, failed)
            .refuse("removing the rollout would give a failed change to every application"))?,
        None => check_delivers_no_trial(context, rollout.unfinished()),
    }
}

/// Returns whether `namespace` has a live key, or a deleted one that some reader has or will have again.
pub(super) fn may_have_values<V: StateView>(
    context: &Context<'_, V>,
    namespace: &NamespacePath,
) -> ApplyResult<bool, V> {
    let live = context.view.list_keys(namespace, 1).map_err(ApplyError::Storage)?;
    Ok(!live.is_empty() || find_returning_key(context, namespace)?.is_some())
}

/// Finds a deleted key of `namespace` that some reader has or will have again, with the change that deleted it.
pub(super) fn find_returning_key<V: StateView>(
    context: &Context<'_, V>,
    namespace: &NamespacePath,
) -> ApplyResult<Option<(ConfigKey, Arc<Unsettled>)>, V> {
    search(context, namespace, |history, withheld| {
        for key in context.view.described_keys(namespace)? {
            if let Some(deletion) = history.unsettled_deletion(namespace, &key, withheld)? {
                return Ok(Some((key, deletion)));
            }
        }
        Ok(None)
    })
}

/// Like [`find_returning_key`], for all such keys.
pub(super) fn list_returning_keys<V: StateView>(
    context: &Context<'_, V>,
    namespace: &NamespacePath,
) -> ApplyResult<Vec<ConfigKey>, V> {
    search(context, namespace, |history, withheld| {
        let mut returning = Vec::new();
        for key in context.view.described_keys(namespace)? {
            if history.unsettled_deletion(namespace, &key, withheld)?.is_some() {
                returning.push(key);
            }
        }
        Ok(returning)
    })
}

/// Rejects an urgent request that carries values of a change which failed after it was approved. An ordinary request would
/// wait for a retry of that change, but an urgent one never waits.
pub(super) fn check_urgent_carries_no_new_failure<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
) -> ApplyResult<(), V> {
    if !request.options.urgent || request.activates().is_some() {
        return Ok(());
    }
    let refusal = search(context, &request.namespace, |history, withheld| {
        for change in request.effective_changes() {
            let (namespace, key) = (&request.namespace, change.key);
            let Some(stack) = history.stack(namespace, key, withheld)? else {
                continue;
            };
            for carried in history.carried_changes(namespace, key, &stack, change.value)? {
                if carried.change.has_failed() && !carried.failed_before_approval_of(request) {
                    return Ok(Some(Refusal::unsettled(carried, stored_text::carries_new_failure(key))));
                }
            }
        }
        Ok(None)
    })?;
    refusal.map_or(Ok(()), |refusal| Err(refusal.into()))
}
