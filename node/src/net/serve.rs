//! The accept loop used by every port: connection limits, optional TLS, and graceful shutdown.

pub(crate) mod connections;
mod direct_response;
mod http_connection;
pub(crate) mod responder;
mod response_body;
pub(crate) mod takeover;
mod write_timeout;

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use confman_api::access_log::{self, Entry, Event};
use confman_api::limits;
use futures::{FutureExt as _, TryFutureExt as _};
use rustls::ServerConfig;
use rustls::pki_types::CertificateDer;
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use self::connections::{Connection, ConnectionLimits, ConnectionPool, Disconnector, OverflowConnections, Peer};
use self::http_connection::{ClientInfo, IDLE_TIMEOUT, Protocols, STALL_TIMEOUT, serve_http};
use self::responder::Responder;
use super::proxies::{TrustedProxies, is_sidecar};
use super::tls::{Reloadable, handshake_failure_reason};
use crate::auth::certificates::CertificateChain;
use crate::telemetry::metrics::Metrics;

const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);
/// Pause after a failed accept, such as when out of file descriptors, so that the accept loop does not spin.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(50);
/// Lifetime of a connection accepted over the connection limit. It is short, so that the client reconnects and may get
/// a slot.
const OVERFLOW_TIMEOUT: Duration = Duration::from_secs(5);
/// Time for ordinary requests to finish on a connection that is being disconnected. Streams and long polls break after it.
const DISCONNECT_GRACE_PERIOD: Duration = Duration::from_secs(1);

/// HTTP/2 flow control windows: how many bytes a client may send that no handler has read yet.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FlowControlWindows {
    stream: usize,
    connection: usize,
}

impl FlowControlWindows {
    /// Windows for handlers that read the body immediately: a stream's window fits the largest body, and a connection's
    /// fits two.
    pub(crate) const WIDE: Self = Self {
        stream: 2 << 20,
        connection: 4 << 20,
    };

    /// Windows for handlers that may wait for the memory budget before reading the body. A waiting request buffers
    /// little. All streams together cannot fill the connection's window, which would stall the requests that hold the
    /// budget.
    pub(crate) const NARROW: Self = Self {
        stream: 64 << 10,
        connection: 2 * limits::STREAMS_PER_CONNECTION.value * (64 << 10),
    };
}

/// A bound port and everything needed to serve it.
pub(crate) struct Listener {
    /// The port's name in logs and metrics.
    pub name: &'static str,
    pub socket: TcpListener,
    /// `None` for plain HTTP.
    pub tls: Option<Reloadable<ServerConfig>>,
    pub router: Arc<dyn Responder>,
    /// Counts rejected TLS handshakes.
    pub metrics: Metrics,
    pub limits: ConnectionLimits,
    pub proxies: TrustedProxies,
    pub windows: FlowControlWindows,
    pub(crate) disconnector: Disconnector,
}

/// Binds a port. An unspecified address listens on both IPv4 and IPv6.
pub(crate) async fn bind(address: SocketAddr) -> io::Result<(TcpListener, SocketAddr)> {
    let socket = confman_api::listen::bind(address).await?;
    let bound = socket.local_addr()?;
    Ok((socket, bound))
}

/// Accepts connections until `stop` is cancelled, then lets each finish its current requests. `tasks` tracks them.
pub(crate) async fn serve(listener: Listener, tasks: TaskTracker, stop: CancellationToken) {
    let pool = ConnectionPool::new(listener.limits);
    serve_in_pool(listener, pool, tasks, stop).await;
}

