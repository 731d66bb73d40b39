//! Decides what an adoption does with each of the workload's `ConfigMap`s.
//!
//! A first adoption finds only `new` ones. The other cases arise when `onboard` runs again: to add a workload, to
//! continue, or to repair one that no longer gets published values. A `ConfigMap`'s folder is the prefix of its keys,
//! as `web` in `web/app.yaml`. `NAME-live` is the projection that an onboarding without `--adopt` creates.

use confman_crds::{PROJECTION_LABEL, PROJECTION_OWNER_ANNOTATION};
use confman_translate::config_map::standing::Marks;
use confman_translate::rollout::config_maps_of;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;

use super::{readopt, reconnect, repository};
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
    /// Their folder is published, but they have lost their adoption.
    pub(super) released: Vec<&'s ConfigMap>,
    /// Whether the workload uses `NAME-live`, whose projection was removed.
    pub(super) restores_projection: bool,
}

/// Sorts the chosen `ConfigMap`s of `workload` into a `Selection`.
///
/// One that cannot be adopted only gets a note, unless no other is left. One that the operator has written, but whose
/// projection was removed, is an error unless that projection can be derived again.
pub(super) fn select<'s>(
    input: &Input,
    state: &'s State,
    workload: &Workload,
    notes: &mut Vec<String>,
) -> Result<Selection<'s>, Failure> {
    let references = workload.config_maps();
    let (mut selection, mut obstacles) = (Selection::default(), Vec::new());
    for map in sources::chosen(input, state, &references, notes)? {
        let name = map.name_any();
        // The rollout is added last, so with it and a published folder, an earlier adoption has finished.
        let can_readopt = reconnect::is_in_rollout(state, workload) && readopt::has_published_folder(input, state, map);

        // Its marks say that the operator has written it for this team. Its projection may have been removed since.
        if is_own_projection(input, state, &name) {
            if is_declared(state, &name) {
                selection.connected.push(map);
            } else if can_readopt {
                selection.released.push(map);
            } else if name == input.projection_name() {
                notes.push(format!(
                    "the projection {name} was removed, and is added back. Its ConfigMap gets the published values"
                ));
                selection.restores_projection = true;
                selection.connected.push(map);
            } else {
                return Err(removed_projection(input, map));
            }
            continue;
        }

        // An obstacle keeps it from being adopted, such as `immutable: true` or the hash suffix of Kustomize.
        let obstacle = repository::obstacle(input, state, map);
        // Pointing the workload back adopts nothing, so no obstacle applies to it.
        let can_reconnect = obstacle.is_none() || reconnect::has_projection_rollout(input, state);
        // `readopt::is_stale` finds content that contradicts its published folder. `reconnect::is_stale` finds content
        // whose keys moved to `NAME-live` earlier. Either gets the published values, whereas a new one has its content
        // published.
        if can_readopt && obstacle.is_none() && readopt::is_stale(input, state, map)? {
            selection.released.push(map);
        } else if !can_readopt && can_reconnect && reconnect::is_stale(input, state, workload, map)? {
            selection.stale.push(map);
        } else if let Some(obstacle) = obstacle {
            obstacles.push(format!("ConfigMap {name} cannot be adopted: {obstacle}"));
        } else {
            selection.new.push(map);
        }
    }

    reconnect::require_unambiguous(input, &selection.stale)?;
    if selection.connected.is_empty()
        && selection.new.is_empty()
        && selection.stale.is_empty()
        && selection.released.is_empty()
    {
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

/// Whether a projection, or a stage of its rollout, writes `config_map`. One that has outlived both keeps its marks.
fn is_declared(state: &State, config_map: &str) -> bool {
    let mut written = state.projections().iter().flat_map(config_maps_of);
    state.projection(config_map).is_some() || written.any(|name| name == config_map)
}

/// The format and the files of a removed projection are unknown, so only the team can add it back.
fn removed_projection(input: &Input, map: &ConfigMap) -> Failure {
    let (name, namespace, owner) = (map.name_any(), &input.namespace, &input.name);
    let mut lines = vec![format!(
        "ConfigMap {name} gets no published values, because its projection was removed.\nAdd that back to \
         spec.projections, and run this again:\n  kubectl -n {namespace} edit confignamespace {owner}"
    )];
    if !Marks::of(&map.metadata).is_adopted() {
        lines.push(format!(
            "To adopt the ConfigMap instead, first remove its marks:\n  \
             kubectl -n {namespace} label configmap {name} {PROJECTION_LABEL}-\n  \
             kubectl -n {namespace} annotate configmap {name} {PROJECTION_OWNER_ANNOTATION}-"
        ));
    }
    FailureKind::Rejected.with_message(lines.join("\n"))
}
