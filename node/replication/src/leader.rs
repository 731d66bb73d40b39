//! Where a request for the leader goes, and how long it waits while there is none.

use std::time::Duration;

use openraft::alias::WatchReceiverOf;
use openraft::async_runtime::WatchReceiver as _;
use openraft::metrics::RaftServerMetrics;
use openraft::type_config::TypeConfigExt as _;
use openraft::{Node, RaftTypeConfig};

use crate::NodeId;

/// Longest pause between two lookups of the leader.
const LEADER_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The leader, as far as this node knows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Leader<Member> {
    /// This node.
    Here,
    /// Another member.
    There(NodeId, Member),
    /// None is known.
    Unknown,
}

impl<Member: Node> Leader<Member> {
    /// Who takes a write.
    pub fn for_write<C: RaftTypeConfig<NodeId = NodeId, Node = Member>>(metrics: &RaftServerMetrics<C>) -> Self {
        if metrics.current_leader == Some(metrics.id) {
            return Self::Here;
        }
        Self::for_read(metrics)
    }

    /// Who provides a read index: a leader that is a member.
    pub fn for_read<C: RaftTypeConfig<NodeId = NodeId, Node = Member>>(metrics: &RaftServerMetrics<C>) -> Self {
        let member = |id| Some((id, metrics.membership_config.get_node(&id)?));
        match metrics.current_leader.and_then(member) {
            Some((id, _)) if id == metrics.id => Self::Here,
            Some((id, member)) => Self::There(id, member.clone()),
            None => Self::Unknown,
        }
    }
}

/// How long a request that found no leader pauses before its next attempt; none once it has `waited` for `limit`.
pub fn retry_after(waited: Duration, limit: Duration) -> Option<Duration> {
    (waited < limit).then_some(LEADER_POLL_INTERVAL)
}

/// Returns when `metrics` next change, or after `limit` on the clock of `C`.
pub async fn await_change<C: RaftTypeConfig>(mut metrics: WatchReceiverOf<C, RaftServerMetrics<C>>, limit: Duration) {
    // A new receiver reports earlier changes at once, and so does one whose Raft has stopped: the caller's retry loop would spin.
    drop(metrics.borrow_and_update());
    if let Ok(Err(_)) = C::timeout(limit, metrics.changed()).await {
        C::sleep(limit).await;
    }
}
