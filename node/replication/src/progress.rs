//! Reads each member's replication progress from the leader's Raft metrics.

use std::collections::BTreeSet;
use std::time::Duration;

use openraft::alias::InstantOf;
use openraft::type_config::TypeConfigExt as _;
use openraft::{Instant as _, RaftMetrics, RaftTypeConfig};

use crate::NodeId;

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

/// Asks which members could store an entry now. A member whose disk hangs still responds to heartbeats, and an earlier
/// response may come from one that has just died. Trigger a heartbeat after starting a probe.
pub struct Probe<C: RaftTypeConfig> {
    started: InstantOf<C>,
    last_log_index: Option<u64>,
}

impl<C: RaftTypeConfig<NodeId = NodeId>> Probe<C> {
    pub fn start(metrics: &RaftMetrics<C>) -> Self {
        Self {
            started: C::now(),
            last_log_index: metrics.last_log_index,
        }
    }

    /// Returns true if member `id` has responded since the start, and has stored the leader's log of that time.
    pub fn has_passed(&self, metrics: &RaftMetrics<C>, id: NodeId) -> bool {
        let waited = self.started.elapsed();
        let has_responded = id == metrics.id || time_since_last_response(metrics, id).is_some_and(|ago| ago <= waited);
        has_responded && matched_index(metrics, id) >= self.last_log_index
    }

    pub fn has_quorum(&self, metrics: &RaftMetrics<C>, voters: &BTreeSet<NodeId>) -> bool {
        voters.iter().filter(|id| self.has_passed(metrics, **id)).count() > voters.len() / 2
    }
}
