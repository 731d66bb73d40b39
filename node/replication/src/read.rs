//! Rules for linearizable reads: how the read index is obtained, and when the local state may serve the read.

use std::time::Duration;

use openraft::ReadPolicy;

/// How the leader confirms a read index: with a round of heartbeats, because a lease would depend on clocks.
pub const POLICY: ReadPolicy = ReadPolicy::ReadIndex;

/// Timeout for obtaining a read index from the leader.
pub const INDEX_TIMEOUT: Duration = Duration::from_secs(2);

/// Returns true if a state machine that has applied the log up to `applied` may serve a read at `index`.
pub fn can_serve(applied: Option<u64>, index: u64) -> bool {
    applied.unwrap_or(0) >= index
}
