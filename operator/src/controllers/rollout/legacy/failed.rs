//! Keeps the failed changes of a projection out of later rollouts, for as long as they stay published.
//!
//! This is part of the `legacy` planner, which keeps a rollout's state in the status of the `ConfigNamespace`. It runs
//! before cluster version 5, and afterwards until its changes have settled and the nodes take the rollout over.
//!
//! *Content* is the rendered files of a projection. A change that fails without being undone is still the live value,
//! so the next content would carry it to the pods again. The nodes are therefore asked to render the content without
//! it. Here, such a change is called *held*, which has nothing to do with a held `ConfigMap`. A new value of the
//! annotation `confman.io/retry-rollout` puts it back into the content. A *deferred* change is left out too, but has
//! not failed: it waits behind an undo or an urgent change, or for an ancestor's rollout.
//!
//! A `Publication` is a change or an undo in the nodes' log. Every `index` and `revision` here is a position in that
//! log. Suppose that changes 10 and 11 are rolled out together. `status.changes` lists both, and `status.revision`, the
//! position at which the content was rendered, is 11. If they fail, `status.failed` gets two entries, with `revision`
//! 10 and 11, and both with `content_revision` 11. Once change 12 is published, it is rolled out without them, and
//! `status.held` lists 10 and 11.
//!
//! Each reconcile calls `LeftOut::choose` before it fetches the content, and `LeftOut::split` afterwards. The planner
//! then calls `record_failed` and `forget_resolved`.

use confman_api::projection::Publication;
use confman_crds::{ConfigNamespace, FailedChange, ROLLOUT_RETRY_ANNOTATION, RolloutStatus};
use kube::ResourceExt as _;

use super::deferred;
use super::history::MAX_CHANGES;
use super::observed::Observed;
use crate::rollout_phase::{RolloutPhase, last_good_revision, phase, saturating_i64};

/// Returns the log index after which the planner needs the publications: that of the last good content, or an earlier
/// one so that every failed and deferred change is listed.
pub(super) fn publications_start(status: &RolloutStatus) -> i64 {
    let failed = status.failed.iter().map(|it| it.revision - 1);
    let deferred = status.deferred.iter().map(|index| index - 1);
    failed.chain(deferred).fold(last_good_revision(status), i64::min)
}

/// Returns whether the retry annotation is set, and differs from `handled`, the last value that the planner acted on.
pub(super) fn is_retry_requested(owner: &ConfigNamespace, handled: Option<&String>) -> bool {
    let retry = owner.annotations().get(ROLLOUT_RETRY_ANNOTATION);
    retry.is_some() && retry != handled
}

/// Returns the publication of `failed`; `None` if it was undone, or the nodes no longer list it.
fn find_published<'a>(publications: &'a [Publication], failed: &FailedChange) -> Option<&'a Publication> {
    let found = publications
        .iter()
        .find(|it| saturating_i64(it.index) == failed.revision);
    found.filter(|it| !it.is_undone)
}

/// Returns whether the change at log `index` activates a standby change, and has not ended. The operator never takes an
/// activation back, so it is never recorded as failed or held.
pub(super) fn is_activation(all: &[Publication], index: i64) -> bool {
    all.iter()
        .any(|found| found.is_activation && !found.is_undone && saturating_i64(found.index) == index)
}

