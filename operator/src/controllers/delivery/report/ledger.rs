//! Reports on the changes in a namespace's ledger, from `status.watchProgress`.
//!
//! The rollout controller copies the nodes' ledger into the status of the `ConfigNamespace`, and this file turns that
//! copy into a `Delivered` condition: for one change, or for the whole namespace if `change` is `None`. A revision here
//! is a log index.
//!
//! Four fields have similar names. `watch` is `status.watchProgress`, which has the state of the workloads, for a
//! rollout as well as for `spec.watch`. `rollout` is `status.watchProgress.rollout`, which has the ledger's changes and
//! the running stage. `status.rollout` is not progress, but the `spec.rollout` that is in effect. `status.rollouts` has
//! one entry for each projection that a rollout writes.
//!
//! If `covers_all` is set, the ledger also runs the projections' rollouts and the watch. Each entry of
//! `status.rollouts` is then only a mirror of that progress, and all that is read from it here is why a `ConfigMap` is
//! not written. Otherwise the ledger runs only `spec.rollout`, and `handover.rs` reports on the rest.

use std::collections::BTreeMap;

use confman_crds::{
    ConfigNamespaceStatus, DeliveryState as State, PendingChange, ReaderProgress, UnusedKeys, WatchProgress,
    WorkloadStatus,
};

use super::{
    NO_PROJECTED_CHANGE_MESSAGE, ONLY_SECRETS_MESSAGE, PublishedChange, REPLACED_MESSAGE, RETURNING_MESSAGE,
    ReportBuilder, SOME_SECRETS_MESSAGE, ValueOrigin, as_delivered, as_waiting, to_delivery, with_state,
};
use crate::rollout_phase::{
    covers_all, describe_missing, describe_workload, describe_workloads_in_state, is_among, is_only_watched,
    is_restarting, is_returning, is_watched, named_blockers, watch_name,
};
use crate::runtime::conditions::DeliveryReason;

const FAILED_AND_GONE_MESSAGE: &str = "it has failed; since then it was replaced, or two reviewers have let it through";

/// How far a change has come. Among several changes, the greatest value decides what the workloads show.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Progress {
    Finished,
    /// The operator has not seen the change yet.
    Unseen,
    Queued,
    Failed,
    Running,
}

struct Ledger<'a> {
    status: &'a ConfigNamespaceStatus,
    watch: &'a WatchProgress,
    rollout: &'a ReaderProgress,
}

