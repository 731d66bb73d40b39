//! Checks at startup that this node has not lost log entries that it acknowledged.
//!
//! A volume restored from an old copy looks intact, so only the other members can detect the loss. Such a node must not
//! vote, because it could elect a leader that lacks committed entries.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use confman_store::types::{Membership, NodeId};
use confman_store::{LogStore, Member, StateMachine};
use openraft::StorageHelper;
use openraft::async_runtime::WatchReceiver as _;
use openraft::storage::{RaftLogReader as _, RaftLogStorage as _, RaftStateMachine as _};
use tokio::time::Instant;

use super::Raft;
use super::peers::{Peers, send_hello};
use super::wire::HelloResponse;

/// How long a node waits for a majority before it starts without voting.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(5);
/// Delay between rounds of `Hello` RPCs.
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// This node has lost log entries that it had acknowledged.
#[derive(Debug, thiserror::Error)]
#[error(
    "the member at {member} knows that this node had the log up to index {known}, but its log ends at {own}: the volume was \
     restored from an old copy, or has lost what was written to it. It must not vote after data loss. Empty the data \
     directory, so that this node joins as a new member"
)]
pub struct LogLossError {
    member: String,
    known: u64,
    own: u64,
}

/// Keeps this node from voting until its log is confirmed intact. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct VoteGate(Arc<AtomicBool>);

impl VoteGate {
    pub(crate) fn open(&self) {
        self.0.store(true, Ordering::Release);
    }

    pub(crate) fn is_open(&self) -> bool {
        self.0.load(Ordering::Acquire)
    }
}

/// The Raft state found on this node's volume at startup.
#[derive(Clone, Debug, Default)]
pub(crate) struct PersistedRaftState {
    /// Index of the last log entry, or 0.
    last_index: u64,
    term: u64,
    /// The newest membership in the log or the state.
    membership: Membership,
}

impl PersistedRaftState {
    /// Reads the state from the store.
    ///
    /// # Errors
    /// Fails if the storage cannot be read.
    pub(crate) async fn read(log: &mut LogStore, state_machine: &mut StateMachine) -> io::Result<Self> {
        let last = log.get_log_state().await?.last_log_id;
        let vote = log.read_vote().await?;
        let (applied, in_state) = state_machine.applied_state().await?;
        let first = applied.map_or(0, |applied| applied.index + 1);
        let in_log = StorageHelper::new(log, state_machine)
            .last_membership_in_log(first)
            .await;
        let in_log = in_log.map_err(io::Error::other)?;
        let membership = in_log.last().unwrap_or(&in_state);
        Ok(Self {
            last_index: last.max(applied).map_or(0, |last| last.index),
            term: vote.map_or(0, |vote| vote.leader_id.term),
            membership: membership.membership().clone(),
        })
    }

    /// Returns `true` if this node has ever been a member or voted.
    pub(crate) fn was_used(&self) -> bool {
        self.last_index > 0 || self.term > 0 || self.member_count() > 0
    }

    /// Queries the other members for entries that this node acknowledged but that its log lacks. The leader knows them
    /// from replication in its current term, a former leader from its time as leader, and every member from the last
    /// consistency check. Replication progress from an older term is ignored.
    ///
    /// Nodes do not all start at once, so this retries for up to five seconds. Returns `true` if a majority of the
    /// voters, including this node, has confirmed that the log is intact.
    ///
    /// # Errors
    /// Fails if a member knows of entries that this node has lost.
    pub(crate) async fn confirm_log_intact(&self, peers: &Peers) -> Result<bool, LogLossError> {
        let deadline = Instant::now() + CONFIRM_TIMEOUT;
        loop {
            let responses = self.query_members(peers).await;
            let is_confirmed = self.is_confirmed(peers.local_node().node_id, &responses)?;
            // A sole voter still waits for a response from its learners: if its volume is an old copy, they may have
            // become voters since.
            let has_response = !responses.is_empty() || self.member_count() <= 1;
            if is_confirmed && has_response || Instant::now() >= deadline {
                return Ok(is_confirmed);
            }
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }

    /// Keeps checking after [`Self::confirm_log_intact`] found no majority. Meanwhile the node accepts entries from a
    /// leader, but neither votes nor campaigns. Shuts Raft down if entries turn out to be lost.
    pub(crate) fn check_before_voting(
        mut self,
        raft: Raft,
        mut log: LogStore,
        peers: Peers,
        vote_gate: VoteGate,
    ) -> impl Future<Output = ()> + Send + 'static {
        tracing::warn!("this node may not vote yet: too few members have confirmed that its log is intact");
        raft.runtime_config().elect(false);
        async move {
            loop {
                let responses = self.query_members(&peers).await;
                // Refresh after the responses, because they may refer to entries that a leader has just sent.
                if self.refresh(&raft, &mut log).await.is_err() {
                    // The log failure has already stopped the node.
                    return;
                }
                match self.is_confirmed(peers.local_node().node_id, &responses) {
                    Ok(true) => break,
                    Ok(false) => tokio::time::sleep(RETRY_DELAY).await,
                    Err(log_loss) => {
                        tracing::error!(forgotten = %log_loss, "this node cannot continue");
                        // An error means that Raft has already stopped.
                        let _ = raft.shutdown().await;
                        return;
                    }
                }
            }
            tracing::info!("this node may vote");
            vote_gate.open();
            raft.runtime_config().elect(true);
        }
    }

