//! Routes requests to the Raft leader, and bounds how long they wait while there is none.

use std::time::Duration;

use openraft::alias::WatchReceiverOf;
use openraft::async_runtime::WatchReceiver as _;
use openraft::metrics::RaftServerMetrics;
use openraft::type_config::TypeConfigExt as _;
use openraft::{Node, RaftTypeConfig};

use crate::NodeId;

/// Longest delay between two checks of which node is the leader.
const LEADER_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The leader, as far as this node knows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Leader<Member> {
    /// This node is the leader.
    Here,
    /// Another member is the leader.
    There(NodeId, Member),
    /// No leader is known.
    Unknown,
}

impl<Member: Node> Leader<Member> {
    /// Returns the leader that a write should be sent to.
    pub fn for_write<C: RaftTypeConfig<NodeId = NodeId, Node = Member>>(metrics: &RaftServerMetrics<C>) -> Self {
        if metrics.current_leader == Some(metrics.id) {
            return Self::Here;
        }
        Self::for_read(metrics)
    }

    /// Returns the leader to request a read index from. A leader outside the membership counts as unknown.
    pub fn for_read<C: RaftTypeConfig<NodeId = NodeId, Node = Member>>(metrics: &RaftServerMetrics<C>) -> Self {
        let member = |id| Some((id, metrics.membership_config.get_node(&id)?));
        match metrics.current_leader.and_then(member) {
            Some((id, _)) if id == metrics.id => Self::Here,
            Some((id, member)) => Self::There(id, member.clone()),
            None => Self::Unknown,
        }
    }
}

/// Returns the delay before a request checks for a leader again, or `None` once `waited` has reached `limit`.
pub fn leader_retry_delay(waited: Duration, limit: Duration) -> Option<Duration> {
    (waited < limit).then_some(LEADER_POLL_INTERVAL)
}

/// Waits until the vote, the leader or the membership changes, or until `limit` has passed on the clock of `C`.
pub async fn wait_for_metrics_change<C: RaftTypeConfig>(
    mut metrics: WatchReceiverOf<C, RaftServerMetrics<C>>,
    limit: Duration,
) {
    // The metrics also change with every message from the leader, which would make the caller's retry loop spin.
    let routing = |metrics: &RaftServerMetrics<C>| {
        let membership = metrics.membership_config.log_id().clone();
        (metrics.vote.clone(), metrics.current_leader.clone(), membership)
    };
    let before = routing(&metrics.borrow_and_update());
    let changed = async {
        while metrics.changed().await.is_ok() {
            if routing(&metrics.borrow_and_update()) != before {
                return;
            }
        }
        // Raft has stopped, so only the limit ends the wait.
        std::future::pending::<()>().await;
    };
    drop(C::timeout(limit, changed).await);
}
