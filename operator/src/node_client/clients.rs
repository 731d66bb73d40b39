//! Builds and caches the operator's client for each cluster, from the node addresses and the client certificate.

use std::sync::Arc;
use std::time::Duration;

use confman_api::client::{OperatorClient, OperatorClientOptions, PodIps};
use confman_crds::ConfmanCluster;
use k8s_openapi::api::core::v1::Secret;
use kube::{Api, Client, ResourceExt as _};

use crate::error::NodeClientError;
use crate::names::ClusterNames;
use crate::uid_map::UidMap;

/// Port of the nodes' internal API, which only the operator calls.
pub(crate) const INTERNAL_PORT: u16 = 8444;
pub(crate) const PEER_PORT: u16 = 8445;
/// Time limit for a request to a node. It exceeds the node's own waits: up to 10 s for a commit, and during bootstrap
/// up to 15 s for the first leader.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(20);

pub(crate) const CA_ENTRY: &str = "ca.crt";
pub(crate) const CERTIFICATE_ENTRY: &str = "tls.crt";
pub(crate) const KEY_ENTRY: &str = "tls.key";

/// Fixed addresses for a cluster whose nodes do not run in their pods, as in tests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AddressOverride {
    /// `NAMESPACE/NAME` of the `ConfmanCluster`.
    pub cluster: String,
    /// The addresses of the nodes, by pod ordinal.
    pub nodes: Vec<NodeAddress>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeAddress {
    pub pod: String,
    /// `https://host:port` of the internal API, for the operator.
    pub internal_url: String,
    /// `host:port` for Raft peers.
    pub peer_address: String,
}

/// Parses an address override: `NAMESPACE/NAME=` followed by one `INTERNAL_URL|PEER_ADDRESS` for each node, separated
/// by commas.
pub(crate) fn parse_address_override(text: &str) -> Result<AddressOverride, String> {
    let invalid = || format!("{text:?} is not NAMESPACE/NAME=COURIER_URL|PEER_ADDRESS,…");
    let (cluster, nodes) = text.split_once('=').ok_or_else(invalid)?;
    let (_, name) = cluster.split_once('/').ok_or_else(invalid)?;
    let nodes = nodes.split(',').enumerate().map(|(ordinal, node)| {
        let (internal_url, peer_address) = node.split_once('|').ok_or_else(invalid)?;
        Ok(NodeAddress {
            pod: format!("{name}-{ordinal}"),
            internal_url: internal_url.to_owned(),
            peer_address: peer_address.to_owned(),
        })
    });
    Ok(AddressOverride {
        cluster: cluster.to_owned(),
        nodes: nodes.collect::<Result<_, String>>()?,
    })
}

/// Caches one client per cluster, until its node count changes or it is evicted. Clones share the cache.
#[derive(Clone)]
pub struct NodeClients {
    client: Client,
    overrides: Arc<[AddressOverride]>,
    /// The client for each cluster, by UID, with the node count that it was built for.
    pub(crate) by_uid: UidMap<(usize, OperatorClient)>,
    /// Updated whenever a cluster's pods are observed.
    pub(crate) pod_ips: PodIps,
}

impl NodeClients {
    pub fn new(client: Client, overrides: Vec<AddressOverride>) -> Self {
        Self {
            client,
            overrides: overrides.into(),
            by_uid: UidMap::default(),
            pod_ips: PodIps::default(),
        }
    }

    /// Returns the addresses of the first `count` nodes of `cluster`, by pod ordinal.
    pub fn addresses(&self, cluster: &ConfmanCluster, count: usize) -> Vec<NodeAddress> {
        let names = ClusterNames::for_cluster(cluster);
        let id = format!("{}/{}", names.namespace, names.cluster);
        if let Some(found) = self.overrides.iter().find(|entry| entry.cluster == id) {
            return found.nodes.iter().take(count).cloned().collect();
        }
        let address = |ordinal| {
            let host = names.host(ordinal);
            NodeAddress {
                pod: names.pod(ordinal),
                internal_url: format!("https://{host}:{INTERNAL_PORT}"),
                peer_address: format!("{host}:{PEER_PORT}"),
            }
        };
        (0..count).map(address).collect()
    }

    /// Returns the cached client for `cluster`, or builds one from its Secret.
    pub async fn get(&self, cluster: &ConfmanCluster) -> Result<OperatorClient, NodeClientError> {
        let (uid, count) = (cluster.uid().unwrap_or_default(), node_count(cluster));
        let if_current =
            |(cached_count, found): &(usize, OperatorClient)| (*cached_count == count).then(|| found.clone());
        if let Some(found) = self.by_uid.get_with(&uid, if_current).flatten() {
            return Ok(found);
        }
        let client = self.connect(cluster, count).await?;
        self.by_uid.set(&uid, (count, client.clone()));
        Ok(client)
    }

    async fn connect(&self, cluster: &ConfmanCluster, count: usize) -> Result<OperatorClient, NodeClientError> {
        let names = ClusterNames::for_cluster(cluster);
        let api = Api::<Secret>::namespaced(self.client.clone(), &names.namespace);
        let name = names.operator_client_secret();
        let secret = api
            .get_opt(&name)
            .await
            .map_err(|error| NodeClientError::Read(Box::new(error)))?;
        let data = secret.and_then(|secret| secret.data).unwrap_or_default();
        let entry = |entry: &str| {
            let bytes = data.get(entry).map(|bytes| bytes.0.clone());
            bytes.ok_or_else(|| NodeClientError::Missing(name.clone()))
        };
        let nodes = self.addresses(cluster, count);
        let options = OperatorClientOptions {
            endpoints: nodes.into_iter().map(|node| node.internal_url).collect(),
            ca_pem: entry(CA_ENTRY)?,
            certificate_pem: entry(CERTIFICATE_ENTRY)?,
            key_pem: entry(KEY_ENTRY)?,
            timeout: REQUEST_TIMEOUT,
        };
        Ok(OperatorClient::with_pod_ips(&options, self.pod_ips.clone())?)
    }
}

/// Returns `spec.replicas`, or the number of members if that is higher during a scale-down.
pub(crate) fn node_count(cluster: &ConfmanCluster) -> usize {
    let members = cluster.status.as_ref().map_or(0, |status| status.members.len());
    usize::try_from(cluster.spec.replicas).unwrap_or(0).max(members)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn address_override_lists_nodes_in_ordinal_order() {
        let parsed =
            parse_address_override("apps/demo=https://127.0.0.1:1|127.0.0.1:2,https://127.0.0.2:1|127.0.0.2:2");
        let parsed = parsed.expect("well-formed");
        assert_eq!(parsed.cluster, "apps/demo");
        assert_eq!(
            (parsed.nodes[1].pod.as_str(), parsed.nodes[1].peer_address.as_str()),
            ("demo-1", "127.0.0.2:2")
        );
        assert!(parse_address_override("demo").is_err());
    }
}
