//! Sends the requests of [`super::http`] over HTTP/2: clients share a few connections per node, as the etcd clients do.

use anyhow::Context as _;
use bytes::Bytes;
use http::Request;
use http_body_util::{BodyExt as _, Full};
use hyper::client::conn::http2::{SendRequest, handshake};
use hyper_util::rt::{TokioExecutor, TokioIo};

use super::drive::Client;
use super::http::{RequestGenerator, ensure_success};
use crate::harness::http::connect;

#[derive(Clone, Debug)]
pub(crate) struct SharedConnection {
    sender: SendRequest<Full<Bytes>>,
}

impl SharedConnection {
    /// The server must accept HTTP/2 with prior knowledge.
    pub(crate) async fn open(address: &str) -> anyhow::Result<Self> {
        let stream = connect(address).await?;
        let (sender, connection) = handshake(TokioExecutor::new(), TokioIo::new(stream))
            .await
            .context("begin HTTP/2")?;
        // The task ends with the last client; errors surface in the clients' requests.
        tokio::spawn(connection);
        Ok(Self { sender })
    }
}

#[derive(Debug)]
pub(crate) struct Http2Client {
    pub connection: SharedConnection,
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
