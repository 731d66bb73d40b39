//! Opens governance requests, and finds or withdraws the earlier ones.
//!
//! A *governance request* is a publish request for settings rather than values. The nodes open one when a change has a
//! [loosening](crate::loosening::Loosening). The namespace or cluster record links to its last such request, so that a
//! repeated stamp finds it instead of opening another.

use crate::access::Action;
use crate::apply::StateUpdate;
use crate::apply::caller::Caller;
use crate::apply::context::{
    ApplyError, ApplyResult, Context, Lineage, granting_groups, invalid_field, new_request_id,
};
use crate::apply::inheritance::effect_of_request;
use crate::apply::journal::{AuditEventBuilder, Journal};
use crate::apply::steps::{submission_step, withdraw_open_request};
use crate::apply::unsettled::{check_request_reveals_settled_values, check_rollout_can_go};
use crate::audit::AuditAction;
use crate::cluster::ClusterRecord;
use crate::cluster_version::Feature;
use crate::deploy_scope::DeployScopes;
use crate::digest::Digest;
use crate::ids::{NamespacePath, RequestId};
use crate::loosening::Loosening;
use crate::namespace::ConfigNamespace;
use crate::outcome::{Outcome, Rejection};
use crate::principal::Principal;
use crate::proposal::RecoverAdmins;
use crate::publish_request::{
    GovernanceChange, PublishRequest, PublishingOptions, RequestState, Requirements, SettingsScope, Subject,
};
use crate::reviewers::new_admins;
use crate::stamp::{GovernanceStatement, Signed, stamp_digest};
use crate::state::{Change, StateView};
use crate::stored_text::{self, StoredText};
use crate::verdict::Verdict;
use crate::webhook::WebhookEvent;

use super::base::content_digest;
use super::rules::loosening_needs_approval;

/// Opens a governance request for `change` in the first namespace of `lineage`.
pub(crate) fn open_governance_request<V: StateView>(
    context: &Context<'_, V>,
    journal: Journal,
    caller: &Caller,
    lineage: &Lineage,
    change: GovernanceChange,
) -> ApplyResult<StateUpdate, V> {
    open_governance_request_with(context, journal, caller, lineage, change, RequestOptions::default())
}

/// What only some governance requests have.
#[derive(Clone, Copy, Default)]
pub(crate) struct RequestOptions<'a> {
    /// The leader's validation of the change against the schemas.
    pub(crate) verdict: Option<&'a Verdict>,
    /// Whether to turn review on without waiting for the new root admins.
    pub(crate) is_immediate: bool,
    /// The next owner, in a recovery of root admins.
    pub(crate) successor: Option<&'a Principal>,
}

