//! After an undo, looks up and prints the later changes that keep values of the request.

use confman_api::reading::Consistency;
use confman_crds::ClusterRef;
use tokio::time::timeout;

use crate::backend::http_api;
use crate::client::connection::Connection;
use crate::client::nodes::NodeConnection;
use crate::request::carriers::{of_request, print};
use crate::request::waiting::LOOKUP_TIMEOUT;

/// Prints the carriers of request `id`, which was just taken back. That has succeeded, so errors are ignored.
pub(super) async fn print_current(mut nodes: NodeConnection, id: &str) {
    nodes.client = nodes.client.with_consistency(Consistency::Linearizable);
    if let Ok(Ok(request)) = timeout(LOOKUP_TIMEOUT, Box::pin(http_api::get_request(&nodes, id))).await {
        print(&nodes, of_request(&request));
    }
}

/// Like [`print_current`], after an undo through Kubernetes, which needs no access to the nodes.
pub(super) async fn print_for_object(connection: &Connection, cluster: &ClusterRef, id: &str) {
    if let Ok(Ok(nodes)) = timeout(
        LOOKUP_TIMEOUT,
        Box::pin(NodeConnection::connect(connection, Some(cluster))),
    )
    .await
    {
        Box::pin(print_current(nodes, id)).await;
    }
}
