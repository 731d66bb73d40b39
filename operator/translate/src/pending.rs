//! A pending governance change as a status shows it.

use confman_api::loosening::Loosening;
use confman_api::projection::PendingGovernance;
use confman_crds::{PendingGovernance as Shown, RefusedReview, Review};

pub use crate::compat::pending::*;
use crate::text::truncate;

/// Most bytes of what gets looser that a status has room for.
const MAX_LOOSENS_BYTES: usize = 1024;

/// Whether a status names only a part of what gets looser.
pub fn is_truncated(pending: &Shown) -> bool {
    // A character that does not fit as a whole is left out.
    pending.loosens.ends_with(Loosening::MORE) || pending.loosens.len() > MAX_LOOSENS_BYTES - char::MAX.len_utf8()
}

/// The approvals of `pending` among `reviews`, after all were relayed and some `refused`.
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

/// What waits, as a status shows it, after `reviews` were relayed and some `refused`.
pub fn to_status(pending: &PendingGovernance, reviews: &[Review], rejected: &[RefusedReview]) -> Shown {
    let stamped = |review: &Review| Some((review.reviewer.clone(), review.stamp.as_ref()?.time.clone()));
    Shown {
        request_id: pending.request_id.to_string(),
        digest: pending.digest.to_string(),
        requested_by: pending.requested_by.clone(),
        loosens: truncate(&pending.loosens, MAX_LOOSENS_BYTES),
        approved_by: pending.approved_by.iter().map(ToString::to_string).collect(),
        accepted_reviews: accepted_approvals(pending, reviews, rejected)
            .filter_map(stamped)
            .collect(),
    }
}
