//! Finds the withheld changes that a request builds on. A request is served whole, so it must not start without them,
//! and it must not bring back their values after they have failed.
//!
//! A request can build on an earlier change in two ways. It *lists* that change's value if it repeats the key
//! unchanged, as each edit of a `ConfigSet` does. Or it writes a new value that carries the change, such as the next
//! edit of the same file. Either way, the earlier change goes into `needs`. If the request also replaces a part of it,
//! as a fix does, it goes into `corrects` too.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::apply::context::Context;
use crate::cluster_version::Feature;
use crate::entry::Version;
use crate::ids::ConfigKey;
use crate::publish_request::PublishRequest;
use crate::rollout::WithheldChange;
use crate::state::StateView;
use crate::unsettled::{Carried, History, Stack, Withheld};

/// Fills in the `needs` and `corrects` of `entry`, which stands for `request`.
pub(super) fn find_needs<V: StateView>(
    context: &Context<'_, V>,
    history: &mut History<'_, V>,
    withheld: &Withheld,
    request: &PublishRequest,
    entry: &mut WithheldChange,
) -> Result<(), V::Error> {
    // Before cluster version 6, nothing is recorded in `corrects`, and an urgent request needs nothing.
    let tells_fixes_apart = context.has(Feature::LastingFailures);
    if withheld.changes().is_empty() || (request.is_urgent() && !tells_fixes_apart) {
        return Ok(());
    }

    let mut replaced = BTreeSet::new();
    for change in request.changes() {
        let Some(stack) = history.stack(&request.namespace, change.key, withheld)? else {
            continue;
        };
        if change.is_unchanged {
            // The request needs the newest permanent change of a key that it lists. An urgent request does not wait for
            // it: it writes the withheld values that it lists itself, unless it lists every key of a `ConfigSet`.
            let listed = stack
                .unsettled
                .iter()
                .find(|(layer, _)| layer.temporary.is_none() && !request.is_urgent());
            entry
                .needs
                .extend(listed.map(|(layer, _)| (change.key.clone(), layer.index)));
            continue;
        }

        for (earlier, share) in history.carried_shares(&request.namespace, change.key, &stack, change.value)? {
            // `share` says how many of the earlier change's edits the new value keeps. If that change had failed before
            // the request was approved, the reviewers were warned, so the request need not wait for it.
            if share != Carried::Nothing && !earlier.failed_before_approval_of(request) {
                entry.needs.insert((change.key.clone(), earlier.change.index));
            }
            if share != Carried::All && tells_fixes_apart {
                replaced.insert(earlier.change.index);
            }
        }
    }

    entry.corrects = entry
        .needs
        .iter()
        .map(|(_, index)| *index)
        .filter(|index| replaced.contains(index))
        .collect();
    Ok(())
}

/// Like [`find_needs`], for a direct write. Those can be frequent, so it is compared only with the changes that some
/// readers have.
///
/// It starts together with the queued changes anyway, and its writer is warned of the failed ones.
pub(super) fn find_need_of_write<V: StateView>(
    history: &mut History<'_, V>,
    withheld: &Withheld,
    written: &Version,
) -> Result<Option<(ConfigKey, u64)>, V::Error> {
    let (namespace, key) = (&written.namespace, &written.key);
    let is_served = |change: &WithheldChange| {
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
    let base = |change: &WithheldChange| change.bases.get(key).copied().unwrap_or(0);
    // Treat the served changes as one, from the value before the oldest to the value of the newest. A change wrote the
    // version after its base.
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
