//! Access to the wall clock.

use confman_core::ids::Timestamp;

/// Returns the wall clock time, which may be skewed and is not monotonic.
pub fn now() -> Timestamp {
    Timestamp::from_millis(jiff::Timestamp::now().as_millisecond())
}
