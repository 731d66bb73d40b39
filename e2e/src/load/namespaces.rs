//! Sets up the benchmark namespaces: one whose values are validated by a schema, and one whose changes need approval.

use anyhow::Context as _;
use serde_json::json;

use crate::harness::http::{Connection, post};

/// The namespace for direct writes; a schema validates every value.
pub(crate) const DIRECT_NAMESPACE: &str = "/bench";
/// The namespace in which changes need one approval.
pub(crate) const REVIEWED_NAMESPACE: &str = "/reviewed";

/// Idempotent. `api_key` must belong to an admin of `/`.
pub(crate) async fn create(address: &str, api_key: &str) -> anyhow::Result<()> {
    let schema = json!({ "additionalProperties": { "type": "string", "minLength": 1 } });
    let written = json!({ "inherit": true, "schema": { "inline": schema.to_string() } });
    let reviewed = json!({ "inherit": true, "workflow": { "requireApproval": true, "minApprovers": 1 } });
    let mut connection = Connection::open(address).await?;
    for (path, governance) in [(DIRECT_NAMESPACE, written), (REVIEWED_NAMESPACE, reviewed)] {
        let body = json!({ "path": path, "settings": { "governance": governance } });
        let request = post("/api/v1/namespaces", &format!("x-api-key: {api_key}"), &body);
        let (status, response) = connection.send(request.as_bytes()).await?;
        let exists = status == 201 || status == 409 || status == 412;
        anyhow::ensure!(exists, "create {path}: {status}: {}", String::from_utf8_lossy(response));
    }
    Ok(())
}

/// Sends a request formatted by [`post`] and parses the JSON response, which must have the status `expected`.
pub(super) async fn send_expecting<T: serde::de::DeserializeOwned>(
    connection: &mut Connection,
    request: &str,
    expected: u16,
) -> anyhow::Result<T> {
    let (status, response) = connection.send(request.as_bytes()).await?;
    anyhow::ensure!(
        status == expected,
        "status {status}: {}",
        String::from_utf8_lossy(response)
    );
    serde_json::from_slice(response).context("read the answer")
}
