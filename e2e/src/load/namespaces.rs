//! Where the load writes: a namespace whose schema judges every value, and one whose changes a person must approve.

use anyhow::Context as _;
use serde_json::json;

pub use crate::compat::load_namespaces::*;
use crate::harness::http::{Connection, post};

/// Where values are written directly; every one is judged by a schema.
pub const DIRECT_NAMESPACE: &str = "/bench";
/// Where a change goes live when somebody else has approved it.
pub const REVIEWED_NAMESPACE: &str = "/reviewed";

/// Makes both namespaces in the name of an admin of `/`, unless they are there.
pub async fn create(address: &str, api_key: &str) -> anyhow::Result<()> {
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

/// Sends what [`post`] made and reads the answer, which must have `expected` as its status.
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
