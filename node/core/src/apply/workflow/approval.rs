//! Advances a request that has gained approvals, from a person or from pull requests. With enough of them it is
//! published, unless it waits for a publisher, a schedule or a freeze.

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyResult, Context, Lineage};
use crate::apply::inheritance::is_frozen;
use crate::apply::journal::Journal;
use crate::effect::Effect;
use crate::outcome::Outcome;
use crate::publish_request::{PublishRequest, RequestState};
use crate::state::{Change, StateView};
use crate::verdict::Verdict;

use super::decide::{ApprovalTally, tally_approvals};
use super::publication::{Publication, Publisher, publish_request};

/// A request whose base is unchanged, after its new approvals were added and counted.
pub(crate) struct Approved<'a> {
    pub(crate) request: PublishRequest,
    pub(crate) lineage: &'a Lineage,
    pub(crate) tally: ApprovalTally,
    pub(crate) verdict: Option<&'a Verdict>,
    pub(crate) effect: Option<&'a Effect>,
}

pub(crate) fn tally_and_set_state<V: StateView>(
    context: &Context<'_, V>,
    request: &mut PublishRequest,
    lineage: &Lineage,
    effect: Option<&Effect>,
) -> ApplyResult<ApprovalTally, V> {
    let tally = tally_approvals(context, request, lineage, effect)?;
    request.state = if tally.approvals.are_enough() {
        RequestState::Approved
    } else {
        RequestState::PendingReview
    };
    Ok(tally)
}

/// Publishes or holds the request if it is ready, and stores it. `journal` already has the events of the approvals.
pub(crate) fn advance_request<V: StateView>(
    context: &Context<'_, V>,
    mut journal: Journal,
    approved: Approved<'_>,
) -> ApplyResult<StateUpdate, V> {
    let Approved {
        mut request,
        lineage,
        tally,
        verdict,
        effect,
    } = approved;
    let is_ready = tally.approvals.are_enough() && !tally.waits_for_publisher;
    let hold = request.hold(lineage, context.time);
    request.is_held = is_ready && (hold.is_some() || is_frozen(context, effect)?);
    if is_ready && !request.is_held {
        let approvers = tally.approvals.approvers;
        let publisher = approvers.last().unwrap_or(&request.requested_by).clone();
        let publication = Publication {
            request: &mut request,
            lineage,
            publisher: Publisher::LastApprover(&publisher),
            approvers,
            verdict,
            effect,
        };
        publish_request(context, &mut journal, publication)?;
    }
    journal.put(Change::PutRequest(Box::new(request.clone())));
    Ok(journal.finish(Outcome::Request(Box::new(request))))
}
