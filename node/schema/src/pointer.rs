//! JSON Pointers into schemas and values.

use confman_core::json::pointer_token;

/// `pointer` with one more token (RFC 6901).
pub(super) fn join(pointer: &str, token: &str) -> String {
    format!("{pointer}{}", pointer_token(token))
}
