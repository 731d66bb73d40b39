//! Changes the cluster's membership on request; `reconcile` makes the changes that the leader starts itself.
//!
//! A member joins as a learner, and is promoted once it has caught up. Only empty nodes may join: a former member
//! returns with an empty volume, and so with a new ID, which replaces its old ID in one change. A change is rejected if
//! no majority of the new voters responds, since it could never complete.
//!
//! Removed IDs are recorded in the state forever and never rejoin. A removed node's vote therefore counts only in voter
//! sets from before its removal. That is harmless even if the node has lost its earlier votes, because any majority of
//! such a set includes another member that knows of the removal.

mod error;
mod reconcile;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use confman_api::limits;
use confman_core::cluster_version::MIN_SERVING_VERSION;
use confman_core::principal::Principal;
use confman_replication::leader::leader_retry_delay;
use confman_replication::membership::{
    self as plan, CHANGE_TIMEOUT, JoinDecision, MembershipAction, QUORUM_TIMEOUT, RemovalPlan, VolumeInfo,
};
use confman_replication::progress::Probe;
use confman_store::types::{LogId, NodeId};
use confman_store::{Member, StateReader, TypeConfig};
use openraft::async_runtime::WatchReceiver as _;
use openraft::errors::{Fatal, RaftError};
use openraft::{ChangeMembers, RaftMetrics};
use tokio::sync::Mutex;
use tokio::time::Instant;
use tonic::Status;

pub use self::error::{MembershipError, MembershipOutcome};
use self::error::{from_raft_error, from_status};
use super::Raft;
use super::leader_transfer;
use super::leadership::{current_leader, is_member};
use super::peers::{Peers, send_hello};
use super::wire::{Frame, HelloResponse, MembershipAsk, MembershipRequest, MembershipResponse};

/// Timeout for a change that is forwarded to the leader.
const FORWARD_TIMEOUT: Duration = Duration::from_secs(15);

type MembershipSnapshot = plan::ObservedMembership<LogId>;

/// Adds and removes members, and transfers leadership. Cheap to clone.
#[derive(Clone)]
pub struct MembershipManager {
    inner: Arc<Inner>,
}

struct Inner {
    raft: Raft,
    peers: Peers,
    state: StateReader,
    /// Serialises changes, so that each is planned against the membership that it modifies.
    change_lock: Mutex<()>,
    /// Nodes already logged as unable to replace the unresponsive member at their address.
    logged_blocked: parking_lot::Mutex<BTreeSet<NodeId>>,
}

impl MembershipManager {
    pub fn new(raft: Raft, peers: Peers, state: StateReader) -> Self {
        Self {
            inner: Arc::new(Inner {
                raft,
                peers,
                state,
                change_lock: Mutex::new(()),
                logged_blocked: parking_lot::Mutex::default(),
            }),
        }
    }

    /// Performs a change requested by `by`, on whichever node leads. Safe to retry: adding an existing member reports
    /// its state, and removing a missing one returns `NotFound`.
    pub async fn change(&self, change: &MembershipAsk, by: &Principal) -> Result<MembershipOutcome, MembershipError> {
        let by = by.to_string();
        let began = Instant::now();
        loop {
            let result = match current_leader(&self.inner.raft) {
                Some((id, _)) if id == *self.inner.raft.node_id() => self.change_as_leader(change, &by).await,
                Some((id, member)) => self.forward_change(id, &member, change, &by).await,
                None => Err(MembershipError::NoLeader),
            };
            match (
                result,
                leader_retry_delay(began.elapsed(), limits::LEADER_WAIT_TIMEOUT.duration()),
            ) {
                (Err(MembershipError::NoLeader), Some(delay)) => tokio::time::sleep(delay).await,
                (result, _) => return result,
            }
        }
    }

    async fn forward_change(
        &self,
        id: NodeId,
        member: &Member,
        change: &MembershipAsk,
        by: &str,
    ) -> Result<MembershipOutcome, MembershipError> {
        let clients = self
            .inner
            .peers
            .clients_for(id, member)
            .ok_or(MembershipError::NoLeader)?;
        let mut control = clients.control;
        let request = MembershipRequest {
            ask: Some(change.clone()),
            by: by.to_owned(),
        };
        let result = tokio::time::timeout(FORWARD_TIMEOUT, control.membership(Frame::from_message(&request))).await;
        let result = result.map_err(|_| MembershipError::Unknown("the leader does not answer".to_owned()))?;
        let response: Result<MembershipResponse, Status> = result.and_then(|frame| frame.into_inner().into_message());
        response.map_err(|status| from_status(&status))?.into_outcome()
    }

