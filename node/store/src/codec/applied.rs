//! The row that records how much of the log the state has applied.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::digest::Digest;
use confman_core::proposal::Checkpoint;

use super::field::{decode_optional_digest, encode_digest, required};
use super::proto::AppliedBody;
use super::{CodecError, Kind, Record};
use crate::model::{LogId, Membership, NodeId, StoredMembership};
use crate::replica_hash::ReplicaHash;

/// The state machine's progress, written atomically with the changes of the entries that it covers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AppliedRow {
    /// `None` for an empty state.
    pub last_applied: Option<LogId>,
    pub membership: StoredMembership,
    /// The hash used to detect divergence from other replicas.
    pub replica_hash: ReplicaHash,
    /// IDs of removed members, which may never rejoin.
    pub removed: BTreeSet<NodeId>,
    /// By node ID, the log index up to which each member had the log on disk at the last replica comparison.
    pub kept: BTreeMap<NodeId, u64>,
}

impl AppliedRow {
    /// Applies the membership from entry `log_id`, and records the members that it removes.
    pub(crate) fn change_membership(&mut self, log_id: LogId, membership: Membership) {
        let before = self.membership.nodes().map(|(id, _)| *id);
        let removed = before.filter(|id| membership.get_node(id).is_none());
        self.removed.extend(removed);
        self.membership = StoredMembership::new(Some(log_id), membership);
    }
}

impl Record for AppliedRow {
    const KIND: Kind = Kind::Applied;
    type Body = AppliedBody;

    fn to_body(&self) -> AppliedBody {
        let Self {
            last_applied,
            membership,
            replica_hash:
                ReplicaHash {
                    rolling,
                    version,
                    checkpoint,
                },
            removed,
            kept,
        } = self;
        AppliedBody {
            last_applied: last_applied.as_ref().map(Into::into),
            membership: Some(membership.into()),
            rolling: (*rolling != Digest::ZERO).then(|| encode_digest(*rolling)),
            checkpoint_index: checkpoint.as_ref().map(|checkpoint| checkpoint.index),
            checkpoint_hash: checkpoint.as_ref().map(|checkpoint| encode_digest(checkpoint.hash)),
            rolling_version: version.clone(),
            checkpoint_version: checkpoint
                .as_ref()
                .map_or_else(String::new, |checkpoint| checkpoint.version.clone()),
            removed: removed.iter().copied().collect(),
            kept: kept.clone(),
        }
    }

    fn from_body(body: AppliedBody) -> Result<Self, CodecError> {
        let rolling = decode_optional_digest(body.rolling.as_deref(), "applied.rolling")?;
        let hash = decode_optional_digest(body.checkpoint_hash.as_deref(), "applied.checkpointHash")?;
        Ok(Self {
            last_applied: body.last_applied.map(Into::into),
            membership: required(body.membership, "applied.membership")?.try_into()?,
            replica_hash: ReplicaHash {
                rolling: rolling.unwrap_or(Digest::ZERO),
                version: body.rolling_version,
                checkpoint: body.checkpoint_index.zip(hash).map(|(index, hash)| Checkpoint {
                    index,
                    hash,
                    version: body.checkpoint_version,
                }),
            },
            removed: body.removed.into_iter().collect(),
            kept: body.kept,
        })
    }
}
