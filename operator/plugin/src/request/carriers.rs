//! Names the later changes that keep values of a request when it is aborted or undone, each with its way back.

use confman_api::delivery::CarrierView;
use confman_api::publish_request::PublishRequestView;
use confman_api::reading::Consistency;
use confman_crds::ClusterRef;
use tokio::time::timeout;

use crate::backend::http_api;
use crate::client::connection::Connection;
use crate::client::nodes::NodeConnection;
use crate::output::{actions, print_notice, warnings};
use crate::request::waiting::{LOOKUP_TIMEOUT, to_line};

pub(crate) fn of_request(request: &PublishRequestView) -> &[CarrierView] {
    request
        .delivery
        .as_ref()
        .map(|delivery| delivery.carriers.as_slice())
        .unwrap_or_default()
}

pub(crate) fn render(nodes: &NodeConnection, carriers: &[CarrierView]) -> String {
    let mut text = String::new();
    for carrier in carriers {
        text += &warnings::render(&[format!("warning: {}", to_line(&carrier.message))]);
        if let Some(action) = &carrier.action {
            text += &actions::describe(action, nodes.object_uid.is_some());
        }
    }
    text
}

pub(crate) fn print(nodes: &NodeConnection, carriers: &[CarrierView]) {
    if !carriers.is_empty() {
        print_notice(render(nodes, carriers).trim_end());
    }
}

/// Prints the carriers of request `id`, which was just taken back. That has succeeded, so errors are ignored.
pub(crate) async fn print_current(mut nodes: NodeConnection, id: &str) {
    nodes.client = nodes.client.with_consistency(Consistency::Linearizable);
    if let Ok(Ok(request)) = timeout(LOOKUP_TIMEOUT, Box::pin(http_api::get_request(&nodes, id))).await {
        print(&nodes, of_request(&request));
    }
}

/// Like [`print_current`], after an undo through Kubernetes, which needs no access to the nodes.
pub(crate) async fn print_for_object(connection: &Connection, cluster: &ClusterRef, id: &str) {
    if let Ok(Ok(nodes)) = timeout(
        LOOKUP_TIMEOUT,
        Box::pin(NodeConnection::connect(connection, Some(cluster))),
    )
    .await
    {
        Box::pin(print_current(nodes, id)).await;
    }
}
