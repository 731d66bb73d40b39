//! Describes a request's approvals for its status: how many count, what is missing, and the pull requests behind them.

use confman_api::approval_status::{PullRequestState, PullRequestView};
use confman_api::internal::{PublishRequestView, RequestState};
use confman_api::publish_request::Requirements;
use confman_crds::{PULL_REQUEST_VERIFIED, PullRequestStatus};
use confman_translate::pending::describe_reviewed_authors;
use confman_translate::pull_requests::{describe, to_status};
use confman_translate::text::truncate;

use crate::reason::Reason;
use crate::runtime::conditions::ConditionSpec;

/// The CRD's limit on each entry of `status.unmetRules`. It also keeps one part of a message from displacing the others.
const MAX_TEXT_BYTES: usize = 1024;
const MAX_RULES_IN_MESSAGE: usize = 3;

/// Returns the counted and the required approvals. An open request is counted under the current rules; a decided one
/// shows the numbers at the time of the decision.
pub(super) fn counts(request: &PublishRequestView) -> (usize, u8) {
    let (counted, required) = (request.approvers.len(), request.required_approvals);
    match &request.review {
        Some(review) if !request.state.is_final() => (review.approvals_counted.len(), review.approvals_needed),
        // The recorded number includes a machine's extra approval, which a pull request by a person makes unnecessary.
        Some(review) if request.state == RequestState::Published && !verified(request).is_empty() => {
            let sufficient = u8::try_from(counted).unwrap_or(u8::MAX);
            (counted, required.min(review.approvals_needed).min(sufficient))
        }
        Some(_) | None => (counted, required),
    }
}

pub(super) fn unmet_rules(request: &PublishRequestView) -> Vec<String> {
    let rules = request.review.iter().flat_map(|review| &review.unmet_rules);
    let messages = rules.map(|rule| truncate(&rule.message, MAX_TEXT_BYTES));
    let last = request.missing_last_approval().map(str::to_owned);
    messages.chain(last).take(Requirements::MAX_RULES).collect()
}

pub(super) fn unmet_machine_rules(request: &PublishRequestView) -> Option<i32> {
    let listed = request
        .review
        .as_ref()?
        .unmet_rules
        .iter()
        .take(Requirements::MAX_RULES);
    let count = listed.filter(|rule| rule.machines).count();
    i32::try_from(count).ok().filter(|count| *count > 0)
}

pub(super) fn native_missing(request: &PublishRequestView) -> Option<i32> {
    request.review.as_ref()?.native_approvals_missing?.try_into().ok()
}

/// Describes the unmet rules and missing native approvals. An approved request has some if the settings changed since.
pub(super) fn describe_unmet(request: &PublishRequestView) -> Vec<String> {
    let rules = unmet_rules(request);
    let listed = rules.iter().take(MAX_RULES_IN_MESSAGE);
    let mut parts: Vec<_> = listed.map(|rule| format!("still needs {rule}")).collect();
    parts.extend((rules.len() > MAX_RULES_IN_MESSAGE).then(|| "status.unmetRules has more".to_owned()));
    let native = native_missing(request);
    parts.extend(native.map(|count| format!("still needs {count} in Confman, by minNativeApprovals")));
    parts
}

/// Returns the parts of the message that says what a pending request is waiting for.
pub(super) fn describe_missing(request: &PublishRequestView) -> Vec<String> {
    let (counted, required) = counts(request);
    let mut parts = vec![format!("{counted} of {required} approvals")];
    parts.extend(describe_unmet(request));
    parts.push("status.eligibleApprovers says who can give them".to_owned());
    parts.extend(describe_reviewed_authors(request));
    if let Some((view, condition)) = request.pull_requests.as_ref().zip(pull_request_condition(request)) {
        let prefix = match view.state {
            PullRequestState::NotCovered => "needs ordinary review: ",
            PullRequestState::ForgeUnavailable => "pull requests cannot be checked yet: ",
            PullRequestState::Checking | PullRequestState::Verified | PullRequestState::Unknown => "",
        };
        parts.push(format!("{prefix}{}", truncate(&condition.message, MAX_TEXT_BYTES)));
    }
    parts
}

fn verified(request: &PublishRequestView) -> &[PullRequestView] {
    request.pull_requests.as_ref().map_or(&[], |view| &view.items)
}

pub(super) fn pull_requests(request: &PublishRequestView) -> Vec<PullRequestStatus> {
    verified(request).iter().map(to_status).collect()
}

/// Returns the `PullRequestVerified` condition; `None` in a namespace without `workflow.pullRequests`.
pub(super) fn pull_request_condition(request: &PublishRequestView) -> Option<ConditionSpec> {
    let view = request.pull_requests.as_ref()?;
    let message = view.message.clone().unwrap_or_default();
    let (cause, status) = match view.state {
        PullRequestState::Verified => {
            let parts = view.items.iter().flat_map(|pull| {
                let summary = describe(&pull.url, &pull.approvers);
                [summary].into_iter().chain(pull.notes.iter().cloned())
            });
            (Reason::Verified.with(parts.collect::<Vec<_>>().join("; ")), "True")
        }
        // Ordinary review has decided, so the reason for needing it no longer matters.
        PullRequestState::Checking
        | PullRequestState::NotCovered
        | PullRequestState::ForgeUnavailable
        | PullRequestState::Unknown
            if request.state != RequestState::PendingReview =>
        {
            return None;
        }
        PullRequestState::NotCovered => (Reason::NotCovered.with(message), "False"),
        PullRequestState::Unknown => (Reason::UnknownState.with(message), "Unknown"),
        PullRequestState::Checking => (Reason::Checking.with("asking the forge for pull requests"), "Unknown"),
        PullRequestState::ForgeUnavailable => (Reason::ForgeUnavailable.with(message), "Unknown"),
    };
    Some(cause.condition(PULL_REQUEST_VERIFIED, status))
}
