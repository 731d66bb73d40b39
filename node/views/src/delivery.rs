//! Says how far a change has got on its way to applications. This reads the ledgers ([`Rollout`]) of the change's
//! namespace, its ancestors and its descendants.
//!
//! Several rollouts can have the same change, because descendants inherit it, and the worst of their states is
//! reported. A change that no ledger lists is delivered, unless later changes have replaced it, its rollouts skipped
//! it, or one of them is blocked. Throughout, `source` is the namespace in which the change was published, and `owner`
//! one that has a rollout.

pub mod steps;

use std::collections::BTreeSet;

use confman_api::delivery::{DeliveryState, DeliveryView};
use confman_core::access::Action;
use confman_core::audit::StoredSentence;
use confman_core::deploy::DeployRecord;
use confman_core::folder_owner::awaited_folders;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::namespace::ConfigNamespace;
use confman_core::places::{Edits, Fate};
use confman_core::publish_request::{PublishRequest, RequestState};
use confman_core::request_names::RequestNames;
use confman_core::rollout::{ChangeState, Rollout, WithheldChange, was_skipped, was_untested};
use confman_core::rollout_settings::RolloutScope;
use confman_core::snapshot::{NamespaceMap, descendant_namespaces, inheritance_layers, iter_ancestry};
use confman_core::state::StateView as _;
use confman_core::text::is_file;
use confman_core::unsettled::{History, Layer};
use confman_core::value::{ConfigValue, ValueType};
use confman_store::{ReadError, SnapshotView};

use crate::page_history::PageHistory;
use crate::permissions::Permissions;
use crate::request_names::ReadableNames;

/// With several rollouts, the first of these states counts. `RollingOut` comes before `Queued`, because a descendant
/// queues what its ancestor is rolling out.
const PRECEDENCE: [DeliveryState; 4] = [
    DeliveryState::Failed,
    DeliveryState::RollingOut,
    DeliveryState::Queued,
    DeliveryState::Baking,
];
/// For at most this many keys of a change, later values are searched for the lines that it wrote.
const MAX_COMPARED_KEYS: usize = 10;

/// Lists the ancestors of `path`, its own namespace and its descendants, each before its own descendants.
pub fn relatives<'n>(namespaces: &'n NamespaceMap, path: &'n NamespacePath) -> Vec<&'n ConfigNamespace> {
    let mut found: Vec<_> = iter_ancestry(namespaces, path).collect();
    found.reverse();
    found.extend(descendant_namespaces(namespaces, path).map(|(_, namespace)| namespace.as_ref()));
    found
}

/// Describes the change that `request` has published, or says that there is none. Returns `None` if only the operator
/// can tell.
pub fn of_request(
    page: &mut PageHistory<'_, '_>,
    caller: &dyn Permissions,
    request: &PublishRequest,
) -> Result<Option<DeliveryView>, ReadError> {
    let Some(index) = request
        .published_index()
        .filter(|_| request.state == RequestState::Published)
    else {
        return Ok(Some(plain(DeliveryState::Unpublished)));
    };
    if request.undone.is_some() {
        return Ok(Some(plain(DeliveryState::Ended)));
    }
    if request.spec().is_some() && request.published_at().is_none() {
        return Ok(Some(DeliveryView {
            message: "changed no value".to_owned(),
            ..DeliveryView::default()
        }));
    }
    let versions: Vec<_> = request
        .effective_changes()
        .filter_map(|change| Some((change.key, change.published_version?)))
        .collect();
    let delivery = of_change(page, caller, &request.namespace, index, &versions, &BTreeSet::new())?;
    let is_delivered = delivery
        .as_ref()
        .is_some_and(|found| found.state == DeliveryState::Delivered);
    if is_delivered && request.activates().is_some() {
        // People rely on an active switch, so it is in doubt even if the rollout is blocked on a later change.
        return Ok(find_blocked(page.view, caller, &request.namespace, |_| true).or(delivery));
    }
    Ok(delivery)
}

