//! The status step: copies the cluster's view of a request into its status. It never changes `status.reviews`.
//!
//! `result.request` is the view after this reconcile's commands. It is `None` if the nodes do not have the request, or
//! cannot be asked. `result.rejection` is why they have refused the submission; a reviewer's rejection is a state of
//! the view instead. An *obstacle* is a refusal because another change has not finished its rollout, which the operator
//! keeps retrying.

use confman_api::internal::{Operation, PublishRequestView, RequestState, StepKind};
use confman_api::principal::Principal;
use confman_api::publish_request::StepView;
use confman_api::setting_name::show_keys;
use confman_api::warning::Warning;
use confman_crds::{PublishRequestStatus, RecordedStep, RefusedReview, Undone, Violation};
use confman_translate::tracking::is_tracked;
use confman_translate::{changes, inheritance, publishing};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use kube::{Resource as _, ResourceExt as _};

use super::approvals;
use super::erased::has_erased_value;
use super::model::{Observed, Plan, RelayResult};
use crate::controllers::governance::resubmit_commands;
use crate::error::Error;
use crate::reason::{Cause, Reason};
use crate::request_state;
use crate::rollout_phase::saturating_i64;
use crate::runtime::caches::request_summary::RequestSummary;
use crate::runtime::conditions::{self, ConditionSpec};
use crate::runtime::context::Context;
use crate::runtime::patch;

/// The CRD's limit on `status.recorded`. It is ample: a request has at most 16 approvals and a few other steps.
const MAX_STEPS: usize = 64;
/// The CRD's limit on `status.eligibleApprovers`.
const MAX_APPROVERS: usize = 64;
/// The CRD's limit on `status.violations`.
const MAX_VIOLATIONS: usize = 50;

/// Message for an `AlreadyApplied` request, which by definition has values that are no longer live.
pub(super) const NOT_LIVE_MESSAGE: &str = "its value was changed since and is not live. Reverting a PublishRequest in Git publishes nothing; \
                                   keep the value in a ConfigSet";

/// Computes the new status, or returns `None` if the stored one should be left unchanged.
///
/// With a view, the status is a copy of it. Without one, a request that the nodes had accepted keeps its last known
/// state while it waits. Any other keeps only its reviews, and gets conditions that say why the nodes lack it.
pub(super) fn compute_status(
    observed: &Observed,
    plan: &Plan,
    result: &RelayResult,
    now: &Time,
) -> Option<PublishRequestStatus> {
    let old = observed.object.status.clone().unwrap_or_default();
    let mut next = PublishRequestStatus {
        archived: false,
        ..old.clone()
    };

    let desired = match (plan, &result.request, &result.rejection) {
        // The object is going away, or there is neither a view nor a refusal to report.
        (Plan::Deleting, _, _) | (Plan::Submit(_) | Plan::Close | Plan::Relay(_), None, None) => return None,
        (Plan::Wait(Cause { reason, message }), _, _) if *reason == Reason::NamespaceMissing && is_open(&old) => {
            let message = format!(
                "{message}, so it cannot be reviewed here: delete this request, and submit it again where the key is now"
            );
            return Some(approval_unknown_status(observed, &reason.with(message), now));
        }
        // A temporary outage does not change the request, so keep the last known state.
        (Plan::Wait(cause), _, _) if old.state.is_some() => return Some(status_during_outage(old, cause)),
        (Plan::Wait(cause), _, _) => cause.reconciling(),

        (Plan::Submit(_), None, Some(cause)) if cause.reason == Reason::Forbidden => Reason::Forbidden
            .with(forbidden_message(observed, &cause.message))
            .stalled(),
        (Plan::Submit(_), None, Some(cause)) if cause.reason == Reason::PlainSecretInObject => cause
            .reason
            .with(plain_secret_message(observed, &cause.message))
            .stalled(),
        (Plan::Submit(_), None, Some(_)) if let Some(obstacle) = result.obstacle() => obstacle.stalled(),
        (Plan::Stall(cause), _, _) | (Plan::Submit(_) | Plan::Close | Plan::Relay(_), None, Some(cause)) => {
            cause.stalled()
        }

        (Plan::Submit(_) | Plan::Close | Plan::Relay(_), Some(request), _) => {
            copy_from_view(request, &mut next);
            if matches!(plan, Plan::Submit(_)) && request.state == RequestState::Published {
                next.warnings = to_status_warnings(&result.warnings);
            }
            next.refused_reviews.clone_from(&result.refused_reviews);
            let mut desired = state_conditions(observed, request, result.obstacle());
            desired.extend(approvals::pull_request_condition(request));
            desired
        }
    };

    if result.request.is_none() {
        // The cluster does not know the request, so any existing fields are forged or from another object.
        clear_except_reviews(&mut next);
        next.warnings = to_status_warnings(&result.warnings);
    }

    next.violations = current_violations(&old, result);
    let generation = observed.object.meta().generation;
    next.observed_generation = generation;
    next.conditions = conditions::merge(&old.conditions, &desired, generation, now);
    Some(next)
}

