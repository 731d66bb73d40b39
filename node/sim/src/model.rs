//! The simulation's openraft type configuration, and the types of its events, reads and state.

mod event;
mod read;
mod state;

use std::fmt;
use std::sync::Arc;

use confman_core::ids::LogPosition;
use confman_core::outcome::{Outcome, Rejection};
use confman_core::proposal::Proposal;
use openraft::alias::{EntryOf, LogIdOf, SnapshotMetaOf, StoredMembershipOf, VoteOf};

pub use self::event::Event;
pub use self::read::{Consistency, KeyPath, ReadResult};
pub use self::state::{AppliedEntry, StoredState};
use crate::runtime::Runtime;

openraft::declare_raft_types!(
    /// The node's Raft types, but with the simulated runtime and unencoded proposals.
    pub TypeConfig:
        D = ProposalPayload,
        R = EntryResult,
        NodeId = u64,
        Node = Member,
        AsyncRuntime = Runtime,
);

/// IDs are never reused.
pub type NodeId = u64;
pub type LogId = LogIdOf<TypeConfig>;
pub type Entry = EntryOf<TypeConfig>;
pub type Vote = VoteOf<TypeConfig>;
/// A membership and the ID of the entry that set it.
pub type StoredMembership = StoredMembershipOf<TypeConfig>;
/// A snapshot's last log ID and membership.
pub type SnapshotMeta = SnapshotMetaOf<TypeConfig>;
/// A snapshot, held in memory as a copy of the state.
pub type Snapshot = openraft::alias::SnapshotOf<TypeConfig, Arc<StoredState>>;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Member {
    pub address: String,
}

impl fmt::Display for Member {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.address)
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProposalPayload(pub Arc<Proposal>);

impl fmt::Display for ProposalPayload {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("proposal")
    }
}

pub type Verdict = Result<Outcome, Rejection>;

/// The result of applying one log entry, returned to its proposer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EntryResult {
    pub position: LogPosition,
    /// `None` for an entry without a proposal.
    pub verdict: Option<Verdict>,
}

pub fn log_position(log_id: &LogId) -> LogPosition {
    LogPosition {
        term: log_id.leader_id.term,
        index: log_id.index,
    }
}
