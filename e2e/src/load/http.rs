//! The benchmark's requests to Confman, and its HTTP/1.1 client.

use super::Workload;
use super::drive::Client;
use crate::harness::http::Connection;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    Put,
    GetStale,
    GetLinearizable,
}

#[derive(Clone, Debug)]
pub(crate) struct RequestGenerator {
    pub api_key: String,
    /// The URL path prefix of the keys.
    path: String,
    work: Workload,
}

impl RequestGenerator {
    pub(crate) fn new(api_key: &str, namespace: &str, work: Workload) -> Self {
        Self {
            api_key: api_key.to_owned(),
            path: format!("/api/v1/config{}/", namespace.trim_end_matches('/')),
            work,
        }
    }

    /// Returns the method, path with query, and body of request number `sequence`.
    pub(crate) fn request_parts(&self, sequence: u64) -> (&'static str, String, String) {
        let Self { path, work, .. } = self;
        let key = super::key(sequence, work.keys);
        match work.operation {
            Operation::Put => ("PUT", format!("{path}{key}"), super::value(sequence, work.value_bytes)),
            Operation::GetStale => ("GET", format!("{path}{key}"), String::new()),
            Operation::GetLinearizable => ("GET", format!("{path}{key}?consistency=linearizable"), String::new()),
        }
    }
}

/// A benchmark client with its own HTTP/1.1 connection.
#[derive(Debug)]
pub(crate) struct ConfmanClient {
    connection: Connection,
    calls: RequestGenerator,
}

impl ConfmanClient {
    pub(crate) async fn open(address: &str, calls: RequestGenerator) -> anyhow::Result<Self> {
        Ok(Self {
            connection: Connection::open(address).await?,
            calls,
        })
    }

    fn request(&self, sequence: u64) -> String {
        let (method, target, body) = self.calls.request_parts(sequence);
        let headers = if body.is_empty() {
            "accept: text/plain\r\n".to_owned()
        } else {
            format!("content-type: text/plain\r\ncontent-length: {}\r\n", body.len())
        };
        let api_key = &self.calls.api_key;
        format!("{method} {target} HTTP/1.1\r\nhost: confman\r\nx-api-key: {api_key}\r\n{headers}\r\n{body}")
    }
}

impl Client for ConfmanClient {
    async fn call(&mut self, sequence: u64) -> anyhow::Result<()> {
        let request = self.request(sequence);
        let (status, body) = self.connection.send(request.as_bytes()).await?;
        ensure_success(status, body)
    }
}

pub(crate) fn ensure_success(status: u16, body: &[u8]) -> anyhow::Result<()> {
    let text = || String::from_utf8_lossy(body);
    anyhow::ensure!((200..300).contains(&status), "status {status}: {}", text());
    Ok(())
}
