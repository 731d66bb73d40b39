//! Reports how the descendants of a namespace are doing with a change that they inherit from it.
//!
//! For example, a change of `/shop` also goes through the rollout of `/shop/eu`, and its request is not delivered while
//! that rollout is unfinished. A revision here is the log index of a publish or an undo.

use std::collections::BTreeSet;

use confman_api::ids::NamespacePath;
use confman_crds::{ConfigNamespace, ConfigNamespaceStatus};

use super::report::{DeliveryReport, PublishedChange, ValueOrigin, change_report};
use crate::names::ClusterNames;
use crate::rollout_phase::{
    covers_all, has_rollouts, is_returning, is_unproven, ledger_progress, unadopted_rollouts, unproven_revisions,
    without_undo_note,
};
use crate::runtime::caches::stores::Stores;
use crate::runtime::conditions::DeliveryReason;

/// The most descendants that a message names.
const MAX_NAMED: usize = 5;

/// A descendant that monitors inherited changes.
pub(crate) struct Descendant {
    pub(crate) path: NamespacePath,
    /// Its status, without the projections that leave inherited values out and their rollouts.
    pub(super) status: ConfigNamespaceStatus,
}

/// How one descendant is doing with one inherited change.
pub(crate) struct InheritedReport {
    pub(crate) path: NamespacePath,
    pub(crate) reason: DeliveryReason,
    pub(crate) message: String,
    /// Whether its pods have failed because of the change.
    pub(crate) failed_pods: bool,
    /// Whether its pods or its checks have.
    pub(crate) is_blamed: bool,
}

/// Lists the cached descendants of `ancestor` that have a rollout or a watch.
pub(crate) fn monitored_descendants(ancestor: &ConfigNamespace, stores: &Stores) -> Vec<Descendant> {
    let mut descendants = descendants_with_rollouts(ancestor, stores);
    descendants.retain(|it| it.status.watch_progress.is_some() || !it.status.rollouts.is_empty());
    descendants
}

/// Like [`monitored_descendants`], with those whose rollout or watch has recorded no progress yet.
pub(super) fn descendants_with_rollouts(ancestor: &ConfigNamespace, stores: &Stores) -> Vec<Descendant> {
    let found = stores
        .namespaces
        .state_filter(|it| it.status.as_ref().is_some_and(has_rollouts) && is_below(it, ancestor));
    let descendants = found.iter().filter_map(|object| {
        let status = inheriting_part(object.status.clone()?)?;
        let path = NamespacePath::parse(&object.spec.path).ok()?;
        Some(Descendant { path, status })
    });
    let mut descendants: Vec<_> = descendants.collect();
    descendants.sort_by(|one, other| one.path.cmp(&other.path));
    descendants
}

/// Removes the projections that leave inherited values out; `None` if nothing is left that monitors those values.
pub(super) fn inheriting_part(mut status: ConfigNamespaceStatus) -> Option<ConfigNamespaceStatus> {
    status.projections.retain(|it| it.effective == Some(true));
    let effective: Vec<_> = status.projections.iter().map(|it| it.config_map_name.clone()).collect();
    status.rollouts.retain(|it| effective.contains(&it.config_map_name));
    let has_own_progress = status.watch_progress.is_some() && !covers_all(&status);
    (has_own_progress || has_rollouts(&status)).then_some(status)
}

pub(crate) fn is_below(object: &ConfigNamespace, ancestor: &ConfigNamespace) -> bool {
    let [path, above] = [object, ancestor].map(|it| NamespacePath::parse(&it.spec.path).ok());
    path.zip(above).is_some_and(|(path, above)| path.is_below(&above))
        && ClusterNames::referred_to_by(object) == ClusterNames::referred_to_by(ancestor)
}

/// Returns the log indexes of the changes that `status` shows as unfinished or failed.
pub(crate) fn unfinished_revisions(status: &ConfigNamespaceStatus) -> BTreeSet<i64> {
    let mut revisions: BTreeSet<_> = unadopted_rollouts(status).iter().flat_map(unproven_revisions).collect();
    if let Some(watch) = &status.watch_progress {
        revisions.extend(watch.failed.iter().filter(|_| watch.failure.is_some()));
        revisions.extend(watch.rollout.iter().flat_map(|it| &it.changes).map(|it| it.revision));
    }
    revisions
}

