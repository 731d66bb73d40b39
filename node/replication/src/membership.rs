//! Plans Raft membership changes from the leader's metrics: joins, promotions, removals, and the replacement of members
//! that lost their volume. The functions are pure; the node and the simulator execute the plans.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use openraft::alias::{LogIdOf, NodeOf};
use openraft::{Membership, Precondition, RaftMetrics, RaftTypeConfig};

use crate::NodeId;
use crate::progress::{matched_index, time_since_last_response};

/// How often the leader plans and executes the next membership action.
pub const RECONCILE_INTERVAL: Duration = Duration::from_secs(1);
/// How long the leader waits for a quorum of the new voters to respond before it starts a change.
pub const QUORUM_TIMEOUT: Duration = Duration::from_secs(2);
/// Timeout of one membership change, which needs two rounds of log replication.
pub const CHANGE_TIMEOUT: Duration = Duration::from_secs(10);
/// A learner at most this many entries behind counts as caught up. Under load its lag never reaches zero.
const MAX_CAUGHT_UP_LAG: u64 = 1000;
/// A member that has not responded for this long is unresponsive, and the leader probes its address.
const UNRESPONSIVE_TIMEOUT: Duration = Duration::from_secs(5);

/// A member's address and replication progress, as the leader sees them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberProgress {
    pub address: String,
    /// Highest index up to which the member's log is known to match the leader's.
    pub matched: Option<u64>,
    /// Time since the member last responded, or `None` if it never has.
    pub heard: Option<Duration>,
}

impl MemberProgress {
    fn is_unresponsive(&self) -> bool {
        self.heard.is_none_or(|heard| heard > UNRESPONSIVE_TIMEOUT)
    }
}

/// The Raft membership and each member's progress, as the leader sees them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObservedMembership<LogId> {
    /// The ID of this node, which is the leader.
    pub own: NodeId,
    /// ID of the log entry that last changed the membership.
    pub log_id: Option<LogId>,
    /// The voter sets: one, or two during a joint-consensus change.
    pub configs: Vec<BTreeSet<NodeId>>,
    pub members: BTreeMap<NodeId, MemberProgress>,
    pub last_log_index: u64,
}

/// What a node reports about its volume when the leader probes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VolumeInfo {
    pub id: NodeId,
    /// True if the volume has no log, vote or state.
    pub is_empty: bool,
    /// The node that the probed node last voted for or followed.
    pub voted_for: Option<NodeId>,
}

/// The leader's next step towards a healthy membership.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MembershipAction {
    /// Nothing to do, or a joining node is still catching up.
    Rest,
    /// Complete a joint-consensus change that an earlier leader left unfinished.
    FinishJoint { voters: BTreeSet<NodeId> },
    /// Remove an unresponsive learner whose address now belongs to another member.
    Forget { learner: NodeId },
    /// Promote a learner to voter. The same change removes any unresponsive voter with the learner's address.
    Promote {
        learner: NodeId,
        /// The complete voter set after the promotion.
        voters: BTreeSet<NodeId>,
    },
    /// Probe the addresses of unresponsive members: a node that lost its volume comes back with a new ID.
    AskSilent {
        /// The unresponsive members and their addresses.
        members: BTreeMap<NodeId, String>,
    },
}

/// The leader's response to a node that requests to join.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JoinDecision {
    /// Add the node as a learner.
    Add,
    /// The node is already a voter.
    Voter,
    /// The node is already a learner.
    Learner,
    /// The node may not join, for the given reason.
    Refused(String),
}

/// How to remove a node from the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RemovalPlan {
    NotFound,
    /// The node is a learner, which can be removed immediately.
    Learner,
    /// The node is a voter: switch to these remaining voters, provided that a quorum of them responds.
    Voter(BTreeSet<NodeId>),
    /// The node is this leader: transfer leadership first, provided that a quorum of these remaining voters responds.
    Leader(BTreeSet<NodeId>),
}

