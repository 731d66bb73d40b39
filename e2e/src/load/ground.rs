//! Where the load writes: a namespace whose schema judges every value, and one whose changes a person must approve.

use anyhow::Context as _;
use serde_json::json;

use crate::harness::http::{Connection, post};

/// Where values are written directly; every one is judged by a schema.
pub const WRITTEN: &str = "/bench";
/// Where a change goes live when somebody else has approved it.
pub const REVIEWED: &str = "/reviewed";

/// Makes both namespaces in the name of an admin of `/`, unless they are there.
pub async fn lay(address: &str, api_key: &str) -> anyhow::Result<()> {
    let schema = json!({ "additionalProperties": { "type": "string", "minLength": 1 } });
    let written = json!({ "inherit": true, "schema": { "inline": schema.to_string() } });
    let reviewed = json!({ "inherit": true, "workflow": { "requireApproval": true, "minApprovers": 1 } });
    let mut connection = Connection::open(address).await?;
    for (path, governance) in [(WRITTEN, written), (REVIEWED, reviewed)] {
        let body = json!({ "path": path, "settings": { "governance": governance } });
        let request = post("/api/v1/namespaces", &format!("x-api-key: {api_key}"), &body);
        let (status, answer) = connection.send(request.as_bytes()).await?;
        let is_there = status == 201 || status == 409 || status == 412;
        anyhow::ensure!(is_there, "create {path}: {status}: {}", String::from_utf8_lossy(answer));
    }
    Ok(())
}

/// Sends what [`post`] made and reads the answer, which must have `expected` as its status.
pub(super) async fn ask<T: serde::de::DeserializeOwned>(
    connection: &mut Connection,
    request: &str,
    expected: u16,
) -> anyhow::Result<T> {
    let (status, answer) = connection.send(request.as_bytes()).await?;
    anyhow::ensure!(
        status == expected,
        "status {status}: {}",
        String::from_utf8_lossy(answer)
    );
    serde_json::from_slice(answer).context("read the answer")
}
