//! Encodes a client operation as an HTTP request and classifies the response.

use std::time::Duration;

use anyhow::Context as _;
use serde_json::Value;

use super::history::{Action, LiveVersion, Outcome};
use crate::harness::http::{self, Connection};

/// The version of a key that a client last saw, for use in `If-Match`.
#[derive(Clone, Debug)]
pub struct KnownVersion {
    pub version: u64,
    /// Digest of the value, which serves as the `ETag`.
    pub digest: String,
}

/// The outcome of a request, and the live version if the response reveals it.
pub type RequestResult = (Outcome, Option<KnownVersion>);

/// Connects first if needed. `timeout` applies to connecting and to sending separately.
pub async fn send(
    connection: &mut Option<Connection>,
    address: &str,
    request: &str,
    action: &Action,
    timeout: Duration,
) -> RequestResult {
    if connection.is_none() {
        match tokio::time::timeout(timeout, Connection::open(address)).await {
            Ok(Ok(opened)) => *connection = Some(opened),
            Ok(Err(error)) => return (Outcome::Refused(format!("{error:#}")), None),
            Err(_) => return (Outcome::Refused("no connection in time".to_owned()), None),
        }
    }
    let Some(open) = connection.as_mut() else {
        return (Outcome::Refused("no connection".to_owned()), None);
    };
    let exchange = async {
        let (status, body) = open.send(request.as_bytes()).await?;
        let body = body.to_vec();
        let index = open.header("confman-index").and_then(|text| text.parse().ok());
        anyhow::Ok((status, body, index))
    };
    let reason = match tokio::time::timeout(timeout, exchange).await {
        Ok(Ok((status, body, index))) => return classify_response(action, status, &body, index),
        Ok(Err(error)) => format!("{error:#}"),
        Err(_) => "no answer in time".to_owned(),
    };
    *connection = None;
    (Outcome::Unknown(reason), None)
}

/// `known` sets `If-Match`; `name` is the idempotency key of a retryable write.
pub(crate) fn format_request(
    action: &Action,
    key: &str,
    known: Option<&KnownVersion>,
    name: Option<&str>,
    api_key: &str,
) -> String {
    let condition = known.map_or(String::new(), |known| format!("if-match: \"{}\"\r\n", known.digest));
    let name = name.map_or(String::new(), |name| format!("idempotency-key: {name}\r\n"));
    let (method, query, body) = match action {
        Action::Put(value, _) => ("PUT", "", Some(value)),
        Action::Delete(_) => ("DELETE", "", None),
        Action::Read => ("GET", "?consistency=linearizable", None),
        Action::ReadStale => ("GET", "", None),
    };
    let (headers, body) = body.map_or((String::new(), ""), |body| {
        let headers = format!("content-type: text/plain\r\ncontent-length: {}\r\n", body.len());
        (headers, body.as_str())
    });
    format!(
        "{method} /api/v1/config/{key}{query} HTTP/1.1\r\nhost: confman\r\nx-api-key: {api_key}\r\n{condition}{name}{headers}\r\n{body}"
    )
}

/// Combines the unknown outcome of a write's `first` attempt with that of its `retry` with the same idempotency key.
pub(crate) fn merge_retry_result(first: RequestResult, retry: RequestResult) -> RequestResult {
    match &retry.0 {
        // The original response, or the expected version can never be live again, so neither attempt has an effect.
        Outcome::Written { .. } | Outcome::Mismatch => retry,
        // The node remembers the first attempt but treats the retry as a different request; the oracle will see that
        // the write happened.
        Outcome::Refused(kind) if kind == "idempotency-key-reused" => retry,
        // The first attempt may still be in flight.
        Outcome::Seen { .. } | Outcome::Absent | Outcome::Refused(_) | Outcome::Unknown(_) => first,
    }
}

