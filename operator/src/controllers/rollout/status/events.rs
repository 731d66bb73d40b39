//! Builds the Kubernetes Events for a change in the progress of a rollout or watch.

use confman_crds::{WatchProgress, WorkloadStatus};

use crate::rollout_phase::{watch_blockers, watch_name};
use crate::runtime::context::EventSpec;

pub(crate) fn new_event(reason: &str, action: String, note: String) -> EventSpec {
    EventSpec {
        is_warning: !matches!(reason, "StageStarted" | "StagePassed" | "RolloutFinished"),
        reason: reason.to_owned(),
        action,
        note,
    }
}

pub(crate) fn watch_events(old: &WatchProgress, new: &WatchProgress) -> Vec<EventSpec> {
    let event = |reason, note| new_event(reason, format!("Watch index {}", new.revision), note);
    let mut events = Vec::new();
    let [before, after] = [old, new].map(|it| it.rollout.as_ref().map(|it| (it.attempt, &it.stage, it.failed_attempt)));
    if let Some(rollout) = new.rollout.as_ref().filter(|it| it.attempt > 0)
        && before.is_none_or(|(attempt, stage, _)| (attempt, stage) != (rollout.attempt, &rollout.stage))
    {
        let running = rollout.changes.iter().filter(|it| it.running);
        let sources: Vec<_> = running.map(|it| it.source.as_str()).collect();
        events.push(event(
            "StageStarted",
            format!("{} of {}", watch_name(new), sources.join(", ")),
        ));
    }
    for workload in new.workloads.iter().filter(|workload| is_returning(workload)) {
        if !old
            .workloads
            .iter()
            .any(|before| before.name == workload.name && is_returning(before))
        {
            let note = format!("returning to the last good values: {}", workload.reference());
            events.push(event("StageRestored", note));
        }
    }
    let is_new_failure = old.failure.is_none() || before.map(|it| it.2) != after.map(|it| it.2);
    let blockers = watch_blockers(new);
    if let Some(failure) = new.failure.as_ref().filter(|_| is_new_failure) {
        events.push(event("RolloutFailed", failure.clone()));
    } else if !blockers.is_empty() && watch_blockers(old).is_empty() {
        events.push(event("RolloutBlocked", blockers.join("; ")));
    }
    events
}

fn is_returning(workload: &WorkloadStatus) -> bool {
    workload.restart.as_ref().is_some_and(|restart| restart.returning)
}

/// Returns the Event for the end of the stage or bake that `progress` describes.
pub(crate) fn passed_event(progress: &WatchProgress) -> EventSpec {
    let is_stage = progress.rollout.as_ref().is_some_and(|rollout| rollout.stage.is_some());
    let reason = if is_stage { "StagePassed" } else { "RolloutFinished" };
    let name = watch_name(progress);
    new_event(
        reason,
        format!("Pass {name} at index {}", progress.revision),
        format!("{name} has passed"),
    )
}
