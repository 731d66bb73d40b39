//! Keeps every Consul path with one [owner](crate::folder_owner): a new namespace takes no keys from their readers, and
//! an ancestor writes no key into a folder that is not its own.
//!
//! A *provider* is a namespace that stores keys, and its *heirs* inherit them.

use std::collections::{BTreeMap, BTreeSet};

use super::context::{ApplyError, ApplyResult, Context, Lineage, invalid_field};
use super::handover::{check_handover, check_unchanged_by_owner, may_take_back};
use super::refusal::Refusal;
use super::unsettled::search;
use crate::cluster_version::Feature;
use crate::folder_owner::{Folder, folder_paths};
use crate::ids::{ConfigKey, NamespacePath, Timestamp};
use crate::namespace::{inheritance_chain, iter_lineage};
use crate::outcome::Rejection;
use crate::publish_request::PublishingOptions;
use crate::setting_name::{FOLDER_SEPARATOR, to_shown};
use crate::state::StateView;
use crate::stored_text::{self, StoredText};
use crate::value::ConfigValue;

/// Returns whether one of `ancestors` has keys in the folder of the new namespace `path`. Rejects a path that is a key,
/// or a folder of inherited keys: those cannot be handed over, since other namespaces inherit them too.
pub(super) fn check_new_namespace<V: StateView>(
    context: &Context<'_, V>,
    path: &NamespacePath,
    ancestors: &Lineage,
) -> ApplyResult<bool, V> {
    if !context.has(Feature::FolderOwners) {
        return Ok(false);
    }

    let mut covers_keys = false;
    // These ancestors have keys in the new folder, but may not own them yet: a higher ancestor may still have to hand
    // its folder over to them.
    let mut recipients: BTreeSet<&NamespacePath> = BTreeSet::new();
    for provider in ancestors {
        let heirs = heirs_of(&provider.path, ancestors);
        for key in served_nested_keys(context, &provider.path)? {
            if to_shown(&provider.path.join(&key)) == path.as_str() {
                Err(Rejection::NameTaken { path: path.to_string() })?;
            }

            if let Some(waiting) = recipients
                .iter()
                .find(|recipient| is_in_folder(&provider.path, &key, recipient))
            {
                let detail = format!(
                    "{waiting} has keys at {path}, but does not own them yet; first delete the keys that {} has at {waiting}",
                    provider.path
                );
                Err(invalid_field("path", detail))?;
            }

            if is_in_folder(&provider.path, &key, path) {
                covers_keys = true;
                recipients.extend(provider.created_over_keys.then_some(&provider.path));
            }
            for heir in &heirs {
                if is_in_folder(heir, &key, path) && folders_around(context, heir, &key)?.is_empty() {
                    let detail = format!(
                        "{path} would hide the key {}, which {heir} inherits from {}, from Consul's readers; choose \
                         another name, or first move that folder's keys to {heir}",
                        key.shown(),
                        provider.path
                    );
                    Err(invalid_field("path", detail))?;
                }
            }
        }
    }

    Ok(covers_keys)
}

/// The namespaces of `lineage` that inherit from `provider`.
fn heirs_of<'l>(provider: &NamespacePath, lineage: &'l Lineage) -> Vec<&'l NamespacePath> {
    let mut heirs = Vec::new();
    for (position, heir) in lineage.iter().enumerate() {
        let mut layers = inheritance_chain(iter_lineage(lineage).skip(position)).skip(1);
        if layers.any(|layer| layer.path == *provider) {
            heirs.push(&heir.path);
        }
    }
    heirs
}

/// The nested keys of `namespace` that some reader has, or will have again.
fn served_nested_keys<V: StateView>(
    context: &Context<'_, V>,
    namespace: &NamespacePath,
) -> ApplyResult<Vec<ConfigKey>, V> {
    let mut keys = context
        .view
        .list_keys(namespace, usize::MAX)
        .map_err(ApplyError::Storage)?;
    keys.retain(is_nested);
    let mut described = context.view.described_keys(namespace).map_err(ApplyError::Storage)?;
    described.retain(is_nested);
    if described.is_empty() {
        return Ok(keys);
    }
    search(context, namespace, |history, withheld| {
        for key in described {
            if history.unsettled_deletion(namespace, &key, withheld)?.is_some() {
                keys.push(key);
            }
        }
        Ok(keys)
    })
}

/// Rejects `changes` of `holder` that write where another namespace answers, or that hand a folder over too early.
pub(super) fn check_folder_owners<'c, V: StateView>(
    context: &Context<'_, V>,
    holder: &NamespacePath,
    changes: impl IntoIterator<Item = (&'c ConfigKey, Option<&'c ConfigValue>)>,
    options: PublishingOptions,
) -> ApplyResult<(), V> {
    if !context.has(Feature::FolderOwners) {
        return Ok(());
    }

    let mut deleted = BTreeSet::new();
    let mut shrinking_folders = BTreeMap::new();
    let mut writable_folders = BTreeSet::new();
    let nested: Vec<_> = changes.into_iter().filter(|(key, _)| is_nested(key)).collect();
    let written: BTreeSet<_> = nested.iter().filter_map(|(key, value)| value.map(|_| *key)).collect();

    for (key, value) in nested {
        if value.is_some() {
            for folder in folders_around(context, holder, key)?.into_iter().rev() {
                if writable_folders.insert(folder.prefix.clone()) && !may_write(context, holder, &folder, &written)? {
                    Err(Refusal::invalid_field("key", explain_owner(holder, key, &folder)))?;
                }
            }
            check_name_is_free(context, holder, key)?;
            continue;
        }

        deleted.insert(key);
        for folder in folders_around(context, holder, key)? {
            if folder.namespace.created_over_keys {
                shrinking_folders.insert(folder.prefix.clone(), folder);
            }
        }
    }

    if shrinking_folders.is_empty() {
        return Ok(());
    }
    let mut remaining = context
        .view
        .list_keys(holder, usize::MAX)
        .map_err(ApplyError::Storage)?;
    remaining.retain(|key| !deleted.contains(key));

    // Deleting the holder's last key in a folder hands the folder over.
    for (prefix, folder) in &shrinking_folders {
        if remaining.iter().any(|key| key.as_str().starts_with(prefix)) {
            continue;
        }
        check_no_key_returns(context, holder, prefix)?;
        if context.has(Feature::SettledHandover) && !written.iter().any(|key| key.as_str().starts_with(prefix)) {
            let is_temporary = options.expires_after.is_some() || options.standby.is_some();
            check_handover(context, holder, folder, &deleted, is_temporary)?;
        }
    }
    Ok(())
}

