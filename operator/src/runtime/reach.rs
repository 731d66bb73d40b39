//! From a reference to a courier for the cluster that it means, or the reason why there is none yet.

use std::sync::Arc;

use confman_api::client::OperatorClient;
use confman_api::ids::NamespacePath;
use confman_crds::{ConfigNamespace, ConfmanCluster};
use kube::runtime::reflector::ObjectRef;

use super::context::Context;
use super::guards::NOT_ENFORCED;
use crate::error::{CourierError, Error, is_outage, with_causes};
use crate::names::{Names, cluster_version, has_recorded_id};

/// Reason of a condition: the cluster does not answer, or has no leader.
pub const CLUSTER_UNAVAILABLE: &str = "ClusterUnavailable";

/// Reason of a condition: the `ConfigNamespace` that an object refers to does not exist.
pub(crate) const NAMESPACE_MISSING: &str = "NamespaceMissing";

/// Whether a cluster can be talked to.
#[derive(Clone, Debug)]
pub enum Reach {
    /// There is a courier, for the cluster with this identity.
    Ready(Box<OperatorClient>, String),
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
pub(crate) async fn find(context: &Context, namespace: &str, name: &str) -> Result<Option<Arc<ConfmanCluster>>, Error> {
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

/// The way to the cluster of a config namespace.
pub(crate) struct Way {
    /// Speaks with the cluster.
    pub courier: OperatorClient,
    pub cluster_id: String,
    /// Path of the config namespace.
    pub path: NamespacePath,
    version: u16,
    /// Revision of the config namespace, as last reported.
    pub revision: Option<i64>,
}

impl Way {
    /// This way if the cluster has `version`, which `what` needs; else the reason and message for waiting.
    pub(crate) fn needs_version(self, version: u16, what: &str) -> Result<Self, (&'static str, String)> {
        if self.version >= version {
            return Ok(self);
        }
        Err(too_old(version, what))
    }
}

/// The reason and message for waiting, if the cluster has not reached `version`, which `what` needs.
pub(crate) async fn lacks_version(
    context: &Context,
    names: &Names,
    version: u16,
    what: &str,
) -> Result<Option<(&'static str, String)>, Error> {
    Ok((version_of(context, names).await? < version).then(|| too_old(version, what)))
}

pub(crate) async fn version_of(context: &Context, names: &Names) -> Result<u16, Error> {
    let found = find(context, &names.namespace, &names.cluster).await?;
    Ok(found.map_or(1, |found| cluster_version(&found)))
}

fn too_old(version: u16, what: &str) -> (&'static str, String) {
    let message = format!(
        "{what} needs cluster version {version}; upgrade the nodes, and wait for status.clusterVersion of the ConfmanCluster"
    );
    ("ClusterVersionTooOld", message)
}

/// The way from an object in `namespace` to the config namespace `name`, or why there is none yet: reason and message.
pub(crate) async fn namespace(
    namespace: &str,
    name: &str,
    context: &Context,
) -> Result<Result<Way, (&'static str, String)>, Error> {
    let Some(found) = declared(namespace, name, context).await? else {
        let message =
            format!("spec.namespaceRef.name: there is no ConfigNamespace {name} in Kubernetes namespace {namespace}");
        return Ok(Err((NAMESPACE_MISSING, message)));
    };
    let revision = revision(&found);
    if revision.is_none() {
        let message = format!("ConfigNamespace {name} is not declared in its cluster yet; its conditions say why");
        return Ok(Err(("NamespaceNotReady", message)));
    }
    let names = Names::referred_to_by(&found);
    Ok(match cluster(context, &names).await? {
        Reach::NotYet(reason, message) => Err((reason, message)),
        Reach::Ready(courier, cluster_id) => Ok(Way {
            courier: *courier,
            cluster_id,
            path: NamespacePath::parse(&found.spec.path).map_err(|_| Error::Incomplete("usable path"))?,
            version: version_of(context, &names).await?,
            revision,
        }),
    })
}

fn revision(config_namespace: &ConfigNamespace) -> Option<i64> {
    config_namespace.status.as_ref().and_then(|status| status.revision)
}

/// The config namespace as it was last seen if it is declared, else as it is now: bad news must be true.
async fn declared(namespace: &str, name: &str, context: &Context) -> Result<Option<Arc<ConfigNamespace>>, Error> {
    let seen = context.known.namespaces.get(&ObjectRef::new(name).within(namespace));
    if let Some(seen) = seen.filter(|seen| revision(seen).is_some()) {
        return Ok(Some(seen));
    }
    let api = context.api::<ConfigNamespace>(namespace);
    let found = api.get_opt(name).await;
    Ok(found
        .map_err(Error::kubernetes("read the ConfigNamespace"))?
        .map(Arc::new))
}
