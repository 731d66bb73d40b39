//! Reads what a new pod may get, normally in one round trip. Offers and deploys are read live, because a cache could miss
//! one that was stored just before the pod. The API server's cache only tells which `ConfigNamespace`s to read: a consistent
//! list can wait 100 ms for etcd's next progress notification.
//!
//! An owner is a `ConfigNamespace` that projects one of the pod's `ConfigMap`s or monitors its workload. An offer, in
//! the owner's status, lets new pods become canaries. A pending deploy, in an annotation of the `ConfigMap`, is an edit
//! that its content lacks so far.

use std::collections::{BTreeMap, BTreeSet};

use confman_crds::{ConfigNamespace, Projection, WatchProgress};
use confman_translate::config_map::deploys::Deploys;
use confman_translate::pod_template::Reference;
use futures::future::{join_all, join3, try_join_all};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{GetParams, ListParams, ObjectMeta};
use kube::core::Request;
use kube::{Api, Client, Resource as _};
use parking_lot::Mutex;
use serde::Deserialize;

use confman_translate::config_map::standing;
use confman_translate::workload::owns;

const MAX_HINTS: usize = 10_000;

/// What an earlier pod found for each `ConfigMap`, by `NAMESPACE/NAME`. This decides only what is read early.
static HINTS: Mutex<BTreeMap<String, Hint>> = Mutex::new(BTreeMap::new());

#[derive(Clone)]
struct Hint {
    owner: String,
    accepts_deploys: bool,
}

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
    metadata: Metadata,
    #[serde(default)]
    spec: Section,
    #[serde(default)]
    status: Section,
}

#[derive(Deserialize)]
struct Metadata {
    name: String,
}

#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Section {
    #[serde(default)]
    projections: Vec<Projection>,
    watch_progress: Option<WatchProgress>,
}

impl Owner {
    fn projects(&self, config_map: &str) -> bool {
        let mut projections = self.spec.projections.iter().chain(&self.status.projections);
        projections.any(|projection| projection.config_map_name == config_map)
    }

    fn watches(&self, pod: &ObjectMeta) -> bool {
        let mut workloads = self.status.watch_progress.iter().flat_map(|it| &it.workloads);
        workloads.any(|workload| owns(&workload.reference(), pod))
    }
}

pub(super) async fn read(
    client: &Client,
    namespace: &str,
    pod: &ObjectMeta,
    references: &[Reference],
) -> kube::Result<Found> {
    let maps = Api::<ConfigMap>::namespaced(client.clone(), namespace);
    let collection = Request::new(ConfigNamespace::url_path(&(), Some(namespace)));
    let names: BTreeSet<_> = references.iter().map(|reference| reference.name.clone()).collect();

    // Hints from earlier pods let the likely reads run alongside the list.
    let (mut early_reads, mut hinted) = (Vec::new(), BTreeSet::new());
    for name in &names {
        let hint = HINTS.lock().get(&format!("{namespace}/{name}")).cloned();
        let accepts_deploys = hint.as_ref().is_some_and(|hint| hint.accepts_deploys);
        early_reads.push(is_known_to_lack_deploy(&maps, name, accepts_deploys));
        hinted.extend(hint.map(|hint| hint.owner));
    }
    let (cached, owners, lacks_deploy) = join3(
        list_cached(client, &collection),
        get_all(client, &collection, &hinted),
        join_all(early_reads),
    )
    .await;

    // The list comes from a cache, so it only names the owners that still have to be read.
    let (mut owners, mut unread) = (owners?, BTreeSet::new());
    for owner in cached?.items {
        let is_relevant = owner.watches(pod) || names.iter().any(|name| owner.projects(name));
        if is_relevant && !hinted.contains(&owner.metadata.name) {
            unread.insert(owner.metadata.name);
        }
    }
    owners.extend(get_all(client, &collection, &unread).await?);

    let mut deployable = BTreeSet::new();
    for (name, lacks_deploy) in names.iter().zip(lacks_deploy) {
        let accepts_deploys = owners
            .iter()
            .any(|owner| standing::accepts_deploys(&owner.status.projections, name));
        let hint = owners.iter().find(|owner| owner.projects(name)).map(|owner| Hint {
            owner: owner.metadata.name.clone(),
            accepts_deploys,
        });
        set_hint(format!("{namespace}/{name}"), hint);
        if accepts_deploys && !lacks_deploy {
            deployable.insert(name.clone());
        }
    }

    owners.sort_by(|a, b| a.metadata.name.cmp(&b.metadata.name));
    let rollouts = owners
        .into_iter()
        .filter_map(|owner| owner.status.watch_progress)
        .collect();
    Ok(Found { rollouts, deployable })
}

async fn list_cached(client: &Client, collection: &Request) -> kube::Result<Owners> {
    let request = collection.list(&ListParams::default().match_any());
    client.request(request.map_err(kube::Error::BuildRequest)?).await
}

/// Reads those of `names` that still exist.
async fn get_all(client: &Client, collection: &Request, names: &BTreeSet<String>) -> kube::Result<Vec<Owner>> {
    let mut reads = Vec::new();
    for name in names {
        reads.push(get(client, collection, name));
    }
    Ok(try_join_all(reads).await?.into_iter().flatten().collect())
}

async fn get(client: &Client, collection: &Request, name: &str) -> kube::Result<Option<Owner>> {
    let request = collection.get(name, &GetParams::default());
    match client
        .request::<Owner>(request.map_err(kube::Error::BuildRequest)?)
        .await
    {
        Err(kube::Error::Api(status)) if status.code == 404 => Ok(None),
        other => other.map(Some),
    }
}

async fn is_known_to_lack_deploy(maps: &Api<ConfigMap>, name: &str, is_hinted: bool) -> bool {
    is_hinted
        && maps
            .get(name)
            .await
            .is_ok_and(|map| Deploys::find_pending(&map).is_none())
}

fn set_hint(key: String, hint: Option<Hint>) {
    let mut hints = HINTS.lock();
    if hints.len() >= MAX_HINTS {
        hints.clear();
    }
    if let Some(hint) = hint {
        hints.insert(key, hint);
    } else {
        hints.remove(&key);
    }
}
