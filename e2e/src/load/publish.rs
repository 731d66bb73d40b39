//! Benchmarks the reviewed write path: one user submits a change and another approves it, which publishes it.

use serde::Deserialize;
use serde_json::json;

use super::drive::Client;
use super::namespaces::{REVIEWED_NAMESPACE, send_expecting};
use crate::harness::http::{Connection, post};

/// An author and a reviewer who work on a key of their own, so that no other change supersedes theirs.
#[derive(Debug)]
pub(crate) struct PublishClient {
    connection: Connection,
    author_header: String,
    reviewer_header: String,
    key: String,
    value_bytes: usize,
}

#[derive(Debug, Deserialize)]
pub(super) struct PublishResponse {
    pub(super) id: String,
    pub(super) digest: String,
    state: String,
}

impl PublishClient {
    /// `number` selects this client's key.
    pub(crate) async fn open(
        address: &str,
        [author, reviewer]: &[String; 2],
        number: usize,
        value_bytes: usize,
    ) -> anyhow::Result<Self> {
        Ok(Self {
            connection: Connection::open(address).await?,
            author_header: format!("authorization: Bearer {author}"),
            reviewer_header: format!("authorization: Bearer {reviewer}"),
            key: format!("key-{number:06}"),
            value_bytes,
        })
    }
}

impl Client for PublishClient {
    async fn call(&mut self, sequence: u64) -> anyhow::Result<()> {
        let value = super::value(sequence, self.value_bytes);
        let change = json!({ "namespace": REVIEWED_NAMESPACE, "key": self.key, "text": value });
        let request = post("/api/v1/publish-requests", &self.author_header, &change);
        let submitted: PublishResponse = send_expecting(&mut self.connection, &request, 201).await?;
        let path = format!("/api/v1/publish-requests/{}/approve", submitted.id);
        let request = post(&path, &self.reviewer_header, &json!({ "digest": submitted.digest }));
        let approved: PublishResponse = send_expecting(&mut self.connection, &request, 200).await?;
        anyhow::ensure!(approved.state == "Published", "{} is {}", approved.id, approved.state);
        Ok(())
    }
}
