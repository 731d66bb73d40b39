//! How long an object that fails waits: 1 s, doubled with each failure up to 5 min, with jitter; forgotten on success. An outage
//! of the API server says nothing about the object, which is then tried again soon after it is over.

use std::time::{Duration, Instant};

use confman_api::ids::Timestamp;

use crate::error::Error;
use crate::uid_map::{Forget as _, UidMap};

const FIRST: Duration = Duration::from_secs(1);
const LONGEST: Duration = Duration::from_mins(5);
/// Somebody who has done what a condition asks for looks whether it helped.
const LONGEST_FOR_PEOPLE: Duration = Duration::from_secs(15);
const LONGEST_IN_OUTAGE: Duration = Duration::from_secs(15);
/// Failures in a row that nobody needs to hear of: they take some seconds.
pub const QUIET_FAILURES: u32 = 3;

/// Failures in a row of each object, by UID. Cheap to clone.
#[derive(Clone, Default)]
pub struct Backoffs {
    pub(crate) failures: UidMap<Failures>,
}

/// Of one object.
#[derive(Clone, Copy, Default)]
pub(crate) struct Failures {
    /// In a row.
    pub(crate) count: u32,
    /// The last one was an error, and no waiting for another object.
    by_error: bool,
    /// When it is tried again.
    pub(crate) again: Option<Instant>,
}

impl Backoffs {
    /// The object failed, or waits for another: how long it should wait.
    pub fn failed(&self, uid: &str) -> Duration {
        self.again_within(LONGEST, uid, false)
    }

    /// The object waits for something that people do elsewhere: how long until the next look.
    pub fn waits_for_people(&self, uid: &str) -> Duration {
        self.again_within(LONGEST_FOR_PEOPLE, uid, false)
    }

    /// The object could not be looked after because of `error`: how long it should wait.
    pub fn failed_by(&self, error: &Error, uid: &str) -> Duration {
        let longest = if error.is_outage() { LONGEST_IN_OUTAGE } else { LONGEST };
        self.again_within(longest, uid, true)
    }

    fn again_within(&self, longest: Duration, uid: &str, by_error: bool) -> Duration {
        self.failures.change(uid, |of_object| {
            let delay = delay(of_object.count, longest, jitter());
            *of_object = Failures {
                count: of_object.count.saturating_add(1),
                by_error,
                again: Instant::now().checked_add(delay),
            };
            delay
        })
    }

    /// How often the object has failed in a row.
    pub fn count(&self, uid: &str) -> u32 {
        self.failures.of(uid, |failures| failures.count).unwrap_or(0)
    }

    /// Whether the object could not be looked after, more often in a row than happens by itself.
    pub fn is_failing(&self, uid: &str) -> bool {
        let is_failing = |failures: &Failures| failures.by_error && failures.count > QUIET_FAILURES;
        self.failures.of(uid, is_failing).unwrap_or(false)
    }

    /// The object succeeded.
    pub fn succeeded(&self, uid: &str) {
        self.failures.forget(uid);
    }
}

/// The delay after `failures` earlier ones, `longest` at most; `jitter` of 0 to 255 shortens it by up to a fifth.
fn delay(failures: u32, longest: Duration, jitter: u8) -> Duration {
    let doubled = FIRST.saturating_mul(1 << failures.min(16));
    let full = doubled.min(longest);
    full.saturating_sub(full / 5 * u32::from(jitter) / 255)
}

fn jitter() -> u8 {
    let mut byte = [0];
    // Without randomness everybody waits for the full time.
    let _ = getrandom::fill(&mut byte);
    byte[0]
}

/// The delay until just after `time` by the nodes' clocks, which may be a little behind; none once that has passed.
pub(crate) fn until(time: Timestamp, now: jiff::Timestamp) -> Option<Duration> {
    const SKEW_MILLIS: i64 = 1000;
    let millis = u64::try_from(time.as_millis() + SKEW_MILLIS - now.as_millisecond());
    millis.ok().map(Duration::from_millis)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delays_double_up_to_five_minutes() {
        let seconds: Vec<_> = [0, 1, 2, 7, 8, 9, 1000]
            .map(|failures| delay(failures, LONGEST, 0).as_secs())
            .into();
        assert_eq!(seconds, [1, 2, 4, 128, 256, 300, 300]);
        assert_eq!(delay(0, LONGEST, 255), Duration::from_millis(800));
        assert_eq!(delay(1000, LONGEST, 255), Duration::from_mins(4));
    }

    #[test]
    fn whoever_did_what_was_asked_for_soon_sees_whether_it_helped() {
        let backoffs = Backoffs::default();
        let longest = (0..20).map(|_| backoffs.waits_for_people("a")).max();
        assert!(longest <= Some(LONGEST_FOR_PEOPLE), "{longest:?}");
    }

    #[test]
    fn after_an_outage_of_the_api_server_nobody_waits_for_long() {
        let failed = |code| {
            let answer = kube::core::Status::failure("no", "Test").with_code(code).boxed();
            Error::kubernetes("read it")(kube::Error::Api(answer))
        };
        let backoffs = Backoffs::default();
        for _ in 0..20 {
            assert!(backoffs.failed_by(&failed(503), "a") <= LONGEST_IN_OUTAGE);
        }
        assert!(backoffs.failed_by(&failed(403), "a") > LONGEST_IN_OUTAGE);
    }

    #[test]
    fn who_waits_for_another_object_does_not_fail() {
        let backoffs = Backoffs::default();
        for _ in 0..=QUIET_FAILURES {
            backoffs.failed("waits");
            backoffs.failed_by(&Error::Randomness, "fails");
        }
        assert_eq!(["waits", "fails"].map(|uid| backoffs.is_failing(uid)), [false, true]);
    }

    #[test]
    fn success_forgets_failures() {
        let backoffs = Backoffs::default();
        assert!(backoffs.failed("a") <= Duration::from_secs(1));
        assert!(backoffs.failed("a") > Duration::from_secs(1));
        assert!(backoffs.failed("b") <= Duration::from_secs(1));
        backoffs.succeeded("a");
        assert_eq!(["a", "b"].map(|uid| backoffs.count(uid)), [0, 1]);
        assert!(backoffs.failed("a") <= Duration::from_secs(1));
    }
}
