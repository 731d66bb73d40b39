//! A rate limiter for API server writes that can be delayed or dropped, such as Events. It allows a burst, then a
//! steady rate.

use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

const BURST: u32 = 100;
/// One token is added per interval.
const REFILL_INTERVAL: Duration = Duration::from_millis(200);

/// A token bucket of `BURST` tokens. Clones share the bucket.
#[derive(Clone, Default)]
pub(crate) struct RateLimiter {
    /// When the bucket will be full again; `None` until first use.
    full_at: Arc<Mutex<Option<Instant>>>,
}

impl RateLimiter {
    pub(crate) fn try_acquire(&self, now: Instant) -> bool {
        let mut full_at = self.full_at.lock();
        let next = full_at.unwrap_or(now).max(now) + REFILL_INTERVAL;
        let is_available = next <= now + REFILL_INTERVAL * BURST;
        if is_available {
            *full_at = Some(next);
        }
        is_available
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn allows_burst_then_five_per_second() {
        let (limiter, now) = (RateLimiter::default(), Instant::now());
        let taken = |at: Instant| {
            std::iter::repeat_with(|| limiter.try_acquire(at))
                .take_while(|taken| *taken)
                .count()
        };
        assert_eq!(taken(now), 100);
        assert_eq!(taken(now + Duration::from_secs(1)), 5);
        assert_eq!(taken(now + Duration::from_hours(1)), 100);
    }
}