/// Like `open_governance_request`, with `options`. It adds to `journal`, which may have the part of the change that
/// needs no approval.
///
/// The request needs one approval, or two if a machine asks, and more if it changes the values of protected namespaces.
/// The caller and the authors of its loosenings cannot give them. A recovery waits for its delay instead. A request
/// that ends a cluster's ownership waits for its new root admins, unless `is_immediate` is set. Any other one skips
/// review if its authors could make the change alone.
pub(crate) fn open_governance_request_with<V: StateView>(
    context: &Context<'_, V>,
    mut journal: Journal,
    caller: &Caller,
    lineage: &Lineage,
    change: GovernanceChange,
    options: RequestOptions<'_>,
) -> ApplyResult<StateUpdate, V> {
    let current = lineage.first().ok_or(Rejection::ClusterNotInitialised)?;
    // Refuse to remove or narrow a rollout while that would give a failed change to applications.
    if let GovernanceChange::Settings(change) = &change
        && context.has(Feature::UnsettledChanges)
        && !change.scope.is_deletion()
    {
        check_rollout_can_go(
            context,
            current,
            change.applied_to(&current.settings).rollout_settings().scope(),
        )?;
    }

    let id = new_request_id(context)?;
    let identity = &context.cluster()?.identity;
    let link = link_to_request(context.cluster()?, current, &change, &id);
    let writers = change.loosenings().iter().flat_map(|loosened| &loosened.written_by);
    let contributors = writers.cloned().chain(caller.principal_and_login()).collect();
    // `spec_digest` identifies the change alone. `digest`, which reviewers approve, also covers the state that it is
    // based on.
    let spec_digest = Digest::of_canonical(&change);
    let digest = content_digest(context, current, &change, current.revision)?;

    let mut requirements = Requirements {
        successor: options.successor.cloned(),
        ..Requirements::default()
    };
    if context.has(Feature::ProvenAdmins) && options.successor.is_none() {
        requirements.new_root_admins = new_admins::find(&change, current, identity);
    }

    let mut request = PublishRequest {
        id,
        object: None,
        namespace: current.path.clone(),
        subject: Subject::Governance(Box::new(change)),
        value: None,
        spec_digest,
        digest,
        base_version: current.revision,
        requested_by: caller.principal().clone(),
        contributors,
        required_approvals: 1 + u8::from(!caller.is_person(identity)),
        state: RequestState::PendingReview,
        steps: Vec::new(),
        published_version: None,
        resubmits: None,
        revised_by: None,
        is_sensitive: false,
        waits_for_publisher: false,
        key_states: Vec::new(),
        options: PublishingOptions::default(),
        is_delayed: false,
        undone: None,
        inheritance: None,
        requirements,
        pull_request_check: None,
        temporary: None,
    };

    // A recovery waits for its delay instead of approvals, unless its new admins must approve to turn review on.
    let turns_review_on = request.awaits_new_admins();
    if request.is_admin_recovery() {
        request.options.publish_at = Some(RecoverAdmins::DELAY.end_from(context.time));
        if !turns_review_on {
            (request.required_approvals, request.state, request.is_delayed) = (0, RequestState::Approved, true);
        }
    }
    request.requirements.accepts_more_deploys =
        context.has(Feature::DeployFloors) && accepts_more_deploys(&request, current);

    let reason = StoredText::comment_of(&request);
    // The step also records the caller's groups that are among the new root admins.
    let mut submitted = submission_step(context, identity, caller, reason.clone());
    submitted
        .groups
        .extend(&caller.actor.groups & &request.requirements.new_root_admins);
    request.steps.push(submitted);
    if turns_review_on {
        request.required_approvals = new_admins::required_approvals(&request, identity);
    }

    // A change of `inherit` or `final` can give readers other stored values. Those must not be temporary or still in a
    // rollout, or reviewers would see one value and applications could get another.
    check_request_reveals_settled_values(context, &request, lineage)?;
    let effect = effect_of_request(context, &request, lineage, options.verdict)?;
    if let Some(effect) = &effect {
        request.record_effect(effect, context.cluster()?);
    }

    record_subtree_requirements(context, &mut request)?;

    let are_authors_exempt = request.record_and_check_authors(None, lineage, context.cluster()?);
    // A request that turns review on waits for its new root admins even if its author needs no approval, unless the
    // caller has asked not to wait.
    let is_optional = !turns_review_on || options.is_immediate;
    if is_optional && request.may_skip_review(are_authors_exempt, effect.as_ref(), context.cluster()?) {
        request.skip_review();
    } else if turns_review_on && are_authors_exempt {
        // Its other authors could have made the change alone, so they need not be barred from approving it as new root
        // admins. Only the caller remains a contributor.
        request.contributors = caller.principal_and_login();
    }

    let groups = granting_groups(&caller.actor, Action::Govern, lineage);
    let event = AuditEventBuilder::new(AuditAction::RequestSubmitted, caller.principal(), &current.path);
    let event = event.caller(caller, groups).for_request(&request);
    journal.record_event(event.comment(reason));
    journal.enqueue_webhooks(context, lineage, WebhookEvent::Submitted)?;

    // A recovery must not displace the request of the object that manages `/`.
    journal.put_all(link.filter(|_| !request.is_admin_recovery()));
    let outcome = pending_outcome_of(&request);
    journal.put(Change::PutRequest(Box::new(request)));
    Ok(journal.finish(outcome))
}

fn record_subtree_requirements<V: StateView>(
    context: &Context<'_, V>,
    request: &mut PublishRequest,
) -> ApplyResult<(), V> {
    request
        .raise_subtree_requirements(context.view)
        .map_err(ApplyError::Storage)?;
    if request.subtree().is_some() && request.requirements.rules.len() > Requirements::MAX_RULES {
        let detail = "its namespaces have too many different approvers for one request; first delete its children";
        Err(invalid_field("recursive", detail))?;
    }
    Ok(())
}

fn accepts_more_deploys(request: &PublishRequest, current: &ConfigNamespace) -> bool {
    let Some(change) = request.settings_change() else {
        return false;
    };
    let before = DeployScopes::from_labels(&current.settings.labels);
    let after = DeployScopes::from_labels(&change.applied_to(&current.settings).labels);
    !before.find_loosenings(&after).is_empty()
}

/// Links the request `id` from its namespace or cluster so that the next change finds it. The revision stays, since the
/// settings in force are unchanged.
fn link_to_request(
    cluster: &ClusterRecord,
    namespace: &ConfigNamespace,
    change: &GovernanceChange,
    id: &RequestId,
) -> Option<Change> {
    match change {
        // The link belongs to the request of the object that may still manage the namespace.
        GovernanceChange::Settings(change) if matches!(change.scope, SettingsScope::RecursiveDeletion(_)) => None,
        GovernanceChange::Settings(_) => Some(Change::PutNamespace(Box::new(ConfigNamespace {
            governance_request: Some(id.clone()),
            ..namespace.clone()
        }))),
        GovernanceChange::Cluster(_) => Some(Change::PutCluster(ClusterRecord {
            governance_request: Some(id.clone()),
            ..cluster.clone()
        })),
        GovernanceChange::Entry { .. }
        | GovernanceChange::Identity(_)
        | GovernanceChange::StampKey(_)
        | GovernanceChange::Erasure(_) => None,
    }
}

