//! Invariant: every accepted change has an audit event, and the events form one chain without gaps.

use confman_core::audit::VerifiedChain;
use confman_core::state::{Change, StateView as _};
use openraft::EntryPayload;

use super::{FinalState, Invariant};
use crate::model::{Event, StoredState};

#[derive(Default)]
pub(super) struct AuditChainIsWhole;

impl Invariant for AuditChainIsWhole {
    fn name(&self) -> &'static str {
        "audit-chain-is-whole"
    }

    fn see(&mut self, event: &Event) -> Result<(), String> {
        let Event::Applied { applied, .. } = event else {
            return Ok(());
        };
        let EntryPayload::Normal(proposed) = &applied.entry.payload else {
            return Ok(());
        };
        let changes_something = applied.changes.iter().any(needs_audit);
        let has_audit_event = applied.changes.iter().any(is_audit_event);
        if changes_something && proposed.0.command.is_audited() && !has_audit_event {
            return Err(format!("the change at {} has no audit event", applied.entry.log_id));
        }
        Ok(())
    }

    fn at_end(&mut self, final_state: &FinalState) -> Result<(), String> {
        let states = final_state.members.iter().map(|(_, state)| state);
        states.chain([&final_state.replay]).try_for_each(check)
    }
}

fn is_audit_event(change: &Change) -> bool {
    matches!(change, Change::AppendAudit(_))
}

/// Returns true unless `change` only touches idempotency records or the audit log.
fn needs_audit(change: &Change) -> bool {
    let is_idempotency = matches!(change, Change::PutIdempotency(_) | Change::DeleteIdempotency { .. });
    !is_idempotency && !is_audit_event(change)
}

fn check(state: &StoredState) -> Result<(), String> {
    let mut chain = VerifiedChain::default();
    for event in state.memory.audit() {
        chain.push(event).map_err(|error| error.to_string())?;
    }
    let Ok(head) = state.memory.audit_head();
    chain.finish(&head).map_err(|error| error.to_string())
}
