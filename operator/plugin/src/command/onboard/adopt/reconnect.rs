//! Reconnects a workload that was onboarded without `--adopt`, and that a deploy has pointed back at its old `ConfigMap`.
//!
//! Nothing is imported. The workload only gets values that were approved for it, so no second admin is needed.
//!
//! For example, an onboarding copied the keys of `ConfigMap` `web` to `/teams/shop`, and pointed the Deployment at the
//! projection `shop-live`. The next `helm upgrade` points it at `web` again, which is now *stale*: no published value
//! reaches it. Usually `take_over` adopts `web`, so that the operator fills it too. If `shop-live` has a rollout of its
//! own, `point_back` patches the Deployment instead.

use std::collections::{BTreeMap, BTreeSet};

use confman_crds::Projection;
use confman_translate::adoption;
use confman_translate::config_map::standing::Marks;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use serde_json::json;

use crate::command::onboard::input::Input;
use crate::command::onboard::observe::State;
use crate::command::onboard::plan::Plan;
use crate::command::onboard::sources::{Sources, is_own_projection};
use crate::command::onboard::workload::Workload;
use crate::command::onboard::{canary, config_namespace, switch};
use crate::failure::{Failure, FailureKind};
use crate::objects::json_patch::{JsonPatch, add};
use crate::text::comma_separated;

type Files<'s> = BTreeMap<&'s str, &'s [u8]>;

/// Whether the projection `NAME-live` has a `rollout` of its own, the alternative to `spec.rollout`. Such a
/// rollout restarts only the workloads that use its own `ConfigMap`.
pub(super) fn has_projection_rollout(input: &Input, state: &State) -> bool {
    state
        .projection(&input.projection_name())
        .is_some_and(|it| it.rollout.is_some())
}

/// Whether the keys of `map` have moved to the team already. Fails if only some have, since the others would be lost.
pub(super) fn is_stale(input: &Input, state: &State, workload: &Workload, map: &ConfigMap) -> Result<bool, Failure> {
    let (name, path) = (map.name_any(), &input.args.path);
    let published = published_files(input, state);
    let keys = adoption::entries(map).into_keys();
    let (known, unknown): (Vec<_>, Vec<_>) = keys.partition(|key| published.contains_key(*key));
    // It is not stale if it is adopted with a folder, if none of its keys is published, or if no rollout restarts the
    // workload, as one would after an earlier onboarding.
    if has_folder(state, &name) || known.is_empty() || !is_in_rollout(state, workload) {
        return Ok(false);
    }
    // A workload that is still connected has never given this ConfigMap up. Only the names of the keys are the same.
    if state.projection(&name).is_none() && is_connected(input, state, workload, &known) {
        return Ok(false);
    }
    if unknown.is_empty() {
        return Ok(true);
    }
    Err(FailureKind::Rejected.with_message(format!(
        "reconnecting {workload} would drop these keys of ConfigMap {name}, which {path} does not deliver: \
         {}.\nPublish them through ConfigSet {}, or remove them from the ConfigMap, and run this again. If this \
         ConfigMap never moved to Confman, name the others with --configmap",
        comma_separated(unknown),
        input.name
    )))
}

pub(super) fn is_in_rollout(state: &State, workload: &Workload) -> bool {
    canary::is_restarted(state, &workload.reference())
        || workload
            .template_owner()
            .is_some_and(|owner| canary::is_restarted(state, &owner))
}

/// Whether `workload` uses the team's projection, or gets all of `keys` from a `ConfigMap` that was reconnected earlier.
fn is_connected(input: &Input, state: &State, workload: &Workload, keys: &[&str]) -> bool {
    let references = workload.config_maps();
    references.iter().any(|reference| {
        let delivered = flat_files(input, state, &reference.name);
        reference.name == input.projection_name() || keys.iter().all(|key| delivered.contains_key(*key))
    })
}

/// Fails if two of `maps` differ in a key that they share, since only one of them can have moved.
pub(super) fn require_unambiguous(input: &Input, maps: &[&ConfigMap]) -> Result<(), Failure> {
    let mut seen = BTreeMap::new();
    for &map in maps {
        for (key, bytes) in adoption::entries(map) {
            let (first_bytes, first) = *seen.entry(key).or_insert((bytes, map));
            if first_bytes != bytes {
                return Err(FailureKind::Usage.with_message(format!(
                    "{key} differs between ConfigMaps {} and {}, and reconnecting would give both the value in \
                     {}.\nName only the ConfigMaps that moved to Confman with --configmap",
                    first.name_any(),
                    map.name_any(),
                    input.args.path
                )));
            }
        }
    }
    Ok(())
}

pub(super) fn mark_as_adopted(input: &Input, map: &ConfigMap) -> Option<JsonPatch> {
    let mut adopted = map.clone();
    adoption::adopt(&mut adopted, &input.name);
    let operations = vec![
        add("/metadata/labels", adopted.labels()),
        add("/metadata/annotations", adopted.annotations()),
    ];
    JsonPatch::new(map, operations)
}

