//! Records the pull requests behind a request. If their approvals are enough, the request
//! advances as it does on its last approval.
//!
//! The leader reads the forge and proposes what it found; this handler checks that the merged pull requests made
//! exactly the requested change, and stores them in the request as its evidence. The *directory* is what the leader
//! read about the forge's teams, and a *reading* is one such look at their members. *Leavers* have left a team since
//! the last reading. The leader also sends this command for a request that is approved but not yet published, to notice
//! a revert on the branch or a leaver.
//!
//! The request's baseline is compared with the manifest in Git. The evidence's `source` is the digest of
//! `workflow.pullRequests` and its forge, so evidence stops counting when those settings change.

use std::sync::Arc;

use super::publish_waiting::end_hold;
use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context, Lineage, check_digest_matches};
use crate::apply::inheritance::effect_of_request;
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::apply::workflow::approval::{Approved, advance_request, tally_and_set_state};
use crate::apply::workflow::decide::{stale_reason, supersede_approved};
use crate::apply::workflow::overtaken::overtaken_reason;
use crate::apply::workflow::reopening::reopen_if_unapproved;
use crate::apply::workflow::teams::{RENEWAL_MS, age_of_reading};
use crate::audit::AuditAction;
use crate::cluster_version::Feature;
use crate::namespace::ConfigNamespace;
use crate::outcome::{Outcome, Rejection};
use crate::principal::Principal;
use crate::proposal::{PublishWaiting, VerifyPullRequests};
use crate::publish_request::{Evidence, PublishRequest, PullRequestCheck, RequestState};
use crate::pull_request::{Baseline, MAX_PULL_REQUESTS, ReviewContext};
use crate::reviewers::rests_on_pull_requests;
use crate::state::{Change, StateView};
use crate::stored_text;
use crate::webhook::WebhookEvent;

/// How far the forge's clock may be ahead. A later merge time would outrank rejections and undos until it has passed.
const MAX_CLOCK_SKEW_MS: i64 = 60_000;

pub(crate) fn apply<V: StateView>(
    context: &Context<'_, V>,
    command: &VerifyPullRequests,
) -> ApplyResult<StateUpdate, V> {
    let stored = context.load_request(&command.request_id)?;
    if stored.state.is_final() {
        Err(Rejection::RequestNotPending { state: stored.state })?;
    }
    check_digest_matches(stored.digest, command.digest)?;

    let mut lineage = context.existing_lineage(&stored.namespace)?;
    // A namespace remembers the numeric IDs of its repository and teams, so that another one cannot take over the name.
    let pinned = pin_ids(context, &lineage, command)?;
    if stored.state == RequestState::Approved {
        return recheck_approved(context, stored, &lineage, command);
    }

    // Publishing writes the namespace again, from the lineage.
    if let Some((own, pinned)) = lineage.first_mut().zip(pinned.clone()) {
        *own = Arc::new(pinned);
    }
    let effect = effect_of_request(context, &stored, &lineage, command.verdict.as_ref())?;
    let effect = effect.as_ref();
    if let Some(reason) = stale_reason(context, &stored, effect)? {
        Err(not_covered(reason))?;
    }
    let mut evidence = build_evidence(context, &stored, &lineage, command)?;

    // A new reading of the teams is no reason to record the same evidence again.
    let read_at = std::mem::replace(
        &mut evidence.teams_read_at,
        stored.evidence().and_then(|it| it.teams_read_at),
    );
    let mut request = stored.clone();
    request.pull_request_check = Some(Box::new(PullRequestCheck::Verified(evidence.clone())));
    // Since the submission, another request may have used these pull requests, or an undo may have overruled them.
    if let Some(reason) = overtaken_reason(context, &request)? {
        Err(not_covered(reason))?;
    }
    let tally = tally_and_set_state(context, &mut request, &lineage, effect)?;
    // The comparison has used the stored time of the reading. The new time is put back below.
    if request == stored {
        return Ok(StateUpdate::unchanged(Outcome::Request(Box::new(stored))));
    }

    evidence.teams_read_at = read_at;
    request.pull_request_check = Some(Box::new(PullRequestCheck::Verified(evidence.clone())));

    let mut journal = Journal::new(context);
    journal.put_all(pinned.map(Box::new).map(Change::PutNamespace));
    let event = AuditEventBuilder::new(AuditAction::RequestApproved, &Principal::nodes(), &request.namespace);
    let event = event.for_request(&request);
    for pull in evidence.pull_requests {
        let is_approved = !pull.record.approvals.is_empty();
        journal.record_event(event.clone().pull_request(pull.record));
        if is_approved {
            journal.enqueue_webhooks(context, &lineage, WebhookEvent::Approved)?;
        }
    }

    let approved = Approved {
        request,
        lineage: &lineage,
        tally,
        verdict: command.verdict.as_ref(),
        effect,
    };
    advance_request(context, journal, approved)
}

