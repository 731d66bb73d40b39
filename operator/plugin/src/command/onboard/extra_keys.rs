//! Checks what the workload gets beyond its present keys, once its `ConfigMap`s are merged into one.

use std::collections::{BTreeMap, BTreeSet};

use confman_translate::adoption;
use confman_translate::pod_template::{self, Reference, Usage};

use super::observe::State;
use super::sources::Sources;
use super::workload::Workload;
use crate::failure::{Failure, FailureKind};
use crate::text::comma_separated;

/// Variables or keys with their bytes, which are `None` for a value that is not projected yet.
type Values<'s> = BTreeMap<String, Option<&'s [u8]>>;

/// Fails if the switch would change a value that the workload reads, and returns notes about new variables.
/// `projected_keys` are all keys that the projected `ConfigMap`, named `target`, will have.
pub(super) fn check(
    state: &State,
    workload: &Workload,
    sources: &Sources<'_>,
    (target, projected_keys): (&str, &BTreeSet<&str>),
) -> Result<Vec<String>, Failure> {
    let workload = workload.to_json();
    let (references, secrets) = (pod_template::config_maps(&workload), pod_template::secrets(&workload));
    check_optional_keys(&references, sources, projected_keys)?;
    let values_of = |name: &str| -> Values<'_> {
        let entries = state.config_maps.get(name).map_or_default(adoption::entries);
        entries
            .into_iter()
            .map(|(key, bytes)| (key.to_owned(), Some(bytes)))
            .collect()
    };
    let mut merged: Values<'_> = projected_keys.iter().map(|key| ((*key).to_owned(), None)).collect();
    merged.extend(values_of(target));
    merged.extend(sources.maps.keys().flat_map(|name| values_of(name)));

    let (env_sources, secrets) = (env_from(&references), env_from(&secrets));
    let is_moved = |source: &&EnvSource<'_>| sources.maps.contains_key(source.name);
    let containers: BTreeSet<_> = env_sources.iter().filter(is_moved).map(|it| it.container).collect();
    let mut notes = Vec::new();
    for container in containers {
        let (mut before, mut after, mut moved_positions) = (Values::new(), Values::new(), Vec::new());
        for source in env_sources.iter().filter(|it| it.container == container) {
            let present = values_of(source.name);
            before.extend(source.variables(&present));
            after.extend(source.variables(if is_moved(&source) || source.name == target {
                &merged
            } else {
                &present
            }));
            moved_positions.extend(is_moved(&source).then_some(source.position));
        }
        if let Some(name) = before.keys().find(|name| before.get(*name) != after.get(*name)) {
            return Err(FailureKind::Rejected.with_message(format!(
                "merging the ConfigMaps would change the variable {name} of container {container}.\nRename the key \
                 that overrides it, or choose the ConfigMaps to move with --configmap"
            )));
        }
        // Secrets are not read, so only their place in `envFrom` tells what could override them.
        let mut overridden = Vec::new();
        for secret in secrets.iter().filter(|it| it.container == container) {
            let follows = moved_positions
                .iter()
                .filter(|position| **position > secret.position)
                .count();
            if follows == moved_positions.len() {
                overridden.push(format!(
                    "; they override any of the same name in Secret {}",
                    secret.name
                ));
            } else if follows > 0 {
                return Err(FailureKind::Rejected.with_message(format!(
                    "envFrom of container {container} has Secret {} between the ConfigMaps to move, and merging them \
                     could override its variables.\nList these ConfigMaps next to each other, or choose one with \
                     --configmap",
                    secret.name
                )));
            }
        }
        after.retain(|name, _| !before.contains_key(name));
        if !after.is_empty() {
            notes.push(format!(
                "envFrom takes every text key, so container {container} may also get these variables: {}{}",
                comma_separated(after.keys()),
                overridden.concat()
            ));
        }
    }
    Ok(notes)
}

/// An entry of a container's `envFrom`. A later one overrides an earlier one.
struct EnvSource<'r> {
    name: &'r str,
    container: &'r str,
    position: usize,
    prefix: &'r str,
}

impl EnvSource<'_> {
    fn variables<'s>(&self, keys: &Values<'s>) -> Values<'s> {
        keys.iter()
            .map(|(key, bytes)| (format!("{}{key}", self.prefix), *bytes))
            .collect()
    }
}

fn env_from(references: &[Reference]) -> Vec<EnvSource<'_>> {
    let sources = references.iter().filter_map(|reference| match &reference.usage {
        Usage::AllVariables {
            container,
            position,
            prefix,
        } => Some(EnvSource {
            name: &reference.name,
            container,
            position: *position,
            prefix,
        }),
        Usage::AllFiles { .. } | Usage::NamedKeys(_) => None,
    });
    sources.collect()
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
        let present = adoption::entries(map);
        let mut absent = keys.iter().filter(|key| !present.contains_key(key.as_str()));
        if let Some(key) = absent.find(|key| projected_keys.contains(key.as_str())) {
            return Err(FailureKind::Rejected.with_message(format!(
                "the optional key {key} is absent from ConfigMap {}, and merging would set it.\nRemove that reference \
                 from the workload, or choose the ConfigMaps to move with --configmap",
                reference.name
            )));
        }
    }
    Ok(())
}