impl ReportBuilder {
    /// Adds the state of `change`, or that of the whole namespace.
    ///
    /// A change is finished once the operator has seen it and the ledger no longer lists it. An outcome that needs no
    /// pods, such as a replaced change, is reported alone. Otherwise this adds an entry for each unfinished change and
    /// each obstacle, and `finish` picks the worst.
    pub(super) fn add_ledger(
        &mut self,
        status: &ConfigNamespaceStatus,
        watch: &WatchProgress,
        rollout: &ReaderProgress,
        change: Option<PublishedChange>,
    ) {
        let ledger = Ledger { status, watch, rollout };
        // An entry can stand for a range of publishes. The namespace's report leaves out a `fixed` entry: a failed
        // change whose keys every reader has since got from a later change.
        let is_about = |entry: &&PendingChange| {
            change.map_or(!entry.fixed, |change| {
                (entry.first_revision..=entry.revision).contains(&change.revision)
            })
        };
        let pending: Vec<_> = rollout.changes.iter().filter(is_about).collect();
        let progress = match pending.iter().map(|entry| ledger.progress(entry)).max() {
            Some(progress) => progress,
            None if change.is_some_and(|change| change.revision > watch.revision) => Progress::Unseen,
            None => Progress::Finished,
        };

        // Some changes have an outcome that does not depend on any pod.
        let unused = change.and_then(|change| rollout.unused.iter().find(|unused| unused.revision == change.revision));
        if let Some(change) = change {
            // The request published its change before the rollout or watch was configured, so there is nothing to
            // report. A request that found its values already live still gets a report on them.
            if pending.is_empty() && change.revision <= watch.first_revision && change.origin == ValueOrigin::Own {
                return;
            }
            if let Some(unused) = unused.filter(|unused| !unused.keys.is_empty() && progress == Progress::Finished) {
                if unused.all {
                    return self.add_message(DeliveryReason::NotProjected, &describe_unused(unused));
                }
                self.add_message(DeliveryReason::PartlyProjected, &describe_unused(unused));
            }
            if let Some((reason, message)) = ledger.outcome_without_pods(change, progress) {
                return self.add_message(reason, message);
            }
            if rollout.partly_secret.contains(&change.revision) {
                self.add_message(DeliveryReason::PartlyProjected, SOME_SECRETS_MESSAGE);
            }
        }

        let mut workloads = Vec::new();
        let left_out = unused.map_or(&[][..], |unused| &unused.workloads);
        for workload in watch.workloads.iter().filter(|workload| !is_among(workload, left_out)) {
            // Pods can restart without a pending change, as after an undo. The namespace's report then shows their real
            // state, where `workload_state` would call them delivered.
            let is_shown_live = change.is_none() && pending.is_empty() && is_restarting(workload);
            workloads.push(if is_shown_live {
                workload.clone()
            } else {
                ledger.workload_state(workload, progress)
            });
        }
        self.entries.extend(pending.iter().map(|entry| ledger.describe(entry)));

        // A disconnected workload neither uses a projection nor reads over HTTP. It lacks even the changes that it once
        // had, so a finished change does not count as delivered.
        let is_lost = pending.is_empty() && !rollout.disconnected.is_empty();
        if change.is_none() || is_lost || pending.iter().any(|entry| !entry.failed) {
            self.add(
                DeliveryReason::RolloutBlocked,
                "",
                named_blockers(watch, &ledger.name()),
            );
        }
        if change.is_none() || progress != Progress::Finished {
            self.add_unwritable(status);
        }
        let is_unwritable =
            change.is_none() && covers_all(status) && status.rollouts.iter().any(|mirror| mirror.blocked.is_some());

        if progress == Progress::Unseen {
            self.add_message(DeliveryReason::Queued, "waiting for the operator to start its rollout");
        } else if progress == Progress::Finished && !is_lost && !is_unwritable {
            // The details of the stages and pods describe only the changes that ran last.
            let is_latest = change.is_none_or(|change| rollout.latest.contains(&change.revision));
            self.add_finished(&ledger, &workloads, is_latest);
        }
        if change.is_some() && progress == Progress::Finished {
            self.add_deferred(status);
        }

        if change.is_none() {
            self.add_namespace_state(&ledger);
        }
        let running_stage = rollout.stage.as_deref().filter(|_| progress == Progress::Running);
        self.add_deliveries(workloads, running_stage);
    }

    /// Adds what keeps pods from having the earlier values after an undo.
    pub(super) fn add_return(&mut self, status: &ConfigNamespaceStatus, watch: &WatchProgress) {
        let mut returning = watch.workloads.clone();
        returning.retain(is_returning);
        self.add_unwritable(status);
        self.add(
            DeliveryReason::RollingOut,
            "restarting ",
            returning.iter().map(describe_workload),
        );
        self.add(
            DeliveryReason::RolloutBlocked,
            "",
            describe_workloads_in_state(&returning, State::Waiting),
        );
        self.add_deliveries(returning, None);
    }

    /// Adds why `ConfigMap`s cannot be written.
    fn add_unwritable(&mut self, status: &ConfigNamespaceStatus) {
        if covers_all(status) {
            let causes = status.rollouts.iter().filter_map(|mirror| mirror.blocked.clone());
            self.add(DeliveryReason::RolloutBlocked, "", causes);
        }
    }

    /// Adds the `ConfigMap`s that keep earlier files. They may lack a change that the ledger never had, such as one that
    /// was accepted at the handover.
    fn add_deferred(&mut self, status: &ConfigNamespaceStatus) {
        let stages = status.rollouts.iter().flat_map(|mirror| &mirror.stages);
        let waiting = stages.filter(|stage| stage.deferred).map(|stage| {
            let name = &stage.config_map_name;
            format!("ConfigMap {name} waits until the earlier stages are healthy")
        });
        self.add(DeliveryReason::RollingOut, "", waiting);
    }

