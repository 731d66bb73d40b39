//! Stores why merged pull requests do not approve a request, so that every node can show it, and who is known to have
//! written the change in Git. Evidence that still counts is kept.
//!
//! Without evidence (`verify_pull_requests`), as after a direct push to the branch or while the forge is down, the
//! request needs ordinary review. A `Fallback` then records two sets: its `contributors` are everyone who may have
//! written the change, and cannot approve it. Its `writers` are set only if all who pushed the change are known to be
//! people, and then a request that a machine submitted does not need its extra approval.

use std::collections::BTreeSet;

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyResult, Context, Lineage, check_length, invalid_field};
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::apply::workflow::overtaken::overtaken_reason;
use crate::audit::AuditAction;
use crate::cluster_version::Feature;
use crate::identity::Identity;
use crate::outcome::{Outcome, Rejection};
use crate::principal::Principal;
use crate::proposal::ReportPullRequestCheck;
use crate::publish_request::{Fallback, PublishRequest, PullRequestCheck, RequestState};
use crate::pull_request::{ReviewContext, Writers, describe_way_out};
use crate::reviewers::{current_evidence, has_human_writers, resolved_contributors};
use crate::state::{Change, StateView};
use crate::stored_text;

pub(crate) fn apply<V: StateView>(
    context: &Context<'_, V>,
    command: &ReportPullRequestCheck,
) -> ApplyResult<StateUpdate, V> {
    let stored = context.load_request(&command.request_id)?;
    if stored.state != RequestState::PendingReview {
        Err(Rejection::RequestNotPending { state: stored.state })?;
    }
    let (reason, is_forge_unavailable) = match &command.check {
        PullRequestCheck::NotCovered(reason) => (reason, false),
        PullRequestCheck::ForgeUnavailable(reason) => (reason, true),
        PullRequestCheck::Verified(_) | PullRequestCheck::Attributed(_) => {
            Err(invalid_field("check", "evidence cannot be reported"))?
        }
    };
    check_length("check", Some(reason), PullRequestCheck::MAX_MESSAGE_BYTES)?;

    let lineage = context.existing_lineage(&stored.namespace)?;
    let identity = &context.cluster()?.identity;
    let refuses_namesakes = context.has(Feature::Namesakes);
    let check = match attribute(&stored, &lineage, identity, command.writers.as_ref(), refuses_namesakes) {
        Some(known) => {
            // This is advice on how to get the change approved, given that its known authors cannot approve it.
            let way_out = describe_way_out(identity, &known.forge, &known.contributors);
            let way_out = way_out.filter(|_| !known.contributors.contains(&stored.requested_by));
            let message = way_out.map_or_else(
                || reason.clone(),
                |way_out| stored_text::with_way_out(reason, &way_out).into(),
            );
            PullRequestCheck::Attributed(Fallback {
                message,
                is_forge_unavailable,
                ..known
            })
        }
        None => command.check.clone(),
    };

    let check = keep_extra_approval_after_undo(context, &stored, check)?;
    // Evidence stays for as long as `workflow.pullRequests` and its forge are unchanged, even if the forge is down now.
    if current_evidence(&stored, &lineage, identity).is_some() || stored.pull_request_check.as_deref() == Some(&check) {
        return Ok(StateUpdate::unchanged(Outcome::Request(Box::new(stored))));
    }

    let mut request = stored.clone();
    // `is_by_content` is true for evidence from cluster version 4 on, whose authors `attribute` has kept in the
    // fallback.
    if stored.evidence().is_some_and(|evidence| !evidence.is_by_content()) {
        // The evidence no longer counts, but the authors that it names still wrote the change.
        request.contributors.extend(resolved_contributors(&stored, identity));
    }
    request.pull_request_check = Some(Box::new(check));

    // Only a change in the known human authors is audited. A new message alone is stored without an event.
    let mut journal = Journal::new(context);
    let [before, after] = [&stored, &request].map(|it| {
        let fallback = it.fallback().filter(|_| has_human_writers(it, &lineage, identity));
        fallback.map(|fallback| &fallback.contributors)
    });
    if let Some(writers) = after.filter(|_| before != after) {
        let mut audited = request.clone();
        audited.contributors.extend(writers.iter().cloned());
        let event = AuditEventBuilder::new(AuditAction::RequestCommented, &Principal::nodes(), &request.namespace);
        let note = stored_text::written_by_people();
        journal.record_event(event.for_request(&audited).comment(note));
    }

    journal.put(Change::PutRequest(Box::new(request.clone())));
    Ok(journal.finish(Outcome::Request(Box::new(request))))
}

/// Clears the `writers` of `check` if an undo has overruled what they wrote in Git, so that a machine's request needs
/// its extra approval again.
///
/// They remain contributors and so cannot approve, and `request` can still be reviewed in Confman.
fn keep_extra_approval_after_undo<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
    mut check: PullRequestCheck,
) -> ApplyResult<PullRequestCheck, V> {
    let mut reported = request.clone();
    reported.pull_request_check = Some(Box::new(check.clone()));
    if let PullRequestCheck::Attributed(fallback) = &mut check
        && overtaken_reason(context, &reported)?.is_some()
    {
        fallback.writers.clear();
    }
    Ok(check)
}

/// Adds what the leader has `found` to what earlier checks knew. The caller sets the message.
///
/// Contributors only accumulate, so nobody becomes able to approve because a later check missed them. The `writers` are
/// those of the latest check. Returns `None` if no contributor is known.
fn attribute(
    request: &PublishRequest,
    lineage: &Lineage,
    identity: &Identity,
    found: Option<&Writers>,
    refuses_namesakes: bool,
) -> Option<Fallback> {
    let empty = |forge: &str, source| Fallback {
        message: String::new(),
        is_forge_unavailable: false,
        forge: forge.to_owned(),
        contributors: BTreeSet::new(),
        writers: BTreeSet::new(),
        source,
    };

    let mut known = request.fallback().cloned();
    if let Some(evidence) = request.evidence().filter(|evidence| evidence.is_by_content()) {
        for pull in &evidence.pull_requests {
            let known = known.get_or_insert_with(|| empty(&pull.record.forge, evidence.source));
            known.contributors.extend(pull.record.contributors.iter().cloned());
        }
    }

    // What the leader found counts only if the source and its forge have not changed since.
    let current = lineage.first().and_then(|own| own.pull_request_source(identity));
    if let Some((found, (source, forge))) = found.zip(current)
        && found.source == source.digest(forge)
    {
        let reviews = ReviewContext {
            request,
            lineage,
            identity,
            source,
            forge,
            directory: None,
            refuses_namesakes,
        };
        let (contributors, writers) = reviews.evaluate_writers(found);
        let known = known.get_or_insert_with(|| empty(&forge.name, found.source));
        // The earlier contributors may be accounts of the previous forge, so resolve them to people.
        if known.forge != forge.name {
            known.contributors = known
                .mapped_contributors(identity)
                .map(|it| identity.resolve_person(it))
                .collect();
            known.forge.clone_from(&forge.name);
        }
        known.contributors.extend(contributors);
        (known.writers, known.source) = (writers, found.source);
    }

    known.filter(|known| !known.contributors.is_empty())
}
