//! Decides how a request composes with temporary and scheduled changes of the same keys.

use std::collections::BTreeSet;

use crate::apply::context::{ApplyError, ApplyResult, Context, check_key_is_not_namespace};
use crate::cluster_version::Feature;
use crate::digest::Digest;
use crate::ids::{ConfigKey, NamespacePath};
use crate::publish_request::{Operation, PublishRequest, RequestedChange};
use crate::state::StateView;

/// A request whose key has had more versions than this since its submission is outdated.
const MAX_LATER_VERSIONS: u64 = 32;

/// Returns whether `request` may still be published although the key of `change` is now at version `last`.
///
/// A temporary change that has ended leaves nothing to overwrite. A scheduled request also follows those that are
/// scheduled before it, or that its reviewers could see waiting.
pub(super) fn composes_with_later_versions<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
    change: &RequestedChange<'_>,
    last: u64,
) -> ApplyResult<bool, V> {
    let count = last.checked_sub(change.base_version);
    if !context.has(Feature::TemporaryChanges) || count.is_none_or(|it| it > MAX_LATER_VERSIONS) {
        return Ok(false);
    }
    let submitted = |it: &PublishRequest| it.steps.first().map(|step| step.position.index);
    // A revert takes back one version, and no later one.
    let is_revert = (change.operation == Operation::Delete && change.expected_version.is_some_and(|it| it > 0))
        || change.operation == Operation::Rollback;
    for number in change.base_version + 1..=last {
        let version = context.view.version(&request.namespace, change.key, number);
        let version = version.map_err(ApplyError::Storage)?;
        let Some((id, expiry)) = version.and_then(|it| Some((it.request_id?, it.expiry))) else {
            return Ok(false);
        };
        let other = context.load_request(&id)?;
        let would_end_it = number == last && expiry.is_some() && !change.is_unchanged;
        let follows = request.terms.publish_at.is_some_and(|own| {
            let was_waiting = submitted(&other) < submitted(request);
            other.terms.publish_at.map_or(was_waiting, |it| it <= own)
        });
        let composes =
            (other.terms.expires_after.is_some() && !would_end_it) || (follows && !change.is_unchanged && !is_revert);
        if !composes {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Returns the keys that the open requests of `namespace` may yet change for good.
pub(super) fn keys_of_open_requests<V: StateView>(
    context: &Context<'_, V>,
    namespace: &NamespacePath,
) -> ApplyResult<BTreeSet<ConfigKey>, V> {
    let mut keys = BTreeSet::new();
    for id in context.view.open_requests_in(namespace).map_err(ApplyError::Storage)? {
        let request = context.load_request(&id)?;
        let changes = request.effective_changes().filter(|_| !request.is_standby());
        keys.extend(changes.map(|change| change.key.clone()));
    }
    Ok(keys)
}

/// Returns the digest of the value that `key` has when no temporary change is in effect.
pub(super) fn permanent_digest<V: StateView>(
    context: &Context<'_, V>,
    namespace: &NamespacePath,
    key: &ConfigKey,
) -> ApplyResult<Option<Digest>, V> {
    let last = context.last_version(namespace, key)?;
    let version = context.view.permanent_version(namespace, key, last);
    Ok(version.map_err(ApplyError::Storage)?.and_then(|it| it.digest))
}

/// Finds a key of `standby` whose value is no longer the one that its reviewers saw.
pub(super) fn find_changed_base<'r, V: StateView>(
    context: &Context<'_, V>,
    standby: &'r PublishRequest,
) -> ApplyResult<Option<&'r ConfigKey>, V> {
    let bases = standby.temporary.iter().flat_map(|it| &it.bases);
    for (change, base) in standby.changes().zip(bases) {
        check_key_is_not_namespace(context, &standby.namespace, change.key)?;
        if permanent_digest(context, &standby.namespace, change.key)? != *base {
            return Ok(Some(change.key));
        }
    }
    Ok(None)
}
