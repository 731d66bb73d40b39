//! Executes the node's write routing, forwarding and retry decisions over the simulated network.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use confman_core::ids::Timestamp;
use confman_core::proposal::Proposal;
use confman_replication::leader::Leader;
use confman_replication::write::{
    FORWARD_GRACE, ForwardWait, ProposeError, RetryAction, RetryPolicy, WriteAttempt, WriteResult, WriteTimeouts,
};
use futures::StreamExt as _;
use openraft::async_runtime::WatchReceiver as _;
use openraft::errors::Fatal;
use openraft::raft::WriteOption;

use crate::cluster::network::Route;
use crate::cluster::{Cluster, Process};
use crate::model::{EntryResult, NodeId, ProposalPayload};
use crate::runtime::{now, sleep, timeout};

/// Shorter than a real node's timeouts, so that they expire within a run.
pub(crate) const TIMEOUTS: WriteTimeouts = WriteTimeouts {
    leader_wait: Duration::from_secs(1),
    commit: Duration::from_secs(3),
};
/// Wall-clock time at the start of a run, in milliseconds since the Unix epoch.
const START_UNIX_MILLIS: i64 = 1_700_000_000_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WriteOutcome {
    /// The entry was committed and applied.
    Answered(EntryResult),
    /// The write certainly had no effect.
    NotLeader,
    /// The write may or may not have been committed.
    Unknown,
}

/// Submits `proposal` to `process`, which appends it or forwards it to the leader, with retries.
pub async fn propose(cluster: &Cluster, process: &Process, proposal: Proposal) -> WriteOutcome {
    let (started, mut retries) = (now(), RetryPolicy::new(TIMEOUTS));
    let last = loop {
        let leader = Leader::for_write(&process.raft.server_metrics().borrow_watched());
        let attempt = match leader {
            Leader::Here => append(process.clone(), proposal.clone()).await,
            Leader::There(leader, _) => forward(cluster, process, leader, proposal.clone()).await,
            Leader::Unknown => WriteAttempt::NotLeader,
        };
        match retries.next_action(&attempt, now() - started) {
            RetryAction::Backoff(delay) => sleep(delay).await,
            RetryAction::AwaitLeader(limit) => process.wait_for_leader_change(limit).await,
            RetryAction::Finish => break attempt,
        }
    };
    match last.into_result() {
        Ok(WriteResult { position, verdict }) => WriteOutcome::Answered(EntryResult {
            position,
            verdict: Some(verdict),
        }),
        Err(ProposeError::OutcomeUnknown(_)) => WriteOutcome::Unknown,
        Err(_) => WriteOutcome::NotLeader,
    }
}

async fn forward(cluster: &Cluster, process: &Process, leader: NodeId, proposal: Proposal) -> WriteAttempt {
    let route = Route {
        from: process.id,
        to: leader,
        may_repeat: false,
    };
    let handle = move |leader| append(leader, proposal.clone());
    // `ForwardWait` gives up before this timeout expires.
    let mut response = pin!(cluster.call(route, 2 * TIMEOUTS.commit, handle));
    let mut forwarding = ForwardWait::new(TIMEOUTS);
    loop {
        if let Ok(response) = timeout(FORWARD_GRACE, &mut response).await {
            return response.unwrap_or_else(|error| WriteAttempt::Unknown(error.to_string()));
        }
        let is_replaced = process.metrics().current_leader.is_some_and(|id| id != leader);
        // The simulated network sends immediately, so there is nothing to cancel.
        if let Some(attempt) = forwarding.tick(is_replaced, || false) {
            return attempt;
        }
    }
}

async fn append(process: Process, mut proposal: Proposal) -> WriteAttempt {
    let elapsed = i64::try_from(now().since_start().as_millis()).unwrap_or(i64::MAX);
    let clock_error = *process.clock_error.lock();
    proposal.proposed_at = Timestamp::from_millis(START_UNIX_MILLIS + elapsed + clock_error);
    let commit = async {
        let payload = ProposalPayload(Arc::new(proposal));
        let mut results = process
            .raft
            .client_write_many([payload], WriteOption::default())
            .await?;
        results.next().await.unwrap_or(Err(Fatal::Stopped))
    };
    match timeout(TIMEOUTS.commit, commit).await {
        Ok(result) => WriteAttempt::from_raft_result(result, |EntryResult { position, verdict }| {
            WriteAttempt::from_applied_entry(position, verdict)
        }),
        Err(_) => WriteAttempt::Unknown("no commit in time".to_owned()),
    }
}