/// Keeps `status`, but tells the reviewers of a request that is still open why nothing happens.
fn status_during_outage(mut status: PublishRequestStatus, cause: &Cause) -> PublishRequestStatus {
    let is_waiting = !status.reviews.is_empty() && !conditions::is_true(&status.conditions, "Ready");
    let approved = status.conditions.iter_mut().find(|found| found.type_ == "Approved");
    // The error's text varies between attempts, and each write would trigger the next attempt at once.
    if let Some(approved) = approved.filter(|approved| is_waiting && approved.reason != cause.reason) {
        approved.reason = cause.reason.to_string();
        approved.message = format!("{}; the reviews are kept, and counted once that is over", cause.message);
    }
    status
}

fn plain_secret_message(observed: &Observed, refusal: &str) -> String {
    let (namespace, name) = (
        observed.object.namespace().unwrap_or_default(),
        observed.object.name_any(),
    );
    let first_step = match &observed.object.spec.config_set_ref {
        Some(set) => format!("remove it from ConfigSet {} and ", set.name),
        None => String::new(),
    };
    format!(
        "{refusal}. It stays readable in Kubernetes until you {first_step}run: \
         kubectl -n {namespace} delete publishrequest {name}"
    )
}

/// Adds advice to the nodes' refusal of a requester who lacks the editor role.
///
/// For a `ConfigSet`, it first suggests that an editor resubmits. Whoever recreates a set becomes its author, so the
/// requester may be a backup tool, which should not be given the role.
fn forbidden_message(observed: &Observed, refusal: &str) -> String {
    let spec = &observed.object.spec;
    let name = &spec.namespace_ref.name;
    let grant = format!("add that subject to spec.roles.editor of ConfigNamespace {name}; the request is then retried");
    let Some(set) = &spec.config_set_ref else {
        return format!("{refusal}. An admin must {grant}");
    };
    let namespace = observed.object.metadata.namespace.as_deref().unwrap_or_default();
    format!(
        "{refusal}. An editor can submit it instead, as after a restore by a backup tool: {}. \
         Only if that subject is meant to edit values, as a GitOps account is, should an admin {grant}",
        resubmit_commands(namespace, &set.name)
    )
}

/// Returns the status to write while admission cannot sign one of the request's stamps.
pub(super) fn awaiting_signature_status(observed: &Observed, cause: Cause, now: &Time) -> Option<PublishRequestStatus> {
    if observed.object.status.as_ref().is_some_and(is_open) {
        return Some(approval_unknown_status(observed, &cause, now));
    }
    compute_status(observed, &Plan::Wait(cause), &RelayResult::default(), now)
}

/// Returns the status of an open request whose reviews cannot be relayed, with `Approved=Unknown`.
fn approval_unknown_status(observed: &Observed, cause: &Cause, now: &Time) -> PublishRequestStatus {
    let mut status = observed.object.status.clone().unwrap_or_default();
    let desired = [cause.condition("Approved", "Unknown")];
    status.conditions = conditions::merge(&status.conditions, &desired, observed.object.meta().generation, now);
    status
}

/// Whether the request can still be reviewed or published.
fn is_open(status: &PublishRequestStatus) -> bool {
    request_state::parse(status.state.as_deref()).is_some_and(|state| !state.is_final())
}

fn clear_except_reviews(status: &mut PublishRequestStatus) {
    *status = PublishRequestStatus {
        reviews: std::mem::take(&mut status.reviews),
        ..PublishRequestStatus::default()
    };
}

