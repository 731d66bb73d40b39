//! Builds JSON and problem responses, and sets the headers that accompany published values.

use std::fmt::Write as _;

use axum::body::Body;
use bytes::Bytes;
use confman_api::problem::{PROBLEM_JSON, Problem, ProblemType};
use confman_core::digest::Digest;
use confman_core::ids::Timestamp;
use confman_core::outcome::Outcome;
use http::header::{CACHE_CONTROL, CONTENT_TYPE, ETAG, RETRY_AFTER, VARY, WWW_AUTHENTICATE};
use http::{HeaderName, HeaderValue, Response, StatusCode};
use serde::Serialize;

use super::negotiate;
use crate::raft::read::ReadPoint;

pub(crate) const VERSION_HEADER: HeaderName = HeaderName::from_static("confman-version");
/// Header with the log index that a read reflects, or at which a write was applied.
pub(crate) const INDEX_HEADER: HeaderName = HeaderName::from_static("confman-index");
/// Header with the time (RFC 3339) at which the value became due for rotation under its schemas.
pub(crate) const ROTATION_DUE_HEADER: HeaderName = HeaderName::from_static("confman-rotation-due");
/// Header with the deprecation advice for the returned key. As in gRPC, everything but printable ASCII is
/// percent-encoded. The `Deprecation` header of RFC 9745 does not fit, because it needs a date and schemas have none.
pub(crate) const DEPRECATED_HEADER: HeaderName = HeaderName::from_static("confman-deprecated");
/// Header with the milliseconds since this node's state was last known to be current.
pub(crate) const AGE_HEADER: HeaderName = HeaderName::from_static("confman-age-ms");

/// Preallocated header count; enough for a response with a value.
const HEADER_CAPACITY: usize = 11;

/// `Cache-Control` for reads, which are specific to the caller and may change at any time.
const PRIVATE_NO_CACHE: HeaderValue = HeaderValue::from_static("private, no-cache");

pub(crate) const JSON_CONTENT_TYPE: HeaderValue = HeaderValue::from_static("application/json");

pub(crate) fn with_body(status: StatusCode, content_type: HeaderValue, body: Vec<u8>) -> Response<Body> {
    with_shared_body(status, content_type, body.into())
}

/// Like [`with_body`], but shares the bytes instead of owning a copy.
pub(crate) fn with_shared_body(status: StatusCode, content_type: HeaderValue, body: Bytes) -> Response<Body> {
    let mut response = Response::new(Body::from(body));
    *response.status_mut() = status;
    response.headers_mut().reserve(HEADER_CAPACITY);
    response.headers_mut().insert(CONTENT_TYPE, content_type);
    response
}

pub(crate) fn not_modified() -> Response<Body> {
    let mut response = Response::new(Body::empty());
    *response.status_mut() = StatusCode::NOT_MODIFIED;
    response.headers_mut().reserve(HEADER_CAPACITY);
    response
}

pub(crate) fn json(value: &impl Serialize) -> Result<Response<Body>, Problem> {
    Ok(with_body(StatusCode::OK, JSON_CONTENT_TYPE, to_json(value)?))
}

pub(crate) fn to_json(value: &impl Serialize) -> Result<Vec<u8>, Problem> {
    serde_json::to_vec(value).map_err(|error| {
        tracing::error!(%error, "an answer cannot be written as JSON");
        Problem::new(ProblemType::Internal, "the answer cannot be written as JSON")
    })
}

pub(crate) fn to_yaml(json: &[u8]) -> Result<Vec<u8>, Problem> {
    let failed = || Problem::new(ProblemType::Internal, "the answer cannot be written as YAML");
    let yaml = confman_api::yaml::from_json(&String::from_utf8_lossy(json)).ok_or_else(failed)?;
    Ok(yaml.into_bytes())
}

/// Logs and returns a 500 for an outcome that the proposed command should never produce.
pub(crate) fn unexpected_outcome(outcome: &Outcome) -> Problem {
    tracing::error!(?outcome, "the state machine answered something else than was asked");
    Problem::new(ProblemType::Internal, "the state machine answered something else")
}

pub(crate) fn set_etag(response: &mut Response<Body>, tag: String) {
    if let Ok(tag) = HeaderValue::try_from(tag) {
        response.headers_mut().insert(ETAG, tag);
    }
}