/// What the leader does after a probe finds a node at the address of an unresponsive member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplacementAction {
    /// Do nothing: the node is already a member.
    Member,
    /// Do nothing: the node's volume is not empty, so it may not join.
    NotEmpty,
    /// Add the node as a learner. Its later promotion removes the lost voter.
    AddLearner,
    /// Remove the lost learner.
    RemoveLost,
}

/// Builds the leader's view of the membership from `metrics`. Returns `None` if this node is not the leader.
pub fn observe<C>(
    metrics: &RaftMetrics<C>,
    address: impl Fn(&C::Node) -> String,
) -> Option<ObservedMembership<LogIdOf<C>>>
where
    C: RaftTypeConfig<NodeId = NodeId, Membership = Membership<NodeId, NodeOf<C>>>,
{
    let progress = |(id, member): (&NodeId, &C::Node)| {
        let progress = MemberProgress {
            address: address(member),
            matched: matched_index(metrics, *id),
            heard: time_since_last_response(metrics, *id),
        };
        (*id, progress)
    };
    let membership = metrics.membership_config.membership();
    metrics.state.is_leader().then(|| ObservedMembership {
        own: metrics.id,
        log_id: metrics.membership_config.log_id().clone(),
        configs: membership.get_joint_config().clone(),
        members: membership.nodes().map(progress).collect(),
        last_log_index: metrics.last_log_index.unwrap_or(0),
    })
}

/// Returns a precondition that fails a change if the membership has changed since `view` was observed.
pub fn unchanged_precondition<C: RaftTypeConfig>(view: &ObservedMembership<LogIdOf<C>>) -> Precondition<C> {
    Precondition::LastMembershipLogId {
        last_membership_log_id: view.log_id.clone(),
    }
}

impl<LogId> ObservedMembership<LogId> {
    /// Returns whether the probed node may join as if its volume were empty.
    ///
    /// A leader replicates to a learner before the learner's membership is committed. If the next leader drops that
    /// entry, the node is left with a log but no membership. Node IDs are random, so a vote for one of this cluster's
    /// nodes proves that the log belongs to this cluster. A removed node may never rejoin, because an old copy of its
    /// volume would lack the votes and entries that it acknowledged later.
    pub fn counts_as_empty(&self, volume: VolumeInfo, was_removed: impl Fn(NodeId) -> bool) -> bool {
        let is_ours = |id| self.members.contains_key(&id) || was_removed(id);
        !was_removed(volume.id) && (volume.is_empty || volume.voted_for.is_some_and(is_ours))
    }

    /// Decides whether node `id` at `address` may join. `is_empty` is the result of `counts_as_empty` for its volume.
    pub fn check_join(&self, id: NodeId, address: &str, is_empty: bool, max_members: usize) -> JoinDecision {
        if self.voters().contains(&id) {
            return JoinDecision::Voter;
        }
        if self.members.contains_key(&id) {
            return JoinDecision::Learner;
        }
        let address_owner = self.members.iter().find(|(_, progress)| progress.address == address);
        let reason = if !is_empty {
            format!("{address} cannot join: its volume belongs to a former member; empty its data directory")
        } else if let Some((address_owner, _)) =
            address_owner.filter(|(address_owner, _)| self.is_responsive(**address_owner))
        {
            format!("{address} cannot join: node {address_owner} has this address, and it answers")
        } else if address_owner.is_none() && self.members.len() >= max_members {
            format!("a cluster has at most {max_members} members")
        } else if let Some((joining, _)) = self.learners().next() {
            if self.is_responsive(joining) {
                format!("node {joining} is joining; one joins at a time, so retry once it is a voter")
            } else {
                format!("node {joining} is joining and does not answer; start it again, or remove it, and then retry")
            }
        } else {
            return JoinDecision::Add;
        };
        JoinDecision::Refused(reason)
    }

    pub fn plan_removal(&self, id: NodeId) -> RemovalPlan {
        let mut voters = self.voters();
        if !self.members.contains_key(&id) {
            RemovalPlan::NotFound
        } else if !voters.remove(&id) {
            RemovalPlan::Learner
        } else if id == self.own {
            RemovalPlan::Leader(voters)
        } else {
            RemovalPlan::Voter(voters)
        }
    }

