//! Command-line options of the controllers.

use std::net::SocketAddr;

/// The node image of the same version as this operator.
pub(crate) const DEFAULT_NODE_IMAGE: &str = concat!("localhost/confman-node:", env!("CARGO_PKG_VERSION"));

/// Options of `run`.
#[derive(Clone, Debug, clap::Args)]
pub struct RunArgs {
    /// Kubernetes namespace of the operator, which holds its leader election Lease and the ConfigMap of stamp keys.
    #[arg(long, env = "CONFMAN_NAMESPACE", default_value = "confman-system")]
    pub namespace: String,
    /// Reconcile objects in this Kubernetes namespace only. Default: all namespaces.
    #[arg(long, env = "CONFMAN_WATCH_NAMESPACE")]
    pub watch_namespace: Option<String>,
    /// Unique name of this replica for leader election. Default: `POD_NAME`, else a random UUID.
    #[arg(long, env = "CONFMAN_IDENTITY", default_value_t = default_identity())]
    pub identity: String,
    /// Listen address for health probes and metrics.
    #[arg(long, env = "CONFMAN_OBSERVE_ADDRESS", default_value = "0.0.0.0:8081")]
    pub observe_address: SocketAddr,
    /// Relay requests and reviews even if the admission policies and webhook are missing, to test the nodes' own
    /// checks.
    #[arg(long, env = "CONFMAN_UNGUARDED", hide = true)]
    pub unguarded: bool,
    /// Override the addresses of a cluster's nodes, as `NAMESPACE/NAME=COURIER_URL|PEER_ADDRESS,…` in ordinal order.
    #[arg(long, env = "CONFMAN_NODES", hide = true, value_parser = crate::node_client::clients::parse_address_override)]
    pub nodes: Vec<crate::node_client::clients::AddressOverride>,
}

/// Configuration of the controllers: the options of `run`, and the global ones.
#[derive(Clone, Debug)]
pub struct RunConfig {
    pub args: RunArgs,
    /// Node image for new clusters that omit `spec.image`.
    pub node_image: String,
}

impl From<RunArgs> for RunConfig {
    fn from(args: RunArgs) -> Self {
        let node_image = DEFAULT_NODE_IMAGE.to_owned();
        Self { args, node_image }
    }
}

fn default_identity() -> String {
    std::env::var("POD_NAME").unwrap_or_else(|_| uuid::Uuid::new_v4().to_string())
}
