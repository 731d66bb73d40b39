//! Converts a pending governance change, as the nodes report it, to `status.governance`, and says why a change
//! waits although its requester needs no review.

use confman_api::internal::Operation;
use confman_api::loosening::Loosening;
use confman_api::projection::PendingGovernance;
use confman_api::publish_request::{PublishRequestView, Requirements, ReviewView};
use confman_crds::{PendingGovernance as Shown, RefusedReview, Review};

use crate::text::truncate;

const MAX_LOOSENING_SUMMARY_BYTES: usize = 1024;
const MAX_RULE_BYTES: usize = 1024;
const MAX_AUTHORS_BYTES: usize = 512;

/// Names the authors because of whom `request` needs a review, and says how its requester goes on without one.
pub fn describe_reviewed_authors(request: &PublishRequestView) -> Option<String> {
    let authors = &request.review.as_ref()?.authors_needing_review;
    if authors.is_empty() {
        return None;
    }
    let names: Vec<_> = authors.iter().map(ToString::to_string).collect();
    let way_out = if request.operation == Operation::Govern {
        "take their edits out of the spec; you can then add them again in your own name"
    } else {
        "submit a new request without their drafts or onBehalfOf. In a ConfigSet, revert their edits; if that is not \
         enough, apply the live values and wait for Ready before your own edit"
    };
    Some(format!(
        "it needs a review because {} wrote part of it. To go without one, {way_out}",
        truncate(&names.join(", "), MAX_AUTHORS_BYTES)
    ))
}

/// Returns whether the status may list only some of the loosened settings. It has no field that says so.
pub fn is_truncated(pending: &Shown) -> bool {
    // Truncation stops at a character boundary, so the text can end slightly below the limit.
    pending.loosens.ends_with(Loosening::TRUNCATION_SUFFIX)
        || pending.loosens.len() > MAX_LOOSENING_SUMMARY_BYTES - char::MAX.len_utf8()
}

/// Returns the approvals of `pending` that the nodes accepted. Assumes that all `reviews` were relayed, and that
/// `rejected` lists those that the nodes rejected.
pub fn accepted_approvals<'a>(
    pending: &'a PendingGovernance,
    reviews: &'a [Review],
    rejected: &'a [RefusedReview],
) -> impl Iterator<Item = &'a Review> {
    reviews.iter().filter(|review| {
        let is_rejected = rejected.iter().any(|rejected| rejected.reviewer == review.reviewer);
        review.decision == "Approve" && review.reviewed_digest == pending.digest.to_string() && !is_rejected
    })
}

/// Builds `status.governance` for `pending`. Assumes that all `reviews` were relayed, and that `rejected` lists those
/// that the nodes rejected.
pub fn to_status(pending: &PendingGovernance, reviews: &[Review], rejected: &[RefusedReview]) -> Shown {
    let stamped = |review: &Review| Some((review.reviewer.clone(), review.stamp.as_ref()?.time.clone()));
    Shown {
        request_id: pending.request_id.to_string(),
        digest: pending.digest.to_string(),
        requested_by: pending.requested_by.clone(),
        loosens: truncate(&pending.loosens, MAX_LOOSENING_SUMMARY_BYTES),
        approved_by: pending.approved_by.iter().map(ToString::to_string).collect(),
        unmet_rules: Vec::new(),
        accepted_reviews: accepted_approvals(pending, reviews, rejected)
            .filter_map(stamped)
            .collect(),
    }
}

/// Builds `status.governance.unmetRules` from the review of the pending request.
pub fn unmet_rules(review: &ReviewView) -> Vec<String> {
    let rules = review.unmet_rules.iter().take(Requirements::MAX_RULES);
    rules.map(|rule| truncate(&rule.message, MAX_RULE_BYTES)).collect()
}
