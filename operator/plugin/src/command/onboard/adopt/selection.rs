//! Decides what an adoption does with each of the workload's `ConfigMap`s.

use confman_translate::pod_template;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;

use super::{reconnect, repository};
use crate::command::onboard::input::Input;
use crate::command::onboard::observe::State;
use crate::command::onboard::sources::{self, is_own_projection};
use crate::command::onboard::workload::Workload;
use crate::failure::{Failure, FailureKind};

#[derive(Default)]
pub(super) struct Selection<'s> {
    /// The operator writes these already.
    pub(super) connected: Vec<&'s ConfigMap>,
    /// Their content becomes a folder of keys.
    pub(super) new: Vec<&'s ConfigMap>,
    /// Their keys have moved without `--adopt`, and a deploy has brought them back.
    pub(super) stale: Vec<&'s ConfigMap>,
}

pub(super) fn select<'s>(
    input: &Input,
    state: &'s State,
    workload: &Workload,
    notes: &mut Vec<String>,
) -> Result<Selection<'s>, Failure> {
    let references = pod_template::config_maps(&workload.to_json());
    let (mut selection, mut obstacles) = (Selection::default(), Vec::new());
    for map in sources::chosen(input, state, &references, notes)? {
        let name = map.name_any();
        if is_own_projection(input, state, &name) {
            selection.connected.push(map);
            continue;
        }
        let obstacle = repository::obstacle(input, state, map);
        // Pointing the workload back adopts nothing, so no obstacle applies to it.
        let can_reconnect = obstacle.is_none() || reconnect::has_legacy_rollout(input, state);
        if can_reconnect && reconnect::is_stale(input, state, workload, map)? {
            selection.stale.push(map);
        } else if let Some(obstacle) = obstacle {
            obstacles.push(format!("ConfigMap {name} cannot be adopted: {obstacle}"));
        } else {
            selection.new.push(map);
        }
    }
    if selection.connected.is_empty() && selection.new.is_empty() && selection.stale.is_empty() {
        obstacles
            .push("If it reads over HTTP, use --reader instead. To set up only the team, name no workload".to_owned());
        let message = format!(
            "{workload} uses no ConfigMap that can be adopted.\n{}",
            obstacles.join("\n")
        );
        return Err(FailureKind::Usage.with_message(message));
    }
    notes.extend(obstacles);
    Ok(selection)
}
