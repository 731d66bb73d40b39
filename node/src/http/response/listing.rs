//! Builds listing responses as JSON or YAML, whichever the client's `Accept` header prefers.

use axum::body::Body;
use confman_api::problem::Problem;
use confman_api::reading::Representation;
use http::{HeaderMap, HeaderValue, Response, StatusCode};
use serde::Serialize;
use serde_json::value::RawValue;

use super::{negotiate, reply};
use crate::budget::large_work;
use crate::http::run_blocking;
use crate::raft::read::ReadPoint;

pub(crate) async fn respond(
    headers: &HeaderMap,
    read_point: ReadPoint,
    listing: impl Serialize,
) -> Result<Response<Body>, Problem> {
    let json = reply::to_json(&listing)?;
    drop(listing);
    let mut response = respond_with_json(headers, json).await?;
    reply::set_freshness_headers(&mut response, read_point);
    Ok(response)
}

/// Responds 200 with a listing that is already serialized as JSON, converting it if the client prefers YAML.
pub(crate) async fn respond_with_json(headers: &HeaderMap, json: Vec<u8>) -> Result<Response<Body>, Problem> {
    let mut response = if negotiate::prefers_yaml(headers) {
        // A page can be several megabytes, so convert it on a blocking thread.
        let yaml = run_blocking(move || large_work::run(json.len(), || page_to_yaml(&json))).await??;
        let content_type = HeaderValue::from_static(Representation::Yaml.media_type());
        reply::with_body(StatusCode::OK, content_type, yaml)
    } else {
        reply::with_body(StatusCode::OK, reply::JSON_CONTENT_TYPE, json)
    };
    reply::set_vary_accept(&mut response);
    Ok(response)
}

/// Like [`reply::to_yaml`], but converts a page one item at a time, because parsed JSON takes up to 25 times its size.
pub(crate) fn page_to_yaml(json: &[u8]) -> Result<Vec<u8>, Problem> {
    const JSON_START: &[u8] = br#"{"items":["#;
    const YAML_START: &[u8] = b"items:\n";
    let Some(mut rest) = json.strip_prefix(JSON_START).filter(|rest| rest.starts_with(b"{")) else {
        return reply::to_yaml(json);
    };
    let mut yaml = YAML_START.to_vec();
    let mut append = |items: &[u8], end: &[u8]| {
        let page = reply::to_yaml(&[JSON_START, items, end].concat());
        page.map(|page| yaml.extend_from_slice(page.strip_prefix(YAML_START).unwrap_or(&page)))
    };
    while let Some((item, others)) = split_first_item(rest) {
        append(item, b"]}")?;
        rest = others;
    }
    // The last item, and the members that follow the list.
    append(rest, b"")?;
    Ok(yaml)
}

/// Splits the text of a JSON list at the comma after its first item.
fn split_first_item(items: &[u8]) -> Option<(&[u8], &[u8])> {
    let mut values = serde_json::Deserializer::from_slice(items).into_iter::<&RawValue>();
    values.next()?.ok()?;
    let (item, rest) = items.split_at_checked(values.byte_offset())?;
    Some((item, rest.strip_prefix(b",")?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn page_converts_like_a_whole_document() {
        for json in [
            r#"{"items":[],"pagination":{"limit":1}}"#,
            r#"{"items":[{"a":1}]}"#,
            r#"{"items":[{"a":[[[[[[[[[1,2]]]]]]]]]},{},7,{"b":"},"}],"pagination":{"limit":1}}"#,
            r#"{"path":"/","items":[{"a":1},{"a":2}]}"#,
        ] {
            assert_eq!(page_to_yaml(json.as_bytes()), reply::to_yaml(json.as_bytes()), "{json}");
        }
    }
}
