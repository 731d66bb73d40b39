//! From a reference to a courier for the cluster that it means, or the reason why there is none yet.

use std::sync::Arc;

use confman_api::client::CourierClient;
use confman_crds::ConfmanCluster;
use kube::runtime::reflector::ObjectRef;

use super::context::Context;
use super::guards::NOT_ENFORCED;
use crate::error::{CourierError, Error, is_outage, with_causes};
use crate::names::{Names, has_recorded_id};

/// Reason of a condition: the cluster does not answer, or has no leader.
pub const CLUSTER_UNAVAILABLE: &str = "ClusterUnavailable";

/// Whether a cluster can be talked to.
#[derive(Clone, Debug)]
pub enum Reach {
    /// There is a courier, for the cluster with this identity.
    Ready(Box<CourierClient>, String),
    /// Something has to happen first: reason and message.
    NotYet(&'static str, String),
}

/// Looks for the cluster that a config namespace refers to.
pub async fn cluster(context: &Context, names: &Names) -> Result<Reach, Error> {
    let (namespace, name) = (&names.namespace, &names.cluster);
    if let Some(wrong) = context.guards.wrong() {
        return Ok(Reach::NotYet(NOT_ENFORCED, wrong));
    }
    let Some(cluster) = find(context, namespace, name).await? else {
        let message =
            format!("spec.clusterRef.name: there is no ConfmanCluster {name} in Kubernetes namespace {namespace}");
        return Ok(Reach::NotYet("ClusterMissing", message));
    };
    let Some(id) = cluster.status.as_ref().and_then(|status| status.cluster_id.clone()) else {
        let message = format!("ConfmanCluster {name} is not bootstrapped yet");
        return Ok(Reach::NotYet("ClusterNotReady", message));
    };
    Ok(match context.couriers.get(&cluster).await {
        Ok(courier) => Reach::Ready(Box::new(courier), id),
        // It says nothing about the cluster.
        Err(CourierError::Read(error)) if is_outage(&error) => return Err(CourierError::Read(error).into()),
        Err(error) => Reach::NotYet(CLUSTER_UNAVAILABLE, with_causes(&error)),
    })
}

/// The cluster as it was last seen if it exists in its own log, else as it is now: bad news must be true.
async fn find(context: &Context, namespace: &str, name: &str) -> Result<Option<Arc<ConfmanCluster>>, Error> {
    let seen = context.known.clusters.get(&ObjectRef::new(name).within(namespace));
    if let Some(seen) = seen.filter(|cluster| has_recorded_id(cluster)) {
        return Ok(Some(seen));
    }
    let api = context.api::<ConfmanCluster>(namespace);
    let found = api.get_opt(name).await;
    Ok(found
        .map_err(Error::kubernetes("read the ConfmanCluster"))?
        .map(Arc::new))
}