/// Supersedes a request that is waiting to be published if the branch has moved on, as after a revert. A sync tool
/// replaces its own request then, but it may be suspended, and it knows nothing of copies that others submitted.
fn recheck_approved<V: StateView>(
    context: &Context<'_, V>,
    mut request: PublishRequest,
    lineage: &Lineage,
    command: &VerifyPullRequests,
) -> ApplyResult<StateUpdate, V> {
    let has_same_source = request
        .evidence()
        .is_some_and(|evidence| evidence.source == command.source);
    // There is nothing to check if the evidence is for other settings, or if approvals in Confman are enough without
    // it.
    if !has_same_source || !rests_on_pull_requests(&request, lineage, &context.cluster()?.identity) {
        Err(Rejection::RequestNotPending { state: request.state })?;
    }
    let mut journal = Journal::new(context);
    if let Some(difference) = load_baseline(context, &request, lineage)?.find_difference(&command.manifest) {
        let note = stored_text::no_longer_approved(&difference);
        supersede_approved(context, &mut journal, &mut request, lineage, note)?;
    } else if let Some(age) = age_of_reading(context, &request, lineage)? {
        return recheck_teams(context, request, lineage, command, age);
    }
    Ok(journal.finish(Outcome::Request(Box::new(request))))
}

/// Drops the approvals of those who have left their teams since the reading that is `age` milliseconds old. If nobody
/// has, publishes the request when it is due.
fn recheck_teams<V: StateView>(
    context: &Context<'_, V>,
    mut request: PublishRequest,
    lineage: &Lineage,
    command: &VerifyPullRequests,
    age: i64,
) -> ApplyResult<StateUpdate, V> {
    let identity = &context.cluster()?.identity;
    let source = lineage.first().and_then(|own| own.pull_request_source(identity));
    let (Some((_, forge)), Some(directory), Some(mut evidence)) =
        (source, &command.directory, request.evidence().cloned())
    else {
        Err(not_covered("the members of the forge's teams were not read"))?
    };

    for pull in &mut evidence.pull_requests {
        pull.drop_leavers(|login| directory.groups_of(forge, login));
    }
    let has_leavers = request.evidence() != Some(&evidence);

    // `PublishWaiting` does not publish a request that relies on members of teams. This does, right after reading the
    // teams.
    if request.is_delayed && !has_leavers {
        let publish = PublishWaiting {
            request_id: request.id.clone(),
            verdict: command.verdict.clone(),
            refusal: None,
        };
        return end_hold(context, request, lineage, &publish);
    }
    // Publishing by hand or activating needs a recent reading, but storing every one would rewrite the request each
    // time.
    if age < RENEWAL_MS && !has_leavers {
        return Ok(StateUpdate::unchanged(Outcome::Request(Box::new(request))));
    }

    evidence.teams_read_at = Some(context.time);
    request.pull_request_check = Some(Box::new(PullRequestCheck::Verified(evidence.clone())));

    let mut journal = Journal::new(context);
    if has_leavers {
        let event = AuditEventBuilder::new(AuditAction::RequestApproved, &Principal::nodes(), &request.namespace);
        for pull in evidence.pull_requests {
            journal.record_event(event.clone().for_request(&request).pull_request(pull.record));
        }
        reopen_if_unapproved(context, &mut journal, &mut request, lineage, command.verdict.as_ref())?;
    }
    journal.put(Change::PutRequest(Box::new(request.clone())));
    Ok(journal.finish(Outcome::Request(Box::new(request))))
}