    /// Adds the outcome of a finished change: `Untested` if it ran on no pod, or a stage had none, and otherwise
    /// `Delivered`. Crash loops are added only for the changes that ran last.
    fn add_finished(&mut self, ledger: &Ledger<'_>, workloads: &[WorkloadStatus], is_latest: bool) {
        let Ledger { status, watch, rollout } = *ledger;
        // Whether the ledger runs `spec.rollout`, and not only projections' rollouts or a watch.
        let has_readers = status.rollout.is_some() || !rollout.covers_all;
        let has_no_pods = !workloads.is_empty() && workloads.iter().all(|workload| workload.desired == 0);
        if has_no_pods && has_readers {
            self.add_message(DeliveryReason::Untested, "no workload of the rollout has a pod");
        } else if has_no_pods && is_only_watched(status) {
            self.add_message(DeliveryReason::Untested, "no watched workload has a pod");
        } else if is_latest && rollout.untested {
            self.add(DeliveryReason::Untested, "", describe_untested(workloads));
        } else if has_readers {
            self.add_message(DeliveryReason::Delivered, "every reader is served the published values");
        } else if workloads.is_empty() {
            self.add_message(DeliveryReason::Delivered, "no check has failed");
        }
        if !has_readers || workloads.iter().any(|workload| workload.restart.is_some()) {
            let delivered = describe_workloads_in_state(workloads, State::Delivered);
            self.add(DeliveryReason::Delivered, "delivered to ", delivered);
        }
        if is_latest {
            self.add_crash_loops(&watch.workloads, watch.undone);
        }
    }

    /// Adds what belongs to no single change.
    fn add_namespace_state(&mut self, ledger: &Ledger<'_>) {
        let Ledger { status, watch, rollout } = *ledger;
        // A waiting workload is already named as a blocker.
        let is_named = |name: &String| {
            let mut waiting = watch
                .workloads
                .iter()
                .filter(|workload| workload.state == State::Waiting);
            waiting.any(|workload| is_among(workload, std::slice::from_ref(name)))
        };
        // `missing` names the listed workloads that do not exist. They block changes (`missing_blocks`) only if the
        // namespace has readers, so not before the application is first installed.
        if rollout.missing_blocks && !rollout.missing.iter().all(is_named) {
            self.add(DeliveryReason::RolloutBlocked, "", describe_missing(status));
        }
        // Pods are also replaced after an undo, and for a change of content that no publish has caused.
        if rollout.changes.is_empty() {
            let restarting = watch.workloads.iter().filter(|workload| is_restarting(workload));
            self.add(
                DeliveryReason::RollingOut,
                "restarting ",
                restarting.map(describe_workload),
            );
        }
    }

    fn add_deliveries(&mut self, workloads: Vec<WorkloadStatus>, running_stage: Option<&str>) {
        for mut workload in workloads {
            let own_stage = workload.stage.take();
            let stage = own_stage.as_deref().or(running_stage).unwrap_or("rollout");
            self.workloads.push(to_delivery(stage, workload));
        }
    }
}