    /// Decides what to do when a probe finds node `found` at the address of the member `unresponsive`.
    pub fn plan_replacement(&self, unresponsive: NodeId, found: NodeId, is_empty: bool) -> ReplacementAction {
        if self.members.contains_key(&found) {
            ReplacementAction::Member
        } else if !is_empty {
            ReplacementAction::NotEmpty
        } else if self.voters().contains(&unresponsive) {
            ReplacementAction::AddLearner
        } else {
            ReplacementAction::RemoveLost
        }
    }

    /// Returns the IDs of the voters. During joint consensus, this is the union of both voter sets.
    pub fn voters(&self) -> BTreeSet<NodeId> {
        self.configs.iter().flatten().copied().collect()
    }

    pub fn learners(&self) -> impl Iterator<Item = (NodeId, &MemberProgress)> {
        let voters = self.voters();
        let others = self.members.iter().filter(move |(id, _)| !voters.contains(id));
        others.map(|(id, progress)| (*id, progress))
    }

    /// Returns true if `id` is this node or responded within `UNRESPONSIVE_TIMEOUT`.
    pub(crate) fn is_responsive(&self, id: NodeId) -> bool {
        let progress = self.members.get(&id);
        id == self.own || progress.is_some_and(|progress| !progress.is_unresponsive())
    }

    /// Plans the next action. In order of priority: finish a joint change, remove a replaced learner, promote a learner
    /// that has caught up, probe unresponsive members.
    pub fn next_action(&self) -> MembershipAction {
        if let [_, voters] = self.configs.as_slice() {
            return MembershipAction::FinishJoint { voters: voters.clone() };
        }
        if let Some((learner, _)) = self.learners().find(|(id, progress)| self.is_superseded(*id, progress)) {
            return MembershipAction::Forget { learner };
        }
        if let Some((learner, progress)) = self.learners().find(|(_, progress)| self.has_caught_up(progress)) {
            let voters = self.voters_after_promotion(learner, &progress.address);
            return MembershipAction::Promote { learner, voters };
        }
        // Only one node joins at a time.
        if self.learners().any(|(_, progress)| !progress.is_unresponsive()) {
            return MembershipAction::Rest;
        }
        let unresponsive = self.members.iter().filter(|(id, _)| !self.is_responsive(**id));
        let members: BTreeMap<_, _> = unresponsive
            .map(|(id, progress)| (*id, progress.address.clone()))
            .collect();
        if members.is_empty() {
            MembershipAction::Rest
        } else {
            MembershipAction::AskSilent { members }
        }
    }

    /// Returns true if `learner` is unresponsive and another member responds at its address. The learner then lost its
    /// volume before it was promoted, and its node rejoined with a new ID.
    fn is_superseded(&self, learner: NodeId, progress: &MemberProgress) -> bool {
        let mut others = self.members.iter().filter(|(id, _)| **id != learner);
        progress.is_unresponsive()
            && others.any(|(id, other)| other.address == progress.address && self.is_responsive(*id))
    }

    fn has_caught_up(&self, progress: &MemberProgress) -> bool {
        let matched = progress.matched.unwrap_or(0);
        !progress.is_unresponsive() && matched > 0 && self.last_log_index.saturating_sub(matched) <= MAX_CAUGHT_UP_LAG
    }