/// Returns the schema violations for the status. Keeps the old ones if a review's `ValidationFailed` rejection came
/// from the cache, which does not store violations.
fn current_violations(old: &PublishRequestStatus, result: &RelayResult) -> Vec<Violation> {
    let is_validation_failure = |refused: &RefusedReview| refused.reason == Reason::ValidationFailed;
    let violations = if result.violations.is_empty() && result.refused_reviews.iter().any(is_validation_failure) {
        &old.violations
    } else {
        &result.violations
    };
    violations.iter().take(MAX_VIOLATIONS).cloned().collect()
}

fn to_status_warnings(warnings: &[Warning]) -> Vec<confman_crds::Warning> {
    let listed = warnings
        .iter()
        .take(Warning::MAX_LISTED)
        .map(|warning| confman_crds::Warning {
            code: warning.code.clone(),
            key: warning.key.shown().into_owned(),
            message: warning.message.clone(),
        });
    listed.collect()
}

/// Overwrites the fields of `status` that mirror the view, which excludes its conditions and reviews.
///
/// `status` must start as the stored status, because the diff and the warnings can outlast those of the view. The check
/// of archived requests also calls this, and reopens a request if anything changes.
pub(super) fn copy_from_view(request: &PublishRequestView, status: &mut PublishRequestStatus) {
    let (counted, required) = approvals::counts(request);
    // The stored diff of a request that was already closed, to find out below whether the new diff hides more. Earlier
    // releases wrote nested keys without slashes. Convert them, so that the spelling alone does not count as a change
    // of the diff.
    let decided_diff = status.diff.clone().filter(|_| !is_open(status)).map(show_keys);

    status.state = Some(request.state.to_string());
    status.digest = Some(request.digest.to_string());
    status.required_approvals = Some(i32::from(required));
    status.counted_approvals = i32::try_from(counted).ok();
    status.unmet_rules = approvals::unmet_rules(request);
    status.unmet_machine_rules = approvals::unmet_machine_rules(request);
    status.native_approvals_missing = approvals::native_missing(request);
    status.pull_requests = approvals::pull_requests(request);

    status.published_version = request.published_version.map(saturating_i64);
    status.undo_window = request.undo_window.map(|window| window.to_string());
    status.auto_undo = request.auto_undo.then_some(true);
    status.undo_until = request.undo_until.map(|until| until.to_string());
    let temporary = request.temporary.as_ref();
    status.expires_at = temporary.and_then(|it| it.expires_at).map(|end| end.to_string());
    status.available_until = temporary.and_then(|it| it.available_until).map(|end| end.to_string());
    status.undone = request.undone.as_ref().map(|undone| Undone {
        by: undone.by.to_string(),
        time: undone.at.to_string(),
        comment: undone.comment.clone(),
    });

    let changed = request.changes.iter().filter(|change| !change.unchanged);
    let base_versions = changed.map(|change| (change.key.to_string(), saturating_i64(change.base_version)));
    status.base_versions = (!request.changes.is_empty()).then(|| base_versions.collect());

    let review = request.review.as_ref();
    // The cluster omits the diff once its base version is no longer retained. An open request then keeps the last one.
    if let Some(diff) = review.and_then(|review| review.diff.as_ref()) {
        status.diff = Some(changes::render_for_status(diff, &request.id));
        status.effective = inheritance::truncate_for_status(&inheritance::effective_lines(request));
    } else if request.sensitive || request.state.is_final() {
        // The stored diff may date from before a key became a secret, or before one of its values was erased.
        (status.diff, status.effective) = Default::default();
    }
    status.needs_admin = needs_admin(request);

    // The cluster reports no warnings for a decided request, so keep those that the reviewers saw.
    if !request.state.is_final() {
        status.warnings = to_status_warnings(&request.warnings);
    } else if has_erased_value(request)
        || status.diff.is_none()
        || decided_diff
            .is_some_and(|old| changes::may_hide_more(&old, &show_keys(status.diff.clone().unwrap_or_default())))
    {
        // The stored warnings may quote a value that the diff now hides.
        status.warnings.clear();
    }

    let eligible = review.into_iter().flat_map(|review| &review.eligible_approvers);
    status.eligible_approvers = eligible.take(MAX_APPROVERS).map(ToString::to_string).collect();

    let step = |step: &StepView| RecordedStep {
        step: format!("{:?}", step.kind),
        actor: step.actor.to_string(),
        time: step.at.to_string(),
        term: saturating_i64(step.position.term),
        index: saturating_i64(step.position.index),
    };
    status.recorded = request.steps.iter().take(MAX_STEPS).map(step).collect();
}

