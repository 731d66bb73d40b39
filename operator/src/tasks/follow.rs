//! Wakes controllers for what happens where they do not watch: changes in each cluster, over one stream, and `ConfigMap`s with
//! projections and schemas. The controllers look again by themselves too; this is for speed.

mod changes;
mod cluster;
mod triggers;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use confman_crds::{ConfigNamespace, PROJECTION_OWNER};
use futures::StreamExt as _;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::core::PartialObjectMeta;
use kube::runtime::{WatchStreamExt as _, watcher};
use kube::{Api, Client, ResourceExt as _};
use tokio::time::MissedTickBehavior;
use tokio_util::sync::{CancellationToken, DropGuard};

use self::cluster::FollowedCluster;
pub use self::triggers::Bells;
use crate::names::Names;
use crate::runtime::caches::stores::Stores;
use crate::runtime::context::Shared;
use crate::runtime::watches;

/// How often it is compared what to follow with what is followed. Nothing is called for that.
const COMPARE: Duration = Duration::from_secs(1);

/// Something that one task follows.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Source {
    /// The changes of a cluster.
    Cluster(FollowedCluster),
    /// The `ConfigMap`s in a Kubernetes namespace.
    ConfigMaps(String),
}

/// Follows whatever namespaces refer to, until `stop`.
pub async fn run(client: Client, bells: Bells, context: Shared, stop: CancellationToken) {
    let mut followed: BTreeMap<Source, DropGuard> = BTreeMap::new();
    let mut compare = tokio::time::interval(COMPARE);
    compare.set_missed_tick_behavior(MissedTickBehavior::Delay);
    while stop.run_until_cancelled(compare.tick()).await.is_some() {
        let wanted = sources(&context.known);
        followed.retain(|source, _| wanted.contains(source));
        for source in wanted {
            followed.entry(source.clone()).or_insert_with(|| {
                let end = stop.child_token();
                let (bells, ended) = (bells.clone(), end.clone());
                let (client, context) = (client.clone(), context.clone());
                tokio::spawn(async move {
                    let following = async {
                        match source {
                            Source::Cluster(name) => cluster::follow(&name, &bells, &context).await,
                            Source::ConfigMaps(namespace) => {
                                follow_config_maps(&namespace, &context.known, &bells, client).await;
                            }
                        }
                    };
                    ended.run_until_cancelled(following).await;
                });
                end.drop_guard()
            });
        }
    }
}

/// What the namespaces that are declared refer to.
fn sources(known: &Stores) -> BTreeSet<Source> {
    let mut sources = BTreeSet::new();
    for object in known.namespaces.state() {
        if config_maps(&object).next().is_some() {
            sources.insert(Source::ConfigMaps(object.namespace().unwrap_or_default()));
        }
        let declared_in = object.status.as_ref().and_then(|status| status.cluster_id.clone());
        let names = Names::referred_to_by(&object);
        sources.extend(declared_in.map(|id| Source::Cluster(FollowedCluster { names, id })));
    }
    sources
}

/// Names of the `ConfigMap`s that `object` keeps or reads.
fn config_maps(object: &ConfigNamespace) -> impl Iterator<Item = &str> {
    let projections = object.spec.projections.iter();
    let schema = object.spec.schema.iter().flat_map(|schema| &schema.config_map_ref);
    projections
        .map(|projection| projection.config_map_name.as_str())
        .chain(schema.map(|reference| reference.name.as_str()))
}

/// Wakes the namespaces whose projections or schemas were changed by somebody.
async fn follow_config_maps(namespace: &str, known: &Stores, bells: &Bells, client: Client) {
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
        let is_of = |object: &ConfigNamespace| {
            let stages = object.status.iter().flat_map(|status| &status.rollouts);
            let stages = stages.flat_map(|rollout| &rollout.stages);
            let mut names = config_maps(object).chain(stages.map(|stage| stage.config_map_name.as_str()));
            let is_annotated = map.annotations().get(PROJECTION_OWNER) == object.metadata.name.as_ref();
            object.namespace().as_deref() == Some(namespace)
                && (is_annotated || names.any(|name| name == map.name_any()))
        };
        bells.for_namespaces(&known.namespaces.state_filter(is_of));
    }
}
