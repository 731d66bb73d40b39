//! Deletes a finished `PublishRequest` once the nodes have erased a part of it. Its spec and reviews are stamped, so they
//! cannot be rewritten like the rest of its status.
//!
//! An *erasure* removes a value, a reason or a comment from the nodes' history, such as a password that was published
//! by mistake. The Kubernetes object would still hold that text, so the whole object has to go. The same holds for a
//! value that retention has removed.

use confman_api::internal::{PublishRequestView, RequestState};
use confman_crds::{ConfigSet, PublishRequest, PublishRequestStatus};
use confman_translate::config_set::build_request;
use confman_translate::tracking::outlasts_erasure;
use kube::ResourceExt as _;

use crate::error::Error;
use crate::runtime::caches::request_summary::RequestSummary;
use crate::runtime::context::Context;
use crate::runtime::deletion;

/// Whether an erasure, rather than retention, has removed a value of the request.
pub(super) fn has_erased_value(view: &PublishRequestView) -> bool {
    view.erasure
        .as_ref()
        .is_some_and(|erasure| !erasure.expired && !erasure.erased_keys.is_empty())
}

/// Whether an erasure or retention has removed something that the request's object still holds.
pub(super) fn has_removed_part(view: &PublishRequestView) -> bool {
    has_erased_part(view) || view.erasure.as_ref().is_some_and(|erasure| erasure.expired)
}

fn has_erased_part(view: &PublishRequestView) -> bool {
    has_erased_value(view) || has_erased_reason(view) || has_erased_review(view)
}

/// Whether the conditions in `status` may still quote the comment with which the request was closed, before its erasure.
/// A stored condition has the comment only within its message.
pub(super) fn has_outdated_comment(status: &PublishRequestStatus, view: &PublishRequestView) -> bool {
    let closing = view.steps.last().and_then(|step| step.comment.as_ref());
    let is_quoted = |comment: &String| status.conditions.iter().any(|found| found.message.contains(comment));
    view.state != RequestState::Published && has_erased_review(view) && !closing.is_none_or(is_quoted)
}

fn has_erased_reason(view: &PublishRequestView) -> bool {
    view.review.iter().any(|review| review.reason_erased == Some(true))
}

fn has_erased_review(view: &PublishRequestView) -> bool {
    view.review.iter().any(|review| review.comment_erased == Some(true))
}

/// Deletes `object` if it holds something removed, unless its manifest must go first. Returns true if an erasure has to
/// wait for that. Retention is in no hurry, and is left to the daily check of finished requests.
pub(super) async fn delete_or_postpone(
    summary: &RequestSummary,
    object: &PublishRequest,
    view: &PublishRequestView,
    context: &Context,
) -> Result<bool, Error> {
    if !view.state.is_final() || !has_removed_part(view) {
        return Ok(false);
    }
    let is_erased = has_erased_part(view);
    // The rules below read the outcome from the stored status.
    if !summary.is_final() {
        return Ok(is_erased);
    }
    if outlasts_erasure(object) {
        return Ok(false);
    }
    // An undo is written to the object, and a rollout reports to it.
    let is_active = summary.status.is_delivering || summary.is_undoable(jiff::Timestamp::now());
    if is_active && !has_erased_value(view) {
        return Ok(is_erased);
    }

    let namespace = summary.namespace().unwrap_or_default();
    if let Some(set_ref) = &summary.spec.config_set_ref {
        let sets = context.namespaced_api::<ConfigSet>(&namespace);
        let set = sets.get_opt(&set_ref.name).await;
        let set = set.map_err(Error::kubernetes("read the ConfigSet"))?;
        // Of all that can be removed, only a review's comment is not in the spec.
        let is_in_spec = !is_erased || has_erased_value(view) || has_erased_reason(view);
        if set.is_some_and(|set| is_needed_by(&set, summary, is_in_spec)) {
            return Ok(is_erased);
        }
    }

    let params = deletion::with_uid(summary.uid());
    let api = context.namespaced_api::<PublishRequest>(&namespace);
    deletion::delete(&api, &summary.name_any(), params, "delete an erased PublishRequest").await?;
    Ok(false)
}

/// Whether `set` still needs the object of `request`. The set would create the request again until its own status has
/// the outcome. While its spec still holds what was erased, `resubmit` also needs the request in order to refuse.
fn is_needed_by(set: &ConfigSet, request: &RequestSummary, is_in_spec: bool) -> bool {
    match set
        .status
        .as_ref()
        .filter(|status| status.request == request.metadata.name)
    {
        Some(status) => is_in_spec || status.request_state != request.status.state,
        None => build_request(set).is_some_and(|desired| desired.metadata.name == request.metadata.name),
    }
}
