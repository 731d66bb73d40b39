//! Throttles failed logins per client address, using a bounded number of token buckets.
//!
//! A throttled address gets 429 for invalid credentials, and its signature checks wait for the [budget](super::budget).
//! It can still log in with a valid credential. A subject gets its own bucket only at an address from which it has
//! logged in recently, because anyone can claim to be that subject.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use confman_core::digest::Digest;
use parking_lot::Mutex;
use quick_cache::sync::Cache;

/// Time in which a bucket regains one token.
const REFILL_INTERVAL: Duration = Duration::from_secs(3);
/// Maximum number of buckets, and also of recorded successes. Further addresses share the overflow bucket.
const MAX_ENTRIES: usize = 16_384;
/// Capacity of the bucket shared by all addresses beyond `MAX_ENTRIES`.
const OVERFLOW_CAPACITY: u32 = 1_000;
/// How long a successful login exempts its credential from throttling.
const SUCCESS_TTL: Duration = Duration::from_mins(30);

/// Too many logins from an address have failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("too many failed logins; try again in {} s", .retry_after.as_secs())]
pub(crate) struct Throttled {
    /// Time until the bucket regains a token.
    pub retry_after: Duration,
}

/// The hashed keys under which a login attempt is counted.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LoginAttempt {
    address: Digest,
    address_and_subject: Digest,
    credential: Digest,
}

impl LoginAttempt {
    /// Creates the keys for one attempt. `claimed` is the identity that the credential claims before it is verified,
    /// such as a token's subject.
    pub(crate) fn new(address: IpAddr, claimed: &str, credential: &[u8]) -> Self {
        let address = address.to_canonical();
        // Group IPv6 addresses by /64 prefix, because one subscriber typically has the whole prefix.
        let network = match address {
            IpAddr::V4(address) => u128::from(address.to_bits()),
            IpAddr::V6(address) => address.to_bits() & !u128::from(u64::MAX),
        };
        let network = format!("{} {network}", address.is_ipv4());
        Self {
            address: Digest::of(format!("address {network}").as_bytes()),
            address_and_subject: Digest::of(format!("pair {network} {claimed}").as_bytes()),
            credential: Digest::of(credential),
        }
    }
}

pub(crate) struct Throttle {
    state: Mutex<ThrottleState>,
    /// `false` while no failure is recorded, which lets `check` skip the lock.
    has_failures: AtomicBool,
    /// When each credential last failed.
    failures: Cache<Digest, Instant>,
}

struct ThrottleState {
    /// The burst of failures that each bucket allows.
    capacity: u32,
    buckets: BTreeMap<Digest, Bucket>,
    overflow: Option<Bucket>,
    successes: BTreeMap<Digest, Instant>,
    last_sweep: Option<Instant>,
}

/// A token bucket: the failures still allowed as of `refilled_at`.
#[derive(Clone, Copy)]
struct Bucket {
    tokens: u32,
    refilled_at: Instant,
}

impl Throttle {
    /// Creates a throttle that allows each address a burst of `failures` failed logins.
    pub(crate) fn new(failures: u32) -> Self {
        Self {
            state: Mutex::new(ThrottleState {
                capacity: failures.max(1),
                buckets: BTreeMap::new(),
                overflow: None,
                successes: BTreeMap::new(),
                last_sweep: None,
            }),
            has_failures: AtomicBool::new(false),
            failures: Cache::new(MAX_ENTRIES),
        }
    }

    /// Fails if the attempt's bucket is empty. A credential that succeeded recently always passes.
    pub(crate) fn check(&self, attempt: &LoginAttempt, now: Instant) -> Result<(), Throttled> {
        if !self.has_failures.load(Ordering::Acquire) {
            return Ok(());
        }
        let mut state = self.state.lock();
        state.sweep(now);
        if state.buckets.is_empty() && state.overflow.is_none() {
            self.has_failures.store(false, Ordering::Release);
            return Ok(());
        }
        if state.succeeded_recently(&attempt.credential, now) {
            return Ok(());
        }
        let retry_after = state.retry_after(state.bucket_id(attempt, now), now);
        if retry_after.is_zero() {
            Ok(())
        } else {
            Err(Throttled { retry_after })
        }
    }

    /// Returns `true` if this credential failed within the last `REFILL_INTERVAL`. The authenticator then skips the
    /// signature check, so that a client's retry loop stays cheap.
    pub(crate) fn failed_recently(&self, attempt: &LoginAttempt, now: Instant) -> bool {
        let failed = self.failures.get(&attempt.credential);
        failed.is_some_and(|time| now.saturating_duration_since(time) < REFILL_INTERVAL)
    }

    pub(crate) fn record_failure(&self, attempt: &LoginAttempt, now: Instant) {
        self.failures.insert(attempt.credential, now);
        let mut state = self.state.lock();
        state.successes.remove(&attempt.credential);
        let id = state.bucket_id(attempt, now);
        state.take_token(id, now);
        self.has_failures.store(true, Ordering::Release);
    }

