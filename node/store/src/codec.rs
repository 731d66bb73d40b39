//! The binary format for disk and peer traffic: a protobuf message in a checksummed envelope.
//!
//! | offset | bytes | field |
//! |---|---|---|
//! | 0 | 1 | envelope format, [`FORMAT`] |
//! | 1 | 2 | [`Kind`], little-endian |
//! | 3 | 2 | lowest cluster version that may read the record, little-endian |
//! | 5 | 4 | CRC-32C of the first five bytes and the body, little-endian |
//! | 9 | … | body: one message defined in `proto/` |
//!
//! Field tags and kinds are never reused. A field that an older binary must not ignore raises the record's cluster
//! version. openraft's types are never serialized directly. Domain types that are hashed or written by users as JSON
//! are stored as JSON; see `codec/document.rs`.

#![allow(refining_impl_trait, reason = "a record nests the generated message of another")]

use std::sync::Arc;

use bytes::{Buf, Bytes};
use confman_core::cluster::{FIRST_VERSION, NEWEST_VERSION};
use prost::Message;

use self::writer::{Encode, Writer, measure};

mod applied;
mod audit;
mod cluster;
mod command;
mod document;
mod entry;
pub mod event_runs;
mod field;
mod files;
mod inherited_changes;
mod live;
mod namespace;
mod principal;
mod proposal;
#[allow(unreachable_pub, clippy::pedantic, reason = "generated")]
mod proto {
    include!(concat!(env!("OUT_DIR"), "/confman.storage.v1.rs"));
}
mod publish_request;
mod put_entry;
mod raft;
mod rows;
mod stamp;
mod verdict;
pub mod wire;
pub mod writer;

pub use applied::AppliedRow;
pub use cluster::NonceUse;
pub(crate) use inherited_changes::InheritedChanges;
pub use live::LiveRow;
pub(crate) use live::PermanentLiveVersion;
pub(crate) use live::{LiveRowHead, encode_inline_live_row};
pub use namespace::ClaimedPath;
pub use publish_request::AppliedSpec;
pub use raft::FloorRecord;
pub use rows::{LedgerQueue, Revision, SharedChange};

/// The envelope format that this binary writes, and the only one that it reads.
pub const FORMAT: u8 = 1;
/// Highest cluster version that this binary understands.
pub const SUPPORTED_CLUSTER_VERSION: u16 = if cfg!(feature = "next-version") {
    NEWEST_VERSION + 1
} else {
    NEWEST_VERSION
};
pub const HEADER_BYTES: usize = 9;

/// The type tag in a record's envelope. Numbers are never reused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u16)]
pub enum Kind {
    /// A [`confman_core::proposal::Proposal`], in a log entry or being forwarded to the leader.
    Proposal = 1,
    LogEntry = 2,
    Vote = 3,
    /// A log ID, such as the last purged or last committed one.
    LogId = 4,
    /// The state's last applied log ID and membership.
    Applied = 5,
    ClusterRecord = 16,
    StampKey = 17,
    /// The request that used a nonce.
    NonceUse = 18,
    ConfigNamespace = 19,
    /// The config namespace path that a `ConfigNamespace` object claims.
    ClaimedPath = 20,
    ConfigEntry = 21,
    /// A key's live version, or only its number if the value is large.
    LiveRow = 22,
    Version = 23,
    PublishRequest = 24,
    AuditEvent = 25,
    AuditHead = 26,
    /// The request that published a given spec of a Kubernetes object.
    AppliedSpec = 27,
    Draft = 28,
    StoredSchema = 29,
    ApiKeyRecord = 30,
    Revision = 31,
    Delivery = 40,
    TargetHealth = 41,
    IdempotencyRecord = 42,
    Comment = 43,
    SettingsRecord = 44,
    ManagedKeys = 45,
    SharedChange = 46,
    LedgerQueue = 47,
    SnapshotManifest = 32,
    Identity = 33,
    /// The durability floor: a lower bound on the entries and vote that this node has acknowledged.
    Floor = 34,
    AppendRequest = 64,
    /// Peer message: the response to one append on a stream.
    AppendResult = 65,
    VoteRequest = 66,
    VoteResponse = 67,
    /// Peer message: a request to take over leadership.
    TransferRequest = 68,
    SnapshotChunk = 69,
    /// Peer message: the result of a forwarded proposal.
    Answer = 70,
    /// Peer message: the response to an append outside a stream.
    AppendResponse = 71,
}

