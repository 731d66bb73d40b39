//! Undoes a request whose rollout or health watch failed, if it was approved with `autoUndo`. This is the only command
//! with which the operator can change a value on its own.

use crate::access::Role;
use crate::apply::StateUpdate;
use crate::apply::context::{ApplyResult, Context, check_digest_matches, check_length};
use crate::apply::governance::rules::effective_safeguards;
use crate::apply::workflow::undo::{UndoInput, apply_undo, undo_unavailable};
use crate::principal::Principal;
use crate::proposal::{FailedRollout, UndoRollout};
use crate::stamp::ReviewStatement;
use crate::state::StateView;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &UndoRollout) -> ApplyResult<StateUpdate, V> {
    let FailedRollout {
        namespace,
        digest,
        cause,
    } = &command.rollout;
    check_length("cause", Some(cause), ReviewStatement::MAX_COMMENT_BYTES)?;
    let request = context.load_request(&command.request_id)?;
    check_digest_matches(request.digest, *digest)?;
    if !request.terms.auto_undo {
        Err(undo_unavailable("it was approved without autoUndo"))?;
    }
    if request.namespace != *namespace {
        let own = &request.namespace;
        Err(undo_unavailable(format!(
            "it changed {own}, and the rollout that failed belongs to {namespace}"
        )))?;
    }
    let lineage = context.existing_lineage(namespace)?;
    let is_watched = lineage.first().is_some_and(|own| {
        let viewers = own.settings.governance.roles.get(&Role::Viewer);
        viewers.is_some_and(|viewers| viewers.contains(&Principal::operator()))
            || effective_safeguards(context, &own.settings).watch.is_some()
    });
    if !is_watched {
        Err(undo_unavailable(format!(
            "{namespace} has no projection, and so no rollout"
        )))?;
    }
    let input = UndoInput {
        request,
        lineage: &lineage,
        caller: None,
        comment: Some(cause),
        verdict: command.verdict.as_ref(),
    };
    apply_undo(context, input)
}