/// Maps the request's state to conditions. Waiting for approval is not `Reconciling`, because tools that wait on that
/// condition would time out.
fn state_conditions(observed: &Observed, request: &PublishRequestView, obstacle: Option<Cause>) -> Vec<ConditionSpec> {
    let submitted = Reason::Submitted.with("the cluster has it");
    let accepted = submitted.condition("Accepted", "True");
    let last_step = request.steps.last();
    let comment = last_step
        .and_then(|step| step.comment.clone())
        .map(|comment| format!(": {comment}"));
    let closed_by = |prefix: &str| {
        let actor = last_step.map_or_default(|step| step.actor.to_string());
        format!("{prefix} {actor}{}", comment.unwrap_or_default())
    };

    if let Some(mut desired) = temporary_conditions(request) {
        desired.push(accepted);
        return desired;
    }

    let mut desired = match request.state {
        RequestState::PendingReview | RequestState::Approved => {
            return vec![accepted, approved_condition(request, obstacle)];
        }

        RequestState::Published if let Some(undone) = &request.undone => {
            let message = publishing::describe_undo(&undone.by, &undone.at, undone.comment.as_deref());
            Reason::Undone.with(message).stalled()
        }
        RequestState::Published => {
            let window = request.undo_until.map(|until| format!("; undo window until {until}"));
            let review = if was_published_unreviewed(request) {
                ", unreviewed"
            } else {
                ""
            };
            let message = published_message(request) + review + &window.unwrap_or_default();
            published_reason(request).with(message).ready()
        }

        RequestState::Unknown => {
            let message = "the nodes report a state that this operator does not know; upgrade the operator";
            vec![Reason::UnknownState.with(message).condition("Ready", "Unknown")]
        }

        RequestState::Rejected => Reason::Rejected.with(closed_by("rejected by")).stalled(),
        RequestState::Withdrawn if let Some(path) = observed.changed_path(request) => {
            let (name, earlier) = (&observed.object.spec.namespace_ref.name, &request.namespace);
            let message =
                format!("withdrawn: it was for {earlier}, and ConfigNamespace {name} now has the path {path}");
            Reason::PathChanged.with(message).stalled()
        }
        RequestState::Withdrawn => Reason::Withdrawn.with(closed_by("withdrawn by")).stalled(),

        RequestState::Superseded if request.is_already_applied() => already_applied_conditions(observed, request),
        // A step by the operator principal means that the Raft leader superseded the request when it was due to be
        // published.
        RequestState::Superseded
            if let Some(last_step) = last_step.filter(|last_step| last_step.actor == Principal::operator()) =>
        {
            let message = last_step.comment.clone().unwrap_or_default();
            Reason::Superseded.with(message).stalled()
        }
        RequestState::Superseded if request.required_approvals == 0 => Reason::Superseded
            .with(closed_by("could not be published by"))
            .stalled(),
        RequestState::Superseded => Reason::Superseded.with(closed_by("approved too late by")).stalled(),
    };

    desired.push(accepted);
    desired
}

/// Returns the conditions of an approved standby change or a published expiring request. `None` for any other request,
/// and for one that was undone before its time.
fn temporary_conditions(request: &PublishRequestView) -> Option<Vec<ConditionSpec>> {
    let temporary = request.temporary.as_ref()?;
    if let Some(name) = temporary.standby.filter(|_| request.state == RequestState::Approved) {
        if let Some(failure) = &temporary.failure {
            return Some(Reason::StandbyInvalid.with(failure).stalled());
        }
        let (until, longest) = (temporary.available_until?, temporary.duration);
        let freeze = request.review.as_ref().and_then(|review| review.waiting.as_ref());
        let freeze = freeze.map_or_default(|it| format!("; {}", it.message));
        let cause = Reason::Standby.with(format!(
            "until {until}, a reviewer can activate it for up to {longest} with `kubectl confman activate \
             {name}`{freeze}"
        ));
        return Some(vec![
            cause.condition("Ready", "True"),
            cause.condition("Approved", "True"),
        ]);
    }
    let end = temporary.expires_at?;
    Some(match (&request.undone, &temporary.failure) {
        (Some(undone), _) if undone.by == Principal::nodes() => {
            let message = format!("Expired at {end}; its values are no longer live");
            Reason::Expired.with(message).ready()
        }
        (Some(_), _) => return None,
        (None, Some(failure)) => Reason::ExpiryFailed.with(failure).stalled(),
        (None, None) => {
            let message = format!("{}; expires at {end}", published_message(request));
            published_reason(request).with(message).ready()
        }
    })
}

