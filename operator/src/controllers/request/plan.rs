//! The plan step: compares a `PublishRequest` with the cluster's view, and decides what to submit or relay. Who may
//! request or approve is decided by the nodes, not here.
//!
//! People write their reviews into `status.reviews`, and to *relay* one is to send it to the nodes. A review that the
//! nodes do not accept, such as an approval by the requester, is *refused* and listed in `status.refusedReviews`.

use confman_api::internal::{
    Decision, PublishRequestView, ReviewRequest, ReviewSource, StepKind, SubmitRequest, WithdrawCause, WithdrawRequest,
};
use confman_api::principal::Principal;
use confman_crds::{RefusedReview, Review};
use confman_translate as translate;
use kube::{Resource as _, ResourceExt as _};

use super::model::{Observed, Plan, RequestLookup, ReviewAction};
use crate::node_client::command_result::CommandResult;
use crate::node_client::result_cache::{is_stamped_after, review_cache_key, sort_for_relay, to_refused_review};
use crate::reason::{Cause, Reason};
use crate::runtime::conditions;

/// Submits a request that the nodes lack, and relays the reviews of one that they have.
///
/// `spec.path` is immutable, but a `ConfigNamespace` can be deleted and recreated with another path. An open request
/// would then still publish to the old path, which its `namespaceRef` no longer names, so it is closed instead.
pub(super) fn plan(observed: &Observed) -> Plan {
    if observed.object.meta().deletion_timestamp.is_some() {
        return Plan::Deleting;
    }
    if let Some(cause) = refused_deletion(observed) {
        return Plan::Stall(cause);
    }
    match &observed.view {
        RequestLookup::Unavailable(cause) => Plan::Wait(cause.clone()),
        RequestLookup::NotSubmitted | RequestLookup::Lost => plan_submission(observed),
        RequestLookup::Found(view) if !view.state.is_final() && observed.changed_path(view).is_some() => Plan::Close,
        RequestLookup::Found(view) => plan_relay(observed, plan_reviews(observed, view)),
    }
}

/// Relays `actions`, but keeps back the `Approve` and `Publish` reviews while the request would delete a key that
/// readers still need. Other reviews never wait.
///
/// For example, a commit moves a key from a child's `ConfigSet` to its parent's. If the child's set pruned (deleted)
/// the key before the parent's set had published it, applications would lack the key in between. The reviews stay in
/// the object, so a later reconcile can relay them.
fn plan_relay(observed: &Observed, mut actions: Vec<ReviewAction>) -> Plan {
    let may_publish = |action: &ReviewAction| matches!(action.decision(), Some(Decision::Approve | Decision::Publish));
    if observed.premature_deletes.is_empty() || !actions.iter().any(may_publish) {
        return Plan::Relay(actions);
    }

    actions.retain(|action| !may_publish(action));
    if actions.iter().any(|action| action.decision().is_some()) {
        return Plan::Relay(actions);
    }
    let keys = conditions::format_list(observed.premature_deletes.iter().cloned());
    Plan::Wait(Reason::WaitingForKeys.with(format!("it prunes keys that a ConfigSet has yet to publish: {keys}")))
}

/// Returns the stored cause if the nodes have refused to delete a key that the namespace does not have, or only
/// inherits.
///
/// Such a request is never submitted again. If someone created the key later, a retry would delete a value that the
/// requester never saw. The `Stalled` condition is the record of the refusal, so `plan` asks this first, before an
/// outage can replace that condition.
fn refused_deletion(observed: &Observed) -> Option<Cause> {
    let stalled = conditions::find(&observed.object.status.as_ref()?.conditions, "Stalled", "True")?;
    let cause = Cause::from_code(&stalled.reason, &stalled.message);
    matches!(cause.reason, Reason::KeyNotFound | Reason::KeyInherited).then_some(cause)
}

fn plan_submission(observed: &Observed) -> Plan {
    let object = &observed.object;
    let stamped = object.spec.requested_by.as_ref().filter(|by| !by.signature.is_empty());
    let Some(requested_by) = stamped else {
        let message = "spec.requestedBy has no stamp: admission did not see who made this request. Check that the admission \
                       service runs, then make the request again under another name";
        return Plan::Stall(Reason::NotStamped.with(message));
    };
    let namespace = object.namespace().unwrap_or_default();
    let spec = match translate::request_spec(&object.spec) {
        Ok(spec) => spec,
        Err(error) => return Plan::Stall(Reason::InvalidSpec.with(error.to_string())),
    };
    match translate::requester_stamp(requested_by, &namespace, &object.name_any()) {
        Ok(_) if matches!(observed.view, RequestLookup::Lost) => {
            let message = "it was made for an earlier cluster of this name, and this one knows nothing of it, as after a restore from an \
                           older backup: its change is not published. Delete it, and apply it again";
            Plan::Stall(Reason::OfAnotherCluster.with(message))
        }
        Ok(requester) => Plan::Submit(Box::new(SubmitRequest {
            request_id: observed.id.clone(),
            spec,
            requester,
            verdict: None,
        })),
        Err(error) => Plan::Stall(Reason::InvalidStamp.with(error.to_string())),
    }
}

