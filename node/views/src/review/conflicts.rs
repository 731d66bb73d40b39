//! Finds the live value and the winning request for each key that changed after a request was submitted.

use std::collections::BTreeMap;

use confman_api::effective_change::{EffectiveChangeView, EffectiveValue};
use confman_api::publish_request::ConflictView;
use confman_core::ids::ConfigKey;
use confman_core::publish_request::PublishRequest;
use confman_core::snapshot::inheritance_layers;
use confman_core::state::StateView as _;
use confman_store::ReadError;
use confman_validate::baseline::superseding_version;

use crate::Gate;

/// Describes the conflict for each of `outdated_keys`, and for each key of `request` that has changed since its base.
pub fn find(
    gate: &Gate<'_, '_>,
    request: &PublishRequest,
    outdated_keys: &[ConfigKey],
) -> Result<Vec<ConflictView>, ReadError> {
    let (view, namespace) = (gate.view, &request.namespace);
    let layers = inheritance_layers(view.namespaces(), namespace);
    let mut changes: BTreeMap<_, _> = outdated_keys.iter().map(|key| (key, None)).collect();
    changes.extend(request.changes().map(|change| (change.key, Some(change))));
    let mut conflicts = Vec::new();
    for (key, change) in changes {
        let newer = match &change {
            Some(change) => superseding_version(view, namespace, key, change.base_version)?,
            None => view.entry(namespace, key)?.map(|entry| entry.last_version),
        };
        if newer.is_none() && !outdated_keys.contains(key) {
            continue;
        }
        let winner = newer
            .map(|number| view.version(namespace, key, number))
            .transpose()?
            .flatten();
        let is_secret = change.is_some_and(|change| change.is_masked()) || gate.is_secret_key(namespace, key);
        let live = view.effective_version(&layers, key)?.map(|live| EffectiveValue {
            is_secret: is_secret || gate.is_secret(&live),
            namespace: live.namespace,
            version: Some(live.number),
            value: live.value,
        });
        conflicts.push(ConflictView {
            key: key.clone(),
            live: EffectiveChangeView::new(namespace, key, None, live.as_ref()).after,
            request: winner.as_ref().and_then(|version| version.request_id.clone()),
            at: winner.as_ref().map(|version| version.published_at),
            by: winner.map(|version| version.published_by),
        });
    }
    Ok(conflicts)
}
