//! When a request is reconciled again although neither its object nor the Raft log has changed.

use std::time::Duration;

use confman_api::ids::Timestamp;
use confman_api::internal::PublishRequestView;

use crate::runtime::backoff::delay_until;

/// What needs somebody's hand, or waits for people, is looked at again after this.
pub(crate) const RESYNC_INTERVAL: Duration = Duration::from_mins(5);
/// The operator is not told when a descendant's freeze ends, and nothing in the Raft log marks it.
const FROZEN_REQUEUE_INTERVAL: Duration = Duration::from_mins(1);

/// The delay for a request that the cluster has as `view`; none once nothing more can happen to it.
pub(super) fn delay(view: &PublishRequestView, now: jiff::Timestamp) -> Option<Duration> {
    let before = |end: Timestamp| Some(delay_until(end, now)?.min(RESYNC_INTERVAL));
    if view.state.is_final() {
        // In case the watch of the cluster misses an undo over HTTP.
        return view.undo_until.filter(|_| view.undone.is_none()).and_then(before);
    }
    // Then it may wait for something else: a freeze, or a publisher.
    let held = view.review.as_ref().and_then(|review| review.waiting.as_ref());
    let delay = held.and_then(|held| held.until.map_or(Some(FROZEN_REQUEUE_INTERVAL), before));
    Some(delay.unwrap_or(RESYNC_INTERVAL))
}
