//! Keeps a person's text apart from the nodes' own words in an event's comment.
//!
//! The nodes write `OWN WORDS: TEXT`, so no name in their words may contain that separator. Where an event can have either
//! their words or a bare text, a text that starts like their words is quoted.

use crate::principal::Principal;

pub(super) const SEPARATOR: &str = ": ";
pub(super) const QUOTE: &str = "commented: ";
pub(crate) const DISMISSAL: &str = "dismissed the approval of ";
pub(super) const MACHINE_APPROVAL: &str = "approved as a machine";
pub(crate) const MACHINES_PASSED: &str = "urgent, and passed without";
/// Starts the nodes' remark on a temporary change that someone has ended while later changes covered all of its keys.
pub(crate) const ENDED_EARLY: &str = "ended early by ";
/// Starts the nodes' remark on an activation that someone has extended.
pub(crate) const EXTENDED: &str = "extended by ";
/// The nodes withdraw a request with these words, in the name of the person who replaces it.
pub(super) const REPLACEMENTS: [&str; 2] = ["amended as ", "newer settings were asked for"];

pub(super) fn own_words(sentence: &str) -> &str {
    sentence.split_once(SEPARATOR).map_or(sentence, |(words, _)| words)
}

pub(super) fn is_system(principal: &Principal) -> bool {
    *principal == Principal::nodes() || *principal == Principal::operator()
}

/// Returns the form in which a comment, or the reason for a withdrawal, cannot pass for the nodes' words.
pub(crate) fn quote_if_ambiguous(author: &Principal, text: &str) -> String {
    let mut reserved = [QUOTE, DISMISSAL, MACHINE_APPROVAL].into_iter().chain(REPLACEMENTS);
    if is_system(author) || reserved.any(|start| text.starts_with(start)) {
        format!("{QUOTE}{text}")
    } else {
        text.to_owned()
    }
}

pub(crate) fn machine_approval(reason: Option<&str>) -> String {
    match reason {
        Some(reason) => format!("{MACHINE_APPROVAL}{SEPARATOR}{reason}"),
        None => MACHINE_APPROVAL.to_owned(),
    }
}

/// Percent-encodes each colon that is, or could become, part of a separator.
pub(crate) fn escape_name(name: &str) -> String {
    let mut name = name.replace('%', "%25").replace(SEPARATOR, "%3A ");
    if name.ends_with(':') {
        name.pop();
        name.push_str("%3A");
    }
    name
}

pub(super) fn unescape_name(name: &str) -> Option<Principal> {
    Principal::parse(&name.replace("%3A", ":").replace("%25", "%")).ok()
}
