//! Records one approval. The last required approval also publishes the request, unless it waits for a
//! publisher, a schedule or a freeze. A request whose base has changed is superseded instead.

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyResult, Context};
use crate::apply::inheritance::effect_of_request;
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::apply::unsettled::check_request_reveals_settled_values;
use crate::apply::workflow::approval::{Approved, advance_request, tally_and_set_state};
use crate::apply::workflow::decide::{stale_reason, supersede_request};
use crate::apply::workflow::review::Review;
use crate::audit::AuditAction;
use crate::stored_text;

use crate::cluster_version::Feature;
use crate::outcome::Outcome;
use crate::proposal::ReviewRequest;
use crate::publish_request::{Decision, RequestState, StepKind};
use crate::reviewers::{count_approvals, helps_unmet_rule};
use crate::state::StateView;
use crate::webhook::WebhookEvent;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &ReviewRequest) -> ApplyResult<StateUpdate, V> {
    let mut review = Review::load(context, command, Decision::Approve)?;
    review.check_digest()?;
    if review.is_duplicate_approval() && !helps_under_current_rules(context, &review, command)? {
        return Ok(StateUpdate::unchanged(Outcome::Request(Box::new(review.request))));
    }
    review.check_approver()?;
    review.check_not_dismissed(&command.review)?;

    let effect = effect_of_request(context, &review.request, &review.lineage, command.verdict.as_ref())?;
    let effect = effect.as_ref();
    if let Some(note) = stale_reason(context, &review.request, effect)? {
        // The request stays open if it may be current again once an inherited value has settled.
        check_request_reveals_settled_values(context, &review.request, &review.lineage)?;
        return Ok(supersede_request(context, review, note));
    }

    if let Some(effect) = effect {
        // The step keeps only the groups that the request's rules name, so it needs the current rules.
        review.request.raise_review_rules(effect, context.cluster()?);
    }
    let approval = review.to_step(context, StepKind::Approved);
    let groups = approval.groups.clone();
    let Review {
        mut request,
        reviewer,
        comment,
        lineage,
        ..
    } = review;

    let is_by_machine = approval.is_by_machine;
    // Audit verifiers accept an activation only if a person's approval made the standby change available.
    let awaits_person = is_by_machine && request.is_standby() && request.state == RequestState::PendingReview;
    request.steps.push(approval);
    let tally = tally_and_set_state(context, &mut request, &lineage, effect)?;
    if awaits_person {
        request.state = RequestState::PendingReview;
    }

    let mut journal = Journal::new(context);
    // Audit verifiers count every `request.approved` event as a person's approval, so a machine's needs another action.
    let (action, comment) = if is_by_machine {
        (
            AuditAction::RequestCommented,
            Some(stored_text::approved_as_machine().followed_by(comment.as_ref())),
        )
    } else {
        (AuditAction::RequestApproved, comment)
    };
    let event = AuditEventBuilder::new(action, reviewer.principal(), &request.namespace);
    journal.record_event(event.caller(&reviewer, groups).for_request(&request).comment(comment));
    journal.enqueue_webhooks(context, &lineage, WebhookEvent::Approved)?;

    let approved = Approved {
        request,
        lineage: &lineage,
        tally,
        verdict: command.verdict.as_ref(),
        effect,
    };
    advance_request(context, journal, approved)
}

/// Returns whether repeating an approval helps because the approver rules have changed since. A new rule may name a group
/// that the first approval did not record, and a removed rule may have been all that the request waited for.
fn helps_under_current_rules<V: StateView>(
    context: &Context<'_, V>,
    review: &Review<'_>,
    command: &ReviewRequest,
) -> ApplyResult<bool, V> {
    if review.request.state.is_final() || review.is_for_machine_rule() {
        return Ok(false);
    }
    let Some(effect) = effect_of_request(context, &review.request, &review.lineage, command.verdict.as_ref())? else {
        return Ok(false);
    };
    let (mut request, cluster) = (review.request.clone(), context.cluster()?);
    request.raise_review_rules(&effect, cluster);
    if context.has(Feature::MachineReviews)
        && request.state == RequestState::PendingReview
        && count_approvals(&request, &review.lineage, &cluster.identity).are_enough()
    {
        return Ok(true);
    }
    Ok(helps_unmet_rule(
        &request,
        &review.lineage,
        &cluster.identity,
        &review.reviewer.actor,
    ))
}
