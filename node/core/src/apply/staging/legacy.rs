//! Staging before cluster version 5, which works out what readers get from the rows that each command writes.
//!
//! A cluster below version 5 still runs this code, and old log entries must replay to the same state, so its results
//! must not change. `upgrade_ledgers` converts its records for the current code.
//!
//! An entry's `versions` are those that readers get instead, with 0 for no value. `source` is the namespace whose keys
//! the command writes, and `targets` are those whose ledgers it concerns. `relates_keys` is true if a schema relates
//! keys to each other, so that leaving one change out can make another invalid.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::rows::{put_rollout, retain_earlier_versions, written_namespace};
use crate::apply::context::{ApplyError, ApplyResult, Context};
use crate::effect::{inheriting_descendants, spring_may_merge};
use crate::entry::Version;
use crate::ids::{ConfigKey, NamespacePath};
use crate::namespace::{ConfigNamespace, iter_lineage};
use crate::proposal::Command;
use crate::publish_request::{PublishRequest, RequestState, StepKind};
use crate::rollout::{ChangeState, Rollout, WithheldChange, governing_rollout, waits_for_ancestor};
use crate::state::{Change, StateView};
use crate::unsettled::rollouts_around;

/// Adds to `changes` what they mean for rollouts.
pub(super) fn stage_changes<V: StateView>(
    context: &Context<'_, V>,
    command: &Command,
    changes: &mut Vec<Change>,
) -> ApplyResult<(), V> {
    let (mut source, mut ended) = (None, None);
    for change in changes.iter_mut() {
        if let Change::PutNamespace(namespace) = change {
            follow_settings(context, namespace)?;
        } else if let Change::PutEntry(entry) = change {
            source.get_or_insert_with(|| entry.namespace.clone());
        } else if let Change::PutRequest(request) = change
            && request.options.expires_after.is_some()
            && request
                .undone
                .as_ref()
                .is_some_and(|it| it.position == context.position)
        {
            source.get_or_insert_with(|| request.namespace.clone());
            ended = Some(request.clone());
        }
    }

    // A command writes the keys of one namespace.
    let Some(source) = source else { return Ok(()) };
    let verdict = command.verdict().and_then(|verdict| verdict.views.as_ref());
    let relates_keys = verdict.is_some_and(|views| !views.read.cross_key_schemas.is_empty());
    let targets = find_targets(context, &source, relates_keys)?;
    if targets.is_empty() {
        return Ok(());
    }

    let publish = Publish::from_rows(context, command, &source, changes, relates_keys)?;
    let (mut updated, mut oldest_served) = (Vec::new(), BTreeMap::<ConfigKey, u64>::new());
    for target in targets {
        let written = changes
            .iter()
            .rev()
            .find_map(|change| written_namespace(change, &target.path));
        let namespace = written.unwrap_or(&target);
        let Some(mut rollout) = namespace.active_rollout().cloned() else {
            continue;
        };

        publish.add_to(context, &namespace.path, &mut rollout)?;
        if let Some(request) = &ended {
            end_earlier_values(context, request, &mut rollout)?;
        }
        publish.start_if_urgent(context, namespace, &mut rollout)?;

        // Retention must keep the versions that the rollout holds, and those that temporary ones return to.
        let withheld = rollout.changes.iter().filter(|it| it.namespace == source);
        for (key, number) in withheld.flat_map(|it| &it.versions).filter(|(_, number)| **number > 0) {
            let is_written = publish.change.versions.contains_key(key);
            let earlier = is_written.then(|| context.view.version(&source, key, *number));
            let earlier = earlier.transpose().map_err(ApplyError::Storage)?.flatten();
            let number = earlier
                .and_then(|it| it.expiry)
                .map_or(*number, |it| it.returns_to.max(1));
            let oldest = oldest_served.entry(key.clone()).or_insert(number);
            *oldest = (*oldest).min(number);
        }

        if namespace.active_rollout() != Some(&rollout) {
            updated.push(Change::PutNamespace(Box::new(ConfigNamespace {
                rollout: Some(Arc::new(rollout)),
                ..namespace.clone()
            })));
        }
    }

    retain_earlier_versions(changes, &oldest_served);
    changes.extend(updated);
    Ok(())
}

