//! Builds a request's Events, which name the actor: one for each new step, pull request, undo and refusal.

use confman_api::internal::StepKind;
use confman_api::names::actor_name;
use confman_api::principal::Principal;
use confman_crds::{
    PULL_REQUEST_VERIFIED, PublishRequestStatus, PullRequestStatus, RecordedStep, RefusedReview, Undone,
};
use confman_translate::publishing::UNDONE;
use confman_translate::pull_requests;

use super::status::NOT_LIVE_MESSAGE;
use crate::controllers::delivery::EXPIRED_IN_QUEUE_MESSAGE;
use crate::reason::Reason;
use crate::runtime::conditions;
use crate::runtime::context::EventSpec;

/// Returns an Event for each step, pull request, undo and refusal that is in `new` but not in `old`.
pub(super) fn new_events(
    old: &PublishRequestStatus,
    new: &PublishRequestStatus,
    expired_in_queue: bool,
) -> Vec<EventSpec> {
    let steps = new.recorded.iter().filter(|step| !old.recorded.contains(step));
    let pulls = new.pull_requests.iter().filter(|it| !old.pull_requests.contains(it));
    let rejected = new.refused_reviews.iter();
    let rejected = rejected.filter(|review| !old.refused_reviews.contains(review));
    let undo = new.undone.as_ref().filter(|_| old.undone.is_none());
    pulls
        .map(pull_request_event)
        .chain(steps.map(|step| step_event(step, new)))
        .chain(undo.map(|undo| undo_event(undo, expired_in_queue)))
        .chain(rejected.map(rejected_review_event))
        .chain(refusal_event(old, new))
        .collect()
}

/// A request that the nodes have not accepted has no step to report.
fn refusal_event(old: &PublishRequestStatus, new: &PublishRequestStatus) -> Option<EventSpec> {
    let stalled = conditions::find(&new.conditions, "Stalled", "True").filter(|_| new.state.is_none())?;
    let is_new = conditions::find(&old.conditions, "Stalled", "True").is_none_or(|old| old.reason != stalled.reason);
    is_new.then(|| EventSpec::warning(&stalled.reason, "Submit".to_owned(), stalled.message.clone()))
}

