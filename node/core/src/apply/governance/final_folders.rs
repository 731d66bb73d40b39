//! Keeps a namespace from hiding a final key from Consul's readers. They read the key `http¦rule` of `/a` as
//! `a/http/rule`, which the namespace `/a/http` would answer instead.
//!
//! A deleted key counts too, because it stays final. So no change of values, and no undo, is refused for this reason.

use crate::apply::context::{ApplyError, ApplyResult, Context, Lineage};
use crate::apply::refusal::Refusal;
use crate::cluster_version::Feature;
use crate::effect::inheriting_descendants;
use crate::entry::ConfigEntry;
use crate::folder_owner;
use crate::ids::{ConfigKey, NamespacePath};
use crate::namespace::{ConfigNamespace, inheritance_chain, iter_lineage};
use crate::setting_name::FOLDER_SEPARATOR;
use crate::state::StateView;
use crate::stored_text::{self, StoredText};

/// Rejects marking `entry` as final while a namespace hides it.
pub(super) fn check_new_final_key<V: StateView>(context: &Context<'_, V>, entry: &ConfigEntry) -> ApplyResult<(), V> {
    let key = &entry.key;
    if context.has(Feature::NestedKeys)
        && key.as_str().contains(FOLDER_SEPARATOR)
        && let Some((hiding, _)) = find_hiding_namespace(context, &entry.namespace, std::slice::from_ref(entry))?
    {
        Err(Refusal::invalid_field(
            "final",
            stored_text::final_key_is_hidden(&hiding, key),
        ))?;
    }
    Ok(())
}

/// Rejects a new `namespace` that hides a final key, or inherits one that a namespace below it hides.
pub(super) fn check_new_namespace<V: StateView>(
    context: &Context<'_, V>,
    namespace: &ConfigNamespace,
    ancestors: &Lineage,
) -> ApplyResult<(), V> {
    let (path, entries) = (&namespace.path, inherited_entries(context, ancestors)?);
    for entry in &entries {
        let holders = ancestors.iter().take_while(|it| !entry.namespace.is_below(&it.path));
        if holders
            .flat_map(|it| folder_paths(&it.path, &entry.key))
            .any(|it| it == *path)
        {
            Err(would_hide("path", path, entry, stored_text::rename_or_unmark()))?;
        }
    }
    if namespace.settings.governance.inherit
        && let Some((hiding, entry)) = find_hiding_namespace(context, path, &entries)?
    {
        Err(would_hide(
            "path",
            &hiding,
            entry,
            stored_text::delete_namespace_or_unmark(),
        ))?;
    }
    Ok(())
}

/// Rejects `inherit: true` for `path` if it would inherit a final key that a namespace below it hides.
pub(super) fn check_new_inheritance<V: StateView>(
    context: &Context<'_, V>,
    path: &NamespacePath,
    ancestors: &Lineage,
) -> ApplyResult<(), V> {
    let entries = inherited_entries(context, ancestors)?;
    if let Some((hiding, entry)) = find_hiding_namespace(context, path, &entries)? {
        Err(would_hide(
            "inherit",
            &hiding,
            entry,
            stored_text::delete_namespace_or_unmark(),
        ))?;
    }
    Ok(())
}

fn would_hide(field: &str, hiding: &NamespacePath, entry: &ConfigEntry, advice: StoredText) -> Refusal {
    let mut problem = stored_text::would_hide_final_key(hiding, &entry.key, &entry.namespace);
    if entry.live.is_none() {
        problem = stored_text::once_key_returns(&problem);
    }
    Refusal::invalid_field(field, problem.with_clause(Some(advice)))
}

/// The final nested keys that a child of the first of `ancestors` would inherit.
fn inherited_entries<V: StateView>(context: &Context<'_, V>, ancestors: &Lineage) -> ApplyResult<Vec<ConfigEntry>, V> {
    let mut entries = Vec::new();
    if context.has(Feature::NestedKeys) {
        for layer in inheritance_chain(iter_lineage(ancestors)) {
            let keys = context.view.described_keys(&layer.path).map_err(ApplyError::Storage)?;
            for key in keys.iter().filter(|it| it.as_str().contains(FOLDER_SEPARATOR)) {
                entries.extend(context.entry(&layer.path, key)?.filter(|it| it.meta.is_final));
            }
        }
    }
    Ok(entries)
}

/// Finds a namespace that hides one of `entries` from the readers of `path`, or of a descendant that inherits from it.
fn find_hiding_namespace<'e, V: StateView>(
    context: &Context<'_, V>,
    path: &NamespacePath,
    entries: &'e [ConfigEntry],
) -> ApplyResult<Option<(NamespacePath, &'e ConfigEntry)>, V> {
    if entries.is_empty() {
        return Ok(None);
    }
    let descendants = inheriting_descendants(context.view, path).map_err(ApplyError::Storage)?;
    for holder in std::iter::once(path).chain(descendants.iter().map(|it| &it.path)) {
        for entry in entries {
            for folder in folder_paths(holder, &entry.key) {
                if context.namespace(&folder)?.is_some() {
                    return Ok(Some((folder, entry)));
                }
            }
        }
    }
    Ok(None)
}

/// The namespaces that would answer for `key` instead of `holder`, if they existed. The last one, named after the whole
/// key, would answer a listing of that prefix.
fn folder_paths(holder: &NamespacePath, key: &ConfigKey) -> Vec<NamespacePath> {
    let as_folder = format!("{}{FOLDER_SEPARATOR}", key.as_str());
    let folders = folder_owner::folder_paths(holder, &as_folder);
    folders.into_iter().map(|(path, _)| path).collect()
}
