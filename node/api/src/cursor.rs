//! Encodes opaque pagination cursors. A cursor holds a position and a fingerprint that binds it to its query.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;

const FORMAT_VERSION: &str = "1";

/// Encodes a cursor for `position`, bound to `fingerprint`, which must not contain a dot.
pub fn encode(fingerprint: &str, position: &str) -> String {
    URL_SAFE_NO_PAD.encode(format!("{FORMAT_VERSION}.{fingerprint}.{position}"))
}

/// Returns the position in the cursor `text`, or `None` if it is malformed or bound to another fingerprint.
pub fn decode(text: &str, fingerprint: &str) -> Option<String> {
    let text = String::from_utf8(URL_SAFE_NO_PAD.decode(text).ok()?).ok()?;
    let mut parts = text.splitn(3, '.');
    match (parts.next(), parts.next(), parts.next()) {
        (Some(FORMAT_VERSION), Some(bound_to), Some(position)) if bound_to == fingerprint => Some(position.to_owned()),
        _ => None,
    }
}
