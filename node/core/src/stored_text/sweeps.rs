//! What erasures and re-encryptions say that they do, and what they leave behind.

use std::fmt::Display;

use super::marks::{ERASED_BY, ERASED_IN, ERASURE_FINISHED, ERASURE_SUMMARY};
use super::{StoredText, count_of_others, join};
use crate::ids::{ConfigKey, NamespacePath, RequestId};

const MAX_SUMMARIZED_TARGETS: usize = 2;

pub(crate) fn summary_of_erasure(targets: &[StoredText]) -> StoredText {
    let others = targets.len().saturating_sub(MAX_SUMMARIZED_TARGETS);
    let others = (others > 0).then(|| count_of_others(others));
    let named = targets.iter().take(MAX_SUMMARIZED_TARGETS).chain(&others);
    StoredText(format!("{ERASURE_SUMMARY}{}", join(named, " and ")))
}

// Rows.
sentences! {
    version_of(number: u64, path: &str) = "version {number} of {path}";
    request_row(id: &RequestId) = "request {id}";
    draft_of(path: &str) = "the draft of {path}";
    comment_on(number: u64, id: &RequestId) = "comment {number} on request {id}";
    audit_event(id: &str) = "audit event {id}";
    kept_response() = "a response kept for retries";
    ledger_of(path: &NamespacePath) = "the rollout of {path}";
}

// Their parts.
sentences! {
    values_of(row: &StoredText) = "the values of {row}";
    value_in(key: &ConfigKey, row: &StoredText) = "the value of {key} in {row}";
    reason_of(row: &StoredText) = "the reason of {row}";
    comment_of(row: &StoredText) = "the comment of {row}";
    comment_on_step(index: usize, row: &StoredText) = "the comment on step {index} of {row}";
    comment_on_undo(row: &StoredText) = "the comment on the undo of {row}";
    cause_of_failure_in(row: &StoredText) = "the cause of a failure in {row}";
    old_text_in(field: &StoredText, row: &StoredText) = "the old {field} in {row}";
    new_text_in(field: &StoredText, row: &StoredText) = "the new {field} in {row}";
    description() = "description";
    display_name() = "display name";
    tags() = "tags";
    labels() = "labels";
}

// Progress.
sentences! {
    erased_by(erasure: &RequestId) = "{ERASED_BY}{erasure}]";
    erased_in(attestation: &str) = "{ERASED_IN}{attestation}]";
    comment_erased(event: &str) = "erased the comment of {event}";
    erasure_finished() = "{ERASURE_FINISHED}";
    copies_in_use(count: impl Display) = "copies that stay because they are in use: {count}";
    reencryption_started() = "re-encryption has started";
    reencryption_finished() = "re-encryption has finished";
    copies_without_key(count: impl Display) = "copies that no key can decrypt: {count}";
}