/// Builds the Event for one entry of `status.recorded`.
///
/// The step `Published` has three meanings: an approved change, an unreviewed change, or a request for values that were
/// already live. The rest of `status` tells them apart, so the order of the arms matters. Only a change set has
/// `base_versions`, which lists the keys that it changes.
fn step_event(step: &RecordedStep, status: &PublishRequestStatus) -> EventSpec {
    let (kind, actor, term, index) = (&step.step, &step.actor, step.term, step.index);
    let counted = status.counted_approvals.unwrap_or(0);
    let required = status.required_approvals.unwrap_or(0);
    // Versions start at 1, so 0 means that there is none.
    let version = status.published_version.unwrap_or(0);

    let is_approval = |step: &RecordedStep| step.step.parse() == Ok(StepKind::Approved);
    let is_approved = status.recorded.iter().any(is_approval) || !status.pull_requests.is_empty();
    let is_already_applied = status.conditions.iter().any(|it| it.reason == Reason::AlreadyApplied);
    // A request for values that are already live is closed by the log entry that opens it. One that is published by a
    // later entry, and needs no approval, is an unreviewed change.
    let earlier_submission = status.recorded.first().filter(|first| first.index < index);
    let unreviewed_submission = earlier_submission.filter(|_| status.required_approvals == Some(0));

    let (reason, note) = match kind.parse().ok() {
        Some(StepKind::Approved) => (
            "ApprovalRecorded",
            format!("approved by {actor} ({counted} of {required})"),
        ),
        Some(StepKind::Rejected) => ("RejectionRecorded", format!("rejected by {actor}")),

        Some(StepKind::Published) if let Some(submission) = unreviewed_submission => {
            let what = match &status.base_versions {
                Some(keys) => format!("{} keys published", keys.len()),
                None => format!("published as version {version}"),
            };
            ("Published", format!("{what} for {}, unreviewed", submission.actor))
        }
        Some(StepKind::Published) if let Some(keys) = &status.base_versions => match keys.len() {
            0 => (
                "AlreadyPublished",
                format!("{actor} submitted values that are already live: nothing has changed"),
            ),
            count => ("Published", format!("{count} keys published by {actor}")),
        },
        Some(StepKind::Superseded) if status.base_versions.is_some() && is_already_applied => (
            "AlreadyApplied",
            format!("{actor} resubmitted a change set that was published: {NOT_LIVE_MESSAGE}"),
        ),
        Some(StepKind::Published) if is_approved => ("Published", format!("published as version {version} by {actor}")),
        Some(StepKind::Published) if version == 0 => (
            "AlreadyPublished",
            format!("{actor} requested deletion of a key that does not exist: nothing has changed"),
        ),
        // Otherwise, the request was published only because its value was already live. Say so, lest the
        // Event suggest that review was bypassed.
        Some(StepKind::Published) => (
            "AlreadyPublished",
            format!("{actor} requested the value that version {version} already has: nothing has changed"),
        ),

        Some(StepKind::Superseded) if version > 0 => (
            "AlreadyApplied",
            format!("{actor} resubmitted what was published as version {version}: {NOT_LIVE_MESSAGE}"),
        ),
        // A step by the operator principal means that the Raft leader superseded the request when it was due to be
        // published.
        Some(StepKind::Superseded) if *actor == Principal::operator().to_string() => {
            let stalled = status.conditions.iter().find(|found| found.type_ == "Stalled");
            let message = stalled.map(|found| found.message.clone());
            ("Superseded", message.unwrap_or_default())
        }

        Some(_) | None => (kind.as_str(), format!("{} by {actor}", kind.to_lowercase())),
    };

    EventSpec {
        is_warning: matches!(reason, "RejectionRecorded" | "Superseded" | "AlreadyApplied"),
        reason: reason.to_owned(),
        action: format!("{kind} by {actor}"),
        note: format!("{note}, term {term}, index {index}"),
    }
}

fn pull_request_event(pull: &PullRequestStatus) -> EventSpec {
    let action = format!("Verify pull request {}", pull.number);
    EventSpec::normal(
        PULL_REQUEST_VERIFIED,
        action,
        pull_requests::describe(&pull.url, &pull.approvers),
    )
}

/// The nodes undo a request in their own name when a temporary change expires. `expired_in_queue` says that it was
/// still waiting for its rollout then, which makes the Event a warning.
fn undo_event(Undone { by, time: _, comment }: &Undone, expired_in_queue: bool) -> EventSpec {
    if *by == Principal::nodes().to_string() {
        if expired_in_queue {
            return EventSpec::warning("Expired", "Expire".to_owned(), EXPIRED_IN_QUEUE_MESSAGE.to_owned());
        }
        return EventSpec::normal("Expired", "Expire".to_owned(), comment.clone().unwrap_or_default());
    }
    let why = comment.as_ref().map(|comment| format!(": {comment}"));
    let note = format!("undone by {}{}", actor_name(by), why.unwrap_or_default());
    EventSpec::warning(UNDONE, format!("Undo by {by}"), note)
}

fn rejected_review_event(refused: &RefusedReview) -> EventSpec {
    let (reviewer, decision) = (&refused.reviewer, &refused.decision);
    let action = format!("{decision} by {reviewer}: {}", refused.reason);
    let note = format!("{decision} by {reviewer} was refused: {}", refused.message);
    EventSpec::warning("ReviewRefused", action, note)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn expiry_in_the_queue_warns_once() {
        for in_queue in [true, false] {
            let time = "2026-01-01T00:00:00Z";
            let undone = json!({"by": Principal::nodes().to_string(), "time": time});
            let status = serde_json::from_value(json!({"undone": undone})).expect("a status");
            let events = new_events(&PublishRequestStatus::default(), &status, in_queue);
            assert_eq!(events[0].is_warning, in_queue);
            assert!(new_events(&status, &status, in_queue).is_empty());
        }
    }
}
