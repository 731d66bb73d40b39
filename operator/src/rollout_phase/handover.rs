//! Reads what `status.rollouts` records of the projections' rollouts that the nodes' ledger has not taken over.
//!
//! A revision is a log index. A change is *unproven* unless it is part of the last good files, which have passed every
//! stage.

use confman_crds::{ConfigNamespaceStatus, RolloutStatus};

use super::covers_all;

/// Returns the rollouts of projections that await their handover to the ledger.
pub(crate) fn unadopted_rollouts(status: &ConfigNamespaceStatus) -> &[RolloutStatus] {
    if covers_all(status) { &[] } else { &status.rollouts }
}

/// Returns whether `rollout` is from release 0.2, whose nodes stored no rollout settings, and is not known to be good.
///
/// Nodes that get such settings for the first time take the published values for good ones, without a handover. So the
/// settings are not declared until the handover has recorded `lastGood`.
pub(crate) const fn is_undeclared(rollout: &RolloutStatus) -> bool {
    !rollout.stages.is_empty() && rollout.last_good.is_none()
}

/// Returns the revision of the last good files. A status from release 0.2 has it only for each stage.
pub(crate) fn last_good_revision(rollout: &RolloutStatus) -> i64 {
    let passed = rollout.stages.iter().map(|stage| stage.delivered_revision).min();
    let good = rollout.last_good.as_ref().map(|good| good.revision);
    good.or(passed).unwrap_or(rollout.revision)
}

pub(crate) fn is_unproven(rollout: &RolloutStatus, revision: i64) -> bool {
    (revision > last_good_revision(rollout) && !rollout.delivered_early.contains(&revision))
        || rollout.deferred.contains(&revision)
        || rollout.failed.iter().any(|failed| failed.revision == revision)
}

/// Returns the unproven changes that `rollout` names.
pub(crate) fn unproven_revisions(rollout: &RolloutStatus) -> impl Iterator<Item = i64> {
    let failed = rollout.failed.iter().map(|failed| &failed.revision);
    let named = rollout.changes.iter().chain(&rollout.deferred).chain(failed);
    named.copied().filter(|revision| is_unproven(rollout, *revision))
}
