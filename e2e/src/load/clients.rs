//! Opens the benchmark clients and distributes their connections over the nodes.

use anyhow::Context as _;

use super::drive::drive;
use super::etcd::{EtcdClient, LocalEtcd};
use super::http::{ConfmanClient, Operation, RequestGenerator};
use super::http2::{Http2Client, SharedConnection};
use super::namespaces::{self, DIRECT_NAMESPACE};
use super::options::{FILL_CLIENTS, LoadOptions, Target, fill_plan};
use super::publish::PublishClient;
use super::{Workload, etcd};

/// Limit on the value bytes in flight while filling; far below the point where nodes reject writers.
const MAX_FILL_BYTES_IN_FLIGHT: usize = 16 << 20;

/// Returns the nodes that each client connects to: one each, or all of them if there are fewer clients than nodes, so
/// that the result does not depend on which node a client gets.
fn assign_nodes(clients: usize, nodes: usize) -> Vec<Vec<usize>> {
    let client_nodes = |client| {
        if clients < nodes {
            (0..nodes).collect()
        } else {
            vec![client % nodes]
        }
    };
    (0..clients).map(client_nodes).collect()
}

/// Writes `writes` values, cycling through the keys of `load`, without measuring.
pub(super) async fn fill(load: &LoadOptions, writes: u64, target: &Target<'_>) -> anyhow::Result<()> {
    let first = target.http.first().context("no node")?;
    namespaces::create(first, target.api_key).await?;
    let work = load.work(Operation::Put);
    let clients = FILL_CLIENTS.min(MAX_FILL_BYTES_IN_FLIGHT / work.value_bytes);
    let fillers = open_clients(target, clients, work).await?;
    let filled = drive(fill_plan(writes), fillers, 0).await.context("fill Confman")?;
    let why = filled.first_failure.as_deref().unwrap_or("the time is over");
    anyhow::ensure!(
        filled.operations == writes,
        "only {} of {writes} values are written: {why}",
        filled.operations
    );
    Ok(())
}

pub(super) async fn open_clients(
    target: &Target<'_>,
    clients: usize,
    work: Workload,
) -> anyhow::Result<Vec<Vec<ConfmanClient>>> {
    let calls = RequestGenerator::new(target.api_key, DIRECT_NAMESPACE, work);
    let mut opened = Vec::with_capacity(clients);
    for nodes in assign_nodes(clients, target.http.len()) {
        let mut client = Vec::with_capacity(nodes.len());
        for node in nodes {
            client.push(ConfmanClient::open(&target.http[node], calls.clone()).await?);
        }
        opened.push(client);
    }
    Ok(opened)
}

/// Like [`open_clients`], but over HTTP/2, with as many shared connections per node as the etcd clients use.
pub(super) async fn open_http2_clients(
    target: &Target<'_>,
    clients: usize,
    work: Workload,
) -> anyhow::Result<Vec<Vec<Http2Client>>> {
    let calls = RequestGenerator::new(target.api_key, DIRECT_NAMESPACE, work);
    let mut connections = Vec::new();
    for address in target.http {
        let mut to_node = Vec::with_capacity(etcd::CONNECTIONS);
        for _ in 0..etcd::CONNECTIONS {
            to_node.push(SharedConnection::open(address).await?);
        }
        connections.push(to_node);
    }
    let nodes = target.http.len();
    let client = |(number, client_nodes): (usize, Vec<usize>)| {
        let connection = |node: usize| Http2Client {
            connection: connections[node][number / nodes % etcd::CONNECTIONS].clone(),
            calls: calls.clone(),
        };
        client_nodes.into_iter().map(connection).collect()
    };
    let assigned = assign_nodes(clients, nodes);
    Ok(assigned.into_iter().enumerate().map(client).collect())
}

pub(super) fn open_etcd_clients(cluster: &LocalEtcd, clients: usize, work: Workload) -> Vec<Vec<EtcdClient>> {
    let nodes = cluster.processes().len();
    let connect = |(client, client_nodes): (usize, Vec<usize>)| {
        // Connections are assigned to nodes round-robin; the clients of a node share its connections.
        let connection = |node| cluster.client(client / nodes * nodes + node, work);
        client_nodes.into_iter().map(connection).collect()
    };
    let assigned = assign_nodes(clients, nodes);
    assigned.into_iter().enumerate().map(connect).collect()
}

pub(super) async fn fill_etcd(load: &LoadOptions, cluster: &LocalEtcd) -> anyhow::Result<()> {
    let fillers = open_etcd_clients(cluster, FILL_CLIENTS, load.work(Operation::Put));
    drive(fill_plan(load.keys), fillers, 0).await.context("fill etcd")?;
    Ok(())
}

pub(super) async fn open_publishers(
    load: &LoadOptions,
    target: &Target<'_>,
    tokens: &[String; 2],
    clients: usize,
) -> anyhow::Result<Vec<PublishClient>> {
    let mut opened = Vec::with_capacity(clients);
    let bytes = load.work(Operation::Put).value_bytes;
    for (number, address) in target.http.iter().cycle().take(clients).enumerate() {
        opened.push(PublishClient::open(address, tokens, number, bytes).await?);
    }
    Ok(opened)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn assign_nodes_covers_every_node() {
        assert_eq!(assign_nodes(1, 3), [[0, 1, 2]]);
        assert_eq!(assign_nodes(4, 3), [[0], [1], [2], [0]]);
        assert_eq!(assign_nodes(1, 1), [[0]]);
    }
}
