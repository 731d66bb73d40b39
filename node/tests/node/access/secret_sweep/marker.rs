//! The values that the sweep stores, and how it recognises them in a response.
//!
//! They have only letters and digits, so the escaping of JSON, YAML, URLs and properties files leaves them as they are.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

/// Starts every secret value.
const MARKER: &str = "kestrel7f3a9";
/// What searches ask for. It is less than the marker, because a response may repeat it.
pub(super) const SEARCHED: &str = "strel7f";
/// The value of a key that is no secret.
pub(crate) const CONTROL: &str = "turquoise";

/// The secret value for `stage`, such as `live` or `draft`.
pub(super) fn secret(stage: &str) -> String {
    format!("{MARKER}{stage}")
}

pub(crate) fn has_marker(text: &str) -> bool {
    contains(text, MARKER)
}

/// Whether `text` has `value` as it is, or anywhere inside base64.
pub(super) fn contains(text: &str, value: &str) -> bool {
    let is_encoded_after = |offset: usize| {
        let encoded = STANDARD.encode(" ".repeat(offset) + value);
        // The characters at both ends also depend on the neighbouring bytes.
        text.contains(&encoded[(offset * 4).div_ceil(3)..(offset + value.len()) * 4 / 3])
    };
    text.contains(value) || (0..3).any(is_encoded_after)
}

#[test]
fn marker_is_found_at_every_offset_in_base64() {
    for before in ["", "a", "ab", "abc"] {
        assert!(has_marker(&STANDARD.encode(format!("{before}{}", secret("live")))));
        assert!(!has_marker(&STANDARD.encode(format!("{before}{SEARCHED}"))));
    }
}
