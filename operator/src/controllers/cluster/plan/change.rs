//! What changes in a cluster that works: who is a member, which pods run, how large the volumes are. One node at a time, and
//! only while the others do well.

use super::{node_loss, pods, recovery, scaling, volumes};
use crate::controllers::cluster::members::Membership;
use crate::controllers::cluster::model::{Observed, PendingChange};

/// Everything that differs from what the spec wants, the most urgent first.
pub(crate) fn pending_changes(observed: &Observed) -> Vec<PendingChange> {
    let members = Membership::from_observed(observed);
    // A pod that does not run keeps nobody, and may be what everything else waits for.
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
