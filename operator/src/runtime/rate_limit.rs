//! How often something is told that may as well be told later, or not at all: a burst at once, and then so often a second. Each
//! time is a call to the API server.

use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

const BURST: u32 = 100;
/// Time in which one more is allowed.
const EACH: Duration = Duration::from_millis(200);

/// Allowed until it is used up, and again after a while. Cheap to clone.
#[derive(Clone, Default)]
pub struct Allowance {
    /// When it would be whole again.
    whole_at: Arc<Mutex<Option<Instant>>>,
}

impl Allowance {
    /// Takes one of those that are allowed at `now`; false if there is none left.
    pub fn take(&self, now: Instant) -> bool {
        let mut whole_at = self.whole_at.lock();
        let next = whole_at.unwrap_or(now).max(now) + EACH;
        let is_left = next <= now + EACH * BURST;
        if is_left {
            *whole_at = Some(next);
        }
        is_left
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_burst_is_allowed_and_then_five_a_second() {
        let (allowance, now) = (Allowance::default(), Instant::now());
        let taken = |at: Instant| {
            std::iter::repeat_with(|| allowance.take(at))
                .take_while(|taken| *taken)
                .count()
        };
        assert_eq!(taken(now), 100);
        assert_eq!(taken(now + Duration::from_secs(1)), 5);
        assert_eq!(taken(now + Duration::from_hours(1)), 100);
    }
}
