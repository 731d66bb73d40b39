//! Reads each member's replication progress from the leader's Raft metrics.

use std::collections::BTreeSet;
use std::time::Duration;

use openraft::{Instant as _, RaftMetrics, RaftTypeConfig};

use crate::NodeId;
pub use crate::compat::progress::*;

/// Returns the time since member `id` last responded, or `None` if it never has or this node is not the leader.
pub fn time_since_last_response<C: RaftTypeConfig<NodeId = NodeId>>(
    metrics: &RaftMetrics<C>,
    id: NodeId,
) -> Option<Duration> {
    let at = metrics.heartbeat.as_ref()?.get(&id)?.as_ref()?;
    Some(at.elapsed())
}

/// Returns the highest index up to which the log of `id` is known to match the leader's, or `None` if that is unknown
/// or this node is not the leader.
pub fn matched_index<C: RaftTypeConfig<NodeId = NodeId>>(metrics: &RaftMetrics<C>, id: NodeId) -> Option<u64> {
    let replication = metrics.replication.as_ref()?;
    if id == metrics.id {
        return metrics.last_log_index;
    }
    replication.get(&id)?.as_ref().map(|log_id| log_id.index)
}

/// Returns true if a majority of `voters` responded to this leader within the last `window`.
pub fn has_quorum<C: RaftTypeConfig<NodeId = NodeId>>(
    metrics: &RaftMetrics<C>,
    voters: &BTreeSet<NodeId>,
    window: Duration,
) -> bool {
    let has_responded =
        |id: NodeId| id == metrics.id || time_since_last_response(metrics, id).is_some_and(|ago| ago <= window);
    voters.iter().filter(|id| has_responded(**id)).count() > voters.len() / 2
}