pub(crate) fn pending_outcome_of(request: &PublishRequest) -> Outcome {
    Outcome::GovernancePending {
        path: request.namespace.clone(),
        request_id: request.id.clone(),
    }
}

/// Returns whether the open `request` would still reveal or hide the inherited values that it did at submission.
pub(crate) fn has_same_effect<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
    lineage: &Lineage,
) -> ApplyResult<bool, V> {
    let effect = effect_of_request(context, request, lineage, None)?;
    Ok(effect.is_none_or(|effect| !request.reveals_other_values(&effect)))
}

/// The open requests for the settings of the namespace at `path`.
pub(crate) fn open_settings_requests<V: StateView>(
    context: &Context<'_, V>,
    path: &NamespacePath,
) -> ApplyResult<Vec<PublishRequest>, V> {
    let mut requests = Vec::new();
    for id in context.view.open_requests_in(path).map_err(ApplyError::Storage)? {
        let request = context.load_request(&id)?;
        if request.settings_change().is_some() {
            requests.push(request);
        }
    }
    Ok(requests)
}

/// The loosenings of the `last` governance request unless it was published. They keep their authors if they are
/// requested again.
pub(crate) fn ungranted_loosenings<V: StateView>(
    context: &Context<'_, V>,
    last: Option<&RequestId>,
) -> ApplyResult<Vec<Loosening>, V> {
    let change = load_unpublished_change(context, last)?;
    Ok(change.map_or_else(Vec::new, |change| change.loosenings().to_vec()))
}

/// Withdraws the request `id` if it is still open, because newer settings replace it.
pub(crate) fn withdraw_replaced_request<V: StateView>(
    context: &Context<'_, V>,
    journal: &mut Journal,
    id: Option<&RequestId>,
    caller: &Caller,
) -> ApplyResult<(), V> {
    if let Some(mut request) = load_last_request(context, id)?.filter(|it| !it.state.is_final()) {
        let comment = Some(stored_text::newer_settings_requested());
        withdraw_open_request(context, journal, Some(caller), comment, &mut request);
    }
    Ok(())
}

fn load_last_request<V: StateView>(
    context: &Context<'_, V>,
    last: Option<&RequestId>,
) -> ApplyResult<Option<PublishRequest>, V> {
    last.map(|id| context.load_request(id)).transpose()
}

fn load_unpublished_change<V: StateView>(
    context: &Context<'_, V>,
    last: Option<&RequestId>,
) -> ApplyResult<Option<GovernanceChange>, V> {
    let request = load_last_request(context, last)?.filter(|it| it.state != RequestState::Published);
    Ok(match request.map(|request| request.subject) {
        Some(Subject::Governance(change)) => Some(*change),
        Some(Subject::Key(_)) | None => None,
    })
}

/// Returns whether a stamp names the one that it replaces, if someone else made that and it is not in force. The new spec
/// carries their edit along, which nobody would see while review is off.
pub(crate) fn stamps_name_carried_edits(cluster: &ClusterRecord) -> bool {
    cluster.has(Feature::UnreviewedAuthors) && cluster.identity.owner.is_some()
}

/// Returns whether `statement` builds on the edit that opened the unpublished `last` request. The nodes then know who
/// wrote each loosening that it carries along.
pub(crate) fn builds_on_request<V: StateView>(
    context: &Context<'_, V>,
    last: Option<&RequestId>,
    statement: &GovernanceStatement,
) -> ApplyResult<bool, V> {
    let last = last.filter(|_| statement.previous.is_some());
    let change = load_unpublished_change(context, last)?;
    Ok(change.is_some_and(|change| change.governance_stamp() == statement.previous))
}

/// Returns `GovernancePending` if `stamp` opened the `last` governance request and that request is still open.
///
/// Fails if that request was rejected or withdrawn, so that it is not opened again, or if `stamp` is older than it.
pub(crate) fn pending_outcome<V: StateView>(
    context: &Context<'_, V>,
    last: Option<&RequestId>,
    stamp: &Signed<GovernanceStatement>,
) -> ApplyResult<Option<Outcome>, V> {
    let Some(request) = load_last_request(context, last)? else {
        return Ok(None);
    };
    let Subject::Governance(change) = &request.subject else {
        return Ok(None);
    };
    if change.governance_stamp() != Some(stamp_digest(stamp)) {
        // Another stamp opened the last request. Compare their times, allowing for a reset of the log's time since.
        let resets = &context.cluster()?.time_resets;
        let submission = request.steps.first();
        let asked_at =
            submission.map(|step| resets.corrected(step.position.index, change.stamped_at().unwrap_or(step.at)));
        if asked_at > Some(stamp.statement.time) {
            Err(Rejection::StaleGovernanceStamp)?;
        }
        return Ok(None);
    }
    match request.state {
        RequestState::PendingReview | RequestState::Approved => Ok(Some(pending_outcome_of(&request))),
        RequestState::Rejected | RequestState::Withdrawn => Err(loosening_needs_approval(format!(
            "publish request {} for it is {}",
            request.id, request.state
        )))?,
        RequestState::Published | RequestState::Superseded | RequestState::Unknown => Ok(None),
    }
}
