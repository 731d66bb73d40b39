//! Keeps the failed changes of a projection out of later rollouts, for as long as they stay published.
//!
//! A change that fails without being undone is still the live value, so the next content would carry it to the pods
//! again. The nodes are therefore asked to render the content without it. Here, such a change is called *held*, which
//! has nothing to do with a held `ConfigMap`. The annotation `confman.io/retry-rollout` puts it back into the content.

use confman_api::projection::Publication;
use confman_crds::{ConfigNamespace, FailedChange, ROLLOUT_RETRY_ANNOTATION, RolloutStatus};
use kube::ResourceExt as _;

use super::deferred;
use super::history::MAX_CHANGES;
use super::observed::Observed;
use crate::rollout_phase::{RolloutPhase, last_good_revision, phase, saturating_i64};

/// Returns the log index after which the planner needs the publications.
pub(super) fn publications_start(status: &RolloutStatus) -> i64 {
    let failed = status.failed.iter().map(|it| it.revision - 1);
    let deferred = status.deferred.iter().map(|index| index - 1);
    failed.chain(deferred).fold(last_good_revision(status), i64::min)
}

pub(super) fn is_retry_requested(owner: &ConfigNamespace, handled: Option<&String>) -> bool {
    let retry = owner.annotations().get(ROLLOUT_RETRY_ANNOTATION);
    retry.is_some() && retry != handled
}

fn find_published<'a>(publications: &'a [Publication], failed: &FailedChange) -> Option<&'a Publication> {
    let found = publications
        .iter()
        .find(|it| saturating_i64(it.index) == failed.revision);
    found.filter(|it| !it.is_undone)
}

/// Returns whether the change at log `index` is an activation that has not ended. A failure never leaves one out.
pub(super) fn is_activation(all: &[Publication], index: i64) -> bool {
    all.iter()
        .any(|found| found.is_activation && !found.is_undone && saturating_i64(found.index) == index)
}

/// Returns the log indexes of the changes to leave out of the content. The content that has failed stays the rollout's
/// own until something else is published, so that its status keeps describing the failure.
fn changes_to_hold(owner: &ConfigNamespace, status: &RolloutStatus, all: &[Publication]) -> Vec<i64> {
    if is_retry_requested(owner, status.retry_annotation.as_ref()) {
        return Vec::new();
    }
    // An activation must go on without the changes that have failed beside it.
    let has_activation = status.changes.iter().any(|index| is_activation(all, *index));
    let is_held = |failed: &&FailedChange| {
        let is_followed = all.iter().any(|it| saturating_i64(it.index) > failed.content_revision);
        let is_followed = is_followed || status.held.contains(&failed.revision) || !status.deferred.is_empty();
        let awaits_undo = |it: &Publication| {
            let mut pending = status.stages.iter().flat_map(|stage| &stage.pending_undos);
            it.request_id
                .as_ref()
                .is_some_and(|id| pending.any(|it| it == id.as_str()))
        };
        !failed.retrying
            && (is_followed || has_activation)
            && find_published(all, failed).is_some_and(|it| !awaits_undo(it))
    };
    status.failed.iter().filter(is_held).map(|it| it.revision).collect()
}

/// The changes to leave out of the content.
#[derive(Default, PartialEq, Eq)]
pub(super) struct LeftOut {
    failed: Vec<i64>,
    deferred: Vec<i64>,
}

impl LeftOut {
    pub(super) fn choose(owner: &ConfigNamespace, status: &RolloutStatus, all: &[Publication]) -> Self {
        Self {
            failed: changes_to_hold(owner, status, all),
            deferred: deferred::changes_to_defer(status, all),
        }
    }

    pub(super) fn indexes(&self) -> Vec<u64> {
        let all = self.failed.iter().chain(&self.deferred);
        all.map(|index| index.unsigned_abs()).collect()
    }

    /// Splits `all` into the failed changes that are left out, and the publications that the content has.
    pub(super) fn split(
        self,
        status: &mut RolloutStatus,
        all: Vec<Publication>,
    ) -> (Vec<Publication>, Vec<Publication>) {
        let considered = deferred::record(status, all, self.deferred).into_iter();
        considered.partition(|it| self.failed.contains(&saturating_i64(it.index)))
    }
}

/// Forgets the failed changes that are no longer published, or whose values can no longer come back.
pub(super) fn forget_resolved(observed: &Observed<'_>, status: &mut RolloutStatus) {
    let publications = [observed.publications.as_slice(), &observed.held].concat();
    let is_complete = phase(status) == RolloutPhase::Complete;
    status.failed.retain_mut(|failed| {
        let found = find_published(&publications, failed);
        failed.replaced = found.is_some_and(|it| it.replaced_keys >= it.projected_keys + it.withheld_keys);
        let is_retried = failed.retrying && is_complete && !status.held.contains(&failed.revision);
        found.is_some() && !is_retried
    });
    if is_complete && status.failed.iter().all(|it| it.replaced) {
        status.failed.clear();
    }
    status
        .held
        .retain(|held| status.failed.iter().any(|it| it.revision == *held));
}

/// Records the changes in the content if a stage has blamed them.
pub(super) fn record_failed(observed: &Observed<'_>, status: &mut RolloutStatus) {
    let Some(stage) = status.stages.iter().find(|it| it.change_blamed && it.failure.is_some()) else {
        return;
    };
    let retried = status
        .failed
        .iter()
        .filter(|it| it.retrying && !status.held.contains(&it.revision));
    let revisions: Vec<_> = retried
        .map(|it| it.revision)
        .chain(status.changes.iter().copied())
        .filter(|index| !is_activation(&observed.publications, *index))
        .collect();
    for revision in revisions {
        let failed = FailedChange {
            revision,
            content_revision: status.revision,
            message: stage.failure.clone().unwrap_or_default(),
            failed_pods: stage.failed_pods,
            retrying: false,
            replaced: false,
        };
        match status.failed.iter_mut().find(|it| it.revision == revision) {
            Some(known) => {
                *known = FailedChange {
                    replaced: known.replaced,
                    ..failed
                };
            }
            None => status.failed.push(failed),
        }
    }
    status.failed.drain(..status.failed.len().saturating_sub(MAX_CHANGES));
}
