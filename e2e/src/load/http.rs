//! The load generator's calls to Confman, and its HTTP/1.1 client.

use super::Workload;
use super::drive::Client;
pub use crate::compat::load_http::*;
#[doc(hidden)]
pub use crate::harness::http::{Connection, connect};

/// What a client does to one key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    /// A direct write.
    Put,
    /// A read of what the node has applied.
    GetStale,
    /// A read that a quorum vouches for.
    GetLinearizable,
}

/// The calls of one client: who it is, and what it does to which keys.
#[derive(Clone, Debug)]
pub struct RequestGenerator {
    /// What it logs in with.
    pub api_key: String,
    /// What a key's path begins with.
    path: String,
    work: Workload,
}

impl RequestGenerator {
    /// `work` on keys of `namespace`.
    pub fn new(api_key: &str, namespace: &str, work: Workload) -> Self {
        Self {
            api_key: api_key.to_owned(),
            path: format!("/api/v1/config{}/", namespace.trim_end_matches('/')),
            work,
        }
    }

    /// Method, path with query, and body of call number `sequence`.
    pub fn request_parts(&self, sequence: u64) -> (&'static str, String, String) {
        let Self { path, work, .. } = self;
        let key = super::key(sequence, work.keys);
        match work.operation {
            Operation::Put => ("PUT", format!("{path}{key}"), super::value(sequence, work.value_bytes)),
            Operation::GetStale => ("GET", format!("{path}{key}"), String::new()),
            Operation::GetLinearizable => ("GET", format!("{path}{key}?consistency=linearizable"), String::new()),
        }
    }
}

/// A Confman client of the load, with a connection of its own.
#[derive(Debug)]
pub struct ConfmanClient {
    connection: Connection,
    calls: RequestGenerator,
}

impl ConfmanClient {
    /// Connects to the public port of a node.
    pub async fn open(address: &str, calls: RequestGenerator) -> anyhow::Result<Self> {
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

/// Fails unless `status` says that the call has succeeded.
pub fn ensure_success(status: u16, body: &[u8]) -> anyhow::Result<()> {
    let text = || String::from_utf8_lossy(body);
    anyhow::ensure!((200..300).contains(&status), "status {status}: {}", text());
    Ok(())
}
