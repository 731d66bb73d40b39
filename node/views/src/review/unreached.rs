//! Finds the namespaces that an activation would not reach, because they override its settings or do not inherit them.
//!
//! For example, a standby change in `/shop` sets `rate-limit`, but `/shop/eu` has a value of its own, and keeps it
//! after the activation.
//!
//! A key is shadowed in a namespace that gets it from a nearer one than the request's, or does not inherit from that at
//! all. It is respelled if a key of another name overrides the same setting.

use std::collections::BTreeMap;

use confman_api::delivery::UnreachedView;
use confman_core::access::Action;
use confman_core::effective::{EffectiveKey, OwnKey, resolve_key};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::publish_request::PublishRequest;
use confman_core::snapshot::inheritance_layers;
use confman_core::state::StateView as _;
use confman_store::{ReadError, SnapshotView};
use confman_validate::Switch;

use crate::Gate;
use crate::permissions::Permissions;

const MAX_NAMESPACES: usize = 100;

pub fn find(
    gate: &Gate<'_, '_>,
    caller: &dyn Permissions,
    request: &PublishRequest,
) -> Result<Vec<UnreachedView>, ReadError> {
    let mut found = Vec::new();
    if request.options.standby.is_none() || (request.state.is_final() && !request.awaits_expiry()) {
        return Ok(found);
    }

    let view = gate.view;
    let switch = Switch::load(gate, request)?;
    let mut respelled = BTreeMap::new();
    let own = view.namespace(&request.namespace)?;
    for descendant in own.into_iter().chain(view.namespaces_below(&request.namespace)?) {
        // Ancestors come first, so every layer of a descendant is known by its turn.
        respelled.insert(descendant.path.clone(), switch.overrides_in(gate, &descendant.path)?);
        if !caller.is_allowed(view.namespaces(), Action::ReadPublished, &descendant.path) {
            continue;
        }

        let layers = inheritance_layers(view.namespaces(), &descendant.path);
        let source = layers.iter().position(|layer| *layer == request.namespace);
        let mut keys = Vec::new();
        for key in request.keys() {
            let provider = providing_layer(view, &layers, key)?;
            let mut below = layers.iter().filter_map(|layer| respelled.get(layer));
            let is_respelled = below.any(|overridden| overridden.contains_key(key));
            let is_shadowed = source.is_none_or(|source| provider.is_some_and(|provider| provider < source));
            if is_shadowed || is_respelled {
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
