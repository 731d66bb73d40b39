//! JSON Pointers into schemas and values.

use confman_core::json::pointer_token;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

/// Appends the escaped `token` to `pointer` (RFC 6901).
pub(super) fn join(pointer: &str, token: &str) -> String {
    format!("{pointer}{}", pointer_token(token))
}

/// Returns the percent-decoded fragment of `reference`, or an empty string if it has none.
pub(super) fn decode_fragment(reference: &str) -> String {
    let encoded = reference.split_once('#').map_or("", |(_, fragment)| fragment);
    percent_decode_str(encoded).decode_utf8_lossy().into_owned()
}

/// Percent-encodes the fragment of `reference`. Schema generators leave names such as `List<String>` unencoded.
pub(super) fn encode_fragment(reference: &str) -> String {
    const NOT_IN_FRAGMENT: &AsciiSet = &NON_ALPHANUMERIC
        .remove(b'/')
        .remove(b'~')
        .remove(b'-')
        .remove(b'_')
        .remove(b'.');
    match reference.split_once("#/") {
        Some((uri, _)) if !uri.contains('#') => {
            format!(
                "{uri}#{}",
                utf8_percent_encode(&decode_fragment(reference), NOT_IN_FRAGMENT)
            )
        }
        Some(_) | None => reference.to_owned(),
    }
}

/// Returns the unescaped first token of `pointer` and the rest, or `None` for the root.
pub(super) fn split_key(pointer: &str) -> Option<(String, &str)> {
    let tokens = pointer.strip_prefix('/')?;
    let (first, rest) = tokens.split_at(tokens.find('/').unwrap_or(tokens.len()));
    Some((first.replace("~1", "/").replace("~0", "~"), rest))
}