    async fn refresh(&mut self, raft: &Raft, log: &mut LogStore) -> io::Result<()> {
        let last = log.get_log_state().await?.last_log_id;
        self.last_index = self.last_index.max(last.map_or(0, |last| last.index));
        let metrics = raft.metrics();
        let metrics = metrics.borrow_watched();
        self.term = self.term.max(metrics.current_term);
        let membership = metrics.membership_config.membership();
        if membership.nodes().next().is_some() {
            self.membership.clone_from(membership);
        }
        Ok(())
    }

    fn member_count(&self) -> usize {
        self.membership.nodes().count()
    }

    /// Sends `Hello` to every other member and collects the responses. Includes learners, since one may have become the
    /// leader in the meantime.
    async fn query_members(&self, peers: &Peers) -> BTreeMap<NodeId, HelloResponse> {
        let own = peers.local_node().node_id;
        let others = self.membership.nodes().filter(|(id, _)| **id != own);
        let requests = others.map(async |(id, member)| {
            let response = send_hello(peers, &member.address, Bytes::new()).await.ok()?;
            Some((*id, response))
        });
        let responses = futures::future::join_all(requests).await;
        responses.into_iter().flatten().collect()
    }

    /// Returns `true` if the responders and this node, `own`, are a majority of the voters. In a joint configuration, a
    /// majority of either set suffices: the other members may have completed the change, and need this node's vote.
    /// Fails if a response shows that entries were lost.
    fn is_confirmed(&self, own: NodeId, responses: &BTreeMap<NodeId, HelloResponse>) -> Result<bool, LogLossError> {
        for (id, member) in self.membership.nodes() {
            responses
                .get(id)
                .map_or(Ok(()), |response| self.check_response(member, response))?;
        }
        // A response from another, non-empty node at a member's address counts as that member's. Otherwise a node that
        // missed the replacement could never vote.
        let has_confirmed =
            |id: NodeId| id == own || responses.get(&id).is_some_and(|it| it.node_id == id || !it.empty);
        let has_majority =
            |voters: &BTreeSet<NodeId>| voters.iter().filter(|id| has_confirmed(**id)).count() > voters.len() / 2;
        Ok(self.member_count() == 0 || self.membership.get_joint_config().iter().any(has_majority))
    }

    fn check_response(&self, member: &Member, response: &HelloResponse) -> Result<(), LogLossError> {
        let matched_index = if response.term >= self.term {
            response.matched_index
        } else {
            0
        };
        let acked_index = matched_index.max(response.kept_index);
        if acked_index <= self.last_index {
            return Ok(());
        }
        Err(LogLossError {
            member: member.address.clone(),
            known: acked_index,
            own: self.last_index,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether node 1 of four members may vote once the `responding` members have responded.
    fn may_vote(voters: &[&[NodeId]], responding: &[NodeId]) -> bool {
        let member = |id| Member {
            address: format!("node-{id}:7000"),
        };
        let members: BTreeMap<_, _> = (1..=4).map(|id| (id, member(id))).collect();
        let voters = voters.iter().map(|set| set.iter().copied().collect()).collect();
        let persisted = PersistedRaftState {
            membership: Membership::new(voters, members).expect("each voter is a member"),
            ..PersistedRaftState::default()
        };
        let response = |node_id| HelloResponse {
            node_id,
            ..HelloResponse::default()
        };
        let responses = responding.iter().map(|id| (*id, response(*id))).collect();
        persisted.is_confirmed(1, &responses).expect("no entries are lost")
    }

    #[test]
    fn learners_neither_block_nor_allow_voting() {
        assert!(may_vote(&[&[1]], &[]));
        assert!(may_vote(&[&[1, 2, 3]], &[2]));
        assert!(!may_vote(&[&[1, 2, 3]], &[4]));
    }

    #[test]
    fn joint_config_accepts_majority_of_new_voters() {
        assert!(may_vote(&[&[1, 2, 3], &[1, 2, 4]], &[4]));
        assert!(!may_vote(&[&[1, 2, 3], &[1, 2, 4]], &[]));
    }
}
