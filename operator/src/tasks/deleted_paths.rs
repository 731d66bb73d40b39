//! Removes the `ConfigMap`s that have outlived their `ConfigNamespace`, once a recursive deletion ends their path.

use std::collections::{BTreeMap, BTreeSet};

use confman_api::client::OperatorClient;
use confman_api::ids::NamespacePath;
use confman_api::internal::ConfigNamespace as Declared;
use confman_crds::{ConfmanCluster, PROJECTION_CLUSTER_ANNOTATION, PROJECTION_PATH_ANNOTATION};
use confman_translate::config_map::annotation;
use kube::ResourceExt as _;
use kube::api::ObjectMeta;

use crate::config_map::deleted;
use crate::error::{Error, is_forbidden};
use crate::runtime::context::Context;

/// For each cluster's UID, the paths that had an object at the last sweep or before, with its Kubernetes namespace.
#[derive(Default)]
pub(super) struct DeletedPaths(BTreeMap<String, BTreeMap<NamespacePath, String>>);

impl DeletedPaths {
    /// Looks where a path has gone since the last sweep. The first one looks wherever the cluster can have objects.
    pub(super) async fn sweep(
        &mut self,
        context: &Context,
        cluster: &ConfmanCluster,
        client: &OperatorClient,
        namespaces: &[Declared],
    ) -> Result<(), Error> {
        let uid = cluster.uid().unwrap_or_default();
        let existing: BTreeSet<_> = namespaces.iter().map(|it| &it.path).collect();
        let places: BTreeSet<String> = if let Some(before) = self.0.get(&uid) {
            let gone = before.iter().filter(|(path, _)| !existing.contains(path));
            gone.map(|(_, place)| place.clone()).collect()
        } else {
            let delegated = cluster
                .spec
                .delegations
                .iter()
                .map(|it| it.kubernetes_namespace.clone());
            delegated.chain(cluster.namespace()).collect()
        };
        for place in &places {
            Box::pin(remove_orphans(context, cluster, client, place, &existing)).await?;
        }

        let place_of = |namespace: &Declared| {
            let released = namespace.released.as_deref().map(|it| &it.claim);
            let claim = namespace.claim.as_ref().or(released)?;
            Some((namespace.path.clone(), claim.kubernetes_namespace.clone()))
        };
        self.0.insert(uid, namespaces.iter().filter_map(place_of).collect());
        Ok(())
    }
}

async fn remove_orphans(
    context: &Context,
    cluster: &ConfmanCluster,
    client: &OperatorClient,
    place: &str,
    existing: &BTreeSet<&NamespacePath>,
) -> Result<(), Error> {
    let cluster_id = cluster.status.as_ref().and_then(|status| status.cluster_id.as_deref());
    let is_from_cluster = |map: &ObjectMeta| annotation(map, PROJECTION_CLUSTER_ANNOTATION) == cluster_id;
    let maps = match deleted::list(place, is_from_cluster, context).await {
        // The operator has no access to a Kubernetes namespace that is deleted, or that never had projections.
        Err(error) if is_forbidden(&error) => Vec::new(),
        listed => listed.map_err(Error::kubernetes("list ConfigMaps"))?,
    };
    for map in &maps {
        let path = annotation(&map.metadata, PROJECTION_PATH_ANNOTATION).and_then(|it| NamespacePath::parse(it).ok());
        let Some(path) = path.filter(|path| !existing.contains(path)) else {
            continue;
        };
        // A path can also be missing after a restore, and its `ConfigMap`s must then stay.
        let status = client.get_namespace_status(&path).await;
        if status.map_err(Error::node("read the namespace's status"))?.is_deleted {
            deleted::remove(map, context).await?;
        }
    }
    Ok(())
}
