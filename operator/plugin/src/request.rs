//! Publish requests. This file queries the status of a `PublishRequest`, formats it for reviewers, and verifies that
//! the digest in the status matches the spec. The submodules select a request, show it, and wait for its outcome.

pub(crate) mod approvals;
pub(crate) mod carriers;
pub(crate) mod delivery;
pub(crate) mod details;
pub(crate) mod difference;
pub(crate) mod erasure;
pub(crate) mod inbox;
pub(crate) mod named;
pub(crate) mod on_nodes;
pub(crate) mod outcome;
pub(crate) mod purge;
pub(crate) mod select;
pub(crate) mod served;
pub(crate) mod standby;
pub(crate) mod subtree;
pub(crate) mod unknown;
pub(crate) mod view;
pub(crate) mod waiting;

use std::collections::BTreeSet;
use std::fmt::Write as _;

use confman_api::digest::Digest;
use confman_api::ids::{ClusterId, NamespacePath};
use confman_api::internal::RequestState;
use confman_api::publish_request::{KeyChange, KeyChangeContent, change_set_digest, content_digest};
use confman_api::setting_name::to_shown;
use confman_api::value::ConfigValue;
use confman_crds::{ConfigNamespace, PublishRequest, PublishRequestSpec, PublishRequestStatus};
use confman_translate as translate;
use confman_translate::inheritance::NEEDS_ADMIN;
use confman_translate::publishing::describe_undo;
use jiff::Timestamp;
use kube::ResourceExt as _;

use self::approvals::ApprovalDetails;
use crate::failure::{Failure, FailureKind};
use crate::objects::conditions;
use crate::output::print_notice;
use crate::output::suggestion::KUBECTL_CONFMAN;
use crate::output::table::{BOLD, Cell, DIM, ERROR, SUCCESS, WARNING};
use crate::text::{comma_separated, format_age, sanitize, sanitize_diff, violation_line};

/// Highest base version that `verify_digest` tries. No key has more versions in practice, and trying all takes well
/// under a second.
const MAX_BASE_VERSION: u64 = 100_000;

/// Returns whether the request is in a terminal state. A published request is final, but may still be undone.
pub(crate) fn is_final(object: &PublishRequest) -> bool {
    state(object).is_some_and(RequestState::is_final)
}

/// Returns whether the cluster rejected the submission itself, so that the request can never be reviewed.
pub(crate) fn is_submission_rejected(object: &PublishRequest) -> bool {
    let status = object.status.as_ref();
    status.is_some_and(|status| status.digest.is_none() && stalled_message(status).is_some())
}

/// Returns whether the cluster ignored the request as a duplicate of one already published.
pub(crate) fn is_duplicate(object: &PublishRequest) -> bool {
    let status = object.status.as_ref();
    state(object) == Some(RequestState::Superseded) && status.is_some_and(|status| stalled_message(status).is_none())
}

/// Returns whether the request was made for an earlier cluster and this one does not have it, as after a restore.
pub(crate) fn is_lost(object: &PublishRequest) -> bool {
    let status = object.status.as_ref();
    let stalled = status.and_then(|status| conditions::find_true(&status.conditions, "Stalled"));
    stalled.is_some_and(|stalled| stalled.reason == "OfAnotherCluster")
}

/// Parses `status.state`. `None` until the nodes accept the request.
pub(crate) fn state(object: &PublishRequest) -> Option<RequestState> {
    let name = object.status.as_ref()?.state.as_deref()?;
    Some(name.parse().unwrap_or(RequestState::Unknown))
}

/// Returns `status.state` for display, or `Submitted` if the operator has not set it yet.
pub(crate) fn state_name(object: &PublishRequest) -> &str {
    let state = object.status.as_ref().and_then(|status| status.state.as_deref());
    state.unwrap_or("Submitted")
}

/// Returns the state as a coloured cell; `Outdated` for an open request that can no longer be published, and
/// `Lost` for one that only an earlier cluster had.
pub(crate) fn state_cell(object: &PublishRequest) -> Cell {
    if is_lost(object) {
        return Cell::styled("Lost", ERROR);
    }
    if !is_final(object) && object.status.as_ref().and_then(outdated_message).is_some() {
        return Cell::styled("Outdated", ERROR);
    }
    let style = match state(object) {
        Some(RequestState::Published) => SUCCESS,
        Some(RequestState::Rejected | RequestState::Withdrawn | RequestState::Superseded) => ERROR,
        Some(RequestState::PendingReview | RequestState::Approved | RequestState::Unknown) | None => WARNING,
    };
    Cell::styled(state_name(object), style)
}

