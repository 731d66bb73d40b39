//! Summarises the progress of a namespace's rollouts and watch, for one change or for the newest content.

use std::collections::BTreeSet;

use confman_crds::{
    ConfigNamespaceStatus, DELIVERED, Delivery, DeliveryState as State, PendingChange, ReaderProgress, RolloutStatus,
    StageStatus, WatchProgress, WorkloadStatus,
};

use crate::reason::Reason;
use crate::rollout_phase::{
    describe_workload, held_failures, is_baking, last_good_revision, rollout_blockers, rollout_failures,
    watch_blockers, watch_name,
};
use crate::runtime::conditions::{ConditionSpec, DeliveryReason};

const NO_PROJECTED_CHANGE_MESSAGE: &str = "no projected value changed, so nothing was restarted";
const ONLY_SECRETS_MESSAGE: &str = "its keys are secrets, which no ConfigMap holds, so no pod was given them";
const SOME_SECRETS_MESSAGE: &str = "some of its keys are secrets, which no ConfigMap holds";
const REPLACED_MESSAGE: &str = "a later publish replaced it before its rollout had finished";
const DEFERRED_MESSAGE: &str = "waiting for an ancestor's rollout, or for a change that goes first";
const HELD_MESSAGE: &str = "It is held back from pods";
const RESTORED_MESSAGE: &str = "it has returned to the last good values";

/// The delivery state of a change: the `Delivered` condition's reason and message, and the state of each workload.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct DeliveryReport {
    pub(crate) reason: DeliveryReason,
    pub(crate) message: String,
    pub(crate) workloads: Vec<Delivery>,
}

impl DeliveryReport {
    pub(super) fn new(reason: DeliveryReason, message: impl Into<String>) -> Self {
        Self {
            reason,
            message: message.into(),
            workloads: Vec::new(),
        }
    }

    pub(crate) fn condition(&self) -> ConditionSpec {
        let status = if self.reason.is_delivered() { "True" } else { "False" };
        let cause = Reason::from(self.reason).with(&self.message);
        cause.condition(DELIVERED, status)
    }
}

/// Locates the values of a published request in the log.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PublishedChange {
    /// Log index at which the values were written.
    pub(crate) revision: i64,
    pub(crate) origin: ValueOrigin,
}

/// Whether a request wrote its values itself, or found them already published.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ValueOrigin {
    /// The request wrote the values itself.
    Own,
    /// An earlier request wrote the values, and they are still live.
    Earlier,
    /// An earlier request wrote the values, and at least one has changed since.
    EarlierAndReplaced,
}

impl PublishedChange {
    /// Whether a later publish replaced this change before its rollout finished. `replaced` has the log indexes of the
    /// changes that the status records as replaced.
    fn is_replaced(self, replaced: &[i64], is_finished: bool) -> bool {
        match self.origin {
            ValueOrigin::Own => replaced.contains(&self.revision),
            ValueOrigin::Earlier => false,
            ValueOrigin::EarlierAndReplaced => !is_finished || replaced.contains(&self.revision),
        }
    }
}

/// Reports on the newest content of all rollouts and the watch; `None` if there are none.
pub(crate) fn namespace_report(status: &ConfigNamespaceStatus) -> Option<DeliveryReport> {
    build_report(status, None)
}

/// Reports on the delivery of `change`; `None` if no rollout or watch applies to it.
pub(crate) fn change_report(status: &ConfigNamespaceStatus, change: PublishedChange) -> Option<DeliveryReport> {
    build_report(status, Some(change))
}

fn build_report(status: &ConfigNamespaceStatus, change: Option<PublishedChange>) -> Option<DeliveryReport> {
    let mut builder = ReportBuilder::default();
    for rollout in &status.rollouts {
        builder.add_rollout(rollout, change);
    }
    if let Some(watch) = &status.watch_progress {
        match &watch.rollout {
            Some(rollout) => builder.add_readers(watch, rollout, change),
            None => builder.add_watch(watch, change),
        }
    }
    let reason = builder.entries.iter().map(|(reason, _)| *reason).max()?;
    let is_reported = |found: DeliveryReason| {
        found == reason || (found == DeliveryReason::Delivered && reason != DeliveryReason::Replaced)
    };
    // List the worst entries first, then the workloads that the change has reached.
    builder.entries.sort_by_key(|(found, _)| std::cmp::Reverse(*found));
    let reported = builder.entries.iter().filter(|(found, _)| is_reported(*found));
    let mut messages: Vec<_> = reported.map(|(_, message)| message.as_str()).collect();
    messages.dedup();
    Some(DeliveryReport {
        reason,
        message: messages.join("; "),
        workloads: builder.workloads,
    })
}

/// Builds a `DeliveryReport`. Collects a reason and message for each rollout, stage and workload; the worst reason
/// becomes that of the `Delivered` condition.
#[derive(Default)]
struct ReportBuilder {
    entries: Vec<(DeliveryReason, String)>,
    workloads: Vec<Delivery>,
}

impl ReportBuilder {
    fn add(&mut self, reason: DeliveryReason, prefix: &str, items: impl IntoIterator<Item = String>) {
        let items: Vec<_> = items.into_iter().collect();
        if !items.is_empty() {
            self.entries.push((reason, format!("{prefix}{}", items.join("; "))));
        }
    }

    fn add_message(&mut self, reason: DeliveryReason, message: &str) {
        self.entries.push((reason, message.to_owned()));
    }