    /// Performs a change requested by `by`, if this node leads.
    pub(crate) async fn change_as_leader(
        &self,
        change: &MembershipAsk,
        by: &str,
    ) -> Result<MembershipOutcome, MembershipError> {
        let _guard = self.inner.change_lock.lock().await;
        let mut view = self.observe_membership().ok_or(MembershipError::NoLeader)?;
        if let MembershipAction::FinishJoint { voters } = view.next_action() {
            // First complete a joint change that an earlier leader began, so that the membership is unambiguous.
            self.commit_change(&view, ChangeMembers::ReplaceAllVoters(voters))
                .await?;
            view = self.observe_membership().ok_or(MembershipError::NoLeader)?;
        }
        tracing::info!(by, ask = ?change, "a change of the cluster is asked for");
        match change {
            MembershipAsk::Add(address) => self.add(&view, address).await,
            MembershipAsk::Remove(id) => self.remove(&view, *id).await,
            MembershipAsk::Transfer(to) => self.transfer(&view, *to).await,
        }
    }

    /// Returns `true` if `id` is a member. Other nodes may not change the cluster, even with a valid certificate.
    pub fn contains(&self, id: NodeId) -> bool {
        is_member(&self.inner.raft, id)
    }

    async fn add(&self, view: &MembershipSnapshot, address: &str) -> Result<MembershipOutcome, MembershipError> {
        let node = self.probe_node(view, address).await;
        let node = node.map_err(|reason| MembershipError::Refused(format!("{address} cannot join: {reason}")))?;
        let id = node.node_id;
        match view.check_join(id, address, node.empty, limits::MEMBERS.value) {
            JoinDecision::Add => self.add_learner(view, id, address).await,
            JoinDecision::Voter => Ok(MembershipOutcome::Voter(id)),
            JoinDecision::Learner => Ok(MembershipOutcome::Learner(id)),
            JoinDecision::Refused(reason) => Err(MembershipError::Refused(reason)),
        }
    }

    async fn add_learner(
        &self,
        view: &MembershipSnapshot,
        id: NodeId,
        address: &str,
    ) -> Result<MembershipOutcome, MembershipError> {
        tracing::info!(node = id, address, "a member joins as a learner");
        let member = Member {
            address: address.to_owned(),
        };
        self.commit_change(view, ChangeMembers::AddNodes([(id, member)].into()))
            .await?;
        Ok(MembershipOutcome::Learner(id))
    }

    async fn remove(&self, view: &MembershipSnapshot, id: NodeId) -> Result<MembershipOutcome, MembershipError> {
        let change = match view.plan_removal(id) {
            RemovalPlan::NotFound => return Err(MembershipError::NotFound(id)),
            RemovalPlan::Learner => ChangeMembers::RemoveNodes([id].into()),
            RemovalPlan::Voter(voters) => {
                self.check_quorum(&voters).await?;
                ChangeMembers::ReplaceAllVoters(voters)
            }
            RemovalPlan::Leader(voters) => {
                self.check_quorum(&voters).await?;
                // Transfer leadership first and let the successor remove this node, which spares writers an election.
                self.transfer_to_best_voter().await?;
                return Err(MembershipError::NoLeader);
            }
        };
        self.commit_change(view, change).await?;
        Ok(MembershipOutcome::Removed(id))
    }

    async fn transfer(&self, view: &MembershipSnapshot, to: NodeId) -> Result<MembershipOutcome, MembershipError> {
        if to == view.own {
            return Ok(MembershipOutcome::Leads(to));
        }
        if to == 0 {
            return self.transfer_to_best_voter().await.map(MembershipOutcome::Leads);
        }
        if !view.voters().contains(&to) {
            return Err(MembershipError::NotFound(to));
        }
        // Writes stop until a transfer completes or expires, so check the target first.
        let raft = &self.inner.raft;
        if !(leader_transfer::passes_probe(raft, to).await && leader_transfer::can_lead(raft, to)) {
            let detail = format!("node {to} does not answer, or lacks entries; the leadership stays");
            return Err(MembershipError::Refused(detail));
        }
        match leader_transfer::transfer_leadership_to(raft, to).await {
            Some(new_leader) if new_leader == to => Ok(MembershipOutcome::Leads(to)),
            Some(new_leader) => Err(MembershipError::Refused(format!("node {new_leader} leads instead"))),
            None => Err(incomplete_transfer_error()),
        }
    }

