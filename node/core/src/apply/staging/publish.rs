//! Enters a published change into the ledger of each rollout whose readers it can reach.
//!
//! `Publish::from_rows` describes the change once, and `enter` is then called for each ledger above, at and below its
//! namespace. A descendant that has its own value of a key is shielded from the change, unless that value can still go
//! away, as a temporary one does.
//!
//! The *governor* is the rollout that decides for HTTP readers where the change is published: that namespace's own, or
//! the nearest one that it inherits from.

use std::cell::LazyCell;
use std::collections::BTreeSet;

use super::needs::{find_need_of_write, find_needs};
use crate::apply::context::{ApplyError, ApplyResult, Context};
use crate::cluster_version::Feature;
use crate::effect::spring_may_merge;
use crate::entry::Version;
use crate::ids::{ConfigKey, NamespacePath};
use crate::namespace::{ConfigNamespace, inheritance_chain, iter_lineage};
use crate::proposal::{Command, PublishDeploy};
use crate::rollout::{Rollout, WithheldChange, governing_rollout};
use crate::rollout_settings::RolloutScope;
use crate::state::{Change, KeyHolders, StateView};
use crate::unsettled::{History, Stack, Withheld};
use crate::verdict::ValidatedViews;

/// What one log entry writes in one namespace.
pub(super) struct Publish<'a> {
    pub(super) change: WithheldChange,
    /// The namespace whose rollout applies where the change is published.
    governor: Option<NamespacePath>,
    /// The keys that reach a descendant despite its override, because they are final or Spring may merge them.
    unshielded_keys: BTreeSet<ConfigKey>,
    /// The descendants that may override a key.
    holders: KeyHolders,
    /// For each key, the log index of the temporary change that has the same value, if any.
    repeats: BTreeSet<Option<u64>>,
    validated: Option<&'a ValidatedViews>,
    deploy: Option<&'a PublishDeploy>,
}

/// How a change concerns the readers of one rollout.
#[derive(Default)]
pub(super) struct Reach {
    /// Whether they can get any of its values, now or once another change has ended.
    pub(super) is_reached: bool,
    /// Log indexes of the temporary overrides that hide its values for now.
    hidden_by: BTreeSet<u64>,
}

impl<'a> Publish<'a> {
    pub(super) fn from_rows<V: StateView>(
        context: &Context<'_, V>,
        history: &mut History<'_, V>,
        withheld: &Withheld,
        command: &'a Command,
        source: &NamespacePath,
        rows: &[Change],
    ) -> ApplyResult<Self, V> {
        let index = context.position.index;
        let lineage = context.lineage(source)?;
        let mut publish = Self {
            change: WithheldChange::new(source.clone(), index),
            governor: governing_rollout(iter_lineage(&lineage)).map(|(owner, _)| owner.path.clone()),
            unshielded_keys: BTreeSet::new(),
            holders: KeyHolders::Any,
            repeats: BTreeSet::new(),
            validated: command.verdict().and_then(|verdict| verdict.views.as_deref()),
            deploy: None,
        };
        if let Command::PublishDeploy(deploy) = command {
            publish.deploy = Some(deploy);
        }

        for row in rows {
            if let Change::PutVersion(version) = row {
                publish
                    .add_version(context.view, history, version)
                    .map_err(ApplyError::Storage)?;
                if version.is_direct_write() {
                    let need = find_need_of_write(history, withheld, version).map_err(ApplyError::Storage)?;
                    publish.change.needs.extend(need);
                }
            } else if let Change::PutEntry(entry) = row {
                let before = context.non_plain_entry(source, &entry.key)?;
                if before.is_some_and(|before| before.meta.is_final) != entry.meta.is_final {
                    publish.change.finals.insert(entry.key.clone(), !entry.meta.is_final);
                }
                publish
                    .unshielded_keys
                    .extend(entry.meta.is_final.then(|| entry.key.clone()));
            } else if let Change::PutRequest(request) = row
                && let Some(published) =
                    WithheldChange::for_request(request).filter(|published| published.index == index)
            {
                publish.change.request_id = published.request_id;
                publish.change.is_urgent = published.is_urgent;
                publish.change.temporary = published.temporary;
                find_needs(context, history, withheld, request, &mut publish.change).map_err(ApplyError::Storage)?;
            }
        }
        let keys: Vec<_> = publish.change.versions.keys().collect();
        publish.holders = context.view.key_holders_below(source, &keys);
        Ok(publish)
    }

    fn add_version<V: StateView>(
        &mut self,
        view: &V,
        history: &mut History<'_, V>,
        version: &Version,
    ) -> Result<(), V::Error> {
        let (namespace, key) = (&version.namespace, &version.key);
        let base = version.number - 1;
        let previous = view.version(namespace, key, base)?;
        let is_repeated = previous
            .as_ref()
            .is_some_and(|previous| previous.expiry.is_some() && previous.digest == version.digest);
        let repeated = is_repeated.then(|| history.top(namespace, key)).transpose()?;
        self.repeats.insert(repeated.map(|layer| layer.index));
        let previous = previous.and_then(|previous| previous.value);
        if previous
            .iter()
            .chain(&version.value)
            .any(|value| spring_may_merge(key, value))
        {
            self.unshielded_keys.insert(key.clone());
        }
        // `versions` has what readers get without the change, which is 0 if the key had no value. `bases` has the
        // previous version even if that was a deletion.
        self.change.versions.insert(key.clone(), previous.map_or(0, |_| base));
        self.change.bases.insert(key.clone(), base);
        Ok(())
    }

