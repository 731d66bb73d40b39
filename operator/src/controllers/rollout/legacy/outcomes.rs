//! Brings the outcomes of projections' rollouts and of watches into the audit log.
//!
//! An outcome is queued in the same status write as the progress that shows it, and leaves the queue once the nodes have
//! answered. They ignore one that they already have, so the operator may stop at any point.

use std::time::Duration;

use confman_api::client::ClientError;
use confman_api::cluster_version::STAGED_READS_VERSION;
use confman_api::ids::{RequestId, Timestamp};
use confman_api::projection::Publication;
use confman_api::rollout::{MoveRollout, RolloutOutcome, RolloutResult, RolloutStep};
use confman_crds::{ConfigNamespaceStatus, PendingOutcome, RolloutStatus, WatchProgress};
use confman_translate::text::truncate;
use tokio::time::{Instant, timeout_at};

use crate::controllers::delivery::{PublishedChange, ValueOrigin, change_report};
use crate::controllers::rollout::observe::RolloutOwner;
use crate::controllers::rollout::status::RolloutProgress;
use crate::error::Error;
use crate::names::cluster_version;
use crate::rollout_phase::saturating_i64;
use crate::runtime::conditions::DeliveryReason;

/// This limit and the next bound the size of a queue in the status.
const MAX_PENDING: usize = 256;
const MAX_MESSAGE_BYTES: usize = 768;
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

/// Queues in `next` the outcomes that `publications` have reached since `old`.
pub(super) fn queue_for_rollout<'a>(
    old: &RolloutStatus,
    next: &mut RolloutStatus,
    publications: impl Iterator<Item = &'a Publication>,
    now: jiff::Timestamp,
) {
    let statuses = [old, &*next].map(|it| ConfigNamespaceStatus {
        rollouts: vec![it.clone()],
        ..ConfigNamespaceStatus::default()
    });
    queue(&statuses, publications, now, &mut next.pending_outcomes);
}

/// Like [`queue_for_rollout`], for a watch.
pub(super) fn queue_for_watch(
    old: &WatchProgress,
    next: &mut WatchProgress,
    publications: &[Publication],
    now: jiff::Timestamp,
) {
    let statuses = [old, &*next].map(|it| ConfigNamespaceStatus {
        watch_progress: Some(it.clone()),
        ..ConfigNamespaceStatus::default()
    });
    queue(&statuses, publications.iter(), now, &mut next.pending_outcomes);
}

fn queue<'a>(
    [old, next]: &[ConfigNamespaceStatus; 2],
    publications: impl Iterator<Item = &'a Publication>,
    now: jiff::Timestamp,
    pending: &mut Vec<PendingOutcome>,
) {
    // An undo has its own event, and ends the rollout of its change.
    for publication in publications.filter(|it| !it.is_undo && !it.is_undone) {
        let change = PublishedChange {
            revision: saturating_i64(publication.index),
            origin: ValueOrigin::Own,
        };
        let Some(report) = change_report(next, change).filter(|it| to_result(it.reason).is_some()) else {
            continue;
        };
        let is_known = change_report(old, change).is_some_and(|before| {
            before.reason == report.reason || before.reason.is_final() || before.reason == DeliveryReason::CrashLooping
        });
        if !is_known {
            pending.push(PendingOutcome {
                revision: change.revision,
                request_id: publication.request_id.as_ref().map(ToString::to_string),
                reason: <&str>::from(report.reason).to_owned(),
                message: truncate(&report.message, MAX_MESSAGE_BYTES),
                ended_at: now.to_string(),
            });
        }
    }
    pending.drain(..pending.len().saturating_sub(MAX_PENDING));
}

/// Sends the queued outcomes to the nodes, and returns whether any remain.
pub(super) async fn send_all(owner: &RolloutOwner<'_>, progress: &mut RolloutProgress) -> Result<bool, Error> {
    let (deadline, mut has_more) = (Instant::now() + SEND_TIMEOUT, false);
    for mut status in progress.rollouts.clone() {
        let target = format!("projection {}", status.config_map_name);
        has_more |= send(owner, &target, &mut status.pending_outcomes, deadline).await;
        progress.store_rollout(&status, owner).await?;
    }
    if let Some(mut watch) = progress.watch_progress.clone() {
        has_more |= send(owner, "watch", &mut watch.pending_outcomes, deadline).await;
        progress.store(Some(&watch), &[], owner).await?;
    }
    Ok(has_more)
}

/// Removes from `pending` what the nodes have recorded or will never record, and returns whether any remain.
async fn send(owner: &RolloutOwner<'_>, target: &str, pending: &mut Vec<PendingOutcome>, deadline: Instant) -> bool {
    if cluster_version(owner.cluster) < STAGED_READS_VERSION {
        pending.clear();
    }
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
