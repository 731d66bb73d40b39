//! Decides how a request composes with temporary and scheduled changes of the same keys.
//!
//! A request is normally outdated once its key has a newer version than its *base*, the version at submission. It
//! *composes* with a newer version if it can still be published without overwriting anything that its reviewers missed.
//! For example, a request based on version 3 survives a temporary version 4 and the expiry that wrote version 5.

use std::collections::{BTreeMap, BTreeSet};

use crate::apply::context::{ApplyError, ApplyResult, Context, Lineage, check_key_is_not_namespace};
use crate::apply::refusal::Refusal;
use crate::cluster_version::Feature;
use crate::digest::Digest;
use crate::effect::spring_may_merge;
use crate::ids::{ConfigKey, NamespacePath};
use crate::outcome::Rejection;
use crate::publish_request::{Operation, PublishRequest, RequestedChange};
use crate::state::StateView;
use crate::stored_text;
use crate::unsettled::{Changed, History, Layer, Withheld};

/// A request whose key has had more versions than this since its submission is outdated.
const MAX_LATER_VERSIONS: u64 = 32;

/// Returns whether a permanent change that the reviewers of `request` have not seen stands on the key of `change`, which
/// is now at version `last`.
pub(super) fn is_outdated<V: StateView>(
    context: &Context<'_, V>,
    history: &mut History<'_, V>,
    request: &PublishRequest,
    change: &RequestedChange<'_>,
    last: u64,
) -> ApplyResult<bool, V> {
    // From cluster version 5 on, temporary and undone changes never outdate a request. Otherwise each later version is
    // checked, since a scheduled request may follow even a permanent one.
    if context.has(Feature::UnsettledChanges) {
        let changed = history.changed_since(&request.namespace, change.key, change.base_version);
        if !matches!(changed.map_err(ApplyError::Storage)?, Changed::Permanently(_)) {
            return Ok(false);
        }
    }
    Ok(!composes_with_later_versions(context, request, change, last)?)
}

/// Rejects publishing `request` over a temporary change that came after its submission, until that change has ended.
/// The activation of a standby change is exempt.
pub(super) fn check_replaces_nothing_unseen<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
) -> ApplyResult<(), V> {
    if !context.has(Feature::UnsettledChanges) || request.activates().is_some() {
        return Ok(());
    }
    for change in request.effective_changes() {
        let (namespace, key) = (&request.namespace, change.key);
        let changed = context.with_history(|history| history.changed_since(namespace, key, change.base_version))?;
        if let Changed::Temporarily(later) = changed
            && !composes_with_later_versions(context, request, &change, context.last_version(namespace, key)?)?
        {
            Err(Refusal::unsettled(&later, stored_text::newer_temporary_value(key)))?;
        }
    }
    Ok(())
}

/// Returns the reviewed version of each key, for `change.restsOn` in the audit events.
///
/// It is empty if cluster version 4 would have published `request` too, as in the stored audit chains that replay
/// must reproduce.
pub(super) fn bases_for_audit<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
) -> ApplyResult<BTreeMap<ConfigKey, u64>, V> {
    let mut is_new_rule = false;
    if !context.has(Feature::UnsettledChanges) {
        return Ok(BTreeMap::new());
    }
    if let Some(standby) = request.activates() {
        is_new_rule = find_changed_live_base(context, &context.load_request(standby)?)?.is_some();
    } else {
        for change in request.effective_changes() {
            let last = context.last_version(&request.namespace, change.key)?;
            is_new_rule |= !composes_with_later_versions(context, request, &change, last)?;
        }
    }
    let changes = request.effective_changes().filter(|_| is_new_rule);
    Ok(changes
        .map(|change| (change.key.clone(), change.base_version))
        .collect())
}

