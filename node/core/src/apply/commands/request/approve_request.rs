//! Records one person's approval. The last required approval also publishes the request, unless it waits for a
//! publisher, a schedule or a freeze. A request whose base has changed is superseded instead.

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyResult, Context};
use crate::apply::inheritance::{effect_of_request, is_frozen};
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::apply::workflow::decide::{ApprovalTally, stale_reason, supersede_request, tally_approvals};
use crate::apply::workflow::publication::{Publication, Publisher, publish_request};
use crate::apply::workflow::review::Review;
use crate::audit::AuditAction;
use crate::hold::Hold;
use crate::outcome::Outcome;
use crate::proposal::ReviewRequest;
use crate::publish_request::{Decision, RequestState, StepKind};
use crate::state::{Change, StateView};
use crate::webhook::WebhookEvent;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &ReviewRequest) -> ApplyResult<StateUpdate, V> {
    let review = Review::load(context, command, Decision::Approve)?;
    review.check_digest()?;
    if review.is_duplicate_approval() {
        return Ok(StateUpdate::unchanged(Outcome::Request(Box::new(review.request))));
    }
    review.check_approver()?;
    let effect = effect_of_request(context, &review.request, &review.lineage, command.verdict.as_ref())?;
    let effect = effect.as_ref();
    if let Some(note) = stale_reason(context, &review.request, effect)? {
        return Ok(supersede_request(context, review, &note));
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
    request.steps.push(approval);
    let ApprovalTally {
        approvals,
        waits_for_publisher,
    } = tally_approvals(context, &mut request, &lineage, effect)?;
    request.state = if approvals.are_enough() {
        RequestState::Approved
    } else {
        RequestState::PendingReview
    };
    let mut journal = Journal::new(context);
    let event = AuditEventBuilder::new(AuditAction::RequestApproved, reviewer.principal(), &request.namespace);
    journal.record_event(event.caller(&reviewer, groups).for_request(&request).comment(comment));
    journal.enqueue_webhooks(context, &lineage, WebhookEvent::Approved)?;
    let is_ready = approvals.are_enough() && !waits_for_publisher;
    // A freeze on the namespace does not hold back governance requests, since lifting the freeze is one. Such a request
    // is held only if it changes frozen values.
    let hold = request
        .spec()
        .and_then(|_| Hold::find(request.terms.publish_at, &lineage, context.time));
    request.is_held = is_ready && (hold.is_some() || is_frozen(context, effect)?);
    if is_ready && !request.is_held {
        let publisher = approvals.approvers.last().unwrap_or(&request.requested_by).clone();
        let publication = Publication {
            request: &mut request,
            lineage: &lineage,
            publisher: Publisher::LastApprover(&publisher),
            approvers: approvals.approvers,
            verdict: command.verdict.as_ref(),
            effect,
        };
        publish_request(context, &mut journal, publication)?;
    }
    journal.put(Change::PutRequest(Box::new(request.clone())));
    Ok(journal.finish(Outcome::Request(Box::new(request))))
}
