//! From the object and the cluster's view to the commands that are missing. No rule about people is decided here.

use confman_api::internal::{
    Decision, PublishRequestView, RequestState, ReviewOf, ReviewRequest, StepKind, SubmitRequest, WithdrawCause,
    WithdrawRequest,
};
use confman_api::principal::Principal;
use confman_crds::{RefusedReview, Review};
use confman_translate as translate;
use confman_translate::terms::FROZEN;
use kube::{Resource as _, ResourceExt as _};

use super::model::{Observed, Plan, Relay, View};
use crate::node_client::answers::{is_younger, objections_first, refused, whether_it_counts};
use crate::node_client::verdict::Verdict;

/// Decides.
pub(super) fn plan(observed: &Observed) -> Plan {
    if observed.object.meta().deletion_timestamp.is_some() {
        return Plan::Nothing;
    }
    match &observed.view {
        View::NotYet(reason, message) => Plan::Wait(reason, message.clone()),
        View::Unknown | View::Lost => submit(observed),
        View::Known(known) => Plan::Relay(relays(observed, known)),
    }
}

fn submit(observed: &Observed) -> Plan {
    let object = &observed.object;
    let stamped = object.spec.requested_by.as_ref().filter(|by| !by.signature.is_empty());
    let Some(requested_by) = stamped else {
        let message = "spec.requestedBy has no stamp: admission did not see who made this request. Check that the admission \
                       service runs, then make the request again under another name";
        return Plan::Stall("NotStamped", message.to_owned());
    };
    let namespace = object.namespace().unwrap_or_default();
    let spec = match translate::request_spec(&object.spec) {
        Ok(spec) => spec,
        Err(error) => return Plan::Stall("InvalidSpec", error.to_string()),
    };
    match translate::requester_stamp(requested_by, &namespace, &object.name_any()) {
        Ok(_) if matches!(observed.view, View::Lost) => {
            let message = "it was made for an earlier cluster of this name, and this one knows nothing of it, as after a restore from an \
                           older backup: its change is not published. Delete it, and apply it again";
            Plan::Stall("OfAnotherCluster", message.to_owned())
        }
        Ok(requester) => Plan::Submit(Box::new(SubmitRequest {
            request_id: observed.id.clone(),
            spec,
            requester,
            verdict: None,
        })),
        Err(error) => Plan::Stall("InvalidStamp", error.to_string()),
    }
}

fn relays(observed: &Observed, known: &PublishRequestView) -> Vec<Relay> {
    let Some(status) = &observed.object.status else {
        return Vec::new();
    };
    let open = status.reviews.iter().filter(|review| !is_recorded(known, review));
    let open = objections_first(open).into_iter();
    open.map(|review| {
        let told = status
            .refused_reviews
            .iter()
            .find(|refused| is_refusal_of(refused, review));
        let answer = observed.answers.to(whether_it_counts(review, observed.revision));
        match (answer, told) {
            (Some(Verdict::Refused(reason, message)), _) => Relay::Refused(refused(review, reason, message)),
            // Why it was refused while that mattered says more than that it is too late now.
            (_, Some(told)) if known.state.is_final() => Relay::Refused(told.clone()),
            // Sent again after a freeze, it would publish at a time that nobody chose.
            (_, Some(told)) if told.reason == FROZEN => Relay::Refused(told.clone()),
            (Some(Verdict::Accepted(())) | None, _) => relay(observed, review),
        }
    })
    .collect()
}

/// Some refusals are final for the review that they answer, but its reviewer can write a new one.
fn is_refusal_of(refused: &RefusedReview, review: &Review) -> bool {
    let is_same_stamp = refused.reviewed_at.as_ref() == review.stamp.as_ref().map(|stamp| &stamp.time);
    refused.reviewer == review.reviewer
        && refused.decision == review.decision
        && (is_same_stamp || (review.decision != "Undo" && refused.reason != FROZEN))
}

/// True if the cluster knows of the review, and has nothing to learn from it.
fn is_recorded(known: &PublishRequestView, review: &Review) -> bool {
    let kind = match translate::decision(&review.decision) {
        Ok(Decision::Approve) => StepKind::Approved,
        Ok(Decision::Reject) => StepKind::Rejected,
        Ok(Decision::Withdraw) => StepKind::Withdrawn,
        Ok(Decision::Publish) => StepKind::Published,
        Ok(Decision::Undo) => return known.undone.is_some(),
        Err(_) => return false,
    };
    let reviewer = Principal::from_kubernetes_username(&review.reviewer);
    let mut steps = known.steps.iter().rev();
    let last = steps.find(|step| step.kind == kind && step.actor == reviewer);
    last.is_some_and(|last| known.state.is_final() || still_counts(known, &reviewer) || !is_younger(review, last.at))
}

/// False if the reviewer has to approve again, as after a right that was lost and given back: also where all that are needed count
/// again, since only an approval decides.
fn still_counts(known: &PublishRequestView, reviewer: &Principal) -> bool {
    let Some(review) = &known.review else {
        return false;
    };
    let are_enough = review.approvals_counted.len() >= usize::from(review.approvals_needed);
    let is_undecided = known.state == RequestState::PendingReview && are_enough;
    review.approvals_counted.contains(reviewer) && !is_undecided
}

fn relay(observed: &Observed, review: &Review) -> Relay {
    let refused = |reason: &str, message: String| Relay::Refused(refused(review, reason, &message));
    let Some(stamp) = &review.stamp else {
        let message =
            "the review has no stamp: admission did not see who wrote it. Check that the admission service runs";
        return refused("NotStamped", message.to_owned());
    };
    if stamp.username != review.reviewer {
        let message = format!("the stamp is of {}, the review of {}", stamp.username, review.reviewer);
        return refused("InvalidStamp", message);
    }
    let signed = match translate::signed_review(review, stamp) {
        Ok(signed) => signed,
        Err(error) => return refused("InvalidStamp", error.to_string()),
    };
    let request_id = observed.id.clone();
    match signed.statement.decision {
        Decision::Approve | Decision::Reject | Decision::Publish | Decision::Undo => {
            let command = ReviewRequest {
                request_id,
                review: ReviewOf::Stamped(Box::new(signed)),
                verdict: None,
            };
            Relay::Review(review.clone(), Box::new(command))
        }
        Decision::Withdraw => {
            let cause = WithdrawCause::ByRequester(Box::new(signed));
            Relay::Withdraw(review.clone(), Box::new(WithdrawRequest { request_id, cause }))
        }
    }
}

#[cfg(test)]
mod tests;