/// Returns whether `request` may follow each single version of the key of `change`, up to `last`.
///
/// A temporary change that has ended leaves nothing to overwrite. A scheduled request also follows those that are
/// scheduled before it, or that its reviewers could see waiting.
fn composes_with_later_versions<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
    change: &RequestedChange<'_>,
    last: u64,
) -> ApplyResult<bool, V> {
    let count = last.checked_sub(change.base_version);
    if !context.has(Feature::TemporaryChanges) || count.is_none_or(|it| it > MAX_LATER_VERSIONS) {
        return Ok(false);
    }
    let submitted = request.steps.first().map(|step| step.position.index);
    // A revert takes back one version, and no later one.
    let is_revert = (change.operation == Operation::Delete && change.expected_version.is_some_and(|it| it > 0))
        || change.operation == Operation::Rollback;
    for number in change.base_version + 1..=last {
        let version = context.view.version(&request.namespace, change.key, number);
        let version = version.map_err(ApplyError::Storage)?;
        // A direct write never composes, nor does a version that retention has dropped.
        let Some((id, expiry)) = version.and_then(|it| Some((it.request_id?, it.expiry))) else {
            return Ok(false);
        };
        let other = context.with_history(|history| history.request_summary(&id))?;
        let other = other.ok_or(Rejection::RequestNotFound { request_id: id })?;
        // `other` wrote this version. If it is temporary, the request may follow it, unless it is still on top and
        // would be overwritten. A scheduled request may also follow an earlier one, but only for a key that it writes,
        // and not as a revert.
        let would_end_it = number == last && expiry.is_some() && !change.is_unchanged;
        let follows = request.options.publish_at.is_some_and(|own| {
            let was_waiting = other.submitted < submitted;
            other.options.publish_at.map_or(was_waiting, |it| it <= own)
        });
        let composes =
            (other.options.expires_after.is_some() && !would_end_it) || (follows && !change.is_unchanged && !is_revert);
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

/// Finds a key of `standby` whose value is no longer the one that its reviewers saw. A later change counts only once it
/// has settled, since until then someone may need to activate `standby` to counter it.
pub(super) fn find_changed_base<'r, V: StateView>(
    context: &Context<'_, V>,
    standby: &'r PublishRequest,
) -> ApplyResult<Option<&'r ConfigKey>, V> {
    if !context.has(Feature::UnsettledChanges) {
        return find_changed_live_base(context, standby);
    }
    let (namespace, lineage) = (&standby.namespace, context.lineage(&standby.namespace)?);
    let mut history = History::new(context.view);
    let withheld = Withheld::by(lineage.iter().rev());
    // For each key, this has the digest of the permanent value that the reviewers saw, or `None` if there was none.
    let bases = standby.temporary.iter().flat_map(|state| &state.bases);
    for (change, base) in standby.changes().zip(bases) {
        check_key_is_not_namespace(context, namespace, change.key)?;
        // These are all the values that readers can have for the key, now or once an unsettled change has ended.
        let layers = history
            .layers(namespace, change.key, &withheld)
            .map_err(ApplyError::Storage)?;
        let is_reviewed = |layer: &Layer| layer.temporary.is_none() && layer.digest == *base;
        // A standby change that overrides an inherited object or file usually copies the rest of its content. If the
        // inherited one has changed since, activating it would bring the old content back.
        let repeats_inherited = base.is_none() && change.value.is_some_and(|value| spring_may_merge(change.key, value));
        if !layers.iter().any(is_reviewed)
            || (repeats_inherited
                && has_other_inherited_value(&mut history, &withheld, &lineage, standby, change.key)
                    .map_err(ApplyError::Storage)?)
        {
            return Ok(Some(change.key));
        }
    }
    Ok(None)
}

/// Returns whether the namespace can no longer inherit the permanent value of `key` that the reviewers of `standby`
/// saw.
///
/// If that value is not known, returns whether all that it can inherit was published after the submission.
fn has_other_inherited_value<V: StateView>(
    history: &mut History<'_, V>,
    withheld: &Withheld,
    lineage: &Lineage,
    standby: &PublishRequest,
    key: &ConfigKey,
) -> Result<bool, V::Error> {
    let Some((_, ancestors)) = lineage.split_first().filter(|(own, _)| own.settings.governance.inherit) else {
        return Ok(false);
    };
    let mut possible = history.inheritable(ancestors, key, withheld)?.layers;
    possible.retain(|(_, layer)| layer.temporary.is_none() && layer.digest.is_some());
    if let Some(reviewed) = standby.inherited_origin(key)
        && let Some(digest) = history.permanent_digest_of(reviewed, key)?
    {
        return Ok(possible.iter().all(|(_, layer)| layer.digest != Some(digest)));
    }
    let submitted = standby.steps.first().map_or(0, |step| step.position.index);
    Ok(!possible.is_empty() && possible.iter().all(|(_, layer)| layer.index > submitted))
}

/// The rule before cluster version 5. Audit events still say whether today's rule has differed from it.
fn find_changed_live_base<'r, V: StateView>(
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
