//! Finds the descendants that an activation would not reach, because they override its keys or do not inherit them.

use confman_api::delivery::UnreachedView;
use confman_core::access::Action;
use confman_core::effective::{EffectiveKey, OwnKey, resolve_key};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::publish_request::PublishRequest;
use confman_core::state::StateView as _;
use confman_store::{ReadError, SnapshotView};

use crate::auth::access::{inheritance_layers, is_allowed};
use crate::auth::caller::AuthenticatedCaller;

const MAX_NAMESPACES: usize = 100;

pub(super) fn find(
    view: &SnapshotView<'_>,
    caller: &AuthenticatedCaller,
    request: &PublishRequest,
) -> Result<Vec<UnreachedView>, ReadError> {
    let mut found = Vec::new();
    if request.terms.standby.is_none() || (request.state.is_final() && !request.awaits_expiry()) {
        return Ok(found);
    }
    for descendant in view.namespaces_below(&request.namespace)? {
        if !is_allowed(view.namespaces(), caller, Action::ReadPublished, &descendant.path) {
            continue;
        }
        let layers = inheritance_layers(view.namespaces(), &descendant.path);
        let source = layers.iter().position(|layer| *layer == request.namespace);
        let mut keys = Vec::new();
        for key in request.keys() {
            let provider = providing_layer(view, &layers, key)?;
            if source.is_none() || provider.is_some_and(|provider| Some(provider) < source) {
                keys.push(key.clone());
            }
        }
        if !keys.is_empty() {
            let namespace = descendant.path.clone();
            found.push(UnreachedView { namespace, keys });
        }
        if found.len() == MAX_NAMESPACES {
            break;
        }
    }
    Ok(found)
}

/// Returns the position among `layers` of the namespace whose value of `key` is effective.
fn providing_layer(
    view: &SnapshotView<'_>,
    layers: &[NamespacePath],
    key: &ConfigKey,
) -> Result<Option<usize>, ReadError> {
    let mut candidates = Vec::new();
    for (layer, path) in layers.iter().enumerate() {
        if let Some(entry) = view.entry(path, key)?.filter(|entry| entry.live.is_some()) {
            let own = OwnKey {
                key: key.clone(),
                version: entry.last_version,
                is_final: entry.meta.is_final,
            };
            candidates.push(EffectiveKey { layer, own });
        }
    }
    Ok(resolve_key(candidates).map(|effective| effective.layer))
}