/// Checks the IDs that the leader saw. Returns the namespace with the new ones pinned, if there are any.
fn pin_ids<V: StateView>(
    context: &Context<'_, V>,
    lineage: &Lineage,
    command: &VerifyPullRequests,
) -> ApplyResult<Option<ConfigNamespace>, V> {
    let Some((namespace, directory)) = lineage.first().zip(command.directory.as_ref()) else {
        return Ok(None);
    };
    let Some((_, forge)) = namespace.pull_request_source(&context.cluster()?.identity) else {
        return Ok(None);
    };
    let used = directory.pin(namespace, forge).map_err(not_covered)?;
    Ok((used != namespace.used_pull_requests()).then(|| namespace.with_used_pull_requests(used)))
}

fn load_baseline<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
    lineage: &Lineage,
) -> ApplyResult<Baseline, V> {
    let namespace = lineage.first().ok_or(Rejection::ClusterNotInitialised)?;
    let baseline = Baseline::load(context.view, request, namespace).map_err(ApplyError::Storage)?;
    Ok(baseline.map_err(not_covered)?)
}

fn not_covered(detail: impl Into<String>) -> Rejection {
    Rejection::NotCoveredByPullRequests { detail: detail.into() }
}

/// Picks the pull requests that together make the request's change, and evaluates their reviews. Rejects the command if
/// they leave a part of the change uncovered.
fn build_evidence<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
    lineage: &Lineage,
    command: &VerifyPullRequests,
) -> ApplyResult<Evidence, V> {
    let identity = &context.cluster()?.identity;
    let namespace = lineage.first().ok_or(Rejection::ClusterNotInitialised)?;
    let (source, forge) = namespace
        .pull_request_source(identity)
        .filter(|(source, forge)| source.digest(forge) == command.source)
        .ok_or_else(|| not_covered("workflow.pullRequests or its forge has changed"))?;

    let baseline = load_baseline(context, request, lineage)?;
    let pulls = command.pull_requests.iter();
    let candidates: Vec<_> = pulls.map(|pull| (pull.merged_at, &pull.change)).collect();
    // This maps the position of each needed pull request in `command.pull_requests` to the keys that it covers.
    let mut coverage = baseline.cover(&command.manifest, &candidates).map_err(not_covered)?;
    if !(1..=MAX_PULL_REQUESTS).contains(&coverage.len()) {
        let count = coverage.len();
        Err(not_covered(format!(
            "the change comes from {count} pull requests, and must come from 1 to {MAX_PULL_REQUESTS}"
        )))?;
    }

    let reviews = ReviewContext {
        request,
        lineage,
        identity,
        source,
        forge,
        directory: command.directory.as_ref(),
        refuses_namesakes: context.has(Feature::Namesakes),
    };

    let mut pull_requests = Vec::new();
    for (index, pull) in command.pull_requests.iter().enumerate() {
        let Some(keys) = coverage.remove(&index) else { continue };
        if pull.merged_at.as_millis() > context.time.as_millis().saturating_add(MAX_CLOCK_SKEW_MS) {
            let number = pull.number;
            Err(not_covered(format!(
                "pull request {number} has a merge time in the future; check the clocks"
            )))?;
        }
        for key in baseline.unpruned_keys(&command.manifest, &pull.change) {
            if context.live_head(&request.namespace, key)?.is_some() {
                let number = pull.number;
                Err(not_covered(format!(
                    "pull request {number} prunes {key}, but the request leaves it live"
                )))?;
            }
        }
        pull_requests.push(reviews.evaluate(pull, keys).map_err(not_covered)?);
    }

    pull_requests.sort_by_key(|pull| (pull.record.merged_at, pull.record.number));
    Ok(Evidence {
        source: command.source,
        pull_requests,
        teams_read_at: (!forge.teams.is_empty()).then_some(context.time),
    })
}