/// Why a record could not be decoded. Fatal to the node if the record came from its own disk or log.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CodecError {
    #[error("a record of {actual} bytes is shorter than its envelope of {HEADER_BYTES} bytes; it is damaged")]
    Truncated { actual: usize },
    #[error(
        "the record has envelope format {found}, this binary supports format {FORMAT}; run the Confman version that \
         wrote it, or a newer one"
    )]
    UnknownFormat { found: u8 },
    /// The record's checksum does not match its bytes.
    #[error("the checksum of the {expected:?} record does not match; its bytes are damaged")]
    Damaged { expected: Kind },
    /// The record is not of the expected kind: a newer binary wrote it, or it is stored under the wrong key.
    #[error(
        "the record is of kind {found}, expected {expected:?}; if a newer Confman version wrote it, run that version"
    )]
    UnknownKind { found: u16, expected: Kind },
    /// The record needs a newer cluster version than this binary supports.
    #[error(
        "the {kind:?} record needs cluster version {needed}, and this binary supports {SUPPORTED_CLUSTER_VERSION}: the \
         cluster was upgraded, and members cannot be downgraded. Run the same Confman version as the other members"
    )]
    NewerClusterVersion { kind: Kind, needed: u16 },
    /// A variant or command number that this binary does not know.
    #[error("{what} {found} is unknown to this binary; run the same Confman version as the other members")]
    UnknownVariant {
        /// The name of the enum that was being read.
        what: &'static str,
        found: u32,
    },
    /// The checksum matches, but the body is not a valid message of this kind.
    #[error("the body of the {kind:?} record is not a valid message: {detail}")]
    Malformed { kind: Kind, detail: String },
    /// A required field is missing, or a field's value is invalid.
    #[error("field {field} is invalid: {detail}")]
    Field { field: &'static str, detail: String },
}

/// A type that can be stored on disk or sent to peers in the envelope.
pub trait Record: Sized {
    const KIND: Kind;
    /// The protobuf message that represents the record.
    type Body: Message + Default;

    /// Returns a [`Self::Body`], or fields that encode to the same bytes.
    fn to_body(&self) -> impl Encode;
    fn from_body(body: Self::Body) -> Result<Self, CodecError>;
    /// The lowest cluster version that may read this record.
    fn min_cluster_version(&self) -> u16 {
        FIRST_VERSION
    }
}

impl<R: Record> Record for Arc<R> {
    const KIND: Kind = R::KIND;
    type Body = R::Body;

    fn to_body(&self) -> impl Encode {
        R::to_body(self)
    }

    fn from_body(body: Self::Body) -> Result<Self, CodecError> {
        R::from_body(body).map(Self::new)
    }

    fn min_cluster_version(&self) -> u16 {
        R::min_cluster_version(self)
    }
}

pub fn encode<R: Record>(record: &R) -> Vec<u8> {
    let mut bytes = Vec::new();
    encode_into(record, &mut bytes);
    bytes
}

/// Like [`encode`], but replaces the contents of `bytes`, so that a series of records needs one buffer.
pub(crate) fn encode_into<R: Record>(record: &R, bytes: &mut Vec<u8>) {
    encode_envelope(R::KIND, record.min_cluster_version(), &record.to_body(), bytes);
}

fn encode_envelope(kind: Kind, min_cluster_version: u16, body: &impl Encode, bytes: &mut Vec<u8>) {
    bytes.clear();
    bytes.reserve_exact(HEADER_BYTES + measure(body));
    bytes.push(FORMAT);
    bytes.extend_from_slice(&(kind as u16).to_le_bytes());
    bytes.extend_from_slice(&min_cluster_version.to_le_bytes());
    bytes.extend_from_slice(&[0; 4]);
    body.write(&mut Writer::Append(&mut *bytes));
    let checksum = envelope_checksum(bytes).to_le_bytes();
    bytes[5..HEADER_BYTES].copy_from_slice(&checksum);
}

