//! Finds the first values without which the nodes must not serve a namespace to applications.
//!
//! A view waits from its creation until every `ConfigSet` in it has published once. After that it never waits again,
//! since applications may be running on it.

use std::collections::BTreeSet;

use confman_api::first_values::{self, AwaitedKey};
use confman_api::ids::NamespacePath;
use confman_api::internal::ConfigNamespace as Declared;
use confman_crds::ConfigNamespace;
use jiff::{SignedDuration, Timestamp};

use crate::runtime::caches::config_set_summary::ConfigSetSummary;
use crate::runtime::caches::stores::Stores;
use crate::runtime::caches::view;

/// How far apart the objects of one deploy may arrive.
const DEPLOY_WINDOW: SignedDuration = SignedDuration::from_secs(10);

/// `namespaces` are those that the nodes have for `object`.
pub(super) fn find_awaited(object: &ConfigNamespace, namespaces: &[Declared], stores: &Stores) -> BTreeSet<AwaitedKey> {
    let Ok(path) = NamespacePath::parse(&object.spec.path) else {
        return BTreeSet::new();
    };
    let declared = namespaces.iter().find(|declared| declared.path == path);
    let is_waiting = declared.is_none_or(|it| !first_values::from_labels(&path, &it.settings.labels).is_empty());
    if !is_waiting && has_keys(object) {
        return BTreeSet::new();
    }

    let ancestors = view::ancestors(object, stores);
    let layers = ancestors.iter().map(|(path, ancestor)| (path, ancestor.as_ref()));
    let (mut awaited, mut has_new_set) = (BTreeSet::new(), false);
    for (source, layer) in layers.chain([(&path, object)]) {
        for set in view::sets_of(layer, stores) {
            let Some(key) = set.first_unpublished_key() else {
                continue;
            };
            awaited.insert((source.clone(), key));
            has_new_set |= is_new_set(&set);
        }
    }

    // A set may arrive just after its namespace, or at any time in a view that has had nothing to serve.
    let created_at = declared.and_then(|it| Timestamp::from_millisecond(it.created_at.as_millis()).ok());
    let is_unused = created_at.is_some_and(is_recent) || !ancestors.iter().any(|(_, ancestor)| has_keys(ancestor));
    if is_waiting || (has_new_set && is_unused) {
        awaited
    } else {
        BTreeSet::new()
    }
}

fn has_keys(object: &ConfigNamespace) -> bool {
    object.status.as_ref().and_then(|status| status.keys) > Some(0)
}

fn is_new_set(set: &ConfigSetSummary) -> bool {
    let created_at = set.metadata.creation_timestamp.as_ref();
    created_at.is_some_and(|time| is_recent(time.0))
}

fn is_recent(time: Timestamp) -> bool {
    Timestamp::now().duration_since(time) < DEPLOY_WINDOW
}
