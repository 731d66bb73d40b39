//! Records the end of a sweep, which makes every member remove the replaced bytes from its files.

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context};
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::audit::AuditAction;
use crate::comment::Comment;
use crate::outcome::Outcome;
use crate::principal::Principal;
use crate::proposal::FinishSweep;
use crate::state::{Change, StateView};
use crate::stored_text;
use crate::sweep::Sweep;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &FinishSweep) -> ApplyResult<StateUpdate, V> {
    let (mut cluster, outcome) = (context.cluster()?.clone(), Outcome::Swept { rows: 0 });
    if !cluster.sweeps.pending.remove(&command.sweep) && command.sweep != Sweep::Retention {
        return Ok(StateUpdate::unchanged(outcome));
    }
    // An erasure always purges: files may still have copies whose rows were deleted earlier.
    if std::mem::take(&mut cluster.sweeps.needs_purge) || matches!(command.sweep, Sweep::Erasure(_)) {
        (cluster.sweeps.purge_index, cluster.sweeps.purged_at) = (context.position.index, Some(context.time));
    }
    let (mut journal, nodes) = (Journal::new(context), Principal::nodes());
    let skipped = Some(command.skipped).filter(|count| *count > 0);
    match &command.sweep {
        Sweep::Erasure(id) => {
            let request = context.load_request(id)?;
            let text = stored_text::erasure_finished().with_clause(skipped.map(stored_text::copies_in_use));
            let event = AuditEventBuilder::new(AuditAction::RequestCommented, &nodes, &request.namespace);
            journal.record_event(event.for_request(&request).comment(text.clone()));
            let earlier = context.view.comments(id).map_err(ApplyError::Storage)?;
            journal.put(Change::PutComment(Box::new(Comment {
                request_id: id.clone(),
                number: earlier.last().map_or(1, |last| last.number + 1),
                author: nodes,
                at: context.time,
                key: None,
                text: text.into(),
            })));
        }
        Sweep::Reencryption(path) => {
            let event = AuditEventBuilder::new(AuditAction::EntryDescribed, &nodes, path);
            let text = stored_text::reencryption_finished().with_clause(skipped.map(stored_text::copies_without_key));
            journal.record_event(event.comment(text));
        }
        Sweep::Retention => {}
    }
    journal.put(Change::PutCluster(cluster));
    Ok(journal.finish(outcome))
}