/// Returns the username of the requester; empty if the request has no stamp.
pub(crate) fn requester(object: &PublishRequest) -> &str {
    object.spec.requested_by.as_ref().map_or("", |by| by.username.as_str())
}

/// Returns the digest that a review binds to. Empty until the cluster has accepted the request.
pub(crate) fn status_digest(object: &PublishRequest) -> String {
    let status = object.status.as_ref();
    status.and_then(|status| status.digest.clone()).unwrap_or_default()
}

/// What stands in place of the approvals of a change that needs none.
pub(crate) const UNREVIEWED: &str = "unreviewed";

/// Formats the counted and required approvals, such as `1 of 2`.
pub(crate) fn format_approvals(status: &PublishRequestStatus) -> String {
    if status.required_approvals == Some(0) {
        return UNREVIEWED.to_owned();
    }
    let counted = status.counted_approvals.unwrap_or_default();
    format!("{counted} of {}", status.required_approvals.unwrap_or_default())
}

/// Fails if the caller has `reviewed` another digest than the one that request `name` has.
pub(crate) fn check_reviewed_digest(name: &str, reviewed: Option<&str>, digest: &str) -> Result<(), Failure> {
    match reviewed {
        Some(reviewed) if reviewed != digest => Err(FailureKind::Rejected.with_message(format!(
            "you have read {reviewed}, but {name} is {digest}.\nRead it again: {KUBECTL_CONFMAN} review {name}"
        ))),
        Some(_) | None => Ok(()),
    }
}

pub(crate) fn request_age(object: &PublishRequest, now: Timestamp) -> String {
    let created = object.creation_timestamp();
    created.map_or_default(|created| format_age(now, created.0))
}

/// Formats the request's target as `NAMESPACE/KEY` or `NAMESPACE (3 keys)`, or as `NAMESPACE (1 of 3 keys)` if the
/// others stay as they are.
pub(crate) fn format_target(namespace: &str, object: &PublishRequest) -> String {
    let changed = object.status.as_ref().and_then(|status| status.base_versions.as_ref());
    match object.spec.keys().collect::<Vec<_>>().as_slice() {
        [key] => format!("{}/{}", namespace.trim_end_matches('/'), to_shown(key)),
        keys => match changed.filter(|changed| changed.len() < keys.len()) {
            Some(changed) => format!("{namespace} ({} of {} keys)", changed.len(), keys.len()),
            None => format!("{namespace} ({} keys)", keys.len()),
        },
    }
}

/// Lists the distinct operations in `spec`, separated by commas.
pub(crate) fn format_operations(spec: &PublishRequestSpec) -> String {
    let own = spec.changes.is_empty().then_some(spec.operation.as_str());
    let written = spec.changes.iter().map(|change| change.operation.as_str()).chain(own);
    let operations = written.map(|name| if name.is_empty() { "Put" } else { name });
    comma_separated(operations.collect::<BTreeSet<_>>())
}

/// Returns the message of the `Outdated` condition, which warns that another change was published after this request
/// was submitted, so that approving the request would publish nothing.
pub(crate) fn outdated_message(status: &PublishRequestStatus) -> Option<&str> {
    let mut conditions = status.conditions.iter();
    let outdated = conditions.find(|condition| condition.reason == "Outdated")?;
    Some(&outdated.message)
}

/// Returns the message that explains why `publishAt` or a freeze delays an approved request.
pub(crate) fn hold_reason(status: &PublishRequestStatus) -> Option<&str> {
    let mut conditions = status.conditions.iter();
    let delayed =
        conditions.find(|it| it.type_ == "Approved" && ["Scheduled", "Frozen"].contains(&it.reason.as_str()))?;
    Some(&delayed.message)
}

/// Returns whether the undo window is open and unused. The nodes also check that the keys have not changed since.
pub(crate) fn is_undoable(object: &PublishRequest) -> bool {
    let status = object.status.as_ref().filter(|status| status.undone.is_none());
    let until = status.and_then(|status| status.undo_until.as_ref()?.parse::<Timestamp>().ok());
    until.is_some_and(|until| Timestamp::now() <= until)
}

/// Describes the undo, if there was one: `undone by user:bob at …: comment`.
pub(crate) fn undo_summary(status: &PublishRequestStatus) -> Option<String> {
    let undone = status.undone.as_ref()?;
    Some(describe_undo(&undone.by, &undone.time, undone.comment.as_deref()))
}

