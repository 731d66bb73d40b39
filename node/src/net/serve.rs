//! The accept loop used by every port: connection limits, optional TLS, HTTP/1 and HTTP/2, and graceful shutdown.

pub mod connections;
mod response_body;
pub(crate) mod takeover;
mod write_timeout;

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use confman_api::limits;
use http::header::CONNECTION;
use http::{HeaderValue, Method, Request, Version};
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::server::conn::auto::Builder;
use rustls::ServerConfig;
use rustls::pki_types::CertificateDer;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpStream};
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;
use tower::Service as _;

use self::connections::{Connection, ConnectionLimits, ConnectionPool, Disconnector, OverflowConnections, Peer};
use self::response_body::{ResponseBody, StreamExecutor};
use self::takeover::{LongLived, Takeover};
use self::write_timeout::WriteTimeout;
use super::linger;
use super::proxies::{TrustedProxies, is_sidecar};
use super::remote::{OverTls, PeerCertificates, RemoteAddress};
use super::tls::{Reloadable, handshake_failure_reason};
use crate::auth::certificates::CertificateChain;
pub use crate::compat::net_serve::*;
use crate::telemetry::metrics::Metrics;

const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);
/// Pause after a failed accept, such as when out of file descriptors, so that the accept loop does not spin.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(50);
/// Size of an HTTP/1 connection's read buffer. Headers that exceed [`limits::HEADER`] but fit in the buffer get a
/// problem response.
const READ_BUFFER_BYTES: usize = 64 * 1024;
/// How long a client may go without reading any of a response.
const STALL_TIMEOUT: Duration = limits::STALL_TIMEOUT.duration();
/// How long a connection may stay open without a request.
const IDLE_TIMEOUT: Duration = limits::HEADER_TIMEOUT.duration();
/// Lifetime of a connection accepted over the connection limit. It is short, so that the client reconnects and may get
/// a slot.
const OVERFLOW_TIMEOUT: Duration = Duration::from_secs(5);
/// Time for ordinary requests to finish on a connection that is being disconnected. Streams and long polls break after it.
const DISCONNECT_GRACE_PERIOD: Duration = Duration::from_secs(1);

/// HTTP/2 flow control windows: how many bytes a client may send that no handler has read yet.
#[derive(Clone, Copy, Debug)]
pub struct FlowControlWindows {
    stream: usize,
    connection: usize,
}

impl FlowControlWindows {
    /// Windows for handlers that read the body immediately: a stream's window fits the largest body, and a connection's
    /// fits two.
    pub const WIDE: Self = Self {
        stream: 2 << 20,
        connection: 4 << 20,
    };

    /// Windows for handlers that may wait for the memory budget before reading the body. A waiting request buffers
    /// little. All streams together cannot fill the connection's window, which would stall the requests that hold the
    /// budget.
    pub const NARROW: Self = Self {
        stream: 64 << 10,
        connection: 2 * limits::STREAMS_PER_CONNECTION.value * (64 << 10),
    };
}

/// A bound port and everything needed to serve it.
pub struct Listener {
    /// The port's name in logs and metrics.
    pub name: &'static str,
    pub socket: TcpListener,
    /// `None` for plain HTTP.
    pub tls: Option<Reloadable<ServerConfig>>,
    pub router: Router,
    /// Counts rejected TLS handshakes.
    pub metrics: Metrics,
    pub limits: ConnectionLimits,
    pub proxies: TrustedProxies,
    pub windows: FlowControlWindows,
    pub(crate) disconnector: Disconnector,
}

/// The per-connection data that is attached to each request.
#[derive(Clone)]
struct ClientInfo {
    remote: RemoteAddress,
    proxies: TrustedProxies,
    connection: Connection,
    is_tls: bool,
    certificates: Option<PeerCertificates>,
    /// How long the connection may stay idle. Does not apply to clients that presented a certificate.
    idle_timeout: Duration,
}

/// Binds a port. An unspecified address listens on both IPv4 and IPv6.
pub async fn bind(address: SocketAddr) -> io::Result<(TcpListener, SocketAddr)> {
    let socket = confman_api::listen::bind(address).await?;
    let bound = socket.local_addr()?;
    Ok((socket, bound))
}

