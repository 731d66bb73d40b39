//! Opens gRPC connections to peers, with mutual TLS except for a single node on loopback. Each peer gets four separate
//! connections, so that a snapshot or a flood of writes does not delay heartbeats.

use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::select_ok;
use http::Uri;
use hyper_util::rt::TokioIo;
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use tokio::net::{TcpStream, ToSocketAddrs};
use tokio_rustls::TlsConnector;
use tokio_util::either::Either;
use tonic::transport::{Channel, Endpoint};

use super::peer_ips::PeerIps;
use crate::net::tls::Reloadable;

const CONNECT_TIMEOUT: Duration = Duration::from_millis(500);
/// Longer than `CONNECT_TIMEOUT`, because a TLS handshake needs CPU time on both machines, which may be busy.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a peer's last known IP address is tried before DNS is asked too.
const DNS_DELAY: Duration = Duration::from_millis(100);
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(5);
const KEEPALIVE_TIMEOUT: Duration = Duration::from_secs(3);
const STREAM_WINDOW_BYTES: u32 = 8 << 20;
const CONNECTION_WINDOW_BYTES: u32 = 16 << 20;

/// Creates lazily connected channels to peers.
#[derive(Clone)]
pub struct Connector {
    tls: Option<Reloadable<ClientConfig>>,
    pub(crate) peer_ips: PeerIps,
}

/// The connections to one peer. Each connects on first use, and reconnects when it breaks.
#[derive(Clone)]
pub(crate) struct PeerChannels {
    pub append: Channel,
    /// Carries heartbeats, votes, read index requests and leadership transfers.
    pub control: Channel,
    pub snapshot: Channel,
    pub forward: Channel,
}

impl Connector {
    /// `tls` is `None` only for a single node on loopback.
    pub fn new(tls: Option<Reloadable<ClientConfig>>) -> Self {
        let peer_ips = PeerIps::default();
        Self { tls, peer_ips }
    }

    pub(crate) fn with_peer_ips(self, peer_ips: PeerIps) -> Self {
        Self { peer_ips, ..self }
    }

    /// Creates the four channels to the peer at `address`, given as `host:port`.
    pub(crate) fn channels(&self, address: &str) -> Result<PeerChannels, tonic::transport::Error> {
        Ok(PeerChannels {
            append: self.channel(address)?,
            control: self.channel(address)?,
            snapshot: self.channel(address)?,
            forward: self.channel(address)?,
        })
    }

    pub fn channel(&self, address: &str) -> Result<Channel, tonic::transport::Error> {
        let endpoint = Endpoint::from_shared(format!("http://{address}"))?
            .initial_stream_window_size(STREAM_WINDOW_BYTES)
            .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
            .http2_keep_alive_interval(KEEPALIVE_INTERVAL)
            .keep_alive_timeout(KEEPALIVE_TIMEOUT)
            .keep_alive_while_idle(true);
        let Self { tls, peer_ips } = self.clone();
        let connect = tower::service_fn(move |uri: Uri| {
            let known_ip = uri.host().and_then(|host| peer_ips.get(host));
            connect(uri, known_ip, tls.as_ref().map(|tls| tls.load_full()))
        });
        Ok(endpoint.connect_with_connector_lazy(connect))
    }
}

type PeerIo = TokioIo<Either<TcpStream, tokio_rustls::client::TlsStream<TcpStream>>>;

/// Connects to the peer at its last known IP address or at the one in DNS, whichever proves its name first.
async fn connect(uri: Uri, known_ip: Option<IpAddr>, tls: Option<Arc<ClientConfig>>) -> io::Result<PeerIo> {
    let missing = |part: &str| io::Error::other(format!("the peer's address has no {part}"));
    let host = uri.host().ok_or_else(|| missing("host"))?;
    let port = uri.port_u16().ok_or_else(|| missing("port"))?;
    let host = without_brackets(host);
    let by_name = open((host, port), host, tls.clone());
    let Some(ip) = known_ip else {
        return by_name.await;
    };
    let by_name = tokio::time::sleep(DNS_DELAY).then(|()| by_name);
    let (connection, _) = select_ok([open((ip, port), host, tls).boxed(), by_name.boxed()]).await?;
    Ok(connection)
}

async fn open(address: impl ToSocketAddrs, host: &str, tls: Option<Arc<ClientConfig>>) -> io::Result<PeerIo> {
    let tcp = tokio::time::timeout(CONNECT_TIMEOUT, TcpStream::connect(address)).await??;
    tcp.set_nodelay(true)?;
    let Some(config) = tls else {
        return Ok(TokioIo::new(Either::Left(tcp)));
    };
    let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
    let handshake = TlsConnector::from(config).connect(name, tcp);
    let stream = tokio::time::timeout(HANDSHAKE_TIMEOUT, handshake).await??;
    Ok(TokioIo::new(Either::Right(stream)))
}

/// Strips the brackets from an IPv6 host, as certificates name it without them.
pub(crate) fn without_brackets(host: &str) -> &str {
    host.trim_start_matches('[').trim_end_matches(']')
}
