//! What the others remember of this node. A volume that was restored from an old copy is whole and has forgotten what the
//! node has acknowledged since; only others can tell. A member that forgot may not vote: it could elect a leader without
//! entries that are committed.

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
use super::bootstrap::send_hello;
use super::peers::Peers;
use super::wire::HelloResponse;
pub use crate::compat::raft_log_integrity::*;

/// Longest time that a node waits for a majority before it takes part without a vote.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(5);
/// Between two rounds of questions.
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// This node has forgotten entries that it had acknowledged.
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

/// Whether this node votes: not before it knows that it has forgotten nothing. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct VoteGate(Arc<AtomicBool>);

impl VoteGate {
    /// From now on.
    pub fn open(&self) {
        self.0.store(true, Ordering::Release);
    }

    /// True if it does.
    pub fn is_open(&self) -> bool {
        self.0.load(Ordering::Acquire)
    }
}

/// What is on the volume of this node before it takes part.
#[derive(Clone, Debug, Default)]
pub struct PersistedRaftState {
    /// Index of the last entry of its log; 0 if there is none.
    last_index: u64,
    /// Term that it has voted in.
    term: u64,
    /// The newest that it knows of.
    membership: Membership,
}

impl PersistedRaftState {
    /// Reads it.
    ///
    /// # Errors
    /// If the storage cannot be read.
    pub async fn read(log: &mut LogStore, state_machine: &mut StateMachine) -> io::Result<Self> {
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

    /// True if the node was a member, or has voted, before.
    pub fn was_used(&self) -> bool {
        self.last_index > 0 || self.term > 0 || self.member_count() > 0
    }

    /// Asks the other members, before this node takes part, whether one knows more of this node than the node itself. The leader knows
    /// it from its own term, a former leader from the time it led, everybody from the last comparison of the replicas. A leader of a
    /// term that this node has left knows nothing.
    ///
    /// Nodes of a cluster that starts as a whole are not all there at once, so it asks again until most voters have answered, this node
    /// included, or five seconds are over. True if a majority has.
    ///
    /// # Errors
    /// If one knows more.
    pub async fn check(&self, peers: &Peers) -> Result<bool, LogLossError> {
        let deadline = Instant::now() + CONFIRM_TIMEOUT;
        loop {
            let responses = self.query_members(peers).await;
            let is_confirmed = self.is_confirmed(peers.local_node().node_id, &responses)?;
            // The only voter gives its learners time to object: on a newer volume they may vote.
            let has_response = !responses.is_empty() || self.member_count() <= 1;
            if is_confirmed && has_response || Instant::now() >= deadline {
                return Ok(is_confirmed);
            }
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }

    /// For a node that takes part before a majority has answered: a leader may send it what it lacks, but it neither votes nor asks for
    /// votes until it knows that it has forgotten nothing. It stops if it has.
    pub fn check_before_voting(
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
                // After the answers: what they know of may have come from a leader meanwhile.
                if self.refresh(&raft, &mut log).await.is_err() {
                    // The log has ended the node.
                    return;
                }
                match self.is_confirmed(peers.local_node().node_id, &responses) {
                    Ok(true) => break,
                    Ok(false) => tokio::time::sleep(RETRY_DELAY).await,
                    Err(forgotten) => {
                        tracing::error!(%forgotten, "this node cannot continue");
                        // It has stopped already if this fails.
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

    /// What is said at the address of each other member, where somebody answers. Learners too: one of them may lead by now.
    async fn query_members(&self, peers: &Peers) -> BTreeMap<NodeId, HelloResponse> {
        let others = self
            .membership
            .nodes()
            .filter(|(id, _)| **id != peers.local_node().node_id);
        let requests = others.map(async |(id, member)| {
            let response = send_hello(peers, &member.address, Bytes::new()).await.ok()?;
            Some((*id, response))
        });
        futures::future::join_all(requests)
            .await
            .into_iter()
            .flatten()
            .collect()
    }

    /// True if those who answered and this node, `own`, are a majority of the voters. Of two sets either will do: the others may have
    /// ended the change, and need this vote.
    fn is_confirmed(&self, own: NodeId, responses: &BTreeMap<NodeId, HelloResponse>) -> Result<bool, LogLossError> {
        for (id, member) in self.membership.nodes() {
            responses
                .get(id)
                .map_or(Ok(()), |response| self.check_response(member, response))?;
        }
        // A node that has taken a member's place speaks for it, or a member that missed the change could never vote. Not while it is empty.
        let vouches = |id: NodeId| {
            id == own
                || responses
                    .get(&id)
                    .is_some_and(|response| response.node_id == id || !response.empty)
        };
        let has_majority =
            |voters: &BTreeSet<NodeId>| voters.iter().filter(|id| vouches(**id)).count() > voters.len() / 2;
        Ok(self.member_count() == 0 || self.membership.get_joint_config().iter().any(has_majority))
    }

    fn check_response(&self, member: &Member, response: &HelloResponse) -> Result<(), LogLossError> {
        let by_leader = if response.term >= self.term {
            response.matched_index
        } else {
            0
        };
        let known = by_leader.max(response.kept_index);
        if known <= self.last_index {
            return Ok(());
        }
        Err(LogLossError {
            member: member.address.clone(),
            known,
            own: self.last_index,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Whether node 1 of four members may vote once the members `answering` have answered.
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
        persisted.is_confirmed(1, &responses).expect("nothing is forgotten")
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
