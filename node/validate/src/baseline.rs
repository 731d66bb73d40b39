//! Finds the values that a change is compared with while other changes of its keys are unsettled. Diffs and warnings
//! share these answers, which all come from [`History`].

use std::collections::BTreeSet;
use std::sync::Arc;

use confman_core::cluster_version::Feature;
use confman_core::entry::{Origin, VersionFailure};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::publish_request::RequestedChange;
use confman_core::rollout::HeldValues;
use confman_core::snapshot::{Snapshot, inheritance_layers};
use confman_core::unsettled::{Carried, Cause, Changed, History, Layer, Stack, Unsettled, View, Withheld};
use confman_core::value::ConfigValue;

use super::{Gate, MayRead};

/// Looks beneath the unsettled changes that concern one namespace.
pub struct Baseline<'a, V> {
    pub(crate) gate: &'a Gate<'a, V>,
    pub(crate) namespace: &'a NamespacePath,
    /// The namespace and the ancestors that it inherits from, nearest first.
    providers: Vec<NamespacePath>,
    history: History<'a, V>,
    withheld: Withheld,
    /// The namespace's own keys that `own_stack` has found to be settled.
    settled: BTreeSet<ConfigKey>,
}

impl<'a, V: Snapshot> Baseline<'a, V> {
    pub fn new(gate: &'a Gate<'a, V>, namespace: &'a NamespacePath) -> Result<Self, V::Error> {
        Ok(Self {
            gate,
            namespace,
            providers: inheritance_layers(gate.view.namespaces(), namespace),
            history: History::new(gate.view),
            withheld: Withheld::around(gate.view, namespace)?,
            settled: BTreeSet::new(),
        })
    }

    /// Returns the states that the namespace's own `key` can have for readers, or `None` if it has no unsettled change.
    pub(crate) fn own_stack(&mut self, key: &ConfigKey) -> Result<Option<Stack>, V::Error> {
        if self.settled.contains(key) {
            return Ok(None);
        }
        let stack = self.history.stack(self.namespace, key, &self.withheld)?;
        if stack.is_none() {
            self.settled.insert(key.clone());
        }
        Ok(stack)
    }

    /// Lists the stacks from which readers can get `key`, up to the first namespace that is sure to have a value.
    pub(crate) fn stacks(&mut self, key: &ConfigKey) -> Result<Vec<Stack>, V::Error> {
        let mut stacks = Vec::new();
        for provider in &self.providers {
            let stack = if provider == self.namespace && self.settled.contains(key) {
                None
            } else {
                self.history.stack(provider, key, &self.withheld)?
            };
            let has_value = match &stack {
                Some(stack) => stack.layers().all(|layer| layer.digest.is_some()),
                None => self.gate.view.live_head(provider, key)?.is_some(),
            };
            stacks.extend(stack);
            if has_value {
                break;
            }
        }
        Ok(stacks)
    }

    /// Returns whether any layer in the `stack` of `key` is a secret.
    pub(crate) fn has_secrets(&self, key: &ConfigKey, stack: &Stack) -> Result<bool, V::Error> {
        let owner = stack.namespace().unwrap_or(self.namespace);
        for layer in stack.layers() {
            let version = self.gate.view.version(owner, key, layer.number)?;
            if self.gate.has_secrets(&version) {
                return Ok(true);
            }
        }
        Ok(self.gate.is_secret_key(self.namespace, key))
    }

