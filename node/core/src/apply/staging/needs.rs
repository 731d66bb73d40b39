//! Finds the withheld changes that a request builds on. A request is served whole, so it must not start without them,
//! and it must not bring back their values after they have failed.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::entry::Version;
use crate::ids::ConfigKey;
use crate::publish_request::PublishRequest;
use crate::rollout::HeldChange;
use crate::state::StateView;
use crate::unsettled::{History, Stack, Withheld};

/// Lists the keys of `request`, each with the log index of a withheld change whose value it lists or carries.
pub(super) fn find_needs<V: StateView>(
    history: &mut History<'_, V>,
    withheld: &Withheld,
    request: &PublishRequest,
) -> Result<BTreeSet<(ConfigKey, u64)>, V::Error> {
    let mut needs = BTreeSet::new();
    // An urgent request never waits. It writes the withheld values that it lists.
    if request.is_urgent() || withheld.changes().is_empty() {
        return Ok(needs);
    }
    for change in request.changes() {
        let Some(stack) = history.stack(&request.namespace, change.key, withheld)? else {
            continue;
        };
        if change.is_unchanged {
            let listed = stack.unsettled.iter().find(|(layer, _)| layer.temporary.is_none());
            needs.extend(listed.map(|(layer, _)| (change.key.clone(), layer.index)));
            continue;
        }
        for carried in history.carried_changes(&request.namespace, change.key, &stack, change.value)? {
            let is_approved_again = carried.failed_before_approval_of(request);
            needs.extend((!is_approved_again).then(|| (change.key.clone(), carried.change.index)));
        }
    }
    Ok(needs)
}

/// Like [`find_needs`], for a direct write. Those can be frequent, so it is compared only with what is being served: it
/// starts together with the queued changes, and its writer is warned of the failed ones.
pub(super) fn find_need_of_write<V: StateView>(
    history: &mut History<'_, V>,
    withheld: &Withheld,
    written: &Version,
) -> Result<Option<(ConfigKey, u64)>, V::Error> {
    let (namespace, key) = (&written.namespace, &written.key);
    let is_served = |change: &HeldChange| {
        (change.is_running() || change.is_paused())
            && change.namespace == *namespace
            && change.versions.contains_key(key)
    };
    let mut served = withheld
        .changes()
        .iter()
        .filter(|unsettled| is_served(&unsettled.change));
    let Some(oldest) = served.next() else { return Ok(None) };
    let newest = served.next_back().unwrap_or(oldest);
    let base = |change: &HeldChange| change.bases.get(key).copied().unwrap_or(0);
    let stack = Stack {
        unsettled: vec![(
            history.at(namespace, key, base(&newest.change) + 1)?,
            Arc::clone(newest),
        )],
        settled: history.at(namespace, key, base(&oldest.change))?,
    };
    let carried = history.carried_changes(namespace, key, &stack, written.value.as_ref())?;
    Ok(carried.first().map(|unsettled| (key.clone(), unsettled.change.index)))
}
