//! What changes in a cluster that works: who is a member, which pods run, how large the volumes are. One node at a time, and
//! only while the others do well.

use super::{lost, pods, recovery, scaling, volumes};
use crate::controllers::cluster::members::Members;
use crate::controllers::cluster::model::{Change, Observed};

/// Everything that differs from what the spec wants, the most urgent first.
pub(crate) fn next(observed: &Observed) -> Vec<Change> {
    let members = Members::of(observed);
    // A pod that does not run keeps nobody, and may be what everything else waits for.
    let idle = pods::replace_idle(observed);
    let joining = scaling::next(observed, members.as_ref());
    let is_settled = idle.is_none() && members.as_ref().is_none_or(Members::is_settled);
    let rolling = if is_settled {
        pods::roll(observed, members.as_ref())
    } else {
        None
    };
    let lost = lost::replace(observed, members.as_ref());
    let volumes = volumes::grow(observed);
    let recovered = recovery::renew_others(observed);
    [idle, recovered, lost, joining, rolling, volumes]
        .into_iter()
        .flatten()
        .collect()
}

#[cfg(test)]
pub(crate) mod tests;