    pub(crate) fn record_success(&self, attempt: &LoginAttempt, now: Instant) {
        let mut state = self.state.lock();
        for id in [attempt.credential, attempt.address_and_subject] {
            if state.successes.len() >= MAX_ENTRIES {
                state.sweep(now);
            }
            if state.successes.len() < MAX_ENTRIES || state.successes.contains_key(&id) {
                state.successes.insert(id, now);
            }
        }
    }
}

impl ThrottleState {
    fn succeeded_recently(&self, id: &Digest, now: Instant) -> bool {
        let last_success = self.successes.get(id);
        last_success.is_some_and(|time| now.saturating_duration_since(*time) < SUCCESS_TTL)
    }

    /// Selects the attempt's bucket. A caller who has logged in from this address before gets a separate one, which
    /// others at the same address cannot drain.
    fn bucket_id(&self, attempt: &LoginAttempt, now: Instant) -> Digest {
        if self.succeeded_recently(&attempt.address_and_subject, now) {
            attempt.address_and_subject
        } else {
            attempt.address
        }
    }

    fn retry_after(&self, id: Digest, now: Instant) -> Duration {
        let existing = self.buckets.get(&id).copied();
        let bucket = existing.or_else(|| self.overflow.filter(|_| self.buckets.len() >= MAX_ENTRIES));
        match bucket {
            Some(bucket) if bucket.refill(now, self.capacity).tokens == 0 => REFILL_INTERVAL
                .saturating_sub(now.saturating_duration_since(bucket.refilled_at))
                .max(Duration::from_secs(1)),
            Some(_) | None => Duration::ZERO,
        }
    }

    fn take_token(&mut self, id: Digest, now: Instant) {
        let capacity = self.capacity;
        let bucket_with = |tokens| Bucket {
            tokens,
            refilled_at: now,
        };
        if let Some(bucket) = self.buckets.get_mut(&id) {
            *bucket = bucket.refill(now, capacity).take_token();
        } else if self.buckets.len() < MAX_ENTRIES {
            self.buckets.insert(id, bucket_with(capacity).take_token());
        } else {
            let bucket = self.overflow.unwrap_or(bucket_with(OVERFLOW_CAPACITY));
            self.overflow = Some(bucket.refill(now, OVERFLOW_CAPACITY).take_token());
        }
    }

    /// Drops full buckets and expired successes. Scans everything, so it runs at most once per `REFILL_INTERVAL`.
    fn sweep(&mut self, now: Instant) {
        let is_recent = |time| now.saturating_duration_since(time) < REFILL_INTERVAL;
        if self.last_sweep.is_some_and(is_recent) {
            return;
        }
        self.last_sweep = Some(now);
        let capacity = self.capacity;
        self.buckets
            .retain(|_, bucket| bucket.refill(now, capacity).tokens < capacity);
        self.overflow = self
            .overflow
            .filter(|bucket| bucket.refill(now, OVERFLOW_CAPACITY).tokens < OVERFLOW_CAPACITY);
        self.successes
            .retain(|_, time| now.saturating_duration_since(*time) < SUCCESS_TTL);
    }
}

impl Bucket {
    fn refill(self, now: Instant, capacity: u32) -> Self {
        let elapsed = now.saturating_duration_since(self.refilled_at);
        let earned = u32::try_from(elapsed.as_millis() / REFILL_INTERVAL.as_millis()).unwrap_or(u32::MAX);
        if earned == 0 {
            return self;
        }
        Self {
            tokens: self.tokens.saturating_add(earned).min(capacity),
            // Advance by whole intervals, so that progress towards the next token is kept.
            refilled_at: self.refilled_at + REFILL_INTERVAL * earned,
        }
    }

