//! The state machine: applies one committed proposal and returns the rows to write.
//!
//! Every replica calls [`apply`] for each proposal in the Raft log:
//!
//! 1. `idempotency` returns the stored outcome if the proposal retries an earlier write.
//! 2. `commands` dispatches to the command's handler, which identifies and authorizes the caller.
//! 3. The handler checks the rules: `workflow` for values and requests, `governance` for settings.
//! 4. `journal` collects the changed rows, audit events and webhook deliveries.
//! 5. `staging` withholds the changed values from the applications that a rollout protects.
//! 6. `settings_history` keeps the old and new settings.
//! 7. `inherited_events` shows restores and decisions on rollouts to the descendants, and records when they exist.
//!
//! Nothing here writes. The store commits the returned changes atomically.
//!
//! A *row* is one record of the replicated state, and a `Change` writes or deletes one. The leader attaches its
//! [verdict](crate::verdict::Verdict) to the proposal, so that no replica evaluates a schema. A
//! [loosening](crate::loosening::Loosening) of the settings needs a governance request.

pub mod assumed;
mod caller;
mod commands;
mod context;
mod deletion_obstacles;
mod failures;
mod folders;
mod governance;
mod handover;
mod idempotency;
mod inheritance;
mod inherited_events;
mod journal;
mod permission;
mod proposed_text;
mod refusal;
mod request_status;
mod settings_history;
mod staging;
mod steps;
mod unsettled;
mod validation;
mod workflow;

use context::{ApplyError, Context};
pub use deletion_obstacles::list_deletion_obstacles;
pub use governance::subtree::{find_recursive_deletion, plan_recursive_deletion};
pub use permission::check_review_permission;
pub use request_status::{outdated_reason, undoable_until};

use crate::ids::LogPosition;
use crate::namespace::Channel;
use crate::outcome::{Outcome, Rejection};
use crate::proposal::{Command, Proposal};
use crate::state::{Change, StateView};

/// The state transition of one committed proposal: its result and the rows to write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Transition {
    /// A rejection is a normal result, not a failure of the node.
    pub result: Result<Outcome, Rejection>,
    /// The rows to write, in order and atomically with `last_applied`. Empty for a rejection. A no-op changes no rows
    /// either, except for idempotency records if its proposal has an idempotency key.
    pub changes: Vec<Change>,
}

/// The outcome and row changes of an accepted command.
pub(crate) struct StateUpdate {
    outcome: Outcome,
    changes: Vec<Change>,
}

impl StateUpdate {
    /// A no-op, for a command whose desired state already exists, such as a retry.
    fn unchanged(outcome: Outcome) -> Self {
        Self {
            outcome,
            changes: Vec::new(),
        }
    }
}

/// Applies `proposal`, committed at `position`, to the state in `view`.
///
/// Deterministic: the same view, position and proposal give the same result on every replica.
///
/// # Errors
/// Only if `view` could not be read. The node must then stop.
pub fn apply<V: StateView>(view: &V, position: LogPosition, proposal: &Proposal) -> Result<Transition, V::Error> {
    let context = Context::new(view, position, proposal)?;
    let result = match idempotency::replay_stored_outcome(&context, proposal) {
        Ok(Some(replayed)) => Ok(replayed),
        Ok(None) => commands::dispatch(&context, &proposal.command).and_then(|mut update| {
            staging::stage_changes(&context, &proposal.command, &mut update.changes)?;
            failures::record_on_upgrade(&context, &mut update.changes).map_err(ApplyError::Storage)?;
            settings_history::record_settings(&context, &mut update.changes)?;
            inherited_events::list_for_descendants(&context, &mut update.changes)?;
            inherited_events::mark_lifetimes(&context, &mut update.changes)?;
            idempotency::record_outcome(&context, proposal, update)
        }),
        Err(error) => Err(error),
    };
    to_transition(result)
}

fn to_transition<E>(result: Result<StateUpdate, ApplyError<E>>) -> Result<Transition, E> {
    match result {
        Ok(StateUpdate { outcome, changes }) => Ok(Transition {
            result: Ok(outcome),
            changes,
        }),
        Err(ApplyError::Rejected(refusal)) => Ok(Transition {
            result: Err(refusal.rejection),
            changes: Vec::new(),
        }),
        Err(ApplyError::Storage(fault)) => Err(fault),
    }
}

/// Evaluates `proposal` at `position` and discards its changes. For `OpenRequest`, it skips the check that the HTTP
/// channel is open.
///
/// # Errors
/// Only if `view` could not be read.
pub fn dry_run<V: StateView>(
    view: &V,
    position: LogPosition,
    proposal: &Proposal,
) -> Result<Result<Outcome, Rejection>, V::Error> {
    let mut context = Context::new(view, position, proposal)?;
    context.is_dry_run = true;
    match commands::dispatch(&context, &proposal.command) {
        Ok(update) => Ok(Ok(update.outcome)),
        Err(ApplyError::Rejected(refusal)) => Ok(Err(refusal.rejection)),
        Err(ApplyError::Storage(fault)) => Err(fault),
    }
}

/// Like [`dry_run`] for a caller who uses `channel`, with the rows that decide what applications get.
///
/// If the command opens a request, the rows are those of its publication, unless a rule prevents that now.
///
/// # Errors
/// Only if `view` could not be read.
pub fn dry_run_with_rows<V: StateView>(
    view: &V,
    position: LogPosition,
    proposal: &Proposal,
    channel: Channel,
) -> Result<Transition, V::Error> {
    let command = &proposal.command;
    let mut context = Context::new(view, position, proposal)?;
    (context.is_dry_run, context.channel) = (true, channel);
    let result = commands::dispatch(&context, command).and_then(|mut update| {
        if let (Command::OpenRequest(_) | Command::RollBackEntry(_), Outcome::Request(request)) =
            (command, &update.outcome)
            && !request.state.is_final()
            && !request.is_standby()
        {
            match assumed::publish_unreviewed(&context, (**request).clone(), command.verdict()) {
                Ok(published) => update.changes = published.changes,
                Err(ApplyError::Rejected(_)) => {}
                Err(fault @ ApplyError::Storage(_)) => return Err(fault),
            }
        }
        staging::stage_changes(&context, command, &mut update.changes)?;
        Ok(update)
    });
    to_transition(result)
}
