//! The types that openraft is configured with, and short names for its generic ones.

pub use crate::compat::types::*;
pub use crate::model::{
    AppendRequest, AppendResponse, AppendResult, CommittedLeaderId, EncodedProposal, Entry, EntryResult, LeaderId,
    LogId, Member, Membership, NodeId, Payload, SnapshotMeta, StoredMembership, TransferRequest, TypeConfig, Verdict,
    Vote, VoteRequest, VoteResponse, log_position,
};
pub use crate::snapshot_dir::Snapshot;
