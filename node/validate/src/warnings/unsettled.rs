//! Advisory warnings about what a change does to the temporary values of its keys, and to those in a rollout.
//!
//! For example, a request that copies a file while a temporary fix is in it would make that fix permanent, and a
//! request from an old manifest would discard a change that is still in its canary.

use std::collections::BTreeSet;

use confman_core::effect::{Effect, KeyEffect, ViewEffect};
use confman_core::publish_request::{PublishRequest, RequestedChange};
use confman_core::request_names::RequestNames;
use confman_core::snapshot::Snapshot;
use confman_core::unsettled::{Cause, Stack};
use confman_core::value::ConfigValue;
use confman_core::warning::Warning;

use super::super::MayRead;
use super::super::baseline::Baseline;

pub(super) fn request_warnings<V: Snapshot>(
    baseline: &mut Baseline<'_, V>,
    request: &PublishRequest,
    effect: &Effect,
) -> Result<Vec<Warning>, V::Error> {
    let mut stacks = Vec::new();
    for change in request.effective_changes() {
        stacks.push((change, baseline.own_stack(change.key)?));
    }
    let is_staged = effect.views().any(has_rollout) && !repeats_one_change(&stacks);
    let mut warnings = Vec::new();
    for (change, stack) in &stacks {
        if let Some(stack) = stack {
            warnings.extend(replacement_warnings(baseline, request, change, stack, is_staged)?);
            warnings.extend(unfinished_warnings(baseline, request, change, stack)?);
        }
        warnings.extend(was_temporary_warning(baseline.gate.view, request, change)?);
    }
    Ok(warnings)
}

/// Warns about the temporary overrides behind which descendants cannot test a staged `request`. A descendant with its own
/// rollout tests it later.
pub(super) fn hidden_change_warnings(
    request: &PublishRequest,
    effect: &Effect,
    may_read: MayRead<'_>,
    names: &dyn RequestNames,
) -> Vec<Warning> {
    let mut warnings = Vec::new();
    if request.options.standby.is_some() {
        return warnings;
    }
    let mut seen = BTreeSet::new();
    for view in effect.descendants() {
        let mut below = view.layers().filter(|layer| layer.path.is_below(&request.namespace));
        if !has_rollout(view) || below.any(|layer| layer.active_rollout().is_some()) {
            continue;
        }
        for (key, hiding) in view.unshielded() {
            let is_changed = view.key(key).is_some_and(KeyEffect::changes_value);
            if !is_changed || !hiding.change.is_temporary() || !seen.insert((key, hiding.change.index)) {
                continue;
            }
            let cause = if may_read(&hiding.change.namespace) {
                hiding.describe(names)
            } else {
                "it is in a namespace below; wait for its end".to_owned()
            };
            let message = format!(
                "the readers of a temporary override test this in no stage, and all get it when that ends: {cause}"
            );
            warnings.push(Warning::new(Warning::HIDDEN_BY_OVERRIDE, key, message));
        }
    }
    warnings
}

/// Returns whether a rollout can withhold a change from `view`. An ancestor's rollout can do so only if it covers HTTP
/// readers.
fn has_rollout(view: &ViewEffect) -> bool {
    view.layers().any(|layer| {
        let rollout = layer.active_rollout();
        rollout.is_some_and(|rollout| rollout.scope.has_readers() || layer.path == *view.path())
    })
}

