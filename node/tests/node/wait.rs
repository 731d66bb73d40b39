//! Polling with a deadline, for conditions that become true asynchronously.

use std::fmt::Debug;
use std::time::{Duration, Instant};

/// The timeout for any wait, generous enough for a slow, busy machine.
pub(crate) const DEADLINE: Duration = Duration::from_secs(90);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Polls `check` until it returns `Ok`. After `DEADLINE`, panics with `description` and the last error.
pub(crate) async fn eventually<T, E: Debug>(description: &str, mut check: impl AsyncFnMut() -> Result<T, E>) -> T {
    let deadline = Instant::now() + DEADLINE;
    loop {
        match check().await {
            Ok(found) => return found,
            Err(last) => assert!(
                Instant::now() < deadline,
                "{description}: not within {DEADLINE:?}; last: {last:?}"
            ),
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
