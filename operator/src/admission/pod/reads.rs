//! Reads what a new pod may get, normally in one round trip. Every read is live, because a cache could miss an offer or a
//! deploy that was stored just before the pod.

use std::collections::BTreeSet;

use confman_crds::{ConfigNamespace, Projection, WatchProgress};
use confman_translate::adoption::deploys::Deploys;
use confman_translate::pod_template::Reference;
use futures::future::{join, join_all};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::ListParams;
use kube::core::Request;
use kube::{Api, Client, Resource as _};
use parking_lot::Mutex;
use serde::Deserialize;

use crate::deploy::is_accepted;

const MAX_HINTS: usize = 10_000;

/// The `ConfigMap`s that accepted deploys for an earlier pod, as `NAMESPACE/NAME`. This decides only which are read early.
static HINTS: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

pub(super) struct Found {
    pub rollouts: Vec<WatchProgress>,
    /// The pod's `ConfigMap`s that accept deploys, and may have a pending one.
    pub deployable: BTreeSet<String>,
}

/// The parts of a list of `ConfigNamespace`s that are worth parsing.
#[derive(Deserialize)]
struct Owners {
    items: Vec<Owner>,
}

#[derive(Deserialize)]
struct Owner {
    status: Option<Status>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Status {
    #[serde(default)]
    projections: Vec<Projection>,
    watch_progress: Option<WatchProgress>,
}

pub(super) async fn read(client: &Client, namespace: &str, references: &[Reference]) -> kube::Result<Found> {
    let maps = Api::<ConfigMap>::namespaced(client.clone(), namespace);
    let names: BTreeSet<_> = references.iter().map(|reference| reference.name.clone()).collect();
    let mut early_reads = Vec::new();
    for name in &names {
        let is_hinted = HINTS.lock().contains(&format!("{namespace}/{name}"));
        early_reads.push(is_known_to_lack_deploy(&maps, name, is_hinted));
    }
    let (statuses, lacks_deploy) = join(list_statuses(client, namespace), join_all(early_reads)).await;
    let statuses = statuses?;
    let mut deployable = BTreeSet::new();
    for (name, lacks_deploy) in names.iter().zip(lacks_deploy) {
        let accepts_deploys = statuses.iter().any(|status| is_accepted(&status.projections, name));
        set_hint(format!("{namespace}/{name}"), accepts_deploys);
        if accepts_deploys && !lacks_deploy {
            deployable.insert(name.clone());
        }
    }
    let rollouts = statuses
        .into_iter()
        .filter_map(|status| status.watch_progress)
        .collect();
    Ok(Found { rollouts, deployable })
}

async fn list_statuses(client: &Client, namespace: &str) -> kube::Result<Vec<Status>> {
    let request = Request::new(ConfigNamespace::url_path(&(), Some(namespace))).list(&ListParams::default());
    let owners: Owners = client.request(request.map_err(kube::Error::BuildRequest)?).await?;
    Ok(owners.items.into_iter().filter_map(|owner| owner.status).collect())
}

async fn is_known_to_lack_deploy(maps: &Api<ConfigMap>, name: &str, is_hinted: bool) -> bool {
    is_hinted
        && maps
            .get(name)
            .await
            .is_ok_and(|map| Deploys::read(&map).pending.is_none())
}

fn set_hint(key: String, accepts_deploys: bool) {
    let mut hints = HINTS.lock();
    if hints.len() >= MAX_HINTS {
        hints.clear();
    }
    if accepts_deploys {
        hints.insert(key);
    } else {
        hints.remove(&key);
    }
}
