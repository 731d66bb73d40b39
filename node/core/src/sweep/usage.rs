//! Finds the values that are served now or will be again, which no sweep may remove.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use crate::cluster_version::Feature;
use crate::digest::Digest;
use crate::entry::Version;
use crate::ids::{ConfigKey, NamespacePath, RequestId};
use crate::rollout_settings::RolloutScope;
use crate::state::StateView;
use crate::unsettled::{History, Stack};

/// The open request that has each value, and whether that is a standby change.
type ProposedValues = BTreeMap<(ConfigKey, Digest), (RequestId, bool)>;

/// Tells which values are in use in one state. It loads each namespace's open requests only once.
pub struct Usage<'v, V> {
    pub(super) view: &'v V,
    history: History<'v, V>,
    proposed: BTreeMap<NamespacePath, ProposedValues>,
}

impl<'v, V: StateView> Usage<'v, V> {
    pub const fn new(view: &'v V) -> Self {
        Self {
            view,
            history: History::new(view),
            proposed: BTreeMap::new(),
        }
    }

    /// Says why the value with `digest` is in use at `key`, and how to end that.
    pub(crate) fn find(
        &mut self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        digest: Digest,
    ) -> Result<Option<String>, V::Error> {
        let (view, path) = (self.view, namespace.join(key));
        let is_it = |version: Option<Version>| version.is_some_and(|it| it.digest == Some(digest));

        let live = view.live_head(namespace, key)?;
        if live.is_some_and(|it| it.digest == Some(digest)) {
            return Ok(Some(format!(
                "it is the live value of {path}; publish another value or delete the key first"
            )));
        }

        let last = view.entry(namespace, key)?.map_or(0, |it| it.last_version);
        if is_it(view.permanent_version(namespace, key, last)?) {
            return Ok(Some(format!(
                "{path} returns to it when a temporary change ends; publish another value first"
            )));
        }

        if let Some(stack) = unsettled_stack(view, &mut self.history, namespace, key)? {
            let mut beneath = stack.changes().zip(stack.layers().skip(1));
            if let Some((above, _)) = beneath.find(|(_, layer)| layer.digest == Some(digest)) {
                return Ok(Some(format!(
                    "applications can still get it as {path}, because {above}"
                )));
            }
        }

        for number in earlier_versions(view, namespace, key)? {
            if is_it(view.version(namespace, key, number)?) {
                return Ok(Some(format!(
                    "a rollout still serves it as {path}; let the rollout of its replacement finish first"
                )));
            }
        }

        if let Some(owner) = rollout_with_snapshots(view, namespace)? {
            return Ok(Some(format!(
                "the rollout of {owner} is from before cluster version 5, and could restore {path} from a snapshot ConfigMap; \
                 revert or accept its unfinished changes first"
            )));
        }

        Ok(self.find_request(namespace, key, digest)?.map(|(id, is_standby)| {
            let kind = if *is_standby { "standby change" } else { "open request" };
            format!("the {kind} {id} has it for {path}; withdraw or reject that first")
        }))
    }

    fn find_request(
        &mut self,
        namespace: &NamespacePath,
        key: &ConfigKey,
        digest: Digest,
    ) -> Result<Option<&(RequestId, bool)>, V::Error> {
        let proposed = match self.proposed.entry(namespace.clone()) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(vacant) => {
                let mut proposed = BTreeMap::new();
                for id in self.view.open_requests_in(namespace)? {
                    let Some(request) = self.view.request(&id)? else {
                        continue;
                    };
                    let values = request
                        .changes()
                        .filter_map(|it| Some((it.key.clone(), it.value?.digest())));
                    proposed.extend(values.map(|value| (value, (id.clone(), request.is_standby()))));
                }
                vacant.insert(proposed)
            }
        };
        Ok(proposed.get(&(key.clone(), digest)))
    }
}

/// Finds a namespace that projects the values of `namespace` in a rollout that the operator has not handed over. The
/// nodes do not know what its snapshots hold. The operator deletes them at the handover.
fn rollout_with_snapshots<V: StateView>(
    view: &V,
    namespace: &NamespacePath,
) -> Result<Option<NamespacePath>, V::Error> {
    if !view.has(Feature::ErasurePlaces)? {
        return Ok(None);
    }
    let mut projecting = view.namespaces_below(namespace)?;
    projecting.retain(|below| below.rolls_out_inherited(RolloutScope::ConfigMaps));
    projecting.extend(view.namespace(namespace)?);
    for found in projecting {
        let is_handed_over = found
            .active_rollout()
            .is_some_and(|rollout| rollout.scope.has_config_maps());
        if !is_handed_over && found.claim.is_some() && !found.settings.rollout_settings().rollouts.is_empty() {
            return Ok(Some(found.path.clone()));
        }
    }
    Ok(None)
}

/// The versions of `key` that any rollout serves instead of the live one, and those that they return to.
pub(super) fn earlier_versions<V: StateView>(
    view: &V,
    namespace: &NamespacePath,
    key: &ConfigKey,
) -> Result<Vec<u64>, V::Error> {
    let mut related = view.namespaces_below(namespace)?;
    for path in namespace.self_and_ancestors() {
        related.extend(view.namespace(&path)?);
    }
    let rollouts = related.iter().filter_map(|it| it.active_rollout());
    let changes = rollouts
        .flat_map(|it| &it.changes)
        .filter(|it| it.namespace == *namespace);
    let mut numbers = Vec::new();
    for number in changes.filter_map(|it| it.versions.get(key)).filter(|it| **it > 0) {
        numbers.push(*number);
        numbers.extend(view.permanent_version(namespace, key, *number)?.map(|it| it.number));
    }
    Ok(numbers)
}

/// The states that `key` can have, if it is unsettled. Before cluster version 5, only [`earlier_versions`] are known.
pub(super) fn unsettled_stack<V: StateView>(
    view: &V,
    history: &mut History<'_, V>,
    namespace: &NamespacePath,
    key: &ConfigKey,
) -> Result<Option<Stack>, V::Error> {
    if !view.has(Feature::UnsettledChanges)? {
        return Ok(None);
    }
    let withheld = history.withheld_around(namespace)?;
    history.stack(namespace, key, &withheld)
}
