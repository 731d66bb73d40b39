//! Explains why the caller may not approve, reject, publish, withdraw or undo a request.

use confman_api::publish_request::{RefusalView, RefusalsView, ReviewView};
use confman_core::apply::check_review_permission;
use confman_core::ids::{LogPosition, Timestamp};
use confman_core::principal::Actor;
use confman_core::proposal::{AuthenticatedReview, Proposal};
use confman_core::publish_request::{Decision, PublishRequest};
use confman_store::{ReadError, SnapshotView};

use crate::decision::decision_command;

/// Returns the rejection that each decision by `login` would get now.
pub fn compute_for_caller(
    view: &SnapshotView<'_>,
    position: LogPosition,
    request: &PublishRequest,
    login: &Actor,
    is_kubernetes_login: bool,
    now: Timestamp,
) -> Result<RefusalsView, ReadError> {
    let denial = |decision| {
        let review = AuthenticatedReview {
            actor: login.clone(),
            digest: request.digest,
            comment: None,
            is_kubernetes_login,
        };
        let proposal = Proposal {
            proposed_at: now,
            trace_id: None,
            idempotency: None,
            command: decision_command(decision, request.id.clone(), review),
        };

        let rejected = check_review_permission(view, position, &proposal)?;
        Ok::<_, ReadError>(rejected.as_ref().map(RefusalView::from_rejection))
    };

    // A governance change made through a Kubernetes object can be approved or rejected there, but not withdrawn.
    let is_declared_governance = request.object.is_none() && request.review_stamp_binding().is_some();
    let governance_withdrawal = (is_kubernetes_login && is_declared_governance).then(|| RefusalView {
        code: "kubernetesLogin".to_owned(),
        message: "to withdraw a governance change, apply the object's earlier spec again".to_owned(),
    });

    Ok(RefusalsView {
        approve: denial(Decision::Approve)?,
        reject: denial(Decision::Reject)?,
        publish: denial(Decision::Publish)?,
        withdraw: denial(Decision::Withdraw)?.or(governance_withdrawal),
        undo: denial(Decision::Undo)?,
    })
}

/// Approving or publishing an outdated request is permitted, but only closes it.
pub fn refuse_if_outdated(review: &mut ReviewView) {
    if let Some((refusals, reason)) = review.refusals.as_mut().zip(review.outdated.as_ref()) {
        for refusal in [&mut refusals.approve, &mut refusals.publish] {
            refusal.get_or_insert_with(|| RefusalView {
                code: "outdated".to_owned(),
                message: format!("the request is outdated and must be resubmitted: {reason}"),
            });
        }
    }
}