    fn add_rollout(&mut self, rollout: &RolloutStatus, change: Option<PublishedChange>) {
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

    fn add_watch(&mut self, watch: &WatchProgress, change: Option<PublishedChange>) {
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

    fn add_readers(&mut self, watch: &WatchProgress, rollout: &ReaderProgress, change: Option<PublishedChange>) {
        let is_about = |it: &&PendingChange| {
            change.is_none_or(|change| (it.first_revision..=it.revision).contains(&change.revision))
        };
        let pending: Vec<_> = rollout.changes.iter().filter(is_about).collect();
        let predates = |it: PublishedChange| it.revision <= watch.first_revision && it.origin == ValueOrigin::Own;
        if pending.is_empty() && change.is_some_and(predates) {
            return;
        }
        if pending.is_empty() && change.is_some_and(|change| watch.replaced.contains(&change.revision)) {
            let message = "it has failed; since then it was replaced, or two publishers have overridden the hold";
            return self.add_message(DeliveryReason::Replaced, message);
        }
        let is_unseen = change.is_some_and(|change| change.revision > watch.revision);
        let is_running = pending.iter().any(|it| it.running);
        let workloads = watch
            .workloads
            .iter()
            .map(|workload| match (is_running, pending.is_empty() && !is_unseen) {
                (true, _) => workload.clone(),
                (false, true) => as_delivered(workload),
                (false, false) => as_waiting(workload),
            });
        let stage = rollout.stage.as_deref().filter(|_| is_running).unwrap_or("rollout");
        self.workloads.extend(workloads.map(|it| to_delivery(stage, it)));
        for change in &pending {
            self.entries.push(describe_pending(watch, rollout, change));
        }
        if change.is_none() || pending.iter().any(|it| !it.failed) {
            self.add(DeliveryReason::RolloutBlocked, "", watch_blockers(watch));
        }
        if is_unseen {
            self.add_message(DeliveryReason::Queued, "waiting for the operator to start its rollout");
        } else if pending.is_empty() && !watch.workloads.is_empty() && watch.workloads.iter().all(|it| it.desired == 0)
        {
            self.add_message(DeliveryReason::Untested, "no workload of the rollout has a pod");
        } else if pending.is_empty() {
            self.add_message(DeliveryReason::Delivered, "every reader is served the published values");
        }
        if change.is_none() {
            self.add_crash_loops(&watch.workloads, rollout.failed_at.is_some());
        }
    }

    /// `follows_return` tells that the pods have returned to earlier values, and may only need time to recover.
    fn add_crash_loops<'a>(&mut self, workloads: impl IntoIterator<Item = &'a WorkloadStatus>, follows_return: bool) {
        let crashes = workloads.into_iter().filter_map(|it| {
            let crash = it.crash_loop.as_ref()?;
            Some(format!("{:?} {}: {crash}", it.kind, it.name))
        });
        let prefix = if follows_return {
            "the earlier values are back, and pods have not recovered yet: "
        } else {
            "no change is being rolled out, so nothing is undone: "
        };
        self.add(DeliveryReason::CrashLooping, prefix, crashes);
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

fn to_delivery(stage: &str, workload: WorkloadStatus) -> Delivery {
    Delivery {
        stage: stage.to_owned(),
        kind: workload.kind,
        name: workload.name,
        state: workload.state,
        updated: workload.updated,
        desired: workload.desired,
        message: workload.message,
    }
}

/// Returns the state of a change that a rollout to HTTP readers has not finished with.
fn describe_pending(
    watch: &WatchProgress,
    rollout: &ReaderProgress,
    change: &PendingChange,
) -> (DeliveryReason, String) {
    let source = &change.source;
    let own_failure = watch
        .failure
        .as_ref()
        .filter(|_| watch.failed.contains(&change.revision));
    if change.failed || own_failure.is_some() {
        let cause = own_failure.or(change.message.as_ref()).map_or("", String::as_str);
        return (DeliveryReason::RolloutFailed, format!("{source} is held back: {cause}"));
    }
    if !change.running {
        let earlier = format!("it waits for the {} of an earlier change", watch_name(watch));
        let why = change
            .message
            .as_ref()
            .or((rollout.attempt > 0).then_some(&earlier))
            .or(rollout.message.as_ref());
        let why = why.map_or("its rollout is about to begin", String::as_str);
        return (DeliveryReason::Queued, format!("{source}: {why}"));
    }
    let reason = match (&rollout.stage, &watch.healthy_since) {
        (None, _) => DeliveryReason::Baking,
        (Some(_), Some(_)) => DeliveryReason::Soaking,
        (Some(_), None) => DeliveryReason::RollingOut,
    };
    let pods = watch.workloads.iter().map(describe_workload);
    let parts: Vec<_> = rollout.message.iter().cloned().chain(pods).collect();
    (
        reason,
        format!("{source} is in {}: {}", watch_name(watch), parts.join("; ")),
    )
}

fn with_state(workload: &WorkloadStatus, state: State, updated: i32, message: Option<String>) -> WorkloadStatus {
    WorkloadStatus {
        state,
        updated,
        message,
        ..workload.clone()
    }
}

/// Returns `workload` marked as delivered. Used for a change whose rollout is over, whatever a later rollout is doing.
fn as_delivered(workload: &WorkloadStatus) -> WorkloadStatus {
    let message = workload.message.clone().filter(|_| workload.desired == 0);
    with_state(workload, State::Delivered, workload.desired, message)
}

fn as_waiting(workload: &WorkloadStatus) -> WorkloadStatus {
    with_state(workload, State::Waiting, 0, None)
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
            Some(_) => "it returns to the last good values",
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
