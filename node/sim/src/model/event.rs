//! The events of a run, which the invariants check.

use std::sync::Arc;

use confman_core::proposal::Proposal;

use super::{AppliedEntry, Consistency, EntryResult, KeyPath, LogId, NodeId, ReadResult, Vote};

/// One thing that happened.
#[derive(Clone, Debug)]
pub enum Event {
    /// A fault, or its end.
    Fault(String),
    /// A member leads.
    Leads {
        /// Which.
        member: NodeId,
        /// By which vote.
        vote: Vote,
        /// The last entry that it knows to be committed.
        committed: Option<LogId>,
    },
    /// A member has kept a vote, and so promised to follow it.
    Promised {
        /// Which.
        member: NodeId,
        /// The vote.
        vote: Vote,
    },
    /// A member has applied an entry.
    Applied {
        /// Which.
        member: NodeId,
        /// The entry and what came of it.
        applied: Box<AppliedEntry>,
    },
    /// A member has installed a snapshot.
    Installed {
        /// Which.
        member: NodeId,
        /// What it covers.
        index: u64,
    },
    /// A client was told what came of its write.
    Acknowledged {
        /// What it asked for.
        proposal: Arc<Proposal>,
        /// What it was told.
        answer: Box<EntryResult>,
    },
    /// A client begins a read.
    ReadBegan {
        /// Number of the read.
        number: u64,
        /// Of which key.
        place: KeyPath,
    },
    /// A client has read.
    ReadEnded {
        /// Number of the read.
        number: u64,
        /// Of which key.
        place: KeyPath,
        /// How fresh it was to be.
        freshness: Consistency,
        /// What it saw.
        read: ReadResult,
    },
    /// A member has stopped by itself.
    Stopped {
        /// Which.
        member: NodeId,
        /// Why.
        reason: String,
    },
    /// The cluster did not do in time what it must do when nothing disturbs it.
    Stuck(String),
}

impl Event {
    /// The event as the trace has it.
    pub(crate) fn trace_line(&self) -> String {
        match self {
            Self::Applied { member, applied } => {
                format!("Applied {member} {} {:x}", applied.entry.log_id, applied.history)
            }
            Self::Acknowledged { proposal: _, answer } => format!("Acknowledged {:?}", answer.position),
            Self::Fault(_)
            | Self::Leads { .. }
            | Self::Promised { .. }
            | Self::Installed { .. }
            | Self::ReadBegan { .. }
            | Self::ReadEnded { .. }
            | Self::Stopped { .. }
            | Self::Stuck(_) => format!("{self:?}"),
        }
    }
}
