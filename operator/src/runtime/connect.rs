//! Resolves a `clusterRef` or `namespaceRef` to a client for the cluster's nodes. If that is not possible yet, returns
//! the cause for the object's condition instead.

use std::sync::Arc;

use confman_api::client::OperatorClient;
use confman_api::cluster_version::MIN_SERVING_VERSION;
use confman_api::ids::NamespacePath;
use confman_crds::{ConfigNamespace, ConfmanCluster};
use kube::runtime::reflector::ObjectRef;

use super::context::Context;
use crate::error::{Error, NodeClientError, is_outage, with_causes};
use crate::floor;
use crate::names::{ClusterNames, has_recorded_id};
use crate::reason::{Cause, Reason};

/// A client for the nodes of a bootstrapped cluster.
pub(crate) struct ClusterClient {
    pub client: OperatorClient,
    pub cluster_id: String,
    pub cluster: Arc<ConfmanCluster>,
}

/// Returns a client for the cluster identified by `names`. The inner error says why there is none yet, such as that
/// admission is not enforced, or the cluster is not bootstrapped or is below the floor.
pub(crate) async fn to_cluster(context: &Context, names: &ClusterNames) -> Result<Result<ClusterClient, Cause>, Error> {
    let (namespace, name) = (&names.namespace, &names.cluster);
    if let Some(violation) = context.guards.violation() {
        return Ok(Err(Reason::AdmissionNotEnforced.with(violation)));
    }
    let Some(cluster) = find_cluster(context, namespace, name).await? else {
        let message =
            format!("spec.clusterRef.name: there is no ConfmanCluster {name} in Kubernetes namespace {namespace}");
        return Ok(Err(Reason::ClusterMissing.with(message)));
    };
    let Some(cluster_id) = cluster.status.as_ref().and_then(|status| status.cluster_id.clone()) else {
        let message = format!("ConfmanCluster {name} is not bootstrapped yet");
        return Ok(Err(Reason::ClusterNotReady.with(message)));
    };
    if floor::is_reported_below(&cluster) {
        let message = format!(
            "ConfmanCluster {name} is below cluster version {MIN_SERVING_VERSION}, so no changes are delivered. Its \
             status says what to do: kubectl -n {namespace} describe confmancluster {name}"
        );
        return Ok(Err(Reason::ClusterVersionTooOld.with(message)));
    }
    Ok(match context.node_clients.get(&cluster).await {
        Ok(client) => Ok(ClusterClient {
            client,
            cluster_id,
            cluster,
        }),
        // An API server outage says nothing about the cluster, so retry instead of setting a condition.
        Err(NodeClientError::Read(error)) if is_outage(&error) => return Err(NodeClientError::Read(error).into()),
        Err(error) => Err(Reason::ClusterUnavailable.with(with_causes(&error))),
    })
}

/// Returns the cached cluster if it is bootstrapped. Otherwise reads it live, so that a stale cache cannot cause a
/// false "missing" or "not ready".
async fn find_cluster(context: &Context, namespace: &str, name: &str) -> Result<Option<Arc<ConfmanCluster>>, Error> {
    let cached = context.stores.clusters.get(&ObjectRef::new(name).within(namespace));
    if let Some(cached) = cached.filter(|cluster| has_recorded_id(cluster)) {
        return Ok(Some(cached));
    }
    let api = context.namespaced_api::<ConfmanCluster>(namespace);
    let found = api.get_opt(name).await;
    Ok(found
        .map_err(Error::kubernetes("read the ConfmanCluster"))?
        .map(Arc::new))
}

/// A client for the cluster that hosts a config namespace, with that namespace's path and revision.
pub(crate) struct ClusterConnection {
    pub client: OperatorClient,
    pub cluster_id: String,
    pub path: NamespacePath,
    /// Revision of the config namespace, as last reported.
    pub revision: Option<i64>,
}

/// Connects to the cluster of the `ConfigNamespace` `namespace/name`. The inner error says why that is not possible
/// yet, for the caller to report in a condition.
pub(crate) async fn to_namespace(
    namespace: &str,
    name: &str,
    context: &Context,
) -> Result<Result<ClusterConnection, Cause>, Error> {
    let Some(found) = find_config_namespace(namespace, name, context).await? else {
        let message =
            format!("spec.namespaceRef.name: there is no ConfigNamespace {name} in Kubernetes namespace {namespace}");
        return Ok(Err(Reason::NamespaceMissing.with(message)));
    };
    let revision = declared_revision(&found);
    if revision.is_none() {
        let message = format!("ConfigNamespace {name} is not declared in its cluster yet; its conditions say why");
        return Ok(Err(Reason::NamespaceNotReady.with(message)));
    }
    let names = ClusterNames::referred_to_by(&found);
    Ok(match to_cluster(context, &names).await? {
        Err(cause) => Err(cause),
        Ok(connected) => Ok(ClusterConnection {
            client: connected.client,
            cluster_id: connected.cluster_id,
            path: NamespacePath::parse(&found.spec.path).map_err(|_| Error::Incomplete("usable path"))?,
            revision,
        }),
    })
}

fn declared_revision(config_namespace: &ConfigNamespace) -> Option<i64> {
    config_namespace.status.as_ref().and_then(|status| status.revision)
}

/// Returns the cached `ConfigNamespace` if it is declared. Otherwise reads it live, so that a stale cache cannot cause
/// a false "missing" or "not ready".
async fn find_config_namespace(
    namespace: &str,
    name: &str,
    context: &Context,
) -> Result<Option<Arc<ConfigNamespace>>, Error> {
    let cached = context.stores.namespaces.get(&ObjectRef::new(name).within(namespace));
    if let Some(cached) = cached.filter(|cached| declared_revision(cached).is_some()) {
        return Ok(Some(cached));
    }
    let api = context.namespaced_api::<ConfigNamespace>(namespace);
    let found = api.get_opt(name).await;
    Ok(found
        .map_err(Error::kubernetes("read the ConfigNamespace"))?
        .map(Arc::new))
}
