//! Who is a member: what admins ask of the leader, and what the leader does by itself.
//!
//! A member joins as a learner, and votes once it has caught up. Nobody joins with a log of their own: a node that was a
//! member comes back with an empty volume and so under another id, and takes its own place in one change. A change whose
//! new voters have no majority that answers is refused, since it would never end.
//!
//! Who was removed stays in the state for ever and never joins again. So a vote that it gives, having forgotten earlier ones,
//! counts in no set of voters but those before its end, and a majority of those needs another member that knows of the end.

pub(super) mod error;
mod upkeep;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use confman_api::limits;
use confman_core::principal::Principal;
use confman_replication::leader::retry_after;
use confman_replication::membership::{
    self as plan, CHANGE_TIMEOUT, JoinDecision, MembershipAction, QUORUM_TIMEOUT, RemovalPlan, VolumeInfo,
};
use confman_replication::progress::has_quorum;
use confman_store::types::{LogId, NodeId};
use confman_store::{Member, StateReader, TypeConfig};
use openraft::async_runtime::WatchReceiver as _;
use openraft::errors::{Fatal, RaftError};
use openraft::{ChangeMembers, RaftMetrics};
use tokio::sync::Mutex;
use tokio::time::Instant;
use tonic::Status;

pub use self::error::{Changed, MembershipError};
use self::error::{from_status, refused};
use super::Raft;
use super::bootstrap::ask_who;
use super::handover;
use super::leadership::{is_member, leader};
use super::peers::Peers;
use super::wire::{Frame, HelloResponse, MembershipAsk, MembershipRequest, MembershipResponse};

/// How long one node waits for another that changes the membership.
const CALL_TIMEOUT: Duration = Duration::from_secs(15);

type View = plan::ObservedMembership<LogId>;

/// Changes the membership. Cheap to clone.
#[derive(Clone)]
pub struct Membership {
    inner: Arc<Inner>,
}

struct Inner {
    raft: Raft,
    peers: Peers,
    state: StateReader,
    /// Two changes at once must not both look and change.
    one_at_a_time: Mutex<()>,
    /// Nodes that were found where a member is silent and that cannot take its place.
    refused: parking_lot::Mutex<BTreeSet<NodeId>>,
}

impl Membership {
    /// Of the cluster that `raft` takes part in.
    pub fn new(raft: Raft, peers: Peers, state: StateReader) -> Self {
        Self {
            inner: Arc::new(Inner {
                raft,
                peers,
                state,
                one_at_a_time: Mutex::new(()),
                refused: parking_lot::Mutex::default(),
            }),
        }
    }

    /// Does what `by` asks, on whichever node leads. May be asked again: a member that is there is answered as there, one
    /// that is gone is not found.
    pub async fn change(&self, ask: &MembershipAsk, by: &Principal) -> Result<Changed, MembershipError> {
        let by = by.to_string();
        let began = Instant::now();
        loop {
            let tried = match leader(&self.inner.raft) {
                Some((id, _)) if id == *self.inner.raft.node_id() => self.change_here(ask, &by).await,
                Some((id, member)) => self.change_there(id, &member, ask, &by).await,
                None => Err(MembershipError::NoLeader),
            };
            match (tried, retry_after(began.elapsed(), limits::LEADER_WAIT.duration())) {
                (Err(MembershipError::NoLeader), Some(pause)) => tokio::time::sleep(pause).await,
                (tried, _) => return tried,
            }
        }
    }

    async fn change_there(
        &self,
        id: NodeId,
        member: &Member,
        ask: &MembershipAsk,
        by: &str,
    ) -> Result<Changed, MembershipError> {
        let clients = self.inner.peers.member(id, member).ok_or(MembershipError::NoLeader)?;
        let mut control = clients.control;
        let request = MembershipRequest {
            ask: Some(ask.clone()),
            by: by.to_owned(),
        };
        let answer = tokio::time::timeout(CALL_TIMEOUT, control.membership(Frame::of(&request))).await;
        let answer = answer.map_err(|_| MembershipError::Unknown("the leader does not answer".to_owned()))?;
        let response: Result<MembershipResponse, Status> = answer.and_then(|frame| frame.into_inner().read());
        response.map_err(|status| from_status(&status))?.read()
    }