/// Returns the log indexes of the failed changes to leave out of the content. `all` has the publications after
/// `publications_start`.
///
/// A failed change is held only once something else has to be rolled out. Leaving it out gives new content, and new
/// content clears the failures of the stages, so the status would stop describing what went wrong. Until then, it is
/// the revert of the stages to the last good content that protects the pods.
fn changes_to_hold(owner: &ConfigNamespace, status: &RolloutStatus, all: &[Publication]) -> Vec<i64> {
    // The planner has yet to see this retry and set `retrying`, but the content must already have the changes.
    if is_retry_requested(owner, status.retry_annotation.as_ref()) {
        return Vec::new();
    }
    // An activation in the current content must go on without the changes that have failed beside it.
    let has_activation = status.changes.iter().any(|index| is_activation(all, *index));
    let is_held = |failed: &&FailedChange| {
        let has_later_entry = all.iter().any(|it| saturating_i64(it.index) > failed.content_revision);
        // Other content follows the failed one if something was published after it, if the change is held already, or
        // if a deferred change awaits its turn. That one can be older than the failed content.
        let is_followed = has_later_entry || status.held.contains(&failed.revision) || !status.deferred.is_empty();
        // `pending_undos` has the requests that the operator has yet to undo because of the failure. The planner looks
        // for them among the publications that are not held, and would drop the undo of a held one.
        let awaits_undo = |it: &Publication| {
            let mut pending = status.stages.iter().flat_map(|stage| &stage.pending_undos);
            it.request_id
                .as_ref()
                .is_some_and(|id| pending.any(|it| it == id.as_str()))
        };
        // Hold it unless someone has asked to retry it, nothing else needs to be rolled out, it is no longer published,
        // or it is about to be undone.
        !failed.retrying
            && (is_followed || has_activation)
            && find_published(all, failed).is_some_and(|it| !awaits_undo(it))
    };
    status.failed.iter().filter(is_held).map(|it| it.revision).collect()
}

/// The log indexes of the changes to leave out of the content. `failed` has only those that are held.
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

    /// Records the deferred changes in `status`, and splits `all` into the held changes and the publications that the
    /// planner considers.
    ///
    /// If a deferred change gets its turn after later ones have passed, this also moves `status.last_good` back to
    /// before it, so that it can be blamed, and lists those later ones in `status.delivered_early`. They and the
    /// deferred changes are in neither result.
    pub(super) fn split(
        self,
        status: &mut RolloutStatus,
        all: Vec<Publication>,
    ) -> (Vec<Publication>, Vec<Publication>) {
        let considered = deferred::record(status, all, self.deferred).into_iter();
        considered.partition(|it| self.failed.contains(&saturating_i64(it.index)))
    }
}

/// Forgets the failed changes that are no longer published, that have passed a retry, or whose values can no longer
/// come back.
pub(super) fn forget_resolved(observed: &Observed<'_>, status: &mut RolloutStatus) {
    // These are the two results of `LeftOut::split`. A failed change can be in either.
    let publications = [observed.publications.as_slice(), &observed.held].concat();
    let is_complete = phase(status) == RolloutPhase::Complete;
    status.failed.retain_mut(|failed| {
        let found = find_published(&publications, failed);
        // Each key of the change counts either in `projected_keys` or, if it is a secret, in `withheld_keys`. So the
        // sum is all its keys, and the change is replaced once every one of them has a later version.
        failed.replaced = found.is_some_and(|it| it.replaced_keys >= it.projected_keys + it.withheld_keys);
        // A complete rollout proves the retry only if its content had the change.
        let is_retried = failed.retrying && is_complete && !status.held.contains(&failed.revision);
        found.is_some() && !is_retried
    });
    // Replaced changes are forgotten only all at once, because leaving out a change uncovers the value before it. If 12
    // replaces the failed 10 and fails too, content without 12 would have 10 again, unless that is still held. A
    // rollout that is not complete can still fail in this way.
    if is_complete && status.failed.iter().all(|it| it.replaced) {
        status.failed.clear();
    }
    status
        .held
        .retain(|held| status.failed.iter().any(|it| it.revision == *held));
}

/// Adds the changes in the content to `status.failed`, if a stage has failed and blames the content rather than another
/// cause, such as a new image.
pub(super) fn record_failed(observed: &Observed<'_>, status: &mut RolloutStatus) {
    let Some(stage) = status.stages.iter().find(|it| it.change_blamed && it.failure.is_some()) else {
        return;
    };
    // A retried change is in the content again, but `status.changes` lacks it if it is older than the last good
    // content.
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
        // A change that fails again loses `retrying`, so that it can be held again.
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
    // Drop the oldest entries, to bound the size of the status.
    status.failed.drain(..status.failed.len().saturating_sub(MAX_CHANGES));
}
