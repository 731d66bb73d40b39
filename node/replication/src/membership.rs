//! What the leader does next for the membership, decided from what it sees; nothing here waits or writes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use openraft::alias::LogIdOf;
use openraft::{Precondition, RaftMetrics, RaftTypeConfig};

use crate::NodeId;
use crate::progress::{heard_ago, matched_index};

/// How often the leader takes the [next step](View::next).
pub const INTERVAL: Duration = Duration::from_secs(1);
/// How long the voters of a change have to answer before it is begun.
pub const QUORUM_WAIT: Duration = Duration::from_secs(2);
/// How long one change may take; it needs two rounds of the log.
pub const CHANGE_TIMEOUT: Duration = Duration::from_secs(10);
/// A learner that lacks at most this many entries has caught up; under load it never lacks none.
const CAUGHT_UP: u64 = 1000;
/// A member that was not heard for this long is asked who is there.
const SILENT: Duration = Duration::from_secs(5);

/// One member as the leader sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Seen {
    /// Where its peers reach it.
    pub address: String,
    /// Index up to which its log is known to be the leader's.
    pub matched: Option<u64>,
    /// Time since it last answered; none if it never did.
    pub heard: Option<Duration>,
}

impl Seen {
    fn is_silent(&self) -> bool {
        self.heard.is_none_or(|heard| heard > SILENT)
    }
}

/// The membership as the leader sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct View<LogId> {
    /// This node.
    pub own: NodeId,
    /// Where in the log the membership was last changed.
    pub log_id: Option<LogId>,
    /// The sets of voters: one, or two while a change is between them.
    pub configs: Vec<BTreeSet<NodeId>>,
    /// Every member, learners too.
    pub members: BTreeMap<NodeId, Seen>,
    /// Index of the last entry of the leader's log.
    pub last_log_index: u64,
}

/// What a node says about its volume.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Found {
    /// The ID on it.
    pub id: NodeId,
    /// True without a log, a vote and state.
    pub is_empty: bool,
    /// The node that it last voted for or followed.
    pub voted_for: Option<NodeId>,
}

/// What to do next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Nothing.
    Rest,
    /// Finish a change that an earlier leader left between two sets of voters.
    FinishJoint {
        /// The voters it was on its way to.
        voters: BTreeSet<NodeId>,
    },
    /// End the membership of a learner that will not come back: somebody else is a member in its place.
    Forget {
        /// The learner.
        learner: NodeId,
    },
    /// Let a learner vote; in one change with the end of the member whose address it has.
    Promote {
        /// The learner.
        learner: NodeId,
        /// Every voter from then on.
        voters: BTreeSet<NodeId>,
    },
    /// Ask at the addresses of silent members who is there: a lost volume comes back as somebody else.
    AskSilent {
        /// The members and their addresses.
        members: BTreeMap<NodeId, String>,
    },
}

/// The answer to a request to add a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Admission {
    /// Add it as a learner.
    Add,
    /// It already votes.
    Voter,
    /// It is already a learner.
    Learner,
    /// It may not join, for this reason.
    Refused(String),
}

/// How a member is removed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Removal {
    /// It is not a member.
    NotFound,
    /// It is a learner: remove it at once.
    Learner,
    /// Change the voters to these, if they have a quorum.
    Voter(BTreeSet<NodeId>),
    /// It is this leader: transfer leadership first, if these remaining voters have a quorum.
    Leader(BTreeSet<NodeId>),
}

/// What to do about the node that answers at the address of a silent member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Replacement {
    /// Nothing: it is a member.
    Member,
    /// Nothing: its volume is not empty, so it may not join.
    NotEmpty,
    /// Add it as a learner; its promotion removes the lost voter.
    AddLearner,
    /// Remove the lost learner.
    RemoveLost,
}

/// The view of the node with these `metrics`; none if it does not lead.
pub fn view<C: RaftTypeConfig<NodeId = NodeId>>(
    metrics: &RaftMetrics<C>,
    address: impl Fn(&C::Node) -> String,
) -> Option<View<LogIdOf<C>>> {
    let seen = |(id, member): (&NodeId, &C::Node)| {
        let seen = Seen {
            address: address(member),
            matched: matched_index(metrics, *id),
            heard: heard_ago(metrics, *id),
        };
        (*id, seen)
    };
    let membership = metrics.membership_config.membership();
    metrics.state.is_leader().then(|| View {
        own: metrics.id,
        log_id: metrics.membership_config.log_id().clone(),
        configs: membership.get_joint_config().clone(),
        members: membership.nodes().map(seen).collect(),
        last_log_index: metrics.last_log_index.unwrap_or(0),
    })
}

/// Makes a change fail if the membership is no longer that of `view`.
pub fn unchanged<C: RaftTypeConfig>(view: &View<LogIdOf<C>>) -> Precondition<C> {
    Precondition::LastMembershipLogId {
        last_membership_log_id: view.log_id.clone(),
    }
}

