//! Converts a pending governance change, as the nodes report it, to `status.governance`.

use confman_api::loosening::Loosening;
use confman_api::projection::PendingGovernance;
use confman_crds::{PendingGovernance as Shown, RefusedReview, Review};

pub use crate::compat::pending::*;
use crate::text::truncate;

const MAX_LOOSENING_SUMMARY_BYTES: usize = 1024;

/// Returns whether the status may list only some of the loosened settings.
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
        accepted_reviews: accepted_approvals(pending, reviews, rejected)
            .filter_map(stamped)
            .collect(),
    }
}
