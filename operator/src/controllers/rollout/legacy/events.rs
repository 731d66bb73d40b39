//! Builds the Kubernetes Events for a change in the progress of a projection.

use confman_crds::{RolloutStatus, StageStatus};

use crate::controllers::rollout::status::events::new_event;
use crate::rollout_phase::{RolloutPhase, phase, rollout_blockers};
use crate::runtime::context::EventSpec;

/// Returns an Event for each stage that started, failed, passed or was restored, and for a blocked or finished rollout.
pub(super) fn rollout_events(old: &RolloutStatus, new: &RolloutStatus) -> Vec<EventSpec> {
    let (name, revision) = (&new.config_map_name, new.revision);
    let mut events = Vec::new();
    for stage in &new.stages {
        let is_same = |before: &&StageStatus| before.config_map_name == stage.config_map_name;
        let Some(before) = old.stages.iter().find(is_same) else {
            continue;
        };
        let action = || format!("Roll out index {revision} to {}", stage.config_map_name);
        if let (Some(failure), None) = (&stage.failure, &before.failure) {
            events.push(new_event("RolloutFailed", action(), failure.clone()));
        }
        let stage_description = format!("stage {} of {name} at index {}", stage.name, stage.revision);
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
    let action = format!("Roll out index {revision} of {name}");
    match (phase(old), phase(new)) {
        (RolloutPhase::Running, RolloutPhase::Blocked) => {
            events.push(new_event("RolloutBlocked", action, rollout_blockers(new).join("; ")));
        }
        (RolloutPhase::Running, RolloutPhase::Complete) => {
            let note = format!("all stages of {name} run index {revision}");
            events.push(new_event("RolloutFinished", action, note));
        }
        _ => {}
    }
    events
}