/// Like [`serve`], with connection slots that other ports may share.
pub(crate) async fn serve_in_pool(
    listener: Listener,
    pool: ConnectionPool,
    tasks: TaskTracker,
    stop: CancellationToken,
) {
    let Listener {
        name,
        socket,
        tls,
        router,
        metrics,
        limits: _,
        proxies,
        windows,
        disconnector,
    } = listener;
    let mut overflow = OverflowConnections::default();
    let protocols = Arc::new(Protocols::new(STALL_TIMEOUT, windows));

    loop {
        let accepted = tokio::select! {
            accepted = socket.accept() => accepted,
            () = stop.cancelled() => return,
        };
        let (stream, remote) = match accepted {
            Ok(accepted) => accepted,
            Err(error) => {
                tracing::warn!(port = name, %error, "a connection cannot be accepted");
                tokio::time::sleep(ACCEPT_RETRY_DELAY).await;
                continue;
            }
        };

        // A dual-stack socket reports IPv4 peers as ::ffff:a.b.c.d.
        let address = remote.ip().to_canonical();
        let local = stream.local_addr().ok().map(|local| local.ip().to_canonical());
        let is_proxy = proxies.contains(address) || is_sidecar(address, local);
        let connection = Connection::new(&pool, Peer { address, is_proxy });
        let is_over_limit = connection.is_over_limit();
        let (disconnect, evicted) = (disconnector.token(), connection.eviction_token().clone());

        let acceptor = tls.as_ref().map(|tls| TlsHandshake {
            port: name,
            acceptor: tls.load_full().into(),
            metrics: metrics.clone(),
        });
        let (router, protocols, stop) = (Arc::clone(&router), Arc::clone(&protocols), stop.clone());
        let client = ClientInfo {
            remote: address,
            proxies: proxies.clone(),
            connection,
            is_tls: tls.is_some(),
            certificates: None,
            idle_timeout: if is_over_limit { OVERFLOW_TIMEOUT } else { IDLE_TIMEOUT },
        };

        if stream.set_nodelay(true).is_err() {
            continue;
        }
        let served = match acceptor {
            None => serve_http(stream, protocols, router, client, stop).boxed(),
            Some(acceptor) => serve_tls(stream, acceptor, protocols, router, client, stop).boxed(),
        };

        let task = tasks.spawn(async move {
            tokio::select! {
                () = served => {}
                () = evict_on_disconnect(&disconnect, &evicted) => {}
            }
        });
        if is_over_limit && overflow.push(task.abort_handle()) {
            tracing::warn!(port = name, remote = %address, "connection limit reached: this connection serves only probes");
        }
    }
}

/// Once `disconnect` is cancelled, asks the connection to close, and completes when its grace period is over.
async fn evict_on_disconnect(disconnect: &CancellationToken, evicted: &CancellationToken) {
    disconnect.cancelled().await;
    evicted.cancel();
    Box::pin(tokio::time::sleep(DISCONNECT_GRACE_PERIOD)).await;
}

/// Returns the certificate chain that the client presented, leaf first.
fn peer_certificates(connection: &rustls::ServerConnection) -> Option<CertificateChain> {
    let certificates = connection.peer_certificates()?.iter().cloned();
    Some(certificates.map(CertificateDer::into_owned).collect())
}

struct TlsHandshake {
    port: &'static str,
    acceptor: TlsAcceptor,
    metrics: Metrics,
}

async fn serve_tls(
    stream: TcpStream,
    handshake: TlsHandshake,
    protocols: Arc<Protocols>,
    router: Arc<dyn Responder>,
    mut client: ClientInfo,
    stop: CancellationToken,
) {
    let (port, metrics) = (handshake.port, handshake.metrics);
    // Boxed, so that the connection does not keep room for the handshake.
    let accepted = Box::pin(tokio::time::timeout(
        HANDSHAKE_TIMEOUT,
        handshake.acceptor.accept(stream).map_ok(Box::new),
    ));
    match accepted.await {
        Ok(Ok(stream)) => {
            client.certificates = peer_certificates(stream.get_ref().1);
            serve_http(stream, protocols, router, client, stop).await;
        }
        Ok(Err(error)) => {
            let reason = handshake_failure_reason(&error);
            metrics.record_tls_rejection(port, reason);
            let entry = Entry {
                address: Some(client.remote),
                request: Some(format!("TLS handshake on the {port} port")),
                reason: Some(reason.to_owned()),
                detail: Some(error.to_string()),
                ..Entry::default()
            };
            access_log::record(Event::Unauthenticated, entry);
        }
        Err(_) => tracing::debug!(remote = %client.remote, "TLS handshake timed out"),
    }
}

#[cfg(test)]
mod tests;
#[cfg(test)]
mod timeout_tests;