/// Formats aligned `label content` lines, skipping empty fields and indenting continuation lines.
pub(crate) fn format_fields(fields: impl IntoIterator<Item = (&'static str, String)>) -> String {
    let mut text = String::new();
    for (label, content) in fields.into_iter().filter(|(_, content)| !content.is_empty()) {
        let content = sanitize(&content).replace('\n', "\n              ");
        // Writing to a string does not fail.
        let _ = writeln!(text, "{BOLD}{label:<13}{BOLD:#} {content}");
    }
    text
}

/// Sanitizes and colours the lines of a unified diff.
pub(crate) fn colorize_diff(diff: &str) -> String {
    let mut text = String::new();
    for line in sanitize_diff(diff).lines() {
        let style = match line.chars().next() {
            Some('+') => SUCCESS,
            Some('-') => ERROR,
            Some('@') => DIM,
            _ => anstyle::Style::new(),
        };
        let _ = writeln!(text, "{style}{line}{style:#}");
    }
    text
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DigestCheck {
    /// The digest matches the single key, operation and value, on top of this base version.
    SingleKey(u64),
    /// The digest matches all keys, operations and values of the change set.
    ChangeSet,
    /// The value is stored on the nodes rather than in the object (a rollback), so only they can verify the digest.
    Unverifiable,
}

/// Recomputes the digest from the spec and compares it with the status. A reviewer approves the digest, not the text
/// shown beside it, so a mismatch is an integrity failure.
pub(crate) fn verify_digest(object: &PublishRequest, namespace: &ConfigNamespace) -> Result<DigestCheck, Failure> {
    let integrity_error = |why: String| {
        FailureKind::Integrity.with_message(format!(
            "publish request {}: {why}.\nSomebody or something has altered it. Approve nothing, and tell the cluster's \
             administrators",
            object.name_any()
        ))
    };

    let claimed = object.status.as_ref().and_then(|status| status.digest.as_deref());
    let Some(claimed) = claimed else {
        return Err(FailureKind::Timeout.with_message(format!(
            "the cluster has not accepted {} yet: try again in a moment; `{KUBECTL_CONFMAN} explain {0}` says why",
            object.name_any()
        )));
    };
    let claimed = Digest::parse(claimed).map_err(|error| integrity_error(format!("status.digest: {error}")))?;

    let spec = translate::request_spec(&object.spec).map_err(|error| integrity_error(error.to_string()))?;
    let path = NamespacePath::parse(&namespace.spec.path).map_err(|error| integrity_error(error.to_string()))?;
    let requested_by = object.spec.requested_by.as_ref();
    let Some(Ok(cluster_id)) = requested_by.map(|by| ClusterId::parse(&by.cluster_id)) else {
        return Err(integrity_error("it does not say which cluster it is for".to_owned()));
    };

    let changes: Vec<KeyChange> = spec.changes().collect();
    if changes.iter().any(|change| change.to_version.is_some()) {
        return Ok(DigestCheck::Unverifiable);
    }

    let options =
        translate::publishing::effective_options(object).map_err(|error| integrity_error(error.to_string()))?;
    let digest_on = |change: &KeyChange, base_version| {
        content_digest(&KeyChangeContent {
            cluster_id: &cluster_id,
            namespace: &path,
            key: &change.key,
            operation: change.operation,
            value_digest: change.value.as_ref().map(ConfigValue::digest).or(change.draft),
            base_version,
            to_version: None,
        })
    };

    let checked = if let [only] = changes.as_slice() {
        // The base version is part of the digest but not of the object, so search for it.
        (0..=MAX_BASE_VERSION)
            .find(|version| options.bind_to_digest(digest_on(only, *version)) == claimed)
            .map(DigestCheck::SingleKey)
    } else {
        let bases = object.status.as_ref().and_then(|status| status.base_versions.as_ref());
        let base_of = |change: &KeyChange| u64::try_from(*bases?.get(change.key.as_str())?).ok();
        let contents = changes
            .iter()
            .filter_map(|change| Some(digest_on(change, base_of(change)?)));
        (options.bind_to_digest(change_set_digest(&contents.collect::<Vec<_>>())) == claimed)
            .then_some(DigestCheck::ChangeSet)
    };
    checked.ok_or_else(|| integrity_error(format!("the digest {claimed} is not of the change that it shows")))
}

/// Test fixture: Ada's request for `payments/rate-limit = 1000` with the given status, and its namespace.
#[cfg(test)]
pub(crate) fn example(status: &serde_json::Value) -> (PublishRequest, ConfigNamespace) {
    let request = serde_json::json!({"apiVersion": "confman.io/v1alpha1", "kind": "PublishRequest",
        "metadata": {"name": "rate-limit-1", "namespace": "apps", "creationTimestamp": "2026-01-02T03:04:05Z"},
        "spec": {"namespaceRef": {"name": "payments"}, "key": "rate-limit", "operation": "Put", "value": 1000,
            "reason": "Black\u{1b}[2K Friday", "requestedBy": {"username": "ada", "clusterId": "c-1"}},
        "status": status});
    let namespace = serde_json::json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace",
        "metadata": {"name": "payments"}, "spec": {"clusterRef": {"name": "demo"}, "path": "/teams/payments"}});
    let request = serde_json::from_value(request).expect("a request");
    (request, serde_json::from_value(namespace).expect("a namespace"))
}

