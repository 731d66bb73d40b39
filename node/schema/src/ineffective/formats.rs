//! Finds a `format` that was meant as a check, but is none. Other unknown formats, such as `int32`, are annotations.

use super::unknown::is_within_edits;
use crate::error::truncate_for_error;

const CHECKED: [&str; 17] = [
    "date",
    "date-time",
    "duration",
    "email",
    "hostname",
    "ipv4",
    "ipv6",
    "iri",
    "iri-reference",
    "json-pointer",
    "regex",
    "relative-json-pointer",
    "time",
    "uri",
    "uri-reference",
    "uri-template",
    "uuid",
];
/// Standard formats that are not checked, each with the nearest one that is.
const UNCHECKED: [(&str, &str); 2] = [("idn-email", "email"), ("idn-hostname", "hostname")];
/// Too many ordinary words are one letter away from a shorter format.
const MIN_LETTERS_FOR_TYPO: usize = 5;

pub(super) fn describe(format: &str) -> Option<String> {
    if CHECKED.contains(&format) {
        return None;
    }
    let letters = |name: &str| name.replace(['-', '_', ' '], "").into_bytes();
    let is_meant = |known: &&str| {
        let edits = usize::from(known.len() >= MIN_LETTERS_FOR_TYPO);
        is_within_edits(&letters(format), &letters(known), edits)
    };
    let standard = UNCHECKED.iter().find(|(name, _)| *name == format);
    let meant = standard
        .map(|(_, checked)| *checked)
        .or_else(|| CHECKED.into_iter().find(is_meant))?;
    let format = truncate_for_error(format);
    Some(format!(
        "the format {format:?} checks nothing; write {meant}, or remove it"
    ))
}
