//! Plans `--adopt`, which takes `ConfigMap`s over under their own names.
//!
//! `selection` decides what happens to each. A new one gets a folder of keys (`values`), whereas one whose keys have moved
//! earlier gets those again (`reconnect`, or `readopt` if they are in a folder). All workloads that use them join the
//! `rollout`. One that accepts `deploys` gets its `first_values` from a request instead of a `ConfigSet`.
//!
//! A folder is a prefix of nested keys: the file `app.yaml` of `ConfigMap` `web` becomes the key `web/app.yaml`. A
//! `ConfigMap` consents to its adoption with an annotation that names the `ConfigNamespace`. If a path above has
//! adopted the workload already, `transfer` moves it instead.
//!
//! The functions add to the phases of `Plan`: `setup` is written at once, `repairs` once the projections are in effect,
//! `switch` once the values are published, and `cleanup` last. `plan.adoptions` collects the projections of the chosen
//! `ConfigMap`s, and most later steps read it, so their order matters.

mod access;
mod capacity;
mod deploys;
mod first_values;
mod readopt;
mod reconnect;
mod repository;
mod rollout;
mod selection;
mod transfer;
mod values;

use std::collections::BTreeSet;

use confman_crds::{ADOPT_ANNOTATION, ConfigNamespace, Projection};
use confman_translate::config_map::standing::Marks;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;

use super::input::Input;
use super::observe::State;
use super::plan::Plan;
use super::workload::Workload;
use super::write::{HELM_RELEASE_ANNOTATION, Write};
use super::{config_namespace, config_set, inheritance, restarts};
use crate::failure::{Failure, FailureKind};
use crate::objects::json_patch::{JsonPatch, set_annotation};

/// This is the limit of the CRD.
const MAX_PROJECTIONS: usize = 16;

/// Whether the team has adopted a `ConfigMap`, or is about to.
pub(super) fn has_begun(input: &Input, state: &State) -> bool {
    state.projections().iter().any(|it| it.folder.is_some())
        || state.config_maps.values().any(|map| consents(input, map))
}

/// Adds all but the `RoleBinding`s and the delegation to `plan`.
pub(super) fn extend_plan(input: &Input, state: &State, workload: &Workload, plan: &mut Plan) -> Result<(), Failure> {
    if let Some(origin) = &state.origin {
        return transfer::extend_plan(input, state, workload, origin, plan);
    }
    let selection = selection::select(input, state, workload, &mut plan.notes)?;
    let chosen = selection
        .connected
        .iter()
        .chain(&selection.new)
        .chain(&selection.stale)
        .chain(&selection.released);
    plan.is_owned_by_helm = chosen
        .clone()
        .any(|map| map.annotations().contains_key(HELM_RELEASE_ANNOTATION));
    if input.args.reload {
        let names: Vec<_> = chosen.copied().map(ConfigMap::name_any).collect();
        plan.notes.extend(restarts::check_reload(input, workload, &names)?);
    }
    // A connected `ConfigMap` may be a plain projection such as `NAME-live`, which is no adoption.
    for map in &selection.connected {
        if Marks::of(&map.metadata).is_adopted() {
            plan.adoptions.extend(state.projection(&map.name_any()).cloned());
        }
    }
    for map in &selection.new {
        let name = map.name_any();
        plan.adoptions.push(values::folder_projection(&name)?);
        plan.awaited_maps.push(name);
    }
    // `joining` has the `ConfigMap`s that need the consent annotation. A stale one is adopted too, unless `NAME-live`
    // has a rollout of its own; the workload is then pointed back at `NAME-live` instead.
    let mut joining = selection.new.clone();
    if reconnect::has_projection_rollout(input, state) {
        reconnect::point_back(input, state, workload, &selection.stale, plan)?;
    } else {
        for map in &selection.stale {
            reconnect::take_over(input, state, map, plan)?;
        }
        joining.extend_from_slice(&selection.stale);
    }
    for map in &selection.released {
        readopt::take_over(input, state, map, plan)?;
    }
    joining.extend_from_slice(&selection.released);
    // `plan.adoptions` is complete now. This sets `acceptDeploys` in it, which `plan.deployed_maps` reads from here on.
    deploys::mark_projections(input, state, plan)?;
    // The consent comes first, since a projection stalls on a ConfigMap without it.
    plan_consent(input, state, &joining, plan);
    let declared = plan_config_namespace(input, state, selection.restores_projection, plan)?;
    // This adds a `Role` that lets the team read the adopted `ConfigMap`s.
    access::grant(input, state, &declared, plan)?;
    // The content of a new `ConfigMap` is published by a plain request if it accepts deploys, and otherwise by a
    // `ConfigSet`.
    let accepting = plan.deployed_maps();
    let (deployed, reviewed): (Vec<&ConfigMap>, Vec<&ConfigMap>) = selection
        .new
        .iter()
        .copied()
        .partition(|map| accepting.contains(&map.name_any()));
    first_values::extend_plan(input, state, &deployed, plan)?;
    let sets = values::desired(input, state, workload, &reviewed, &mut plan.notes)?;

    // `declared` is the `ConfigNamespace` after the setup, and `with_rollout` after the switch. `add_manifest` prints
    // whichever is safe to apply now.
    let mut with_rollout = declared.clone();
    let undo = rollout::join(input, state, workload, &mut with_rollout, plan)?;
    plan.add_manifest(&declared, &with_rollout);
    for set in sets {
        plan.setup.extend(Write::between(state.stored_set(&set), &set));
        // `None` means that deploys own all keys of the set, so it is retired and gets no manifest.
        let Some(mut finished) = deploys::hand_over_keys(&set, plan)? else {
            continue;
        };
        // It precedes the rollout, after which a second run would no longer turn on automatic undo.
        if let Some(patch) = config_set::finish(workload, &mut finished, undo, &mut plan.notes) {
            plan.switch.insert(0, patch);
        }
        plan.add_manifest(&set, &finished);
    }
    let mut seen = BTreeSet::new();
    plan.notes.retain(|note| seen.insert(note.clone()));
    Ok(())
}

