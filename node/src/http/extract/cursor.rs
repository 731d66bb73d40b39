//! Cursors: a place in a list, bound to the query it came from. Opaque to clients, but no secret.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
#[doc(hidden)]
pub use confman_api::cursor as form;
use confman_api::limits;
use confman_api::problem::Problem;
use confman_core::ids::ConfigKey;
use sha2::{Digest as _, Sha256};

use super::context::{RequestContext, bad_parameter};
pub use crate::compat::http_extract_cursor::*;

/// The cursor for `place` in the list of `call`.
pub fn encode(ctx: &RequestContext, position: &str) -> String {
    form::encode(&fingerprint(ctx), position)
}

/// The place that the cursor of `call` names; none without one.
pub fn decode(ctx: &RequestContext) -> Result<Option<String>, Problem> {
    let Some(text) = ctx.parameter("cursor") else {
        return Ok(None);
    };
    if text.len() > limits::CURSOR.value {
        return Err(bad_parameter("cursor", "is too long").limit(limits::CURSOR.text()));
    }
    form::decode(text, &fingerprint(ctx))
        .map(Some)
        .ok_or_else(invalid_cursor)
}

/// The key that the cursor of `call` names; none without one.
pub fn decode_key(ctx: &RequestContext) -> Result<Option<ConfigKey>, Problem> {
    let key = |text: String| ConfigKey::parse(&text).map_err(|_| invalid_cursor());
    decode(ctx)?.map(key).transpose()
}

/// The problem of a cursor that belongs to another query.
pub fn invalid_cursor() -> Problem {
    bad_parameter("cursor", "was not returned by this query").limit("nextCursor")
}

/// Digest of path and query, without what may differ from page to page.
pub(crate) fn fingerprint(ctx: &RequestContext) -> String {
    let mut query: Vec<_> = ctx
        .query()
        .iter()
        .filter(|(name, _)| {
            !matches!(
                name.as_str(),
                "cursor" | "limit" | "consistency" | "maxAge" | "wait" | "index"
            )
        })
        .collect();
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

/// What a place ends with to name the state of the first page. Empty at cluster version 1, whose nodes cannot read it.
pub fn state_suffix(state: &confman_store::StateReader, index: u64) -> String {
    if state.cluster_version() > 1 {
        format!(" {index}")
    } else {
        String::new()
    }
}

/// A place without its [`state_suffix`], and the state that the suffix names.
pub(crate) fn split_state(text: &str) -> Result<(&str, Option<u64>), Problem> {
    match text.rsplit_once(' ') {
        Some((position, index)) => Ok((position, Some(index.parse().map_err(|_| invalid_cursor())?))),
        None => Ok((text, None)),
    }
}