/// Ends the temporary values of `request` for the readers that still get them, because what replaced them is withheld.
fn end_earlier_values<V: StateView>(
    context: &Context<'_, V>,
    request: &PublishRequest,
    rollout: &mut Rollout,
) -> ApplyResult<(), V> {
    let mut has_switched = false;
    for withheld in rollout
        .changes
        .iter_mut()
        .filter(|it| it.namespace == request.namespace)
    {
        for change in request.effective_changes() {
            let published = change.published_version.unwrap_or(0);
            let temporary = change.value.map_or(0, |_| published);
            let replaces_it = |number: &&mut u64| **number == temporary;
            let is_later = request
                .steps
                .last()
                .is_some_and(|it| it.position.index < withheld.first_index);
            if let Some(number) = withheld
                .versions
                .get_mut(change.key)
                .filter(|it| is_later && replaces_it(it))
            {
                let permanent = context
                    .view
                    .permanent_version(&request.namespace, change.key, published);
                let permanent = permanent.map_err(ApplyError::Storage)?.filter(|it| it.value.is_some());
                (*number, has_switched) = (permanent.map_or(0, |it| it.number), true);
            }
        }
    }
    if has_switched {
        rollout.mark_switched(context.position.index);
    }
    Ok(())
}

/// Starts or ends the rollout of `namespace` as its settings say, and restarts an attempt whose stage is gone.
fn follow_settings<V: StateView>(context: &Context<'_, V>, namespace: &mut ConfigNamespace) -> ApplyResult<(), V> {
    let (rules, index) = (namespace.settings.rollout_settings().rollout, context.position.index);
    // An empty `Rollout` has no `enabled_at`, which marks it as removed.
    let mut rollout = match (rules, namespace.active_rollout()) {
        (None, None) => return Ok(()),
        (None, Some(_)) => Rollout::default(),
        (Some(_), None) => Rollout {
            enabled_at: Some(index),
            changes: inherited_changes(context, namespace)?,
            ..Rollout::default()
        },
        (Some(rules), Some(rollout)) => {
            let attempt = rollout.attempt.as_ref();
            if attempt.is_none_or(|it| rules.position(it.stage.as_deref()).is_some()) {
                return Ok(());
            }
            rollout.clone()
        }
    };
    rollout.stop(&ChangeState::Queued, index);
    namespace.rollout = Some(Arc::new(rollout));
    Ok(())
}

/// The changes that an ancestor's rollout has so far withheld from the readers of `namespace`.
fn inherited_changes<V: StateView>(
    context: &Context<'_, V>,
    namespace: &ConfigNamespace,
) -> ApplyResult<Vec<WithheldChange>, V> {
    let (path, lineage) = (&namespace.path, context.lineage(&namespace.path)?);
    let ancestors = iter_lineage(&lineage).filter(|it| it.path != *path);
    let Some((_, rollout)) = governing_rollout([namespace].into_iter().chain(ancestors)) else {
        return Ok(Vec::new());
    };
    let mut rollout = rollout.clone();
    if rollout.attempt.as_ref().is_some_and(|it| it.selects_namespace(path)) {
        rollout.legacy_accept(&rollout.running(), context.position.index);
    }
    let changes = rollout.changes.into_iter();
    let inherited = changes.filter(|it| it.namespace == *path || path.is_below(&it.namespace));
    let state = || ChangeState::Queued;
    Ok(inherited.map(|it| WithheldChange { state: state(), ..it }).collect())
}

/// Lists the namespaces whose rollouts hold back a change in `source`: its own, and those that inherit from it.
///
/// An ancestor's rollout leaves the changes of its descendants alone, unless one may depend on a change that it holds.
fn find_targets<V: StateView>(
    context: &Context<'_, V>,
    source: &NamespacePath,
    relates_keys: bool,
) -> ApplyResult<Vec<Arc<ConfigNamespace>>, V> {
    let mut targets = inheriting_descendants(context.view, source).map_err(ApplyError::Storage)?;
    targets.retain(|it| it.active_rollout().is_some());
    let lineage = context.lineage(source)?;
    if let Some((owner, rollout)) = governing_rollout(iter_lineage(&lineage))
        && (owner.path == *source || rollout.changes.iter().any(|it| relates_keys || it.namespace == *source))
    {
        targets.extend(lineage.iter().find(|it| it.path == owner.path).cloned());
    }
    Ok(targets)
}

