//! Reports on a change that was undone or has expired.

use confman_crds::{ConfigNamespaceStatus, Delivery, DeliveryState};

use super::report::{DeliveryReport, PublishedChange, ValueOrigin, change_report, return_report};
use crate::rollout_phase::is_only_watched;
use crate::runtime::conditions::DeliveryReason;

pub(crate) const EXPIRED_IN_QUEUE_MESSAGE: &str = "it expired while it was still queued, so the rollout never \
    delivered it. Submit it again, as urgent or with a longer expiresAfter";

/// Reports the undo at the log index `revision`. It is `Undone` only once the rollouts in `status` give pods the earlier
/// values.
pub(super) fn undo_report(message: String, revision: i64, status: Option<&ConfigNamespaceStatus>) -> DeliveryReport {
    // A watch withholds nothing, so the undo has no rollout to wait for.
    let status = status.filter(|status| !is_only_watched(status));
    let origin = ValueOrigin::Own;
    let report = status.and_then(|status| change_report(status, PublishedChange { revision, origin }));
    let is_pending = |it: &DeliveryReport| {
        it.reason.needs_attention() || (it.reason.is_in_progress() && it.reason != DeliveryReason::Baking)
    };
    match report.filter(is_pending).or_else(|| status.and_then(return_report)) {
        Some(report) => DeliveryReport {
            message: format!(
                "{message}. Not all pods have the earlier values yet: {}",
                report.message
            ),
            ..report
        },
        None => DeliveryReport::new(DeliveryReason::Undone, message),
    }
}

/// Whether an expired change was still waiting for its rollout. The ledger forgets such a change, so only `stored`, the
/// request's last report before the expiry, can tell. If the namespace `has_descendants` with rollouts, a report without
/// workloads may be about their queues.
pub(super) fn was_still_queued(
    stored: &DeliveryReport,
    status: Option<&ConfigNamespaceStatus>,
    has_descendants: bool,
) -> bool {
    if status.is_none_or(is_only_watched) {
        return false;
    }
    if stored.workloads.is_empty() {
        return stored.reason == DeliveryReason::Queued && !has_descendants;
    }
    let is_waiting = |workload: &Delivery| workload.state == DeliveryState::Waiting && workload.updated == 0;
    matches!(stored.reason, DeliveryReason::Queued | DeliveryReason::RolloutBlocked)
        && stored.workloads.iter().all(is_waiting)
}