    /// Returns the voters after promoting `learner`, which replaces any unresponsive voter at `address`.
    fn voters_after_promotion(&self, learner: NodeId, address: &str) -> BTreeSet<NodeId> {
        let has_address = |id: &NodeId| self.members.get(id).is_some_and(|progress| progress.address == address);
        let stays = |id: &NodeId| !has_address(id) || self.is_responsive(*id);
        self.voters().into_iter().filter(stays).chain([learner]).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Option<Duration> = Some(Duration::ZERO);
    const LONG_AGO: Option<Duration> = Some(Duration::from_mins(1));

    fn progress(address: &str, matched: u64, heard: Option<Duration>) -> MemberProgress {
        MemberProgress {
            address: address.to_owned(),
            matched: Some(matched),
            heard,
        }
    }

    /// Three responsive voters, with node 1 as the leader.
    fn three_voters() -> ObservedMembership<u64> {
        let members = [(1, "a"), (2, "b"), (3, "c")].map(|(id, address)| (id, progress(address, 5000, NOW)));
        ObservedMembership {
            own: 1,
            log_id: None,
            configs: vec![[1, 2, 3].into()],
            members: members.into(),
            last_log_index: 5000,
        }
    }

    /// Plans for three voters, after adding or replacing `members`: ID, address, matched index and last response.
    fn action_with(members: &[(NodeId, &str, u64, Option<Duration>)]) -> MembershipAction {
        let mut view = three_voters();
        for &(id, address, matched, heard) in members {
            view.members.insert(id, progress(address, matched, heard));
        }
        view.next_action()
    }

    #[test]
    fn healthy_membership_needs_no_action() {
        assert_eq!(three_voters().next_action(), MembershipAction::Rest);
    }

    #[test]
    fn joint_change_is_finished_first() {
        let mut view = three_voters();
        view.configs.push([2, 3].into());
        view.members.insert(4, progress("d", 5000, NOW));
        let voters = [2, 3].into();
        assert_eq!(view.next_action(), MembershipAction::FinishJoint { voters });
    }

    #[test]
    fn learner_is_promoted_once_caught_up() {
        assert_eq!(action_with(&[(4, "d", 10, NOW)]), MembershipAction::Rest);
        let caught_up = action_with(&[(4, "d", 4500, NOW)]);
        let voters = [1, 2, 3, 4].into();
        assert_eq!(caught_up, MembershipAction::Promote { learner: 4, voters });
        // Another node may have taken over its address.
        let unresponsive = action_with(&[(4, "d", 4500, LONG_AGO)]);
        assert!(matches!(unresponsive, MembershipAction::AskSilent { .. }));
    }

    #[test]
    fn node_with_new_volume_replaces_its_old_voter() {
        let action = action_with(&[(3, "c", 4000, LONG_AGO), (4, "c", 5000, NOW)]);
        let voters = [1, 2, 4].into();
        assert_eq!(action, MembershipAction::Promote { learner: 4, voters });
    }

    #[test]
    fn superseded_learner_is_removed() {
        let by_learner = action_with(&[(3, "c", 4000, LONG_AGO), (4, "c", 10, LONG_AGO), (5, "c", 5000, NOW)]);
        assert_eq!(by_learner, MembershipAction::Forget { learner: 4 });
        let by_voter = action_with(&[(4, "c", 10, LONG_AGO)]);
        assert_eq!(by_voter, MembershipAction::Forget { learner: 4 });
    }

    #[test]
    fn unresponsive_members_are_probed_unless_node_is_joining() {
        let unresponsive = (3, "c", 4000, LONG_AGO);
        let members = [(3, "c".to_owned())].into();
        assert_eq!(action_with(&[unresponsive]), MembershipAction::AskSilent { members });
        assert_eq!(action_with(&[unresponsive, (4, "d", 10, NOW)]), MembershipAction::Rest);
    }

    #[test]
    fn volume_from_this_cluster_counts_as_empty_unless_removed() {
        const REMOVED: NodeId = 9;
        let may_join = |id, is_empty, voted_for| {
            let volume = VolumeInfo {
                id,
                is_empty,
                voted_for,
            };
            three_voters().counts_as_empty(volume, |id| id == REMOVED)
        };
        assert!(may_join(4, true, None));
        assert!(may_join(4, false, Some(2)));
        assert!(may_join(4, false, Some(REMOVED)));
        assert!(!may_join(4, false, None));
        assert!(!may_join(4, false, Some(4)), "it led another cluster");
        assert!(!may_join(REMOVED, true, None));
        assert!(!may_join(REMOVED, false, Some(2)));
    }

    #[test]
    fn responsive_member_is_never_replaced() {
        let action = action_with(&[(4, "c", 5000, NOW)]);
        let voters = [1, 2, 3, 4].into();
        assert_eq!(action, MembershipAction::Promote { learner: 4, voters });
    }
}
