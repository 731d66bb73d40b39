//! Counts a request's approvals under the current policy and roles, and detects when the request's base has changed.

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context, Lineage, check_key_is_not_namespace, invalid_field};
use crate::apply::governance::base::{content_digest, depends_on_revision, weakens_other_rules};
use crate::apply::governance::deletion::find_occupant;
use crate::apply::governance::owner::has_other_effect_on_owner;
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::apply::steps::new_step;
use crate::audit::AuditAction;
use crate::effect::Effect;
use crate::ids::NamespacePath;
use crate::namespace::{effective_workflow, iter_lineage};
use crate::outcome::{Outcome, Rejection};
use crate::principal::Principal;
use crate::publish_request::{PublishRequest, RequestSpec, RequestState, Requirements, StepKind, Subject};
use crate::reviewers::{Approvals, count_approvals, required_in_confman};
use crate::stamp::ReviewStatement;
use crate::state::{Change, StateView};
use crate::unsettled::History;
use crate::webhook::WebhookEvent;

use super::composition::{find_changed_base, is_outdated};
use super::overtaken::overtaken_reason;
use super::review::Review;

pub(crate) struct ApprovalTally {
    pub(crate) approvals: Approvals,
    /// True if the request still needs a manual publish once it has enough approvals.
    pub(crate) waits_for_publisher: bool,
}

/// Counts the approvals of `request`, under the stricter of the policy at submission and the current one.
pub(crate) fn tally_approvals<V: StateView>(
    context: &Context<'_, V>,
    request: &mut PublishRequest,
    lineage: &Lineage,
    effect: Option<&Effect>,
) -> ApplyResult<ApprovalTally, V> {
    if let Some(effect) = effect {
        request.raise_requirements(effect, context.cluster()?);
    }
    check_rule_count(request)?;
    let approvals = recount_approvals(context, request, lineage)?;
    let waits_for_publisher = match request.subject {
        Subject::Key(_) => {
            request.waits_for_publisher || effective_workflow(iter_lineage(lineage)).waits_for_publisher()
        }
        Subject::Governance(_) => false,
    };
    Ok(ApprovalTally {
        approvals,
        waits_for_publisher,
    })
}

/// Raises the required approvals of `request` to what its authors and the policy need now, and counts those it has.
pub(super) fn recount_approvals<V: StateView>(
    context: &Context<'_, V>,
    request: &mut PublishRequest,
    lineage: &Lineage,
) -> ApplyResult<Approvals, V> {
    let identity = &context.cluster()?.identity;
    if request.is_unreviewed() && context.has_inactive_key(request)? {
        request.require_review(identity);
    }
    request.required_approvals = required_in_confman(request, lineage, identity);
    Ok(count_approvals(request, lineage, identity))
}

/// Returns the approvers who currently count, or rejects the request if they are too few.
pub(crate) fn require_approvals<V: StateView>(
    context: &Context<'_, V>,
    request: &mut PublishRequest,
    lineage: &Lineage,
    effect: Option<&Effect>,
) -> ApplyResult<Vec<Principal>, V> {
    let approvals = tally_approvals(context, request, lineage, effect)?.approvals;
    if approvals.are_enough() {
        return Ok(approvals.approvers);
    }
    let counted = u8::try_from(approvals.approvers.len()).unwrap_or(u8::MAX);
    let missing = match approvals.unmet_rules.first() {
        _ if !approvals.has_all_sides || counted < approvals.required => String::new(),
        // The rule's namespace is left out, since it may be a descendant that the caller cannot read.
        Some(unmet) => unmet.required.rule.to_string(),
        None => format!("{} more of its approvals in Confman", approvals.missing_native),
    };
    Err(Rejection::NotEnoughApprovals {
        counted,
        required: approvals.required,
        needs_admin: !approvals.has_all_sides,
        missing,
    })?
}

pub(crate) fn check_rule_count(request: &PublishRequest) -> Result<(), Rejection> {
    let limit = Requirements::MAX_RULES;
    if request.requirements.rules.len() > limit {
        let detail =
            format!("more than {limit} different approver rules apply; split the change, or make it further down");
        return Err(invalid_field("changes", detail));
    }
    Ok(())
}

/// Returns why the request is stale, or `None` if its base and the inherited values that it reveals are unchanged.
pub(crate) fn stale_reason<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
    effect: Option<&Effect>,
) -> ApplyResult<Option<String>, V> {
    let base_reason = stale_base_reason(context, request)?;
    Ok(base_reason.or_else(|| effect.and_then(|effect| stale_reveal_reason(request, effect))))
}

/// Returns why the request is stale if the inherited values that it would reveal have changed since submission.
fn stale_reveal_reason(request: &PublishRequest, effect: &Effect) -> Option<String> {
    if let Some(key) = request.keys_with_outdated_inheritance(effect).next() {
        return Some(format!(
            "deleting {key} would now reveal another value than at submission"
        ));
    }
    let is_outdated = request.reveals_other_values(effect);
    is_outdated.then(|| "the values that it would reveal have changed since submission".to_owned())
}