    fn take_token(self) -> Self {
        Self {
            tokens: self.tokens.saturating_sub(1),
            refilled_at: self.refilled_at,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn attempt(address: &str, claimed: &str, credential: &str) -> LoginAttempt {
        LoginAttempt::new(address.parse().expect("an address"), claimed, credential.as_bytes())
    }

    /// Records failures until the throttle rejects an attempt, and returns their number.
    fn fail_until_throttled(throttle: &Throttle, now: Instant, mut next: impl FnMut(usize) -> LoginAttempt) -> usize {
        (0..10_000)
            .take_while(|count| {
                let attempt = next(*count);
                let is_allowed = throttle.check(&attempt, now).is_ok();
                if is_allowed {
                    throttle.record_failure(&attempt, now);
                }
                is_allowed
            })
            .count()
    }

    #[test]
    fn repeated_failures_are_throttled_with_retry_after() {
        let (throttle, now) = (Throttle::new(20), Instant::now());
        let guess = |count| attempt("10.0.0.1", &format!("claimed-{count}"), &format!("guess-{count}"));
        assert_eq!(fail_until_throttled(&throttle, now, guess), 20);
        let rejected = throttle.check(&guess(77), now).expect_err("throttled");
        assert!(rejected.retry_after <= REFILL_INTERVAL && !rejected.retry_after.is_zero());
        assert_eq!(throttle.check(&attempt("10.0.0.2", "other", "x"), now), Ok(()));
        let allowed_after = |intervals: u32| fail_until_throttled(&throttle, now + REFILL_INTERVAL * intervals, guess);
        assert_eq!(allowed_after(1), 1, "one token per interval");
        assert_eq!(allowed_after(1_000), 20, "capped at the capacity");
    }

    #[test]
    fn failures_elsewhere_do_not_lock_out_user() {
        let (throttle, now) = (Throttle::new(20), Instant::now());
        for count in 0..1_000 {
            let address = format!("10.0.{}.{}", count / 200, count % 200);
            throttle.record_failure(&attempt(&address, "ada", "x"), now);
        }
        let first = attempt("10.1.0.1", "ada", "her first token");
        assert_eq!(throttle.check(&first, now), Ok(()));
    }

    #[test]
    fn successful_caller_is_unaffected_by_others_failures() {
        let (throttle, now) = (Throttle::new(20), Instant::now());
        let ada = attempt("10.0.0.1", "ada", "her token");
        throttle.record_success(&ada, now);
        fail_until_throttled(&throttle, now, |count| {
            attempt("10.0.0.1", &format!("c{count}"), "guess")
        });
        for count in 0..100 {
            throttle.record_failure(&attempt(&format!("10.1.0.{count}"), "ada", "guess"), now);
        }
        assert_eq!(throttle.check(&ada, now), Ok(()), "the same credential");
        let elsewhere = attempt("10.1.0.1", "ada", "her token");
        assert_eq!(throttle.check(&elsewhere, now), Ok(()), "wherever it comes from");
        let renewed = attempt("10.0.0.1", "ada", "her next token");
        assert_eq!(throttle.check(&renewed, now), Ok(()), "a new one at the same address");
        let own = |count: usize| attempt("10.0.0.1", "ada", &format!("wrong-{count}"));
        assert_eq!(fail_until_throttled(&throttle, now, own), 20, "which has a limit too");
        assert!(throttle.check(&attempt("10.0.0.1", "bob", "his token"), now).is_err());
    }

    #[test]
    fn expired_credential_is_throttled_then_rechecked() {
        let (throttle, now) = (Throttle::new(20), Instant::now());
        let ada = attempt("10.0.0.1", "ada", "her token");
        throttle.record_success(&ada, now);
        assert!(!throttle.failed_recently(&ada, now));
        assert_eq!(fail_until_throttled(&throttle, now, |_| ada), 20);
        assert!(throttle.failed_recently(&ada, now));
        assert!(!throttle.failed_recently(&ada, now + REFILL_INTERVAL));
        assert!(!throttle.failed_recently(&attempt("10.0.0.1", "ada", "her next token"), now));
    }

    #[test]
    fn ipv6_addresses_share_bucket_per_network() {
        let (throttle, now) = (Throttle::new(20), Instant::now());
        let guess = |count: usize| attempt(&format!("2001:db8::{count:x}"), &format!("c{count}"), "x");
        assert_eq!(fail_until_throttled(&throttle, now, guess), 20);
        let mapped = attempt("::ffff:10.0.0.1", "a", "b");
        assert_eq!(mapped.address, attempt("10.0.0.1", "c", "d").address);
    }

    #[test]
    fn memory_is_bounded_with_many_addresses() {
        let (throttle, now) = (Throttle::new(20), Instant::now());
        for count in 0..40_000_u32 {
            let address = std::net::Ipv4Addr::from(count);
            let attempt = LoginAttempt::new(address.into(), &format!("claimed-{count}"), &count.to_be_bytes());
            throttle.record_failure(&attempt, now);
            throttle.record_success(&attempt, now);
        }
        assert!(throttle.failures.len() <= 2 * MAX_ENTRIES);
        let state = throttle.state.lock();
        assert!(state.buckets.len() <= MAX_ENTRIES && state.successes.len() <= MAX_ENTRIES);
        assert!(state.overflow.is_some_and(|bucket| bucket.tokens == 0));
        drop(state);
        let newcomer = attempt("11.0.0.1", "new", "new");
        assert!(throttle.check(&newcomer, now).is_err(), "shares the overflow bucket");
        let later = now + SUCCESS_TTL + REFILL_INTERVAL * OVERFLOW_CAPACITY;
        assert_eq!(throttle.check(&newcomer, later), Ok(()));
        let state = throttle.state.lock();
        assert!(state.buckets.is_empty() && state.successes.is_empty());
    }
}
