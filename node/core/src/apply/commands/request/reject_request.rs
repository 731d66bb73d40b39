//! Rejects a request. One rejection is final, even from a reviewer who approved earlier.

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyResult, Context};
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::apply::workflow::review::Review;
use crate::audit::AuditAction;
use crate::outcome::Outcome;
use crate::proposal::ReviewRequest;
use crate::publish_request::{Decision, RequestState, StepKind};
use crate::state::{Change, StateView};
use crate::webhook::WebhookEvent;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &ReviewRequest) -> ApplyResult<StateUpdate, V> {
    let review = Review::load(context, command, Decision::Reject)?;
    if review.has_step_by_reviewer(StepKind::Rejected) {
        return Ok(StateUpdate::unchanged(Outcome::Request(Box::new(review.request))));
    }
    review.check_rejecter()?;
    let rejection = review.to_step(context, StepKind::Rejected);
    let groups = rejection.groups.clone();
    let Review {
        mut request,
        reviewer,
        comment,
        lineage,
        ..
    } = review;
    request.state = RequestState::Rejected;
    request.steps.push(rejection);
    let mut journal = Journal::new(context);
    let event = AuditEventBuilder::new(AuditAction::RequestRejected, reviewer.principal(), &request.namespace);
    journal.record_event(event.caller(&reviewer, groups).for_request(&request).comment(comment));
    journal.enqueue_webhooks(context, &lineage, WebhookEvent::Rejected)?;
    // Otherwise, submitting the manifest again would have its pull requests overrule the rejection.
    let namespace = lineage.first().filter(|_| request.spec().is_some());
    let namespace = namespace.and_then(|namespace| namespace.expire_pull_requests(context.time));
    journal.put_all(namespace.map(Box::new).map(Change::PutNamespace));
    journal.put(Change::PutRequest(Box::new(request.clone())));
    Ok(journal.finish(Outcome::Request(Box::new(request))))
}
