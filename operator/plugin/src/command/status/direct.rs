//! `status` without Kubernetes: what is going on now, the nodes' health, the open requests and the standby changes.

use confman_api::client::RequestFilter;
use confman_api::cluster::ClusterStatusView;
use confman_api::publish_request::PublishRequestItem;
use jiff::Timestamp;
use serde_json::json;

use super::{NODE_HEADINGS, health_cells, now, query_node_status, time_warning};
use crate::client::connection::Options;
use crate::client::nodes::NodeConnection;
use crate::client::version;
use crate::failure::Failure;
use crate::health::node;
use crate::objects::ownership;
use crate::optional::or_warn;
use crate::output::suggestion::KUBECTL_CONFMAN;
use crate::output::table::{Cell, DIM, Table};
use crate::request::inbox;
use crate::request::view::format_response_table;
use crate::standby::{self, Standby};

pub(super) async fn run(options: &Options) -> Result<(), Failure> {
    let nodes = NodeConnection::connect_direct(options)?;
    let health = query_node_status(&nodes).await;
    let (requests, on_standby) = match Box::pin(list_changes(&nodes, health.as_ref().ok())).await {
        Ok(changes) => changes,
        Err(failure) => {
            // The nodes' health may explain the failure.
            if let Ok(status) = &health {
                options.output.print_aside(&node_table(status))?;
            }
            return Err(failure);
        }
    };

    let (status, note) = (health.as_ref().ok(), health.as_ref().err());
    let (current, owner, probe) = tokio::join!(
        Box::pin(now::fetch(&nodes, status.is_some())),
        Box::pin(nodes.cluster_owner()),
        Box::pin(nodes.client.check_readiness(false)),
    );
    let current = current.map_or_default(|view| view.items);
    let probe = probe.map_err(|error| nodes.to_failure("ask a node for its health", &error));
    let probe = or_warn("the health checks", probe);
    // Nodes that no operator has called may be meant to run without one.
    let probe = probe.filter(|probe| probe.operator_silent_seconds.is_some());
    let checks = probe.map_or_else(Vec::new, |probe| node::check(&probe, Timestamp::now()));

    let mut data =
        json!({"now": current, "nodes": status, "note": note, "openRequests": requests, "standby": on_standby});
    data["checks"] = json!(checks);
    if let Some(owner) = &owner {
        data["clusterOwner"] = json!(owner);
    }

    options.output.print(&data, || {
        let mut parts = Vec::new();
        parts.extend(now::render(&current, false));
        parts.extend(status.map(node_table));
        parts.extend(super::health::render(&checks));
        parts.extend(status.and_then(time_warning));
        parts.extend(note.map(|note| format!("{DIM}{note}{DIM:#}\n")));
        parts.extend(owner.as_ref().map(ownership::render_notice));

        parts.push(if requests.is_empty() {
            "No request is open.\n".to_owned()
        } else {
            format_response_table(&requests)
        });
        if !on_standby.is_empty() {
            parts.push(standby::format_table(&on_standby));
        }

        parts.push(format!(
            "{DIM}`{KUBECTL_CONFMAN} rollout status NAMESPACE` shows the changes that a rollout withholds.{DIM:#}\n"
        ));
        parts.join("\n")
    })
}

/// Lists the open requests and, apart from them, the approved standby changes.
async fn list_changes(
    nodes: &NodeConnection,
    health: Option<&ClusterStatusView>,
) -> Result<(Vec<PublishRequestItem>, Vec<Standby>), Failure> {
    if let Some(status) = health {
        version::check_nodes(&nodes.cluster, status)?;
    }
    let mut requests = inbox::list_open(nodes, RequestFilter::default()).await?;
    let on_standby = standby::list_with_details(nodes, None).await?;
    requests.retain(|request| on_standby.iter().all(|it| it.id != request.id));
    Ok((requests, on_standby))
}

fn node_table(status: &ClusterStatusView) -> String {
    let mut table = Table::new(&NODE_HEADINGS);
    for member in &status.members {
        let [lag, disk] = health_cells(Some(member));
        table.add_row([
            Cell::from(member.address.as_str()),
            Cell::from(format!("{:?}", member.role)),
            lag,
            disk,
            Cell::optional(member.report.as_ref().map(|report| &report.version)),
        ]);
    }
    table.to_string()
}
