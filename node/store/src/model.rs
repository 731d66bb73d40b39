//! The store's data types: openraft's type configuration and aliases, the identity, and snapshot manifests.

use std::fmt;

use bytes::Bytes;
use confman_core::ids::{ClusterId, LogPosition};
use confman_core::outcome::{Outcome, Rejection};
use openraft::alias::{CommittedLeaderIdOf, EntryOf, LeaderIdOf, LogIdOf, SnapshotMetaOf, StoredMembershipOf, VoteOf};

openraft::declare_raft_types!(
    /// Confman's openraft types: entries carry an encoded proposal, and applying one returns an `EntryResult`.
    pub TypeConfig:
        D = EncodedProposal,
        R = EntryResult,
        NodeId = u64,
        Node = Member,
);

/// A member's ID: a random number that is stored on the member's volume and never reused.
pub type NodeId = u64;
/// Identifies a leadership by its term and node ID.
pub(crate) type LeaderId = LeaderIdOf<TypeConfig>;
/// A [`LeaderId`] that a quorum has granted.
pub type CommittedLeaderId = CommittedLeaderIdOf<TypeConfig>;
/// The ID of a log entry: its leader's ID and its index.
pub type LogId = LogIdOf<TypeConfig>;
pub type Entry = EntryOf<TypeConfig>;
/// Payload of a log entry: blank, a proposal, or a membership.
pub type Payload = openraft::EntryPayload<EncodedProposal, Membership>;
pub type Vote = VoteOf<TypeConfig>;
pub type Membership = openraft::Membership<NodeId, Member>;
pub type StoredMembership = StoredMembershipOf<TypeConfig>;
pub type SnapshotMeta = SnapshotMetaOf<TypeConfig>;
pub type AppendRequest = openraft::raft::AppendEntriesRequest<TypeConfig>;
/// The response to one [`AppendRequest`] on a stream, without openraft's conflict hint.
pub type AppendResult = openraft::raft::StreamAppendResult<TypeConfig>;
pub type VoteRequest = openraft::raft::VoteRequest<TypeConfig>;
pub type VoteResponse = openraft::raft::VoteResponse<TypeConfig>;
/// The leader's request that a member take over leadership.
pub type TransferRequest = openraft::raft::TransferLeaderRequest<TypeConfig>;

/// The response to a single [`AppendRequest`]. Nodes append on streams, and respond with an [`AppendResult`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AppendResponse {
    Success,
    PartialSuccess(Option<LogId>),
    Conflict,
    HigherVote(Vote),
}

impl AppendResponse {
    pub fn is_success(&self) -> bool {
        *self == Self::Success
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Member {
    /// The `host:port` at which peers reach the member.
    pub address: String,
}

impl fmt::Display for Member {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.address)
    }
}

/// A proposal in its envelope. It is encoded once, and the same bytes are then stored, replicated and applied.
#[derive(Clone, PartialEq, Eq)]
pub struct EncodedProposal(Bytes);

impl EncodedProposal {
    /// Wraps bytes whose checksum has already been verified.
    pub(crate) fn from_verified(bytes: Bytes) -> Self {
        Self(bytes)
    }

    /// Stands in for a proposal that is to be read from the log when it is applied. No envelope is empty.
    pub(crate) const DEFERRED: Self = Self(Bytes::new());

    /// Returns the encoded bytes, including the envelope.
    pub fn as_bytes(&self) -> &Bytes {
        &self.0
    }

    #[expect(clippy::len_without_is_empty, reason = "it always has an envelope")]
    pub fn len(&self) -> usize {
        self.0.len()
    }
}

impl fmt::Display for EncodedProposal {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "proposal({} bytes)", self.0.len())
    }
}

impl fmt::Debug for EncodedProposal {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Proposals contain config values, which must never be logged.
        fmt::Display::fmt(self, formatter)
    }
}

/// The result of applying a proposal's command: an outcome if it was accepted, or the reason why it was rejected.
pub type ProposalResult = Result<Outcome, Rejection>;

/// The state machine's response to one applied log entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EntryResult {
    pub position: LogPosition,
    /// The command's result, or `None` for a blank or membership entry, which has no proposal.
    pub verdict: Option<ProposalResult>,
}

pub(crate) fn to_log_position(log_id: &LogId) -> LogPosition {
    LogPosition {
        term: log_id.leader_id.term,
        index: log_id.index,
    }
}

/// A node's identity, stored on its volume. A pod name cannot serve as one, because it outlives the loss of the volume.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeIdentity {
    /// A random ID from 1 to 2^53 − 1, so that a JSON number represents it exactly.
    pub node_id: u64,
    /// The number of times that the data directory has been opened.
    pub incarnation: u64,
    /// The cluster that this node belongs to, or `None` until that is known.
    pub cluster_id: Option<ClusterId>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapshotFile {
    /// The file name, without a directory.
    pub name: String,
    pub length: u64,
    pub crc32c: u32,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapshotManifest {
    pub meta: SnapshotMeta,
    /// The snapshot's files, in the order in which they are sent.
    pub files: Vec<SnapshotFile>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapshotChunk {
    /// Zero-based index of the file in the manifest.
    pub file: u32,
    pub offset: u64,
    pub bytes: Bytes,
}
