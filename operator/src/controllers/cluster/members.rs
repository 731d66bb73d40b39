//! Raft membership and quorum, as the nodes report them.

use confman_api::internal::{MemberRole, MemberStatus, NodeStatus};

use super::model::Observed;

/// A member that lacks at most this many entries has caught up; under load it never lacks none.
const CAUGHT_UP: u64 = 1000;

/// The members as a leader sees them that most of them follow. Nothing is changed without one.
pub(crate) struct Members<'a> {
    leader: &'a NodeStatus,
    observed: &'a Observed,
}

impl<'a> Members<'a> {
    /// None while no majority of the voters follows a leader that answers.
    pub(crate) fn of(observed: &'a Observed) -> Option<Self> {
        let answers = observed.answers.iter().flatten();
        let leads = answers.filter(|status| status.role == MemberRole::Leader);
        let leader = leads.max_by_key(|status| status.term)?;
        follow(&observed.answers, leader, &leader.node_id).then_some(Self { leader, observed })
    }

    /// The member in the pod `ordinal`.
    pub(crate) fn at(&self, ordinal: usize) -> Option<&'a MemberStatus> {
        let address = &self.observed.nodes.get(ordinal)?.peer_address;
        self.leader.members.iter().find(|member| member.address == *address)
    }

    /// Whether the pod `ordinal` holds a voter.
    pub(crate) fn votes(&self, ordinal: usize) -> bool {
        self.at(ordinal)
            .is_some_and(|member| member.role != MemberRole::Learner)
    }

    /// Whether the leader is in the pod `ordinal`.
    pub(crate) fn leads(&self, ordinal: usize) -> bool {
        self.at(ordinal)
            .is_some_and(|member| member.node_id == self.leader.node_id)
    }

    /// Whether the node in the pod `ordinal` follows the leader and has what it has.
    pub(crate) fn is_well(&self, ordinal: usize) -> bool {
        let answer = self.observed.answers.get(ordinal).and_then(Option::as_ref);
        let (Some(member), Some(answer)) = (self.at(ordinal), answer) else {
            return false;
        };
        let follows = answer.node_id == member.node_id && answer.leader.as_ref() == Some(&self.leader.node_id);
        let lacks = self
            .leader
            .last_log_index
            .saturating_sub(member.matched_index.unwrap_or(0));
        follows && lacks <= CAUGHT_UP
    }

    /// Where the operator reaches the leader.
    pub(crate) fn leader_url(&self) -> Option<&'a str> {
        let leads = |ordinal: &usize| self.leads(*ordinal);
        let ordinal = (0..self.observed.nodes.len()).find(leads)?;
        Some(&self.observed.nodes[ordinal].courier_url)
    }

    /// Whether nobody is on the way in or out.
    pub(crate) fn is_settled(&self) -> bool {
        let mut surplus = wanted(self.observed)..self.observed.nodes.len();
        // One or two voters can spare nobody, and three soon will.
        let are_too_few = self.leader.members.len() < wanted(self.observed).min(3);
        !are_too_few && self.learner().is_none() && surplus.all(|ordinal| self.at(ordinal).is_none())
    }

    /// Whether one of them may lose its volume: at least three are wanted, and each votes, follows and has everything.
    pub(crate) fn can_lose_one(&self) -> bool {
        let wanted = wanted(self.observed);
        wanted > 2 && (0..wanted).all(|ordinal| self.votes(ordinal) && self.is_well(ordinal))
    }

    pub(crate) fn learner(&self) -> Option<&'a MemberStatus> {
        self.leader
            .members
            .iter()
            .find(|member| member.role == MemberRole::Learner)
    }

    pub(crate) fn voters(&self) -> usize {
        voters(self.leader).count()
    }
}

pub(crate) fn voters(status: &NodeStatus) -> impl Iterator<Item = &MemberStatus> {
    let members = status.members.iter();
    members.filter(|member| member.role != MemberRole::Learner)
}

/// Whether most of the voters that `best` names say that `leader` leads.
fn follow(answers: &[Option<NodeStatus>], best: &NodeStatus, leader: &str) -> bool {
    let says_so = |member: &&MemberStatus| {
        let mut said = answers.iter().flatten();
        said.any(|status| status.node_id == member.node_id && status.leader.as_deref() == Some(leader))
    };
    voters(best).filter(says_so).count() * 2 > voters(best).count()
}

/// Whether a majority of the voters follows one leader, which need not answer the operator.
pub(crate) fn is_available(answers: &[Option<NodeStatus>]) -> bool {
    let Some(best) = best_informed(answers) else {
        return false;
    };
    best.leader
        .as_deref()
        .is_some_and(|leader| follow(answers, best, leader))
}

/// The node that knows most about the others.
pub(crate) fn best_informed(answers: &[Option<NodeStatus>]) -> Option<&NodeStatus> {
    let known = |status: &&NodeStatus| {
        let leads = status.role == MemberRole::Leader;
        (status.term, leads, status.leader.is_some(), status.last_applied_index)
    };
    // What a removed member remembers says nothing.
    let is_member = |status: &&NodeStatus| status.members.iter().any(|member| member.node_id == status.node_id);
    answers.iter().flatten().filter(is_member).max_by_key(known)
}

pub(crate) fn wanted(observed: &Observed) -> usize {
    let replicas = usize::try_from(observed.cluster.spec.replicas).unwrap_or(1);
    replicas.min(observed.nodes.len())
}

/// How many pods there have to be: as many as are wanted, and those whose nodes are still members.
pub(crate) fn pods(observed: &Observed) -> i32 {
    let wanted = wanted(observed);
    if !observed.is_bootstrapped() && observed.recovery.is_none() {
        return observed.cluster.spec.replicas;
    }
    let needed = match Members::of(observed) {
        Some(members) => (0..observed.nodes.len())
            .rev()
            .find(|ordinal| members.at(*ordinal).is_some())
            .map_or(wanted, |last| wanted.max(last + 1)),
        // Nobody knows who is a member: none goes.
        None => wanted.max(observed.nodes.len()),
    };
    i32::try_from(needed).unwrap_or(observed.cluster.spec.replicas)
}