/// Describes the change that wrote `versions` in `source` at log `index`. Returns `None` if only the operator can tell.
/// An undo or expiry is no further than the changes whose values it brought back; `restored` has their namespaces and
/// log indexes.
pub fn of_change(
    page: &mut PageHistory<'_, '_>,
    caller: &dyn Permissions,
    source: &NamespacePath,
    index: u64,
    versions: &[(&ConfigKey, u64)],
    restored: &BTreeSet<(NamespacePath, u64)>,
) -> Result<Option<DeliveryView>, ReadError> {
    let view = page.view;
    let namespaces = view.namespaces();
    let may_read = |owner: &ConfigNamespace| caller.is_allowed(namespaces, Action::ReadPublished, &owner.path);
    // The stored rows can be newer than the ledgers in memory. A change that is not in those ledgers yet must not be
    // mistaken for a delivered one.
    let is_ahead = view.applied_position().is_none_or(|applied| applied.index < index);
    let rank = |state: DeliveryState| PRECEDENCE.iter().position(|listed| *listed == state);

    // Several rollouts can have the change. Report the worst state among them.
    let mut worst = None::<DeliveryView>;
    let may_read_source = caller.is_allowed(namespaces, Action::ReadPublished, source);
    let owners = relatives(namespaces, source);
    for &owner in &owners {
        let Some(in_memory) = owner.rollout_or_watch() else {
            continue;
        };

        let stored = if is_ahead {
            view.stored_rollout(&owner.path)?
        } else {
            None
        };
        let rollout = stored.as_deref().unwrap_or(in_memory);

        let own = rollout.entries().find(|change| change.overlaps(source, index, index));
        // The entries of the earlier changes whose values this undo or expiry brought back.
        let uncovered = rollout
            .entries()
            .filter(|change| {
                restored
                    .iter()
                    .any(|(namespace, earlier)| change.overlaps(namespace, *earlier, *earlier))
            })
            .filter(|change| state_of(rollout, change) != DeliveryState::Replaced);
        let Some(change) = uncovered
            .chain(own)
            .min_by_key(|change| rank(state_of(rollout, change)))
        else {
            continue;
        };

        let state = state_of(rollout, change);
        if state == DeliveryState::Replaced {
            // The applications of another rollout may still have it.
            continue;
        }
        if worst.as_ref().is_some_and(|known| rank(known.state) <= rank(state)) {
            continue;
        }

        if may_read(owner) {
            worst = Some(of_entry(
                owner,
                rollout,
                change,
                &ReadableNames::new(view, Some(caller)),
            ));
        } else if may_read_source || relatives(namespaces, &owner.path).into_iter().any(may_read) {
            // The rollout decides what the caller's own applications get, but its details are not theirs to see.
            worst = Some(plain(state));
        }
    }

    if worst.is_some() {
        return Ok(worst);
    }

    // No rollout has given a state that the caller may see.
    if let Some(replaced) = of_replaced_change(page, source, versions)? {
        return Ok(Some(replaced));
    }
    if !versions.is_empty() && !awaited_folders(view, source)?.is_empty() {
        return Ok(Some(DeliveryView {
            message: "not delivered to Consul's readers until an ancestor has handed the folder over".to_owned(),
            ..plain(DeliveryState::Skipped)
        }));
    }

    // The operator runs a legacy rollout outside the ledger, so the nodes cannot tell whether it has finished.
    let is_known = !owners
        .iter()
        .any(|owner| owner.awaits_handover() && inheritance_layers(namespaces, &owner.path).contains(source));
    is_known
        .then(|| of_finished_change(view, caller, source, index))
        .transpose()
}

/// Describes a live change that no ledger lists.
fn of_finished_change(
    view: &SnapshotView<'_>,
    caller: &dyn Permissions,
    source: &NamespacePath,
    index: u64,
) -> Result<DeliveryView, ReadError> {
    if is_skipped_everywhere(view, source, index)? {
        return Ok(plain(DeliveryState::Skipped));
    }
    let blocked = find_blocked(view, caller, source, is_idle);
    Ok(blocked.unwrap_or_else(|| plain(DeliveryState::Delivered)))
}

/// Lists the rollouts whose workloads get the values of `source`, each with the path of its namespace.
pub(crate) fn receiving_rollouts<'n>(
    namespaces: &'n NamespaceMap,
    source: &'n NamespacePath,
) -> Vec<(&'n NamespacePath, &'n Rollout)> {
    let mut found = Vec::new();
    for owner in relatives(namespaces, source) {
        if let Some(rollout) = owner.rollout_or_watch()
            && (owner.path == *source || owner.rolls_out_inherited(rollout.scope))
            && inheritance_layers(namespaces, &owner.path).contains(source)
        {
            found.push((&owner.path, rollout));
        }
    }
    found
}

/// Returns whether a rollout or watch has tested the delivered change at log `index`.
///
/// A deploy that was applied to its `ConfigMap` at once does not count, since the pods had its files before any
/// rollout.
pub(crate) fn was_monitored(view: &SnapshotView<'_>, source: &NamespacePath, index: u64) -> Result<bool, ReadError> {
    let deploy = DeployRecord {
        namespace: source,
        index,
    };
    if deploy.is_applied(view)? {
        return Ok(false);
    }
    for (owner, rollout) in receiving_rollouts(view.namespaces(), source) {
        if rollout.enabled_at < Some(index) && !was_skipped(view, owner, index)? && !was_untested(view, owner, index)? {
            return Ok(true);
        }
    }
    Ok(false)
}

