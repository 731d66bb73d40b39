//! Chooses which of the workload's `ConfigMap`s move to Confman, and merges their entries.

use std::collections::{BTreeMap, BTreeSet};

use confman_translate::adoption;
use confman_translate::config_map::standing::Marks;
use confman_translate::pod_template::Reference;
use confman_translate::workload::controller_of;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;

use super::input::Input;
use super::observe::State;
use super::writers;
use crate::failure::{Failure, FailureKind};

/// Kubernetes keeps its CA in this `ConfigMap`, in every namespace.
const ROOT_CA: &str = "kube-root-ca.crt";

/// The `ConfigMap`s to move, sorted by name.
#[derive(Default)]
pub(super) struct Sources<'s> {
    pub(super) maps: BTreeMap<String, &'s ConfigMap>,
    /// Each key with its bytes, and the first `ConfigMap` that has it.
    pub(super) entries: BTreeMap<&'s str, (&'s [u8], &'s ConfigMap)>,
}

impl Sources<'_> {
    pub(super) fn names(&self) -> Vec<String> {
        self.maps.keys().cloned().collect()
    }

    /// Returns the keys whose value `map` lacks, byte for byte.
    pub(super) fn keys_missing_from(&self, map: Option<&ConfigMap>) -> Vec<String> {
        let found = map.map_or_default(adoption::entries);
        let missing = self
            .entries
            .iter()
            .filter(|(key, (bytes, _))| found.get(*key) != Some(bytes));
        missing.map(|(key, _)| (*key).to_owned()).collect()
    }
}

pub(super) fn select<'s>(
    input: &Input,
    state: &'s State,
    references: &[Reference],
    notes: &mut Vec<String>,
) -> Result<Sources<'s>, Failure> {
    let mut sources = Sources::default();
    for map in chosen(input, state, references, notes)? {
        let name = map.name_any();
        if is_own_projection(input, state, &name) {
            continue;
        }
        match reason_to_keep(state, map).or_else(|| reason_to_skip(input, map)) {
            Some(why) => notes.push(format!("ConfigMap {name} stays as it is: {why}")),
            None if adoption::entries(map).is_empty() => {
                notes.push(format!("ConfigMap {name} stays as it is: it is empty"));
            }
            None => add_entries(&mut sources, map)?,
        }
    }
    Ok(sources)
}

/// Returns the `ConfigMap`s of `references` that exist, or those of them that `--configmap` names.
pub(super) fn chosen<'s>(
    input: &Input,
    state: &'s State,
    references: &[Reference],
    notes: &mut Vec<String>,
) -> Result<Vec<&'s ConfigMap>, Failure> {
    let used: BTreeSet<_> = references.iter().map(|reference| &reference.name).collect();
    let chosen = &input.args.config_maps;
    // After the switch, the workload uses the projection instead of the chosen ones.
    if let Some(unused) = chosen.iter().find(|name| !used.contains(name))
        && !used.iter().any(|name| is_own_projection(input, state, name))
    {
        return Err(FailureKind::Usage.with_message(format!(
            "the workload does not use ConfigMap {unused}.\nLeave out --configmap to move all that it uses"
        )));
    }
    let mut maps = Vec::new();
    for name in used
        .into_iter()
        .filter(|name| chosen.is_empty() || chosen.contains(name))
    {
        let Some(map) = state.config_maps.get(name) else {
            if references.iter().any(|it| it.name == *name && !it.is_optional) {
                return Err(FailureKind::NotFound.with_message(format!(
                    "the workload needs ConfigMap {name}, which does not exist.\nCreate it, or name the others with \
                     --configmap"
                )));
            }
            notes.push(format!("the optional ConfigMap {name} does not exist, and is left out"));
            continue;
        };
        maps.push(map);
    }
    Ok(maps)
}

pub(super) fn is_own_projection(input: &Input, state: &State, name: &str) -> bool {
    let map = state.config_maps.get(name);
    map.is_some_and(|map| Marks::of(&map.metadata).writer == Some(&input.name))
}

/// Says who else writes `map`, if anyone does.
pub(super) fn reason_to_keep(state: &State, map: &ConfigMap) -> Option<String> {
    if state
        .connection()
        .is_some_and(|it| it.ca_config_map == Some(map.name_any()))
    {
        return Some("the operator keeps the CA in it".to_owned());
    }
    if let Some(owner) = Marks::of(&map.metadata).writer {
        return Some(format!("it is a projection of ConfigNamespace {owner}"));
    }
    if let Some(owner) = controller_of(&map.metadata) {
        return Some(format!("{} {} manages it", owner.kind, owner.name));
    }
    (map.name_any() == ROOT_CA).then(|| "Kubernetes manages it".to_owned())
}

/// Says which controller seems to write `map`. The user can overrule that.
pub(super) fn reason_to_skip(input: &Input, map: &ConfigMap) -> Option<String> {
    let name = map.name_any();
    if input.args.config_maps.contains(&name) || Marks::of(&map.metadata).consent.is_some() {
        return None;
    }
    let controller = writers::other_controller(map)?;
    Some(format!(
        "{controller} writes its content. To take it over anyway, pass --configmap {name}"
    ))
}

fn add_entries<'s>(sources: &mut Sources<'s>, map: &'s ConfigMap) -> Result<(), Failure> {
    let name = map.name_any();
    let mut collisions = Vec::new();
    for (key, bytes) in adoption::entries(map) {
        let (first_bytes, first) = sources.entries.entry(key).or_insert((bytes, map));
        if *first_bytes != bytes {
            collisions.push(format!(
                "{key} differs between ConfigMaps {} and {name}",
                first.name_any()
            ));
        }
    }
    if !collisions.is_empty() {
        return Err(FailureKind::Usage.with_message(format!(
            "{}.\nA config namespace has one value for each key. Rename the key, or choose the ConfigMaps to move with \
             --configmap",
            collisions.join("; ")
        )));
    }
    sources.maps.insert(name, map);
    Ok(())
}
