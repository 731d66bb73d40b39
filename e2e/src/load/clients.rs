//! The clients of a load, each with its connections.

use anyhow::Context as _;

use super::compare::{FILLERS, Load, Target, filling};
use super::drive::drive;
use super::ground::{self, WRITTEN};
use super::http::{Calls, ConfmanClient, Operation};
use super::http2::{SharedConnection, SharingClient};
use super::publish::PublishClient;
use super::{Work, etcd};

/// Most bytes of values under way while nodes are filled: far less than makes them send writers away.
const MOST_FILLING_BYTES: usize = 16 << 20;

/// The nodes that each of `clients` clients calls: one of them; or all in turns where there are fewer clients than nodes,
/// since one alone would have luck with its node or not.
pub(super) fn spread(clients: usize, nodes: usize) -> Vec<Vec<usize>> {
    let of_client = |client| {
        if clients < nodes {
            (0..nodes).collect()
        } else {
            vec![client % nodes]
        }
    };
    (0..clients).map(of_client).collect()
}

/// Writes `writes` values without measuring, to one key of `load` after the other.
pub(super) async fn fill(load: &Load, writes: u64, target: &Target<'_>) -> anyhow::Result<()> {
    let first = target.http.first().context("no node")?;
    ground::lay(first, target.api_key).await?;
    let work = load.work(Operation::Put);
    let fillers = open(target, FILLERS.min(MOST_FILLING_BYTES / work.value_bytes), work).await?;
    let filled = drive(filling(writes), fillers, 0).await.context("fill Confman")?;
    let why = filled.first_failure.as_deref().unwrap_or("the time is over");
    anyhow::ensure!(
        filled.operations == writes,
        "only {} of {writes} values are written: {why}",
        filled.operations
    );
    Ok(())
}

pub(super) async fn open(target: &Target<'_>, clients: usize, work: Work) -> anyhow::Result<Vec<Vec<ConfmanClient>>> {
    let calls = Calls::new(target.api_key, WRITTEN, work);
    let mut opened = Vec::with_capacity(clients);
    for nodes in spread(clients, target.http.len()) {
        let mut client = Vec::with_capacity(nodes.len());
        for node in nodes {
            client.push(ConfmanClient::open(&target.http[node], calls.clone()).await?);
        }
        opened.push(client);
    }
    Ok(opened)
}

/// As [`open`], with as many connections to each node as the clients of etcd share.
pub(super) async fn open_sharing(
    target: &Target<'_>,
    clients: usize,
    work: Work,
) -> anyhow::Result<Vec<Vec<SharingClient>>> {
    let calls = Calls::new(target.api_key, WRITTEN, work);
    let mut connections = Vec::new();
    for address in target.http {
        let mut to_node = Vec::with_capacity(etcd::CONNECTIONS);
        for _ in 0..etcd::CONNECTIONS {
            to_node.push(SharedConnection::open(address).await?);
        }
        connections.push(to_node);
    }
    let nodes = target.http.len();
    let client = |(number, of_client): (usize, Vec<usize>)| {
        let connection = |node: usize| SharingClient {
            connection: connections[node][number / nodes % etcd::CONNECTIONS].clone(),
            calls: calls.clone(),
        };
        of_client.into_iter().map(connection).collect()
    };
    Ok(spread(clients, nodes).into_iter().enumerate().map(client).collect())
}

pub(super) async fn open_publishers(
    load: &Load,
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
    fn few_clients_call_every_node_and_many_one_each() {
        assert_eq!(spread(1, 3), [[0, 1, 2]]);
        assert_eq!(spread(4, 3), [[0], [1], [2], [0]]);
        assert_eq!(spread(1, 1), [[0]]);
    }
}
