//! Describes what a request's count of approvals leaves out: the pull requests behind it, and the rules that it does not
//! meet yet. Both backends give the same lines.

use confman_api::approval_status::PullRequestState;
use confman_api::internal::RequestState;
use confman_api::publish_request::PublishRequestView;
use confman_crds::{PULL_REQUEST_VERIFIED, PublishRequestStatus};
use confman_translate::text::escape_unprintable;

use crate::text::comma_separated;

/// Ends the part of the `Approved` condition's message about missing native approvals, which have no status field.
const NATIVE_SUFFIX: &str = " in Confman, by minNativeApprovals";
const MISSING_PREFIX: &str = "still needs ";

/// Every line is escaped, line breaks included, so that a forge's text cannot pass for a line of its own.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct ApprovalDetails {
    /// Each pull request with its notes, or why there are none.
    pub(crate) pull_requests: Vec<String>,
    /// The unmet approver rules, and the missing native approvals.
    pub(crate) missing: Vec<String>,
}

impl ApprovalDetails {
    pub(crate) fn from_status(status: &PublishRequestStatus) -> Self {
        let condition = |type_: &str| status.conditions.iter().find(|it| it.type_ == type_);
        let (reason, message) = condition(PULL_REQUEST_VERIFIED).map_or(("", ""), |it| (&it.reason, &it.message));
        let mut lines = Vec::new();
        for pull in &status.pull_requests {
            lines.push(describe_pull_request(&pull.url, &pull.approvers));
            // Only the condition's message has the notes. They follow the part about their pull request.
            let is_about = |part: &str, url: &str| part.split(' ').next() == Some(url);
            let rest = message
                .split("; ")
                .skip_while(|part| !is_about(part, &pull.url))
                .skip(1);
            let notes = rest.take_while(|part| !status.pull_requests.iter().any(|it| is_about(part, &it.url)));
            lines.extend(notes_line(&notes.collect::<Vec<_>>().join("; ")));
        }
        if status.state.as_deref().and_then(|it| it.parse().ok()) != Some(RequestState::PendingReview) {
            return Self::new(&lines, &[]);
        }
        let state = serde_json::from_value(reason.into()).ok();
        lines.extend(state.and_then(|state| describe_state(state, message)));
        let mut parts = condition("Approved").into_iter().flat_map(|it| it.message.split("; "));
        let native = parts.find_map(|part| {
            part.strip_prefix(MISSING_PREFIX)?
                .strip_suffix(NATIVE_SUFFIX)?
                .parse()
                .ok()
        });
        let rules = status.unmet_rules.iter().cloned();
        Self::new(&lines, &rules.chain(native.map(describe_native)).collect::<Vec<_>>())
    }

    pub(crate) fn from_response(request: &PublishRequestView) -> Self {
        let (view, mut lines) = (request.pull_requests.as_ref(), Vec::new());
        for pull in view.iter().flat_map(|view| &view.items) {
            lines.push(describe_pull_request(&pull.url, &pull.approvers));
            lines.extend(notes_line(&pull.notes.join("; ")));
        }
        if request.state != RequestState::PendingReview {
            return Self::new(&lines, &[]);
        }
        lines.extend(view.and_then(|view| describe_state(view.state, view.message.as_deref().unwrap_or_default())));
        let review = request.review.as_ref();
        let rules = review
            .iter()
            .flat_map(|it| &it.unmet_rules)
            .map(|it| it.message.clone());
        let native = review.and_then(|review| review.native_approvals_missing);
        Self::new(&lines, &rules.chain(native.map(describe_native)).collect::<Vec<_>>())
    }

    fn new(pull_requests: &[String], missing: &[String]) -> Self {
        let escape = |lines: &[String]| lines.iter().map(|line| escape_unprintable(line)).collect();
        Self {
            pull_requests: escape(pull_requests),
            missing: escape(missing),
        }
    }

    pub(crate) fn into_lines(self) -> impl Iterator<Item = String> {
        let missing = self.missing.into_iter().map(|it| format!("{MISSING_PREFIX}{it}"));
        self.pull_requests.into_iter().chain(missing)
    }

    /// Returns `summary` with the details indented below it.
    pub(crate) fn append_to(self, summary: String) -> String {
        self.into_lines().fold(summary, |text, line| text + "\n  " + &line)
    }
}

pub(crate) fn describe_pull_request(url: &str, approvers: impl IntoIterator<Item = impl ToString>) -> String {
    match comma_separated(approvers).as_str() {
        "" => format!("{url} has no approval that counts"),
        approvers => format!("{url} was approved by {approvers}"),
    }
}

