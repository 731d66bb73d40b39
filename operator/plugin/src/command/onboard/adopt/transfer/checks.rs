//! Finds what a move would lose or disturb.

use confman_api::ids::ConfigKey;
use confman_crds::{DeployState, PAUSED_ANNOTATION, ProjectionFormat};
use confman_translate::adoption;
use confman_translate::adoption::moving::MOVE_ANNOTATION;
use confman_translate::config_map::standing::Standing;
use kube::ResourceExt as _;

use crate::command::onboard::input::Input;
use crate::command::onboard::observe::State;
use crate::command::onboard::observe::origin::{Origin, Record};
use crate::command::onboard::workload::Workload;
use crate::failure::{Failure, FailureKind};
use crate::governance::Governed as _;
use crate::objects::held::Hold;
use crate::output::suggestion::KUBECTL_CONFMAN;
use crate::text::shown_keys;
use crate::{projection, request};

pub(super) fn require_movable(
    input: &Input,
    state: &State,
    workload: &Workload,
    origin: &Origin,
) -> Result<(), Failure> {
    let mut found = unsuitable_settings(state, workload, origin);
    found.extend(unfinished_changes(input, state, origin));
    if input.args.approve && origin.record.as_ref().is_some_and(|it| it.values != origin.values_id()) {
        found.push(format!(
            "Its values have changed since they were submitted. The first admin submits them again:\n  {}",
            input.command("--apply")
        ));
    }
    if found.is_empty() {
        return Ok(());
    }
    let from = &origin.object.spec.path;
    Err(FailureKind::Rejected.with_message(format!("{workload} cannot move from {from} yet:\n{}", found.join("\n"))))
}

fn unsuitable_settings(state: &State, workload: &Workload, origin: &Origin) -> Vec<String> {
    let (owner, mut found) = (origin.object.name_any(), Vec::new());
    if origin.record.is_none() && state.config_namespace.is_some() {
        found.push("The path has a ConfigNamespace already. Choose a new path".to_owned());
    }
    if origin.record.is_none() && origin.object.governance_state().pending.is_some() {
        found.push(format!(
            "An edit of ConfigNamespace {owner} awaits approval. Have it approved, or take it back"
        ));
    }
    // Without a stage to leave, the origin would give the `ConfigMap`s up at once, before their values are copied.
    let mut stages = origin.rollout().into_iter().flat_map(|rollout| &rollout.stages);
    let is_staged = stages.any(|stage| stage.restart && stage.workloads.contains(&workload.reference()));
    if !is_staged || origin.projections.len() < origin.config_maps.len() {
        found.push("Its onboarding there is not finished. Run `onboard --adopt` with that path first".to_owned());
    }
    for sharer in state.consumers.sharers(workload, &origin.config_maps) {
        found.push(format!("{sharer} shares a ConfigMap with it. Give each its own first"));
    }
    let references = workload.config_maps();
    for projected in origin.object.status.iter().flat_map(|status| &status.projections) {
        let name = &projected.config_map_name;
        let has_keys = projected.format == ProjectionFormat::Keys;
        let is_plain =
            has_keys && projected.folder.is_some() && projected.effective != Some(true) && projected.rollout.is_none();
        let can_move = is_plain && origin.config_maps.contains(name);
        if !can_move && references.iter().any(|it| it.name == *name) {
            found.push(format!(
                "ConfigMap {name} is not a plain adopted folder. Run `offboard`, and adopt it under the new path"
            ));
        } else if has_keys && projected.folder.is_none() && projected.files.is_empty() {
            found.push(format!(
                "ConfigMap {name} would get the keys that stay behind. List its `files` in ConfigNamespace {owner}"
            ));
        }
    }
    found
}

fn unfinished_changes(input: &Input, state: &State, origin: &Origin) -> Vec<String> {
    let (owner, stored, mut found) = (origin.object.name_any(), &origin.stored, Vec::new());
    let maps: Vec<_> = origin
        .config_maps
        .iter()
        .filter_map(|name| state.config_maps.get(name))
        .collect();

    let mut deploys = maps.iter().filter_map(|map| adoption::deploy_status(&map.metadata));
    if stored.has_unfinished_rollout
        || deploys.any(|it| !matches!(it.state, DeployState::Ignored | DeployState::Undone))
    {
        found.push(format!(
            "A change or a deploy is unfinished. Wait for it, or take it back:\n  {KUBECTL_CONFMAN} rollout status \
             {owner}"
        ));
    }

    for map in maps
        .iter()
        .filter(|map| Standing::of_metadata(&origin.object, &map.metadata).is_paused)
    {
        let name = map.name_any();
        found.push(format!(
            "ConfigMap {name} is paused. Submit its edits, and then remove its annotation {PAUSED_ANNOTATION}:\n  {}",
            adoption::import_command(&input.namespace, &owner, &name)
        ));
    }

    found.extend(Hold::of(&origin.object).map(|hold| format!("{}. Run:\n  {}", hold.describe(), hold.command)));
    if !stored.temporary_keys.is_empty() {
        let keys = shown_keys(&stored.temporary_keys);
        found.push(format!(
            "A temporary change of {keys} would stay for good. Wait for its end, or undo it"
        ));
    }

    let moves = |key: &str| {
        ConfigKey::parse_typed(key).is_ok_and(|key| origin.projections.iter().any(|it| projection::covers(it, &key)))
    };
    for object in &origin.requests {
        if object.spec.namespace_ref.name == owner && !request::is_final(object) && object.spec.keys().any(moves) {
            let name = object.name_any();
            found.push(format!(
                "Request {name} would no longer reach it. Have it published, or withdraw it"
            ));
        }
    }
    for name in &stored.standby_changes {
        found.push(format!(
            "The standby change {name} would no longer reach it. Withdraw it, and submit it to the new path afterwards"
        ));
    }

    found
}

/// A change can be published between the last check and the approval, such as while its prompt is open.
pub(super) fn require_no_late_change(input: &Input, origin: &Origin, record: &Record) -> Result<(), Failure> {
    if record.values == origin.values_id() {
        return Ok(());
    }
    let (from, to) = (&origin.object.spec.path, &input.args.path);
    Err(FailureKind::Rejected.with_message(format!(
        "the workload has moved, but its keys in {from} have changed since they were copied.\nCompare them, `promote` \
         those that it needs, and end the move:\n  {KUBECTL_CONFMAN} compare {to} {from}\n  \
         kubectl -n {} annotate confignamespace {} {MOVE_ANNOTATION}-",
        input.namespace, input.name
    )))
}