/// Plans that `map` is marked as adopted, on which the operator overwrites it.
pub(super) fn take_over(input: &Input, state: &State, map: &ConfigMap, plan: &mut Plan) -> Result<(), Failure> {
    let name = map.name_any();
    let projection = match state.projection(&name) {
        Some(existing) => existing.clone(),
        None => new_projection(input, state, map)?,
    };
    let is_listed = |key: &str| projection.files.is_empty() || projection.files.iter().any(|file| file == key);
    let published = published_files(input, state).into_iter();
    let (delivered, left_out): (Files<'_>, Files<'_>) = published.partition(|(key, _)| is_listed(key));
    plan.notes.push(format!(
        "ConfigMap {name} gets the published values. {}",
        describe_changes(map, &delivered)
    ));
    if !left_out.is_empty() {
        plan.notes.push(format!(
            "ConfigMap {name} gets only the keys in `files` of its projection. List new ones there, and any of these \
             that it needs: {}",
            comma_separated(left_out.keys())
        ));
    }
    plan.repairs.extend(mark_as_adopted(input, map));
    plan.adoptions.push(projection);
    Ok(())
}

/// Plans that `workload` uses the team's projection again instead of `maps`.
pub(super) fn point_back(
    input: &Input,
    state: &State,
    workload: &Workload,
    maps: &[&ConfigMap],
    plan: &mut Plan,
) -> Result<(), Failure> {
    let (published, mut sources) = (published_files(input, state), Sources::default());
    for &map in maps {
        sources.maps.insert(map.name_any(), map);
        plan.notes.push(format!(
            "the projection {} has a rollout of its own, so {workload} uses it again instead of ConfigMap {}. Name it \
             in the manifest too, or the next deploy undoes this. {}",
            input.projection_name(),
            map.name_any(),
            describe_changes(map, &published)
        ));
    }
    let keys: BTreeSet<&str> = match maps {
        [] => return Ok(()),
        // Keys that were published later belong to the only source, so its volume needs no `items`.
        [only] if !has_other_source(input, state, only) => adoption::entries(only).into_keys().collect(),
        _ => published.into_keys().collect(),
    };
    if let Some(owner) = workload.template_owner() {
        return Err(FailureKind::Rejected.with_message(format!(
            "{workload} runs the pod template of {owner}.\nTo reconnect it, name ConfigMap {} there",
            input.projection_name()
        )));
    }
    plan.repairs
        .extend(switch::patch(input, workload, &sources, &keys, &mut plan.notes)?);
    Ok(())
}

fn published_files<'s>(input: &Input, state: &'s State) -> Files<'s> {
    flat_files(input, state, &input.projection_name())
}

/// Returns the entries of the `ConfigMap` `name`, if the operator fills it with keys that are in no folder.
fn flat_files<'s>(input: &Input, state: &'s State, name: &str) -> Files<'s> {
    let is_flat = is_own_projection(input, state, name) && !has_folder(state, name);
    let projected = state.config_maps.get(name).filter(|_| is_flat);
    projected.map_or_default(adoption::entries)
}

fn has_folder(state: &State, config_map: &str) -> bool {
    state.projection(config_map).is_some_and(|it| it.folder.is_some())
}

fn new_projection(input: &Input, state: &State, map: &ConfigMap) -> Result<Projection, Failure> {
    let mut projection: Projection =
        config_namespace::parse(json!({"configMapName": map.name_any(), "format": "keys"}))?;
    let sibling = state
        .config_namespace
        .as_ref()
        .zip(state.projection(&input.projection_name()));
    projection.effective = Some(sibling.is_some_and(|(object, sibling)| object.is_effective(sibling)));
    if has_other_source(input, state, map) {
        projection.files = adoption::entries(map).into_keys().map(str::to_owned).collect();
    }
    Ok(projection)
}

/// Whether some of the team's keys came from another `ConfigMap` than `map`. No record of the move exists, so this looks
/// for one that has only published keys, among them one that `map` lacks.
fn has_other_source(input: &Input, state: &State, map: &ConfigMap) -> bool {
    let (published, own) = (published_files(input, state), adoption::entries(map));
    state.config_maps.iter().any(|(name, other)| {
        let is_generated = is_own_projection(input, state, name) && !Marks::of(&other.metadata).is_adopted();
        let entries = adoption::entries(other);
        let has_moved = !has_folder(state, name) && entries.keys().all(|key| published.contains_key(*key));
        !is_generated && has_moved && entries.keys().any(|key| !own.contains_key(*key))
    })
}

fn describe_changes(map: &ConfigMap, delivered: &Files<'_>) -> String {
    let present = adoption::entries(map);
    let mut keys: BTreeSet<&str> = present.keys().copied().collect();
    keys.extend(delivered.keys().copied());
    keys.retain(|key| present.get(*key) != delivered.get(*key));
    let changed: Vec<_> = keys.into_iter().collect();
    describe_changed_keys(&changed)
}

pub(super) fn describe_changed_keys(keys: &[&str]) -> String {
    if keys.is_empty() {
        return "No key changes".to_owned();
    }
    format!(
        "The pods are replaced, and these keys change: {}",
        comma_separated(keys)
    )
}