/// Accepts connections until `stop` is cancelled, then lets each finish its current requests. `tasks` tracks them.
pub async fn serve(listener: Listener, tasks: TaskTracker, stop: CancellationToken) {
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
    let builder = Arc::new(connection_builder(STALL_TIMEOUT, windows));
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
        let (router, builder, stop) = (router.clone(), Arc::clone(&builder), stop.clone());
        let client = ClientInfo {
            remote: RemoteAddress(address),
            proxies: proxies.clone(),
            connection,
            is_tls: tls.is_some(),
            certificates: None,
            idle_timeout: if is_over_limit { OVERFLOW_TIMEOUT } else { IDLE_TIMEOUT },
        };
        let task = tasks.spawn(async move {
            tokio::select! {
                () = handle_connection(stream, acceptor, &builder, router, client, stop) => {}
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
    tokio::time::sleep(DISCONNECT_GRACE_PERIOD).await;
}

fn connection_builder(stall_timeout: Duration, windows: FlowControlWindows) -> Builder<StreamExecutor> {
    let setting = |value: usize| u32::try_from(value).unwrap_or(u32::MAX);
    let mut builder = Builder::new(StreamExecutor(stall_timeout));
    builder
        .http1()
        .timer(TokioTimer::new())
        .header_read_timeout(IDLE_TIMEOUT)
        .max_buf_size(READ_BUFFER_BYTES)
        .http2()
        .timer(TokioTimer::new())
        .initial_stream_window_size(setting(windows.stream))
        .initial_connection_window_size(setting(windows.connection))
        .max_concurrent_streams(setting(limits::STREAMS_PER_CONNECTION.value))
        .max_header_list_size(setting(READ_BUFFER_BYTES))
        .keep_alive_interval(Duration::from_secs(10))
        .keep_alive_timeout(Duration::from_secs(10));
    builder
}

/// Returns the certificate chain that the client presented, leaf first.
fn peer_certificates(connection: &rustls::ServerConnection) -> Option<PeerCertificates> {
    let certificates = connection.peer_certificates()?.iter().cloned();
    let chain: CertificateChain = certificates.map(CertificateDer::into_owned).collect();
    Some(PeerCertificates(chain))
}

async fn handle_connection(
    stream: TcpStream,
    acceptor: Option<TlsHandshake>,
    builder: &Builder<StreamExecutor>,
    router: Router,
    client: ClientInfo,
    stop: CancellationToken,
) {
    if stream.set_nodelay(true).is_err() {
        return;
    }
    match acceptor {
        None => serve_http(stream, builder, router, client, stop).await,
        // Boxed, so that plain connections do not carry the much larger TLS future.
        Some(acceptor) => Box::pin(serve_tls(stream, acceptor, builder, router, client, stop)).await,
    }
}

struct TlsHandshake {
    port: &'static str,
    acceptor: TlsAcceptor,
    metrics: Metrics,
}

async fn serve_tls(
    stream: TcpStream,
    handshake: TlsHandshake,
    builder: &Builder<StreamExecutor>,
    router: Router,
    mut client: ClientInfo,
    stop: CancellationToken,
) {
    let (port, metrics) = (handshake.port, handshake.metrics);
    match tokio::time::timeout(HANDSHAKE_TIMEOUT, handshake.acceptor.accept(stream)).await {
        Ok(Ok(stream)) => {
            client.certificates = peer_certificates(stream.get_ref().1);
            serve_http(stream, builder, router, client, stop).await;
        }
        Ok(Err(error)) => {
            metrics.record_tls_rejection(port, handshake_failure_reason(&error));
            tracing::warn!(port, remote = %client.remote.0, %error, "handshake refused");
        }
        Err(_) => tracing::debug!(remote = %client.remote.0, "TLS handshake timed out"),
    }
}

async fn serve_http<S: AsyncRead + AsyncWrite + Unpin + Send + 'static>(
    stream: S,
    builder: &Builder<StreamExecutor>,
    router: Router,
    client: ClientInfo,
    stop: CancellationToken,
) {
    let (connection, idle_timeout) = (client.connection.clone(), client.idle_timeout);
    let has_certificate = client.certificates.is_some();
    let (takeover, socket) = Takeover::new(WriteTimeout::new(stream, STALL_TIMEOUT));
    let service_takeover = Arc::clone(&takeover);
    let service = service_fn(move |request: Request<Incoming>| {
        let (mut router, version) = (router.clone(), request.version());
        // Responses to HEAD and to other versions are not chunked.
        let takeover =
            (version == Version::HTTP_11 && request.method() == Method::GET).then(|| Arc::clone(&service_takeover));
        let (mut request, unread) = linger::track_unread_body(request.map(Body::new));
        let in_flight = client.connection.begin_request();
        let address = client.proxies.client_address(client.remote.0, request.headers());
        request.extensions_mut().insert(RemoteAddress(address));
        request.extensions_mut().insert(client.connection.clone());
        if client.is_tls {
            request.extensions_mut().insert(OverTls);
        }
        if let Some(certificates) = client.certificates.clone() {
            request.extensions_mut().insert(certificates);
        }
        async move {
            let response = router.call(request).await;
            let drain = unread.into_drain();
            response.map(|mut response| {
                let should_close = drain.as_ref().is_some_and(|drain| drain.should_close_connection);
                if version < Version::HTTP_2 && (should_close || in_flight.should_close_connection()) {
                    response
                        .headers_mut()
                        .insert(CONNECTION, HeaderValue::from_static("close"));
                }
                // hyper reads the body that is being drained, so it must keep the connection.
                if let Some(drain) = drain {
                    let still_in_flight = in_flight.extend();
                    tokio::spawn(async move {
                        drain.run().await;
                        drop(still_in_flight);
                    });
                } else if let Some(takeover) = takeover
                    && response.extensions().get::<LongLived>().is_some()
                {
                    response = response.map(|body| takeover.request(body));
                }
                response.map(|body| ResponseBody::new(body, version, in_flight))
            })
        }
    });
    // Box the connection future, so that the task does not reserve space for a second copy of it.
    let mut served = Box::pin(builder.serve_connection(TokioIo::new(socket), service));
    let should_close = async {
        tokio::select! {
            () = connection.eviction_token().cancelled() => {}
            () = connection.wait_until_idle(idle_timeout), if !has_certificate => {}
        }
    };
    let result = tokio::select! {
        result = served.as_mut() => result,
        () = stop.cancelled() => {
            served.as_mut().graceful_shutdown();
            served.as_mut().await
        }
        () = should_close => {
            served.as_mut().graceful_shutdown();
            // Give the client `idle_timeout` to read its remaining responses, then close the connection.
            tokio::time::timeout(idle_timeout, served.as_mut()).await.unwrap_or(Ok(()))
        }
    };
    drop(served);
    let result = match takeover.take() {
        Some((socket, body)) => takeover::send_body(socket, body).await.map_err(Into::into),
        None => result,
    };
    if let Err(error) = result {
        tracing::debug!(%error, "a connection broke");
    }
}

#[cfg(test)]
mod tests;
#[cfg(test)]
mod timeout_tests;
