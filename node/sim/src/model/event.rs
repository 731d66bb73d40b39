//! The events of a run, which the invariants check.

use std::sync::Arc;

use confman_core::proposal::Proposal;

use super::{AppliedEntry, Consistency, EntryResult, KeyPath, LogId, NodeId, ReadResult, Vote};

#[derive(Clone, Debug)]
pub enum Event {
    /// A description of an injected fault.
    Fault(String),
    /// A member became leader.
    Leads {
        member: NodeId,
        vote: Vote,
        /// The last entry that the leader knows to be committed.
        committed: Option<LogId>,
    },
    /// A member saved a vote, which it must honour from now on.
    Promised { member: NodeId, vote: Vote },
    /// A member applied a committed entry.
    Applied { member: NodeId, applied: Box<AppliedEntry> },
    /// A member installed a snapshot that ends at `index`.
    Installed { member: NodeId, index: u64 },
    /// A client received the result of its write.
    Acknowledged {
        proposal: Arc<Proposal>,
        answer: Box<EntryResult>,
    },
    /// `number` is a random ID that pairs this event with its `ReadEnded`.
    ReadBegan { number: u64, place: KeyPath },
    ReadEnded {
        /// The ID from the matching `ReadBegan`.
        number: u64,
        place: KeyPath,
        freshness: Consistency,
        read: ReadResult,
    },
    /// A member failed or panicked on its own, or could not start.
    Stopped { member: NodeId, reason: String },
    /// The cluster did not start or recover in time without faults, or the simulation stalled.
    Stuck(String),
}

impl Event {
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