/// Returns an action for each review that the nodes have not recorded: send it, or repeat its earlier refusal.
///
/// A refused review is normally sent again once its cached result has expired, since the reviewer may have been given
/// the missing role by then.
fn plan_reviews(observed: &Observed, view: &PublishRequestView) -> Vec<ReviewAction> {
    let Some(status) = &observed.object.status else {
        return Vec::new();
    };
    let unrecorded = status.reviews.iter().filter(|review| !is_recorded(view, review));
    let unrecorded = sort_for_relay(unrecorded).into_iter();
    unrecorded
        .filter(|review| !is_known_repetition(observed, view, review))
        .map(|review| {
            let mut refusals = status.refused_reviews.iter();
            let reported = refusals.find(|refused| is_refusal_of(refused, review));
            let cached = observed
                .cached_results
                .get(review_cache_key(review, observed.namespace_revision));
            match (cached, reported) {
                (Some(CommandResult::Refused(reason, message)), _) => {
                    ReviewAction::Refused(to_refused_review(review, reason, message))
                }
                // The request is closed, so keep the original refusal. Resending would only replace it with a less
                // useful "too late".
                (_, Some(reported)) if view.state.is_final() => ReviewAction::Refused(reported.clone()),
                // Do not resend a review that was refused during a freeze: afterwards it would publish at a time that
                // nobody chose.
                (_, Some(reported)) if reported.reason == Reason::Frozen => ReviewAction::Refused(reported.clone()),
                (Some(CommandResult::Accepted(())) | None, _) => review_action(observed, review),
            }
        })
        .collect()
}

/// Whether the nodes have accepted `review` under the current settings without recording it, because the reviewer's
/// earlier approval still counts.
fn is_known_repetition(observed: &Observed, view: &PublishRequestView, review: &Review) -> bool {
    let cache_key = review_cache_key(review, observed.namespace_revision);
    let reviewer = Principal::from_kubernetes_username(&review.reviewer);
    let mut by_machines = view
        .steps
        .iter()
        .filter(|step| step.machine && step.dismissed_at.is_none());
    matches!(translate::parse_decision(&review.decision), Ok(Decision::Approve))
        && observed.cached_results.get(cache_key) == Some(&CommandResult::Accepted(()))
        && (view.approvers.contains(&reviewer) || by_machines.any(|step| step.actor == reviewer))
}

/// Whether `refused` records the refusal of `review`. A refused undo, or a refusal because of a freeze, matches only
/// the review with the same timestamp, so that the reviewer can try again.
fn is_refusal_of(refused: &RefusedReview, review: &Review) -> bool {
    let is_undo = matches!(translate::parse_decision(&review.decision), Ok(Decision::Undo));
    let is_same_stamp = refused.reviewed_at.as_ref() == review.stamp.as_ref().map(|stamp| &stamp.time);
    refused.reviewer == review.reviewer
        && refused.decision == review.decision
        && (is_same_stamp || (!is_undo && refused.reason != Reason::Frozen))
}

/// Whether the cluster has already recorded `review`, so that relaying it again would change nothing.
fn is_recorded(view: &PublishRequestView, review: &Review) -> bool {
    let kind = match translate::parse_decision(&review.decision) {
        Ok(Decision::Approve) => StepKind::Approved,
        Ok(Decision::Reject) => StepKind::Rejected,
        Ok(Decision::Withdraw) => StepKind::Withdrawn,
        Ok(Decision::Publish) => StepKind::Published,
        Ok(Decision::Undo) => return view.undone.is_some(),
        Err(_) => return false,
    };
    let reviewer = Principal::from_kubernetes_username(&review.reviewer);
    let mut steps = view.steps.iter().rev();
    let last = steps.find(|step| step.kind == kind && step.actor == reviewer);
    // In an open request, a review that was stamped after the recorded step is a new one. It is relayed, and the nodes
    // decide whether it counts.
    last.is_some_and(|last| view.state.is_final() || !is_stamped_after(review, last.at))
}

/// Builds the command that relays `review`, or refuses the review here if its stamp is missing, malformed or someone
/// else's.
fn review_action(observed: &Observed, review: &Review) -> ReviewAction {
    let reject =
        |reason: Reason, message: &str| ReviewAction::Refused(to_refused_review(review, &reason.to_string(), message));
    let Some(stamp) = &review.stamp else {
        let message =
            "the review has no stamp: admission did not see who wrote it. Check that the admission service runs";
        return reject(Reason::NotStamped, message);
    };
    if stamp.username != review.reviewer {
        let message = format!("the stamp is of {}, the review of {}", stamp.username, review.reviewer);
        return reject(Reason::InvalidStamp, &message);
    }
    let signed = match translate::to_signed_review(review, stamp) {
        Ok(signed) => signed,
        Err(error) => return reject(Reason::InvalidStamp, &error.to_string()),
    };
    let request_id = observed.id.clone();
    match signed.statement.decision {
        Decision::Approve | Decision::Reject | Decision::Publish | Decision::Undo => {
            let command = ReviewRequest {
                request_id,
                review: ReviewSource::Stamped(Box::new(signed)),
                verdict: None,
            };
            ReviewAction::Review(review.clone(), Box::new(command))
        }
        Decision::Withdraw => {
            let cause = WithdrawCause::ByRequester(Box::new(signed));
            ReviewAction::Withdraw(review.clone(), Box::new(WithdrawRequest { request_id, cause }))
        }
    }
}

#[cfg(test)]
mod tests;
