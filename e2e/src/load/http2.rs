//! The calls of [`super::http`] over HTTP/2: clients share a few connections to each node, as those of etcd do.

use anyhow::Context as _;
use bytes::Bytes;
use http::Request;
use http_body_util::{BodyExt as _, Full};
use hyper::client::conn::http2::{SendRequest, handshake};
use hyper_util::rt::{TokioExecutor, TokioIo};

use super::drive::Client;
use super::http::{RequestGenerator, ensure_success};
pub use crate::compat::load_http2::*;
use crate::harness::http::connect;

/// One connection, which many clients share.
#[derive(Clone, Debug)]
pub struct SharedConnection {
    sender: SendRequest<Full<Bytes>>,
}

impl SharedConnection {
    /// Connects to `host:port`, which must expect HTTP/2 from the first byte on.
    pub async fn open(address: &str) -> anyhow::Result<Self> {
        let stream = connect(address).await?;
        let (sender, connection) = handshake(TokioExecutor::new(), TokioIo::new(stream))
            .await
            .context("begin HTTP/2")?;
        // It ends with its last client, whose calls tell what went wrong.
        tokio::spawn(connection);
        Ok(Self { sender })
    }
}

/// A Confman client of the load.
#[derive(Debug)]
pub struct Http2Client {
    /// What it shares.
    pub connection: SharedConnection,
    /// What it does.
    pub calls: RequestGenerator,
}

impl Client for Http2Client {
    async fn call(&mut self, sequence: u64) -> anyhow::Result<()> {
        let (method, target, body) = self.calls.request_parts(sequence);
        let kind = if body.is_empty() { "accept" } else { "content-type" };
        let request = Request::builder()
            .method(method)
            .uri(format!("http://confman{target}"))
            .header("x-api-key", &self.calls.api_key)
            .header(kind, "text/plain")
            .body(Full::new(Bytes::from(body)))
            .context("make a request")?;
        let response = self.connection.sender.send_request(request).await.context("send")?;
        let status = response.status().as_u16();
        let body = response.into_body().collect().await.context("read the body")?;
        ensure_success(status, &body.to_bytes())
    }
}
