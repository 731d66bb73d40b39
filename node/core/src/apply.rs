//! Runs one committed proposal on the state.

mod caller;
mod commands;
mod context;
mod governance;
mod inheritance;
mod journal;
mod permission;
mod repeat;
mod steps;
mod validation;
mod workflow;

use context::{Context, Stop};
pub use permission::decision_refusal;

use crate::ids::LogPosition;
use crate::outcome::{Outcome, Rejection};
use crate::proposal::Proposal;
use crate::state::{Change, StateView};

/// The result of one committed proposal. A rejected one has no changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Applied {
    /// Accepted or refused; both are answers, not errors.
    pub result: Result<Outcome, Rejection>,
    /// Rows to write, in order, atomically with `last_applied`. Empty when refused or when nothing had to change.
    pub changes: Vec<Change>,
}

/// What a command comes to when nothing speaks against it.
pub(crate) struct Accepted {
    outcome: Outcome,
    changes: Vec<Change>,
}

impl Accepted {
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
pub fn apply<V: StateView>(view: &V, at: LogPosition, proposal: &Proposal) -> Result<Applied, V::Error> {
    let context = Context::new(view, at, proposal)?;
    let decided = match repeat::known(&context, proposal) {
        Ok(Some(before)) => Ok(before),
        Ok(None) => commands::run(&context, &proposal.command)
            .and_then(|accepted| repeat::remember(&context, proposal, accepted)),
        Err(stop) => Err(stop),
    };
    match decided {
        Ok(Accepted { outcome, changes }) => Ok(Applied {
            result: Ok(outcome),
            changes,
        }),
        Err(Stop::Rejected(rejection)) => Ok(Applied {
            result: Err(rejection),
            changes: Vec::new(),
        }),
        Err(Stop::Fault(fault)) => Err(fault),
    }
}

/// What `proposal` would come to at `at`, ignoring which channels are open. Its changes are dropped.
///
/// # Errors
/// Only when the view could not be read.
pub fn dry_run<V: StateView>(
    view: &V,
    at: LogPosition,
    proposal: &Proposal,
) -> Result<Result<Outcome, Rejection>, V::Error> {
    let mut context = Context::new(view, at, proposal)?;
    context.is_dry_run = true;
    match commands::run(&context, &proposal.command) {
        Ok(accepted) => Ok(Ok(accepted.outcome)),
        Err(Stop::Rejected(rejection)) => Ok(Err(rejection)),
        Err(Stop::Fault(fault)) => Err(fault),
    }
}
