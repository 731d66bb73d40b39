//! Hashes an event of a later release as it is, so that the chain can be verified without understanding the event.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde::de::Error as _;
use serde_json::value::RawValue;

use super::AuditStub;
use super::erased::named_attestation;
use crate::canonical_json::canonicalize;
use crate::digest::Digest;
use crate::ids::{LogPosition, Timestamp};
use crate::principal::Principal;

/// An event with a member, action, state or option that this release does not know.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OpaqueEvent {
    json: String,
    pub(super) stub: AuditStub,
    pub(super) time: Timestamp,
    pub(super) computed_hash: Digest,
    pub(super) named_attestation: Option<(u64, u32)>,
    pub(super) attested_hashes: Option<(Digest, Digest)>,
}

/// The members that the chain depends on, which the events of every release have in this form.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Envelope {
    id: String,
    position: Position,
    seq: u32,
    time: Timestamp,
    action: String,
    actor: Actor,
    change: Option<Change>,
    comment: Option<String>,
    previous_hash: Digest,
    hash: Digest,
}

#[derive(Deserialize)]
struct Position {
    term: u64,
    index: u64,
}

#[derive(Deserialize)]
struct Actor {
    principal: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Change {
    previous_digest: Option<Digest>,
    new_digest: Option<Digest>,
}

impl OpaqueEvent {
    /// Fails if `json` lacks a member that links it into the chain, or has no canonical form.
    pub fn parse(json: &str) -> Result<Self, serde_json::Error> {
        let event: Envelope = serde_json::from_str(json)?;
        let Position { term, index } = event.position;
        let is_attestation =
            event.action == "request.commented" && event.actor.principal == Principal::nodes().to_string();
        let attested = event.change.filter(|_| is_attestation);
        Ok(Self {
            json: json.to_owned(),
            time: event.time,
            computed_hash: compute_hash(json)?,
            named_attestation: named_attestation(event.comment.as_deref(), (index, event.seq)),
            attested_hashes: attested.and_then(|change| change.previous_digest.zip(change.new_digest)),
            stub: AuditStub {
                id: event.id,
                position: LogPosition { term, index },
                seq: event.seq,
                previous_hash: event.previous_hash,
                hash: event.hash,
            },
        })
    }

    /// The event exactly as it was read.
    pub fn json(&self) -> &str {
        &self.json
    }
}

fn compute_hash(json: &str) -> Result<Digest, serde_json::Error> {
    // The first pass rejects duplicate members, which the map would silently drop.
    let whole = canonical_form(json)?;
    let mut members: BTreeMap<String, &RawValue> = serde_json::from_str(&whole)?;
    members.remove("hash");
    let hashed = canonical_form(&serde_json::to_string(&members)?)?;
    Ok(Digest::of(hashed.as_bytes()))
}

fn canonical_form(json: &str) -> Result<String, serde_json::Error> {
    let reason = "the event has a duplicate member, an inexact number or too many levels";
    canonicalize(json).map_err(|_| serde_json::Error::custom(reason))
}