    async fn transfer_to_best_voter(&self) -> Result<NodeId, MembershipError> {
        let Some(successor) = leader_transfer::find_successor(&self.inner.raft, |_| true).await else {
            let detail = "no other voter that answers could lead".to_owned();
            return Err(MembershipError::Refused(detail));
        };
        let new_leader = leader_transfer::transfer_leadership_to(&self.inner.raft, successor).await;
        new_leader.ok_or_else(incomplete_transfer_error)
    }

    /// Rejects a change that could never complete, because no majority of the new `voters` stores entries.
    async fn check_quorum(&self, voters: &BTreeSet<NodeId>) -> Result<(), MembershipError> {
        let raft = &self.inner.raft;
        let probe = Probe::start(&raft.metrics().borrow_watched());
        let stopped = |error: Fatal<TypeConfig>| MembershipError::Unknown(error.to_string());
        raft.trigger().heartbeat().await.map_err(stopped)?;
        let voters = voters.clone();
        let majority = move |metrics: &RaftMetrics<TypeConfig>| probe.has_quorum(metrics, &voters);
        let reached = raft
            .wait(Some(QUORUM_TIMEOUT))
            .metrics(majority, "a majority of the new voters")
            .await;
        reached.map(drop).map_err(|_| {
            let detail = "the change would lose quorum; start what is down, or remove that first";
            MembershipError::Refused(detail.to_owned())
        })
    }

    /// Sends `Hello` to the node at `address`, and fails if its binary is too old for the cluster. In the result,
    /// `empty` is `true` if the node's volume allows it to join.
    async fn probe_node(&self, view: &MembershipSnapshot, address: &str) -> Result<HelloResponse, String> {
        let hello = send_hello(&self.inner.peers, address, Bytes::new()).await?;
        let needed = self.inner.state.cluster_version().max(MIN_SERVING_VERSION);
        if hello.supported_version() < needed {
            return Err(format!(
                "its binary supports cluster version {}, and the cluster needs {needed}; run the same version \
                 as the members",
                hello.supported_version()
            ));
        }
        let volume = VolumeInfo {
            id: hello.node_id,
            is_empty: hello.empty,
            voted_for: hello.voted_for,
        };
        let empty = view.counts_as_empty(volume, |id| self.inner.state.was_removed(id));
        Ok(HelloResponse { empty, ..hello })
    }

    /// Returns the current membership and replication progress, or `None` if this node does not lead.
    fn observe_membership(&self) -> Option<MembershipSnapshot> {
        let metrics = self.inner.raft.metrics().borrow_watched().clone();
        plan::observe(&metrics, |member| member.address.clone())
    }

    /// Applies `change`, provided that the membership still matches `view`.
    async fn commit_change(
        &self,
        view: &MembershipSnapshot,
        change: ChangeMembers<NodeId, Member>,
    ) -> Result<(), MembershipError> {
        let preconditions = [plan::unchanged_precondition(view)];
        let change = self.inner.raft.change_membership_if(change, false, preconditions);
        match tokio::time::timeout(CHANGE_TIMEOUT, change).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(RaftError::APIError(error))) => Err(self.classify_interrupted(view, from_raft_error(error))),
            Ok(Err(RaftError::Fatal(fatal))) => Err(MembershipError::Unknown(fatal.to_string())),
            Err(_) => Err(MembershipError::Unknown("no quorum confirmed it in time".to_owned())),
        }
    }

    /// Turns `NoLeader` into an unknown outcome if the membership has changed since `view`. A change takes two log
    /// entries, and leadership may have been lost between them.
    fn classify_interrupted(&self, view: &MembershipSnapshot, error: MembershipError) -> MembershipError {
        let metrics = self.inner.raft.server_metrics();
        let current = *metrics.borrow_watched().membership_config.log_id();
        if error == MembershipError::NoLeader && current != view.log_id {
            return MembershipError::Unknown("the leader changed during the operation".to_owned());
        }
        error
    }
}

fn incomplete_transfer_error() -> MembershipError {
    MembershipError::Unknown("the leadership transfer has not completed yet".to_owned())
}
