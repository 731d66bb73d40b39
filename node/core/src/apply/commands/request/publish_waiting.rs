//! Publishes an approved request at its `publishAt` or after a freeze. Base, approvers and schemas are checked again.
//!
//! The same command takes back an expired request, and checks a standby change again.
//!
//! A request that lacks approvals returns to review, even before it is due. One that fails another check is superseded:
//! left open, it would be published at an arbitrary later time, as soon as it passed again.
//!
//! `is_delayed` marks a request that waits only for a [hold](crate::hold). A request that needs no review usually has
//! that mark too, and is published here. Only the leader proposes this command. It attaches its schema validation as
//! `verdict`, or a `refusal` if it could not validate the request.

mod temporary;

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context, Lineage};
use crate::apply::inheritance::{effect_of_request, is_frozen};
use crate::apply::journal::Journal;
use crate::apply::workflow::decide::{require_approvals, stale_reason, supersede_approved};
use crate::apply::workflow::publication::publish_automatically;
use crate::apply::workflow::reopening::reopen_if_unapproved;
use crate::cluster_version::Feature;
use crate::namespace::{effective_workflow, iter_lineage};
use crate::outcome::Outcome;
use crate::proposal::PublishWaiting;
use crate::publish_request::{PublishRequest, RequestState};
use crate::reviewers::rests_on_teams;
use crate::state::{Change, StateView};
use crate::stored_text::{self, StoredText};

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &PublishWaiting) -> ApplyResult<StateUpdate, V> {
    let request = context.load_request(&command.request_id)?;
    if request.awaits_expiry() {
        let lineage = context.lineage(&request.namespace)?;
        return temporary::expire(context, request, &lineage, command);
    }
    let lineage = context.existing_lineage(&request.namespace)?;
    if request.state == RequestState::Approved && context.has(Feature::CurrentRules) {
        let (mut request, mut journal) = (request.clone(), Journal::new(context));
        if reopen_if_unapproved(context, &mut journal, &mut request, &lineage, command.verdict.as_ref())? {
            journal.put(Change::PutRequest(Box::new(request.clone())));
            return Ok(journal.finish(Outcome::Request(Box::new(request))));
        }
    }
    if request.state == RequestState::Approved && request.is_standby() {
        return temporary::recheck_standby(context, request, &lineage, command);
    }
    if rests_on_teams(&request, &lineage, &context.cluster()?.identity) {
        // The approvers' teams must be read again first, so the next verification of its pull requests publishes the
        // request.
        return Ok(StateUpdate::unchanged(Outcome::Request(Box::new(request))));
    }
    end_hold(context, request, &lineage, command)
}

/// Publishes or supersedes `request` if it has waited only for a hold that is over.
pub(super) fn end_hold<V: StateView>(
    context: &Context<'_, V>,
    request: PublishRequest,
    lineage: &Lineage,
    command: &PublishWaiting,
) -> ApplyResult<StateUpdate, V> {
    let is_delayed = request.state == RequestState::Approved && request.is_delayed;
    let identity = &context.cluster()?.identity;
    if !is_delayed
        || context
            .find_hold(|now| request.current_hold(lineage, identity, now))
            .is_some()
    {
        return Ok(StateUpdate::unchanged(Outcome::Request(Box::new(request))));
    }
    match publish_if_due(context, request.clone(), lineage, command) {
        // Pass `VerdictOutdated` on instead of superseding: the request stays open, and the leader validates it again.
        Err(ApplyError::Rejected(refusal)) if !refusal.is_verdict_outdated() => {
            supersede_delayed(context, request, lineage, &refusal.into_stored_text())
        }
        published => published,
    }
}

/// Publishes a request whose own namespace no longer holds it, unless a protected descendant is frozen. `end_hold`
/// supersedes the request if this rejects it.
fn publish_if_due<V: StateView>(
    context: &Context<'_, V>,
    mut request: PublishRequest,
    lineage: &Lineage,
    command: &PublishWaiting,
) -> ApplyResult<StateUpdate, V> {
    let verdict = command.verdict.as_ref();
    let effect = effect_of_request(context, &request, lineage, verdict)?;
    let effect = effect.as_ref();

    let is_frozen = is_frozen(context, &request, effect)?;
    if let Some(frozen) = effect.filter(|_| is_frozen) {
        // Only the verdict may show that the request affects the frozen namespace. Record that in the request, so that
        // reviewers see the freeze and the leader waits for it to end.
        let before = request.clone();
        request.raise_requirements(frozen, context.cluster()?);
        let mut journal = Journal::new(context);
        journal.put_all((request != before).then(|| Change::PutRequest(Box::new(request.clone()))));
        return Ok(journal.finish(Outcome::Request(Box::new(request))));
    }

    // The workflow may have changed to manual publishing meanwhile. That binds only requests for values, which have a
    // spec, and no instant rollback.
    let is_manual = request.spec().is_some()
        && !request.is_instant_rollback()
        && effective_workflow(iter_lineage(lineage)).waits_for_publisher();
    let mode_change = is_manual.then(stored_text::publishing_became_manual);
    // The command's comment is the leader's `refusal`.
    if let Some(cause) = mode_change.or_else(|| StoredText::comment_of(command)) {
        return supersede_delayed(context, request, lineage, &cause);
    }
    if let Some(note) = stale_reason(context, &request, effect)? {
        return supersede_delayed(context, request, lineage, &note);
    }

    let approvers = require_approvals(context, &mut request, lineage, effect)?;
    let mut journal = Journal::new(context);
    publish_automatically(context, &mut journal, &mut request, lineage, approvers, verdict, effect)?;
    journal.put(Change::PutRequest(Box::new(request.clone())));
    Ok(journal.finish(Outcome::Request(Box::new(request))))
}

fn supersede_delayed<V: StateView>(
    context: &Context<'_, V>,
    mut request: PublishRequest,
    lineage: &Lineage,
    cause: &StoredText,
) -> ApplyResult<StateUpdate, V> {
    let mut journal = Journal::new(context);
    let note = stored_text::not_published_when_due(cause);
    supersede_approved(context, &mut journal, &mut request, lineage, note)?;
    Ok(journal.finish(Outcome::Request(Box::new(request))))
}
