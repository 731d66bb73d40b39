//! Reports on the rollouts of projections, and on the watch, while the nodes' ledger has not taken them over.
//!
//! Nothing delivers or monitors a change meanwhile, so no entry here reports success. The report is on one `change`, or
//! on the whole namespace if that is `None`. A change that had finished gets no entry, and keeps its final report.

use confman_crds::{ConfigNamespaceStatus, RolloutStatus, WatchProgress};

use super::{PublishedChange, ReportBuilder};
use crate::rollout_phase::{covers_all, is_unproven};
use crate::runtime::conditions::DeliveryReason;

const WAITING_MESSAGE: &str = "waiting for the nodes to take the rollout over";

impl ReportBuilder {
    pub(super) fn add_handover(&mut self, status: &ConfigNamespaceStatus, change: Option<PublishedChange>) {
        let has_progress = status.watch_progress.is_some() || !status.rollouts.is_empty();
        if !has_progress || covers_all(status) {
            return;
        }
        let revision = change.map(|change| change.revision);
        for projection in status.projections.iter().filter(|it| it.rollout.is_some()) {
            let mut rollouts = status.rollouts.iter();
            match rollouts.find(|it| it.config_map_name == projection.config_map_name) {
                Some(rollout) => self.add_unadopted_rollout(rollout, revision),
                None => self.add_message(DeliveryReason::Queued, WAITING_MESSAGE),
            }
        }
        let watch = status.watch_progress.as_ref();
        if let Some(watch) = watch.filter(|it| it.rollout.is_none() && status.watch.is_some()) {
            self.add_unadopted_watch(watch, revision);
        }
    }

    fn add_unadopted_rollout(&mut self, rollout: &RolloutStatus, revision: Option<i64>) {
        if revision.is_some_and(|revision| !is_unproven(rollout, revision)) {
            return;
        }
        let is_about = |other: &i64| revision.is_none_or(|revision| revision == *other);
        let listed = rollout.failed.iter().find(|it| is_about(&it.revision));
        let of_stage = rollout.stages.iter().find_map(|stage| stage.failure.as_ref());
        let of_stage = of_stage.filter(|_| rollout.changes.iter().any(is_about));
        self.add_obstacle(listed.map(|it| &it.message).or(of_stage), rollout.blocked.as_ref());
    }

    fn add_unadopted_watch(&mut self, watch: &WatchProgress, revision: Option<i64>) {
        if revision.is_some_and(|revision| revision <= watch.delivered_revision) {
            return;
        }
        let was_watched = revision.is_none_or(|revision| revision <= watch.revision);
        self.add_obstacle(watch.failure.as_ref().filter(|_| was_watched), watch.blocked.as_ref());
    }

    /// `blocked` says why the handover waits for a person, and how to go on.
    fn add_obstacle(&mut self, failure: Option<&String>, blocked: Option<&String>) {
        match (failure, blocked) {
            (Some(failure), Some(blocked)) => {
                self.add_message(DeliveryReason::RolloutFailed, &format!("{failure}; {blocked}"));
            }
            (None, Some(blocked)) => self.add_message(DeliveryReason::RolloutBlocked, blocked),
            (_, None) => self.add_message(DeliveryReason::Queued, WAITING_MESSAGE),
        }
    }
}
