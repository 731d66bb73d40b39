//! Invariant: no user's approval of a request is recorded or counted twice.

use std::collections::BTreeSet;

use confman_core::audit::AuditAction;

use super::{FinalState, Invariant};
use crate::model::StoredState;

#[derive(Default)]
pub(super) struct ApprovalsCountOnce;

impl Invariant for ApprovalsCountOnce {
    fn name(&self) -> &'static str {
        "approvals-count-once"
    }

    fn at_end(&mut self, final_state: &FinalState) -> Result<(), String> {
        let states = final_state.members.iter().map(|(_, state)| state);
        states.chain([&final_state.replay]).try_for_each(check)
    }
}

fn check(state: &StoredState) -> Result<(), String> {
    let mut approvals = BTreeSet::new();
    for event in state.memory.audit() {
        let Some(workflow) = &event.workflow else { continue };
        let approval = (&workflow.request_id, &event.actor.principal);
        if event.action == AuditAction::RequestApproved && !approvals.insert(approval) {
            return Err(format!("{} records an approval of {} again", event.id, approval.1));
        }
    }
    for version in state.memory.versions() {
        let approvers: BTreeSet<_> = version.approvers.iter().collect();
        if approvers.len() != version.approvers.len() {
            let (number, key) = (version.number, &version.key);
            return Err(format!("version {number} of {key} counts somebody twice"));
        }
    }
    Ok(())
}
