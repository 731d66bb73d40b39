//! Collects the pending changes to a running cluster's membership, pods and volumes. Disruptive changes affect one node
//! at a time, and only while the others are healthy.

use super::{node_loss, pods, recovery, scaling, volumes};
use crate::controllers::cluster::members::Membership;
use crate::controllers::cluster::model::{Observed, PendingChange};

/// Most urgent first.
pub(crate) fn pending_changes(observed: &Observed) -> Vec<PendingChange> {
    let members = Membership::from_observed(observed);
    // Replacing a pod that is not running cannot hurt availability, and may unblock everything else.
    let idle = pods::replace_idle_pods(observed);
    let joining = scaling::next_change(observed, members.as_ref());
    let is_stable = idle.is_none() && members.as_ref().is_none_or(Membership::is_stable);
    let rolling = if is_stable {
        pods::rolling_update(observed, members.as_ref())
    } else {
        None
    };
    let lost = node_loss::replace_lost_volume(observed, members.as_ref());
    let volumes = volumes::expand(observed);
    let recovered = recovery::replace_old_cluster_pods(observed);
    [idle, recovered, lost, joining, rolling, volumes]
        .into_iter()
        .flatten()
        .collect()
}

#[cfg(test)]
pub(crate) mod tests;