fn check_name_is_free<V: StateView>(
    context: &Context<'_, V>,
    holder: &NamespacePath,
    key: &ConfigKey,
) -> ApplyResult<(), V> {
    if let Ok(path) = NamespacePath::parse(&to_shown(&holder.join(key)))
        && context.namespace(&path)?.is_some()
        && context.live_head(holder, key)?.is_none()
    {
        Err(Rejection::NameTaken { path: path.to_string() })?;
    }
    Ok(())
}

/// A key that returned after the handover would take the folder back, without the other keys.
fn check_no_key_returns<V: StateView>(
    context: &Context<'_, V>,
    holder: &NamespacePath,
    prefix: &str,
) -> ApplyResult<(), V> {
    let refusal = search(context, holder, |history, withheld| {
        for key in context.view.described_keys(holder)? {
            if key.as_str().starts_with(prefix)
                && let Some(deletion) = history.unsettled_deletion(holder, &key, withheld)?
            {
                let problem = stored_text::handover_waits_for_deletion(&to_shown(prefix), &key.shown());
                return Ok(Some(Refusal::unsettled(&deletion, problem)));
            }
        }
        Ok(None)
    })?;
    refusal.map_or(Ok(()), |refusal| Err(refusal.into()))
}

/// Rejects an undo that restores `keys` into a folder which has got another owner since the undone change. That change
/// was published at log `index` and at `time`. Undoing the handover itself takes the folder back.
pub(super) fn check_restored_keys<'k, V: StateView>(
    context: &Context<'_, V>,
    holder: &NamespacePath,
    keys: impl IntoIterator<Item = &'k ConfigKey>,
    index: u64,
    time: Timestamp,
) -> ApplyResult<(), V> {
    if !context.has(Feature::FolderOwners) {
        return Ok(());
    }
    let mut checked = BTreeSet::new();
    for key in keys {
        for folder in folders_around(context, holder, key)? {
            if !checked.insert(folder.prefix.clone())
                || folder.is_kept_by(context.view, holder).map_err(ApplyError::Storage)?
            {
                continue;
            }
            let has_new_owner = if folder.namespace.created_over_keys {
                has_later_deletion(context, holder, &folder.prefix, index)?
            } else {
                folder.namespace.created_at > time
            };
            if has_new_owner {
                Err(Refusal::undo_unavailable(explain_owner(holder, key, &folder)))?;
            }
            if folder.namespace.created_over_keys && context.has(Feature::SettledHandover) {
                check_unchanged_by_owner(context, holder, &folder, index)?;
            }
        }
    }
    Ok(())
}

/// Returns whether a key of the emptied folder `prefix` was deleted after log `index`.
fn has_later_deletion<V: StateView>(
    context: &Context<'_, V>,
    holder: &NamespacePath,
    prefix: &str,
    index: u64,
) -> ApplyResult<bool, V> {
    let keys = context.view.described_keys(holder).map_err(ApplyError::Storage)?;
    for key in keys.iter().filter(|key| key.as_str().starts_with(prefix)) {
        let last = context.view.version(holder, key, context.last_version(holder, key)?);
        if last
            .map_err(ApplyError::Storage)?
            .is_some_and(|version| version.position.index > index)
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns whether `holder` may write into `folder`: it still owns the folder, or its rollout has not delivered the
/// handover, so that it can take the folder back.
fn may_write<V: StateView>(
    context: &Context<'_, V>,
    holder: &NamespacePath,
    folder: &Folder,
    written: &BTreeSet<&ConfigKey>,
) -> ApplyResult<bool, V> {
    let is_kept = folder.is_kept_by(context.view, holder).map_err(ApplyError::Storage)?;
    Ok(is_kept || (context.has(Feature::SettledHandover) && may_take_back(context, holder, folder, written)?))
}

fn explain_owner(holder: &NamespacePath, key: &ConfigKey, folder: &Folder) -> StoredText {
    let owner = &folder.namespace.path;
    let advice = folder.inner_key(key).map_or_else(stored_text::leave_key_out, |inner| {
        stored_text::write_in_owner(&inner.shown(), owner)
    });
    stored_text::key_in_other_folder(&key.shown(), holder, owner, &advice)
}

fn folders_around<V: StateView>(
    context: &Context<'_, V>,
    holder: &NamespacePath,
    key: &ConfigKey,
) -> ApplyResult<Vec<Folder>, V> {
    Folder::around(context.view, holder, key).map_err(ApplyError::Storage)
}

fn is_in_folder(holder: &NamespacePath, key: &ConfigKey, folder: &NamespacePath) -> bool {
    folder_paths(holder, key.as_str())
        .iter()
        .any(|(path, _)| path == folder)
}

fn is_nested(key: &ConfigKey) -> bool {
    key.as_str().contains(FOLDER_SEPARATOR)
}
