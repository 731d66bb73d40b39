//! Invariant: a linearizable read sees everything acknowledged or read before it began. Every read, even a stale one,
//! matches the log replayed up to the read's index.

use std::collections::BTreeMap;

use confman_core::outcome::Outcome;
use confman_core::proposal::Command;

use super::{FinalState, Invariant};
use crate::model::{Consistency, Event, KeyPath, ReadResult, StoredState};

/// The minimum log index and key version that a read must observe.
#[derive(Clone, Copy, Default)]
struct LowerBound {
    index: u64,
    version: u64,
}

/// Tracks the highest index and versions that clients have observed, and the reads to check at the end.
#[derive(Default)]
pub(super) struct ReadsAreFresh {
    index: u64,
    versions: BTreeMap<KeyPath, u64>,
    pending: BTreeMap<u64, LowerBound>,
    reads: Vec<(KeyPath, ReadResult)>,
}

impl ReadsAreFresh {
    fn record_observed(&mut self, index: u64, key_path: Option<(&KeyPath, u64)>) {
        self.index = self.index.max(index);
        if let Some((key_path, version)) = key_path {
            let known = self.versions.entry(key_path.clone()).or_default();
            *known = version.max(*known);
        }
    }
}

impl Invariant for ReadsAreFresh {
    fn name(&self) -> &'static str {
        "reads-are-fresh"
    }

    fn see(&mut self, event: &Event) -> Result<(), String> {
        match event {
            Event::Acknowledged { proposal, answer } => {
                let written = if let Command::PutEntry(put) = &proposal.command
                    && let Some(Ok(Outcome::EntryWritten { version, .. })) = &answer.verdict
                {
                    Some(((put.namespace.clone(), put.key.clone()), *version))
                } else {
                    None
                };
                let key_path = written.as_ref().map(|(key_path, version)| (key_path, *version));
                self.record_observed(answer.position.index, key_path);
            }
            Event::ReadBegan { number, place } => {
                let version = self.versions.get(place).copied().unwrap_or(0);
                let index = self.index;
                self.pending.insert(*number, LowerBound { index, version });
            }
            Event::ReadEnded {
                number,
                place: key_path,
                freshness,
                read,
            } => {
                self.reads.push((key_path.clone(), read.clone()));
                let bound = self.pending.remove(number).unwrap_or_default();
                if *freshness == Consistency::Stale {
                    return Ok(());
                }
                self.record_observed(read.index, Some((key_path, read.version)));
                if read.index < bound.index || read.version < bound.version {
                    let (index, version) = (bound.index, bound.version);
                    return Err(format!(
                        "a read of {} saw version {} at index {}, but version {version} at index {index} was known before",
                        key_path.1, read.version, read.index
                    ));
                }
            }
            Event::Fault(_)
            | Event::Leads { .. }
            | Event::Promised { .. }
            | Event::Applied { .. }
            | Event::Installed { .. }
            | Event::Stopped { .. }
            | Event::Stuck(_) => {}
        }
        Ok(())
    }

    fn at_end(&mut self, final_state: &FinalState) -> Result<(), String> {
        self.reads.sort_by_key(|(_, read)| read.index);
        let mut reads = self.reads.iter().peekable();
        let mut state = StoredState::default();
        for entry in &final_state.log {
            let is_before = |(_, read): &&(KeyPath, ReadResult)| read.index < entry.log_id.index;
            while let Some((key_path, read)) = reads.next_if(is_before) {
                let expected = ReadResult::from_state(&state, key_path);
                if (expected.version, expected.digest) != (read.version, read.digest) {
                    let key = &key_path.1;
                    return Err(format!("a read of {key} saw {read:?}, where the log has {expected:?}"));
                }
            }
            state.apply(entry);
        }
        Ok(())
    }
}
