//! Per-object exponential backoff: 1 s, doubling up to 5 min, with jitter, and reset on success. The limit is lower
//! during an API server outage, so that objects recover soon after it ends.

use std::time::{Duration, Instant};

use backon::{BackoffBuilder as _, ExponentialBuilder};
use confman_api::ids::Timestamp;

use crate::error::Error;
use crate::uid_map::{Forget as _, UidMap};

const INITIAL_DELAY: Duration = Duration::from_secs(1);
const MAX_DELAY: Duration = Duration::from_mins(5);
/// Backoff limit while an object waits for a user's fix. Short, because that user is watching for the fix to take
/// effect.
const MAX_USER_ACTION_DELAY: Duration = Duration::from_secs(15);
const MAX_OUTAGE_DELAY: Duration = Duration::from_secs(15);
/// Number of consecutive failures that are tolerated before they are reported. The retries span a few seconds.
pub(crate) const MAX_UNREPORTED_FAILURES: u32 = 3;

/// The backoff state of each object, by UID. Clones share state.
#[derive(Clone, Default)]
pub(crate) struct Backoffs {
    pub(crate) by_uid: UidMap<BackoffState>,
}

#[derive(Clone, Copy, Default)]
pub(crate) struct BackoffState {
    /// Consecutive reconciles that failed or had to wait.
    pub(crate) count: u32,
    /// Whether the last reconcile failed with an error, rather than waiting for another object.
    was_error: bool,
    pub(crate) retry_at: Option<Instant>,
}

impl Backoffs {
    /// Records that the object is waiting for another one or was rejected, and returns the requeue delay.
    pub(crate) fn next_delay(&self, uid: &str) -> Duration {
        self.advance(MAX_DELAY, uid, false)
    }

    /// Like `next_delay`, with a lower limit, for an object that waits for a user's fix.
    pub(crate) fn next_user_action_delay(&self, uid: &str) -> Duration {
        self.advance(MAX_USER_ACTION_DELAY, uid, false)
    }

    /// Records that a reconcile failed with `error`, and returns the requeue delay.
    pub(crate) fn next_error_delay(&self, error: &Error, uid: &str) -> Duration {
        let max_delay = if error.is_outage() { MAX_OUTAGE_DELAY } else { MAX_DELAY };
        self.advance(max_delay, uid, true)
    }

    fn advance(&self, max_delay: Duration, uid: &str, was_error: bool) -> Duration {
        self.by_uid.update(uid, |state| {
            let delay = backoff_delay(state.count, max_delay);
            *state = BackoffState {
                count: state.count.saturating_add(1),
                was_error,
                retry_at: Instant::now().checked_add(delay),
            };
            delay
        })
    }

    /// Returns how many consecutive reconciles of the object failed or had to wait.
    pub(crate) fn retry_count(&self, uid: &str) -> u32 {
        self.by_uid.get_with(uid, |failures| failures.count).unwrap_or(0)
    }

    /// Whether the last reconcile failed with an error, and the retry count is above `MAX_UNREPORTED_FAILURES`.
    pub(crate) fn is_failing(&self, uid: &str) -> bool {
        let is_failing = |failures: &BackoffState| failures.was_error && failures.count > MAX_UNREPORTED_FAILURES;
        self.by_uid.get_with(uid, is_failing).unwrap_or(false)
    }

    pub(crate) fn reset(&self, uid: &str) {
        self.by_uid.forget(uid);
    }
}

/// Returns the delay after `failures` earlier failures, up to `max_delay`. Jitter shortens it by up to a half.
fn backoff_delay(failures: u32, max_delay: Duration) -> Duration {
    // The library's jitter adds up to as much again, even beyond its maximum.
    let mut delays = ExponentialBuilder::new()
        .with_min_delay(INITIAL_DELAY / 2)
        .with_max_delay(max_delay / 2)
        .with_jitter()
        .without_max_times()
        .build();
    delays.nth(failures.min(16) as usize).unwrap_or(max_delay)
}

/// Returns the delay until one second after `time`, which allows for the nodes' clocks to lag. `None` if that moment
/// has passed.
pub(crate) fn delay_until(time: Timestamp, now: jiff::Timestamp) -> Option<Duration> {
    const SKEW_MILLIS: i64 = 1000;
    let millis = u64::try_from(time.as_millis() + SKEW_MILLIS - now.as_millisecond());
    millis.ok().map(Duration::from_millis)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delays_double_up_to_five_minutes() {
        for (failures, seconds) in [(0, 1), (1, 2), (2, 4), (8, 256), (9, 300), (1000, 300)] {
            let (delay, longest) = (backoff_delay(failures, MAX_DELAY), Duration::from_secs(seconds));
            assert!((longest / 2..=longest).contains(&delay), "{failures}: {delay:?}");
        }
    }

    #[test]
    fn user_action_delay_stays_short() {
        let backoffs = Backoffs::default();
        let longest = (0..20).map(|_| backoffs.next_user_action_delay("a")).max();
        assert!(longest <= Some(MAX_USER_ACTION_DELAY), "{longest:?}");
    }

    #[test]
    fn outage_errors_use_short_delay_limit() {
        let failed = |code| {
            let status = kube::core::Status::failure("no", "Test").with_code(code).boxed();
            Error::kubernetes("read it")(kube::Error::Api(status))
        };
        let backoffs = Backoffs::default();
        for _ in 0..20 {
            assert!(backoffs.next_error_delay(&failed(503), "a") <= MAX_OUTAGE_DELAY);
        }
        assert!(backoffs.next_error_delay(&failed(403), "a") > MAX_OUTAGE_DELAY);
    }

    #[test]
    fn waiting_object_is_not_reported_as_failing() {
        let backoffs = Backoffs::default();
        for _ in 0..=MAX_UNREPORTED_FAILURES {
            backoffs.next_delay("waits");
            backoffs.next_error_delay(&Error::Randomness, "fails");
        }
        assert_eq!(["waits", "fails"].map(|uid| backoffs.is_failing(uid)), [false, true]);
    }

    #[test]
    fn success_resets_backoff() {
        let backoffs = Backoffs::default();
        assert!(backoffs.next_delay("a") <= Duration::from_secs(1));
        assert!(backoffs.next_delay("a") >= Duration::from_secs(1));
        assert!(backoffs.next_delay("b") <= Duration::from_secs(1));
        backoffs.reset("a");
        assert_eq!(["a", "b"].map(|uid| backoffs.retry_count(uid)), [0, 1]);
        assert!(backoffs.next_delay("a") <= Duration::from_secs(1));
    }
}
