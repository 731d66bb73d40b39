//! Summarises the progress of a namespace's rollouts and watch, for one change or for the newest content.

mod handover;
mod ledger;

use confman_crds::{ConfigNamespaceStatus, DELIVERED, Delivery, DeliveryState as State, WorkloadStatus};

use crate::reason::Reason;
use crate::runtime::conditions::{ConditionSpec, DeliveryReason};

const NO_PROJECTED_CHANGE_MESSAGE: &str = "no projected value changed, so nothing was restarted";
const ONLY_SECRETS_MESSAGE: &str = "its keys are secrets, which no ConfigMap holds, so no pod was given them";
const SOME_SECRETS_MESSAGE: &str = "some of its keys are secrets, which no ConfigMap holds";
const REPLACED_MESSAGE: &str = "a later publish replaced it before its rollout had finished";
const RETURNING_MESSAGE: &str = "it returns to the last good values";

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
    builder.add_handover(status, change);
    if let Some(watch) = &status.watch_progress
        && let Some(rollout) = &watch.rollout
    {
        builder.add_ledger(status, watch, rollout, change);
    }
    builder.finish()
}

/// Reports on the pods that have yet to return to earlier values; `None` if there are none.
pub(super) fn return_report(status: &ConfigNamespaceStatus) -> Option<DeliveryReport> {
    let mut builder = ReportBuilder::default();
    builder.add_return(status, status.watch_progress.as_ref()?);
    builder.finish()
}

/// Builds a `DeliveryReport`. Collects a reason and message for each rollout, stage and workload; the worst reason
/// becomes that of the `Delivered` condition.
#[derive(Default)]
struct ReportBuilder {
    entries: Vec<(DeliveryReason, String)>,
    workloads: Vec<Delivery>,
}

impl ReportBuilder {
    fn finish(mut self) -> Option<DeliveryReport> {
        let reason = self.entries.iter().map(|(reason, _)| *reason).max()?;
        let is_reported = |found: DeliveryReason| {
            found == reason || (found == DeliveryReason::Delivered && reason != DeliveryReason::Replaced)
        };
        // List the worst entries first, then the workloads that the change has reached.
        self.entries.sort_by_key(|(found, _)| std::cmp::Reverse(*found));
        let reported = self.entries.iter().filter(|(found, _)| is_reported(*found));
        let mut messages: Vec<_> = reported.map(|(_, message)| message.as_str()).collect();
        messages.dedup();
        Some(DeliveryReport {
            reason,
            message: messages.join("; "),
            workloads: self.workloads,
        })
    }

    fn add(&mut self, reason: DeliveryReason, prefix: &str, items: impl IntoIterator<Item = String>) {
        let items: Vec<_> = items.into_iter().collect();
        if !items.is_empty() {
            self.entries.push((reason, format!("{prefix}{}", items.join("; "))));
        }
    }

    fn add_message(&mut self, reason: DeliveryReason, message: &str) {
        self.entries.push((reason, message.to_owned()));
    }

    /// `follows_return` tells that the pods have returned to earlier values, and may only need time to recover.
    fn add_crash_loops<'a>(&mut self, workloads: impl IntoIterator<Item = &'a WorkloadStatus>, follows_return: bool) {
        let crashes = workloads.into_iter().filter_map(|it| {
            let crash = it.crash_loop.as_ref()?;
            Some(format!("{}: {crash}", it.reference()))
        });
        let prefix = if follows_return {
            "the earlier values are back, and pods have not recovered yet: "
        } else {
            "no change is being rolled out, so nothing is undone: "
        };
        self.add(DeliveryReason::CrashLooping, prefix, crashes);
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
