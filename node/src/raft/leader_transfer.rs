//! Before a planned stop the leader gives its leadership to the voter that is closest to it, so that writers wait for a
//! message instead of for an election.

use std::sync::Arc;
use std::time::{Duration, Instant};

use confman_replication::progress::{matched_index, time_since_last_response};
use confman_store::types::NodeId;
use confman_store::{StoreStats, TypeConfig};
use openraft::RaftMetrics;
use openraft::async_runtime::WatchReceiver as _;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use super::Raft;
use super::disk_space::DiskSpace;
use super::report::Reporter;
pub use crate::compat::raft_leader_transfer::*;

/// Once asked for, a handover cannot be taken back; after this long the node stops without it.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(3);
/// Without another leader after this long the successor is asked again.
const RETRY_INTERVAL: Duration = Duration::from_millis(250);
/// A voter that was not heard for this long is no candidate.
const LIVENESS_WINDOW: Duration = Duration::from_secs(1);
/// A voter that lacks more entries would keep writers waiting.
const MAX_LAG_ENTRIES: u64 = 10_000;

/// Least pause between two handovers for an unreadable snapshot or a full volume.
const TRANSFER_COOLDOWN: Duration = Duration::from_secs(10);

/// Log entries that may wait for the disk, in bytes.
const MAX_QUEUED_BYTES: u64 = 128 << 20;

/// Hands the leadership over to one who `may` lead, if this node leads. Returns when another node leads, and which; none if there is
/// none to hand it to, or it was not taken in time.
pub async fn transfer_leadership(raft: &Raft, is_eligible: impl Fn(NodeId) -> bool) -> Option<NodeId> {
    transfer_leadership_to(raft, best_voter(raft, is_eligible)?).await
}

/// Hands the leadership of this node over to the voter `successor`.
pub async fn transfer_leadership_to(raft: &Raft, successor: NodeId) -> Option<NodeId> {
    tracing::info!(successor, "transferring leadership");
    let deadline = Instant::now() + TRANSFER_TIMEOUT;
    loop {
        if let Err(error) = raft.trigger().transfer_leader(successor).await {
            tracing::warn!(%error, "cannot transfer leadership");
            return None;
        }
        if let Some(leader) = wait_for_other_leader(raft, RETRY_INTERVAL).await {
            tracing::info!(leader, "leadership was transferred");
            return Some(leader);
        }
        // The successor asks for votes once. If its question overtook ours, the others still held to their leader.
        let still_leads = raft.metrics().borrow_watched().state.is_leader();
        if Instant::now() >= deadline {
            tracing::warn!("leadership transfer timed out");
            return None;
        }
        if !still_leads {
            // An election is going on, and nobody but the others can end it.
            let remaining = deadline.saturating_duration_since(Instant::now());
            let leader = wait_for_other_leader(raft, remaining).await;
            return leader.inspect(|leader| tracing::info!(leader, "leadership was transferred"));
        }
    }
}

/// True if so much waits for the disk of this node that it must take no more: where the disk of the leader hangs, those of the others go on
/// committing, and it would gather in memory what it cannot write.
pub fn is_disk_behind(stats: &StoreStats) -> bool {
    stats.queued_bytes() > MAX_QUEUED_BYTES
}

/// Hands the leadership over when so much waits for the disk of this node that it refuses writes, and goes on to, until `stop`. Heartbeats
/// need no disk: it would lead for as long as the disk hangs.
pub async fn when_disk_hangs(raft: Raft, stats: StoreStats, stop: CancellationToken) {
    let mut was_behind = false;
    while stop
        .run_until_cancelled(tokio::time::sleep(LIVENESS_WINDOW))
        .await
        .is_some()
    {
        let is_behind = is_disk_behind(&stats);
        if is_behind && was_behind {
            tracing::error!("the disk of this node is stalled");
            transfer_leadership(&raft, |_| true).await;
        }
        was_behind = is_behind;
    }
}

/// Hands the leadership over while the volume of this node is almost full and a majority has space, until `stop`. Without such a majority
/// no leader would accept writes, so this one stays.
pub(crate) async fn when_disk_is_low(raft: Raft, disk_space: DiskSpace, reporter: Reporter, stop: CancellationToken) {
    while stop
        .run_until_cancelled(tokio::time::sleep(LIVENESS_WINDOW))
        .await
        .is_some()
    {
        if !disk_space.is_low_locally() || !raft.server_metrics().borrow_watched().state.is_leader() {
            continue;
        }
        let successors = disk_space.successors(&reporter.other_voters().await);
        if let Some(successor) = best_voter(&raft, |id| successors.contains(&id)) {
            tracing::warn!(successor, "the leader is short of disk space, and a majority is not");
            transfer_leadership_to(&raft, successor).await;
            stop.run_until_cancelled(tokio::time::sleep(TRANSFER_COOLDOWN)).await;
        }
    }
}

