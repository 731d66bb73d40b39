//! Keeps an open request from repeating, on the strength of Git, a change that has been published or undone meanwhile.
//!
//! A change that has ended normally leaves open requests as they were. But a pull request publishes only once, and an
//! undo overrules what was in Git before it. Verification checks both against the versions that the request was
//! submitted on; this module checks the later ones.

use crate::apply::context::{ApplyError, ApplyResult, Context};
use crate::cluster_version::Feature;
use crate::ids::{ConfigKey, NamespacePath};
use crate::namespace::ConfigNamespace;
use crate::publish_request::PublishRequest;
use crate::reviewers::{has_human_writers, rests_on_pull_requests};
use crate::state::StateView;
use crate::stored_text::{self, StoredText};

/// Returns why `request` may no longer rely on its pull requests, or on the people who wrote it in Git. A standby change
/// is exempt, because it is approved for any number of activations.
pub(crate) fn overtaken_reason<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
) -> ApplyResult<Option<StoredText>, V> {
    if request.pull_request_check.is_none() || request.is_standby() || !context.has(Feature::UnsettledChanges) {
        return Ok(None);
    }
    let lineage = context.lineage(&request.namespace)?;
    let identity = &context.cluster()?.identity;
    if !rests_on_pull_requests(request, &lineage, identity) && !has_human_writers(request, &lineage, identity) {
        return Ok(None);
    }
    let used_up = lineage.first().and_then(|own| find_used_up(request, own));
    for change in request.changes() {
        let key = change.key;
        for later in change.base_version + 1..=context.last_version(&request.namespace, key)? {
            if let Some(number) = used_up {
                return Ok(Some(stored_text::pull_request_used_up(number)));
            }
            if !change.is_unchanged && may_be_undone(context, &request.namespace, key, later)? {
                return Ok(Some(stored_text::undo_overrules_git(key)));
            }
        }
    }
    Ok(None)
}

/// Returns the number of a pull request behind `request` that `namespace` no longer accepts.
fn find_used_up(request: &PublishRequest, namespace: &ConfigNamespace) -> Option<u32> {
    let oldest = &request.evidence()?.pull_requests.first()?.record;
    (oldest.merged_at <= namespace.pull_requests_merged_after?).then_some(oldest.number)
}

/// Whether version `number` may belong to a permanent change that was undone. That holds for one without a request,
/// because a direct write that still stands would have outdated the open request already.
fn may_be_undone<V: StateView>(
    context: &Context<'_, V>,
    namespace: &NamespacePath,
    key: &ConfigKey,
    number: u64,
) -> ApplyResult<bool, V> {
    let version = context.view.version(namespace, key, number);
    let Some(id) = version.map_err(ApplyError::Storage)?.and_then(|found| found.request_id) else {
        return Ok(true);
    };
    let writer = context.view.request(&id).map_err(ApplyError::Storage)?;
    Ok(writer.is_none_or(|writer| writer.undone.is_some() && writer.options.expires_after.is_none()))
}
