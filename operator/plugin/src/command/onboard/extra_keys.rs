//! Checks what the Deployment gets beyond its present keys, once its `ConfigMap`s are merged into one.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::apps::v1::Deployment;
use serde_json::json;

use super::observe::State;
use super::sources::Sources;
use crate::failure::{Failure, FailureKind};
use crate::files::config_map_entries;
use crate::pod_template::{self, Reference, Usage};
use crate::text::comma_separated;

/// Fails if the switch would change a value that the Deployment reads, and returns notes about new variables.
/// `projected_keys` are all keys that the projected `ConfigMap` will have.
pub(super) fn check(
    state: &State,
    deployment: &Deployment,
    sources: &Sources<'_>,
    projected_keys: &BTreeSet<&str>,
) -> Result<Vec<String>, Failure> {
    let workload = json!(deployment);
    let (references, secrets) = (pod_template::config_maps(&workload), pod_template::secrets(&workload));
    check_optional_keys(&references, sources, projected_keys)?;
    let mut notes = Vec::new();
    for (container, mut variables) in moved_variables(&references, sources, projected_keys)? {
        variables.new.retain(|name| !variables.present.contains(name));
        let earlier_prefix = |reference: &Reference| match &reference.usage {
            Usage::AllVariables {
                container: own,
                position,
                prefix,
            } if own == container && *position < variables.first => Some(prefix.clone()),
            _ => None,
        };
        for (reference, prefix) in references.iter().filter_map(|it| Some((it, earlier_prefix(it)?))) {
            let entries = state
                .config_maps
                .get(&reference.name)
                .map(config_map_entries)
                .unwrap_or_default();
            let mut names = entries.keys().map(|key| format!("{prefix}{key}"));
            if let Some(name) = names.find(|name| variables.new.contains(name)) {
                return Err(FailureKind::Rejected.with_message(format!(
                    "container {container} takes {name} from ConfigMap {}, and a moved key would override it.\nList that \
                     ConfigMap last in envFrom, or choose the ConfigMaps to move with --configmap",
                    reference.name
                )));
            }
        }
        if variables.new.is_empty() {
            continue;
        }
        let overridden = secrets.iter().filter(|it| earlier_prefix(it).is_some());
        let overridden = overridden.map(|it| format!("; they override any of the same name in Secret {}", it.name));
        notes.push(format!(
            "envFrom takes every text key, so container {container} may also get these variables: {}{}",
            comma_separated(&variables.new),
            overridden.collect::<Vec<_>>().concat()
        ));
    }
    Ok(notes)
}

/// The variables that a container takes from the moved `ConfigMap`s, before and after the switch.
struct Variables {
    /// Positions in `envFrom`.
    first: usize,
    last: usize,
    present: BTreeSet<String>,
    new: BTreeSet<String>,
}

/// Fails if `envFrom` has another source between two moved ones. The later of them would get the keys of the earlier,
/// and so override that source.
fn moved_variables<'r>(
    references: &'r [Reference],
    sources: &Sources<'_>,
    projected_keys: &BTreeSet<&str>,
) -> Result<BTreeMap<&'r str, Variables>, Failure> {
    let mut containers = BTreeMap::new();
    for reference in references {
        let (
            Usage::AllVariables {
                container,
                position,
                prefix,
            },
            Some(map),
        ) = (&reference.usage, sources.maps.get(&reference.name))
        else {
            continue;
        };
        let variables = containers.entry(container.as_str()).or_insert_with(|| Variables {
            first: *position,
            last: *position,
            present: BTreeSet::new(),
            new: BTreeSet::new(),
        });
        if *position > variables.last + 1 {
            return Err(FailureKind::Rejected.with_message(format!(
                "envFrom of container {container} has another source between the ConfigMaps to move, and merging them \
                 could override its variables.\nList these ConfigMaps next to each other, or choose one with --configmap"
            )));
        }
        variables.last = *position;
        let to_name = |key: &&str| format!("{prefix}{key}");
        variables.present.extend(config_map_entries(map).keys().map(to_name));
        variables.new.extend(projected_keys.iter().map(to_name));
    }
    Ok(containers)
}

/// Fails if an optional key, which is absent today, would get a value from another `ConfigMap`.
fn check_optional_keys(
    references: &[Reference],
    sources: &Sources<'_>,
    projected_keys: &BTreeSet<&str>,
) -> Result<(), Failure> {
    for reference in references.iter().filter(|it| it.is_optional) {
        let (Usage::NamedKeys(keys), Some(map)) = (&reference.usage, sources.maps.get(&reference.name)) else {
            continue;
        };
        let present = config_map_entries(map);
        let mut absent = keys.iter().filter(|key| !present.contains_key(key.as_str()));
        if let Some(key) = absent.find(|key| projected_keys.contains(key.as_str())) {
            return Err(FailureKind::Rejected.with_message(format!(
                "the optional key {key} is absent from ConfigMap {}, and merging would set it.\nRemove that reference \
                 from the Deployment, or choose the ConfigMaps to move with --configmap",
                reference.name
            )));
        }
    }
    Ok(())
}