/// Hands the leadership over whenever the snapshot of this node is `unreadable`, until `stop`: nobody could join under it. It does not stop,
/// for the member that waits for the snapshot is missing already, and the others need this vote.
pub async fn when_snapshot_is_unreadable(raft: Raft, unreadable: Arc<Notify>, stop: CancellationToken) {
    while stop.run_until_cancelled(unreadable.notified()).await.is_some() {
        transfer_leadership(&raft, |_| true).await;
        stop.run_until_cancelled(tokio::time::sleep(TRANSFER_COOLDOWN)).await;
    }
}

/// The leader, once it is another node than this one; none after `patience`.
async fn wait_for_other_leader(raft: &Raft, timeout: Duration) -> Option<NodeId> {
    let own = *raft.node_id();
    let wait = raft.wait(Some(timeout));
    let led_by_another = wait.metrics(
        move |metrics| metrics.current_leader.is_some_and(|leader| leader != own),
        "another leader",
    );
    led_by_another.await.ok()?.current_leader
}

/// True if the voter `id` was heard lately and lacks few entries.
pub fn can_lead(raft: &Raft, id: NodeId) -> bool {
    let metrics = raft.metrics();
    let metrics = metrics.borrow_watched();
    let matched = matched_index(&metrics, id).unwrap_or(0);
    let lag = metrics.last_log_index.unwrap_or(0).saturating_sub(matched);
    responded_recently(&metrics, id) && lag <= MAX_LAG_ENTRIES
}

fn responded_recently(metrics: &RaftMetrics<TypeConfig>, id: NodeId) -> bool {
    time_since_last_response(metrics, id).is_some_and(|ago| ago < LIVENESS_WINDOW)
}

/// The voter with the highest matched index among those that `may` lead and were heard lately; none if this node does not lead or is
/// alone.
pub fn best_voter(raft: &Raft, is_eligible: impl Fn(NodeId) -> bool) -> Option<NodeId> {
    best_voter_in(&raft.metrics().borrow_watched(), is_eligible)
}

fn best_voter_in(metrics: &RaftMetrics<TypeConfig>, is_eligible: impl Fn(NodeId) -> bool) -> Option<NodeId> {
    if !metrics.state.is_leader() {
        return None;
    }
    // Who waits for a snapshot cannot win, and a leader that has offered its place leads no more.
    let purged = metrics.purged.map(|purged| purged.index);
    metrics
        .membership_config
        .voter_ids()
        .filter(|id| *id != metrics.id && is_eligible(*id) && responded_recently(metrics, *id))
        .filter(|id| matched_index(metrics, *id) >= purged)
        .max_by_key(|id| matched_index(metrics, *id))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use confman_store::Member;
    use confman_store::types::{CommittedLeaderId, LogId, Membership, StoredMembership};
    use openraft::ServerState;
    use openraft::type_config::TypeConfigExt as _;

    use super::*;

    #[test]
    fn voter_needing_snapshot_is_not_chosen() {
        let log_id = |index| LogId {
            leader_id: CommittedLeaderId { term: 1, node_id: 1 },
            index,
        };
        let members = [1, 2].map(|id: NodeId| (id, format!("node-{id}:8445")));
        let members = BTreeMap::from(members.map(|(id, address)| (id, Member { address })));
        let membership = Membership::new(vec![[1, 2].into()], members).expect("a membership");
        let mut metrics = RaftMetrics::<TypeConfig>::new_initial(1);
        metrics.state = ServerState::Leader;
        metrics.membership_config = Arc::new(StoredMembership::new(None, membership));
        metrics.purged = Some(log_id(100));
        // In the future, so that it stays recent however slowly the test runs.
        let heard = TypeConfig::now() + Duration::from_hours(1);
        metrics.heartbeat = Some([(2, Some(heard.into()))].into());
        for (matched, expected) in [(None, None), (Some(99), None), (Some(100), Some(2))] {
            metrics.replication = Some([(2, matched.map(log_id))].into());
            assert_eq!(best_voter_in(&metrics, |_| true), expected, "matched {matched:?}");
        }
    }
}
