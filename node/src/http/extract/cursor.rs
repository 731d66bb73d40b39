//! Pagination cursors: a position in a listing, bound to the query that produced it. Opaque to clients, but not secret.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use confman_api::problem::Problem;
use confman_api::{cursor, limits};
use confman_core::ids::ConfigKey;
use sha2::{Digest as _, Sha256};

use super::context::{RequestContext, bad_parameter};

pub fn encode(ctx: &RequestContext, position: &str) -> String {
    cursor::encode(&query_fingerprint(ctx), position)
}

pub(crate) fn decode(ctx: &RequestContext) -> Result<Option<String>, Problem> {
    let Some(text) = ctx.parameter("cursor") else {
        return Ok(None);
    };
    if text.len() > limits::CURSOR.value {
        return Err(bad_parameter("cursor", "is too long").limit(limits::CURSOR.format_value()));
    }
    cursor::decode(text, &query_fingerprint(ctx))
        .map(Some)
        .ok_or_else(invalid_cursor)
}

pub(crate) fn decode_key(ctx: &RequestContext) -> Result<Option<ConfigKey>, Problem> {
    let key = |text: String| ConfigKey::parse(&text).map_err(|_| invalid_cursor());
    decode(ctx)?.map(key).transpose()
}

/// Builds the problem for a cursor that is malformed or was issued for a different query.
pub(crate) fn invalid_cursor() -> Problem {
    bad_parameter("cursor", "was not returned by this query").limit("nextCursor")
}

/// Hashes the path and query, except for parameters that may change between pages.
pub(crate) fn query_fingerprint(ctx: &RequestContext) -> String {
    let may_change = |name: &str| matches!(name, "cursor" | "limit" | "consistency" | "maxAge" | "wait" | "index");
    let mut query: Vec<_> = ctx.query().iter().filter(|(name, _)| !may_change(name)).collect();
    query.sort_unstable();
    let mut hasher = Sha256::new();
    hasher.update(ctx.path().trim_end_matches('/'));
    for (name, value) in query {
        hasher.update([0]);
        hasher.update(name);
        hasher.update([1]);
        hasher.update(value);
    }
    let digest: [u8; 32] = hasher.finalize().into();
    URL_SAFE_NO_PAD.encode(&digest[..9])
}

/// Returns the cursor suffix that records the log `index` of a page, so that later pages can detect changes.
pub(crate) fn index_suffix(index: u64) -> String {
    format!(" {index}")
}

/// Splits a decoded cursor into its position and the log index in its [`index_suffix`].
pub(crate) fn split_index_suffix(text: &str) -> Result<(&str, u64), Problem> {
    let (position, index) = text.rsplit_once(' ').ok_or_else(invalid_cursor)?;
    Ok((position, index.parse().map_err(|_| invalid_cursor())?))
}
