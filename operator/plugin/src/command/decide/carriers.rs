//! After an undo, looks up and prints the later changes that keep values of the request.

use confman_api::reading::Consistency;
use confman_crds::ClusterRef;

use crate::client::connection::Connection;
use crate::client::nodes::NodeConnection;
use crate::optional::{in_time, or_warn};
use crate::request::carriers::{of_request, print};
use crate::request::on_nodes::read_request;

const CARRIERS: &str = "later changes that keep the undone values";

/// Prints the carriers of request `id`, which was just taken back. That has succeeded, so an error is only a warning.
pub(super) async fn print_current(mut nodes: NodeConnection, id: &str) {
    nodes.client = nodes.client.with_consistency(Consistency::Linearizable);
    if let Some(request) = in_time(CARRIERS, Box::pin(read_request(CARRIERS, &nodes, id))).await {
        print(&nodes, of_request(&request));
    }
}

/// Like [`print_current`], after an undo through Kubernetes, which needs no access to the nodes.
pub(super) async fn print_for_object(connection: &Connection, cluster: &ClusterRef, id: &str) {
    let connect = Box::pin(async { or_warn(CARRIERS, NodeConnection::connect(connection, Some(cluster)).await) });
    if let Some(nodes) = in_time(CARRIERS, connect).await {
        Box::pin(print_current(nodes, id)).await;
    }
}
