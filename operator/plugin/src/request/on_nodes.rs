//! Reads a request from the nodes, for a command that can do without it.

use confman_api::ids::RequestId;
use confman_api::publish_request::PublishRequestView;
use confman_crds::ClusterRef;

use crate::client::connection::Connection;
use crate::client::nodes::NodeConnection;
use crate::optional::or_warn;

/// Reads request `id` from the nodes of `cluster`, for a command that also works with Kubernetes alone.
pub(crate) async fn find_on_nodes(
    missing: &str,
    connection: &Connection,
    cluster: &ClusterRef,
    id: &str,
) -> Option<(NodeConnection, PublishRequestView)> {
    let nodes = Box::pin(NodeConnection::connect(connection, Some(cluster))).await;
    let nodes = or_warn(missing, nodes)?;
    let request = Box::pin(read_request(missing, &nodes, id)).await?;
    Some((nodes, request))
}

/// Reads request `id`. Returns `None` without a warning if the nodes do not show it to the caller.
pub(crate) async fn read_request(missing: &str, nodes: &NodeConnection, id: &str) -> Option<PublishRequestView> {
    let id = RequestId::parse(id).ok()?;
    let found = nodes.client.get_publish_request(&id).await;
    or_warn(
        missing,
        found.map_err(|error| nodes.to_failure("read the request", &error)),
    )
    .flatten()
}