fn is_skipped_everywhere(view: &SnapshotView<'_>, source: &NamespacePath, index: u64) -> Result<bool, ReadError> {
    let rollouts = receiving_rollouts(view.namespaces(), source);
    for &(owner, _) in &rollouts {
        if !was_skipped(view, owner, index)? {
            return Ok(false);
        }
    }
    Ok(!rollouts.is_empty())
}

/// Returns `true` if no change is queued or running.
pub fn is_idle(rollout: &Rollout) -> bool {
    rollout.changes.iter().all(WithheldChange::has_failed)
}

/// Describes the first blocked rollout that gets the values of `source`, among those for which `counts` returns true.
pub fn find_blocked(
    view: &SnapshotView<'_>,
    caller: &dyn Permissions,
    source: &NamespacePath,
    counts: impl Fn(&Rollout) -> bool,
) -> Option<DeliveryView> {
    let namespaces = view.namespaces();
    let may_read = |path: &NamespacePath| caller.is_allowed(namespaces, Action::ReadPublished, path);
    receiving_rollouts(namespaces, source)
        .into_iter()
        .find_map(|(owner, rollout)| {
            let cause = rollout.blocked.as_ref().filter(|_| counts(rollout))?;
            if !may_read(owner) {
                return may_read(source).then(|| plain(DeliveryState::Blocked));
            }
            Some(DeliveryView {
                message: format!("blocked: {cause}"),
                rollout: Some(owner.clone()),
                ..plain(DeliveryState::Blocked)
            })
        })
}

/// Describes the change that wrote `versions` if no application has any of it, or will have it again.
///
/// Returns `None` if one of the versions is still the newest or one of its key's layers, or if a later value keeps one
/// of its edits, as the next edit of a file usually does. A change that had failed is reported as failed.
fn of_replaced_change(
    page: &mut PageHistory<'_, '_>,
    source: &NamespacePath,
    versions: &[(&ConfigKey, u64)],
) -> Result<Option<DeliveryView>, ReadError> {
    let view = page.view;
    for &(key, number) in versions {
        if view
            .entry(source, key)?
            .is_some_and(|entry| entry.last_version == number)
        {
            return Ok(None);
        }
    }
    let mut is_carried = false;
    for (position, &(key, number)) in versions.iter().enumerate() {
        let layers = page.layers(source, key)?;
        if layers
            .iter()
            .any(|layer| layer.original == number || layer.number == number)
        {
            return Ok(None);
        }
        if page.history.outcomes(source, key)?.failure_of(number).is_some() {
            let mut failed = plain(DeliveryState::Failed);
            failed.message.push_str(", and a later change has replaced it");
            return Ok(Some(failed));
        }
        is_carried = is_carried || (position < MAX_COMPARED_KEYS && has_lines_of(view, source, key, number, &layers)?);
    }
    Ok((!is_carried && !versions.is_empty()).then(|| plain(DeliveryState::Replaced)))
}

