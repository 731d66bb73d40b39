//! Reports on the rollouts of projections and on watches from before cluster version 5, which have no ledger.
//!
//! The ledger is the nodes' list of unfinished changes (see `ledger.rs`). Without it, `add_rollout` reads one entry of
//! `status.rollouts`, and `add_watch` reads `status.watchProgress`. Both report on one `change`, or on the newest
//! content if that is `None`. Changes are identified by their log index, or revision. In these statuses, `held`
//! failures are failed changes that are kept from the pods, while `withheld` lists the changes whose keys are secrets.

use std::collections::BTreeSet;

use confman_crds::{DeliveryState as State, RolloutStatus, StageStatus, WatchProgress, WorkloadStatus};

use super::{
    NO_PROJECTED_CHANGE_MESSAGE, ONLY_SECRETS_MESSAGE, PublishedChange, REPLACED_MESSAGE, RETURNING_MESSAGE,
    ReportBuilder, SOME_SECRETS_MESSAGE, ValueOrigin, as_delivered, as_waiting, to_delivery, with_state,
};
use crate::rollout_phase::{
    describe_workload, held_failures, is_baking, last_good_revision, rollout_blockers, rollout_failures, watch_blockers,
};
use crate::runtime::conditions::DeliveryReason;

const DEFERRED_MESSAGE: &str = "waiting for an ancestor's rollout, or for a change that goes first";
const HELD_MESSAGE: &str = "It is withheld from pods";
const RESTORED_MESSAGE: &str = "it has returned to the last good values";

impl ReportBuilder {
    pub(super) fn add_rollout(&mut self, rollout: &RolloutStatus, change: Option<PublishedChange>) {
        let lists_change = |indexes: &[i64]| change.is_some_and(|change| indexes.contains(&change.revision));
        let is_about = |revision| change.is_none_or(|change| change.revision == revision);

        let held: Vec<_> = held_failures(rollout).filter(|it| is_about(it.revision)).collect();
        let messages = held.iter().map(|it| format!("{}. {HELD_MESSAGE}", it.message));
        self.add(DeliveryReason::RolloutFailed, "", messages.collect::<BTreeSet<_>>());
        if change.is_some() && !held.is_empty() {
            return;
        }

        if lists_change(&rollout.deferred) {
            return self.add_message(DeliveryReason::Queued, DEFERRED_MESSAGE);
        }

        let is_retrying = rollout.failed.iter().any(|it| it.retrying && is_about(it.revision));
        let is_finished = change.is_some_and(|change| change.revision <= last_good_revision(rollout)) && !is_retrying;
        let is_finished = is_finished || lists_change(&rollout.delivered_early);
        if lists_change(&rollout.withheld) {
            return self.add_message(DeliveryReason::NotProjected, ONLY_SECRETS_MESSAGE);
        }
        if change.is_some_and(|change| change.is_replaced(&rollout.replaced, is_finished)) {
            return self.add_message(DeliveryReason::Replaced, REPLACED_MESSAGE);
        }
        if is_finished && lists_change(&rollout.unprojected) {
            return self.add_message(DeliveryReason::Delivered, NO_PROJECTED_CHANGE_MESSAGE);
        }

        let is_queued = change.is_some_and(|change| rollout.revision < change.revision);
        let mut stage_workloads = Vec::new();
        for stage in &rollout.stages {
            let workloads = stage.workloads.iter().map(|workload| match (is_finished, is_queued) {
                (true, _) => as_delivered(workload),
                (_, true) => as_waiting(workload),
                (false, false) => status_for_current_content(rollout, stage, workload),
            });
            stage_workloads.extend(workloads.map(|workload| (stage.name.as_str(), workload)));
        }

        if !is_finished {
            self.add(DeliveryReason::RolloutBlocked, "", rollout.blocked.clone());
        }
        if !is_finished && !is_queued {
            self.add(DeliveryReason::RolloutFailed, "", rollout_failures(rollout));
            self.add(DeliveryReason::RolloutBlocked, "", rollout_blockers(rollout));
        }
        if lists_change(&rollout.partly_withheld) {
            self.add_message(DeliveryReason::PartlyProjected, SOME_SECRETS_MESSAGE);
        }

        // Stage details describe only the newest rollout, so report them only for a change that is part of it.
        if change.is_none() || lists_change(&rollout.changes) {
            let untested = rollout.stages.iter().filter(|stage| stage.untested);
            let untested = untested.map(|stage| format!("stage {} ran no pod", stage.name));
            self.add(DeliveryReason::Untested, "", untested);
            self.add_crash_loops(rollout.stages.iter().flat_map(|stage| &stage.workloads), false);
        }

        let monitoring_reason = if is_baking(rollout) {
            DeliveryReason::Baking
        } else {
            DeliveryReason::Soaking
        };
        self.add_workloads(stage_workloads, monitoring_reason);
    }

