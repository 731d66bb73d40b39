//! Triggers reconciles for changes that the controllers do not watch themselves: each cluster's change stream, and the
//! `ConfigMap`s that hold projections and schemas. This only reduces latency, as the controllers also requeue
//! periodically.

mod changes;
mod cluster;
mod triggers;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use confman_crds::{ConfigNamespace, PROJECTION_OWNER_ANNOTATION};
use futures::StreamExt as _;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::core::PartialObjectMeta;
use kube::runtime::{WatchStreamExt as _, watcher};
use kube::{Api, Client, ResourceExt as _};
use tokio::time::MissedTickBehavior;
use tokio_util::sync::{CancellationToken, DropGuard};

use self::cluster::WatchedCluster;
pub use self::triggers::Triggers;
pub use crate::compat::in_tasks_follow::*;
use crate::names::ClusterNames;
use crate::runtime::caches::stores::Stores;
use crate::runtime::context::SharedContext;
use crate::runtime::watches;

/// How often the running watches are synced with the desired set. A sync reads only in-memory caches, so it is cheap.
const SYNC_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum WatchSource {
    /// The change stream of a cluster.
    Cluster(WatchedCluster),
    /// The `ConfigMap`s in a Kubernetes namespace.
    ConfigMaps(String),
}

/// Keeps one watch task running for each source that a `ConfigNamespace` refers to, until `stop` is cancelled.
pub async fn run(client: Client, triggers: Triggers, context: SharedContext, stop: CancellationToken) {
    let mut running: BTreeMap<WatchSource, DropGuard> = BTreeMap::new();
    let mut ticker = tokio::time::interval(SYNC_INTERVAL);
    ticker.set_missed_tick_behavior(MissedTickBehavior::Delay);
    while stop.run_until_cancelled(ticker.tick()).await.is_some() {
        let desired = desired_sources(context.stores());
        running.retain(|source, _| desired.contains(source));
        for source in desired {
            running.entry(source.clone()).or_insert_with(|| {
                let cancel = stop.child_token();
                let (triggers, cancelled) = (triggers.clone(), cancel.clone());
                let (client, context) = (client.clone(), context.clone());
                tokio::spawn(async move {
                    let watching = async {
                        match source {
                            WatchSource::Cluster(name) => cluster::watch_changes(&name, &triggers, &context).await,
                            WatchSource::ConfigMaps(namespace) => {
                                watch_config_maps(&namespace, context.stores(), &triggers, client).await;
                            }
                        }
                    };
                    cancelled.run_until_cancelled(watching).await;
                });
                cancel.drop_guard()
            });
        }
    }
}

fn desired_sources(stores: &Stores) -> BTreeSet<WatchSource> {
    let mut sources = BTreeSet::new();
    for object in stores.namespaces.state() {
        if config_map_names(&object).next().is_some() {
            sources.insert(WatchSource::ConfigMaps(object.namespace().unwrap_or_default()));
        }
        let cluster_id = object.status.as_ref().and_then(|status| status.cluster_id.clone());
        let names = ClusterNames::referred_to_by(&object);
        sources.extend(cluster_id.map(|id| WatchSource::Cluster(WatchedCluster { names, id })));
    }
    sources
}

/// Returns the names of the `ConfigMap`s that `object` projects into or reads its schema from.
fn config_map_names(object: &ConfigNamespace) -> impl Iterator<Item = &str> {
    let projections = object.spec.projections.iter();
    let schema = object.spec.schema.iter().flat_map(|schema| &schema.config_map_ref);
    projections
        .map(|projection| projection.config_map_name.as_str())
        .chain(schema.map(|reference| reference.name.as_str()))
}

/// Triggers a reconcile of a `ConfigNamespace` whenever one of its projection or schema `ConfigMap`s changes.
async fn watch_config_maps(namespace: &str, stores: &Stores, triggers: &Triggers, client: Client) {
    let api = Api::<PartialObjectMeta<ConfigMap>>::namespaced(client, namespace);
    let touched = watcher(api, watches::config()).default_backoff().touched_objects();
    let mut touched = std::pin::pin!(touched);
    while let Some(map) = touched.next().await {
        let map = match map {
            Ok(map) => map,
            Err(error) => {
                tracing::debug!(%error, namespace, "cannot watch ConfigMaps");
                continue;
            }
        };
        let uses_config_map = |object: &ConfigNamespace| {
            let stages = object.status.iter().flat_map(|status| &status.rollouts);
            let stages = stages.flat_map(|rollout| &rollout.stages);
            let mut names = config_map_names(object).chain(stages.map(|stage| stage.config_map_name.as_str()));
            let is_annotated = map.annotations().get(PROJECTION_OWNER_ANNOTATION) == object.metadata.name.as_ref();
            object.namespace().as_deref() == Some(namespace)
                && (is_annotated || names.any(|name| name == map.name_any()))
        };
        triggers.trigger_namespaces(&stores.namespaces.state_filter(uses_config_map));
    }
}
