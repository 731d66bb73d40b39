//! Reads as a node serves them: linearizable ones by a read index of the leader, stale ones from the local state.

use std::sync::Arc;
use std::time::Duration;

use confman_replication::leader::{Leader, retry_after};
use confman_replication::read::{INDEX_TIMEOUT, POLICY, can_serve};
use openraft::RaftMetrics;
use openraft::async_runtime::WatchReceiver as _;

use crate::cluster::network::Route;
use crate::cluster::{Cluster, Process};
#[doc(hidden)]
pub use crate::model::{Freshness, Place, Read};
use crate::model::{NodeId, TypeConfig};
use crate::planted::{Mistake, is_planted};
use crate::runtime::{now, timeout};
use crate::writer::TIMEOUTS;

/// How long a read waits for its index.
const INDEX_WAIT: Duration = Duration::from_secs(2);

/// Reads `place` on `process`; none if it cannot be read as fresh as asked.
pub async fn read(cluster: &Cluster, process: &Process, place: &Place, freshness: Freshness) -> Option<Read> {
    match freshness {
        Freshness::Stale => {}
        Freshness::Linearizable => {
            let index = read_index(cluster, process).await?;
            let wait = process.raft.wait(Some(INDEX_WAIT));
            let applied = |metrics: &RaftMetrics<TypeConfig>| can_serve(metrics.last_applied.map(|at| at.index), index);
            wait.metrics(applied, "a read").await.ok()?;
        }
    }
    let state = Arc::clone(&process.state);
    let read = Read::of(&state.lock(), place);
    Some(read)
}

async fn read_index(cluster: &Cluster, process: &Process) -> Option<u64> {
    if is_planted(Mistake::ReadIndexUsedAgain)
        && let Some(index) = *process.last_read_index.lock()
    {
        return Some(index);
    }
    let began = now();
    loop {
        let leader = Leader::for_read(&process.raft.server_metrics().borrow_watched());
        let index = match leader {
            Leader::Here => own_read_index(process).await,
            Leader::There(leader, _) => ask_leader(cluster, process.id, leader).await,
            Leader::Unknown => None,
        };
        if index.is_some() {
            *process.last_read_index.lock() = index;
            return index;
        }
        process
            .leadership_change(retry_after(now() - began, TIMEOUTS.leader_wait)?)
            .await;
    }
}

async fn ask_leader(cluster: &Cluster, from: NodeId, leader: NodeId) -> Option<u64> {
    let route = Route {
        from,
        to: leader,
        may_repeat: false,
    };
    let handle = |process: Process| async move { own_read_index(&process).await };
    cluster.call(route, INDEX_TIMEOUT, handle).await.ok()?
}

/// The read index of a leader.
async fn own_read_index(process: &Process) -> Option<u64> {
    if is_planted(Mistake::LeaderReadsAlone) && process.raft.is_leader() {
        return Some(0);
    }
    let linearizer = process.raft.get_read_linearizer(POLICY);
    let linearizer = timeout(INDEX_TIMEOUT, linearizer);
    let linearizer = linearizer.await.ok()?.ok()?;
    Some(linearizer.read_log_id().index())
}