    /// Does what `by` asks if this node leads.
    pub async fn change_here(&self, ask: &MembershipAsk, by: &str) -> Result<Changed, MembershipError> {
        let _turn = self.inner.one_at_a_time.lock().await;
        let mut view = self.view().ok_or(MembershipError::NoLeader)?;
        if let MembershipAction::FinishJoint { voters } = view.next_action() {
            // What an earlier leader has begun is decided; only then is it clear who is a member.
            self.submit(&view, ChangeMembers::ReplaceAllVoters(voters)).await?;
            view = self.view().ok_or(MembershipError::NoLeader)?;
        }
        tracing::info!(by, ?ask, "a change of the cluster is asked for");
        match ask {
            MembershipAsk::Add(address) => self.add(&view, address).await,
            MembershipAsk::Remove(id) => self.remove(&view, *id).await,
            MembershipAsk::Transfer(to) => self.transfer(&view, *to).await,
        }
    }

    /// True if this node is a member: the others do not change the cluster, whatever certificates they still have.
    pub fn knows(&self, id: NodeId) -> bool {
        is_member(&self.inner.raft, id)
    }

    async fn add(&self, view: &View, address: &str) -> Result<Changed, MembershipError> {
        let found = self.who_is_at(view, address).await;
        let found = found.map_err(|reason| MembershipError::Refused(format!("{address} cannot join: {reason}")))?;
        let id = found.node_id;
        match view.check_join(id, address, found.empty, limits::MEMBERS.value) {
            JoinDecision::Add => self.add_learner(view, id, address).await,
            JoinDecision::Voter => Ok(Changed::Voter(id)),
            JoinDecision::Learner => Ok(Changed::Learner(id)),
            JoinDecision::Refused(reason) => Err(MembershipError::Refused(reason)),
        }
    }

    async fn add_learner(&self, view: &View, id: NodeId, address: &str) -> Result<Changed, MembershipError> {
        tracing::info!(node = id, address, "a member joins as a learner");
        let member = Member {
            address: address.to_owned(),
        };
        self.submit(view, ChangeMembers::AddNodes([(id, member)].into()))
            .await?;
        Ok(Changed::Learner(id))
    }

    async fn remove(&self, view: &View, id: NodeId) -> Result<Changed, MembershipError> {
        let change = match view.plan_removal(id) {
            RemovalPlan::NotFound => return Err(MembershipError::NotFound(id)),
            RemovalPlan::Learner => ChangeMembers::RemoveNodes([id].into()),
            RemovalPlan::Voter(voters) => {
                self.check_quorum(&voters).await?;
                ChangeMembers::ReplaceAllVoters(voters)
            }
            RemovalPlan::Leader(voters) => {
                self.check_quorum(&voters).await?;
                // It goes by the hand of its successor, so that writers wait for a message and not for an election.
                self.give_away().await?;
                return Err(MembershipError::NoLeader);
            }
        };
        self.submit(view, change).await?;
        Ok(Changed::Removed(id))
    }

    async fn transfer(&self, view: &View, to: NodeId) -> Result<Changed, MembershipError> {
        if to == view.own {
            return Ok(Changed::Leads(to));
        }
        if to == 0 {
            return self.give_away().await.map(Changed::Leads);
        }
        if !view.voters().contains(&to) {
            return Err(MembershipError::NotFound(to));
        }
        // Once offered, the leadership cannot be taken back: nothing is written until somebody has it.
        if !handover::can_lead(&self.inner.raft, to) {
            let detail = format!("node {to} does not answer, or lacks entries; the leadership stays");
            return Err(MembershipError::Refused(detail));
        }
        match handover::hand_over_to(&self.inner.raft, to).await {
            Some(led) if led == to => Ok(Changed::Leads(to)),
            Some(led) => Err(MembershipError::Refused(format!("node {led} leads instead"))),
            None => Err(not_taken()),
        }
    }

