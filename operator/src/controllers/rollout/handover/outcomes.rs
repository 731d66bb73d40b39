//! Sends the `pendingOutcomes` of a status to the audit log.
//!
//! An outcome leaves the status once the nodes have answered. They ignore one that they already have, so the operator
//! may stop at any point.

use std::time::Duration;

use confman_api::client::ClientError;
use confman_api::ids::{RequestId, Timestamp};
use confman_api::rollout::{MoveRollout, RolloutOutcome, RolloutResult, RolloutStep};
use confman_crds::PendingOutcome;
use tokio::time::{Instant, timeout_at};

use crate::controllers::rollout::observe::RolloutOwner;
use crate::controllers::rollout::status::RolloutProgress;
use crate::error::Error;
use crate::runtime::conditions::DeliveryReason;

/// The longest that sending delays the next reconcile.
const SEND_TIMEOUT: Duration = Duration::from_secs(2);

fn to_result(reason: DeliveryReason) -> Option<RolloutResult> {
    use DeliveryReason as Reason;
    match reason {
        Reason::Delivered | Reason::PartlyProjected => Some(RolloutResult::Succeeded),
        Reason::Untested => Some(RolloutResult::Untested),
        Reason::RolloutFailed => Some(RolloutResult::Failed),
        Reason::Replaced => Some(RolloutResult::Replaced),
        Reason::NotProjected => Some(RolloutResult::Skipped),
        Reason::Queued
        | Reason::RollingOut
        | Reason::Soaking
        | Reason::Baking
        | Reason::RolloutBlocked
        | Reason::CrashLooping
        | Reason::Undone => None,
    }
}

/// Sends the queued outcomes to the nodes, and returns whether any remain.
pub(super) async fn send_all(owner: &RolloutOwner<'_>, progress: &mut RolloutProgress) -> Result<bool, Error> {
    let (deadline, mut has_more) = (Instant::now() + SEND_TIMEOUT, false);
    let mut next = progress.clone();
    for status in &mut next.rollouts {
        let target = format!("projection {}", status.config_map_name);
        has_more |= send(owner, &target, &mut status.pending_outcomes, deadline).await;
    }
    if let Some(watch) = &mut next.watch_progress {
        has_more |= send(owner, "watch", &mut watch.pending_outcomes, deadline).await;
    }
    progress.replace(next, owner).await?;
    Ok(has_more)
}

/// Removes from `pending` what the nodes have recorded or will never record, and returns whether any remain.
async fn send(owner: &RolloutOwner<'_>, target: &str, pending: &mut Vec<PendingOutcome>, deadline: Instant) -> bool {
    while let Some(first) = pending.first() {
        if let Some(outcome) = to_outcome(first, target) {
            let command = MoveRollout {
                namespace: owner.path.clone(),
                revision: 0,
                step: RolloutStep::Record(outcome),
                batch: None,
            };
            let Ok(response) = timeout_at(deadline, owner.node_client.move_rollout(&command)).await else {
                return true;
            };
            if let Err(error) = &response {
                tracing::warn!(namespace = %owner.path, %error, "cannot record the outcome of a rollout");
            }
            if response.as_ref().is_err_and(ClientError::is_transient) {
                return true;
            }
        }
        pending.remove(0);
    }
    false
}

fn to_outcome(pending: &PendingOutcome, target: &str) -> Option<RolloutOutcome> {
    Some(RolloutOutcome {
        index: pending.revision.unsigned_abs(),
        request_id: pending.request_id.as_deref().and_then(|id| RequestId::parse(id).ok()),
        target: target.to_owned(),
        result: to_result(pending.reason.parse().ok()?)?,
        detail: pending.message.clone(),
        ended_at: Timestamp::parse(&pending.ended_at).ok()?,
    })
}
