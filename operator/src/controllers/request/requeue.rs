//! Computes when to requeue a request whose state can change with time alone, such as by a schedule or an undo window.

use std::time::Duration;

use confman_api::ids::Timestamp;
use confman_api::internal::PublishRequestView;

use crate::runtime::backoff::delay_until;

/// Requeue interval for a request that is stalled or awaiting review.
pub(crate) const RESYNC_INTERVAL: Duration = Duration::from_mins(5);
/// Poll interval for a request that is held by a freeze with no known end, such as a descendant's. No event or log
/// entry marks the end of such a freeze.
const FROZEN_REQUEUE_INTERVAL: Duration = Duration::from_mins(1);

/// Returns the delay until the request should be reconciled again, or `None` once it can no longer change.
pub(super) fn next_delay(view: &PublishRequestView, now: jiff::Timestamp) -> Option<Duration> {
    let delay_before = |end: Timestamp| Some(delay_until(end, now)?.min(RESYNC_INTERVAL));
    if view.state.is_final() {
        // Keep polling during the undo window, in case the change stream misses an undo made over HTTP.
        return view.undo_until.filter(|_| view.undone.is_none()).and_then(delay_before);
    }
    // If a schedule or freeze holds the request, requeue when that ends. The request may then wait for something else:
    // a freeze, or a publisher.
    let publish_hold = view.review.as_ref().and_then(|review| review.waiting.as_ref());
    let delay =
        publish_hold.and_then(|publish_hold| publish_hold.until.map_or(Some(FROZEN_REQUEUE_INTERVAL), delay_before));
    Some(delay.unwrap_or(RESYNC_INTERVAL))
}