    async fn give_away(&self) -> Result<NodeId, MembershipError> {
        let Some(successor) = handover::best_voter(&self.inner.raft, |_| true) else {
            let detail = "no other voter that answers could lead".to_owned();
            return Err(MembershipError::Refused(detail));
        };
        let led = handover::hand_over_to(&self.inner.raft, successor).await;
        led.ok_or_else(not_taken)
    }

    /// Refuses a change after which no majority of `voters` answers: it would never end. They are asked now, since what was
    /// heard of a node that has just died says nothing.
    async fn check_quorum(&self, voters: &BTreeSet<NodeId>) -> Result<(), MembershipError> {
        let raft = &self.inner.raft;
        let asked = Instant::now();
        let stopped = |error: Fatal<TypeConfig>| MembershipError::Unknown(error.to_string());
        raft.trigger().heartbeat().await.map_err(stopped)?;
        let voters = voters.clone();
        let majority = move |metrics: &RaftMetrics<TypeConfig>| has_quorum(metrics, &voters, asked.elapsed());
        let answered = raft
            .wait(Some(QUORUM_TIMEOUT))
            .metrics(majority, "a majority of the new voters")
            .await;
        answered.map(drop).map_err(|_| {
            let detail = "the change would lose quorum; start what is down, or remove that first";
            MembershipError::Refused(detail.to_owned())
        })
    }

    /// The node at `address`, where `empty` says whether its volume lets it join.
    async fn who_is_at(&self, view: &View, address: &str) -> Result<HelloResponse, String> {
        let found = ask_who(&self.inner.peers, address, Bytes::new()).await?;
        let needed = self.inner.state.cluster_version();
        if found.understood() < needed {
            return Err(format!(
                "its binary supports cluster version {}, and the cluster is at {needed}; run the same version \
                 as the members",
                found.understood()
            ));
        }
        let volume = VolumeInfo {
            id: found.node_id,
            is_empty: found.empty,
            voted_for: found.voted_for,
        };
        let empty = view.counts_as_empty(volume, |id| self.inner.state.was_removed(id));
        Ok(HelloResponse { empty, ..found })
    }

    /// The membership; none if this node does not lead.
    fn view(&self) -> Option<View> {
        let metrics = self.inner.raft.metrics().borrow_watched().clone();
        plan::observe(&metrics, |member| member.address.clone())
    }

    /// Changes the membership, if it still is the one that was looked at.
    async fn submit(&self, view: &View, change: ChangeMembers<NodeId, Member>) -> Result<(), MembershipError> {
        let change = self
            .inner
            .raft
            .change_membership_if(change, false, [plan::unchanged_precondition(view)]);
        match tokio::time::timeout(CHANGE_TIMEOUT, change).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(RaftError::APIError(error))) => Err(self.was_begun(view, refused(error))),
            Ok(Err(RaftError::Fatal(fatal))) => Err(MembershipError::Unknown(fatal.to_string())),
            Err(_) => Err(MembershipError::Unknown("no quorum confirmed it in time".to_owned())),
        }
    }

    /// A change has two steps: whoever loses the leadership between them has changed something.
    fn was_begun(&self, view: &View, error: MembershipError) -> MembershipError {
        let now = *self
            .inner
            .raft
            .server_metrics()
            .borrow_watched()
            .membership_config
            .log_id();
        if error == MembershipError::NoLeader && now != view.log_id {
            return MembershipError::Unknown("the leader changed during the operation".to_owned());
        }
        error
    }
}

fn not_taken() -> MembershipError {
    MembershipError::Unknown("the leadership transfer has not completed yet".to_owned())
}