fn needs_admin(request: &PublishRequestView) -> bool {
    !request.state.is_final() && request.review.as_ref().is_some_and(|review| review.needs_admin)
}

/// Returns why approving this open request would publish nothing, if it is outdated.
fn outdated_message(request: &PublishRequestView) -> Option<String> {
    let review = request.review.as_ref()?;
    if request.standby.is_some() {
        // Each activation creates versions, so only a different value makes a standby change outdated.
        return review.outdated.clone();
    }
    if let Some(last) = review.last_version.filter(|last| *last != request.base_version) {
        return Some(format!(
            "version {last} was published since, and this request is based on version {}: approving it publishes nothing",
            request.base_version
        ));
    }
    let Some(key) = review.outdated_keys.first() else {
        return review.outdated.clone();
    };
    let change = request.changes.iter().find(|change| change.key == *key);
    Some(match change.map(|change| change.operation) {
        None if request.key.as_ref() != Some(key) => {
            format!("{key} has changed since spec.expectedRevision, so approving this request publishes nothing")
        }
        None => format!("deleting {key} would now reveal another value, so approving it publishes nothing"),
        Some(Operation::Delete) => format!(
            "{key} has a newer version or would now inherit another value, so approving this change set publishes nothing"
        ),
        Some(Operation::Put | Operation::Rollback | Operation::Govern | Operation::Unknown) => {
            format!("{key} has a newer version, so approving this change set publishes nothing")
        }
    })
}

/// Returns the `Approved` condition of an open request, whose reason says what it waits for. An obstacle comes first,
/// then an outdated request, and then the remaining causes.
fn approved_condition(request: &PublishRequestView, obstacle: Option<Cause>) -> ConditionSpec {
    let is_approved = request.state == RequestState::Approved;
    // A schedule or a freeze that delays publishing.
    let publish_hold = request.review.as_ref().and_then(|review| review.waiting.as_ref());
    let unmet = approvals::describe_unmet(request);
    let status = if is_approved { "True" } else { "Unknown" };
    if let Some(obstacle) = obstacle {
        return obstacle.condition("Approved", status);
    }
    let is_unreviewed = request.required_approvals == 0;
    let cause = match outdated_message(request) {
        Some(why) => Reason::Outdated.with(format!("{why}. Withdraw it and submit it again")),
        None if is_approved && !unmet.is_empty() => {
            let message = format!("the rules have changed since the approval; {}", unmet.join("; "));
            return Reason::WaitingForReviews.with(message).condition("Approved", "Unknown");
        }
        None if is_approved && let Some(publish_hold) = publish_hold => {
            let approval = if is_unreviewed { "needs no approval" } else { "approved" };
            Cause::from_code(&publish_hold.reason, format!("{approval}; {}", publish_hold.message))
        }
        None if is_approved && is_unreviewed => Reason::WaitingForPublisher
            .with("needs no approval; with workflow.publish: manual, it waits for a review whose decision is Publish"),
        None if is_approved => {
            let message = "approved; a reviewer or admin publishes it, with a review whose decision is Publish";
            Reason::WaitingForPublisher.with(message)
        }
        None => {
            let mut parts = approvals::describe_missing(request);
            parts.extend(needs_admin(request).then(|| inheritance::NEEDS_ADMIN.to_owned()));
            parts.extend(publishing::describe(request.options()));
            let freeze = publish_hold.filter(|publish_hold| publish_hold.reason == publishing::FROZEN);
            parts.extend(freeze.map(|freeze| freeze.message.clone()));
            Reason::WaitingForReviews.with(parts.join("; "))
        }
    };
    cause.condition("Approved", status)
}

/// Whether the request has published a change without needing any approval.
///
/// A request for values that are already live has no approvers either. It is told apart by being opened and closed in
/// the same log entry.
fn was_published_unreviewed(request: &PublishRequestView) -> bool {
    let opened_at = request.steps.first().map(|step| step.position.index);
    let is_later_publish = |step: &StepView| step.kind == StepKind::Published && Some(step.position.index) != opened_at;
    request.required_approvals == 0 && request.steps.iter().any(is_later_publish)
}

