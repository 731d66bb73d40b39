//! Verifies the audit hash chain event by event, and reports where events were altered, reordered or removed.
//!
//! An erasure can remove an event's comment, after which the event no longer matches its stored hash. The erased event
//! then names a later event, its *attestation*, which records both the old hash and the new one. The verifier keeps the
//! mismatch until it reaches that attestation, and reports the event as altered if the hashes differ. An *opaque* event
//! comes from a later release, and can be hashed but not understood.

use std::collections::BTreeMap;

use super::opaque::OpaqueEvent;
use super::{AuditEvent, AuditHead, AuditStub};
use crate::digest::Digest;
use crate::ids::{LogPosition, RequestId, Timestamp};

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ChainError {
    /// An event's hash does not match its content, so one of them was altered.
    #[error("event {id} was altered: its hash is {given}, its content has {computed}")]
    Altered {
        id: String,
        /// The hash stored in the event.
        given: Digest,
        /// The hash computed from the event's content.
        computed: Digest,
    },
    /// An event does not link to its predecessor: an event was dropped, inserted or moved.
    #[error("event {id} does not follow the one before: it names {given}, the one before has {expected}")]
    Broken {
        id: String,
        /// The event's `previous_hash`.
        given: Digest,
        /// The actual hash of the preceding event.
        expected: Digest,
    },
    /// The position or time goes backwards, or the ID does not match the position.
    #[error("event {id} is out of order")]
    OutOfOrder { id: String },
    /// The last event does not match the cluster's audit head.
    #[error(
        "the trail ends after {given} events with {given_hash}, the cluster has {expected} ending with {expected_hash}"
    )]
    Truncated {
        /// Number of events that were verified.
        given: u64,
        /// Hash of the last event that was verified.
        given_hash: Digest,
        /// Number of events in the cluster.
        expected: u64,
        /// Hash of the cluster's last event.
        expected_hash: Digest,
    },
}

impl ChainError {
    /// The ID of the offending event, or `None` if the chain is truncated.
    pub fn event_id(&self) -> Option<&str> {
        match self {
            Self::Altered { id, .. } | Self::Broken { id, .. } | Self::OutOfOrder { id } => Some(id),
            Self::Truncated { .. } => None,
        }
    }
}

/// An incremental verifier for the audit chain, fed oldest event first. Its memory grows only with erased events.
#[derive(Clone, Debug, Default)]
pub struct VerifiedChain {
    count: u64,
    last: Option<ChainLink>,
    erased: u64,
    opaque: u64,
    unreviewed_requests: u64,
    /// The last of them. A recursive deletion has an event for each key and namespace, and counts once.
    last_unreviewed: Option<RequestId>,
    /// By the position of its attestation, each erased event's ID with its stored and its computed hash.
    unattested: BTreeMap<(u64, u32), (String, Digest, Digest)>,
}

/// The fields of an event that the next event is checked against.
#[derive(Clone, Copy, Debug)]
struct ChainLink {
    position: LogPosition,
    seq: u32,
    time: Timestamp,
    hash: Digest,
}

impl VerifiedChain {
    /// Resumes a verified chain of `count` events that ends with `last`.
    pub fn resume_after(count: u64, last: &AuditEvent) -> Self {
        Self {
            count,
            last: Some(ChainLink::from_event(last)),
            ..Self::default()
        }
    }

    /// Verifies and appends the next event. One with an erased comment is verified when its attestation follows.
    ///
    /// # Errors
    /// If the event was altered or does not follow the previous one.
    pub fn push(&mut self, event: &AuditEvent) -> Result<(), ChainError> {
        let computed = event.compute_hash();
        if computed != event.hash {
            self.await_attestation(event.erased_in(), (event.id.clone(), event.hash, computed))?;
        }
        self.attest(event)?;
        if let Some(workflow) = event.workflow.as_ref().filter(|_| event.publishes_unreviewed_request()) {
            let previous = self.last_unreviewed.replace(workflow.request_id.clone());
            self.unreviewed_requests += u64::from(previous != self.last_unreviewed);
        }
        if let Some(last) = self.last.as_mut().filter(|_| event.is_time_reset()) {
            last.time = event.time;
        }
        self.append_link(&event.id, event.previous_hash, ChainLink::from_event(event))
    }

    /// Like [`Self::push`], for an event that can only be hashed.
    pub fn push_opaque(&mut self, event: &OpaqueEvent) -> Result<(), ChainError> {
        let stub = &event.stub;
        if event.computed_hash != stub.hash {
            self.await_attestation(
                event.named_attestation,
                (stub.id.clone(), stub.hash, event.computed_hash),
            )?;
        }
        self.check_attestation((stub.position.index, stub.seq), event.attested_hashes)?;
        self.opaque += 1;
        let link = ChainLink {
            position: stub.position,
            seq: stub.seq,
            time: event.time,
            hash: stub.hash,
        };
        self.append_link(&stub.id, stub.previous_hash, link)
    }

    /// Number of unreviewed requests that the events so far have published.
    pub const fn unreviewed_requests(&self) -> u64 {
        self.unreviewed_requests
    }

