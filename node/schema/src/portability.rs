//! Finds text that satisfies its content keywords, but that common parsers refuse or misread.
//!
//! Only the validator knows which media type applies to which text. So it runs again, while the content keywords report
//! such text as a fault. Like the budget, that switch is thread-local, because the validator carries no user state.

use std::cell::Cell;

use confman_formats::content::{ContentType, find_unportable};

use super::fault::Fault;

/// Tells these faults from violations. Users never see it.
pub(super) const KEYWORD: &str = "unportable";

thread_local! {
    static IS_SEARCHING: Cell<bool> = const { Cell::new(false) };
}

/// Keeps the switch on until it is dropped, which also happens if the budget runs out.
pub(super) struct Search;

impl Search {
    pub(super) fn start() -> Self {
        IS_SEARCHING.set(true);
        Self
    }
}

impl Drop for Search {
    fn drop(&mut self) {
        IS_SEARCHING.set(false);
    }
}

/// Returns the fault of `bytes`, which parse as `content_type`. Outside a [`Search`] there is none.
pub(super) fn find_fault(
    content_type: ContentType,
    bytes: &[u8],
    wants_integer: impl FnOnce() -> bool,
) -> Option<Fault> {
    if !IS_SEARCHING.get() {
        return None;
    }
    let (line, message) = match find_unportable(content_type, bytes) {
        Some(error) => (error.line, error.message),
        None if content_type == ContentType::Json => (1, describe_scalar(bytes, wants_integer)?.to_owned()),
        None => return None,
    };
    Some(Fault {
        line: Some(line),
        ..Fault::new(KEYWORD, &message, bytes)
    })
}

/// A program reads a lone number or boolean with a function like `Integer.parseInt`, not with a JSON parser.
fn describe_scalar(bytes: &[u8], wants_integer: impl FnOnce() -> bool) -> Option<&'static str> {
    let word = bytes.trim_ascii();
    let is_number = matches!(word, [b'-' | b'0'..=b'9', ..]);
    if word.len() < bytes.len() && (is_number || matches!(word, b"true" | b"false")) {
        return Some("there is a space or line break around a number or boolean; remove it");
    }
    let looks_fractional = is_number && word.iter().any(|byte| b".eE".contains(byte));
    (looks_fractional && wants_integer()).then_some("an integer has a decimal point or exponent; write only its digits")
}
