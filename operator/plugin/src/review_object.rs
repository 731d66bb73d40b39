//! Finds the Kubernetes object that takes the reviews of a request, given the nodes' view of it. A request without one,
//! such as an erasure, a namespace's deletion or whatever was opened over HTTP, is listed and decided on the nodes.

use std::time::Duration;

use confman_api::client::RequestFilter;
use confman_api::ids::RequestId;
use confman_api::publish_request::{GovernanceChange, PublishRequestItem, PublishRequestView};
use confman_crds::{ClusterRef, ConfigNamespace, ConfmanCluster};
use kube::ResourceExt as _;

use crate::client::connection::Connection;
use crate::client::nodes::NodeConnection;
use crate::failure::Failure;
use crate::governance::Governed;
use crate::request::inbox;
use crate::{concurrent, optional};

/// Commands must work with Kubernetes alone, so they wait only this long for the nodes' list.
const LIST_TIMEOUT: Duration = Duration::from_secs(10);
const WITHOUT_OBJECT: &str = "requests without an object";

/// The object that a request came from. `namespace` is a Kubernetes namespace.
#[derive(Clone, Copy)]
pub(crate) enum ReviewObject<'a> {
    Request { namespace: &'a str, name: &'a str },
    Namespace { namespace: &'a str, name: &'a str },
    Cluster,
}

impl<'a> ReviewObject<'a> {
    pub(crate) fn of(request: &'a PublishRequestView) -> Option<Self> {
        if let Some(object) = &request.object {
            return Some(Self::Request {
                namespace: &object.kubernetes_namespace,
                name: &object.name,
            });
        }
        match request.governance.as_ref()? {
            // An object that adopts a namespace does not manage it until this change is approved.
            GovernanceChange::Settings(change) => change.claim.as_ref().map(|claim| Self::Namespace {
                namespace: &claim.kubernetes_namespace,
                name: &claim.name,
            }),
            GovernanceChange::Cluster(_) => Some(Self::Cluster),
            GovernanceChange::Entry { .. }
            | GovernanceChange::Identity(_)
            | GovernanceChange::StampKey(_)
            | GovernanceChange::Erasure(_) => None,
        }
    }

    /// Returns a connection to the object's Kubernetes namespace, and its name on the command line. `None` if the object
    /// stands for another request than `id` of `cluster`, which [`mismatch_message`] explains.
    pub(crate) async fn locate(
        self,
        connection: &Connection,
        cluster: &ClusterRef,
        id: &RequestId,
    ) -> Result<Option<(Box<Connection>, String)>, Failure> {
        let namespace = match self {
            Self::Request { namespace, .. } | Self::Namespace { namespace, .. } => Some(namespace),
            Self::Cluster => cluster.namespace.as_deref(),
        };
        let there = Box::new(connection.in_namespace(namespace));
        let name = match self {
            Self::Request { name, .. } => Box::pin(name_of_request(&there, name, id)).await?,
            Self::Namespace { name, .. } => Box::pin(name_of_governed::<ConfigNamespace>(&there, name, id)).await?,
            Self::Cluster => Box::pin(name_of_governed::<ConfmanCluster>(&there, &cluster.name, id)).await?,
        };
        Ok(name.map(|name| (there, name)))
    }
}

pub(crate) fn mismatch_message(id: &RequestId) -> String {
    format!("the Kubernetes object of {id} was replaced, or its status does not show this request; read it again")
}

async fn name_of_request(connection: &Connection, name: &str, id: &RequestId) -> Result<Option<String>, Failure> {
    let object = connection.get_request(name).await?;
    // An object recreated under the same name is a different request, but can have the same digest.
    Ok((object.uid().as_deref() == Some(id.as_str())).then(|| name.to_owned()))
}

async fn name_of_governed<K: Governed>(
    connection: &Connection,
    name: &str,
    id: &RequestId,
) -> Result<Option<String>, Failure> {
    let object = connection.get::<K>(name).await?;
    let pending = object.governance_state().pending;
    let is_pending = pending.is_some_and(|pending| pending.request_id == id.as_str());
    Ok(is_pending.then(|| object.qualified_name()))
}

/// Lists the open requests that have no object, or only those that await the caller. Warns if the nodes do not say.
pub(crate) async fn list_open_without(nodes: &NodeConnection, waiting_for_me: bool) -> Vec<PublishRequestItem> {
    let listed = Box::pin(read_open_without(nodes, waiting_for_me)).await;
    optional::or_warn(WITHOUT_OBJECT, listed).unwrap_or_default()
}

/// Like [`list_open_without`], for a command that has not connected to the nodes.
pub(crate) async fn find_open_without(connection: &Connection, waiting_for_me: bool) -> Vec<PublishRequestItem> {
    let listed = Box::pin(async {
        let nodes = NodeConnection::connect(connection, None).await?;
        read_open_without(&nodes, waiting_for_me).await
    });
    let listed = optional::look_up_within(LIST_TIMEOUT, WITHOUT_OBJECT, listed).await;
    listed.unwrap_or_default()
}

async fn read_open_without(nodes: &NodeConnection, waiting_for_me: bool) -> Result<Vec<PublishRequestItem>, Failure> {
    let filter = RequestFilter {
        waiting_for_me,
        ..RequestFilter::default()
    };
    let mut unnamed = inbox::list_open(nodes, filter).await?;
    // A listing names the object of a `PublishRequest`, but not that of a governance change.
    unnamed.retain(|item| item.name.is_none());
    let requests = concurrent::all(unnamed.iter().map(|item| nodes.client.get_publish_request(&item.id))).await;

    let mut found = Vec::new();
    for (item, request) in unnamed.into_iter().zip(requests) {
        let request = request.map_err(|error| nodes.to_failure(&format!("read {}", item.id), &error))?;
        if request.is_some_and(|request| ReviewObject::of(&request).is_none()) {
            found.push(item);
        }
    }
    Ok(found)
}