fn classify_response(action: &Action, status: u16, body: &[u8], index: Option<u64>) -> RequestResult {
    let body: Value = serde_json::from_slice(body).unwrap_or(Value::Null);
    let is_read = matches!(action, Action::Read | Action::ReadStale);
    let outcome = match (status, is_read, action) {
        (200, true, _) => parse_read(&body, index),
        (404, true, _) => index.map(|index| Outcome::Seen { live: None, index }),
        (200, false, _) => parse_write(&body),
        (412, ..) | (404, _, Action::Put(_, Some(_)) | Action::Delete(Some(_))) => Some(Outcome::Mismatch),
        (404, _, Action::Delete(None)) => Some(Outcome::Absent),
        // These statuses guarantee that nothing was changed.
        (408 | 409 | 429 | 503 | 507, ..) => Some(Outcome::Refused(problem_type(&body))),
        _ => None,
    };
    let digest = body["digest"].as_str().map(str::to_owned);
    let known = outcome.as_ref().and_then(|outcome| match outcome {
        Outcome::Written { version, .. } => Some(*version),
        Outcome::Seen { live, .. } => live.as_ref().map(|live| live.version),
        Outcome::Mismatch | Outcome::Absent | Outcome::Refused(_) | Outcome::Unknown(_) => None,
    });
    let known = known
        .zip(digest)
        .map(|(version, digest)| KnownVersion { version, digest });
    let outcome = outcome.unwrap_or_else(|| Outcome::Unknown(format!("{status} {}", problem_type(&body))));
    (outcome, known)
}

fn parse_read(body: &Value, index: Option<u64>) -> Option<Outcome> {
    let live = LiveVersion {
        version: body["version"].as_u64()?,
        value: body["value"].as_str()?.to_owned(),
    };
    let live = Some(live);
    Some(Outcome::Seen { live, index: index? })
}

fn parse_write(body: &Value) -> Option<Outcome> {
    Some(Outcome::Written {
        version: body["version"].as_u64()?,
        index: body["position"]["index"].as_u64()?,
    })
}

/// Returns the last segment of a problem's type: `storage-full` for `https://confman.io/problems/storage-full`.
fn problem_type(problem: &Value) -> String {
    let kind = problem["type"].as_str().unwrap_or_default();
    kind.rsplit('/').next().unwrap_or_default().to_owned()
}

pub(crate) async fn post(address: &str, api_key: &str, path: &str, body: &str) -> anyhow::Result<u16> {
    let exchange = async {
        let mut connection = Connection::open(address).await?;
        let request = http::post(path, &format!("x-api-key: {api_key}"), &body);
        let (status, _) = connection.send(request.as_bytes()).await?;
        Ok(status)
    };
    let response = tokio::time::timeout(Duration::from_secs(20), exchange).await;
    response.with_context(|| format!("{path}: no answer in time"))?
}

/// In seconds, from the node's `Date` header.
pub(crate) async fn clock_offset(address: &str) -> anyhow::Result<i64> {
    let exchange = async {
        let mut connection = Connection::open(address).await?;
        connection
            .send(b"GET /health HTTP/1.1\r\nhost: confman\r\n\r\n")
            .await?;
        let date = connection.header("date").context("the answer has no date")?;
        let node_time = jiff::fmt::rfc2822::parse(date).context("the date is none")?;
        Ok(node_time.timestamp().as_second() - jiff::Timestamp::now().as_second())
    };
    let response = tokio::time::timeout(Duration::from_secs(5), exchange).await;
    response.context("no answer in time")?
}

/// Opens a streaming `GET`; the body is a sequence of lines until the connection closes.
pub(crate) async fn open_stream(address: &str, api_key: &str, path: &str, headers: &str) -> anyhow::Result<Connection> {
    let mut connection = Connection::open(address).await?;
    // HTTP/1.0 avoids chunked encoding, so the body can be read line by line.
    let request = format!("GET {path} HTTP/1.0\r\nhost: confman\r\nx-api-key: {api_key}\r\n{headers}\r\n");
    let status = connection.send_for_status(request.as_bytes()).await?;
    anyhow::ensure!(status == 200, "{path}: status {status}");
    Ok(connection)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retry_resolves_first_attempt_only_when_definitive() {
        let lost = || (Outcome::Unknown("no answer in time".to_owned()), None);
        let after = |retry: Outcome| merge_retry_result(lost(), (retry, None)).0;
        let written = Outcome::Written { version: 1, index: 7 };
        let key_reused = Outcome::Refused("idempotency-key-reused".to_owned());
        for definitive in [written, Outcome::Mismatch, key_reused] {
            assert_eq!(after(definitive.clone()), definitive);
        }
        let rejected = Outcome::Refused("no-leader".to_owned());
        for inconclusive in [Outcome::Absent, rejected, Outcome::Unknown("504".to_owned())] {
            assert_eq!(after(inconclusive), lost().0);
        }
    }
}
