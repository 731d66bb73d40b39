//! Encodes and decodes the messages between peers, in the same envelope as on disk. Decoded byte fields share the
//! received buffer.
//!
//! This module does not order or authenticate messages; the connection does.

use bytes::Bytes;
use openraft::raft::StreamAppendError;

use super::field::{required, unknown_variant_error};
pub(crate) use super::proto::{
    AnswerBody, AppendAnswerBody, AppendRequestBody, SnapshotChunkBody, TransferRequestBody, VoteRequestBody,
    VoteResponseBody,
};
use super::{CodecError, Kind, Record, decode, encode};
use crate::model::{
    AppendRequest, AppendResponse, AppendResult, EntryResult, LogId, ProposalResult, SnapshotChunk, SnapshotManifest,
    TransferRequest, Vote, VoteRequest, VoteResponse,
};

/// Defines a public encode function and a public decode function for each peer message.
macro_rules! wire {
    ($($what:literal $type:ty: $encode:ident, $decode:ident;)+) => {$(
        #[doc = concat!("Encodes ", $what, ".")]
        pub fn $encode(message: &$type) -> Bytes {
            encode(message).into()
        }
        #[doc = concat!("Decodes ", $what, ".")]
        pub fn $decode(bytes: Bytes) -> Result<$type, CodecError> {
            decode(bytes)
        }
    )+};
}
wire! {
    "a request to append entries" AppendRequest: encode_append_request, decode_append_request;
    "the response to an append" AppendResponse: encode_append_response, decode_append_response;
    "the response to one append on a stream" AppendResult: encode_append_result, decode_append_result;
    "a vote request or pre-vote request" VoteRequest: encode_vote_request, decode_vote_request;
    "a vote response" VoteResponse: encode_vote_response, decode_vote_response;
    "a vote, which is sent with a snapshot and in the response to it" Vote: encode_vote, decode_vote;
    "a leadership transfer request" TransferRequest: encode_transfer_request, decode_transfer_request;
    "the list of a snapshot's files" SnapshotManifest: encode_snapshot_manifest, decode_snapshot_manifest;
    "a chunk of a snapshot file" SnapshotChunk: encode_snapshot_chunk, decode_snapshot_chunk;
    "the result of a forwarded proposal" EntryResult: encode_answer, decode_answer;
    "a log ID" LogId: encode_log_id, decode_log_id;
}

impl Record for AppendRequest {
    const KIND: Kind = Kind::AppendRequest;
    type Body = AppendRequestBody;

    fn to_body(&self) -> AppendRequestBody {
        let Self {
            vote,
            prev_log_id,
            entries,
            leader_commit,
        } = self;
        AppendRequestBody {
            vote: Some(vote.into()),
            prev_log_id: prev_log_id.as_ref().map(Into::into),
            entries: entries.iter().map(Into::into).collect(),
            leader_commit: leader_commit.as_ref().map(Into::into),
        }
    }

    fn from_body(body: AppendRequestBody) -> Result<Self, CodecError> {
        let entries = body.entries.into_iter().map(Record::from_body);
        Ok(Self {
            vote: required(body.vote, "append.vote")?.into(),
            prev_log_id: body.prev_log_id.map(Into::into),
            entries: entries.collect::<Result<_, CodecError>>()?,
            leader_commit: body.leader_commit.map(Into::into),
        })
    }
}

const OUTCOME_APPENDED: u32 = 1;
const OUTCOME_PARTLY_APPENDED: u32 = 2;
const OUTCOME_CONFLICT: u32 = 3;
const OUTCOME_HIGHER_VOTE: u32 = 4;

impl AppendAnswerBody {
    fn new(outcome: u32, log_id: Option<&LogId>, higher_vote: Option<&Vote>) -> Self {
        Self {
            outcome,
            log_id: log_id.map(Into::into),
            higher_vote: higher_vote.map(Into::into),
        }
    }

    fn unknown_outcome_error(outcome: u32) -> CodecError {
        unknown_variant_error("outcome of an append", outcome)
    }
}

impl Record for AppendResult {
    const KIND: Kind = Kind::AppendResult;
    type Body = AppendAnswerBody;

    fn to_body(&self) -> AppendAnswerBody {
        match self {
            Ok(matching) => AppendAnswerBody::new(OUTCOME_APPENDED, matching.as_ref(), None),
            Err(StreamAppendError::Conflict(log_id)) => AppendAnswerBody::new(OUTCOME_CONFLICT, Some(log_id), None),
            Err(StreamAppendError::HigherVote(vote)) => AppendAnswerBody::new(OUTCOME_HIGHER_VOTE, None, Some(vote)),
        }
    }

    fn from_body(body: AppendAnswerBody) -> Result<Self, CodecError> {
        let log_id = body.log_id.map(Into::into);
        match body.outcome {
            OUTCOME_APPENDED => Ok(Ok(log_id)),
            OUTCOME_CONFLICT => Ok(Err(StreamAppendError::Conflict(required(log_id, "append.conflict")?))),
            OUTCOME_HIGHER_VOTE => {
                let vote = required(body.higher_vote, "append.higherVote")?;
                Ok(Err(StreamAppendError::HigherVote(vote.into())))
            }
            outcome => Err(AppendAnswerBody::unknown_outcome_error(outcome)),
        }
    }
}

impl Record for AppendResponse {
    const KIND: Kind = Kind::AppendResponse;
    type Body = AppendAnswerBody;

