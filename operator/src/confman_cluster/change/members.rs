//! Who is a member, as the leader sees it, and the next step towards as many as the spec wants.

use confman_api::internal::{MemberRole, MemberStatus, NodeStatus};

use super::{Act, Change};
use crate::confman_cluster::names::Names;
use crate::confman_cluster::observe::Observed;

/// Reason of the condition while members come and go.
const SCALING: &str = "Scaling";
/// A member that lacks at most this many entries has caught up; under load it never lacks none.
const CAUGHT_UP: u64 = 1000;

/// The members as a leader sees them that most of them follow. Nothing is changed without one.
pub(in crate::confman_cluster) struct Members<'a> {
    leader: &'a NodeStatus,
    observed: &'a Observed,
}

impl<'a> Members<'a> {
    /// None while no majority of the voters follows a leader that answers.
    pub(in crate::confman_cluster) fn of(observed: &'a Observed) -> Option<Self> {
        let answers = observed.answers.iter().flatten();
        let leads = answers.filter(|status| status.role == MemberRole::Leader);
        let leader = leads.max_by_key(|status| status.term)?;
        follow(&observed.answers, leader, &leader.node_id).then_some(Self { leader, observed })
    }

    /// The member in the pod `ordinal`.
    fn at(&self, ordinal: usize) -> Option<&'a MemberStatus> {
        let address = &self.observed.nodes.get(ordinal)?.peer_address;
        self.leader.members.iter().find(|member| member.address == *address)
    }

    /// Whether the pod `ordinal` holds a voter.
    pub(super) fn votes(&self, ordinal: usize) -> bool {
        self.at(ordinal)
            .is_some_and(|member| member.role != MemberRole::Learner)
    }

    /// Whether the leader is in the pod `ordinal`.
    pub(super) fn leads(&self, ordinal: usize) -> bool {
        self.at(ordinal)
            .is_some_and(|member| member.node_id == self.leader.node_id)
    }

    /// Whether the node in the pod `ordinal` follows the leader and has what it has.
    pub(super) fn is_well(&self, ordinal: usize) -> bool {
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
    pub(super) fn leader_url(&self) -> Option<&'a str> {
        let leads = |ordinal: &usize| self.leads(*ordinal);
        let ordinal = (0..self.observed.nodes.len()).find(leads)?;
        Some(&self.observed.nodes[ordinal].courier_url)
    }

    /// Whether nobody is on the way in or out.
    pub(super) fn is_settled(&self) -> bool {
        let mut surplus = wanted(self.observed)..self.observed.nodes.len();
        // One or two voters can spare nobody, and three soon will.
        let are_too_few = self.leader.members.len() < wanted(self.observed).min(3);
        !are_too_few && self.learner().is_none() && surplus.all(|ordinal| self.at(ordinal).is_none())
    }

    /// Whether one of them may lose its volume: at least three are wanted, and each votes, follows and has everything.
    pub(super) fn can_lose_one(&self) -> bool {
        let wanted = wanted(self.observed);
        wanted > 2 && (0..wanted).all(|ordinal| self.votes(ordinal) && self.is_well(ordinal))
    }

    fn learner(&self) -> Option<&'a MemberStatus> {
        self.leader
            .members
            .iter()
            .find(|member| member.role == MemberRole::Learner)
    }

    fn voters(&self) -> usize {
        voters(self.leader).count()
    }
}

pub(in crate::confman_cluster) fn voters(status: &NodeStatus) -> impl Iterator<Item = &MemberStatus> {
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
pub(in crate::confman_cluster) fn is_available(answers: &[Option<NodeStatus>]) -> bool {
    let Some(best) = best_informed(answers) else {
        return false;
    };
    best.leader
        .as_deref()
        .is_some_and(|leader| follow(answers, best, leader))
}

/// The node that knows most about the others.
pub(in crate::confman_cluster) fn best_informed(answers: &[Option<NodeStatus>]) -> Option<&NodeStatus> {
    let known = |status: &&NodeStatus| {
        let leads = status.role == MemberRole::Leader;
        (status.term, leads, status.leader.is_some(), status.last_applied_index)
    };
    // What a removed member remembers says nothing.
    let is_member = |status: &&NodeStatus| status.members.iter().any(|member| member.node_id == status.node_id);
    answers.iter().flatten().filter(is_member).max_by_key(known)
}

fn wanted(observed: &Observed) -> usize {
    let replicas = usize::try_from(observed.cluster.spec.replicas).unwrap_or(1);
    replicas.min(observed.nodes.len())
}

/// How many pods there have to be: as many as are wanted, and those whose nodes are still members.
pub(in crate::confman_cluster) fn pods(observed: &Observed) -> i32 {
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

/// The next step towards as many members as are wanted; none if they are there.
pub(super) fn next(observed: &Observed, members: Option<&Members<'_>>) -> Option<Change> {
    let wanted = wanted(observed);
    let members = members?;
    let how_far = format!("{} of {wanted} members vote", members.voters());
    let change = |acts, what: String| Some(Change::new(SCALING, acts, format!("{how_far}; {what}")));
    let surplus = (wanted..observed.nodes.len()).rev().find_map(|ordinal| {
        let member = members.at(ordinal)?;
        Some((observed.nodes[ordinal].pod.clone(), member.node_id.clone()))
    });
    if let Some((pod, node_id)) = surplus {
        let what = format!("{pod} leaves");
        return change(vec![Act::RemoveMember { pod, node_id }], what);
    }
    if let Some(learner) = members.learner() {
        let joins = observed.nodes.iter().find(|node| node.peer_address == learner.address);
        let pod = joins.map_or(learner.address.as_str(), |node| node.pod.as_str());
        return change(Vec::new(), format!("{pod} catches up"));
    }
    let missing: Vec<_> = (0..wanted).filter(|ordinal| members.at(*ordinal).is_none()).collect();
    let first = *missing.first()?;
    // All of them first: a cluster must not stay with an even number because the last one cannot start.
    let silent = missing.iter().filter(|ordinal| observed.answers[**ordinal].is_none());
    let silent: Vec<_> = silent.map(|ordinal| observed.nodes[*ordinal].pod.as_str()).collect();
    if !silent.is_empty() {
        return change(Vec::new(), format!("waiting for {} to start", silent.join(", ")));
    }
    if let Some(ill) = (0..wanted).find(|ordinal| members.votes(*ordinal) && !members.is_well(*ordinal)) {
        let pod = &observed.nodes[ill].pod;
        return change(Vec::new(), format!("waiting until {pod} has caught up"));
    }
    let node = &observed.nodes[first];
    if let Some(old) = old_volume(observed, first) {
        let what = format!(
            "the volume of {} is of a member that was removed, and is made anew",
            node.pod
        );
        return change(vec![old], what);
    }
    let join = Act::AddMember {
        pod: node.pod.clone(),
        address: node.peer_address.clone(),
    };
    change(vec![join], format!("{} joins", node.pod))
}

/// What removed members still have on their volumes may not come back: their log is not that of the cluster any more.
fn old_volume(observed: &Observed, ordinal: usize) -> Option<Act> {
    let answer = observed.answers.get(ordinal)?.as_ref()?;
    if answer.last_log_index == 0 && answer.members.is_empty() {
        return None;
    }
    let pod = observed.pods.get(ordinal)?.as_ref()?;
    Some(Act::RenewVolume {
        pod: observed.nodes.get(ordinal)?.pod.clone(),
        uid: pod.uid.clone(),
        claim: Names::of(&observed.cluster).claim(ordinal),
        stranger: Some(answer.node_id.clone()),
    })
}
