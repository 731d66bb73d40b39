//! Collects the pending changes to a running cluster's membership, pods and volumes. Disruptive changes affect one node
//! at a time, and only while the others are healthy, except in a cold start.

use super::{cold_start, node_loss, pods, recovery, scaling, volumes};
use crate::controllers::cluster::members::Membership;
use crate::controllers::cluster::model::{Observed, PendingChange};

/// Returns the changes that are in progress or can start now, most urgent first.
pub(crate) fn pending_changes(observed: &Observed) -> Vec<PendingChange> {
    let members = Membership::from_observed(observed);
    // Replacing a pod that is not running cannot hurt availability, and may unblock everything else.
    let idle_replacement = pods::replace_idle_pods(observed);
    let scaling_change = scaling::next_change(observed, members.as_ref());
    let is_stable = idle_replacement.is_none() && members.as_ref().is_none_or(Membership::is_stable);
    let rolling_change = if is_stable {
        pods::plan_rolling_update(observed, members.as_ref())
    } else {
        None
    };
    let pod_change = if observed.is_below_floor() {
        cold_start::replace_pods(observed, rolling_change)
    } else {
        rolling_change
    };
    let lost_volume_change = node_loss::replace_lost_volume(observed, members.as_ref());
    let volume_expansion = volumes::plan_expansion(observed);
    let recovery_cleanup = recovery::replace_old_cluster_pods(observed);
    [
        idle_replacement,
        recovery_cleanup,
        lost_volume_change,
        scaling_change,
        pod_change,
        volume_expansion,
    ]
    .into_iter()
    .flatten()
    .collect()
}

#[cfg(test)]
pub(crate) mod tests;
