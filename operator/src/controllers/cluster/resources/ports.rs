//! The ports of a node's pod.

use crate::node_client::clients::{INTERNAL_PORT, PEER_PORT};

/// The name and number of a container port.
pub(crate) type NamedPort = (&'static str, u16);
pub(super) const HTTP_PORT: NamedPort = ("http", 8080);
/// The second client port, which always uses TLS. A Service offers it only once every node serves it, so it is not in [`PORTS`].
pub(crate) const HTTPS_PORT: NamedPort = ("https", 8443);
pub(super) const INTERNAL_API_PORT: NamedPort = ("internal", INTERNAL_PORT);
pub(super) const RAFT_PORT: NamedPort = ("peers", PEER_PORT);
pub(super) const METRICS_PORT: NamedPort = ("metrics", 9090);
pub(super) const PORTS: [NamedPort; 4] = [HTTP_PORT, INTERNAL_API_PORT, RAFT_PORT, METRICS_PORT];
