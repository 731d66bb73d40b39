//! Warns about a value that repeats a change which has failed.
//!
//! For example, a line in a file crashed the canary, and the next request edits another line but keeps the bad one. A
//! failure is found in one of three places. While a rollout still withholds the change, it is in the key's stack.
//! Afterwards the key's entry remembers it (`past_failures`). And `undone_warning` recognises an automatic undo from
//! the key's versions.
//!
//! `Remains` says which parts of the failed change a value has kept, and which it has edited.

use confman_core::entry::VersionFailure;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::principal::Principal;
use confman_core::publish_request::{PublishRequest, RequestedChange};
use confman_core::request_names::RequestNames;
use confman_core::snapshot::{Snapshot, descendant_namespaces, iter_ancestry};
use confman_core::value::ConfigValue;
use confman_core::warning::Warning;

use crate::MayRead;
use crate::baseline::Baseline;
use crate::remains::{Remains, at_places};

pub(super) fn request_warnings<V: Snapshot>(
    baseline: &mut Baseline<'_, V>,
    request: &PublishRequest,
    may_read: MayRead<'_>,
) -> Result<Vec<Warning>, V::Error> {
    let mut warnings = Vec::new();
    for change in request.effective_changes() {
        match undone_warning(baseline.gate.view, request, &change)? {
            Some(warning) => warnings.push(warning),
            None => warnings.extend(failure_warnings(
                baseline,
                change.key,
                change.value,
                change.to_version.is_some(),
                may_read,
            )?),
        }
    }
    Ok(warnings)
}

/// Warns about each failed change that `value` keeps or edits, in the key's own namespace or in an ancestor. A `value`
/// of `None` is a deletion.
///
/// `is_stored` is true if `value` is that of an earlier version, as in a rollback. Only then is a secret compared with
/// past failures, since the result could otherwise confirm a guess.
pub(super) fn failure_warnings<V: Snapshot>(
    baseline: &mut Baseline<'_, V>,
    key: &ConfigKey,
    value: Option<&ConfigValue>,
    is_stored: bool,
    may_read: MayRead<'_>,
) -> Result<Vec<Warning>, V::Error> {
    let mut messages = Vec::new();
    for stack in baseline.stacks(key)? {
        let is_own = stack.namespace() == Some(baseline.namespace);
        // A deletion can repeat only a change of the namespace's own value.
        if (value.is_none() && !is_own) || !stack.changes().any(|unsettled| unsettled.change.has_failed()) {
            continue;
        }
        let is_secret = baseline.has_secrets(key, &stack)?;
        // These are the changes in the stack whose edits `value` still contains.
        let carried = baseline.carried_changes(key, &stack, value)?;
        for (layer, failed) in stack.unsettled.iter().rev().filter(|(_, it)| it.change.has_failed()) {
            let problem = if is_secret {
                Some("secrets are not compared, so check that this does not repeat a failed change".to_owned())
            } else {
                let (_, mut remains) = baseline.compare_with_layer(key, &stack, layer, value)?;
                remains.is_kept |= carried.iter().any(|it| it.change.index == failed.change.index);
                describe_remains(&remains)
            };
            messages.extend(problem.map(|problem| format!("{problem}: {}", baseline.describe(failed, may_read))));
        }
    }
    for (owner, failure, remains) in baseline.past_failures(key, value, is_stored)? {
        let may_name = |path: &NamespacePath| path == baseline.namespace || may_read(path);
        if let Some(problem) = describe_remains(&remains) {
            let cause = describe_failure(&owner, &failure, &may_name, baseline.names);
            messages.push(format!("{problem}: {cause}"));
        }
    }
    Ok(messages
        .into_iter()
        .map(|message| Warning::new(Warning::FAILED_BEFORE, key, message))
        .collect())
}

fn describe_remains(remains: &Remains) -> Option<String> {
    if remains.is_kept {
        return Some(format!(
            "this repeats all or part of a failed change{}",
            at_places(&remains.kept)
        ));
    }
    let places = at_places(&remains.edited);
    (!remains.edited.is_empty()).then(|| format!("this edits what a failed change set{places}, and may be the fix"))
}

fn describe_failure(
    owner: &NamespacePath,
    failure: &VersionFailure,
    may_name: MayRead<'_>,
    names: &dyn RequestNames,
) -> String {
    let request = failure.request_id.as_ref().filter(|_| may_name(owner));
    let request = request.map_or_default(|id| format!(" (request {})", names.name(id)));
    let rollout = if may_name(&failure.rollout) {
        failure.rollout.as_str()
    } else {
        "another namespace"
    };
    format!(
        "version {} in {owner}{request} failed or was aborted in the rollout of {rollout} at {}",
        failure.version, failure.at
    )
}

/// Returns whether `key` remembers a failure in `namespace` or an ancestor. Without a rollout nearby, it reads no row.
pub(super) fn has_past_failures<V: Snapshot>(
    state: &V,
    namespace: &NamespacePath,
    key: &ConfigKey,
) -> Result<bool, V::Error> {
    let ancestry = || iter_ancestry(state.namespaces(), namespace);
    let mut descendants = descendant_namespaces(state.namespaces(), namespace);
    if ancestry().all(|ancestor| ancestor.rollout.is_none())
        && descendants.all(|(_, descendant)| descendant.rollout.is_none())
    {
        return Ok(false);
    }
    for ancestor in ancestry() {
        let entry = state.described_entry(&ancestor.path, key)?;
        if entry.is_some_and(|entry| !entry.outcomes.failures().is_empty()) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Warns about a value that the operator has just undone, as when a manifest in Git still has it. That change has ended,
/// so it is in no stack.
fn undone_warning<V: Snapshot>(
    state: &V,
    request: &PublishRequest,
    change: &RequestedChange<'_>,
) -> Result<Option<Warning>, V::Error> {
    // An automatic undo is a permanent version by the operator, and the failed version is the one before it. So the
    // request must build on version 2 or later. A secret is not compared.
    if change.base_version < 2 || change.is_masked() {
        return Ok(None);
    }
    let undo = state.version(&request.namespace, change.key, change.base_version)?;
    let Some(undo) = undo.filter(|undo| undo.published_by == Principal::operator() && undo.expiry.is_none()) else {
        return Ok(None);
    };
    let (number, at) = (undo.number - 1, undo.published_at);
    let failed = state.version(&request.namespace, change.key, number)?;
    let digest = change.value.map(ConfigValue::digest);
    let is_repeated = failed.is_some_and(|failed| !failed.is_secret() && failed.digest == digest);
    let message = format!("this value failed in pods as version {number}, and was undone automatically at {at}");
    Ok(is_repeated.then(|| Warning::new(Warning::FAILED_BEFORE, change.key, message)))
}
