//! Polling helpers, so that tests wait for a condition and never for a fixed time.

use std::fmt::Debug;
use std::time::{Duration, Instant};

const TIMEOUT: Duration = Duration::from_secs(90);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Polls `probe` until it returns `Ok`. Panics with the last error after 90 seconds.
pub async fn eventually<T, E: Debug>(description: &str, mut probe: impl AsyncFnMut() -> Result<T, E>) -> T {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        match probe().await {
            Ok(value) => return value,
            Err(error) => assert!(Instant::now() < deadline, "{description} did not come: {error:?}"),
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Turns a condition into a result for [`eventually`]. `observed` is shown if the wait times out.
pub fn ensure<E>(condition: bool, observed: E) -> Result<(), E> {
    if condition { Ok(()) } else { Err(observed) }
}
