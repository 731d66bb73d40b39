//! Rejects a request. One rejection is final, even from a reviewer who approved earlier.
//!
//! If the namespace accepts pull requests as approvals, a rejection also keeps those that are already merged from
//! approving the same values again. From cluster version 4 on, only the rejected values are recorded. Before that, or
//! if they do not fit, all pull requests merged so far stop counting. `expire_pull_requests` returns `None` if the
//! namespace does not use pull requests.

use std::collections::BTreeMap;

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context, Lineage, invalid_field};
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::apply::workflow::decide::supersede_approved;
use crate::apply::workflow::review::Review;
use crate::audit::AuditAction;
use crate::cluster_version::Feature;
use crate::ids::Timestamp;
use crate::namespace::{ConfigNamespace, RejectedValue};
use crate::outcome::Outcome;
use crate::proposal::ReviewRequest;
use crate::publish_request::{Decision, PublishRequest, RequestState, StepKind};
use crate::reviewers::rests_on_pull_requests;
use crate::state::{Change, StateView};
use crate::stored_text;
use crate::value::ConfigValue;
use crate::webhook::WebhookEvent;

pub(crate) fn apply<V: StateView>(context: &Context<'_, V>, command: &ReviewRequest) -> ApplyResult<StateUpdate, V> {
    let review = Review::load(context, command, Decision::Reject)?;
    if review.has_step_by_reviewer(StepKind::Rejected) {
        return Ok(StateUpdate::unchanged(Outcome::Request(Box::new(review.request))));
    }

    review.check_rejecter()?;
    if review.is_for_machine_rule()
        && review
            .comment
            .as_ref()
            .is_none_or(|reason| reason.as_str().trim().is_empty())
    {
        Err(invalid_field(
            "comment",
            "a machine must say why it rejects; give the output of its check",
        ))?;
    }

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
        let version = context.cluster()?.version;
        let own = lineage.first().filter(|_| Feature::Contribution.is_in(version));
        let by_value = own.and_then(|own| with_rejected_values(own, &request, context.time));
        journal.put(Change::PutNamespace(Box::new(by_value.unwrap_or(namespace))));
        supersede_copies(context, &mut journal, &request, &lineage)?;
    }

    journal.put(Change::PutRequest(Box::new(request.clone())));
    Ok(journal.finish(Outcome::Request(Box::new(request))))
}

/// Records the values of `request` as rejected, so that the pull requests merged so far can still approve other values.
/// Returns `None` if the namespace's pull request used has no room for them.
fn with_rejected_values(
    namespace: &ConfigNamespace,
    request: &PublishRequest,
    at: Timestamp,
) -> Option<ConfigNamespace> {
    // Pull requests never approve secrets.
    let changes = request
        .effective_changes()
        .filter(|it| it.value.and_then(ConfigValue::protection).is_none());
    let values = changes.map(|it| RejectedValue {
        key: it.key.clone(),
        value: it.value.map(ConfigValue::digest),
        at,
    });
    let used = namespace
        .used_pull_requests()
        .with_rejected(values, namespace.pull_requests_merged_after)?;
    Some(namespace.with_used_pull_requests(used))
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
            let note = stored_text::copy_rejected(&rejected.id);
            supersede_approved(context, journal, &mut other, lineage, note)?;
        }
    }
    Ok(())
}
