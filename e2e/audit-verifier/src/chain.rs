//! Checks the hash chain: each event names the hash of its predecessor, and log positions and times never decrease,
//! unless two people or the owner reset the time.

use super::event::{Event, Position};

/// The `previousHash` of the first event.
const GENESIS_HASH: &str = "sha256:0000000000000000000000000000000000000000000000000000000000000000";

#[derive(Default)]
pub(super) struct Chain {
    pub(super) count: u64,
    last: Option<Position>,
    /// The latest time seen; hidden events have none.
    latest_time: String,
    /// Who last asked for a reset of the time.
    reset_asked_by: Option<String>,
}

impl Chain {
    pub(super) fn hash(&self) -> &str {
        self.last.as_ref().map_or(GENESIS_HASH, |last| &last.hash)
    }

    /// Whether `id` is that of an event after the last one so far.
    pub(super) fn may_follow(&self, id: &str) -> bool {
        parse_id(id) > self.last.as_ref().map(|last| (last.index, last.seq))
    }

    /// Lets the time go back if `event` is the owner's reset or confirms someone else's, and returns whether so.
    pub(super) fn follow_time_reset(&mut self, event: &Event, is_by_owner: bool) -> bool {
        if !event.is_time_reset() {
            return false;
        }
        if event.position.time.as_ref() >= Some(&self.latest_time) {
            self.reset_asked_by = Some(event.principal.clone());
            return false;
        }
        let is_confirmed = self.reset_asked_by.take().is_some_and(|first| first != event.principal) || is_by_owner;
        if is_confirmed {
            self.latest_time.clear();
        }
        is_confirmed
    }

    /// Returns the ways in which `next` breaks the chain.
    pub(super) fn append(&mut self, next: &Position) -> Vec<&'static str> {
        let mut violations = Vec::new();
        if next.previous_hash != self.hash() {
            violations.push("does not follow the event before it: one was dropped, inserted or moved");
        }
        if next.id != format!("evt_{}_{}", next.index, next.seq) {
            violations.push("has the id of another place");
        }
        // The events of one log entry are numbered 0, 1, 2, … without gaps.
        let expected_seq = match &self.last {
            Some(last) if last.index == next.index => last.seq + 1,
            Some(_) | None => 0,
        };
        if next.seq != expected_seq {
            violations.push("is not the next of its log entry");
        }
        if let Some(last) = &self.last
            && (next.index < last.index || next.term < last.term)
        {
            violations.push("is before the event above it in the log");
        }
        if let Some(time) = &next.time {
            // RFC 3339 in UTC with milliseconds sorts as text.
            if *time < self.latest_time {
                violations.push("is earlier than the event above it");
            }
            self.latest_time.clone_from(time);
        }
        self.count += 1;
        self.last = Some(next.clone());
        violations
    }
}

fn parse_id(id: &str) -> Option<(u64, u64)> {
    let (index, seq) = id.strip_prefix("evt_")?.split_once('_')?;
    Some((index.parse().ok()?, seq.parse().ok()?))
}
