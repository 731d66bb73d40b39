//! The steps and audit comments of requests and direct writes.

use std::fmt::Display;

use super::marks::{AMENDED, DISMISSAL, ENDED_EARLY, EXTENDED, MACHINE_APPROVAL, MACHINES_PASSED, NEWER_SETTINGS};
use super::{StoredText, join};
use crate::ids::{ConfigKey, NamespacePath, Period, RequestId, StandbyName, Timestamp};
use crate::principal::Principal;

// Submitting, reviewing and withdrawing.
sentences! {
    already_published() = "already published";
    already_applied_as(version: u64) = "already applied as version {version}";
    already_applied_by(id: &RequestId) = "already applied by request {id}";
    amended_as(name: &str) = "{AMENDED}{name}";
    newer_settings_requested() = "{NEWER_SETTINGS}";
    object_deleted() = "object-deleted";
    approved_as_machine() = "{MACHINE_APPROVAL}";
    passed_without(rule: &impl Display) = "{MACHINES_PASSED}: {rule}";
    approval_dismissed(approver: &str) = "{DISMISSAL}{approver}";
    returned_to_review(missing: impl Display) = "returned to review: the number of missing approvals is {missing}";
}

// Why a request is superseded.
sentences! {
    reveals_other_value(key: &ConfigKey) = "deleting {key} would now reveal another value than at submission";
    reveals_other_values() = "the values that it would reveal have changed since submission";
    standby_base_changed(key: &ConfigKey) = "{key} has another value than the one that its reviewers saw";
    base_changed(base: u64, last: u64) =
        "the request was made against version {base}, the last one now is version {last}";
    base_of_key_changed(key: &ConfigKey, base: u64, last: u64) =
        "the request was made against version {base} of {key}, the last one now is version {last}";
    other_keys_changed() = "the request is about the whole namespace, and other keys have changed since";
    revision_changed(base: u64, revision: u64) =
        "the request was made against revision {base}, the namespace is at {revision}";
    namespace_no_longer_empty() = "the namespace is no longer empty";
    subtree_changed() = "the subtree has changed since; request its deletion again";
    grantee_revoked(key: &Principal) = "it grants a role to {key}, which has been revoked since";
    deleted_by(path: &NamespacePath, id: &RequestId) = "{path} was deleted by request {id}";
    subject_changed() = "what the request changes was changed since";
    standby_replaced_by(id: &RequestId) = "replaced by request {id}";
    copy_rejected(id: &RequestId) = "request {id}, which makes the same change, was rejected";
    not_published_when_due(cause: &StoredText) = "not published when due: {cause}";
    publishing_became_manual() = "workflow.publish has become manual";
}

// Temporary and standby changes.
sentences! {
    expired_at(end: Timestamp) = "expired at {end}";
    keys_published_since() = "all of its keys have been published since";
    ended_early_by(name: &str) = "{ENDED_EARLY}{name}";
    cannot_expire(cause: &StoredText) = "it has expired and cannot be taken back: {cause}";
    standby_ran_out(end: Timestamp) = "the standby change was available until {end}; submit it again";
    standby_unavailable(cause: &StoredText) = "the standby change cannot be activated: {cause}";
    standby_available_again() = "the standby change can be activated again";
    standby_activated(name: StandbyName, period: Period, review: &StoredText) =
        "activates {name} for {period}, {review}";
    standby_extended(by: &str, name: StandbyName, end: Timestamp, review: &StoredText) =
        "{EXTENDED}{by}, {name} is active until {end}, {review}";
    unreviewed() = "unreviewed";
}

// Direct writes.
sentences! {
    rolled_back_to(version: u64) = "to version {version}";
    unreviewed_deploy(id: &str, config_map: &str) = "unreviewed deploy {id} of ConfigMap {config_map}";
    with_reported_user(deploy: &StoredText, user: &str) = "{deploy}, reported user {user}";
}

pub(crate) fn approved_by(names: impl IntoIterator<Item = String>) -> StoredText {
    StoredText(format!("approved by {}", join(names, ", ")))
}

pub(crate) fn approver_rule<'a>(
    count: u8,
    is_for_machines: bool,
    subjects: impl IntoIterator<Item = &'a Principal>,
    keys: &[String],
) -> StoredText {
    let kind = if is_for_machines { "machine " } else { "" };
    let noun = if count == 1 { "approval" } else { "approvals" };
    let (subjects, keys) = (join(subjects, " or "), keys.join(", "));
    StoredText(format!("{count} {kind}{noun} from {subjects} for {keys}"))
}