impl Descendant {
    /// Whether pods may still have the change at `revision`, which was undone at `undo`.
    ///
    /// Once the rollout controller has seen the undo, its status says which workloads are still returning to the
    /// earlier values. Until then, pods are assumed to have the change if the status lists it and the rollout restarts
    /// any workload.
    fn is_behind(&self, revision: i64, undo: i64) -> bool {
        let ledger = ledger_progress(&self.status).filter(|rollout| rollout.covers_all);
        let Some((watch, rollout)) = self.status.watch_progress.as_ref().zip(ledger) else {
            let mut rollouts = self.status.rollouts.iter();
            return rollouts.any(|rollout| {
                is_unproven(rollout, undo) && rollout.stages.iter().any(|stage| stage.revision >= revision)
            });
        };
        if undo <= watch.revision {
            return watch.workloads.iter().any(is_returning);
        }
        let has_change = rollout.latest.contains(&revision) || unfinished_revisions(&self.status).contains(&revision);
        has_change && watch.workloads.iter().any(|workload| workload.restart.is_some())
    }

    /// Reports on the change at `revision`, which must alter this namespace's values.
    pub(crate) fn report(&self, revision: i64) -> Option<InheritedReport> {
        let origin = ValueOrigin::Own;
        let report = change_report(&self.status, PublishedChange { revision, origin })?;
        let failed = unadopted_rollouts(&self.status).iter().flat_map(|it| &it.failed);
        let watch = self.status.watch_progress.iter();
        let watch = watch.filter(|it| it.change_blamed && it.failed.contains(&revision));
        let failed = failed.filter(|it| it.revision == revision).map(|it| it.failed_pods);
        let of_pods: Vec<_> = failed.chain(watch.map(|it| it.failed_pods)).collect();
        Some(InheritedReport {
            path: self.path.clone(),
            reason: report.reason,
            // Drop the descendant's note that nothing is undone, because the ancestor may still undo the change.
            message: without_undo_note(&report.message).to_owned(),
            failed_pods: of_pods.contains(&true),
            is_blamed: !of_pods.is_empty(),
        })
    }
}

/// Keeps `own`, the report on a request whose change at `revision` was undone at `undo`, in progress while pods of
/// `descendants` may still have the change.
pub(super) fn wait_for_undo(
    own: DeliveryReport,
    descendants: &[Descendant],
    (revision, undo): (i64, i64),
) -> DeliveryReport {
    let behind = descendants
        .iter()
        .find(|descendant| descendant.is_behind(revision, undo));
    match behind.filter(|_| own.reason == DeliveryReason::Undone) {
        Some(Descendant { path, .. }) => {
            let message = format!("{}. Not all pods in {path} have the earlier values yet", own.message);
            DeliveryReport::new(DeliveryReason::RollingOut, message)
        }
        None => own,
    }
}

/// Adds to `own`, a request's report, the `descendants` that have not finished with its change at `revision`.
pub(super) fn add_descendants(
    own: Option<DeliveryReport>,
    descendants: &[Descendant],
    revision: i64,
) -> Option<DeliveryReport> {
    let unfinished = descendants
        .iter()
        .filter(|it| unfinished_revisions(&it.status).contains(&revision));
    let mut below: Vec<_> = unfinished
        .filter_map(|it| it.report(revision))
        .filter(|it| !it.reason.is_final())
        .collect();
    below.sort_by_key(|it| std::cmp::Reverse(it.reason));
    let Some(worst) = below.first() else { return own };
    let named = below
        .iter()
        .take(MAX_NAMED)
        .map(|it| format!("below, in {}: {}", it.path, it.message));
    let more = below
        .len()
        .checked_sub(MAX_NAMED + 1)
        .map(|more| format!("and {} more namespaces", more + 1));
    let own_message = own.as_ref().map(|it| it.message.clone());
    let messages: Vec<_> = own_message.into_iter().chain(named).chain(more).collect();
    Some(DeliveryReport {
        reason: own.as_ref().map_or(worst.reason, |it| it.reason.max(worst.reason)),
        message: messages.join("; "),
        workloads: own.map_or_default(|it| it.workloads),
    })
}
