//! Why a node does not start, in words for whoever starts it.

use std::net::SocketAddr;

use confman_core::ids::ClusterId;
use confman_store::OpenError;

use crate::net::tls::TlsError;
use crate::raft::SettingsError;
use crate::raft::log_integrity::LogLossError;

/// Why a node cannot start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The file system of the volume cannot be asked.
    #[error("cannot read the free space of the volume")]
    Volume(#[source] std::io::Error),
    /// The store cannot be opened.
    #[error("cannot open the store")]
    Open(#[from] OpenError),
    /// The volume belongs to another cluster.
    #[error("the volume belongs to cluster {found}, this node was made for {expected}")]
    OtherCluster {
        /// On the volume.
        found: ClusterId,
        /// As started.
        expected: ClusterId,
    },
    /// The state cannot be read.
    #[error("cannot read the state")]
    Read(#[from] confman_store::ReadError),
    /// Certificates.
    #[error("cannot set up TLS")]
    Tls(#[from] TlsError),
    /// A port cannot be bound.
    #[error("cannot listen on {address} ({port})")]
    Bind {
        /// Which port.
        port: &'static str,
        /// Its address.
        address: SocketAddr,
        /// Why.
        source: std::io::Error,
    },
    /// Raft settings contradict each other.
    #[error("the raft settings are not valid")]
    Config(#[from] SettingsError),
    /// Raft cannot start on this store.
    #[error("raft cannot start: {0}")]
    Raft(String),
    /// The volume is older than what the cluster knows.
    #[error(transparent)]
    Forgotten(#[from] LogLossError),
    /// The runtime is going down.
    #[error("the process is stopping")]
    Stopping,
}