impl<LogId> View<LogId> {
    /// Whether `found` may join as if its volume were empty.
    ///
    /// A leader replicates to a learner before the learner's membership is committed. If the next leader drops that entry, the
    /// node is left with a log and no membership. Node IDs are random, so a vote for one of this cluster's nodes shows that the
    /// log is this cluster's. A removed node never joins: an old copy of its volume has forgotten what it promised since.
    pub fn counts_as_empty(&self, found: Found, was_removed: impl Fn(NodeId) -> bool) -> bool {
        let is_ours = |id| self.members.contains_key(&id) || was_removed(id);
        !was_removed(found.id) && (found.is_empty || found.voted_for.is_some_and(is_ours))
    }

    /// Whether the node `id`, found at `address` with a volume that `is_empty` or not, may join.
    pub fn admission(&self, id: NodeId, address: &str, is_empty: bool, max_members: usize) -> Admission {
        if self.voters().contains(&id) {
            return Admission::Voter;
        }
        if self.members.contains_key(&id) {
            return Admission::Learner;
        }
        let holder = self.members.iter().find(|(_, seen)| seen.address == address);
        let reason = if !is_empty {
            format!("{address} cannot join: its volume belongs to a former member; empty its data directory")
        } else if let Some((holder, _)) = holder.filter(|(holder, _)| self.answers(**holder)) {
            format!("{address} cannot join: node {holder} has this address, and it answers")
        } else if holder.is_none() && self.members.len() >= max_members {
            format!("a cluster has at most {max_members} members")
        } else if let Some((joins, _)) = self.learners().next() {
            if self.answers(joins) {
                format!("node {joins} is joining; one joins at a time, so retry once it is a voter")
            } else {
                format!("node {joins} is joining and does not answer; start it again, or remove it, and then retry")
            }
        } else {
            return Admission::Add;
        };
        Admission::Refused(reason)
    }

    /// How `id` is removed.
    pub fn removal(&self, id: NodeId) -> Removal {
        let mut voters = self.voters();
        if !self.members.contains_key(&id) {
            Removal::NotFound
        } else if !voters.remove(&id) {
            Removal::Learner
        } else if id == self.own {
            Removal::Leader(voters)
        } else {
            Removal::Voter(voters)
        }
    }

    /// What to do when `found` answers at the address of the member `silent`.
    pub fn replacement(&self, silent: NodeId, found: NodeId, is_empty: bool) -> Replacement {
        if self.members.contains_key(&found) {
            Replacement::Member
        } else if !is_empty {
            Replacement::NotEmpty
        } else if self.voters().contains(&silent) {
            Replacement::AddLearner
        } else {
            Replacement::RemoveLost
        }
    }

    /// Those who vote now: of both sets while a change is between two.
    pub fn voters(&self) -> BTreeSet<NodeId> {
        self.configs.iter().flatten().copied().collect()
    }

    /// The members that do not vote.
    pub fn learners(&self) -> impl Iterator<Item = (NodeId, &Seen)> {
        let voters = self.voters();
        let others = self.members.iter().filter(move |(id, _)| !voters.contains(id));
        others.map(|(id, seen)| (*id, seen))
    }

    /// True if `id` is this node or answered lately.
    pub fn answers(&self, id: NodeId) -> bool {
        id == self.own || self.members.get(&id).is_some_and(|seen| !seen.is_silent())
    }

    /// The next step.
    pub fn next(&self) -> Step {
        if let [_, voters] = self.configs.as_slice() {
            return Step::FinishJoint { voters: voters.clone() };
        }
        if let Some((learner, _)) = self.learners().find(|(id, seen)| self.is_outlived(*id, seen)) {
            return Step::Forget { learner };
        }
        if let Some((learner, seen)) = self.learners().find(|(_, seen)| self.has_caught_up(seen)) {
            let voters = self.voters_with(learner, &seen.address);
            return Step::Promote { learner, voters };
        }
        // One member comes at a time.
        if self.learners().any(|(_, seen)| !seen.is_silent()) {
            return Step::Rest;
        }
        let silent = self.members.iter().filter(|(id, _)| !self.answers(**id));
        let members: BTreeMap<_, _> = silent.map(|(id, seen)| (*id, seen.address.clone())).collect();
        if members.is_empty() {
            Step::Rest
        } else {
            Step::AskSilent { members }
        }
    }

    /// Whether `learner` is silent and another member answers at its address: it lost its volume before it could vote.
    fn is_outlived(&self, learner: NodeId, seen: &Seen) -> bool {
        let mut others = self.members.iter().filter(|(id, _)| **id != learner);
        seen.is_silent() && others.any(|(id, other)| other.address == seen.address && self.answers(*id))
    }