    /// Number of events so far that could only be hashed.
    pub const fn opaque(&self) -> u64 {
        self.opaque
    }

    /// Verifies the erased event that names `attestation`, if any. A caller that can look the attestation up may call
    /// this before it is the next event.
    ///
    /// # Errors
    /// If `attestation` does not have the hashes of that event.
    pub fn attest(&mut self, attestation: &AuditEvent) -> Result<(), ChainError> {
        self.check_attestation(
            (attestation.position.index, attestation.seq),
            attestation.attested_hashes(),
        )
    }

    fn await_attestation(
        &mut self,
        named: Option<(u64, u32)>,
        mismatch: (String, Digest, Digest),
    ) -> Result<(), ChainError> {
        let free = named.filter(|position| !self.unattested.contains_key(position));
        let position = free.ok_or_else(|| altered(&mismatch))?;
        self.unattested.insert(position, mismatch);
        self.erased += 1;
        Ok(())
    }

    fn check_attestation(&mut self, position: (u64, u32), hashes: Option<(Digest, Digest)>) -> Result<(), ChainError> {
        let waiting = self.unattested.remove(&position);
        let wrong = waiting.filter(|(_, given, computed)| hashes != Some((*given, *computed)));
        wrong.map_or(Ok(()), |mismatch| Err(altered(&mismatch)))
    }

    /// Checks that every erased event so far has had its attestation.
    ///
    /// # Errors
    /// For the first that has not.
    pub fn check_attested(&self) -> Result<(), ChainError> {
        self.unattested.values().next().map_or(Ok(()), |it| Err(altered(it)))
    }

    /// Like [`Self::check_attested`], for a truncated chain: an attestation may still follow its last event.
    ///
    /// # Errors
    /// For the first erased event whose attestation should have come by now.
    pub fn check_attested_so_far(&self) -> Result<(), ChainError> {
        let reached = self.last.map_or((0, 0), |last| (last.position.index, last.seq));
        let overdue = self.unattested.range(..=reached).next();
        overdue.map_or(Ok(()), |(_, mismatch)| Err(altered(mismatch)))
    }

    /// Number of events so far whose comment was erased.
    pub const fn erased(&self) -> u64 {
        self.erased
    }

    /// Appends the stub of a hidden event. Its hash cannot be recomputed, so only the links to its neighbours verify
    /// it.
    ///
    /// # Errors
    /// If the stub does not follow the previous event.
    pub fn push_hidden(&mut self, stub: &AuditStub) -> Result<(), ChainError> {
        let link = ChainLink {
            position: stub.position,
            seq: stub.seq,
            time: self.last.map_or_else(Timestamp::default, |last| last.time),
            hash: stub.hash,
        };
        self.append_link(&stub.id, stub.previous_hash, link)
    }

    /// Number of events so far, hidden ones included.
    pub const fn count(&self) -> u64 {
        self.count
    }

    /// Hash of the last event; 64 zeros before the first.
    pub fn hash(&self) -> Digest {
        self.last.map_or(Digest::ZERO, |last| last.hash)
    }

    /// Checks that the chain ends at the cluster's `head`.
    ///
    /// # Errors
    /// If events are missing at the end, or there are too many.
    pub fn finish(&self, head: &AuditHead) -> Result<(), ChainError> {
        if (self.count, self.hash()) == (head.count, head.hash) {
            return self.check_attested();
        }
        Err(ChainError::Truncated {
            given: self.count,
            given_hash: self.hash(),
            expected: head.count,
            expected_hash: head.hash,
        })
    }

    fn append_link(&mut self, id: &str, previous_hash: Digest, next: ChainLink) -> Result<(), ChainError> {
        let expected = self.hash();
        if previous_hash != expected {
            return Err(ChainError::Broken {
                id: id.to_owned(),
                given: previous_hash,
                expected,
            });
        }
        let in_order = self.last.is_none_or(|last| last.is_before(&next));
        if !in_order || id != AuditEvent::format_id(next.position.index, next.seq) {
            return Err(ChainError::OutOfOrder { id: id.to_owned() });
        }
        self.count += 1;
        self.last = Some(next);
        Ok(())
    }
}

fn altered((id, given, computed): &(String, Digest, Digest)) -> ChainError {
    ChainError::Altered {
        id: id.clone(),
        given: *given,
        computed: *computed,
    }
}

impl ChainLink {
    fn from_event(event: &AuditEvent) -> Self {
        Self {
            position: event.position,
            seq: event.seq,
            time: event.time,
            hash: event.hash,
        }
    }

    fn is_before(&self, next: &Self) -> bool {
        (self.position.index, self.seq) < (next.position.index, next.seq)
            && self.position.term <= next.position.term
            && self.time <= next.time
    }
}

/// Verifies a complete audit log, oldest event first, against the cluster's `head`.
///
/// # Errors
/// At the first event that was altered, dropped, inserted or moved, or if the end is missing.
pub fn verify(events: &[AuditEvent], head: &AuditHead) -> Result<(), ChainError> {
    let mut chain = VerifiedChain::default();
    events.iter().try_for_each(|event| chain.push(event))?;
    chain.finish(head)
}
