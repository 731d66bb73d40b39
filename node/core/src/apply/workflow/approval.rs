//! Advances a request that has gained approvals, from a reviewer or from pull requests. With enough of them it is
//! published, unless it waits for a publisher, a schedule or a freeze.
//!
//! A request is *delayed* if it has its approvals and only a schedule, a freeze or a check of the forge's teams delays
//! it. The leader then publishes it later.

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context, Lineage};
use crate::apply::inheritance::is_frozen;
use crate::apply::journal::Journal;
use crate::effect::Effect;
use crate::outcome::Outcome;
use crate::publish_request::{PublishRequest, RequestState};
use crate::state::{Change, StateView};
use crate::stored_text;
use crate::verdict::Verdict;

use super::decide::{ApprovalTally, supersede_approved, tally_approvals};
use super::machine_review::record_passed_rules;
use super::publication::publish_automatically;
use super::teams::age_of_reading;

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
    // A standby change stays approved until someone activates it.
    let is_ready = tally.approvals.are_enough() && !tally.waits_for_publisher && !request.is_standby();
    let identity = &context.cluster()?.identity;
    let hold = context.find_hold(|now| request.current_hold(lineage, identity, now));
    // Approvals by members of a forge's teams publish a request only in the log entry that has read those teams, where
    // the age is 0. At any other time, it waits for the next reading.
    let awaits_teams = age_of_reading(context, &request, lineage)?.is_some_and(|age| age > 0);
    // `hold` covers the schedule and the freezes at or above the namespace. `is_frozen` covers protected descendants.
    request.is_delayed = is_ready && (hold.is_some() || awaits_teams || is_frozen(context, &request, effect)?);
    if request.state == RequestState::Approved && request.is_standby() {
        // Audit each rule for machines that an urgent standby change has bypassed.
        record_passed_rules(&mut journal, &request, lineage, &context.cluster()?.identity);
        replace_namesakes(context, &mut journal, &request, lineage)?;
    }
    if is_ready && !request.is_delayed {
        let approvers = tally.approvals.approvers;
        publish_automatically(context, &mut journal, &mut request, lineage, approvers, verdict, effect)?;
    }
    journal.put(Change::PutRequest(Box::new(request.clone())));
    Ok(journal.finish(Outcome::Request(Box::new(request))))
}

/// Closes the other available standby changes of the namespace that have the name of `standby`.
pub(super) fn replace_namesakes<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    standby: &PublishRequest,
    lineage: &Lineage,
) -> ApplyResult<(), V> {
    let open = context.view.open_requests_in(&standby.namespace);
    for id in open
        .map_err(ApplyError::Storage)?
        .iter()
        .filter(|id| **id != standby.id)
    {
        // An unreviewed amendment has closed its earlier revision in this same log entry.
        if journal.has_closed_request(id) {
            continue;
        }
        let mut other = context.load_request(id)?;
        if other.state == RequestState::Approved && other.options.standby == standby.options.standby {
            let note = stored_text::standby_replaced_by(&standby.id);
            supersede_approved(context, journal, &mut other, lineage, note)?;
        }
    }
    Ok(())
}
