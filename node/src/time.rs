//! Access to the wall clock.

use confman_core::ids::Timestamp;

/// May be skewed, and is not monotonic.
pub fn now() -> Timestamp {
    Timestamp::from_millis(jiff::Timestamp::now().as_millisecond())
}
