//! Invariant: a member with an undamaged volume never stops by itself, and can always restart.

use super::Invariant;
use crate::model::Event;

#[derive(Default)]
pub(super) struct MembersRun;

impl Invariant for MembersRun {
    fn name(&self) -> &'static str {
        "members-run"
    }

    fn see(&mut self, event: &Event) -> Result<(), String> {
        if let Event::Stopped { member, reason } = event {
            return Err(format!("{member:x} has stopped: {reason}"));
        }
        Ok(())
    }
}
