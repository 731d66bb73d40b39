//! Counts a request's approvals under the current policy and roles, and detects when the request's base has changed.

use std::collections::BTreeSet;

use crate::apply::StateUpdate;
use crate::apply::context::{ApplyError, ApplyResult, Context, Lineage, check_key_is_not_namespace};
use crate::apply::governance::base::{content_digest, depends_on_revision, weakens_other_rules};
use crate::apply::governance::deletion::find_occupant;
use crate::apply::governance::owner::has_other_effect_on_owner;
use crate::apply::governance::subtree;
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::apply::refusal::Refusal;
use crate::apply::steps::new_step;
use crate::audit::AuditAction;
use crate::cluster_version::Feature;
use crate::effect::Effect;
use crate::ids::NamespacePath;
use crate::namespace::{ConfigNamespace, effective_workflow, iter_lineage};
use crate::outcome::{Outcome, Rejection};
use crate::principal::{Principal, PrincipalKind};
use crate::publish_request::{PublishRequest, RequestSpec, RequestState, Requirements, StepKind, Subject};
use crate::reviewers::{Approvals, count_approvals, required_in_confman};
use crate::stamp::ReviewStatement;
use crate::state::{Change, StateView};
use crate::stored_text::{self, StoredText};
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
    request
        .raise_subtree_requirements(context.view)
        .map_err(ApplyError::Storage)?;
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
    let (required, needs_admin) = (approvals.required, !approvals.has_all_sides);
    let (missing, stored) = match approvals.unmet_rules.first() {
        _ if needs_admin => (String::new(), stored_text::needs_admin()),
        _ if counted < required => (String::new(), stored_text::too_few_approvals(counted, required)),
        // The rule's namespace is left out, since it may be a descendant that the caller cannot read.
        Some(unmet) => (
            unmet.required.rule.to_string(),
            stored_text::needs_rule(&unmet.required.rule),
        ),
        None => (
            format!("{} more of its approvals in Confman", approvals.missing_native),
            stored_text::needs_native_approvals(approvals.missing_native),
        ),
    };
    let rejection = Rejection::NotEnoughApprovals {
        counted,
        required,
        needs_admin,
        missing,
    };
    Err(Refusal::new(rejection, stored))?
}

pub(crate) fn check_rule_count(request: &PublishRequest) -> Result<(), Refusal> {
    let limit = Requirements::MAX_RULES;
    if request.requirements.rules.len() > limit {
        return Err(Refusal::invalid_field("changes", stored_text::too_many_rules(limit)));
    }
    Ok(())
}

/// Returns why the request is stale, or `None` if its base and the inherited values that it reveals are unchanged.
pub(crate) fn stale_reason<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
    effect: Option<&Effect>,
) -> ApplyResult<Option<StoredText>, V> {
    let base_reason = stale_base_reason(context, request)?;
    Ok(base_reason.or_else(|| effect.and_then(|effect| stale_reveal_reason(request, effect))))
}