/// Returns whether one temporary change has all the requested values. The request then takes its place in a rollout.
fn repeats_one_change(stacks: &[(RequestedChange<'_>, Option<Stack>)]) -> bool {
    let mut repeated = stacks.iter().map(|(change, stack)| {
        let top = stack.as_ref()?.layers().next()?;
        let is_repeated = top.temporary.is_some() && top.digest == change.value.map(ConfigValue::digest);
        is_repeated.then_some(top.index)
    });
    let first = repeated.next().flatten();
    first.is_some() && repeated.all(|index| index == first)
}

/// Warns about each temporary value on top of `stack`. `is_staged` tells whether the request must pass a rollout.
fn replacement_warnings<V: Snapshot>(
    baseline: &Baseline<'_, V>,
    request: &PublishRequest,
    change: &RequestedChange<'_>,
    stack: &Stack,
    is_staged: bool,
) -> Result<Vec<Warning>, V::Error> {
    let mut warnings = Vec::new();
    // Approving a standby change publishes nothing.
    if request.options.standby.is_some() {
        return Ok(warnings);
    }

    let is_secret = baseline.has_secrets(change.key, stack)?;
    let carried = baseline.carried_changes(change.key, stack, change.value)?;
    for layer in stack.layers() {
        let Some(temporary) = &layer.temporary else { break };
        // A temporary value that ends before the request is published is not replaced by it.
        if matches!(temporary.cause, Cause::Temporary(end) if request.options.publish_at > Some(end)) {
            continue;
        }

        let is_carried = carried.iter().any(|other| other.change.index == layer.index);
        let consequence = if request.options.expires_after.is_some() {
            "covers a temporary value for as long as it lasts"
        } else if is_secret {
            "replaces a temporary value for good"
        } else if layer.digest == change.value.map(ConfigValue::digest) {
            "makes a temporary value permanent"
        } else if is_carried {
            "makes lines or members of a temporary value permanent"
        } else {
            "ends a temporary value"
        };
        let gap = if is_carried && is_staged {
            ". If it expires before this request has finished its rollout, readers lose the value in between. To keep \
             it, first submit exactly the temporary values"
        } else {
            ""
        };

        let code = if temporary.change.is_activation() {
            Warning::REPLACES_ACTIVATION
        } else {
            Warning::REPLACES_TEMPORARY
        };
        warnings.push(Warning::new(
            code,
            change.key,
            format!("this {consequence}: {}{gap}", temporary.describe(baseline.names)),
        ));
    }

    Ok(warnings)
}

/// Warns about each change that is still on its way to the readers, and of which `change` keeps nothing. A revert, a
/// restore or an old manifest can discard one without its author noticing.
fn unfinished_warnings<V: Snapshot>(
    baseline: &Baseline<'_, V>,
    request: &PublishRequest,
    change: &RequestedChange<'_>,
    stack: &Stack,
) -> Result<Vec<Warning>, V::Error> {
    let is_permanent = request.options.expires_after.is_none() && request.options.standby.is_none();
    // Only a permanent request discards anything, and only a change that is neither temporary nor failed (`is_passing`)
    // was meant to stay.
    if !is_permanent || stack.changes().all(|unsettled| unsettled.is_passing()) {
        return Ok(Vec::new());
    }
    let key = change.key;
    let lasting = baseline
        .gate
        .view
        .version(&request.namespace, key, stack.lasting().number)?;
    let lasting = lasting.and_then(|version| version.value);
    let kept = baseline.carried_changes(key, stack, change.value)?;
    let mut warnings = Vec::new();
    for unsettled in baseline.carried_changes(key, stack, lasting.as_ref())? {
        if !unsettled.is_passing() && kept.iter().all(|other| other.change.index != unsettled.change.index) {
            let id = unsettled.change.id_in(baseline.names);
            let message = format!("{id} has not finished its rollout, and this replaces its change");
            warnings.push(Warning::new(Warning::REPLACES_UNFINISHED, key, message));
        }
    }
    Ok(warnings)
}

fn was_temporary_warning<V: Snapshot>(
    state: &V,
    request: &PublishRequest,
    change: &RequestedChange<'_>,
) -> Result<Option<Warning>, V::Error> {
    let Some(number) = change.to_version.filter(|_| request.options.expires_after.is_none()) else {
        return Ok(None);
    };
    let target = state.temporary_version(&request.namespace, change.key, number)?;
    let message = format!("version {number} was temporary, and this publishes it for good");
    Ok(target.map(|_| Warning::new(Warning::WAS_TEMPORARY, change.key, message)))
}