fn notes_line(notes: &str) -> Option<String> {
    (!notes.is_empty()).then(|| format!("  {notes}"))
}

fn describe_state(state: PullRequestState, message: &str) -> Option<String> {
    match state {
        PullRequestState::Verified => None,
        PullRequestState::Checking => Some("asking the forge for pull requests".to_owned()),
        PullRequestState::NotCovered => Some(format!("needs ordinary review: {message}")),
        PullRequestState::ForgeUnavailable => {
            Some(format!("the forge is unavailable; ordinary review works: {message}"))
        }
    }
}

pub(crate) fn describe_native(count: usize) -> String {
    format!("{count} approval{}{NATIVE_SUFFIX}", if count == 1 { "" } else { "s" })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    const URL: &str = "https://git.example/shop/config/pulls/1";
    const RULE: &str = "1 approval from group:dba for db.*";

    /// Returns the lines of a request with an unmet rule and a missing native approval, after checking that both
    /// backends agree. `message` is that of the condition.
    fn lines(state: &str, reason: &str, message: &str, pulls: &[Value]) -> Vec<String> {
        let condition = |type_: &str, reason: &str, message: &str| {
            json!({"type": type_, "status": "Unknown", "reason": reason, "message": message,
                "lastTransitionTime": "2026-01-02T03:04:05Z"})
        };
        let waiting = format!("1 of 1 approvals; still needs {RULE}; still needs 1{NATIVE_SUFFIX}; more");
        let status = json!({"state": state, "pullRequests": pulls, "unmetRules": [RULE], "conditions": [
            condition("Approved", "WaitingForReviews", &waiting), condition(PULL_REQUEST_VERIFIED, reason, message)]});
        let response = json!({"id": "pr-7", "namespace": "/payments", "operation": "Put", "baseVersion": 0, "state": state,
            "digest": format!("sha256:{}", "a".repeat(64)), "requestedBy": "user:ada", "contributors": [], "steps": [],
            "requiredApprovals": 1, "approvers": [], "pullRequests": {"state": reason, "message": message, "items": pulls},
            "review": {"approvalsNeeded": 1, "approvalsCounted": [], "eligibleApprovers": [], "nativeApprovalsMissing": 1,
                "unmetRules": [{"keys": [], "subjects": [], "count": 1, "approvers": [], "message": RULE}]}});
        let details = ApprovalDetails::from_status(&serde_json::from_value(status).expect("a status"));
        let response = serde_json::from_str(&response.to_string()).expect("a request");
        assert_eq!(details, ApprovalDetails::from_response(&response));
        details.into_lines().collect()
    }

    #[test]
    fn verified_pull_requests_show_approvers_and_escaped_notes() {
        let pull = |url: &str, approvers: &[&str], notes: &[&str]| {
            json!({"url": url, "repository": "shop/config", "number": 1, "commit": "c0", "approvers": approvers,
                "notes": notes, "mergedAt": "2026-01-02T03:04:05.000Z"})
        };
        let pulls = [
            pull(&format!("{URL}0"), &[], &["eve\u{1b}[2K\nis a bot", "dan; a pusher"]),
            pull(URL, &["user:bob"], &[]),
        ];
        let message = format!("{URL}0 has none; eve\u{1b}[2K\nis a bot; dan; a pusher; {URL} was approved by user:bob");
        let expected = [
            format!("{URL}0 has no approval that counts"),
            r"  eve\u{1b}[2K\nis a bot; dan; a pusher".to_owned(),
            format!("{URL} was approved by user:bob"),
            format!("still needs {RULE}"),
            "still needs 1 approval in Confman, by minNativeApprovals".to_owned(),
        ];
        assert_eq!(lines("PendingReview", "Verified", &message, &pulls), expected);
        assert_eq!(lines("Published", "Verified", &message, &pulls), expected[..3]);
    }

    #[test]
    fn reason_for_missing_evidence_is_shown_while_pending() {
        for (reason, expected) in [
            ("Checking", "asking the forge for pull requests"),
            ("NotCovered", r"needs ordinary review: why\r"),
            (
                "ForgeUnavailable",
                r"the forge is unavailable; ordinary review works: why\r",
            ),
        ] {
            assert_eq!(lines("PendingReview", reason, "why\r", &[])[0], expected);
            assert!(lines("Published", reason, "why\r", &[]).is_empty(), "{reason}");
        }
    }
}
