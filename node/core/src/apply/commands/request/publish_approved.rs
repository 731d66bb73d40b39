//! Publishes what enough people have approved, where the namespace waits for a publisher. Everything is looked at again.

use crate::access::Action;
use crate::apply::Accepted;
use crate::apply::context::{Context, Step, check_may};
use crate::apply::inheritance::{check_not_frozen, effect_of_request};
use crate::apply::journal::Journal;
use crate::apply::workflow::decide::{check_base, enough_approvers, supersede};
use crate::apply::workflow::go_live::{GoingLive, Publisher, go_live};
use crate::apply::workflow::review::Review;
use crate::outcome::Outcome;
use crate::proposal::ReviewRequest;
use crate::publish_request::{Decision, StepKind};
use crate::state::{Change, StateView};

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &ReviewRequest) -> Step<Accepted, V> {
    let review = Review::of(context, command, Decision::Publish)?;
    if review.is_recorded(StepKind::Published) {
        return Ok(Accepted::unchanged(Outcome::Request(Box::new(review.request))));
    }
    review.check_publisher()?;
    check_may(
        &review.reviewer.actor,
        Action::Publish,
        &review.lineage,
        &review.request.namespace,
    )?;
    review.check_not_held(context.time)?;
    let effect = effect_of_request(context, &review.request, &review.lineage, command.verdict.as_ref())?;
    let effect = effect.as_ref();
    check_not_frozen(context, effect, &review.reviewer)?;
    if let Some(note) = check_base(context, &review.request, effect)? {
        return Ok(supersede(context, review, &note));
    }
    let Review {
        mut request,
        reviewer,
        comment,
        lineage,
        ..
    } = review;
    let approvers = enough_approvers(context, &mut request, &lineage, effect)?;
    let mut journal = Journal::new(context);
    go_live(
        context,
        &mut journal,
        GoingLive {
            request: &mut request,
            lineage: &lineage,
            publisher: Publisher::ByHand(&reviewer, comment),
            approvers,
            verdict: command.verdict.as_ref(),
            effect,
        },
    )?;
    journal.put(Change::PutRequest(Box::new(request.clone())));
    Ok(journal.accept(Outcome::Request(Box::new(request))))
}
