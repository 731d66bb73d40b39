//! Finds the request that a command names, with either backend. A request's *name* is that of its object, or without one
//! its ID. The ID always works too.

use confman_api::ids::RequestId;
use confman_api::names::is_uid;
use confman_api::publish_request::PublishRequestView;
use confman_crds::{ConfigNamespace, ConfmanCluster, PublishRequest};
use tokio::time::timeout;

use super::{Backend, PROBE_TIMEOUT, Target, http_api, is_http_id, kubernetes};
use crate::client::connection::{Connection, Options};
use crate::client::nodes::NodeConnection;
use crate::failure::{Failure, FailureKind};
use crate::governance::{Governed, GovernedRef, nothing_pending_error};
use crate::request::{named, select};

/// A request, and where it was read. The forms stay apart because an object can be read without access to the nodes, and
/// exists before they accept it.
pub(crate) enum FoundRequest<'a> {
    Object(&'a Connection, Box<PublishRequest>),
    OnNodes(&'a NodeConnection, Box<PublishRequestView>),
}

impl Backend {
    /// Selects the backend of a command whose request may be left out.
    pub(crate) async fn for_request(options: &Options, name: Option<&str>) -> Result<Self, Failure> {
        Self::select(options, name.map_or(Target::Any, Target::Request)).await
    }

    /// Reads the request called `name`, or without a name the only open one.
    pub(crate) async fn find_request(&self, name: Option<&str>) -> Result<FoundRequest<'_>, Failure> {
        match self {
            Self::Kubernetes(connection) => {
                let object = Box::pin(select::find_object(connection, name, None)).await?;
                Ok(FoundRequest::Object(connection, Box::new(object)))
            }
            Self::Direct(nodes) => {
                let request = Box::pin(http_api::find_request(nodes, name, None)).await?;
                Ok(FoundRequest::OnNodes(nodes, Box::new(request)))
            }
        }
    }

    /// Asks the nodes for a request that Kubernetes does not have under this name, such as an erasure or one whose object
    /// was deleted. `None` if `name` is the name of an object, or is unknown to the nodes. Also `None` in
    /// direct mode, where [`Self::find_request`] finds every request.
    pub(crate) async fn find_outside_kubernetes(
        &self,
        name: &str,
    ) -> Result<Option<(NodeConnection, PublishRequestView)>, Failure> {
        let Some(connection) = self.kubernetes().filter(|_| !name.contains('/')) else {
            return Ok(None);
        };
        // An admin needs no access to these objects.
        if matches!(connection.recall_json::<PublishRequest>(name).await, Ok(Some(_))) {
            return Ok(None);
        }
        let Some(id) = RequestId::parse(name).ok().filter(|_| is_uid(name) || is_http_id(name)) else {
            return Box::pin(find_pruned(connection, name)).await;
        };
        let nodes = self.nodes(None).await?;
        let found = nodes.client.get_publish_request(&id).await;
        let found = found.map_err(|error| nodes.to_failure(&format!("read request {name}"), &error))?;
        Ok(found.map(|request| (nodes, request)))
    }

    /// Parses `namespace/NAME` or `cluster/NAME`. `None` for the name of a request, as every name is in direct mode.
    pub(crate) fn parse_governed(&self, name: &str) -> Result<Option<(&Connection, GovernedRef)>, Failure> {
        let Some(connection) = self.kubernetes() else {
            return Ok(None);
        };
        Ok(GovernedRef::parse(name)?.map(|governed| (connection, governed)))
    }

    /// Connects to the nodes of the request called `name`, and returns its ID there.
    pub(crate) async fn nodes_of_request(&self, name: &str) -> Result<(NodeConnection, String), Failure> {
        match self {
            Self::Kubernetes(connection) => {
                let object = connection.recall_request(name).await?;
                Box::pin(kubernetes::nodes_of_object(connection, &object)).await
            }
            Self::Direct(nodes) if is_uid(name) || is_http_id(name) => Ok((nodes.as_ref().clone(), name.to_owned())),
            Self::Direct(nodes) => {
                let request = Box::pin(http_api::get_request(nodes, name)).await?;
                Ok((nodes.as_ref().clone(), request.id.to_string()))
            }
        }
    }
}

/// Finds the request whose object was called `name`. One of another Kubernetes namespace is only pointed out, since the
/// same change has the same name in every environment.
async fn find_pruned(
    connection: &Connection,
    name: &str,
) -> Result<Option<(NodeConnection, PublishRequestView)>, Failure> {
    let search = Box::pin(async {
        let nodes = Box::pin(NodeConnection::connect(connection, None)).await.ok()?;
        let found = Box::pin(named::search(&nodes, name)).await.ok()?;
        Some((nodes, found))
    });
    // Without the nodes, the caller reports that the object is missing.
    let Ok(Some((nodes, mut found))) = timeout(PROBE_TIMEOUT, search).await else {
        return Ok(None);
    };
    if found.is_empty() || found.contains_key(&connection.namespace) {
        return Ok(found.remove(&connection.namespace).map(|request| (nodes, request)));
    }
    let others: Vec<_> = found.into_keys().collect();
    Err(FailureKind::NotFound.with_message(format!(
        "there is no publish request {name} in namespace {}.\nAnother namespace has one of that name: use -n {}",
        connection.namespace,
        others.join(" or -n ")
    )))
}

/// Connects to the nodes that have a request or governance change, given by name or ID, and returns its ID there.
pub(crate) async fn connect_to_request(options: &Options, name: &str) -> Result<(NodeConnection, RequestId), Failure> {
    let backend = Backend::select(options, Target::Request(name)).await?;
    if let Some((nodes, request)) = Box::pin(backend.find_outside_kubernetes(name)).await? {
        return Ok((nodes, request.id));
    }
    let (nodes, id) = match backend.parse_governed(name)? {
        Some((connection, GovernedRef::Namespace(name))) => {
            Box::pin(nodes_of_pending::<ConfigNamespace>(connection, &name)).await?
        }
        Some((connection, GovernedRef::Cluster(name))) => {
            Box::pin(nodes_of_pending::<ConfmanCluster>(connection, &name)).await?
        }
        None => Box::pin(backend.nodes_of_request(name)).await?,
    };
    let id = RequestId::parse(&id).map_err(|error| FailureKind::Usage.with_message(format!("{name}: {error}")))?;
    Ok((nodes, id))
}

async fn nodes_of_pending<K: Governed>(
    connection: &Connection,
    name: &str,
) -> Result<(NodeConnection, String), Failure> {
    let object = connection.get::<K>(name).await?;
    let pending = object.governance_state().pending;
    let pending = pending.ok_or_else(|| nothing_pending_error(&object.qualified_name()))?;
    let nodes = Box::pin(NodeConnection::connect(connection, Some(&object.cluster_ref()))).await?;
    Ok((nodes, pending.request_id.clone()))
}
