//! Serves reads as a node does: linearizable ones after a read index from the leader, stale ones from the local state.

use std::time::Duration;

use confman_replication::leader::{Leader, leader_retry_delay};
use confman_replication::read::{INDEX_TIMEOUT, POLICY, can_serve};
use openraft::RaftMetrics;
use openraft::async_runtime::WatchReceiver as _;

use crate::cluster::network::Route;
use crate::cluster::{Cluster, Process};
use crate::model::{Consistency, KeyPath, NodeId, ReadResult, TypeConfig};
use crate::mutation::{Mutation, is_enabled};
use crate::runtime::{now, timeout};
use crate::writer::TIMEOUTS;

/// How long a read waits for the local state to reach its read index.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(2);

/// Reads `key_path` on `process`. Returns `None` if the requested consistency cannot be met in time.
pub async fn read(
    cluster: &Cluster,
    process: &Process,
    key_path: &KeyPath,
    freshness: Consistency,
) -> Option<ReadResult> {
    match freshness {
        Consistency::Stale => {}
        Consistency::Linearizable => {
            let index = read_index(cluster, process).await?;
            let wait = process.raft.wait(Some(CATCH_UP_TIMEOUT));
            let applied = |metrics: &RaftMetrics<TypeConfig>| can_serve(metrics.last_applied.map(|at| at.index), index);
            wait.metrics(applied, "a read").await.ok()?;
        }
    }
    Some(ReadResult::from_state(&process.state.lock(), key_path))
}

async fn read_index(cluster: &Cluster, process: &Process) -> Option<u64> {
    if is_enabled(Mutation::ReadIndexUsedAgain)
        && let Some(index) = *process.last_read_index.lock()
    {
        return Some(index);
    }
    let started = now();
    loop {
        let leader = Leader::for_read(&process.raft.server_metrics().borrow_watched());
        let index = match leader {
            Leader::Here => local_read_index(process).await,
            Leader::There(leader, _) => request_read_index(cluster, process.id, leader).await,
            Leader::Unknown => None,
        };
        if index.is_some() {
            *process.last_read_index.lock() = index;
            return index;
        }
        let delay = leader_retry_delay(now() - started, TIMEOUTS.leader_wait)?;
        process.wait_for_leader_change(delay).await;
    }
}

async fn request_read_index(cluster: &Cluster, from: NodeId, leader: NodeId) -> Option<u64> {
    let route = Route {
        from,
        to: leader,
        may_repeat: false,
    };
    let handle = |process: Process| async move { local_read_index(&process).await };
    cluster.call(route, INDEX_TIMEOUT, handle).await.ok()?
}

async fn local_read_index(process: &Process) -> Option<u64> {
    if is_enabled(Mutation::LeaderReadsAlone) && process.raft.is_leader() {
        return Some(0);
    }
    let linearizer = process.raft.get_read_linearizer(POLICY);
    let linearizer = timeout(INDEX_TIMEOUT, linearizer).await.ok()?.ok()?;
    Some(linearizer.read_log_id().index())
}
