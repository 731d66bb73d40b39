//! Looks up the current leader, and publishes whether this node leads to the leader-only background tasks.

use confman_store::Member;
use confman_store::types::NodeId;
use openraft::async_runtime::WatchReceiver as _;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::Raft;

/// The leader known to this node, which may be this node itself.
pub(crate) fn current_leader(raft: &Raft) -> Option<(NodeId, Member)> {
    let metrics = raft.server_metrics();
    let metrics = metrics.borrow_watched();
    let id = metrics.current_leader?;
    Some((id, metrics.membership_config.get_node(&id)?.clone()))
}

pub(crate) fn is_member(raft: &Raft, id: NodeId) -> bool {
    let metrics = raft.server_metrics();
    metrics.borrow_watched().membership_config.get_node(&id).is_some()
}

/// Publishes on `leading` whether this node leads, until `stop` is cancelled. A partitioned leader learns late that it
/// was replaced, so work gated on this must be safe to do twice.
pub(crate) async fn publish_is_leader(raft: Raft, leading: watch::Sender<bool>, stop: CancellationToken) {
    let mut metrics = raft.server_metrics();
    loop {
        let is_leader = {
            let metrics = metrics.borrow_watched();
            metrics.current_leader == Some(metrics.id)
        };
        leading.send_if_modified(|before| std::mem::replace(before, is_leader) != is_leader);
        tokio::select! {
            changed = metrics.changed() => if changed.is_err() { return },
            () = stop.cancelled() => return,
        }
    }
}
