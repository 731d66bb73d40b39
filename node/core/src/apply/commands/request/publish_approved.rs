//! Publishes an approved request in a namespace with manual publishing. Base, approvals and schemas are checked again.

use crate::access::Action;
use crate::apply::StateUpdate;
use crate::apply::context::{ApplyResult, Context, authorize};
use crate::apply::inheritance::{check_not_frozen, effect_of_request};
use crate::apply::journal::Journal;
use crate::apply::unsettled::check_request_reveals_settled_values;
use crate::apply::workflow::decide::{require_approvals, stale_reason, supersede_request};
use crate::apply::workflow::publication::{Publication, Publisher, publish_request};
use crate::apply::workflow::review::Review;
use crate::apply::workflow::teams::check_reading_is_recent;
use crate::outcome::Outcome;
use crate::proposal::ReviewRequest;
use crate::publish_request::{Decision, StepKind};
use crate::state::{Change, StateView};

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &ReviewRequest) -> ApplyResult<StateUpdate, V> {
    let review = Review::load(context, command, Decision::Publish)?;
    if review.has_step_by_reviewer(StepKind::Published) {
        return Ok(StateUpdate::unchanged(Outcome::Request(Box::new(review.request))));
    }

    review.check_publisher()?;
    authorize(
        &review.reviewer.actor,
        Action::Publish,
        &review.lineage,
        &review.request.namespace,
    )?;
    review.check_not_delayed(context)?;

    let effect = effect_of_request(context, &review.request, &review.lineage, command.verdict.as_ref())?;
    let effect = effect.as_ref();
    check_not_frozen(context, Some(&review.request), effect, Some(&review.reviewer))?;
    if let Some(note) = stale_reason(context, &review.request, effect)? {
        // The request stays open if it may be current again once an inherited value has settled.
        check_request_reveals_settled_values(context, &review.request, &review.lineage)?;
        return Ok(supersede_request(context, review, note));
    }

    let Review {
        mut request,
        reviewer,
        comment,
        lineage,
        ..
    } = review;
    let approvers = require_approvals(context, &mut request, &lineage, effect)?;
    check_reading_is_recent(context, &request, &lineage)?;

    let mut journal = Journal::new(context);
    let publication = Publication {
        request: &mut request,
        lineage: &lineage,
        publisher: Publisher::Manual(&reviewer, comment.as_ref()),
        approvers,
        verdict: command.verdict.as_ref(),
        effect,
    };
    publish_request(context, &mut journal, publication)?;
    journal.put(Change::PutRequest(Box::new(request.clone())));
    Ok(journal.finish(Outcome::Request(Box::new(request))))
}
