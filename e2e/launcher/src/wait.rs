//! Polling with a deadline, for conditions that become true asynchronously.

use std::fmt::Debug;
use std::time::{Duration, Instant};

/// The timeout for any wait in a test, generous enough for a slow, busy machine.
pub const DEADLINE: Duration = Duration::from_secs(90);
const MIN_POLL_INTERVAL: Duration = Duration::from_millis(20);
const MAX_POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Polls `check` until it returns `Ok`. After `timeout`, returns its last error.
///
/// The interval grows with the wait, so that polling leaves the CPU to the processes that it waits for.
pub async fn poll<T, E>(timeout: Duration, mut check: impl AsyncFnMut() -> Result<T, E>) -> Result<T, E> {
    let started = Instant::now();
    loop {
        match check().await {
            Err(_) if started.elapsed() < timeout => {}
            result => return result,
        }
        tokio::time::sleep((started.elapsed() / 4).clamp(MIN_POLL_INTERVAL, MAX_POLL_INTERVAL)).await;
    }
}

/// Polls `check` until it returns `Ok`. After [`DEADLINE`], panics with `description` and the last error.
#[expect(clippy::panic, reason = "a timeout fails the test")]
pub async fn eventually<T, E: Debug>(description: &str, check: impl AsyncFnMut() -> Result<T, E>) -> T {
    let result = poll(DEADLINE, check).await;
    result.unwrap_or_else(|last| panic!("{description}: not within {DEADLINE:?}; last: {last:?}"))
}

/// Turns a condition into a result for [`eventually`]. `observed` is shown if the wait times out.
pub fn ensure<E>(condition: bool, observed: E) -> Result<(), E> {
    if condition { Ok(()) } else { Err(observed) }
}