/// Returns whether one of `layers` keeps an edit that version `number` made to a file or object. A secret is never
/// compared.
fn has_lines_of(
    view: &SnapshotView<'_>,
    source: &NamespacePath,
    key: &ConfigKey,
    number: u64,
    layers: &[Layer],
) -> Result<bool, ReadError> {
    let mut history = History::new(view);
    let version = view
        .version(source, key, number)?
        .filter(|version| !version.is_secret());
    let as_of = version.as_ref().map(|version| version.position.index);
    let Some(written) = version.and_then(|version| version.value).filter(has_parts) else {
        return Ok(false);
    };
    let before = history.last_good_as_of(source, key, number - 1, as_of)?;
    let edits = Edits::between(key, history.value(source, key, before.number)?.as_ref(), Some(&written));
    // A line that a layer in between has is nearly always in the newest or the oldest one too.
    for layer in layers
        .first()
        .into_iter()
        .chain(layers.iter().skip(1).next_back())
        .filter(|layer| layer.original > number)
    {
        if edits.fate_in(history.value(source, key, layer.number)?.as_ref()) == Fate::Kept {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns whether a later edit can keep some of `value`.
fn has_parts(value: &ConfigValue) -> bool {
    let has_lines = value.value_type() == ValueType::String && is_file(value.canonical_bytes());
    has_lines || value.value_type() == ValueType::Json
}

/// Returns the state of one entry of a ledger.
///
/// An entry is covered if it is in `rollout.covered` rather than `rollout.changes`, because later changes have
/// overwritten all its keys. It then counts as replaced, unless a temporary value hides it, after whose end it can
/// return. A ledger that only watches withholds nothing, so its queued changes are already baking.
fn state_of(rollout: &Rollout, change: &WithheldChange) -> DeliveryState {
    let is_covered = rollout.changes.iter().all(|listed| listed.index != change.index);
    let is_in_stage = rollout.attempt.as_ref().is_some_and(|attempt| attempt.stage.is_some());
    match change.state {
        _ if is_covered && change.hidden_by.is_empty() => DeliveryState::Replaced,
        ChangeState::Failed(_) => DeliveryState::Failed,
        _ if is_covered => DeliveryState::Queued,
        ChangeState::Queued if rollout.scope != RolloutScope::Watch => DeliveryState::Queued,
        ChangeState::Running if is_in_stage => DeliveryState::RollingOut,
        ChangeState::Queued | ChangeState::Running | ChangeState::Paused => DeliveryState::Baking,
    }
}

/// Describes an entry of the ledger of `owner`, for someone who may read that namespace.
pub fn of_entry(
    owner: &ConfigNamespace,
    rollout: &Rollout,
    change: &WithheldChange,
    names: &dyn RequestNames,
) -> DeliveryView {
    let mut delivery = plain(state_of(rollout, change));
    if delivery.state == DeliveryState::Replaced {
        return delivery;
    }
    delivery.rollout = Some(owner.path.clone());
    if let ChangeState::Failed(cause) = &change.state {
        delivery.message = StoredSentence::read(cause).compose(|id| names.name(id));
        return delivery;
    }
    if let Some(attempt) = rollout.attempt.as_ref().filter(|_| change.is_running()) {
        delivery.stage.clone_from(&attempt.stage);
        delivery.ends_at = attempt.ends_at.or_else(|| attempt.planned_end(&owner.rollout_plan()?));
    }
    if delivery.state == DeliveryState::Queued && !change.hidden_by.is_empty() {
        delivery.message.push_str(", and hidden by a temporary value");
    }
    if let Some(stage) = &delivery.stage {
        delivery.message = format!("rolling out in stage {stage}");
    }
    if let Some(blocked) = &rollout.blocked {
        delivery.message = format!("{}; blocked: {blocked}", delivery.message);
    }
    delivery
}

/// Describes a state without naming any rollout.
pub fn plain(state: DeliveryState) -> DeliveryView {
    let message = match state {
        DeliveryState::Unpublished | DeliveryState::Unknown => "not published",
        DeliveryState::Queued => "queued for its rollout",
        DeliveryState::RollingOut => "rolling out",
        DeliveryState::Baking => "baking",
        DeliveryState::Failed => "its rollout has failed or was aborted",
        DeliveryState::Delivered => "delivered",
        DeliveryState::Replaced => "replaced by a later change",
        DeliveryState::Ended => "undone or expired",
        DeliveryState::Skipped => "no workload of its rollout gets its keys",
        DeliveryState::Blocked => "its rollout is blocked",
    };
    DeliveryView {
        state,
        message: message.to_owned(),
        ..DeliveryView::default()
    }
}

#[cfg(test)]
mod tests {
    use confman_testing::builders::workflow;
    use confman_testing::world::World;

    use super::*;
    use crate::fixture::{FILE, User, ask, publish, world_with_edited_file};

    fn state(world: &World, id: &str) -> DeliveryState {
        let request = world.request(id).expect("a request");
        let found = ask(world, |gate| {
            of_request(&mut PageHistory::new(gate.view), &User("ada"), &request)
        });
        found.expect("the nodes can tell").state
    }

    #[test]
    fn change_without_a_rollout_is_delivered_until_it_is_replaced() {
        let mut world = World::with_request(workflow(1));
        assert_eq!(state(&world, "r1"), DeliveryState::Unpublished);
        world.approve("bob", "r1").expect("an approval");
        assert_eq!(state(&world, "r1"), DeliveryState::Delivered);
        publish(&mut world, "r2", "payments", "rate", "2");
        assert_eq!(state(&world, "r1"), DeliveryState::Replaced);
    }

    #[test]
    fn edit_of_a_file_is_delivered_while_later_versions_keep_its_line() {
        let mut world = world_with_edited_file();
        publish(&mut world, "r3", "payments", FILE, "a=2\nb=1\nc=3\n");
        assert_eq!(state(&world, "r2"), DeliveryState::Delivered);
        publish(&mut world, "r4", "payments", FILE, "a=1\nb=1\nc=3\n");
        assert_eq!(state(&world, "r2"), DeliveryState::Replaced);
    }
}
