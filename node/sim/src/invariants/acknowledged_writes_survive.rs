//! Invariant: every acknowledged write stays in the log, and replays to the verdict that the client received.

use std::collections::BTreeMap;
use std::sync::Arc;

use confman_core::apply::apply;
use confman_core::proposal::Proposal;
use openraft::EntryPayload;

use super::{FinalState, Invariant};
use crate::model::{EntryResult, Event, StoredState, Verdict, log_position};

/// The acknowledged writes, by log index.
#[derive(Default)]
pub(super) struct AcknowledgedWritesSurvive {
    acknowledged: BTreeMap<u64, (Arc<Proposal>, EntryResult)>,
}

impl Invariant for AcknowledgedWritesSurvive {
    fn name(&self) -> &'static str {
        "acknowledged-writes-survive"
    }

    fn see(&mut self, event: &Event) -> Result<(), String> {
        let Event::Acknowledged { proposal, answer } = event else {
            return Ok(());
        };
        let write = (Arc::clone(proposal), EntryResult::clone(answer));
        let index = answer.position.index;
        match self.acknowledged.insert(index, write) {
            Some((before, _)) if before.command != proposal.command => {
                Err(format!("two writes were acknowledged at index {index}"))
            }
            Some(_) | None => Ok(()),
        }
    }

    fn at_end(&mut self, final_state: &FinalState) -> Result<(), String> {
        let mut verdicts: BTreeMap<u64, (Arc<Proposal>, EntryResult)> = BTreeMap::new();
        let mut state = StoredState::default();
        for entry in &final_state.log {
            if let EntryPayload::Normal(proposed) = &entry.payload {
                let position = log_position(&entry.log_id);
                let Ok(applied) = apply(&state.memory, position, &proposed.0);
                let verdict: Option<Verdict> = Some(applied.result);
                state.memory.commit(applied.changes);
                let result = EntryResult { position, verdict };
                verdicts.insert(position.index, (Arc::clone(&proposed.0), result));
            }
        }
        for (index, (proposal, answer)) in &self.acknowledged {
            let Some((found, verdict)) = verdicts.get(index) else {
                return Err(format!("the write acknowledged at index {index} is gone"));
            };
            if found.command != proposal.command || found.idempotency != proposal.idempotency {
                return Err(format!("at index {index} is another write than the acknowledged one"));
            }
            if verdict != answer {
                return Err(format!(
                    "the write at index {index} has another verdict: {verdict:?}, not {answer:?}"
                ));
            }
        }
        Ok(())
    }
}