/// Decodes a record without copying: its byte fields share the buffer of `bytes`.
pub fn decode<R: Record>(mut bytes: Bytes) -> Result<R, CodecError> {
    check_envelope(R::KIND, &bytes)?;
    bytes.advance(HEADER_BYTES);
    decode_body(bytes)
}

/// Decodes a record from a borrowed slice, copying its byte fields.
pub(crate) fn decode_slice<R: Record>(bytes: &[u8]) -> Result<R, CodecError> {
    check_envelope(R::KIND, bytes)?;
    decode_body(&bytes[HEADER_BYTES..])
}

fn decode_body<R: Record>(body: impl Buf) -> Result<R, CodecError> {
    let body = R::Body::decode(body).map_err(|error| CodecError::Malformed {
        kind: R::KIND,
        detail: error.to_string(),
    })?;
    R::from_body(body)
}

/// Checks the format, checksum, kind and cluster version, without decoding the body.
fn check_envelope(expected: Kind, bytes: &[u8]) -> Result<(), CodecError> {
    let [format, kind_low, kind_high, version_low, version_high, crc @ ..] = bytes else {
        return Err(CodecError::Truncated { actual: bytes.len() });
    };
    let Some(crc) = crc.first_chunk::<4>() else {
        return Err(CodecError::Truncated { actual: bytes.len() });
    };
    if *format != FORMAT {
        return Err(CodecError::UnknownFormat { found: *format });
    }
    if envelope_checksum(bytes) != u32::from_le_bytes(*crc) {
        return Err(CodecError::Damaged { expected });
    }
    let found = u16::from_le_bytes([*kind_low, *kind_high]);
    if found != expected as u16 {
        return Err(CodecError::UnknownKind { found, expected });
    }
    let needed = u16::from_le_bytes([*version_low, *version_high]);
    if needed > SUPPORTED_CLUSTER_VERSION {
        return Err(CodecError::NewerClusterVersion { kind: expected, needed });
    }
    Ok(())
}

fn envelope_checksum(bytes: &[u8]) -> u32 {
    crc32c::crc32c_append(crc32c::crc32c(&bytes[..5]), &bytes[HEADER_BYTES..])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Vote;

    fn vote() -> Vec<u8> {
        encode(&Vote::new_committed(7, 9))
    }

    #[test]
    fn any_flipped_bit_fails_decoding() {
        let good = vote();
        for position in 0..good.len() * 8 {
            let mut bad = good.clone();
            bad[position / 8] ^= 1 << (position % 8);
            assert!(decode_slice::<Vote>(&bad).is_err(), "bit {position}");
        }
    }

    #[test]
    fn any_truncation_fails_decoding() {
        let good = vote();
        for length in 0..good.len() {
            assert!(decode_slice::<Vote>(&good[..length]).is_err(), "{length} bytes");
        }
    }

    /// Decodes a vote whose header has `value` at `offset`, and a valid checksum.
    fn decode_patched(offset: usize, value: u16) -> Result<Vote, CodecError> {
        let mut bytes = vote();
        bytes[offset..offset + 2].copy_from_slice(&value.to_le_bytes());
        let crc = envelope_checksum(&bytes).to_le_bytes();
        bytes[5..9].copy_from_slice(&crc);
        decode_slice(&bytes)
    }

    #[test]
    fn newer_cluster_version_has_distinct_error() {
        let (kind, needed) = (Kind::Vote, SUPPORTED_CLUSTER_VERSION + 1);
        let error = CodecError::NewerClusterVersion { kind, needed };
        assert_eq!(decode_patched(3, needed), Err(error));
    }

    #[test]
    fn unknown_kind_has_distinct_error() {
        let (found, expected) = (999, Kind::Vote);
        let error = CodecError::UnknownKind { found, expected };
        assert_eq!(decode_patched(1, found), Err(error));
    }
}
