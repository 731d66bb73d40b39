//! Runs one committed proposal on the state.

mod caller;
mod commands;
mod context;
mod governance;
mod idempotency;
mod inheritance;
mod journal;
mod permission;
mod steps;
mod validation;
mod workflow;

use context::{ApplyError, Context};
pub use permission::decision_refusal;

pub use crate::compat::apply::*;
use crate::ids::LogPosition;
use crate::outcome::{Outcome, Rejection};
use crate::proposal::Proposal;
use crate::state::{Change, StateView};

/// The result of one committed proposal. A rejected one has no changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Transition {
    /// Accepted or refused; both are answers, not errors.
    pub result: Result<Outcome, Rejection>,
    /// Rows to write, in order, atomically with `last_applied`. Empty when refused or when nothing had to change.
    pub changes: Vec<Change>,
}

/// What a command comes to when nothing speaks against it.
pub(crate) struct StateUpdate {
    outcome: Outcome,
    changes: Vec<Change>,
}

impl StateUpdate {
    /// The state is already as asked for; repeating a command changes nothing.
    fn unchanged(outcome: Outcome) -> Self {
        Self {
            outcome,
            changes: Vec::new(),
        }
    }
}

/// Applies `proposal`, committed at `at`, to the state that `view` shows.
///
/// Pure: the same view, position and proposal give the same answer on every replica.
///
/// # Errors
/// Only when the view could not be read; the node must stop then.
pub fn apply<V: StateView>(view: &V, position: LogPosition, proposal: &Proposal) -> Result<Transition, V::Error> {
    let context = Context::new(view, position, proposal)?;
    let result = match idempotency::replay(&context, proposal) {
        Ok(Some(replayed)) => Ok(replayed),
        Ok(None) => commands::dispatch(&context, &proposal.command)
            .and_then(|update| idempotency::record_outcome(&context, proposal, update)),
        Err(error) => Err(error),
    };
    match result {
        Ok(StateUpdate { outcome, changes }) => Ok(Transition {
            result: Ok(outcome),
            changes,
        }),
        Err(ApplyError::Rejected(rejection)) => Ok(Transition {
            result: Err(rejection),
            changes: Vec::new(),
        }),
        Err(ApplyError::Storage(fault)) => Err(fault),
    }
}

/// What `proposal` would come to at `at`, ignoring which channels are open. Its changes are dropped.
///
/// # Errors
/// Only when the view could not be read.
pub fn dry_run<V: StateView>(
    view: &V,
    position: LogPosition,
    proposal: &Proposal,
) -> Result<Result<Outcome, Rejection>, V::Error> {
    let mut context = Context::new(view, position, proposal)?;
    context.is_dry_run = true;
    match commands::dispatch(&context, &proposal.command) {
        Ok(update) => Ok(Ok(update.outcome)),
        Err(ApplyError::Rejected(rejection)) => Ok(Err(rejection)),
        Err(ApplyError::Storage(fault)) => Err(fault),
    }
}
