//! Writes: the node's routing, forwarding and retry decisions, carried out over the simulated network.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use confman_core::ids::Timestamp;
use confman_core::proposal::Proposal;
use confman_replication::leader::Leader;
use confman_replication::write::{self, Answered, FORWARD_GRACE, Forwarding, Next, ProposeError, Retries, Timeouts};
use futures::StreamExt as _;
use openraft::async_runtime::WatchReceiver as _;
use openraft::errors::Fatal;

use crate::cluster::network::Route;
use crate::cluster::{Cluster, Process};
use crate::model::{Answer, NodeId, Proposed};
use crate::runtime::{now, sleep, timeout};

/// Shorter than a node's, so that they expire within a run and before clients give up.
pub(crate) const TIMEOUTS: Timeouts = Timeouts {
    leader_wait: Duration::from_secs(1),
    commit: Duration::from_secs(3),
};
/// The wall clock at the beginning of a run.
const BEGINNING_MILLIS: i64 = 1_700_000_000_000;

/// What came of one try to write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Attempt {
    /// It is in the log, and applied.
    Answered(Answer),
    /// It is not in the log.
    NotLeader,
    /// Nobody knows.
    Unknown,
}

/// Writes `proposal` by way of `process`.
pub async fn propose(cluster: &Cluster, process: &Process, proposal: Proposal) -> Attempt {
    let (began, mut retries) = (now(), Retries::new(TIMEOUTS));
    let last = loop {
        let leader = Leader::for_write(&process.raft.server_metrics().borrow_watched());
        let attempt = match leader {
            Leader::Here => append(process.clone(), proposal.clone()).await,
            Leader::There(leader, _) => forward(cluster, process, leader, proposal.clone()).await,
            Leader::Unknown => write::Attempt::NotLeader,
        };
        match retries.after(&attempt, now() - began) {
            Next::Backoff(pause) => sleep(pause).await,
            Next::AwaitLeader(limit) => process.leadership_change(limit).await,
            Next::Finish => break attempt,
        }
    };
    match last.answer() {
        Ok(Answered { position, verdict }) => Attempt::Answered(Answer {
            position,
            verdict: Some(verdict),
        }),
        Err(ProposeError::OutcomeUnknown(_)) => Attempt::Unknown,
        Err(_) => Attempt::NotLeader,
    }
}

async fn forward(cluster: &Cluster, process: &Process, leader: NodeId, proposal: Proposal) -> write::Attempt {
    let route = Route {
        from: process.id,
        to: leader,
        may_repeat: false,
    };
    // `Forwarding` ends the wait before this timeout does.
    let mut answer = pin!(cluster.call(route, 2 * TIMEOUTS.commit, move |leader| append(
        leader,
        proposal.clone()
    )));
    let mut forwarding = Forwarding::new(TIMEOUTS);
    loop {
        if let Ok(answer) = timeout(FORWARD_GRACE, &mut answer).await {
            return answer.unwrap_or_else(|lost| write::Attempt::Unknown(lost.to_string()));
        }
        let is_replaced = process.metrics().current_leader.is_some_and(|id| id != leader);
        // The simulated network sends at once: there is nothing to cancel.
        if let Some(attempt) = forwarding.tick(is_replaced, || false) {
            return attempt;
        }
    }
}

async fn append(process: Process, mut proposal: Proposal) -> write::Attempt {
    let elapsed = i64::try_from(now().since_start().as_millis()).unwrap_or(i64::MAX);
    let clock_error = *process.clock_error.lock();
    proposal.proposed_at = Timestamp::from_millis(BEGINNING_MILLIS + elapsed + clock_error);
    let commit = async {
        let mut results = process.raft.client_write_many([Proposed(Arc::new(proposal))]).await?;
        results.next().await.unwrap_or(Err(Fatal::Stopped))
    };
    match timeout(TIMEOUTS.commit, commit).await {
        Ok(result) => write::Attempt::of(result, |Answer { position, verdict }| {
            write::Attempt::applied(position, verdict)
        }),
        Err(_) => write::Attempt::Unknown("no commit in time".to_owned()),
    }
}
