//! Stops one person's approval from counting, such as after they left the group that gave them their role. Nodes cannot
//! notice that themselves. Whoever may review the request may do this, since they could also reject it.
//!
//! Dismissing an author of an unreviewed request returns it to review, since their role stood in for the approvals.

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyResult, Context, check_length, granting_groups, invalid_field};
use crate::apply::journal::{AuditEventBuilder, Journal, name_in_event};
use crate::apply::workflow::reopening::reopen_if_unapproved;
use crate::audit::AuditAction;
use crate::stored_text::{self, StoredText};

use crate::cluster_version::Feature;
use crate::outcome::{Outcome, Rejection};
use crate::proposal::DismissApproval;
use crate::publish_request::{RequestState, StepKind};
use crate::reviewers::{can_review, resolve_step_authors, resolved_contributors, review_action};
use crate::stamp::ReviewStatement;
use crate::state::{Change, StateView};

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &DismissApproval) -> ApplyResult<StateUpdate, V> {
    let mut request = context.load_request(&command.request_id)?;
    let caller = context.authenticated_caller(&command.actor, &request.namespace)?;
    let lineage = context.existing_lineage(&request.namespace)?;
    check_length(
        "comment",
        command.comment.as_deref(),
        ReviewStatement::MAX_COMMENT_BYTES,
    )?;

    let identity = &context.cluster()?.identity;
    let (person, action) = (identity.resolve_person(&command.approver), review_action(&request));
    if person != *caller.principal() && !can_review(&request, &lineage, &caller.actor) {
        Err(Rejection::Forbidden {
            principal: caller.principal().clone(),
            action,
            namespace: request.namespace.clone(),
        })?;
    }
    if request.state.is_final() {
        Err(Rejection::RequestNotPending { state: request.state })?;
    }

    // An author of an unreviewed request has no approval to dismiss, so the request loses its exemption instead.
    let is_exempt_author = context.has(Feature::UnreviewedAuthors)
        && request.is_unreviewed()
        && resolved_contributors(&request, identity).contains(&person);
    if is_exempt_author {
        request.require_review(identity);
    }

    let (mut has_approved, mut is_changed) = (is_exempt_author, is_exempt_author);
    for step in &mut request.steps {
        if step.kind == StepKind::Approved && resolve_step_authors(identity, step).contains(&person) {
            has_approved = true;
            if step.dismissed_at.is_none() {
                step.dismissed_at = Some(context.time);
                is_changed = true;
            }
        }
    }
    if !has_approved {
        let detail = format!("{person} has not approved request {} in Confman", request.id);
        Err(invalid_field("approver", detail))?;
    }
    if !is_changed {
        return Ok(StateUpdate::unchanged(Outcome::Request(Box::new(request))));
    }

    let dismissal = stored_text::approval_dismissed(&name_in_event(context, &person));
    let event = AuditEventBuilder::new(AuditAction::RequestCommented, caller.principal(), &request.namespace)
        .caller(&caller, granting_groups(&caller.actor, action, &lineage))
        .for_request(&request)
        .comment(dismissal.followed_by(StoredText::comment_of(command).as_ref()));
    let mut journal = Journal::new(context);
    journal.record_event(event);

    if request.state == RequestState::Approved {
        reopen_if_unapproved(context, &mut journal, &mut request, &lineage, None)?;
    }
    journal.put(Change::PutRequest(Box::new(request.clone())));
    Ok(journal.finish(Outcome::Request(Box::new(request))))
}
