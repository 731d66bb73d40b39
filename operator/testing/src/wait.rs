//! Waiting for a condition, never for a fixed time.

use std::fmt::Debug;
use std::time::{Duration, Instant};

const PATIENCE: Duration = Duration::from_secs(90);
const PAUSE: Duration = Duration::from_millis(50);

/// Asks until it is so.
pub async fn eventually<T, E: Debug>(what: &str, mut ask: impl AsyncFnMut() -> Result<T, E>) -> T {
    let end = Instant::now() + PATIENCE;
    loop {
        match ask().await {
            Ok(answer) => return answer,
            Err(error) => assert!(Instant::now() < end, "{what} did not come: {error:?}"),
        }
        tokio::time::sleep(PAUSE).await;
    }
}

/// For [`eventually`]: goes on waiting unless it `is_so`, with what is `seen` to show when patience ends.
pub fn ensure<E>(is_so: bool, seen: E) -> Result<(), E> {
    if is_so { Ok(()) } else { Err(seen) }
}
