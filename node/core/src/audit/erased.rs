//! Keeps the chain verifiable after an event's comment is erased.
//!
//! The event keeps its hash, which no longer matches. Its comment names a later event, the attestation, whose `change`
//! has that hash and the hash of the event as it is now.

use super::{AuditAction, AuditEvent};
use crate::digest::Digest;
use crate::principal::Principal;
use crate::stored_text::marks;

/// Returns the position that a marker at the end of `comment` names, if that follows the event's `own`.
pub(super) fn named_attestation(comment: Option<&str>, own: (u64, u32)) -> Option<(u64, u32)> {
    let (_, id) = comment?.strip_suffix(']')?.rsplit_once(marks::ERASED_IN)?;
    AuditEvent::parse_id(id).filter(|named| *named > own)
}

impl AuditEvent {
    /// Parses an event's ID into its log index and its position within that entry.
    pub fn parse_id(id: &str) -> Option<(u64, u32)> {
        let (index, seq) = id.strip_prefix("evt_")?.split_once('_')?;
        let (index, seq) = (index.parse().ok()?, seq.parse().ok()?);
        (Self::format_id(index, seq) == id).then_some((index, seq))
    }

    /// The position of the attestation, if this event claims that its comment was erased.
    pub fn erased_in(&self) -> Option<(u64, u32)> {
        let named = named_attestation(self.comment.as_deref(), (self.position.index, self.seq));
        named.filter(|_| self.compute_hash() != self.hash)
    }

    /// If this is an attestation, the erased event's hash before and after.
    pub(crate) fn attested_hashes(&self) -> Option<(Digest, Digest)> {
        let is_attestation = self.action == AuditAction::RequestCommented && self.actor.principal == Principal::nodes();
        let change = self.change.as_ref().filter(|_| is_attestation)?;
        change.previous_digest.zip(change.new_digest)
    }
}
