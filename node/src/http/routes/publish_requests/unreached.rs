//! Finds the descendants that an activation would not reach, because they override its keys or do not inherit them.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::delivery::UnreachedView;
use confman_core::access::Action;
use confman_core::effective::{EffectiveKey, OwnKey, resolve_key};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::publish_request::PublishRequest;
use confman_core::setting_name::{Naming, SettingName};
use confman_core::snapshot::Snapshot;
use confman_core::state::StateView as _;
use confman_store::{ReadError, SnapshotView};

use crate::auth::access::{inheritance_layers, is_allowed};
use crate::auth::caller::AuthenticatedCaller;

const MAX_NAMESPACES: usize = 100;
/// Limits the keys with the same initial that are compared in each descendant.
const MAX_COMPARED_KEYS: usize = 10_000;

pub(super) fn find(
    view: &SnapshotView<'_>,
    caller: &AuthenticatedCaller,
    request: &PublishRequest,
) -> Result<Vec<UnreachedView>, ReadError> {
    let mut found = Vec::new();
    if request.terms.standby.is_none() || (request.state.is_final() && !request.awaits_expiry()) {
        return Ok(found);
    }
    let mut respelled = BTreeMap::new();
    for descendant in view.namespaces_below(&request.namespace)? {
        // Ancestors come first, so every layer of a descendant is known by its turn.
        respelled.insert(
            descendant.path.clone(),
            find_respelled_keys(view, &descendant.path, request)?,
        );
        if !is_allowed(view.namespaces(), caller, Action::ReadPublished, &descendant.path) {
            continue;
        }
        let layers = inheritance_layers(view.namespaces(), &descendant.path);
        let source = layers.iter().position(|layer| *layer == request.namespace);
        let mut keys = Vec::new();
        for key in request.keys() {
            let provider = providing_layer(view, &layers, key)?;
            let mut below = layers.iter().filter_map(|layer| respelled.get(layer));
            let is_respelled = below.any(|overridden| overridden.contains(key));
            if source.is_none() || is_respelled || provider.is_some_and(|provider| Some(provider) < source) {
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

/// Finds the keys of `request` that `path` overrides for Spring in another spelling, such as `pay.on` for `pay/on`.
fn find_respelled_keys(
    view: &SnapshotView<'_>,
    path: &NamespacePath,
    request: &PublishRequest,
) -> Result<BTreeSet<ConfigKey>, ReadError> {
    let normalize = |key: &ConfigKey| SettingName::parse(Naming::Spring, key.as_str()).as_str().to_owned();
    let listed: BTreeMap<_, _> = request.keys().map(|key| (normalize(key), key)).collect();
    let mut initials = BTreeSet::<char>::new();
    for initial in request.keys().filter_map(|key| key.as_str().chars().next()) {
        initials.extend([initial.to_ascii_lowercase(), initial.to_ascii_uppercase()]);
    }
    let mut found = BTreeSet::new();
    for initial in initials {
        for own in Snapshot::live_keys(view, path, &String::from(initial), MAX_COMPARED_KEYS)? {
            // A final key wins over every spelling.
            if let Some(&key) = listed.get(&normalize(&own))
                && *key != own
                && view
                    .described_entry(&request.namespace, key)?
                    .is_none_or(|entry| !entry.meta.is_final)
            {
                found.insert(key.clone());
            }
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
