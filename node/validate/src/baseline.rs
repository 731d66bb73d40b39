//! Finds the values that a change is compared with. Diffs, approver rules and warnings all start from
//! [`History::last_good_as_of`].
//!
//! The published value is often the wrong one to compare with: it may be
//! [unsettled](confman_core::unsettled::Unsettled). [`Baseline`] finds the last good value instead.
//!
//! See `docs/adr/0043-unsettled-changes.md`.

use std::collections::{BTreeMap, BTreeSet};

use confman_core::entry::{Origin, VersionFailure};
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::places::Edits;
use confman_core::publish_request::{PublishRequest, RequestedChange};
use confman_core::request_names::{ById, RequestNames};
use confman_core::rollout::EarlierValues;
use confman_core::snapshot::{Snapshot, inheritance_layers};
use confman_core::unsettled::{Cause, Changed, History, Layer, Stack, Unsettled, View, Withheld};
use confman_core::value::ConfigValue;

use super::relations::{Delivery, Intent};
use super::remains::Remains;
use super::{Gate, MayRead};

/// Looks beneath the unsettled changes that concern one namespace.
///
/// A key's *last good* value is the newest permanent layer of its [`Stack`] that has not failed. If `pool` was 20, and
/// 999 then failed in the canary, a request for 30 is shown as a change from 20.
pub struct Baseline<'a, V> {
    pub(crate) gate: &'a Gate<'a, V>,
    pub(crate) namespace: &'a NamespacePath,
    /// What messages call the requests of those changes.
    pub(crate) names: &'a dyn RequestNames,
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
            names: &ById,
            providers: inheritance_layers(gate.view.namespaces(), namespace),
            history: History::new(gate.view),
            withheld: Withheld::around(gate.view, namespace)?,
            settled: BTreeSet::new(),
        })
    }

    /// Makes messages call requests by their `names` instead of their IDs.
    #[must_use]
    pub fn with_names(mut self, names: &'a dyn RequestNames) -> Self {
        self.names = names;
        self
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

    /// Returns the namespace's own layer on the old side of the diff of `change`. Later failures do not alter the diff of
    /// a published request.
    pub(crate) fn old_layer(
        &mut self,
        request: &PublishRequest,
        change: &RequestedChange<'_>,
    ) -> Result<Layer, V::Error> {
        self.history.last_good_as_of(
            self.namespace,
            change.key,
            change.base_version,
            request.published_index(),
        )
    }

    /// Returns the last good value that the namespace inherits for `key`.
    pub(crate) fn last_good_inherited(&mut self, key: &ConfigKey) -> Result<Option<Origin>, V::Error> {
        let ancestors = self.providers.iter().filter(|path| *path != self.namespace);
        last_good_among(self.gate.view, &mut self.history, ancestors.collect(), key)
    }

    /// Returns the last good value of `key`, own or inherited.
    pub(crate) fn last_good_effective(&mut self, key: &ConfigKey) -> Result<Option<Origin>, V::Error> {
        last_good_among(self.gate.view, &mut self.history, self.providers.iter().collect(), key)
    }

    /// Returns what the change of `layer` in `stack` has edited, and what `value` has left of it. The caller makes sure
    /// that neither is secret.
    pub(crate) fn compare_with_layer(
        &mut self,
        key: &ConfigKey,
        stack: &Stack,
        layer: &Layer,
        value: Option<&ConfigValue>,
    ) -> Result<(Edits, Remains), V::Error> {
        let owner = stack.namespace().unwrap_or(self.namespace);
        let beneath = stack
            .layers()
            .find(|other| other.original < layer.original && other.digest != layer.digest);
        let before = self.own_or_inherited(owner, key, beneath.unwrap_or(&stack.settled))?;
        let settled = self.own_or_inherited(owner, key, &stack.settled)?;
        let after = self.history.value(owner, key, layer.number)?;
        let edits = Edits::between(key, before.as_ref(), after.as_ref());
        let remains = Remains::find(&edits, value, settled.as_ref());
        Ok((edits, remains))
    }

    /// Loads the value of `layer` or, if the namespace itself has none there, the inherited one unless that is secret.
    fn own_or_inherited(
        &mut self,
        owner: &NamespacePath,
        key: &ConfigKey,
        layer: &Layer,
    ) -> Result<Option<ConfigValue>, V::Error> {
        if layer.digest.is_none()
            && owner == self.namespace
            && let Some(origin) = self.last_good_inherited(key)?
        {
            let version = self.gate.view.version(&origin.namespace, key, origin.version)?;
            return Ok(version
                .filter(|version| !self.gate.is_secret(version))
                .and_then(|version| version.value));
        }
        self.history.value(owner, key, layer.number)
    }

    /// Lists the failed versions of `key`, own and inherited, with what `value` keeps of each. Failures that are still
    /// in a stack are left out, since the caller reports those from there.
    ///
    /// `is_stored` is true if `value` is that of an earlier version. Otherwise a secret is not compared, because the
    /// result would confirm a guess.
    pub(crate) fn past_failures(
        &mut self,
        key: &ConfigKey,
        value: Option<&ConfigValue>,
        is_stored: bool,
    ) -> Result<Vec<(NamespacePath, VersionFailure, Remains)>, V::Error> {
        let mut repeated = Vec::new();
        let gate = self.gate;
        for provider in &self.providers {
            let outcomes = self.history.outcomes(provider, key)?;
            let is_secret =
                || gate.is_secret_key(provider, key) || value.is_some_and(|value| value.protection().is_some());
            if !outcomes.failures().is_empty() && (is_stored || !is_secret()) {
                let stack = self.history.stack(provider, key, &self.withheld)?;
                let last_good = last_good_layer(gate.view, &mut self.history, provider, key)?;
                let good = gate.view.version(provider, key, last_good.number)?;
                let good = good
                    .filter(|version| !gate.is_secret(version))
                    .and_then(|version| version.value);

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

                    // Repeating the failed value exactly counts as keeping it, unless the last good value is the same.
                    let is_same =
                        value.map(ConfigValue::digest) == failure.digest && failure.digest != last_good.digest;
                    let edits = self.history.failed_edits(provider, key, failure)?;
                    let edits = edits.filter(|_| !is_secret() && value.is_some() && !failure.are_edits_delivered);
                    let mut remains = edits.map_or_default(|edits| Remains::find(&edits, value, good.as_ref()));
                    remains.is_kept |= is_same;
                    repeated.push((provider.clone(), failure.clone(), remains));
                }
            }

            // A deletion, or a provider that has the key, ends the search.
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
                format!(
                    "{} has {state} the rollout of a namespace below",
                    change.id_in(self.names)
                )
            }
            Cause::Rollout(_) | Cause::Temporary(_) => unsettled.describe(self.names),
        }
    }
}