    fn to_body(&self) -> AppendAnswerBody {
        match self {
            Self::Success => AppendAnswerBody::new(OUTCOME_APPENDED, None, None),
            Self::PartialSuccess(matching) => AppendAnswerBody::new(OUTCOME_PARTLY_APPENDED, matching.as_ref(), None),
            Self::Conflict => AppendAnswerBody::new(OUTCOME_CONFLICT, None, None),
            Self::HigherVote(vote) => AppendAnswerBody::new(OUTCOME_HIGHER_VOTE, None, Some(vote)),
        }
    }

    fn from_body(body: AppendAnswerBody) -> Result<Self, CodecError> {
        match body.outcome {
            OUTCOME_APPENDED => Ok(Self::Success),
            OUTCOME_PARTLY_APPENDED => Ok(Self::PartialSuccess(body.log_id.map(Into::into))),
            OUTCOME_CONFLICT => Ok(Self::Conflict),
            OUTCOME_HIGHER_VOTE => Ok(Self::HigherVote(
                required(body.higher_vote, "append.higherVote")?.into(),
            )),
            outcome => Err(AppendAnswerBody::unknown_outcome_error(outcome)),
        }
    }
}

impl Record for VoteRequest {
    const KIND: Kind = Kind::VoteRequest;
    type Body = VoteRequestBody;

    fn to_body(&self) -> VoteRequestBody {
        let Self {
            vote,
            last_log_id,
            leadership_transfer_from,
        } = self;
        VoteRequestBody {
            vote: Some(vote.into()),
            last_log_id: last_log_id.as_ref().map(Into::into),
            leadership_transfer: leadership_transfer_from.is_some(),
        }
    }

    fn from_body(body: VoteRequestBody) -> Result<Self, CodecError> {
        let vote: Vote = required(body.vote, "voteRequest.vote")?.into();
        // The message does not name the leader, so only its term is known: a successor campaigns in the next one.
        let from = Vote::new_committed(vote.leader_id.term.saturating_sub(1), 0);
        Ok(Self {
            vote,
            last_log_id: body.last_log_id.map(Into::into),
            leadership_transfer_from: body.leadership_transfer.then_some(from),
        })
    }
}

impl Record for VoteResponse {
    const KIND: Kind = Kind::VoteResponse;
    type Body = VoteResponseBody;

    fn to_body(&self) -> VoteResponseBody {
        let Self {
            vote,
            vote_granted,
            last_log_id,
        } = self;
        VoteResponseBody {
            vote: Some(vote.into()),
            vote_granted: *vote_granted,
            last_log_id: last_log_id.as_ref().map(Into::into),
        }
    }

    fn from_body(body: VoteResponseBody) -> Result<Self, CodecError> {
        Ok(Self {
            vote: required(body.vote, "voteResponse.vote")?.into(),
            vote_granted: body.vote_granted,
            last_log_id: body.last_log_id.map(Into::into),
        })
    }
}

impl Record for TransferRequest {
    const KIND: Kind = Kind::TransferRequest;
    type Body = TransferRequestBody;

    fn to_body(&self) -> TransferRequestBody {
        TransferRequestBody {
            from_leader: Some(self.from_leader().into()),
            to_node_id: *self.to_node_id(),
            last_log_id: self.last_log_id().map(Into::into),
        }
    }

    fn from_body(body: TransferRequestBody) -> Result<Self, CodecError> {
        let from_leader = required(body.from_leader, "transfer.fromLeader")?;
        let last_log_id = body.last_log_id.map(Into::into);
        Ok(Self::new(from_leader.into(), body.to_node_id, last_log_id))
    }
}

impl Record for SnapshotChunk {
    const KIND: Kind = Kind::SnapshotChunk;
    type Body = SnapshotChunkBody;

    fn to_body(&self) -> SnapshotChunkBody {
        let Self { file, offset, bytes } = self;
        SnapshotChunkBody {
            file: *file,
            offset: *offset,
            bytes: bytes.clone(),
        }
    }

    fn from_body(body: SnapshotChunkBody) -> Result<Self, CodecError> {
        let SnapshotChunkBody { file, offset, bytes } = body;
        Ok(Self { file, offset, bytes })
    }
}

impl Record for EntryResult {
    const KIND: Kind = Kind::Answer;
    type Body = AnswerBody;

    fn to_body(&self) -> AnswerBody {
        let Self { position, verdict } = self;
        let (outcome, rejection) = match verdict {
            Some(Ok(outcome)) => (Some(to_json(outcome)), None),
            Some(Err(rejection)) => (None, Some(to_json(rejection))),
            None => (None, None),
        };
        AnswerBody {
            position: Some((*position).into()),
            outcome,
            rejection,
        }
    }

    fn from_body(body: AnswerBody) -> Result<Self, CodecError> {
        let verdict: Option<ProposalResult> = match (body.outcome, body.rejection) {
            (Some(outcome), _) => Some(Ok(from_json(&outcome)?)),
            (None, Some(rejection)) => Some(Err(from_json(&rejection)?)),
            (None, None) => None,
        };
        Ok(Self {
            position: required(body.position, "answer.position")?.into(),
            verdict,
        })
    }
}

fn to_json(value: &impl serde::Serialize) -> String {
    serde_json::to_string(value).expect("our own types serialise")
}

fn from_json<T: serde::de::DeserializeOwned>(text: &str) -> Result<T, CodecError> {
    serde_json::from_str(text).map_err(|error| CodecError::Malformed {
        kind: Kind::Answer,
        detail: error.to_string(),
    })
}