    /// Lists the changes in `stack` whose content `value` repeats ("carries"), oldest first. A
    /// secret is assumed to carry all of them, since comparing it would confirm a guess of one of its lines.
    pub(crate) fn carried_changes<'s>(
        &self,
        key: &ConfigKey,
        stack: &'s Stack,
        value: Option<&ConfigValue>,
    ) -> Result<Vec<&'s Unsettled>, V::Error> {
        if self.has_secrets(key, stack)? {
            return Ok(stack.unsettled.iter().rev().map(|(_, change)| &**change).collect());
        }
        self.history
            .carried_changes(stack.namespace().unwrap_or(self.namespace), key, stack, value)
    }

    /// Returns the namespace's own layer on the old side of the diff of `change`. It lies beneath temporary changes, and
    /// beneath the failed ones that `change` carries, so that the diff shows what is carried.
    pub(crate) fn old_layer(&mut self, change: &RequestedChange<'_>) -> Result<Layer, V::Error> {
        let key = change.key;
        let permanent = self.history.permanent_at(self.namespace, key, change.base_version)?;
        let Some(mut stack) = self.own_stack(key)? else {
            return Ok(permanent);
        };
        let carried = self.carried_changes(key, &stack, change.value)?;
        let failed = carried.into_iter().find(|carried| carried.change.has_failed());
        let failed_index = failed.map(|failed| failed.change.first_index);
        let Some(failed_index) = failed_index.filter(|index| *index <= permanent.index) else {
            return Ok(permanent);
        };
        stack.unsettled.retain(|(layer, _)| layer.index < failed_index);
        Ok(stack.lasting().clone())
    }

    /// Returns the value that the namespace inherits for `key` without the temporary and failed changes.
    pub(crate) fn permanent_inherited(&mut self, key: &ConfigKey) -> Result<Option<Origin>, V::Error> {
        let ancestors: Vec<_> = self.providers.iter().filter(|path| *path != self.namespace).collect();
        let mut passing = Vec::<Arc<Unsettled>>::new();
        for ancestor in &ancestors {
            if let Some(stack) = self.history.stack(ancestor, key, &self.withheld)? {
                let changes = stack.changes();
                passing.extend(
                    changes
                        .filter(|unsettled| unsettled.change.is_temporary() || unsettled.change.has_failed())
                        .cloned(),
                );
            }
        }
        let view = View {
            providers: ancestors,
            omitted: passing.iter().map(|unsettled| &unsettled.change).collect(),
        };
        self.history.effective_value(&view, key, |_, own| own)
    }

    /// Returns the effective value of `key` without the temporary and failed changes among its `stacks`.
    pub(crate) fn lasting_value(&mut self, key: &ConfigKey, stacks: &[Stack]) -> Result<Option<Origin>, V::Error> {
        let changes = stacks
            .iter()
            .flat_map(Stack::changes)
            .map(|unsettled| &unsettled.change);
        let view = View {
            providers: self.providers.iter().collect(),
            omitted: changes
                .filter(|change| change.is_temporary() || change.has_failed())
                .collect(),
        };
        self.history.effective_value(&view, key, |_, own| own)
    }

    /// Lists the remembered failures, own and inherited, that `value` repeats in whole or in part, and that no stack has
    /// any more. What applications already have does not count. A secret is compared only if `value` `is_stored` already.
    pub(crate) fn past_failures(
        &mut self,
        key: &ConfigKey,
        value: Option<&ConfigValue>,
        is_stored: bool,
    ) -> Result<Vec<(NamespacePath, VersionFailure)>, V::Error> {
        let mut repeated = Vec::new();
        let gate = self.gate;
        for provider in &self.providers {
            let outcomes = self.history.outcomes(provider, key)?;
            let is_secret =
                || gate.is_secret_key(provider, key) || value.is_some_and(|value| value.protection().is_some());
            if !outcomes.failures().is_empty() && (is_stored || !is_secret()) {
                let stack = self.history.stack(provider, key, &self.withheld)?;
                let settled = match &stack {
                    Some(stack) => stack.settled.clone(),
                    None => self.history.top(provider, key)?,
                };
                let good = self.history.value(provider, key, settled.number)?;
                for failure in outcomes.failures() {
                    let mut unsettled = stack.iter().flat_map(|stack| &stack.unsettled);
                    if unsettled.any(|(layer, listed)| layer.original == failure.version && listed.change.has_failed())
                    {
                        continue;
                    }
                    // A version stays a secret after its schema has stopped marking the key.
                    let failed = self.gate.view.version(provider, key, failure.version)?;
                    if !is_stored && self.gate.has_secrets(&failed) {
                        continue;
                    }
                    let is_same = value.map(ConfigValue::digest) == failure.digest && failure.digest != settled.digest;
                    let change = self
                        .history
                        .failed_change(provider, key, failure)?
                        .filter(|_| !is_secret() && value.is_some());
                    if is_same
                        || change
                            .is_some_and(|change| change.beyond(good.as_ref()).carried_by(value) != Carried::Nothing)
                    {
                        repeated.push((provider.clone(), failure.clone()));
                    }
                }
            }
            if value.is_none() || self.gate.view.live_head(provider, key)?.is_some() {
                break;
            }
        }
        Ok(repeated)
    }

    /// Describes `unsettled`, without naming a descendant that the caller may not read.
    pub(crate) fn describe(&self, unsettled: &Unsettled, may_read: MayRead<'_>) -> String {
        let change = &unsettled.change;
        match &unsettled.cause {
            Cause::Rollout(path) if path.is_below(self.namespace) && !may_read(path) => {
                let state = if change.has_failed() {
                    "failed in"
                } else {
                    "not finished"
                };
                format!("{} has {state} the rollout of a namespace below", change.id())
            }
            Cause::Rollout(_) | Cause::Temporary(_) => unsettled.to_string(),
        }
    }
}

/// Returns the version with which `key` has changed since version `base`, if it has.
pub fn superseding_version<V: Snapshot>(
    view: &V,
    namespace: &NamespacePath,
    key: &ConfigKey,
    base: u64,
) -> Result<Option<u64>, V::Error> {
    let last = last_version(view, namespace, key)?;
    if !view.has(Feature::UnsettledChanges)? {
        return Ok((last != base).then_some(last));
    }
    Ok(match History::new(view).changed_since(namespace, key, base)? {
        Changed::Permanently(layer) if layer.original > base => Some(layer.original),
        // Version `base` was undone, so the key is back at an older value. Report the key's last version.
        Changed::Permanently(_) => Some(last),
        Changed::No | Changed::Temporarily(_) => None,
    })
}

/// Returns the newest layer of `key` that is not temporary.
pub fn permanent_layer<V: Snapshot>(view: &V, namespace: &NamespacePath, key: &ConfigKey) -> Result<Layer, V::Error> {
    History::new(view).permanent_at(namespace, key, last_version(view, namespace, key)?)
}

/// Returns the permanent version of every key that a temporary change has written.
pub fn permanent_values<V: Snapshot>(view: &V) -> Result<HeldValues, V::Error> {
    let mut values = HeldValues::default();
    let mut history = History::new(view);
    for id in view.list_expiring_request_ids()? {
        let Some(request) = view.request(&id)? else {
            continue;
        };
        for change in request.effective_changes() {
            if let Some(stack) = history.stack(&request.namespace, change.key, &Withheld::default())? {
                let number = stack.settled.digest.map_or(0, |_| stack.settled.number);
                values.set_version(&request.namespace, change.key.clone(), number);
            }
        }
    }
    Ok(values)
}

fn last_version<V: Snapshot>(view: &V, namespace: &NamespacePath, key: &ConfigKey) -> Result<u64, V::Error> {
    Ok(view.entry(namespace, key)?.map_or(0, |entry| entry.last_version))
}
