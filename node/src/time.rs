//! Access to the wall clock.

use confman_core::ids::Timestamp;
use confman_core::log_time::seconds_ahead;
use confman_core::state::StateView as _;
use confman_store::{ReadError, SnapshotView};

/// Returns the wall clock time, which may be skewed and is not monotonic.
pub fn now() -> Timestamp {
    Timestamp::from_millis(jiff::Timestamp::now().as_millisecond())
}

/// Returns how many seconds the log's time is ahead of this node's clock, unless clock skew explains that.
pub(crate) fn log_seconds_ahead(view: &SnapshotView<'_>) -> Result<Option<u64>, ReadError> {
    Ok(seconds_ahead(view.audit_head()?.time, now()))
}
