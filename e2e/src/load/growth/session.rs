//! Calls one node's API as the test users.

use std::collections::BTreeMap;

use anyhow::Context as _;
use serde_json::{Value, json};

use crate::harness::http::Connection;
use crate::harness::people::{AUTHOR, REVIEWER, TokenIssuer};
use crate::load::http::ensure_success;

pub(super) const VIEWER: &str = "viewer";

pub(super) struct Session {
    connection: Connection,
    tokens: BTreeMap<&'static str, String>,
}

impl Session {
    pub(super) async fn open(address: &str, issuer: &TokenIssuer) -> anyhow::Result<Self> {
        Ok(Self {
            connection: Connection::open(address).await?,
            tokens: BTreeMap::from([AUTHOR, REVIEWER, VIEWER].map(|user| (user, issuer.token(user)))),
        })
    }

    /// Returns the status and body of the response. `path` is below `/api/v1`.
    pub(super) async fn send(
        &mut self,
        user: &str,
        method: &str,
        path: &str,
        body: &str,
    ) -> anyhow::Result<(u16, &[u8])> {
        let token = self.tokens.get(user).context("no such user")?;
        // Without a `User-Agent`, the node would leave out what the clients of 0.4 cannot read.
        let request = format!(
            "{method} /api/v1/{path} HTTP/1.1\r\nhost: confman\r\nuser-agent: confman-load\r\n\
             authorization: Bearer {token}\r\ncontent-type: application/json\r\ncontent-length: {}\r\n\r\n{body}",
            body.len()
        );
        self.connection.send(request.as_bytes()).await
    }

    async fn call(&mut self, user: &str, method: &str, path: &str, body: &str) -> anyhow::Result<Value> {
        let (status, response) = self.send(user, method, path, body).await?;
        ensure_success(status, response).with_context(|| format!("{method} {path}"))?;
        serde_json::from_slice(response).with_context(|| format!("read the answer to {method} {path}"))
    }

    pub(super) async fn get(&mut self, user: &str, path: &str) -> anyhow::Result<Value> {
        self.call(user, "GET", path, "").await
    }

    pub(super) async fn post(&mut self, user: &str, path: &str, body: &Value) -> anyhow::Result<Value> {
        self.call(user, "POST", path, &body.to_string()).await
    }

    pub(super) async fn put(&mut self, path: &str, body: &Value) -> anyhow::Result<Value> {
        self.call(AUTHOR, "PUT", path, &body.to_string()).await
    }

    /// Submits and approves a change, and returns its request.
    pub(super) async fn publish(&mut self, change: &Value) -> anyhow::Result<Value> {
        let request = self.post(AUTHOR, "publish-requests", change).await?;
        let approval = json!({"digest": request["digest"]});
        let approved = self
            .post(REVIEWER, &action_path(&request, "approve")?, &approval)
            .await?;
        let expected = if change["standby"].is_null() {
            "Published"
        } else {
            "Approved"
        };
        anyhow::ensure!(approved["state"] == expected, "a request is not {expected}: {approved}");
        Ok(approved)
    }
}

pub(super) fn action_path(request: &Value, action: &str) -> anyhow::Result<String> {
    let id = request["id"].as_str().context("the request has no ID")?;
    Ok(format!("publish-requests/{id}/{action}"))
}
