//! Builds the client for the Kubernetes API server. That of kube-rs speaks only HTTP/1.1, where each concurrent request
//! waits for a connection of its own. This one has the same layers, and shares one HTTP/2 connection.

use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use h2::Reason;
use http::header::UPGRADE;
use http::{Request, Response};
use hyper::body::Incoming;
use hyper_rustls::{DefaultServerNameResolver, FixedServerNameResolver, HttpsConnector, ResolveServerName};
use hyper_timeout::TimeoutConnector;
use hyper_util::client::legacy;
use hyper_util::client::legacy::connect::{Connect, HttpConnector};
use hyper_util::rt::{TokioExecutor, TokioTimer};
use kube::client::retry::RetryPolicy;
use kube::client::{Body, ConfigExt as _};
use kube::{Client, Config};
use tokio_rustls::rustls::ClientConfig;
use tokio_rustls::rustls::pki_types::ServerName;
use tower::retry::RetryLayer;
use tower::{BoxError, ServiceBuilder};
use tower_http::decompression::DecompressionLayer;

/// How often a connection with open requests is checked, as in kubectl.
const PING_INTERVAL: Duration = Duration::from_secs(30);
/// How often a request is repeated that the server has turned away unread.
const MAX_RESENDS: usize = 3;

type Pool = legacy::Client<TimeoutConnector<HttpsConnector<HttpConnector>>, Body>;

/// Behind a proxy, this is the client of kube-rs, which knows the proxy protocols.
pub(super) fn build_client(config: &Config) -> kube::Result<Client> {
    if config.proxy_url.is_some() {
        return Client::try_from(config.clone());
    }

    let tls = config.rustls_client_config()?;
    let shared = build_pool(config, tls.clone(), vec![b"h2".to_vec(), b"http/1.1".to_vec()])?;
    let upgradable = build_pool(config, tls, Vec::new())?;
    let transport = tower::service_fn(move |request: Request<Body>| {
        let pool = if needs_http1(&request) { &upgradable } else { &shared };
        send(pool.clone(), request)
    });

    let service = ServiceBuilder::new()
        .layer(config.base_uri_layer())
        .layer(DecompressionLayer::new().gzip(!config.disable_compression))
        .layer(RetryLayer::new(RetryPolicy::server_retry()))
        .option_layer(config.auth_layer()?)
        .layer(config.extra_headers_layer()?)
        .service(transport);
    Ok(Client::new(service, config.default_namespace.clone()))
}

/// Sends `request`, and again if the server did not process it. To spread their load, API servers and their proxies
/// close HTTP/2 connections at any time, and expect that of the requests under way.
async fn send<C: Connect + Clone + Send + Sync + 'static>(
    pool: legacy::Client<C, Body>,
    request: Request<Body>,
) -> Result<Response<Incoming>, BoxError> {
    let (parts, body) = request.into_parts();
    for _ in 0..MAX_RESENDS {
        let Some(copy) = body.try_clone() else {
            break;
        };
        let attempt = pool.request(Request::from_parts(parts.clone(), copy));
        match attempt.await {
            Err(error) if is_unprocessed(&error) => {}
            answer => return answer.map_err(BoxError::from),
        }
    }
    let last = pool.request(Request::from_parts(parts, body));
    last.await.map_err(BoxError::from)
}

/// Whether `error` guarantees that the request had no effect (RFC 9113, section 8.7).
fn is_unprocessed(error: &legacy::Error) -> bool {
    let cause = error.source().and_then(Error::source);
    let Some(cause) = cause.and_then(|cause| cause.downcast_ref::<h2::Error>()) else {
        return false;
    };
    let is_closing = cause.is_go_away() && cause.reason() == Some(Reason::NO_ERROR);
    let is_refused = cause.is_reset() && cause.reason() == Some(Reason::REFUSED_STREAM);
    cause.is_remote() && (is_closing || is_refused)
}

/// A port-forward upgrades a connection, which only HTTP/1.1 can do. The lookup of the user comes before it, and takes
/// the same route to leave that connection open.
fn needs_http1(request: &Request<Body>) -> bool {
    request.headers().contains_key(UPGRADE) || request.uri().path().ends_with("/selfsubjectreviews")
}

/// Builds a pool of connections that offer `protocols` in the TLS handshake. Without an agreement, they use HTTP/1.1.
fn build_pool(config: &Config, mut tls: ClientConfig, protocols: Vec<Vec<u8>>) -> kube::Result<Pool> {
    tls.alpn_protocols = protocols;
    let server_name: Arc<dyn ResolveServerName + Send + Sync> = match config.tls_server_name.clone() {
        Some(name) => {
            let name = ServerName::try_from(name).map_err(|error| kube::Error::Service(Box::new(error)))?;
            Arc::new(FixedServerNameResolver::new(name))
        }
        None => Arc::new(DefaultServerNameResolver::default()),
    };

    let mut tcp = HttpConnector::new();
    tcp.enforce_http(false);
    tcp.set_nodelay(true);
    let mut connector = TimeoutConnector::new(HttpsConnector::new(tcp, tls, false, server_name));
    connector.set_connect_timeout(config.connect_timeout);
    connector.set_write_timeout(config.write_timeout);

    Ok(legacy::Builder::new(TokioExecutor::new())
        .timer(TokioTimer::new())
        .pool_timer(TokioTimer::new())
        .http2_keep_alive_interval(PING_INTERVAL)
        .build(connector))
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpListener;

    use super::*;

    /// Sends a write to a server that resets its first stream with `reason`, and answers the others.
    async fn survives_reset(reason: Reason) -> bool {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let url = format!("http://{}/", listener.local_addr().expect("an address"));
        tokio::spawn(async move {
            let (socket, _) = listener.accept().await.expect("a client");
            let mut connection = h2::server::handshake(socket).await.expect("a handshake");
            let mut reset = Some(reason);
            while let Some(Ok((_request, mut respond))) = connection.accept().await {
                if let Some(reason) = reset.take() {
                    respond.send_reset(reason);
                } else {
                    respond.send_response(Response::new(()), true).expect("an open stream");
                }
            }
        });

        let pool = legacy::Builder::new(TokioExecutor::new())
            .http2_only(true)
            .build_http::<Body>();
        let request = Request::post(url).body(Body::empty()).expect("a request");
        send(pool, request).await.is_ok()
    }

    #[tokio::test]
    async fn request_is_repeated_only_if_it_had_no_effect() {
        assert!(survives_reset(Reason::REFUSED_STREAM).await);
        assert!(!survives_reset(Reason::INTERNAL_ERROR).await);
    }
}
