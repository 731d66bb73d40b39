//! `approve` and `reject` for a governance loosening. As with a publish request the review is bound to a digest, but it
//! is written to the status of the `ConfigNamespace` or `ConfmanCluster`.

use std::ops::ControlFlow;

use confman_crds::{PendingGovernance, Review};

use super::{DecisionInput, write_review};
use crate::client::connection::Connection;
use crate::client::user::KubernetesUser;
use crate::failure::{Failure, FailureKind};
use crate::governance::{GovernanceDiff, GovernanceState, Governed, nothing_pending_error, unmet_clause};
use crate::objects::conditions;
use crate::output::suggestion::KUBECTL_CONFMAN;
use crate::output::write;
use crate::request::details;
use crate::request::outcome::{Decision, WaitStep, review_rejection, watch_from};

/// Shows the loosening, prompts for confirmation, and submits a decision on exactly what was shown.
pub(super) async fn run<K: Governed>(
    connection: &Connection,
    name: &str,
    input: &DecisionInput<'_>,
) -> Result<(), Failure> {
    if !matches!(input.decision, Decision::Approve | Decision::Reject) {
        return Err(FailureKind::Usage
            .with_message("governance is approved or rejected: it applies once enough others approve"));
    }
    let object = connection.get::<K>(name).await?;
    connection.check_version(&object.cluster_ref()).await?;
    let qualified_name = object.qualified_name();
    let GovernanceState {
        path, pending, reviews, ..
    } = object.governance_state();
    let pending = pending.ok_or_else(|| nothing_pending_error(&qualified_name))?;
    let digest = &pending.digest;
    input.check_digest(&qualified_name, digest)?;
    let change = GovernanceDiff::load(connection, &object, pending).await?;
    input.check_showable(&qualified_name, &change.unknown_content)?;
    if input.prompt {
        write(&change.describe(&qualified_name, path, pending))?;
        details::print_for_object(connection, &object.cluster_ref(), &pending.request_id, input.comments()).await?;
        let hint = format!("the nodes show it to admins, as publish request {}", pending.request_id);
        input.confirm(&qualified_name, digest, change.is_truncated.then_some(hint))?;
    }
    let user = KubernetesUser::current(connection).await?;
    let digest_path = "/status/governance/digest";
    let written = write_review::<K>(connection, name, digest_path, digest, reviews, &user.name, input).await?;
    let advice = format!("review {qualified_name}");
    let inspect = |current: &K| review_outcome(current, &user, input.decision, digest);
    let outcome = Box::pin(watch_from(connection, written, &advice, Some(input.timeout), inspect)).await?;
    connection.print(&outcome.object, || outcome.message.clone() + "\n")
}

/// Returns whether the nodes have accepted the user's latest approval, even if they count it under an alias of the
/// user.
fn is_approval_accepted(pending: &PendingGovernance, reviews: &[Review], user: &KubernetesUser) -> bool {
    let own = reviews.iter().find(|review| review.reviewer == user.name);
    let stamp = own.and_then(|review| review.stamp.as_ref());
    stamp.is_some_and(|stamp| pending.accepted_reviews.get(&user.name) == Some(&stamp.time))
}

/// Derives the outcome of the user's review of `digest` from the object's status.
fn review_outcome<K: Governed>(object: &K, user: &KubernetesUser, decision: Decision, digest: &str) -> WaitStep {
    let qualified_name = object.qualified_name();
    let state = object.governance_state();

    if let Some(pending) = state.pending.filter(|pending| pending.digest == digest) {
        if let Some(rejection) = review_rejection(state.rejected_reviews, state.reviews, &user.name) {
            return ControlFlow::Break(Err(rejection));
        }
        if decision == Decision::Approve && is_approval_accepted(pending, state.reviews, user) {
            if let Some(reason) = state.hold_reason() {
                return ControlFlow::Break(Ok(format!("{qualified_name}: {reason}")));
            }
            let message = format!(
                "{qualified_name}: you approved, and another admin must too{}; until then the old settings apply",
                unmet_clause(pending)
            );
            return ControlFlow::Break(Ok(message));
        }
        return ControlFlow::Continue(format!(
            "{qualified_name} is waiting for the cluster to record the review"
        ));
    }

    if state.pending.is_some() {
        return ControlFlow::Break(Err(FailureKind::Rejected.with_message(format!(
            "{qualified_name}: a different change is now pending.\nRead it: {KUBECTL_CONFMAN} review {qualified_name}"
        ))));
    }

    // Nothing is pending any more, so the outcome depends on whether the spec was applied.
    let stalled = conditions::find_true(state.conditions, "Stalled");
    match (decision, object.is_applied()) {
        (Decision::Approve, true) => ControlFlow::Break(Ok(format!("{qualified_name}: its spec is applied"))),
        (Decision::Approve, false) => match stalled {
            Some(stalled) => ControlFlow::Break(Err(
                FailureKind::Rejected.with_message(format!("{qualified_name}: {}", stalled.message))
            )),
            None => ControlFlow::Continue(format!("{qualified_name} is reviewed, but not applied yet")),
        },
        (_, true) => ControlFlow::Break(Err(FailureKind::Rejected.with_message(format!(
            "{qualified_name}: its spec is already applied: others approved it, or it was edited"
        )))),
        (_, false) => ControlFlow::Break(Ok(format!(
            "{qualified_name}: rejected; the current settings still apply"
        ))),
    }
}

#[cfg(test)]
mod tests {
    use confman_crds::ConfigNamespace;
    use serde_json::json;

    use super::*;

    #[test]
    fn approval_is_confirmed_by_accepted_timestamp_despite_alias() {
        let is_confirmed = |reviewer: &str, accepted_at: &str| {
            let stamp = json!({"username": reviewer, "clusterId": "c", "objectUid": "u", "requester": "user:ada",
                "time": "2026-01-02T00:00:00Z", "keyId": "k", "signature": ""});
            let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfigNamespace", "metadata": {"name": "payments"},
                "spec": {"clusterRef": {"name": "demo"}, "path": "/payments"},
                "status": {
                    "governance": {"requestId": "r", "digest": "d", "requestedBy": "user:ada", "loosens": "",
                        "approvedBy": ["user:bob"], "acceptedReviews": {reviewer: accepted_at}},
                    "reviews": [{"reviewer": reviewer, "decision": "Approve", "reviewedDigest": "d", "stamp": stamp}]}});
            let object: ConfigNamespace = serde_json::from_value(object).expect("a namespace");
            let user = KubernetesUser {
                name: reviewer.to_owned(),
                groups: Vec::new(),
            };
            matches!(
                review_outcome(&object, &user, Decision::Approve, "d"),
                ControlFlow::Break(Ok(_))
            )
        };
        assert!(is_confirmed("bob@example.com", "2026-01-02T00:00:00Z"));
        assert!(
            !is_confirmed("bob", "2026-01-01T00:00:00Z"),
            "that was an earlier review"
        );
    }
}
