//! Separates the content of an export's line from what an editor or a broken download did to it.

use serde::de::IgnoredAny;

const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

/// Returns line `number` without white space around it, and the first also without its byte-order mark.
pub(super) fn content(line: &[u8], number: u64) -> &[u8] {
    let unmarked = line.strip_prefix(BYTE_ORDER_MARK).filter(|_| number == 1);
    unmarked.unwrap_or(line).trim_ascii()
}

/// Whether `content`, which is not empty, stops in the middle of a JSON object or of a byte-order mark.
pub(super) fn is_truncated(content: &[u8]) -> bool {
    if content.starts_with(b"{") {
        return serde_json::from_slice::<IgnoredAny>(content).is_err_and(|error| error.is_eof());
    }
    matches!(content, [0xef] | [0xef, 0xbb])
}