    pub(super) fn add_watch(&mut self, watch: &WatchProgress, change: Option<PublishedChange>) {
        if change.is_some_and(|change| change.revision <= watch.first_revision && change.origin == ValueOrigin::Own) {
            return;
        }
        let revision = change.map_or(watch.revision, |change| change.revision);
        let is_finished = revision <= watch.delivered_revision;
        if change.is_some_and(|change| change.is_replaced(&watch.replaced, is_finished)) {
            return self.add_message(DeliveryReason::Replaced, REPLACED_MESSAGE);
        }
        let is_current = change.is_none() || (!is_finished && revision <= watch.revision);
        let workloads = watch.workloads.iter().map(|workload| match (is_current, is_finished) {
            (true, _) => workload.clone(),
            (false, true) => as_delivered(workload),
            (false, false) => as_waiting(workload),
        });
        let workloads = workloads.map(|workload| ("watch", workload));
        self.add_workloads(workloads.collect(), DeliveryReason::Baking);
        if is_current {
            self.add(DeliveryReason::RolloutFailed, "", watch.failure.clone());
            self.add(DeliveryReason::RolloutBlocked, "", watch_blockers(watch));
        }
        if change.is_none() || revision == watch.delivered_revision {
            self.add_crash_loops(&watch.workloads, watch.undone);
        }
        if !watch.workloads.is_empty() && watch.workloads.iter().all(|workload| workload.desired == 0) {
            self.add_message(DeliveryReason::Untested, "no watched workload has a pod");
        }
        match (is_finished, is_current) {
            (true, _) if watch.workloads.is_empty() => {
                self.add_message(DeliveryReason::Delivered, "no check has failed");
            }
            (false, true) => self.add_message(DeliveryReason::Baking, "watching until the bake ends"),
            (false, false) => self.add_message(DeliveryReason::Queued, "waiting for the bake of an earlier change"),
            (true, _) => {}
        }
    }

    /// Adds `workloads`, each with the name of its stage. `monitoring_reason` (`Soaking` or `Baking`) is the reason to
    /// report while pods run the change and are still being monitored.
    fn add_workloads(&mut self, workloads: Vec<(&str, WorkloadStatus)>, monitoring_reason: DeliveryReason) {
        let in_state = |state| {
            let found = workloads.iter().filter(move |(_, workload)| workload.state == state);
            found.map(|(_, workload)| describe_workload(workload))
        };
        let (unready_reason, unready_prefix, monitoring_prefix) = if monitoring_reason == DeliveryReason::Baking {
            (monitoring_reason, "waiting for ", "baking in ")
        } else {
            (DeliveryReason::RollingOut, "restarting ", "soaking in ")
        };
        self.add(unready_reason, unready_prefix, in_state(State::RollingOut));
        self.add(monitoring_reason, monitoring_prefix, in_state(State::Soaking));
        self.add(DeliveryReason::Delivered, "delivered to ", in_state(State::Delivered));
        if in_state(State::Waiting).next().is_some() {
            self.add_message(
                DeliveryReason::Queued,
                "waiting for an earlier stage, or for the bake of an earlier change",
            );
        }
        let deliveries = workloads
            .into_iter()
            .map(|(stage, workload)| to_delivery(stage, workload));
        self.workloads.extend(deliveries);
    }
}

/// Returns the state of `workload` with respect to the content that is being rolled out: waiting if its stage does not
/// have that content yet, and failed if the stage was reverted.
fn status_for_current_content(
    rollout: &RolloutStatus,
    stage: &StageStatus,
    workload: &WorkloadStatus,
) -> WorkloadStatus {
    if stage.digest != rollout.digest {
        let message = match stage.failure {
            Some(_) if stage.restart.is_none() => RESTORED_MESSAGE,
            Some(_) => RETURNING_MESSAGE,
            None => return as_waiting(workload),
        };
        return with_state(workload, State::Failed, 0, Some(message.to_owned()));
    }
    match workload.state {
        State::Delivered if is_baking(rollout) => WorkloadStatus {
            state: State::Soaking,
            ..workload.clone()
        },
        State::Waiting | State::RollingOut | State::Soaking | State::Delivered | State::Failed => workload.clone(),
    }
}
