//! Finds the first values without which the nodes must not serve a namespace to applications.
//!
//! A view waits from its creation until every `ConfigSet` in it has published once. After that it never waits again,
//! since applications may be running on it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use confman_api::client::OperatorClient;
use confman_api::first_values::{self, AwaitedKey};
use confman_api::ids::NamespacePath;
use confman_api::internal::ConfigNamespace as Declared;
use confman_api::projection::CompareRequest;
use confman_crds::ConfigNamespace;
use jiff::{SignedDuration, Timestamp};

use crate::error::Error;
use crate::runtime::caches::config_set_summary::ConfigSetSummary;
use crate::runtime::caches::stores::Stores;
use crate::runtime::caches::view;

/// How far apart the objects of one deploy may arrive.
const DEPLOY_WINDOW: SignedDuration = SignedDuration::from_secs(10);

/// `namespaces` are those that the cluster `cluster_id` has for `object`.
pub(super) async fn find_awaited(
    object: &ConfigNamespace,
    namespaces: &[Declared],
    cluster_id: &str,
    client: &OperatorClient,
    stores: &Stores,
) -> Result<BTreeSet<AwaitedKey>, Error> {
    let Ok(path) = NamespacePath::parse(&object.spec.path) else {
        return Ok(BTreeSet::new());
    };
    let declared = namespaces.iter().find(|declared| declared.path == path);
    let named = declared.map_or_default(|it| first_values::from_labels(&path, &it.settings.labels));
    let is_waiting = declared.is_none() || !named.is_empty();
    if !is_waiting && has_keys(object) {
        return Ok(BTreeSet::new());
    }
    let completed_at = match declared {
        Some(declared) => find_completion(declared, named, client).await?,
        None => None,
    };

    // An empty cache would end the wait.
    let listed = stores.sets.wait_until_ready().await;
    listed.map_err(|_| Error::Incomplete("list of ConfigSets"))?;
    let ancestors = view::ancestors(object, stores);
    let layers = ancestors.iter().map(|(path, ancestor)| (path, ancestor.as_ref()));
    let (mut awaited, mut has_new_set) = (BTreeSet::new(), false);
    for (source, layer) in layers.chain([(&path, object)]) {
        for set in view::sets_of(layer, stores) {
            let Some(key) = set.first_unpublished_key(cluster_id) else {
                continue;
            };
            if completed_at.is_some_and(|time| !was_created_before(&set, time)) {
                continue;
            }
            awaited.insert((source.clone(), key));
            has_new_set |= is_new_set(&set);
        }
    }

    // A set may arrive just after a namespace that has not waited yet, or at any time in a view that has had nothing to serve.
    let untouched = declared.filter(|it| it.updated_at == it.created_at);
    let created_at = untouched.and_then(|it| Timestamp::from_millisecond(it.created_at.as_millis()).ok());
    if is_waiting || has_new_set && (created_at.is_some_and(is_recent) || is_empty(&path, client).await?) {
        return Ok(awaited);
    }
    Ok(BTreeSet::new())
}

/// Returns when the last of the `named` keys was published, if all are. The nodes serve the view from that moment,
/// although its labels still name them.
async fn find_completion(
    declared: &Declared,
    named: Vec<AwaitedKey>,
    client: &OperatorClient,
) -> Result<Option<Timestamp>, Error> {
    if first_values::may_omit_keys(&named) {
        return Ok(None);
    }
    let mut by_path: BTreeMap<_, BTreeMap<_, _>> = BTreeMap::new();
    for (path, key) in named {
        by_path.entry(path).or_default().insert(key, None);
    }

    let mut latest = None;
    for (namespace, expected) in by_path {
        let count = expected.len();
        let compared = client.compare_values(&CompareRequest { namespace, expected }).await;
        let writes = compared.map_err(Error::node("look for the first values"))?.last_writes;
        if writes.len() < count {
            return Ok(None);
        }
        latest = latest.max(writes.values().map(|write| write.at).max());
    }

    // A key that is older than the namespace was a wrong guess, made before its set had a status.
    let latest = latest.filter(|time| *time > declared.created_at);
    Ok(latest.and_then(|time| Timestamp::from_millisecond(time.as_millis()).ok()))
}

/// Kubernetes rounds the time of creation down to a second, so a set of the same second counts as later.
fn was_created_before(set: &ConfigSetSummary, time: Timestamp) -> bool {
    let created_at = set.metadata.creation_timestamp.as_ref();
    created_at.is_some_and(|created_at| created_at.0.as_second() < time.as_second())
}

/// Asks the nodes, since a namespace without an object can pass on values too.
async fn is_empty(path: &NamespacePath, client: &OperatorClient) -> Result<bool, Error> {
    for layer in path.self_and_ancestors().collect::<Vec<_>>() {
        match client.get_namespace_status(&layer).await {
            Ok(status) if status.keys > 0 => return Ok(false),
            Err(error) if error.problem().is_none_or(|problem| problem.status != 404) => {
                return Err(Error::node("count the inherited keys")(error));
            }
            Ok(_) | Err(_) => {}
        }
    }
    Ok(true)
}

/// When to look again at what `object` awaits. No watch triggers it when such a set is edited or deleted, which mostly
/// happens soon after the first deploy.
pub(super) fn recheck_delay(object: &ConfigNamespace) -> Duration {
    let created_at = object.metadata.creation_timestamp.as_ref();
    let age = created_at.map_or_default(|time| Timestamp::now().duration_since(time.0).unsigned_abs());
    (age / 10).clamp(Duration::from_secs(1), Duration::from_secs(30))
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
