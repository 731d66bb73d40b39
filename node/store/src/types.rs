//! Re-exports the store's openraft type configuration and type aliases.

pub use crate::model::{
    AppendRequest, AppendResponse, AppendResult, CommittedLeaderId, EncodedProposal, Entry, EntryResult, LogId, Member,
    Membership, NodeId, Payload, ProposalResult, SnapshotMeta, StoredMembership, TransferRequest, TypeConfig, Vote,
    VoteRequest, VoteResponse,
};
pub use crate::snapshot_dir::Snapshot;
