//! This node's view of the cluster and its readiness, for the operator, probes and metrics.

use std::time::Duration;

use confman_api::internal::{BackupStatus, MemberRole, MemberStatus, NodeStatus};
use confman_core::ids::ClusterId;
use confman_replication::progress::matched_index;
use confman_store::types::NodeId;
use confman_store::{StoreStats, TypeConfig};
use openraft::async_runtime::WatchReceiver as _;
use openraft::{RaftMetrics, ServerState};

use super::Raft;

/// A node is not ready while more than this many committed entries are unapplied.
const MAX_READY_LAG: u64 = 1000;

/// A node without a leader becomes ready this long after startup, so that stale reads survive quorum loss.
const LEADERLESS_READY_DELAY: Duration = Duration::from_secs(15);

/// The disk counts as stalled once a single write has taken longer than this.
const DISK_STALL_THRESHOLD: Duration = Duration::from_secs(5);

/// Timeout for querying Raft's state, which gets no response until Raft is running.
const RAFT_QUERY_TIMEOUT: Duration = Duration::from_millis(500);

/// Returns this node's Raft status. The caller fills in the backup, encryption key and freshness fields.
pub(crate) async fn node_status(raft: &Raft, cluster_id: Option<ClusterId>) -> NodeStatus {
    let term = raft.with_raft_state(|state| state.log_ids.last().map(|last| last.leader_id.term));
    let response = tokio::time::timeout(RAFT_QUERY_TIMEOUT, term).await;
    let last_log_term = response.ok().and_then(Result::ok).flatten();
    let metrics = raft.metrics();
    let metrics = metrics.borrow_watched();
    let membership = metrics.membership_config.membership();
    NodeStatus {
        node_id: metrics.id.to_string(),
        cluster_id,
        version: env!("CARGO_PKG_VERSION").to_owned(),
        role: own_role(metrics.state),
        term: metrics.current_term,
        leader: metrics.current_leader.map(|id| id.to_string()),
        last_log_index: metrics.last_log_index.unwrap_or(0),
        last_log_term: last_log_term.unwrap_or(0),
        last_applied_index: metrics.last_applied.map_or(0, |log_id| log_id.index),
        members: membership
            .nodes()
            .map(|(id, member)| MemberStatus {
                node_id: id.to_string(),
                address: member.address.clone(),
                role: member_role(&metrics, *id),
                matched_index: matched_index(&metrics, *id),
            })
            .collect(),
        backup: BackupStatus::default(),
        sealing_key: None,
        is_current: false,
        is_cut_off: false,
        serves_https: false,
        purge_index: None,
    }
}

fn own_role(state: ServerState) -> MemberRole {
    match state {
        ServerState::Learner => MemberRole::Learner,
        ServerState::Follower => MemberRole::Follower,
        ServerState::Candidate => MemberRole::Candidate,
        ServerState::Leader => MemberRole::Leader,
        ServerState::Shutdown => MemberRole::Unknown,
    }
}

pub(super) fn member_role(metrics: &RaftMetrics<TypeConfig>, id: NodeId) -> MemberRole {
    let votes = metrics.membership_config.voter_ids().any(|voter| voter == id);
    match (id == metrics.id, metrics.current_leader == Some(id), votes) {
        (true, _, _) => own_role(metrics.state),
        (false, true, _) => MemberRole::Leader,
        (false, false, true) if metrics.current_leader.is_some() => MemberRole::Follower,
        (false, false, true) => MemberRole::Unknown,
        (false, false, false) => MemberRole::Learner,
    }
}

/// What readiness depends on, besides Raft's metrics.
#[derive(Clone, Copy)]
pub(crate) struct Startup {
    pub(crate) uptime: Duration,
    pub(crate) is_initialised: bool,
    /// Whether the applied state lists this node. A new member's log does so before its state has the values, and
    /// until then it would answer 404.
    pub(crate) has_applied_join: bool,
    /// A volume names a leader and lists its node even if that member was removed long ago. Only a message from a
    /// leader shows that the state is current. Waiting for one also gives the operator time to keep such a node out.
    pub(crate) has_heard_from_leader: bool,
}

/// Returns why this node should not receive requests, or `None` if it is ready. Does not require a quorum.
pub(crate) fn raft_not_ready_reason(raft: &Raft, startup: Startup) -> Option<&'static str> {
    let metrics = raft.metrics();
    let metrics = metrics.borrow_watched();
    let member = metrics.membership_config.membership().get_node(&metrics.id).is_some();
    let has_leader = metrics.current_leader.is_some() && startup.has_heard_from_leader;
    let committed = metrics.cluster_committed.map_or(0, |log_id| log_id.index);
    let applied = metrics.last_applied.map_or(0, |log_id| log_id.index);
    if metrics.running_state.is_err() {
        Some("raft has stopped")
    } else if !startup.is_initialised {
        Some("the cluster is not initialised")
    } else if !member {
        Some("this node is not a member")
    } else if !has_leader && startup.uptime < LEADERLESS_READY_DELAY {
        Some("no leader is known")
    } else if committed.saturating_sub(applied) > MAX_READY_LAG {
        Some("this node is far behind")
    } else if !startup.has_applied_join {
        Some("this node has not caught up since it started")
    } else {
        None
    }
}

/// Returns `true` if this node's disk is stalled and lacks entries up to the index `committed`. Committed entries are
/// on a majority's disks, so this cannot hold for a majority of nodes, however slow their disks are.
pub(crate) fn is_lagging_on_stalled_disk(stats: &StoreStats, committed: u64) -> bool {
    stats.current_write_duration() > DISK_STALL_THRESHOLD && stats.durable_index() < committed
}
