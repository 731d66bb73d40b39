//! Raft membership and quorum, as the nodes report them.

use confman_api::internal::{MemberRole, MemberStatus, NodeStatus};

use super::model::Observed;

/// A member within this many log entries of the leader counts as caught up; under load the lag never reaches zero.
const MAX_REPLICATION_LAG: u64 = 1000;

/// The Raft membership, as reported by a leader that a quorum follows. Membership changes and rolling updates are
/// planned only while there is such a leader.
pub(crate) struct Membership<'a> {
    leader: &'a NodeStatus,
    observed: &'a Observed,
}

impl<'a> Membership<'a> {
    /// Returns `None` unless a reachable leader is followed by a majority of the voters.
    pub(crate) fn from_observed(observed: &'a Observed) -> Option<Self> {
        let statuses = observed.node_statuses.iter().flatten();
        let leaders = statuses.filter(|status| status.role == MemberRole::Leader);
        let leader = leaders.max_by_key(|status| status.term)?;
        is_followed_by_quorum(&observed.node_statuses, leader, &leader.node_id).then_some(Self { leader, observed })
    }

    pub(crate) fn member_at(&self, ordinal: usize) -> Option<&'a MemberStatus> {
        let address = &self.observed.nodes.get(ordinal)?.peer_address;
        self.leader.members.iter().find(|member| member.address == *address)
    }

    pub(crate) fn is_voter(&self, ordinal: usize) -> bool {
        self.member_at(ordinal)
            .is_some_and(|member| member.role != MemberRole::Learner)
    }

    pub(crate) fn is_leader(&self, ordinal: usize) -> bool {
        self.member_at(ordinal)
            .is_some_and(|member| member.node_id == self.leader.node_id)
    }

    /// Whether the node in the pod `ordinal` follows the leader and has caught up with its log.
    pub(crate) fn is_healthy(&self, ordinal: usize) -> bool {
        let status = self.observed.node_statuses.get(ordinal).and_then(Option::as_ref);
        let (Some(member), Some(status)) = (self.member_at(ordinal), status) else {
            return false;
        };
        let follows = status.node_id == member.node_id && status.leader.as_ref() == Some(&self.leader.node_id);
        let matched = member.matched_index.unwrap_or(0);
        let lag = self.leader.last_log_index.saturating_sub(matched);
        follows && lag <= MAX_REPLICATION_LAG
    }

    pub(crate) fn leader_url(&self) -> Option<&'a str> {
        let is_leader = |ordinal: &usize| self.is_leader(*ordinal);
        let ordinal = (0..self.observed.nodes.len()).find(is_leader)?;
        Some(&self.observed.nodes[ordinal].internal_url)
    }

    /// Whether no member is joining or leaving, and the cluster is not waiting to grow to three members.
    pub(crate) fn is_stable(&self) -> bool {
        let mut surplus_ordinals = desired_member_count(self.observed)..self.observed.nodes.len();
        // With one or two voters a restart loses quorum, so wait for the third to join.
        let is_too_small = self.leader.members.len() < desired_member_count(self.observed).min(3);
        !is_too_small && self.learner().is_none() && surplus_ordinals.all(|ordinal| self.member_at(ordinal).is_none())
    }

    /// Whether a volume can be discarded safely: at least three replicas are desired, and all are healthy voters.
    pub(crate) fn can_lose_one_volume(&self) -> bool {
        let desired = desired_member_count(self.observed);
        desired > 2 && (0..desired).all(|ordinal| self.is_voter(ordinal) && self.is_healthy(ordinal))
    }

    pub(crate) fn learner(&self) -> Option<&'a MemberStatus> {
        let mut members = self.leader.members.iter();
        members.find(|member| member.role == MemberRole::Learner)
    }

    pub(crate) fn voter_count(&self) -> usize {
        voters(self.leader).count()
    }
}

pub(crate) fn voters(status: &NodeStatus) -> impl Iterator<Item = &MemberStatus> {
    let members = status.members.iter();
    members.filter(|member| member.role != MemberRole::Learner)
}

/// Whether a majority of the voters that `view` lists report `leader` as their leader.
fn is_followed_by_quorum(statuses: &[Option<NodeStatus>], view: &NodeStatus, leader: &str) -> bool {
    let follows_leader = |member: &&MemberStatus| {
        let mut reports = statuses.iter().flatten();
        reports.any(|status| status.node_id == member.node_id && status.leader.as_deref() == Some(leader))
    };
    voters(view).filter(follows_leader).count() * 2 > voters(view).count()
}

/// Whether a majority of the voters follows one leader. That leader need not be reachable by the operator.
pub(crate) fn has_quorum(statuses: &[Option<NodeStatus>]) -> bool {
    let Some(most_current) = most_current_status(statuses) else {
        return false;
    };
    most_current
        .leader
        .as_deref()
        .is_some_and(|leader| is_followed_by_quorum(statuses, most_current, leader))
}

/// Returns the node status with the most recent view of the cluster. Prefers the highest term, then the leader, then a
/// node that knows a leader, then the most entries applied.
pub(crate) fn most_current_status(statuses: &[Option<NodeStatus>]) -> Option<&NodeStatus> {
    let recency = |status: &&NodeStatus| {
        let is_leader = status.role == MemberRole::Leader;
        let has_leader = status.leader.is_some();
        (status.term, is_leader, has_leader, status.last_applied_index)
    };
    // Ignore removed members, whose view is stale.
    let is_member = |status: &&NodeStatus| status.members.iter().any(|member| member.node_id == status.node_id);
    statuses.iter().flatten().filter(is_member).max_by_key(recency)
}

pub(crate) fn desired_member_count(observed: &Observed) -> usize {
    let replicas = usize::try_from(observed.cluster.spec.replicas).unwrap_or(1);
    replicas.min(observed.nodes.len())
}

/// Returns the replica count for the `StatefulSet`: `spec.replicas`, or more while surplus pods are still members.
pub(crate) fn required_pod_count(observed: &Observed) -> i32 {
    let desired = desired_member_count(observed);
    if !observed.is_bootstrapped() && observed.recovery.is_none() {
        return observed.cluster.spec.replicas;
    }
    let needed = match Membership::from_observed(observed) {
        Some(members) => (0..observed.nodes.len())
            .rev()
            .find(|ordinal| members.member_at(*ordinal).is_some())
            .map_or(desired, |last_ordinal| desired.max(last_ordinal + 1)),
        // Membership is unknown, so do not scale down.
        None => desired.max(observed.nodes.len()),
    };
    i32::try_from(needed).unwrap_or(observed.cluster.spec.replicas)
}