fn consents(input: &Input, map: &ConfigMap) -> bool {
    Marks::of(&map.metadata).consent == Some(input.name.as_str())
}

fn plan_consent(input: &Input, state: &State, maps: &[&ConfigMap], plan: &mut Plan) {
    let mut names = Vec::new();
    for &map in maps {
        names.push(map.name_any());
        if !consents(input, map) {
            let operation = set_annotation(map, ADOPT_ANNOTATION, &input.name);
            plan.setup
                .extend(JsonPatch::new(map, vec![operation]).map(Write::Patch));
        }
    }
    plan.notes.extend(state.consumers.notes_for_adoption(&names));
    let (deployed, mut reviewed) = (plan.deployed_maps(), maps.to_vec());
    reviewed.retain(|map| !deployed.contains(&map.name_any()));
    plan.notes.extend(repository::argo_cd_setting(&reviewed));
}

/// Returns the `ConfigNamespace` as the setup leaves it.
fn plan_config_namespace(
    input: &Input,
    state: &State,
    restores_projection: bool,
    plan: &mut Plan,
) -> Result<ConfigNamespace, Failure> {
    let existing = state.config_namespace.as_ref();
    let mut desired = config_namespace::desired(input, existing, None, restores_projection)?;
    for projection in &plan.adoptions {
        add_projection(input, &mut desired.spec.projections, projection)?;
    }
    // `fresh` has only what the arguments ask for. If `desired` differs, the object has settings that this run did not
    // choose, which `checks::renew_stamp` must not submit in the user's name.
    let mut fresh = config_namespace::desired(input, None, None, restores_projection)?;
    fresh.spec.projections.extend_from_slice(&plan.adoptions);
    // A new path may get `protectInherited: false`, so that it does not block the deploys to a path above.
    inheritance::let_deploys_pass(input, state, &mut desired, &mut fresh, &mut plan.notes);
    plan.has_other_settings = desired.spec != fresh.spec;
    plan.setup.extend(Write::between(existing, &desired));
    Ok(desired)
}

/// Adds `wanted` to `projections`. An existing one may differ only in `acceptDeploys` and an omitted `effective`, which are updated.
fn add_projection(input: &Input, projections: &mut Vec<Projection>, wanted: &Projection) -> Result<(), Failure> {
    let (owner, name) = (&input.name, &wanted.config_map_name);
    if let Some(existing) = projections.iter_mut().find(|it| it.config_map_name == *name) {
        existing.accept_deploys = wanted.accept_deploys;
        existing.effective = existing.effective.or(wanted.effective);
    }
    let message = match projections.iter().find(|it| it.config_map_name == *name) {
        Some(existing) if existing == wanted => return Ok(()),
        Some(_) => format!(
            "ConfigNamespace {owner} has a projection {name} with other settings.\nRemove it from spec.projections, or \
             name the other ConfigMaps with --configmap"
        ),
        None if projections.len() >= MAX_PROJECTIONS => format!(
            "ConfigMap {name} needs a projection, and ConfigNamespace {owner} can have only {MAX_PROJECTIONS}.\nChoose \
             fewer ConfigMaps with --configmap, or onboard the workload under another path"
        ),
        None => {
            projections.push(wanted.clone());
            return Ok(());
        }
    };
    Err(FailureKind::Rejected.with_message(message))
}