    /// Whether the leader found a view of the rollout of `path` invalid with this change.
    pub(super) fn conflicts_in(&self, path: &NamespacePath) -> bool {
        self.validated.is_some_and(|views| views.conflicts.contains(path))
    }

    /// Enters the change into `rollout`, the ledger of `owner`. It is normally queued, and started at once if it is
    /// urgent.
    ///
    /// It needs no stages if these readers cannot get it, or have its values already through an applied deploy or a
    /// temporary change. If that temporary change is still in its stages, the new one joins it there.
    pub(super) fn enter<V: StateView>(
        &self,
        context: &Context<'_, V>,
        history: &mut History<'_, V>,
        owner: &ConfigNamespace,
        rollout: &mut Rollout,
    ) -> ApplyResult<(), V> {
        let index = self.change.index;
        // The rollout has been removed, or the command has changed neither a value nor a `final` flag.
        if rollout.enabled_at.is_none() || self.change.keys().next().is_none() {
            return Ok(());
        }

        // An activation never waits. If it is invalid beside the changes that readers have, those return to the queue.
        if self.change.is_activation() && self.conflicts_in(&owner.path) {
            rollout.step_back(index);
        }

        let reach = self.reach(context, history, owner, rollout)?;
        let mut change = WithheldChange {
            hidden_by: reach.hidden_by,
            ..self.change.clone()
        };
        // Watched applications have the change already, so it has nothing to wait for.
        if rollout.scope == RolloutScope::Watch {
            change.needs.clear();
            change.hidden_by.clear();
        }
        // An ancestor's rollout decides for its descendants too whether a fix goes without the change that it corrects.
        if self
            .governor
            .as_ref()
            .is_some_and(|governor| owner.path.is_below(governor))
        {
            change.stop_waiting_for_corrected();
        }

        if !reach.is_reached {
            // The ledger must still learn that the change has overwritten keys of its earlier entries.
            if rollout.changes.iter().any(|earlier| earlier.shares_key_with(&change)) {
                accept_at_once(context, history, rollout, &change)?;
            }
            return Ok(());
        }

        // The pods of an applied deploy's `ConfigMap` have it already, so stages could protect only other readers. A
        // descendant's rollout treats it like any other change.
        if let Some(deploy) = self
            .deploy
            .filter(|deploy| deploy.is_applied && !owner.path.is_below(&change.namespace))
        {
            if !stages_other_readers(owner, rollout, deploy) {
                return accept_at_once(context, history, rollout, &change);
            }
            change.deployed_to = Some(deploy.config_map.clone());
            rollout.enqueue(change);
            // Whatever was rendered for the `ConfigMap` at the earlier revision lacks it.
            rollout.mark_moved(index);
            return Ok(());
        }

        // Making a temporary value permanent, or extending it, changes nothing for the readers that have it.
        if let Some(repeated) = self.repeated_change() {
            // The ledger no longer lists a temporary change that it has accepted.
            let Some(entry) = rollout.entries().find(|entry| entry.index == repeated) else {
                return accept_at_once(context, history, rollout, &change);
            };
            // An urgent change does not join an ordinary one, but is queued below so that it can go ahead.
            if (entry.is_running() || entry.is_paused()) && (entry.is_urgent || !change.is_urgent) {
                change.state = entry.state.clone();
                change.kept_by = entry.kept_by.clone().filter(|_| change.is_activation());
                rollout.enqueue(change);
                rollout.mark_switched(index);
                return Ok(());
            }
        }

        // A stage that tests only applied deploys starts again together with this deploy, which would otherwise wait
        // for it.
        if self.deploy.is_some() && change.namespace == owner.path {
            rollout.requeue_applied_deploys(index);
        }
        rollout.enqueue(change);
        self.start_if_urgent(context, owner, rollout);
        Ok(())
    }

    /// The log index of the one temporary change that already has all the values of this change.
    fn repeated_change(&self) -> Option<u64> {
        self.repeats
            .first()
            .copied()
            .flatten()
            .filter(|_| self.repeats.len() == 1)
    }

