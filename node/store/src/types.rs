//! Re-exports the store's openraft type configuration and type aliases.

pub use crate::compat::types::*;
pub use crate::model::{
    AppendRequest, AppendResponse, AppendResult, CommittedLeaderId, EncodedProposal, Entry, EntryResult, LeaderId,
    LogId, Member, Membership, NodeId, Payload, ProposalResult, SnapshotMeta, StoredMembership, TransferRequest,
    TypeConfig, Vote, VoteRequest, VoteResponse, to_log_position,
};
pub use crate::snapshot_dir::Snapshot;