/// Sets the `ETag`, version and `Vary` headers of a published value.
pub(crate) fn set_value_headers(response: &mut Response<Body>, version: u64, digest: &Digest) {
    set_etag(response, negotiate::format_etag(digest));
    response
        .headers_mut()
        .insert(VERSION_HEADER, HeaderValue::from(version));
    set_vary_accept(response);
}

pub(crate) fn set_vary_accept(response: &mut Response<Body>) {
    response.headers_mut().insert(VARY, HeaderValue::from_static("accept"));
}

#[derive(Clone, Copy)]
struct HasSecret;

/// Declares that `response` has a secret value, which keeps it out of caches and puts it in the access log.
pub(crate) fn set_has_secret(response: &mut Response<Body>) {
    set_no_store(response);
    response.extensions_mut().insert(HasSecret);
}

/// A 304 for a secret does not return it.
pub(crate) fn returns_secret(response: &Response<Body>) -> bool {
    response.extensions().get::<HasSecret>().is_some() && response.status().is_success()
}

/// Forbids caching of a response.
pub(crate) fn set_no_store(response: &mut Response<Body>) {
    let headers = response.headers_mut();
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
}

/// Sets the index and age headers, and marks the response as private. Shared caches do not store responses to requests
/// with `Authorization`, but would store those to requests with an API key.
pub(crate) fn set_freshness_headers(response: &mut Response<Body>, read_point: ReadPoint) {
    let headers = response.headers_mut();
    headers.entry(CACHE_CONTROL).or_insert(PRIVATE_NO_CACHE);
    headers.insert(INDEX_HEADER, HeaderValue::from(read_point.index));
    if let Some(age) = read_point.age {
        let millis = u64::try_from(age.as_millis()).unwrap_or(u64::MAX);
        headers.insert(AGE_HEADER, HeaderValue::from(millis));
    }
}

pub(crate) fn set_rotation_due(response: &mut Response<Body>, since: Timestamp) {
    if let Ok(since) = HeaderValue::try_from(since.to_string()) {
        response.headers_mut().insert(ROTATION_DUE_HEADER, since);
    }
}

pub(crate) fn set_deprecated(response: &mut Response<Body>, advice: &str) {
    let mut text = String::with_capacity(advice.len());
    for byte in advice.bytes() {
        match byte {
            b' '..=b'~' if byte != b'%' => text.push(char::from(byte)),
            other => {
                // Writing to a string does not fail.
                let _ = write!(text, "%{other:02X}");
            }
        }
    }
    if let Ok(advice) = HeaderValue::try_from(text) {
        response.headers_mut().insert(DEPRECATED_HEADER, advice);
    }
}

pub(crate) fn problem(problem: &Problem) -> Response<Body> {
    let status = StatusCode::from_u16(problem.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    let body = serde_json::to_vec(problem).unwrap_or_default();
    let mut response = with_body(status, HeaderValue::from_static(PROBLEM_JSON), body);
    let headers = response.headers_mut();
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    match status {
        StatusCode::UNAUTHORIZED => {
            let challenge = "ApiKey header=\"X-API-Key\", Bearer realm=\"confman\"";
            headers.insert(WWW_AUTHENTICATE, HeaderValue::from_static(challenge));
        }
        StatusCode::SERVICE_UNAVAILABLE | StatusCode::TOO_MANY_REQUESTS => {
            headers.insert(RETRY_AFTER, HeaderValue::from_static("1"));
        }
        _ => {}
    }
    if let Some(seconds) = problem.retry_after {
        headers.insert(RETRY_AFTER, HeaderValue::from(seconds));
    }
    response
}

pub(crate) fn json_with_freshness(read_point: ReadPoint, value: &impl Serialize) -> Result<Response<Body>, Problem> {
    let mut response = json(value)?;
    set_freshness_headers(&mut response, read_point);
    Ok(response)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deprecation_header_escapes_non_printable_bytes() {
        let marked = |advice| {
            let mut response = not_modified();
            set_deprecated(&mut response, advice);
            response.headers()[DEPRECATED_HEADER]
                .to_str()
                .expect("ASCII")
                .to_owned()
        };
        assert_eq!(marked("use timeout"), "use timeout");
        assert_eq!(marked("100 %\r\nx: für"), "100 %25%0D%0Ax: f%C3%BCr");
    }
}
