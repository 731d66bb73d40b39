//! Keeps a namespace from hiding a final key from Consul's readers, whichever comes first. They read the key `http¦rule` of `/a` as
//! `a/http/rule`, which the namespace `/a/http` would answer instead.

use confman_core::effect::Effect;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::outcome::Rejection;
use confman_core::setting_name::FOLDER_SEPARATOR;
use confman_store::SnapshotView;

use super::ValidationError;
use crate::auth::access::{inheritance_layers, lineage};

pub(super) fn check_hides_no_final_key(view: &SnapshotView<'_>, path: &NamespacePath) -> Result<(), ValidationError> {
    let ancestors = lineage(view.namespaces(), path);
    let Some(holder) = ancestors.first().filter(|nearest| nearest.path != *path) else {
        return Ok(());
    };
    let below = path.as_str().strip_prefix(holder.path.as_str()).unwrap_or_default();
    let folder = below.trim_start_matches('/').replace('/', FOLDER_SEPARATOR) + FOLDER_SEPARATOR;
    for layer in inheritance_layers(view.namespaces(), &holder.path) {
        let mut keys = view.final_keys(&layer)?.into_iter();
        if let Some(key) = keys.find(|key| key.as_str().to_ascii_lowercase().starts_with(&folder)) {
            Err(Rejection::InvalidField {
                field: "path".to_owned(),
                detail: format!(
                    "{path} would hide the final key {key} of {layer} from Consul's readers; choose another name, or \
                     have that key made overridable"
                ),
            })?;
        }
    }
    Ok(())
}

/// Rejects marking `key` as final while a namespace hides it, in its own namespace or one that inherits it.
pub(super) fn check_is_not_hidden(
    view: &SnapshotView<'_>,
    effect: &Effect,
    key: &ConfigKey,
) -> Result<(), ValidationError> {
    let name = key.as_str().to_ascii_lowercase();
    let own = effect.own_view().path();
    let heirs = view.namespaces().keys().filter(|it| *it == own || it.is_below(own));
    for (end, _) in name.match_indices(FOLDER_SEPARATOR) {
        let folder = name[..end].replace(FOLDER_SEPARATOR, "/");
        for holder in heirs.clone() {
            let path = NamespacePath::parse(&format!("{}/{folder}", holder.as_str().trim_end_matches('/')));
            if let Some(path) = path.ok().filter(|it| view.namespaces().contains_key(it)) {
                Err(Rejection::InvalidField {
                    field: "final".to_owned(),
                    detail: format!(
                        "the namespace {path} hides {key} from Consul's readers; delete that namespace, or keep the key \
                         in it and mark it as final there"
                    ),
                })?;
            }
        }
    }
    Ok(())
}