/// Returns why the request is stale if the inherited values that it would reveal have changed since submission.
fn stale_reveal_reason(request: &PublishRequest, effect: &Effect) -> Option<StoredText> {
    if let Some(key) = request.keys_with_outdated_inheritance(effect).next() {
        return Some(stored_text::reveals_other_value(key));
    }
    let is_outdated = request.reveals_other_values(effect);
    is_outdated.then(stored_text::reveals_other_values)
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
) -> ApplyResult<Option<StoredText>, V> {
    let base = request.base_version;
    match &request.subject {
        Subject::Key(_) if request.is_standby() => {
            Ok(find_changed_base(context, request)?.map(stored_text::standby_base_changed))
        }
        Subject::Key(spec) => {
            let mut history = History::new(context.view);
            for change in request.changes() {
                let (key, base) = (change.key, change.base_version);
                check_key_is_not_namespace(context, &request.namespace, key)?;
                let last = context.last_version(&request.namespace, key)?;
                if last != base && is_outdated(context, &mut history, request, &change, last)? {
                    return Ok(Some(if request.is_change_set() {
                        stored_text::base_of_key_changed(key, base, last)
                    } else {
                        stored_text::base_changed(base, last)
                    }));
                }
            }

            if let Some(reason) = overtaken_reason(context, request)? {
                return Ok(Some(reason));
            }
            let has_changed = find_revision_mismatch(context, &request.namespace, spec)?;
            Ok(has_changed.map(|_| stored_text::other_keys_changed()))
        }

        Subject::Governance(_) if request.subtree().is_some() => {
            Ok(subtree::is_outdated(context, request)?.then(stored_text::subtree_changed))
        }
        Subject::Governance(change) => {
            let namespace = context.namespace(&request.namespace)?;
            let revision = namespace.as_ref().map_or(0, |namespace| namespace.revision);
            let is_outdated = revision != base && depends_on_revision(change, context.cluster()?.version);
            let Some(namespace) = namespace.filter(|_| !is_outdated) else {
                return Ok(Some(stored_text::revision_changed(base, revision)));
            };

            if request.deletes_namespace()
                && find_occupant(context, None, &namespace.path, Some(&request.id))?.is_some()
            {
                return Ok(Some(stored_text::namespace_no_longer_empty()));
            }
            if let Some(key) = find_revoked_grantee(context, request, &namespace)? {
                return Ok(Some(stored_text::grantee_revoked(&key)));
            }
            let now = content_digest(context, &namespace, change, base)?;
            let has_changed = now != request.digest
                || weakens_other_rules(request, &namespace)
                || has_other_effect_on_owner(context.cluster()?, request, change, &namespace);
            Ok(has_changed.then(stored_text::subject_changed))
        }
    }
}

/// Finds an API key to which `request` grants a role, and that was revoked after the submission.
fn find_revoked_grantee<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
    namespace: &ConfigNamespace,
) -> ApplyResult<Option<Principal>, V> {
    let (Some(change), Some(submission)) = (request.settings_change(), request.steps.first()) else {
        return Ok(None);
    };
    if !context.view.has(Feature::RevokedGrants).map_err(ApplyError::Storage)? {
        return Ok(None);
    }
    let requested = change.applied_to(&namespace.settings);
    let current: BTreeSet<&Principal> = namespace.settings.governance.subjects().collect();
    for subject in requested.governance.subjects() {
        if subject.kind == PrincipalKind::ApiKey
            && !current.contains(subject)
            && let Some(key) = context.view.api_key(&subject.name).map_err(ApplyError::Storage)?
            && key.revoked_at >= Some(submission.at)
        {
            return Ok(Some(subject.clone()));
        }
    }
    Ok(None)
}

/// Closes a request whose base has changed. Publishing it would overwrite an update that no reviewer has seen.
pub(crate) fn supersede_request<V: StateView>(
    context: &Context<'_, V>,
    review: Review<'_>,
    note: StoredText,
) -> StateUpdate {
    let groups = review.authorizing_groups();
    let Review {
        mut request, reviewer, ..
    } = review;
    request.state = RequestState::Superseded;
    let step = new_step(context, StepKind::Superseded, reviewer.principal(), Some(note.clone()));
    request.steps.push(step);
    let mut journal = Journal::new(context);
    let event = AuditEventBuilder::new(AuditAction::RequestSuperseded, reviewer.principal(), &request.namespace);
    let event = event.caller(&reviewer, groups).for_request(&request);
    journal.record_event(event.comment(note));
    journal.put(Change::PutRequest(Box::new(request.clone())));
    journal.finish(Outcome::Request(Box::new(request)))
}

/// Closes an approved request that may no longer be published, although nobody has acted on it.
pub(crate) fn supersede_approved<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    request: &mut PublishRequest,
    lineage: &Lineage,
    note: StoredText,
) -> ApplyResult<(), V> {
    let note = note.truncated(ReviewStatement::MAX_COMMENT_BYTES);
    let operator = Principal::operator();
    request.state = RequestState::Superseded;
    request
        .steps
        .push(new_step(context, StepKind::Superseded, &operator, Some(note.clone())));
    let event = AuditEventBuilder::new(AuditAction::RequestSuperseded, &operator, &request.namespace);
    journal.record_event(event.for_request(request).comment(note));
    // No client is waiting for a response, so the webhook is how people learn of the failure.
    journal.enqueue_webhooks(context, lineage, WebhookEvent::Rejected)?;
    journal.put(Change::PutRequest(Box::new(request.clone())));
    Ok(())
}