/// What one log entry changes in one namespace.
struct Publish {
    change: WithheldChange,
    /// Log index of the publish that this one undoes.
    undoes: Option<u64>,
    /// The keys that Spring may merge with an override instead of replacing them.
    merged_keys: BTreeSet<ConfigKey>,
    /// Whether a schema relates keys to each other, so that a view may be invalid without another change.
    relates_keys: bool,
}

impl Publish {
    fn from_rows<V: StateView>(
        context: &Context<'_, V>,
        command: &Command,
        source: &NamespacePath,
        rows: &[Change],
        relates_keys: bool,
    ) -> ApplyResult<Self, V> {
        let index = context.position.index;
        let mut publish = Self {
            change: WithheldChange::new(source.clone(), index),
            undoes: None,
            merged_keys: BTreeSet::new(),
            relates_keys,
        };
        for row in rows {
            if let Change::PutVersion(version) = row {
                publish.add_version(context, version, matches!(command, Command::UndoWrite(_)))?;
            } else if let Change::PutEntry(entry) = row {
                let before = context.non_plain_entry(source, &entry.key)?;
                if before.is_some_and(|it| it.meta.is_final) != entry.meta.is_final {
                    publish.change.finals.insert(entry.key.clone(), !entry.meta.is_final);
                }
            } else if let Change::PutRequest(request) = row
                && request.state == RequestState::Published
            {
                let is_undone = request.undone.as_ref().is_some_and(|it| it.position.index == index);
                let published = request.steps.iter().find(|step| step.kind == StepKind::Published);
                publish.undoes = published.map(|step| step.position.index).filter(|_| is_undone);
                publish.change.is_urgent =
                    request.is_urgent() || (is_undone && request.options.expires_after.is_some());
            }
        }
        Ok(publish)
    }

    fn add_version<V: StateView>(
        &mut self,
        context: &Context<'_, V>,
        version: &Version,
        is_undo_of_write: bool,
    ) -> ApplyResult<(), V> {
        let key = &version.key;
        let previous = context.view.version(&version.namespace, key, version.number - 1);
        let previous = previous.map_err(ApplyError::Storage)?;
        if is_undo_of_write {
            self.undoes = previous.as_ref().map(|it| it.position.index);
        }
        let previous = previous.filter(|it| it.value.is_some());
        let mut values = previous.iter().chain([version]).filter_map(|it| it.value.as_ref());
        self.merged_keys
            .extend(values.any(|value| spring_may_merge(key, value)).then(|| key.clone()));
        let number = previous.as_ref().map_or(0, |it| it.number);
        self.change.versions.insert(key.clone(), number);
        self.change.request_id.clone_from(&version.request_id);
        Ok(())
    }

    /// Enters the change into `rollout`, the ledger of `path`.
    ///
    /// Undoing a change that the ledger lists cancels that entry. A change that these readers cannot see is left out.
    /// An undo that restores a good value needs no stages, and is queued only if it must be validated with other
    /// withheld changes. Everything else is queued.
    fn add_to<V: StateView>(
        &self,
        context: &Context<'_, V>,
        path: &NamespacePath,
        rollout: &mut Rollout,
    ) -> ApplyResult<(), V> {
        let index = context.position.index;
        // An entry whose `first_index` differs has merged several publishes, so one of them cannot be cancelled alone.
        let is_undone = |it: &WithheldChange| Some(it.index) == self.undoes && it.first_index == it.index;
        if let Some(position) = rollout.changes.iter().position(is_undone) {
            self.cancel(rollout, position, index);
            return Ok(());
        }
        let mut change = self.change.clone();
        let withheld_keys: BTreeSet<_> = rollout.changes.iter().flat_map(WithheldChange::keys).collect();
        // Removing an override must not reveal a value that an ancestor's rollout withholds.
        let source = context.lineage(&change.namespace)?;
        let mut is_visible = !change.finals.is_empty() || governing_rollout(iter_lineage(&source)).is_some();
        for key in change.versions.keys() {
            is_visible = is_visible || withheld_keys.contains(key) || !self.is_overridden(context, path, key)?;
        }
        if !is_visible {
            return Ok(());
        }
        let mut same_source = rollout.changes.iter().filter(|it| it.namespace == change.namespace);
        // The restored value is good unless it never finished a rollout, or another change of its key is still
        // withheld.
        change.is_undo = self.undoes.is_some_and(|it| !rollout.replaced_unproven.contains(&it))
            && !same_source.any(|it| it.versions.keys().any(|key| change.versions.contains_key(key)));
        if change.is_undo && (!self.relates_keys || rollout.changes.is_empty()) {
            rollout.mark_switched(index);
        } else {
            rollout.enqueue(change);
        }
        Ok(())
    }

