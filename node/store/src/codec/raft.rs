//! Protobuf conversions for Raft's persistent types: log IDs, votes, memberships and log entries.

use std::collections::{BTreeMap, BTreeSet};

use openraft::EntryPayload;

use super::field::{map_field_error, required, unknown_variant_error};
use super::proto::entry_body::Payload as PayloadBody;
use super::proto::{
    EntryBody, FloorBody, LogIdBody, MemberBody, MembershipBody, StoredMembershipBody, VoteBody, VotersBody,
};
use super::{CodecError, Kind, Record};
use crate::model::{
    CommittedLeaderId, EncodedProposal, Entry, LeaderId, LogId, Member, Membership, StoredMembership, Vote,
};

impl From<&LogId> for LogIdBody {
    fn from(log_id: &LogId) -> Self {
        let LogId { leader_id, index } = log_id;
        let CommittedLeaderId { term, node_id } = leader_id;
        Self {
            term: *term,
            node_id: *node_id,
            index: *index,
        }
    }
}

impl From<LogIdBody> for LogId {
    fn from(body: LogIdBody) -> Self {
        let LogIdBody { term, node_id, index } = body;
        Self {
            leader_id: CommittedLeaderId { term, node_id },
            index,
        }
    }
}

impl Record for LogId {
    const KIND: Kind = Kind::LogId;
    type Body = LogIdBody;

    fn to_body(&self) -> LogIdBody {
        self.into()
    }

    fn from_body(body: LogIdBody) -> Result<Self, CodecError> {
        Ok(body.into())
    }
}

impl From<&Vote> for VoteBody {
    fn from(vote: &Vote) -> Self {
        let Vote { leader_id, committed } = vote;
        let LeaderId { term, node_id } = leader_id;
        Self {
            term: *term,
            node_id: *node_id,
            committed: *committed,
        }
    }
}

impl From<VoteBody> for Vote {
    fn from(body: VoteBody) -> Self {
        let (term, node_id) = (body.term, body.node_id);
        Self {
            leader_id: LeaderId { term, node_id },
            committed: body.committed,
        }
    }
}

impl Record for Vote {
    const KIND: Kind = Kind::Vote;
    type Body = VoteBody;

    fn to_body(&self) -> VoteBody {
        self.into()
    }

    fn from_body(body: VoteBody) -> Result<Self, CodecError> {
        Ok(body.into())
    }
}

impl From<&Membership> for MembershipBody {
    fn from(membership: &Membership) -> Self {
        let configs = membership.get_joint_config().iter().map(|voters| VotersBody {
            node_ids: voters.iter().copied().collect(),
        });
        let members = membership.nodes().map(|(node_id, Member { address })| MemberBody {
            node_id: *node_id,
            address: address.clone(),
        });
        Self {
            configs: configs.collect(),
            members: members.collect(),
        }
    }
}

impl TryFrom<MembershipBody> for Membership {
    type Error = CodecError;
    fn try_from(body: MembershipBody) -> Result<Self, CodecError> {
        let MembershipBody { configs, members } = body;
        let configs: Vec<BTreeSet<u64>> = configs
            .into_iter()
            .map(|VotersBody { node_ids }| node_ids.into_iter().collect())
            .collect();
        let members: BTreeMap<u64, Member> = members
            .into_iter()
            .map(|MemberBody { node_id, address }| (node_id, Member { address }))
            .collect();
        map_field_error(Self::new(configs, members), "membership")
    }
}

impl From<&StoredMembership> for StoredMembershipBody {
    fn from(stored: &StoredMembership) -> Self {
        Self {
            log_id: stored.log_id().as_ref().map(Into::into),
            membership: Some(stored.membership().into()),
        }
    }
}

impl TryFrom<StoredMembershipBody> for StoredMembership {
    type Error = CodecError;
    fn try_from(body: StoredMembershipBody) -> Result<Self, CodecError> {
        let StoredMembershipBody { log_id, membership } = body;
        let membership = required(membership, "membership")?.try_into()?;
        Ok(Self::new(log_id.map(Into::into), membership))
    }
}

impl From<&Entry> for EntryBody {
    fn from(entry: &Entry) -> Self {
        let openraft::Entry { log_id, payload } = entry;
        let payload = match payload {
            EntryPayload::Blank => PayloadBody::Blank(true),
            EntryPayload::Normal(proposal) => PayloadBody::Normal(proposal.as_bytes().clone()),
            EntryPayload::Membership(membership) => PayloadBody::Membership(membership.into()),
        };
        Self {
            log_id: Some(log_id.into()),
            payload: Some(payload),
        }
    }
}

impl Record for Entry {
    const KIND: Kind = Kind::LogEntry;
    type Body = EntryBody;

    fn to_body(&self) -> EntryBody {
        self.into()
    }

    fn from_body(body: EntryBody) -> Result<Self, CodecError> {
        let EntryBody { log_id, payload } = body;
        let payload = match payload {
            Some(PayloadBody::Blank(_)) => EntryPayload::Blank,
            Some(PayloadBody::Normal(bytes)) => EntryPayload::Normal(EncodedProposal::from_verified(bytes)),
            Some(PayloadBody::Membership(membership)) => EntryPayload::Membership(membership.try_into()?),
            None => return Err(unknown_variant_error("payload of a log entry", 0)),
        };
        Ok(Entry {
            log_id: required(log_id, "entry.logId")?.into(),
            payload,
        })
    }
}

/// A lower bound on the entries and vote that this node has acknowledged; see `log_store/floor.rs`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FloorRecord {
    /// Incremented on each write. Of the file's two slots, the one with the higher sequence is current.
    pub sequence: u64,
    /// ID of the last acknowledged log entry.
    pub last: Option<LogId>,
    pub vote: Option<Vote>,
}

impl Record for FloorRecord {
    const KIND: Kind = Kind::Floor;
    type Body = FloorBody;

    fn to_body(&self) -> FloorBody {
        let Self { sequence, last, vote } = self;
        FloorBody {
            sequence: *sequence,
            last: last.as_ref().map(Into::into),
            vote: vote.as_ref().map(Into::into),
        }
    }

    fn from_body(body: FloorBody) -> Result<Self, CodecError> {
        let FloorBody { sequence, last, vote } = body;
        Ok(Self {
            sequence,
            last: last.map(Into::into),
            vote: vote.map(Into::into),
        })
    }
}
