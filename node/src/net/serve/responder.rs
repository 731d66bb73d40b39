//! What a port passes its requests to, and what it tells about their client.

use std::net::IpAddr;

use axum::Router;
use axum::body::Body;
use futures::future::BoxFuture;
use futures::{FutureExt as _, TryFutureExt as _};
use http::{Request, Response};
use tower::Service as _;

use super::connections::Connection;
use crate::auth::certificates::CertificateChain;

/// Where a request came from.
#[derive(Clone, Debug)]
pub(crate) struct Client {
    /// The peer of the connection, or the address that trusted proxies forwarded.
    pub(crate) address: IpAddr,
    pub(crate) connection: Connection,
    pub(crate) is_tls: bool,
    /// The certificate chain from the TLS handshake, leaf first.
    pub(crate) certificates: Option<CertificateChain>,
}

/// Answers the requests of a port.
pub(crate) trait Responder: Send + Sync {
    fn respond(&self, request: Request<Body>, client: Client) -> BoxFuture<'static, Response<Body>>;
}

/// The handlers find the [`Client`] in the request's extensions.
impl Responder for Router {
    fn respond(&self, mut request: Request<Body>, client: Client) -> BoxFuture<'static, Response<Body>> {
        request.extensions_mut().insert(client);
        let response = self.clone().call(request);
        response.unwrap_or_else(|never| match never {}).boxed()
    }
}