    fn has_caught_up(&self, seen: &Seen) -> bool {
        let matched = seen.matched.unwrap_or(0);
        !seen.is_silent() && matched > 0 && self.last_log_index.saturating_sub(matched) <= CAUGHT_UP
    }

    /// The voters with `learner`, which takes the place of whoever had its address and is silent.
    fn voters_with(&self, learner: NodeId, address: &str) -> BTreeSet<NodeId> {
        let has_address = |id: &NodeId| self.members.get(id).is_some_and(|seen| seen.address == address);
        let stays = |id: &NodeId| !has_address(id) || self.answers(*id);
        self.voters().into_iter().filter(stays).chain([learner]).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Option<Duration> = Some(Duration::ZERO);
    const LONG_AGO: Option<Duration> = Some(Duration::from_mins(1));

    fn seen(address: &str, matched: u64, heard: Option<Duration>) -> Seen {
        Seen {
            address: address.to_owned(),
            matched: Some(matched),
            heard,
        }
    }

    /// Nodes 1 to 3 vote and answer; node 1 leads.
    fn three() -> View<u64> {
        let members = [(1, "a"), (2, "b"), (3, "c")].map(|(id, address)| (id, seen(address, 5000, NOW)));
        View {
            own: 1,
            log_id: None,
            configs: vec![[1, 2, 3].into()],
            members: members.into(),
            last_log_index: 5000,
        }
    }

    fn with(change: impl FnOnce(&mut View<u64>)) -> View<u64> {
        let mut view = three();
        change(&mut view);
        view
    }

    #[test]
    fn a_sound_membership_is_left_alone() {
        assert_eq!(three().next(), Step::Rest);
    }

    #[test]
    fn a_change_between_two_sets_of_voters_is_finished_first() {
        let view = with(|view| {
            view.configs.push([2, 3].into());
            view.members.insert(4, seen("d", 5000, NOW));
        });
        assert_eq!(view.next(), Step::FinishJoint { voters: [2, 3].into() });
    }

    #[test]
    fn a_learner_votes_once_it_has_caught_up() {
        let behind = with(|view| drop(view.members.insert(4, seen("d", 10, NOW))));
        assert_eq!(behind.next(), Step::Rest);
        let there = with(|view| drop(view.members.insert(4, seen("d", 4500, NOW))));
        let voters = [1, 2, 3, 4].into();
        assert_eq!(there.next(), Step::Promote { learner: 4, voters });
        let gone = with(|view| drop(view.members.insert(4, seen("d", 4500, LONG_AGO))));
        assert!(matches!(gone.next(), Step::AskSilent { .. }), "it may be somebody else");
    }

    #[test]
    fn whoever_comes_back_without_its_volume_takes_its_own_place() {
        let view = with(|view| {
            view.members.insert(3, seen("c", 4000, LONG_AGO));
            view.members.insert(4, seen("c", 5000, NOW));
        });
        let voters = [1, 2, 4].into();
        assert_eq!(view.next(), Step::Promote { learner: 4, voters });
    }

    #[test]
    fn who_lost_its_volume_twice_leaves_no_learner_behind() {
        let twice = with(|view| {
            view.members.insert(3, seen("c", 4000, LONG_AGO));
            view.members.insert(4, seen("c", 10, LONG_AGO));
            view.members.insert(5, seen("c", 5000, NOW));
        });
        assert_eq!(twice.next(), Step::Forget { learner: 4 });
        let once_more_alone = with(|view| drop(view.members.insert(4, seen("c", 10, LONG_AGO))));
        assert_eq!(once_more_alone.next(), Step::Forget { learner: 4 });
    }

    #[test]
    fn silent_members_are_asked_while_nobody_joins() {
        let view = with(|view| drop(view.members.insert(3, seen("c", 4000, LONG_AGO))));
        let members = [(3, "c".to_owned())].into();
        assert_eq!(view.next(), Step::AskSilent { members });
        let joins = with(|view| {
            view.members.insert(3, seen("c", 4000, LONG_AGO));
            view.members.insert(4, seen("d", 10, NOW));
        });
        assert_eq!(joins.next(), Step::Rest);
    }

    #[test]
    fn a_volume_counts_as_empty_if_only_this_cluster_wrote_to_it_and_its_node_was_never_removed() {
        const REMOVED: NodeId = 9;
        let may_join = |id, is_empty, voted_for| {
            three().counts_as_empty(
                Found {
                    id,
                    is_empty,
                    voted_for,
                },
                |id| id == REMOVED,
            )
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
    fn a_member_that_answers_is_never_replaced() {
        let view = with(|view| drop(view.members.insert(4, seen("c", 5000, NOW))));
        let voters = [1, 2, 3, 4].into();
        assert_eq!(view.next(), Step::Promote { learner: 4, voters });
    }
}