pub(crate) fn last_good_layer<V: Snapshot>(
    view: &V,
    history: &mut History<'_, V>,
    namespace: &NamespacePath,
    key: &ConfigKey,
) -> Result<Layer, V::Error> {
    history.last_good_at(namespace, key, last_version(view, namespace, key)?)
}

/// Resolves `key` through the last good layers of `providers`, which are given nearest first.
fn last_good_among<V: Snapshot>(
    state: &V,
    history: &mut History<'_, V>,
    providers: Vec<&NamespacePath>,
    key: &ConfigKey,
) -> Result<Option<Origin>, V::Error> {
    let mut origins = BTreeMap::new();
    for &provider in &providers {
        let layer = last_good_layer(state, history, provider, key)?;
        if let Some(digest) = layer.digest {
            origins.insert(
                provider.clone(),
                Origin {
                    namespace: provider.clone(),
                    version: layer.number,
                    digest,
                },
            );
        }
    }
    let view = View {
        providers,
        omitted: Vec::new(),
    };
    history.effective_value(&view, key, |provider, (_, is_final)| {
        (origins.get(provider).cloned(), is_final)
    })
}

/// Lists the values that an edit replaces along with the `published` one: the last good value, and the temporary ones that
/// it ends. A setting that differs from any of them needs its approver, as it would under a key of its own.
pub(crate) fn replaced_values<V: Snapshot>(
    history: &mut History<'_, V>,
    key: &ConfigKey,
    published: Option<&Origin>,
    intent: Intent<'_>,
) -> Result<Vec<Option<ConfigValue>>, V::Error> {
    let Some(Origin { namespace, version, .. }) = published else {
        return Ok(vec![None]);
    };
    let mut numbers = BTreeSet::from([*version]);
    // An undo or expiry is compared only with the published value.
    if !matches!(intent.delivery, Delivery::Ending(_)) {
        numbers.insert(history.last_good_at(namespace, key, *version)?.number);
    }
    if matches!(intent.delivery, Delivery::Ordinary | Delivery::Urgent) {
        let mut layer = history.at(namespace, key, *version)?;
        while layer.temporary.is_some() {
            numbers.insert(layer.number);
            layer = history.at(namespace, key, layer.original.saturating_sub(1))?;
        }
    }
    numbers
        .into_iter()
        .map(|number| history.value(namespace, key, number))
        .collect()
}

/// Returns the version with which `key` has changed since version `base`, if it has.
pub fn superseding_version<V: Snapshot>(
    view: &V,
    namespace: &NamespacePath,
    key: &ConfigKey,
    base: u64,
) -> Result<Option<u64>, V::Error> {
    let last = last_version(view, namespace, key)?;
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

/// Returns the permanent version of every key of `path` and its ancestors that a temporary change has written.
pub fn permanent_values_of<V: Snapshot>(view: &V, path: &NamespacePath) -> Result<EarlierValues, V::Error> {
    let mut ids = Vec::new();
    for owner in path.self_and_ancestors() {
        ids.extend(view.expiring_ids_in(&owner)?);
    }

    let mut values = EarlierValues::default();
    let mut history = History::new(view);
    for id in ids {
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
