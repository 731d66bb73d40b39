//! The words by which readers of the audit log recognise an event, and that keep a person's text apart from the nodes'.
//!
//! The nodes write `OWN WORDS: TEXT`, so no name in their words may contain that separator. Where an event can have either
//! their words or a bare text, a text that starts like their words is quoted.

use super::StoredText;
use crate::principal::Principal;

pub(crate) const SEPARATOR: &str = ": ";
pub(crate) const QUOTE: &str = "commented: ";
pub(crate) const DISMISSAL: &str = "dismissed the approval of ";
pub(crate) const MACHINE_APPROVAL: &str = "approved as a machine";
pub(crate) const MACHINES_PASSED: &str = "urgent, and passed without";
/// Starts the nodes' remark on a temporary change that someone has ended while later changes covered all of its keys.
pub(crate) const ENDED_EARLY: &str = "ended early by ";
/// Starts the nodes' remark on an activation that someone has extended.
pub(crate) const EXTENDED: &str = "extended by ";
pub(super) const AMENDED: &str = "amended as ";
pub(super) const NEWER_SETTINGS: &str = "newer settings were asked for";
/// The nodes withdraw a request with these words, in the name of the person who replaces it.
pub(crate) const REPLACEMENTS: [&str; 2] = [AMENDED, NEWER_SETTINGS];
/// Begins the name of the actor of a deploy.
pub(crate) const DEPLOY_AUTHOR: &str = "system:confman-deploy:";
/// In [`super::promoted_by`], precedes the people who have promoted a rollout.
pub(crate) const PROMOTED_BY: &str = "; promoted by ";
/// Begins the operator's report of a pause or hand edit.
pub(crate) const CONFIG_MAP: &str = "ConfigMap ";
pub(crate) const FIELD_MANAGER: &str = ", field manager ";
/// Begins the comment of the audit event that names an owner.
pub(crate) const REVIEW_IS_OFF: &str = "review is off: ";
/// The comment of the audit event with which the nodes turn review on.
pub(crate) const REVIEW_IS_ON: &str = "review is on";
/// Ends a summary from which some loosenings were left out.
pub(crate) const MORE_LOOSENINGS: &str = "see the publish request";
pub(crate) const ERASURE_SUMMARY: &str = "erase every copy of ";
pub(crate) const ERASURE_FINISHED: &str = "the erasure has finished";
/// Starts what an erasure leaves in an audit event.
pub(crate) const ERASED_IN: &str = "[erased in ";
/// Starts what an erasure leaves in any other row.
pub(crate) const ERASED_BY: &str = "[erased by ";

pub(crate) fn own_words(sentence: &str) -> &str {
    sentence.split_once(SEPARATOR).map_or(sentence, |(words, _)| words)
}

pub(crate) fn is_system(principal: &Principal) -> bool {
    *principal == Principal::nodes() || *principal == Principal::operator()
}

/// Returns the form in which a comment, or the reason for a withdrawal, cannot pass for the nodes' words.
pub(crate) fn quote_if_ambiguous(author: &Principal, text: StoredText) -> StoredText {
    let mut reserved = [QUOTE, DISMISSAL, MACHINE_APPROVAL].into_iter().chain(REPLACEMENTS);
    if is_system(author) || reserved.any(|start| text.0.starts_with(start)) {
        StoredText(format!("{QUOTE}{text}"))
    } else {
        text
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

pub(crate) fn unescape_name(name: &str) -> Option<Principal> {
    Principal::parse(&name.replace("%3A", ":").replace("%25", "%")).ok()
}
