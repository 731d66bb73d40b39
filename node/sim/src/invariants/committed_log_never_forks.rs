//! Invariant: all members apply the same entry at each log index, and terms never decrease along the log.

use std::collections::BTreeMap;

use super::Invariant;
use crate::model::{Entry, Event, log_position};

/// The first entry applied at each index.
#[derive(Default)]
pub(super) struct CommittedLogNeverForks {
    log: BTreeMap<u64, Entry>,
}

impl Invariant for CommittedLogNeverForks {
    fn name(&self) -> &'static str {
        "committed-log-never-forks"
    }

    fn see(&mut self, event: &Event) -> Result<(), String> {
        let Event::Applied { member, applied } = event else {
            return Ok(());
        };
        let entry = &applied.entry;
        let at = log_position(&entry.log_id);
        let known = self.log.entry(at.index).or_insert_with(|| entry.clone());
        if known != entry {
            let (own, other) = (entry.log_id, known.log_id);
            return Err(format!("{member:x} applies {own}, where another applied {other}"));
        }
        let before = at.index.checked_sub(1).and_then(|before| self.log.get(&before));
        match before {
            Some(before) if log_position(&before.log_id).term > at.term => {
                Err(format!("{} follows {}", entry.log_id, before.log_id))
            }
            Some(_) | None => Ok(()),
        }
    }
}