    /// Decides whether the change concerns the readers of `owner`. One that was published there always does, and one
    /// from a descendant only if `joins_ancestor` says so.
    ///
    /// An inherited change does unless lasting overrides shield these readers from all of its keys.
    pub(super) fn reach<V: StateView>(
        &self,
        context: &Context<'_, V>,
        history: &mut History<'_, V>,
        owner: &ConfigNamespace,
        rollout: &Rollout,
    ) -> ApplyResult<Reach, V> {
        let source = &self.change.namespace;
        let mut reach = Reach::default();
        if !owner.path.is_below(source) {
            reach.is_reached = owner.path == *source || self.joins_ancestor(owner, rollout);
            return Ok(reach);
        }

        let lineage = context.lineage(&owner.path)?;
        // The change cannot reach these readers if the rollout covers only the namespace's own keys, or if
        // `inherit: false` lies between the two namespaces.
        if !owner.rolls_out_inherited(rollout.scope)
            || inheritance_chain(iter_lineage(&lineage)).all(|provider| provider.path != *source)
        {
            return Ok(reach);
        }

        // If the change can still fail in an ancestor's rollout, this ledger must list it even where it is overridden,
        // because the override may go away.
        reach.is_reached = self.governor.is_some() || !self.change.finals.is_empty();
        // Most descendants override none of the keys, and then their ledgers are not needed.
        let withheld = LazyCell::new(|| Withheld::by(lineage.iter().rev()));
        let between = lineage.iter().take_while(|nearer| nearer.path.is_below(source));
        let holders: Vec<_> = between
            .filter(|nearer| self.holders.may_include(&nearer.path))
            .collect();
        for key in self.change.versions.keys() {
            let mut is_shielded = false;
            for nearer in &holders {
                if context.live_head(&nearer.path, key)?.is_none() {
                    continue;
                }
                // The stack has every state that the override can have for a reader. It shields only if all of them
                // have a value.
                let stack = history.stack(&nearer.path, key, &withheld);
                match stack.map_err(ApplyError::Storage)?.filter(Stack::may_lack_value) {
                    None => is_shielded = true,
                    Some(stack) => {
                        let hiding = stack
                            .changes()
                            .filter(|hiding| hiding.change.is_temporary() && !hiding.change.has_failed());
                        reach.hidden_by.extend(hiding.map(|hiding| hiding.change.index));
                    }
                }
            }

            let is_listed = || {
                rollout
                    .changes
                    .iter()
                    .any(|entry| entry.versions.contains_key(key) || entry.finals.contains_key(key))
            };
            reach.is_reached = reach.is_reached || !is_shielded || self.unshielded_keys.contains(key) || is_listed();
        }
        Ok(reach)
    }

    /// An ancestor's rollout leaves the changes of its descendants alone, unless one may depend on a change that it
    /// withholds. For urgent changes, the leader has checked whether they do.
    fn joins_ancestor(&self, owner: &ConfigNamespace, rollout: &Rollout) -> bool {
        if self.governor.as_ref() != Some(&owner.path) || self.change.is_activation() {
            return false;
        }
        if self.change.is_urgent {
            return self.conflicts_in(&owner.path);
        }
        let relates_keys = self
            .validated
            .is_some_and(|views| !views.read.cross_key_schemas.is_empty());
        let mut withheld = rollout.changes.iter();
        withheld.any(|entry| relates_keys || entry.namespace == self.change.namespace)
    }

    /// Starts an urgent change in its own namespace without waiting for the operator, unless it is invalid by itself.
    fn start_if_urgent<V: StateView>(&self, context: &Context<'_, V>, owner: &ConfigNamespace, rollout: &mut Rollout) {
        let WithheldChange { index, namespace, .. } = &self.change;
        let is_valid = self.change.is_activation() || !self.conflicts_in(namespace);
        if self.change.is_urgent
            && is_valid
            && owner.path == *namespace
            && let Some(plan) = owner.rollout_plan()
        {
            rollout.begin(&BTreeSet::from([*index]), *index);
            rollout.enter_stage(&plan, 0, *index, context.time);
        }
    }
}

/// Whether the rollout of `owner` has stages for readers of the applied `deploy` that do not use its `ConfigMap`.
fn stages_other_readers(owner: &ConfigNamespace, rollout: &Rollout, deploy: &PublishDeploy) -> bool {
    let Some(has_other_readers) = deploy.has_other_readers else {
        return false;
    };
    if owner.path != deploy.namespace || rollout.scope == RolloutScope::Watch {
        return false;
    }
    // It was validated together with the earlier deploys, so no reader may get it ahead of them unchecked.
    let follows_deploy = rollout.unfinished().any(|change| change.deployed_to.is_some());
    has_other_readers || follows_deploy || owner.rollout_plan().is_some_and(|plan| plan.stages_http_readers())
}

/// Makes `change` part of the last good values without any stage. It passes through the ledger so that it covers the
/// earlier entries for the same keys.
fn accept_at_once<V: StateView>(
    context: &Context<'_, V>,
    history: &mut History<'_, V>,
    rollout: &mut Rollout,
    change: &WithheldChange,
) -> ApplyResult<(), V> {
    rollout.changes.push(change.clone());
    rollout.accept(&BTreeSet::from([change.index]), change.index);
    if context.has(Feature::HiddenChanges) {
        rollout
            .forget_replaced_temporaries(history, change)
            .map_err(ApplyError::Storage)?;
    }
    Ok(())
}
