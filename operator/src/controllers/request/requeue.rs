//! Computes when to requeue a request whose state can change without an event in the change stream, such as by a
//! schedule, an undo window or a check of its pull requests.

use std::time::Duration;

use confman_api::approval_status::PullRequestState;
use confman_api::ids::Timestamp;
use confman_api::internal::{PublishRequestView, RequestState};

use crate::runtime::backoff::delay_until;

/// Requeue interval for a request that is stalled or awaiting review.
pub(crate) const RESYNC_INTERVAL: Duration = Duration::from_mins(5);
/// Requeue interval for a request that has an unsettled change in its way.
pub(super) const OBSTACLE_INTERVAL: Duration = Duration::from_secs(30);
/// Poll interval for a request that is delayed by a freeze with no known end, such as a descendant's. No event or log
/// entry marks the end of such a freeze.
const FROZEN_REQUEUE_INTERVAL: Duration = Duration::from_mins(1);
/// Poll interval for a request without verified pull requests. The change stream omits checks that verify none.
const UNVERIFIED_REQUEUE_INTERVAL: Duration = Duration::from_secs(30);
/// Poll interval for an available standby change and an overdue expiry, whose failures the leader finds on a timer.
const TEMPORARY_REQUEUE_INTERVAL: Duration = Duration::from_mins(1);
/// Poll interval for a request whose keys have unsettled changes. If one of those fails, reviewers must be warned soon.
const UNSETTLED_REQUEUE_INTERVAL: Duration = Duration::from_secs(10);

/// Returns the delay until the request should be reconciled again, or `None` once it can no longer change.
pub(super) fn next_delay(view: &PublishRequestView, now: jiff::Timestamp) -> Option<Duration> {
    let delay_before = |end: Timestamp| Some(delay_until(end, now)?.min(RESYNC_INTERVAL));
    let expiry = view.temporary.as_ref().and_then(|temporary| temporary.expires_at);
    if let Some(end) = expiry.filter(|_| view.undone.is_none()) {
        return delay_before(end).or(Some(TEMPORARY_REQUEUE_INTERVAL));
    }
    if view.standby.is_some() && view.state == RequestState::Approved {
        return Some(TEMPORARY_REQUEUE_INTERVAL);
    }
    if view.state.is_final() {
        // Keep polling during the undo window, in case the change stream misses an undo made over HTTP.
        return view.undo_until.filter(|_| view.undone.is_none()).and_then(delay_before);
    }
    // If a schedule or freeze holds the request, requeue when that ends. The request may then wait for something else:
    // a freeze, or a reviewer.
    let publish_hold = view.review.as_ref().and_then(|review| review.waiting.as_ref());
    let delay =
        publish_hold.and_then(|publish_hold| publish_hold.until.map_or(Some(FROZEN_REQUEUE_INTERVAL), delay_before));
    let mut delay = delay.unwrap_or(RESYNC_INTERVAL);
    let has_unsettled = view.review.as_ref().is_some_and(|review| !review.unsettled.is_empty());
    if has_unsettled && view.state == RequestState::PendingReview {
        delay = delay.min(UNSETTLED_REQUEUE_INTERVAL);
    }
    Some(pull_request_delay(view, now).map_or(delay, |poll| poll.min(delay)))
}

fn pull_request_delay(view: &PublishRequestView, now: jiff::Timestamp) -> Option<Duration> {
    let is_pending = view.state == RequestState::PendingReview;
    match view.pull_requests.as_ref().filter(|_| is_pending)?.state {
        PullRequestState::Verified => None,
        PullRequestState::NotCovered | PullRequestState::ForgeUnavailable | PullRequestState::Unknown => {
            Some(UNVERIFIED_REQUEUE_INTERVAL)
        }
        // The first result usually takes a moment. Waiting for as long as the request has existed backs off if not.
        PullRequestState::Checking => {
            let submitted = view.steps.first().map_or(0, |step| step.at.as_millis());
            let age = u64::try_from(now.as_millisecond().saturating_sub(submitted)).unwrap_or(0);
            Some(Duration::from_millis(age).clamp(Duration::from_secs(1), UNVERIFIED_REQUEUE_INTERVAL))
        }
    }
}
