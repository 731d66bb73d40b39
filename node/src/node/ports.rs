//! Binds the node's ports early in startup, so that a failure happens before any task is running.

use std::net::SocketAddr;

use tokio::net::TcpListener;

use super::{Addresses, NodeOptions, StartError};
use crate::net::serve;

/// The bound sockets, before anything is served on them.
pub(super) struct Sockets {
    pub(super) http: TcpListener,
    pub(super) https: Option<TcpListener>,
    pub(super) internal: Option<TcpListener>,
    pub(super) peer: TcpListener,
    pub(super) metrics: TcpListener,
}

/// Binds all of the node's ports and returns their addresses. Port 0 picks a free port.
pub(super) async fn bind(options: &NodeOptions) -> Result<(Sockets, Addresses), StartError> {
    let (http, http_address) = bind_port("http", options.http_address).await?;
    let second = match &options.https {
        Some(second) => Some(bind_port("https", second.address).await?),
        None => None,
    };
    let internal = match options.internal_address {
        Some(address) => Some(bind_port("internal", address).await?),
        None => None,
    };
    let (peer, peer_address) = bind_port("peer", options.peer_address).await?;
    let (metrics, metrics_address) = bind_port("metrics", options.metrics_address).await?;
    let addresses = Addresses {
        http: http_address,
        https: second.as_ref().map(|(_, address)| *address),
        internal: internal.as_ref().map(|(_, address)| *address),
        peer: peer_address,
        metrics: metrics_address,
    };
    let internal = internal.map(|(socket, _)| socket);
    let sockets = Sockets {
        http,
        https: second.map(|(socket, _)| socket),
        internal,
        peer,
        metrics,
    };
    Ok((sockets, addresses))
}

async fn bind_port(port: &'static str, address: SocketAddr) -> Result<(TcpListener, SocketAddr), StartError> {
    let bound = serve::bind(address).await;
    bound.map_err(|source| StartError::Bind { port, address, source })
}