/// Returns `RevisionMismatch` if `spec` expects a content revision that the namespace is not at.
pub(crate) fn find_revision_mismatch<V: StateView>(
    context: &Context<'_, V>,
    namespace: &NamespacePath,
    spec: &RequestSpec,
) -> ApplyResult<Option<Rejection>, V> {
    let Some(expected) = spec.expected_revision else {
        return Ok(None);
    };
    let actual = context.view.content_revision(namespace).map_err(ApplyError::Storage)?;
    Ok((actual != expected).then(|| Rejection::RevisionMismatch {
        what: format!("the content of {namespace}"),
        actual,
        expected,
    }))
}

fn stale_base_reason<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
) -> ApplyResult<Option<String>, V> {
    let base = request.base_version;
    match &request.subject {
        Subject::Key(_) if request.is_standby() => Ok(find_changed_base(context, request)?
            .map(|key| format!("{key} has another value than the one that its reviewers saw"))),
        Subject::Key(spec) => {
            let mut history = History::new(context.view);
            for change in request.changes() {
                let (key, base) = (change.key, change.base_version);
                check_key_is_not_namespace(context, &request.namespace, key)?;
                let last = context.last_version(&request.namespace, key)?;
                if last != base && is_outdated(context, &mut history, request, &change, last)? {
                    let of_key = if request.is_change_set() {
                        format!(" of {key}")
                    } else {
                        String::new()
                    };
                    return Ok(Some(format!(
                        "the request was made against version {base}{of_key}, the last one now is version {last}"
                    )));
                }
            }
            if let Some(reason) = overtaken_reason(context, request)? {
                return Ok(Some(reason));
            }
            let has_changed = find_revision_mismatch(context, &request.namespace, spec)?;
            Ok(has_changed
                .map(|_| "the request is about the whole namespace, and other keys have changed since".to_owned()))
        }
        Subject::Governance(change) => {
            let namespace = context.namespace(&request.namespace)?;
            let revision = namespace.as_ref().map_or(0, |namespace| namespace.revision);
            let is_outdated = revision != base && depends_on_revision(change, context.cluster()?.version);
            let Some(namespace) = namespace.filter(|_| !is_outdated) else {
                let note = format!("the request was made against revision {base}, the namespace is at {revision}");
                return Ok(Some(note));
            };
            if request.deletes_namespace()
                && find_occupant(context, None, &namespace.path, Some(&request.id))?.is_some()
            {
                return Ok(Some("the namespace is no longer empty".to_owned()));
            }
            let now = content_digest(context, &namespace, change, base)?;
            let has_changed = now != request.digest
                || weakens_other_rules(request, &namespace)
                || has_other_effect_on_owner(context.cluster()?, request, change, &namespace);
            Ok(has_changed.then(|| "what the request changes was changed since".to_owned()))
        }
    }
}

/// Closes a request whose base has changed. Publishing it would overwrite an update that no reviewer has seen.
pub(crate) fn supersede_request<V: StateView>(context: &Context<'_, V>, review: Review<'_>, note: &str) -> StateUpdate {
    let groups = review.authorizing_groups();
    let Review {
        mut request, reviewer, ..
    } = review;
    request.state = RequestState::Superseded;
    let step = new_step(context, StepKind::Superseded, reviewer.principal(), Some(note));
    request.steps.push(step);
    let mut journal = Journal::new(context);
    let event = AuditEventBuilder::new(AuditAction::RequestSuperseded, reviewer.principal(), &request.namespace);
    let event = event.caller(&reviewer, groups).for_request(&request);
    journal.record_event(event.comment(Some(note)));
    journal.put(Change::PutRequest(Box::new(request.clone())));
    journal.finish(Outcome::Request(Box::new(request)))
}

/// Closes an approved request that may no longer be published, although nobody has acted on it.
pub(crate) fn supersede_approved<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    request: &mut PublishRequest,
    lineage: &Lineage,
    mut note: String,
) -> ApplyResult<(), V> {
    note.truncate(note.floor_char_boundary(ReviewStatement::MAX_COMMENT_BYTES));
    let operator = Principal::operator();
    request.state = RequestState::Superseded;
    request
        .steps
        .push(new_step(context, StepKind::Superseded, &operator, Some(&note)));
    let event = AuditEventBuilder::new(AuditAction::RequestSuperseded, &operator, &request.namespace);
    journal.record_event(event.for_request(request).comment(Some(&note)));
    // No client is waiting for a response, so the webhook is how people learn of the failure.
    journal.enqueue_webhooks(context, lineage, WebhookEvent::Rejected)?;
    journal.put(Change::PutRequest(Box::new(request.clone())));
    Ok(())
}
