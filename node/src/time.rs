//! The wall clock.

use confman_core::ids::Timestamp;

/// What the clock of the machine shows, right or wrong.
pub fn now() -> Timestamp {
    Timestamp::from_millis(jiff::Timestamp::now().as_millisecond())
}