fn published_reason(request: &PublishRequestView) -> Reason {
    // An approval of a pull request leaves no step, but its approver is listed.
    if request.approvers.is_empty() && !was_published_unreviewed(request) {
        Reason::AlreadyPublished
    } else {
        Reason::Published
    }
}

fn published_message(request: &PublishRequestView) -> String {
    if !request.changes.is_empty() {
        let (count, namespace) = (request.changes.len(), &request.namespace);
        return format!("all {count} keys of {namespace} are as requested");
    }
    let version = request.published_version.map(|version| version.to_string());
    let version = version.unwrap_or_default();
    let changed = match &request.key {
        Some(key) => request.namespace.join(key),
        None => request.namespace.to_string(),
    };
    match request.operation {
        Operation::Delete => format!("{changed} is deleted, by version {version}"),
        Operation::Put | Operation::Rollback | Operation::Govern | Operation::Unknown => {
            format!("{changed} is at version {version}")
        }
    }
}

/// Returns the conditions of a request that repeats one which was published before, and so has published nothing.
///
/// It is `Ready` if Argo CD, Flux or Helm manages it, since they recreate the objects of old manifests, which is no
/// error. A person or script expects an effect, and gets `Ready=False`.
fn already_applied_conditions(observed: &Observed, request: &PublishRequestView) -> Vec<ConditionSpec> {
    let version = request
        .published_version
        .map(|version| format!(", as version {version}"));
    let cause = Reason::AlreadyApplied.with(format!(
        "this spec was published before{}; to submit it again, create a request with a different name",
        version.unwrap_or_default()
    ));

    // An object that an earlier release has reported as `Ready` stays so.
    let status = observed.object.status.as_ref();
    let was_ready = status.is_some_and(|status| conditions::is_true(&status.conditions, "Ready"));
    let mut desired = if was_ready || is_tracked(&observed.object.metadata) {
        cause.ready()
    } else {
        // The plugin recognises a repetition by the absence of `Stalled`, and then submits it under a new name.
        vec![cause.condition("Ready", "False")]
    };
    let not_live = Reason::ValueChangedSince.with(NOT_LIVE_MESSAGE);
    desired.push(not_live.condition("Live", "False"));
    desired
}

/// Writes `status` if it changed. Returns the resource version at which the object has that status, or `None` if the
/// object was deleted or another writer modified it after `read_version`.
pub(super) async fn write(
    summary: &RequestSummary,
    read_version: Option<String>,
    old: Option<&PublishRequestStatus>,
    status: &PublishRequestStatus,
    context: &Context,
) -> Result<Option<String>, Error> {
    let namespace = summary.namespace().unwrap_or_default();
    // Parse the response only as a summary, since the full object may be nested too deeply.
    let api = context.namespaced_api::<RequestSummary>(&namespace);
    patch::patch_status_with_version(&api, summary, read_version, old, &with_summary(status)).await
}

/// Adds `status.summary`, which `kubectl get` shows. It has a state of its own, because programs take an unset
/// `status.state` to mean "not accepted".
fn with_summary(status: &PublishRequestStatus) -> PublishRequestStatus {
    let state = match status.state.as_deref() {
        Some(state) => state,
        None if conditions::is_true(&status.conditions, "Stalled") => "Refused",
        None => "Waiting",
    };
    let mut summary = conditions::summarise(&status.conditions).unwrap_or_default();
    summary.state = Some(state.to_owned());
    PublishRequestStatus {
        summary: Some(summary),
        ..status.clone()
    }
}

/// Returns the status for an object that cannot be deserialized. It must be deterministic: the stored status cannot be
/// read for comparison, and a differing write would trigger the controller forever.
pub(super) fn unreadable_status(summary: &RequestSummary, why: &str) -> PublishRequestStatus {
    let message = format!("the object cannot be read: {why}. Delete it; admission refuses such objects where it runs");
    let generation = summary.meta().generation;
    let since = summary.creation_timestamp().unwrap_or_else(conditions::now);
    PublishRequestStatus {
        observed_generation: generation,
        conditions: conditions::merge(&[], &Reason::Unreadable.with(message).stalled(), generation, &since),
        ..PublishRequestStatus::default()
    }
}
