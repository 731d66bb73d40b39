//! Listings as JSON or YAML, whichever `Accept` prefers.

use axum::body::Body;
use confman_api::problem::Problem;
use confman_api::reading::Representation;
use http::{HeaderMap, HeaderValue, Response, StatusCode};
use serde::Serialize;

use super::{negotiate, reply};
use crate::http::off_thread;
use crate::raft::read::Seen;

/// 200 with `listing`, and the headers that say how fresh the read was.
pub(crate) async fn as_of(headers: &HeaderMap, seen: Seen, listing: impl Serialize) -> Result<Response<Body>, Problem> {
    let json = reply::to_json(&listing)?;
    drop(listing);
    let mut response = from_json(headers, json).await?;
    reply::mark_seen(&mut response, seen);
    Ok(response)
}

/// 200 with a listing that is already JSON.
pub(crate) async fn from_json(headers: &HeaderMap, json: Vec<u8>) -> Result<Response<Body>, Problem> {
    let mut response = if negotiate::prefers_yaml(headers) {
        // A page can have megabytes.
        let yaml = off_thread(move || reply::to_yaml(&json)).await??;
        let content_type = HeaderValue::from_static(Representation::Yaml.media_type());
        reply::with_body(StatusCode::OK, content_type, yaml)
    } else {
        reply::with_body(StatusCode::OK, reply::JSON, json)
    };
    reply::mark_negotiated(&mut response);
    Ok(response)
}