/// Returns the message of the `Stalled` condition, followed by any schema violations.
pub(crate) fn stalled_message(status: &PublishRequestStatus) -> Option<String> {
    let stalled = conditions::find_true(&status.conditions, "Stalled")?;
    Some(stalled.message.clone() + &format_violations(status))
}

fn format_violations(status: &PublishRequestStatus) -> String {
    let violations = status.violations.iter();
    violations
        .map(|violation| violation_line(&violation.pointer, &violation.message))
        .collect()
}

/// Returns a suffix such as `; user:bob can approve`, to follow an approval count.
pub(crate) fn approvers_clause(eligible: impl IntoIterator<Item = impl ToString>, needs_admin: bool) -> String {
    let admin = admin_clause(needs_admin);
    match comma_separated(eligible).as_str() {
        "" => admin,
        subjects => format!("; {subjects} can approve{admin}"),
    }
}

/// Describes what an open request waits for, such as `NAME: 0 of 1 approvals; user:bob can approve`.
pub(crate) fn pending_message(name: &str, status: &PublishRequestStatus) -> String {
    if status.required_approvals == Some(0) {
        return format!("{name}: {UNREVIEWED}, so it needs no approval");
    }
    let approvers = approvers_clause(&status.eligible_approvers, status.needs_admin);
    ApprovalDetails::from_status(status).append_to(format!("{name}: {} approvals{approvers}", format_approvals(status)))
}

/// Returns the suffix for an approval count if one approver must be an admin; otherwise empty.
pub(crate) fn admin_clause(needs_admin: bool) -> String {
    if needs_admin {
        format!("; {NEEDS_ADMIN}")
    } else {
        String::new()
    }
}

/// Formats the old and new effective values of the keys that involve inheritance; empty if there are none.
pub(crate) fn format_effective_changes(lines: &[String]) -> String {
    format_fields([("Effective", lines.join("\n"))])
}

/// Writes [`format_effective_changes`] to standard error, unless `lines` is empty.
pub(crate) fn print_effective_changes(lines: &[String]) {
    if !lines.is_empty() {
        print_notice(format_effective_changes(lines).trim_end());
    }
}

#[cfg(test)]
mod tests {
    use confman_api::ids::ConfigKey;
    use confman_api::internal::Operation;
    use confman_api::publish_request::PublishingOptions;
    use serde_json::json;

    use super::*;

    fn digest(value: &str, base_version: u64) -> String {
        let content = KeyChangeContent {
            cluster_id: &ClusterId::parse("c-1").expect("an id"),
            namespace: &NamespacePath::parse("/teams/payments").expect("a path"),
            key: &ConfigKey::parse("rate-limit").expect("a key"),
            operation: Operation::Put,
            value_digest: Some(ConfigValue::from_json_text(value).expect("JSON").digest()),
            base_version,
            to_version: None,
        };
        content_digest(&content).to_string()
    }

    #[test]
    fn status_hiding_undo_window_fails_digest_check() {
        let options: PublishingOptions = serde_json::from_value(json!({"undoWindow": "1h"})).expect("terms");
        let bound = options.bind_to_digest(Digest::parse(&digest("1000", 0)).expect("a digest"));
        let checked = |window: Option<&str>| {
            let (request, namespace) = example(&json!({"digest": bound, "undoWindow": window}));
            verify_digest(&request, &namespace).map_err(|failure| failure.kind)
        };
        assert_eq!(checked(Some("1h")), Ok(DigestCheck::SingleKey(0)));
        assert_eq!(checked(None), Err(FailureKind::Integrity));
    }

    #[test]
    fn digest_must_match_displayed_content() {
        let checked = |digest: String| {
            let (request, namespace) = example(&json!({"state": "PendingReview", "digest": digest}));
            verify_digest(&request, &namespace)
        };
        assert_eq!(checked(digest("1000", 0)), Ok(DigestCheck::SingleKey(0)));
        assert_eq!(checked(digest("1000", 37)), Ok(DigestCheck::SingleKey(37)));
        let alarm = checked(digest("9999", 37)).expect_err("another value");
        assert_eq!(alarm.kind, FailureKind::Integrity);
        assert!(
            alarm.message.contains("is not of the change that it shows"),
            "{}",
            alarm.message
        );
        let (early, namespace) = example(&json!({}));
        assert_eq!(
            verify_digest(&early, &namespace).expect_err("no digest").kind,
            FailureKind::Timeout
        );
    }
}