    /// Starts an urgent change in its own namespace without waiting for the operator, unless the leader must first
    /// validate it with the changes that are withheld.
    fn start_if_urgent<V: StateView>(
        &self,
        context: &Context<'_, V>,
        namespace: &ConfigNamespace,
        rollout: &mut Rollout,
    ) -> ApplyResult<(), V> {
        let (index, source) = (context.position.index, &self.change.namespace);
        let is_queued = rollout
            .changes
            .last()
            .is_some_and(|it| it.index == index && it.is_urgent && !it.is_undo);
        if !is_queued || namespace.path != *source {
            return Ok(());
        }
        let is_baking = rollout.attempt.as_ref().is_some_and(|it| it.is_for_everyone);
        let is_served = |it: &WithheldChange| it.index == index || it.is_paused() || (is_baking && it.is_running());
        let is_valid = !self.relates_keys || rollout.changes.iter().all(is_served);
        let is_gated = waits_for_ancestor(iter_lineage(&context.lineage(source)?), source, (index, index)).is_some();
        if let Some(rules) = namespace
            .settings
            .rollout_settings()
            .rollout
            .filter(|_| is_valid && !is_gated)
        {
            rollout.begin(&BTreeSet::from([index]), index);
            rollout.enter_stage(&rules.into(), 0, index, context.time);
        }
        Ok(())
    }

    /// Forgets the undone change at `position`. The other running changes start over if they may depend on it.
    fn cancel(&self, rollout: &mut Rollout, position: usize, index: u64) {
        let undone = rollout.changes.remove(position);
        if !undone.is_running() {
            // Readers keep their values, but under the version numbers that the undo wrote.
            rollout.switched_at = index;
            return;
        }
        let is_live = rollout.changes.iter().all(|it| it.is_running() || it.is_paused());
        // No stage has tested a value that the undone change replaced.
        let reveals_value = rollout.changes.iter().take(position).any(|it| {
            it.is_running()
                && it.namespace == undone.namespace
                && it.keys().any(|key| undone.versions.contains_key(key))
        });
        if rollout.running().is_empty() || reveals_value || (self.relates_keys && !is_live) {
            rollout.stop(&ChangeState::Queued, index);
        } else {
            rollout.mark_switched(index);
        }
    }

    /// Whether the readers of `path` cannot see an inherited `key`, because a nearer namespace replaces it.
    fn is_overridden<V: StateView>(
        &self,
        context: &Context<'_, V>,
        path: &NamespacePath,
        key: &ConfigKey,
    ) -> ApplyResult<bool, V> {
        let source = &self.change.namespace;
        let is_final = context.non_plain_entry(source, key)?.is_some_and(|it| it.meta.is_final);
        if is_final || self.merged_keys.contains(key) {
            return Ok(false);
        }
        for nearer in path.self_and_ancestors().take_while(|it| it.is_below(source)) {
            if context.live_head(&nearer, key)?.is_some() {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Completes the ledgers with what cluster version 5 records about each change.
pub(in crate::apply) fn upgrade_ledgers<V: StateView>(view: &V) -> Result<Vec<Change>, V::Error> {
    let mut kinds = BTreeMap::new();
    let mut rows = Vec::new();
    for namespace in rollouts_around(view, &NamespacePath::root())? {
        let Some(mut rollout) = namespace
            .active_rollout()
            .filter(|found| !found.changes.is_empty())
            .cloned()
        else {
            continue;
        };
        for change in &mut rollout.changes {
            change.bases = change.versions.clone();
            if let Some(id) = change
                .request_id
                .as_ref()
                .filter(|_| !kinds.contains_key(&change.index))
            {
                let published = view.request(id)?.as_ref().and_then(WithheldChange::for_request);
                // The entry of an undo has the ID of the request too.
                let published = published.filter(|published| published.index == change.index);
                kinds.insert(change.index, published.and_then(|published| published.temporary));
            }
            change.temporary = kinds
                .get(&change.index)
                .copied()
                .flatten()
                .filter(|_| !change.is_merged());
        }
        rows.push(put_rollout(&namespace, rollout));
    }
    Ok(rows)
}
