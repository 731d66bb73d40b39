//! Invariant: each vote makes one leader, the member that it names.
//!
//! Unlike in the Raft paper, openraft lets two members lead in the same term, one after the other. Leaderships are
//! ordered by the pair of term and member ID.

use std::collections::BTreeMap;

use super::Invariant;
use crate::model::{Event, LogId, NodeId};

/// For each leadership, the last committed log ID that its leader knew when it took over.
#[derive(Default)]
pub(super) struct OneLeaderALeadership {
    leaders: BTreeMap<(u64, NodeId), Option<LogId>>,
}

impl Invariant for OneLeaderALeadership {
    fn name(&self) -> &'static str {
        "one-leader-a-leadership"
    }

    fn see(&mut self, event: &Event) -> Result<(), String> {
        let Event::Leads {
            member,
            vote,
            committed,
        } = event
        else {
            return Ok(());
        };
        let leadership = (vote.leader_id.term, vote.leader_id.node_id);
        if leadership.1 != *member {
            return Err(format!("{member:x} leads by the vote {vote}"));
        }
        match self.leaders.insert(leadership, *committed) {
            Some(_) => Err(format!("{member:x} leads again by the vote {vote}")),
            None => Ok(()),
        }
    }
}
