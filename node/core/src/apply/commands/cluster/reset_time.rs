//! Sets the log's time back after a wrong clock has moved it ahead.
//!
//! Two root admins each send the command, or the owner alone. It opens no governance request, because approving one
//! through Kubernetes needs a stamp, and the wrong time may have expired every stamp key.

use super::redate::redate_rows;
use crate::access::Action;
use crate::apply::StateUpdate;
use crate::apply::caller::Caller;
use crate::apply::context::{ApplyResult, Context, Lineage, authorize, granting_groups, invalid_field};
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::audit::AuditAction;
use crate::ids::{NamespacePath, Period};
use crate::log_time::{PendingReset, TimeReset, seconds_ahead};
use crate::outcome::{Outcome, Rejection};
use crate::principal::Principal;
use crate::proposal::ResetTime;
use crate::state::{Change, StateView};
use crate::stored_text;

/// How long the second admin has.
const CONFIRMATION_WINDOW: Period = Period::from_secs(3600);

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &ResetTime) -> ApplyResult<StateUpdate, V> {
    let root = NamespacePath::root();
    let caller = context.authenticated_caller(&command.actor, &root)?;
    let lineage = context.lineage(&root)?;
    check_admin(context, &caller, &lineage)?;
    let (from, to) = (context.time, context.clock);
    if seconds_ahead(to.max(command.time), to.min(command.time)).is_some() {
        let detail = format!(
            "your clock shows {} and the leader's {to}; correct the wrong one first",
            command.time
        );
        Err(invalid_field("time", detail))?;
    }
    if from == to {
        return Ok(StateUpdate::unchanged(Outcome::TimeReset { is_done: true }));
    }

    let mut cluster = context.cluster()?.clone();
    let groups = granting_groups(&caller.actor, Action::Govern, &lineage);
    // Stored audit chains have this action for a reset, and replay must reproduce their hashes.
    let event = AuditEventBuilder::new(AuditAction::ClusterGoverned, caller.principal(), &root).caller(&caller, groups);
    // A verifier knows no aliases, so the audit event must name the owner.
    let owner = cluster.identity.owner.as_ref();
    let first = if owner.is_some_and(|owner| caller.principal_and_login().contains(owner)) {
        Some(caller.principal().clone())
    } else {
        other_admin_who_asked(context, &caller, &lineage)?
    };
    let Some(first) = first else {
        cluster.time_resets.pending = Some(PendingReset {
            by: command.actor.clone(),
            until: CONFIRMATION_WINDOW.end_from(to),
        });
        let mut journal = Journal::new(context);
        journal.put(Change::PutCluster(cluster));
        journal.record_event(event.comment(stored_text::time_reset_requested(from, to)));
        return Ok(journal.finish(Outcome::TimeReset { is_done: false }));
    };

    let index = context.position.index;
    cluster.time_resets.pending = None;
    cluster.time_resets.done.push(TimeReset { index, from, to });
    let mut journal = Journal::new(context).dated(to);
    redate_rows(context, &mut journal, cluster)?;
    journal.record_event(event.comment(stored_text::time_reset(from, &first)));
    Ok(journal.finish(Outcome::TimeReset { is_done: true }))
}

fn check_admin<V: StateView>(context: &Context<'_, V>, caller: &Caller, lineage: &Lineage) -> Result<(), Rejection> {
    authorize(&caller.actor, Action::Govern, lineage, &NamespacePath::root())?;
    if caller.is_person(&context.cluster()?.identity) {
        return Ok(());
    }
    let detail = format!(
        "{} is a machine; two people who are admins of / must reset the time",
        caller.login
    );
    Err(invalid_field("actor", detail))
}

/// Returns who has recently asked for a reset, if that is another person than `caller` and still a root admin.
fn other_admin_who_asked<V: StateView>(
    context: &Context<'_, V>,
    caller: &Caller,
    lineage: &Lineage,
) -> ApplyResult<Option<Principal>, V> {
    let pending = context.cluster()?.time_resets.pending.as_ref();
    let Some(pending) = pending.filter(|pending| context.clock < pending.until) else {
        return Ok(None);
    };
    let first = context.authenticated_caller(&pending.by, &NamespacePath::root())?;
    let is_other = first.principal_and_login().is_disjoint(&caller.principal_and_login());
    let counts = is_other && check_admin(context, &first, lineage).is_ok();
    Ok(counts.then_some(first.actor.principal))
}
