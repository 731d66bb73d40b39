//! Rejects a request. One rejection is final, even from a reviewer who approved earlier.

use std::collections::BTreeMap;

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context, Lineage};
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::apply::workflow::decide::supersede_approved;
use crate::apply::workflow::review::Review;
use crate::audit::AuditAction;
use crate::outcome::Outcome;
use crate::proposal::ReviewRequest;
use crate::publish_request::{Decision, PublishRequest, RequestState, StepKind};
use crate::reviewers::rests_on_pull_requests;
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
    if let Some(namespace) = namespace.and_then(|namespace| namespace.expire_pull_requests(context.time)) {
        journal.put(Change::PutNamespace(Box::new(namespace)));
        supersede_copies(context, &mut journal, &request, &lineage)?;
    }
    journal.put(Change::PutRequest(Box::new(request.clone())));
    Ok(journal.finish(Outcome::Request(Box::new(request))))
}

/// Closes the other requests that wait to publish a part of `rejected` on the strength of pull requests. Any editor can
/// submit such a copy, and no reviewer in Confman has seen it.
fn supersede_copies<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    rejected: &PublishRequest,
    lineage: &Lineage,
) -> ApplyResult<(), V> {
    let values: BTreeMap<_, _> = rejected.effective_changes().map(|it| (it.key, it.value)).collect();
    let open = context.view.open_requests_in(&rejected.namespace);
    for id in open.map_err(ApplyError::Storage)? {
        let mut other = context.load_request(&id)?;
        if id != rejected.id
            && other.state == RequestState::Approved
            && other
                .effective_changes()
                .any(|it| values.get(it.key) == Some(&it.value))
            && rests_on_pull_requests(&other, lineage, &context.cluster()?.identity)
        {
            let note = format!("request {}, which makes the same change, was rejected", rejected.id);
            supersede_approved(context, journal, &mut other, lineage, note)?;
        }
    }
    Ok(())
}
