//! Builds the Kubernetes Events for a change in the progress of a rollout or watch.

use confman_crds::{RolloutStatus, StageStatus, WatchProgress};

use crate::rollout_phase::{RolloutPhase, phase, rollout_blockers, watch_blockers, watch_name};
use crate::runtime::context::EventSpec;

fn new_event(reason: &str, action: String, note: String) -> EventSpec {
    EventSpec {
        is_warning: !matches!(reason, "StageStarted" | "StagePassed" | "RolloutFinished"),
        reason: reason.to_owned(),
        action,
        note,
    }
}

/// Returns an Event for each stage that started, failed, passed or was restored, and for a blocked or finished rollout.
pub(super) fn rollout_events(old: &RolloutStatus, new: &RolloutStatus) -> Vec<EventSpec> {
    let (name, revision) = (&new.config_map_name, new.revision);
    let mut events = Vec::new();
    for stage in &new.stages {
        let is_same = |before: &&StageStatus| before.config_map_name == stage.config_map_name;
        let Some(before) = old.stages.iter().find(is_same) else {
            continue;
        };
        let action = || format!("Roll out revision {revision} to {}", stage.config_map_name);
        if let (Some(failure), None) = (&stage.failure, &before.failure) {
            events.push(new_event("RolloutFailed", action(), failure.clone()));
        }
        let stage_description = format!("stage {} of {name} at revision {}", stage.name, stage.revision);
        let (reason, note) = match &stage.restart {
            restart if *restart == before.restart => continue,
            Some(_) if stage.digest == new.digest => ("StageStarted", format!("restarting {stage_description}")),
            Some(_) => (
                "StageRestored",
                format!("returning to the last good values: {stage_description}"),
            ),
            None if stage.digest == new.digest => ("StagePassed", format!("{stage_description} has passed")),
            None => continue,
        };
        events.push(new_event(reason, action(), note));
    }
    let action = format!("Roll out revision {revision} of {name}");
    match (phase(old), phase(new)) {
        (RolloutPhase::Running, RolloutPhase::Blocked) => {
            events.push(new_event("RolloutBlocked", action, rollout_blockers(new).join("; ")));
        }
        (RolloutPhase::Running, RolloutPhase::Complete) => {
            let note = format!("all stages of {name} run revision {revision}");
            events.push(new_event("RolloutFinished", action, note));
        }
        _ => {}
    }
    events
}

pub(super) fn watch_events(old: &WatchProgress, new: &WatchProgress) -> Vec<EventSpec> {
    let event = |reason, note| new_event(reason, format!("Watch revision {}", new.revision), note);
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
    let is_new_failure = old.failure.is_none() || before.map(|it| it.2) != after.map(|it| it.2);
    let blockers = watch_blockers(new);
    if let Some(failure) = new.failure.as_ref().filter(|_| is_new_failure) {
        events.push(event("RolloutFailed", failure.clone()));
    } else if !blockers.is_empty() && watch_blockers(old).is_empty() {
        events.push(event("RolloutBlocked", blockers.join("; ")));
    }
    events
}
