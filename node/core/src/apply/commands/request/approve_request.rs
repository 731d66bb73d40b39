//! Counts one person's approval; the last one needed publishes, unless it waits for a publisher or a hold, or its base has moved.

use crate::apply::Accepted;
use crate::apply::context::{Context, Step};
use crate::apply::inheritance::{effect_of_request, is_frozen};
use crate::apply::journal::{Journal, Transition};
use crate::apply::workflow::decide::{Decided, check_base, decide, supersede};
use crate::apply::workflow::go_live::{GoingLive, Publisher, go_live};
use crate::apply::workflow::review::Review;
use crate::audit::AuditAction;
use crate::hold::Hold;
use crate::outcome::Outcome;
use crate::proposal::ReviewRequest;
use crate::publish_request::{Decision, RequestState, StepKind};
use crate::state::{Change, StateView};
use crate::webhook::WebhookEvent;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &ReviewRequest) -> Step<Accepted, V> {
    let review = Review::of(context, command, Decision::Approve)?;
    review.check_digest()?;
    if review.repeats_an_approval() {
        return Ok(Accepted::unchanged(Outcome::Request(Box::new(review.request))));
    }
    review.check_approver()?;
    let effect = effect_of_request(context, &review.request, &review.lineage, command.verdict.as_ref())?;
    let effect = effect.as_ref();
    if let Some(note) = check_base(context, &review.request, effect)? {
        return Ok(supersede(context, review, &note));
    }
    let approval = review.step(context, StepKind::Approved);
    let groups = approval.groups.clone();
    let Review {
        mut request,
        reviewer,
        comment,
        lineage,
        ..
    } = review;
    request.steps.push(approval);
    let Decided {
        approvals,
        waits_for_publisher,
    } = decide(context, &mut request, &lineage, effect)?;
    request.state = if approvals.are_enough() {
        RequestState::Approved
    } else {
        RequestState::PendingReview
    };
    let mut journal = Journal::new(context);
    let transition = Transition::new(AuditAction::RequestApproved, reviewer.principal(), &request.namespace);
    journal.record(transition.by(&reviewer, groups).of_request(&request).comment(comment));
    journal.tell(context, &lineage, WebhookEvent::Approved)?;
    let is_ready = approvals.are_enough() && !waits_for_publisher;
    // Governance waits only if it changes frozen values: lifting a freeze is governance too.
    let hold = request
        .spec()
        .and_then(|_| Hold::of(request.terms.publish_at, &lineage, context.time));
    request.is_held = is_ready && (hold.is_some() || is_frozen(context, effect)?);
    if is_ready && !request.is_held {
        let publisher = approvals.approvers.last().unwrap_or(&request.requested_by).clone();
        go_live(
            context,
            &mut journal,
            GoingLive {
                request: &mut request,
                lineage: &lineage,
                publisher: Publisher::LastApprover(&publisher),
                approvers: approvals.approvers,
                verdict: command.verdict.as_ref(),
                effect,
            },
        )?;
    }
    journal.put(Change::PutRequest(Box::new(request.clone())));
    Ok(journal.accept(Outcome::Request(Box::new(request))))
}
