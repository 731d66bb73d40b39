//! Checks events whose comment was erased. Such an event no longer has its hash, so it is valid only if the later event
//! that it names, its attestation, has both that hash and the present one.

use std::collections::BTreeMap;

use super::event::{Event, NODES};

struct ErasedEvent {
    line: u64,
    id: String,
    namespace: String,
    stated_hash: String,
    computed_hash: String,
}

impl ErasedEvent {
    fn find_fault(&self, attestation: &Event, scope: Option<&str>) -> Option<&'static str> {
        if attested_hashes(attestation) != Some((&self.stated_hash, &self.computed_hash)) {
            return Some("does not attest its hashes");
        }
        let Some(scope) = scope else {
            return Some("belongs to no approved erasure");
        };
        let rest = self.namespace.strip_prefix(scope.trim_end_matches('/'));
        let is_inside = rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'));
        (!is_inside).then_some("belongs to an erasure in another namespace")
    }
}

#[derive(Default)]
pub(super) struct Erasures {
    /// The erased events whose attestation has not come yet, by its ID.
    waiting: BTreeMap<String, ErasedEvent>,
    pub(super) attested: u64,
    /// Whether there is an attestation that no event names, as for an event that is hidden.
    pub(super) has_unnamed_attestation: bool,
}

impl Erasures {
    /// Returns `false` unless `event` names an attestation that no other event names.
    pub(super) fn await_attestation(&mut self, line: u64, event: &Event) -> bool {
        let marker = event.comment.as_deref().and_then(|it| it.strip_suffix(']'));
        let Some((_, id)) = marker.and_then(|it| it.rsplit_once("[erased in ")) else {
            return false;
        };
        let erased = ErasedEvent {
            line,
            id: event.position.id.clone(),
            namespace: event.namespace.clone(),
            stated_hash: event.position.hash.clone(),
            computed_hash: event.computed_hash.clone(),
        };
        self.waiting.insert(id.to_owned(), erased).is_none()
    }

    /// If an erased event names `event`, returns why that is invalid. `scope` is the namespace of the approved erasure
    /// that `event` belongs to.
    pub(super) fn check_attestation(&mut self, event: &Event, scope: Option<&str>) -> Option<String> {
        let Some(erased) = self.waiting.remove(&event.position.id) else {
            self.has_unnamed_attestation |= attested_hashes(event).is_some();
            return None;
        };
        let fault = erased.find_fault(event, scope);
        self.attested += u64::from(fault.is_none());
        fault.map(|fault| format!("{} was altered: {} {fault}", erased.id, event.position.id))
    }

    /// Stops waiting for the attestations with whose ID `is_lost` returns `true`.
    pub(super) fn forget_attestations(&mut self, is_lost: impl Fn(&str) -> bool) {
        self.waiting.retain(|id, _| !is_lost(id));
    }

    /// Takes the line and the objection for each erased event that has had no attestation.
    pub(super) fn take_unattested(&mut self) -> Vec<(u64, String)> {
        let describe = |erased: ErasedEvent| {
            let what = "was altered, or its attestation is missing or hidden; export all of / to tell";
            (erased.line, format!("{} {what}", erased.id))
        };
        std::mem::take(&mut self.waiting).into_values().map(describe).collect()
    }
}

/// If `event` is an attestation, the hashes of the erased event before and after.
fn attested_hashes(event: &Event) -> Option<(&String, &String)> {
    let hashes = event
        .change
        .previous_digest
        .as_ref()
        .zip(event.change.new_digest.as_ref());
    hashes.filter(|_| event.action == "request.commented" && event.principal == NODES)
}