impl Ledger<'_> {
    /// Like `watch_name`, but the settings also reveal a watch that has only checks.
    fn name(&self) -> String {
        if is_only_watched(self.status) {
            "watch".to_owned()
        } else {
            watch_name(self.watch)
        }
    }

    /// Returns the failure that the operator has found with `entry`. The nodes may not have recorded it yet.
    fn failure(&self, entry: &PendingChange) -> Option<&String> {
        self.watch
            .failure
            .as_ref()
            .filter(|_| self.watch.failed.contains(&entry.revision))
    }

    fn progress(&self, entry: &PendingChange) -> Progress {
        // Under a watch, a queued change is live unless it waits for an ancestor's rollout.
        let is_live = is_only_watched(self.status) && entry.message.is_none();
        if entry.failed || self.failure(entry).is_some() {
            Progress::Failed
        } else if entry.running || is_live {
            Progress::Running
        } else {
            Progress::Queued
        }
    }

    /// Returns the outcome of `change` if the state of the workloads says nothing about it.
    fn outcome_without_pods(
        &self,
        change: PublishedChange,
        progress: Progress,
    ) -> Option<(DeliveryReason, &'static str)> {
        let is_finished = progress == Progress::Finished;
        if progress != Progress::Failed && self.rollout.secret.contains(&change.revision) {
            Some((DeliveryReason::NotProjected, ONLY_SECRETS_MESSAGE))
        } else if !self.rollout.covers_all {
            let is_replaced = is_finished && self.watch.replaced.contains(&change.revision);
            is_replaced.then_some((DeliveryReason::Replaced, FAILED_AND_GONE_MESSAGE))
        } else if change.is_replaced(&self.watch.replaced, is_finished) {
            Some((DeliveryReason::Replaced, REPLACED_MESSAGE))
        } else {
            let is_unprojected = is_finished && self.rollout.unprojected.contains(&change.revision);
            is_unprojected.then_some((DeliveryReason::Delivered, NO_PROJECTED_CHANGE_MESSAGE))
        }
    }

    /// Whether the running changes have yet to reach the stage of `workload`.
    fn is_unreached(&self, workload: &WorkloadStatus) -> bool {
        let stages = workload.stage.as_ref().zip(self.rollout.stage.as_ref());
        let is_in_other_stage = stages.is_some_and(|(own, running)| own != running) && !is_watched(workload);
        is_in_other_stage && workload.state == State::RollingOut && workload.updated == 0
    }

    /// Returns the state of `workload` with respect to a change with this `progress`.
    fn workload_state(&self, workload: &WorkloadStatus, progress: Progress) -> WorkloadStatus {
        match progress {
            _ if is_among(workload, &self.rollout.disconnected) => as_waiting(workload),
            Progress::Finished => as_delivered(workload),
            Progress::Running if self.is_unreached(workload) => as_waiting(workload),
            Progress::Running if self.rollout.stage.is_none() && workload.state == State::Delivered => {
                with_state(workload, State::Soaking, workload.updated, workload.message.clone())
            }
            Progress::Running => workload.clone(),
            Progress::Failed if is_returning(workload) => {
                with_state(workload, State::Failed, 0, Some(RETURNING_MESSAGE.to_owned()))
            }
            Progress::Failed if workload.state == State::Failed => workload.clone(),
            Progress::Queued | Progress::Failed if is_watched(workload) => workload.clone(),
            Progress::Unseen | Progress::Queued | Progress::Failed => as_waiting(workload),
        }
    }

    fn describe(&self, entry: &PendingChange) -> (DeliveryReason, String) {
        let source = &entry.source;
        match self.progress(entry) {
            Progress::Running => self.describe_running(entry),
            Progress::Failed => {
                let cause = self
                    .failure(entry)
                    .or(entry.message.as_ref())
                    .map_or("", String::as_str);
                let state = if is_only_watched(self.status) {
                    "has failed"
                } else {
                    "is withheld"
                };
                (DeliveryReason::RolloutFailed, format!("{source} {state}: {cause}"))
            }
            Progress::Finished | Progress::Unseen | Progress::Queued => {
                let earlier = format!("it waits for the {} of an earlier change", self.name());
                let causes = [
                    entry.message.as_ref(),
                    (self.rollout.attempt > 0).then_some(&earlier),
                    self.rollout.outage.as_ref(),
                    self.rollout.message.as_ref(),
                ];
                let why = causes.into_iter().flatten().next();
                let why = why.map_or("its rollout is about to begin", String::as_str);
                (DeliveryReason::Queued, format!("{source}: {why}"))
            }
        }
    }

    fn describe_running(&self, entry: &PendingChange) -> (DeliveryReason, String) {
        let source = &entry.source;
        let unused = self
            .rollout
            .unused
            .iter()
            .find(|unused| unused.revision == entry.revision);
        let left_out = unused.map_or(&[][..], |unused| &unused.workloads);
        // A workload that the change does not reach never has an updated pod, which must not be taken for a restart.
        let affected = self
            .watch
            .workloads
            .iter()
            .filter(|workload| !is_among(workload, left_out));
        let reason = match (&self.rollout.stage, &self.watch.healthy_since) {
            (None, _) if !affected.clone().any(is_restarting) => DeliveryReason::Baking,
            (Some(_), Some(_)) => DeliveryReason::Soaking,
            (None, _) | (Some(_), None) => DeliveryReason::RollingOut,
        };
        let place = if is_only_watched(self.status) {
            format!("{source} is watched until the bake ends")
        } else {
            format!("{source} is in {}", self.name())
        };
        let reached = affected.filter(|workload| !self.is_unreached(workload));
        let mut details = Vec::from_iter(self.rollout.message.clone());
        details.extend(reached.map(describe_workload));
        if details.is_empty() {
            return (reason, place);
        }
        (reason, format!("{place}: {}", details.join("; ")))
    }
}

fn describe_unused(unused: &UnusedKeys) -> String {
    format!(
        "no workload of the rollout gets {}. A key must be in the folder of a projection that the pod template uses, and \
         items, subPath or valueFrom must not leave it out",
        unused.keys.join(", ")
    )
}

/// Names the stages that ran no pod, as far as their workloads still have none.
fn describe_untested(workloads: &[WorkloadStatus]) -> Vec<String> {
    let mut has_pods = BTreeMap::<&str, bool>::new();
    for workload in workloads {
        if let Some(stage) = workload.stage.as_deref() {
            *has_pods.entry(stage).or_default() |= workload.desired > 0;
        }
    }
    has_pods.retain(|_, has_any| !*has_any);
    if has_pods.is_empty() {
        return vec!["a stage ran no pod".to_owned()];
    }
    has_pods
        .keys()
        .map(|stage| format!("stage {stage} ran no pod"))
        .collect()
}
