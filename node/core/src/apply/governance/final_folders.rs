//! Keeps a namespace from hiding a final key from Consul's readers. They read the key `http¦rule` of `/a` as
//! `a/http/rule`, which the namespace `/a/http` would answer instead.
//!
//! A deleted key counts too, because it stays final. So no change of values, and no undo, is refused for this reason.

use crate::apply::context::{ApplyError, ApplyResult, Context, Lineage, invalid_field};
use crate::cluster_version::Feature;
use crate::effect::inheriting_descendants;
use crate::entry::ConfigEntry;
use crate::folder_owner;
use crate::ids::{ConfigKey, NamespacePath};
use crate::namespace::{ConfigNamespace, inheritance_chain, iter_lineage};
use crate::outcome::Rejection;
use crate::setting_name::FOLDER_SEPARATOR;
use crate::state::StateView;

/// Rejects marking `entry` as final while a namespace hides it.
pub(super) fn check_new_final_key<V: StateView>(context: &Context<'_, V>, entry: &ConfigEntry) -> ApplyResult<(), V> {
    let key = &entry.key;
    if context.has(Feature::NestedKeys)
        && key.as_str().contains(FOLDER_SEPARATOR)
        && let Some((hiding, _)) = find_hiding_namespace(context, &entry.namespace, std::slice::from_ref(entry))?
    {
        let detail = format!(
            "the namespace {hiding} hides {key} from Consul's readers; delete that namespace, or rename the key"
        );
        Err(invalid_field("final", detail))?;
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
            Err(would_hide("path", path, entry, "choose another name"))?;
        }
    }
    if namespace.settings.governance.inherit
        && let Some((hiding, entry)) = find_hiding_namespace(context, path, &entries)?
    {
        Err(would_hide("path", &hiding, entry, "delete that namespace"))?;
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
        Err(would_hide("inherit", &hiding, entry, "delete that namespace"))?;
    }
    Ok(())
}

fn would_hide(field: &str, hiding: &NamespacePath, entry: &ConfigEntry, advice: &str) -> Rejection {
    let ConfigEntry { namespace, key, .. } = entry;
    let when = entry.live.map_or(" once that deleted key returns", |_| "");
    let detail = format!(
        "{hiding} would hide the final key {key} of {namespace} from Consul's readers{when}; {advice}, or have that key \
         made overridable"
    );
    invalid_field(field, detail)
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
