//! Checks the [handover of a folder](crate::folder_owner) against unsettled changes.
//!
//! Suppose that `/a`, the holder, has the nested key `http/rule`, and that the namespace `/a/http` was created later.
//! Deleting the holder's last key in `http/` hands that folder over: Consul's readers then get the keys of `/a/http`.
//! No rollout tracks which of the two answers. So neither side may have an unsettled change of these keys, and under a
//! rollout both must have the same keys and values.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::context::{ApplyError, ApplyResult, Context};
use super::refusal::Refusal;
use super::unsettled::search;
use crate::entry::Version;
use crate::folder_owner::{Folder, find_overlaps};
use crate::ids::{ConfigKey, NamespacePath};
use crate::namespace::{iter_lineage, role_chain};
use crate::setting_name::to_shown;
use crate::state::StateView;
use crate::stored_text;
use crate::unsettled::Unsettled;
use crate::value::ConfigValue;

/// Checks a change that empties `folder` by deleting the `deleted` keys of `holder`.
pub(super) fn check_handover<V: StateView>(
    context: &Context<'_, V>,
    holder: &NamespacePath,
    folder: &Folder,
    deleted: &BTreeSet<&ConfigKey>,
    is_temporary: bool,
) -> ApplyResult<(), V> {
    let child = &folder.namespace.path;
    let subject = stored_text::hands_folder_to(&to_shown(&folder.prefix), child);
    if is_temporary {
        Err(Refusal::invalid_field(
            "expiresAfter",
            stored_text::cannot_be_temporary(&subject),
        ))?;
    }

    let overlaps = find_overlaps(context.view, holder, deleted.iter().copied()).map_err(ApplyError::Storage)?;
    let overlap = overlaps.into_iter().find(|found| found.folder.prefix == folder.prefix);
    let originals = overlap.map_or_default(|found| found.keys);
    let unsettled = stored_text::must_settle_first(&subject);
    if let Some(change) = find_unsettled(context, holder, &originals)? {
        return Err(Refusal::unsettled(&change, unsettled).into());
    }

    let lineage = context.lineage(child)?;
    // Roles in `holder` do not reach a child that does not inherit them, so its keys and changes go unnamed.
    let is_readable = role_chain(iter_lineage(&lineage)).any(|layer| layer.path == *holder);
    let copies = search(context, child, |history, _| history.keys_ever_written(child))?;
    match find_unsettled(context, child, &copies)? {
        Some(change) if is_readable => return Err(Refusal::unsettled(&change, unsettled).into()),
        Some(_) => {
            let detail = unsettled.with_clause(Some(stored_text::ask_team_to_settle()));
            return Err(Refusal::rollout_refused(detail).into());
        }
        None => {}
    }

    if lineage.iter().any(|namespace| namespace.active_rollout().is_some())
        && let Some(key) = find_difference(context.view, holder, folder, &originals).map_err(ApplyError::Storage)?
    {
        let name = if is_readable {
            stored_text::key_name(&key.shown())
        } else {
            stored_text::some_key()
        };
        Err(Refusal::rollout_refused(stored_text::folder_differs(
            &subject, &name, child,
        )))?;
    }
    Ok(())
}

fn find_unsettled<'k, V: StateView>(
    context: &Context<'_, V>,
    namespace: &NamespacePath,
    keys: impl IntoIterator<Item = &'k ConfigKey>,
) -> ApplyResult<Option<Arc<Unsettled>>, V> {
    search(context, namespace, |history, withheld| {
        for key in keys {
            if let Some(stack) = history.stack(namespace, key, withheld)? {
                return Ok(stack.changes().next().cloned());
            }
        }
        Ok(None)
    })
}

/// Finds a key that the folder's namespace lacks, adds or changes, compared with the `originals` in `holder`.
fn find_difference<V: StateView>(
    view: &V,
    holder: &NamespacePath,
    folder: &Folder,
    originals: &[ConfigKey],
) -> Result<Option<ConfigKey>, V::Error> {
    let child = &folder.namespace.path;
    let mut added: BTreeSet<_> = view.list_keys(child, usize::MAX)?.into_iter().collect();
    for key in originals {
        let Some((inner, original)) = folder.inner_key(key).zip(live_version(view, holder, key)?) else {
            continue;
        };
        if live_version(view, child, &inner)?.is_none_or(|copy| is_known_to_differ(&original, &copy)) {
            return Ok(Some(inner));
        }
        added.remove(&inner);
    }
    Ok(added.pop_first())
}

/// Consul's readers get bytes, whatever the type. Secrets are not compared, since the result would confirm a guess.
fn is_known_to_differ(original: &Version, copy: &Version) -> bool {
    let old = original.value.as_ref().map(ConfigValue::canonical_bytes);
    let new = copy.value.as_ref().map(ConfigValue::canonical_bytes);
    !original.is_secret() && !copy.is_secret() && old != new
}

fn live_version<V: StateView>(
    view: &V,
    namespace: &NamespacePath,
    key: &ConfigKey,
) -> Result<Option<Version>, V::Error> {
    let head = view.live_head(namespace, key)?;
    head.map_or(Ok(None), |head| view.version(namespace, key, head.number))
}

/// Returns whether `holder` may write the keys `written` into the `folder` that it has emptied, because its rollout has
/// not delivered the handover. Rejects a write that would leave some readers with only a part of the folder.
pub(super) fn may_take_back<V: StateView>(
    context: &Context<'_, V>,
    holder: &NamespacePath,
    folder: &Folder,
    written: &BTreeSet<&ConfigKey>,
) -> ApplyResult<bool, V> {
    let deletions = folder
        .withheld_deletions(context.view, holder)
        .map_err(ApplyError::Storage)?;
    for (key, deletion) in &deletions {
        if !deletion.change.has_failed() && !written.contains(key) {
            let problem = stored_text::folder_is_being_handed(&to_shown(&folder.prefix), &folder.namespace.path);
            Err(Refusal::unsettled(deletion, problem))?;
        }
    }
    Ok(!deletions.is_empty())
}

/// Rejects undoing the handover at log `index` while readers have a later change of the new owner.
pub(super) fn check_unchanged_by_owner<V: StateView>(
    context: &Context<'_, V>,
    holder: &NamespacePath,
    folder: &Folder,
    index: u64,
) -> ApplyResult<(), V> {
    let deletions = folder
        .withheld_deletions(context.view, holder)
        .map_err(ApplyError::Storage)?;
    // A failed handover is withheld, so readers still get the folder from `holder` and have none of the child's
    // changes.
    if deletions.values().any(|deletion| deletion.change.has_failed()) {
        return Ok(());
    }
    let child = &folder.namespace.path;
    let has_changed = search(context, child, |history, _| {
        for key in history.keys_ever_written(child)? {
            if history.top(child, &key)?.index > index {
                return Ok(true);
            }
        }
        Ok(false)
    })?;
    if has_changed {
        let detail = stored_text::new_owner_has_changed(child, &to_shown(&folder.prefix));
        Err(Refusal::undo_unavailable(detail))?;
    }
    Ok(())
}
