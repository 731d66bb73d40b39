//! Invariant: replaying the log reproduces the state of every member.

use super::{FinalState, Invariant};
use crate::model::StoredState;

#[derive(Default)]
pub(super) struct ReplayIsTheState;

impl Invariant for ReplayIsTheState {
    fn name(&self) -> &'static str {
        "replay-is-the-state"
    }

    fn at_end(&mut self, final_state: &FinalState) -> Result<(), String> {
        for (index, entry) in (0..).zip(&final_state.log) {
            if entry.log_id.index != index {
                return Err(format!("nobody applied index {index}"));
            }
        }
        let mut members: Vec<_> = final_state.members.iter().collect();
        members.sort_by_key(|(_, state)| state.index());
        let mut members = members.into_iter().peekable();
        let mut replay = StoredState::default();
        for entry in &final_state.log {
            replay.apply(entry);
            while let Some((member, state)) = members.next_if(|(_, state)| state.index() == replay.index()) {
                if state.memory != replay.memory {
                    return Err(format!("{member:x} is not what the log comes to at {}", replay.index()));
                }
            }
        }
        Ok(())
    }
}
