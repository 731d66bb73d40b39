//! Finds the withheld changes that a request builds on. A request is served whole, so it must not start without them,
//! and it must not bring back their values after they have failed.

use std::collections::BTreeSet;

use crate::ids::ConfigKey;
use crate::publish_request::PublishRequest;
use crate::state::StateView;
use crate::unsettled::{History, Withheld};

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
