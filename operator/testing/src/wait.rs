//! Waiting for a condition, never for a fixed time.

use std::fmt::Debug;
use std::time::{Duration, Instant};

const TIMEOUT: Duration = Duration::from_secs(90);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Asks until it is so.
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

/// For [`eventually`]: goes on waiting unless it `is_so`, with what is `seen` to show when patience ends.
pub fn ensure<E>(condition: bool, observed: E) -> Result<(), E> {
    if condition { Ok(()) } else { Err(observed) }
}
