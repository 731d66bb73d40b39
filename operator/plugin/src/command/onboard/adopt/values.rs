//! Plans the `ConfigSet`s of an adoption. The entry `KEY` of `ConfigMap` `X` becomes `X/KEY` in the first that has room
//! and has not drifted.

use std::collections::{BTreeMap, BTreeSet};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use confman_api::setting_name::{FOLDER_SEPARATOR, to_shown};
use confman_api::value::ConfigValue;
use confman_crds::{ConfigSet, Projection};
use confman_formats::limits::MAX_KEYS;
use confman_translate::adoption;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use serde_json::json;

use super::capacity::Size;
use crate::command::onboard::input::{Input, is_timed};
use crate::command::onboard::observe::State;
use crate::command::onboard::workload::Workload;
use crate::command::onboard::{config_namespace, config_set};
use crate::failure::Failure;
use crate::files::LoadedFile;

/// The values of all the team's `ConfigSet`s, by stored key.
pub(super) type Listed = BTreeMap<String, ConfigValue>;

/// A `ConfigSet` that is being filled.
struct Part {
    set: ConfigSet,
    size: Size,
    has_grown: bool,
    has_drifted: bool,
}

pub(super) struct Entry {
    /// The nested key, as people write it.
    pub(super) key: String,
    /// The text, or the bytes in base64.
    pub(super) content: String,
    pub(super) is_binary: bool,
    pub(super) size: Size,
}

/// Returns the `ConfigSet`s `NAME`, `NAME-2` and so on, with the entries of `maps` that the team does not list yet.
pub(super) fn desired(
    input: &Input,
    state: &State,
    workload: &Workload,
    maps: &[&ConfigMap],
    notes: &mut Vec<String>,
) -> Result<Vec<ConfigSet>, Failure> {
    if let Some(set) = &state.config_set {
        config_set::require_own(input, set)?;
    }

    let (listed, mut parts) = (all_listed(input, state)?, Vec::new());
    for (set, _) in state.config_sets() {
        if input.fills(set) {
            parts.push(Part {
                set: set.clone(),
                size: Size::of_spec(&set.spec)?,
                has_drifted: config_set::has_drifted(input, set)?,
                has_grown: false,
            });
        }
    }

    // Each entry goes to the first set that can take it, or else to a new one.
    for map in maps {
        require_same_folder(input, map, &listed)?;
        for entry in missing_entries(input, map, &listed, notes)? {
            if let Some(part) = parts
                .iter_mut()
                .find(|part| !part.has_drifted && !is_timed(&part.set) && part.size.plus(entry.size).fits())
            {
                part.insert(entry);
            } else {
                let mut part = new_part(input, state, &parts, notes);
                part.insert(entry);
                parts.push(part);
            }
        }
    }

    for Part { set, size, .. } in parts.iter_mut().filter(|part| part.has_grown) {
        config_set::require_no_other_change(input, set)?;
        config_set::require_same_live_values(input, &set.spec, &listed)?;
        set.spec.reason = Some(config_set::move_reason(workload));
        if size.needs_server_side_apply() {
            notes.push(format!(
                "ConfigSet {} is so large that its manifest needs `kubectl apply --server-side`",
                set.name_any()
            ));
        }
    }

    Ok(parts.into_iter().map(|part| part.set).collect())
}

pub(super) fn folder_projection(config_map: &str) -> Result<Projection, Failure> {
    config_namespace::parse(
        json!({"configMapName": config_map, "format": "keys", "folder": config_map, "effective": false}),
    )
}

/// Whether a first adoption would accept what the team has in the folder of `map`.
pub(super) fn has_same_folder(input: &Input, state: &State, map: &ConfigMap) -> Result<bool, Failure> {
    Ok(require_same_folder(input, map, &all_listed(input, state)?).is_ok())
}

pub(super) fn all_listed(input: &Input, state: &State) -> Result<Listed, Failure> {
    let mut listed = Listed::new();
    for (set, _) in state.config_sets() {
        if set.spec.namespace_ref.name == input.name {
            listed.extend(config_set::listed_values(&set.spec)?);
        }
    }
    Ok(listed)
}

impl Part {
    fn insert(&mut self, entry: Entry) {
        self.size = self.size.plus(entry.size);
        self.has_grown = true;
        if entry.is_binary {
            self.set.spec.binary_values.insert(entry.key, entry.content);
        } else {
            self.set.spec.values.insert(entry.key, json!(entry.content));
        }
    }
}

fn new_part(input: &Input, state: &State, parts: &[Part], notes: &mut Vec<String>) -> Part {
    let planned: Vec<_> = parts.iter().map(|part| part.set.name_any()).collect();
    let name = config_set::unused_name(input, state, &planned);
    if let Some(drifted) = parts.last().filter(|part| part.has_drifted) {
        notes.push(config_set::drift_note(&drifted.set, &name));
    } else if name != input.name {
        notes.push(format!(
            "the values do not fit into one ConfigSet, so some go to {name}, which needs its own approval"
        ));
    }
    Part {
        set: config_set::empty(input, state, &name, notes),
        size: Size::default(),
        has_drifted: false,
        has_grown: false,
    }
}

pub(super) fn stored_key(map: &ConfigMap, key: &str) -> String {
    format!("{}{FOLDER_SEPARATOR}{key}", map.name_any())
}

/// Fails if the folder has anything that `map` does not, since the operator would then never adopt it.
pub(super) fn require_same_folder(input: &Input, map: &ConfigMap, listed: &Listed) -> Result<(), Failure> {
    let (name, prefix, entries) = (map.name_any(), stored_key(map, ""), adoption::entries(map));
    let mut differences = BTreeSet::new();
    for stored in listed.keys().chain(input.live_digests.keys()) {
        let Some(key) = stored.strip_prefix(&prefix) else {
            continue;
        };
        let shown = to_shown(stored);
        differences.insert(match (entries.get(key), listed.get(stored)) {
            (None, _) => format!("{} has {shown}, which ConfigMap {name} lacks", input.args.path),
            (Some(bytes), Some(value)) if value.canonical_bytes() != *bytes => {
                format!("{shown} differs between ConfigMap {name} and the team's ConfigSet")
            }
            (Some(_), _) => continue,
        });
    }
    config_set::refuse_differences(input, differences.into_iter())
}

pub(super) fn missing_entries(
    input: &Input,
    map: &ConfigMap,
    listed: &Listed,
    notes: &mut Vec<String>,
) -> Result<Vec<Entry>, Failure> {
    let (mut entries, mut files) = (Vec::new(), Vec::new());
    for (key, bytes) in adoption::entries(map) {
        let stored = stored_key(map, key);
        if !listed.contains_key(&stored) {
            let text = map.data.as_ref().and_then(|data| data.get(key));
            entries.push(to_entry(&stored, bytes, text.map(String::as_str), notes));
            files.push(LoadedFile::from_config_map(&map.name_any(), key, bytes));
        }
    }
    for chunk in files.chunks(MAX_KEYS) {
        config_set::check_entries(input, chunk, notes)?;
    }
    Ok(entries)
}

fn to_entry(stored_key: &str, bytes: &[u8], text: Option<&str>, notes: &mut Vec<String>) -> Entry {
    let key = to_shown(stored_key).into_owned();
    if let Some(text) = text {
        let size = Size::of_entry(stored_key, bytes, &json!(text));
        if size.fits() {
            return Entry {
                key,
                content: text.to_owned(),
                is_binary: false,
                size,
            };
        }
    }
    let why = if text.is_some() {
        "too large for Kubernetes as JSON text"
    } else {
        "binaryData"
    };
    notes.push(format!(
        "{key} is {why}: it is submitted in base64, and reviewers cannot read it"
    ));
    let content = STANDARD.encode(bytes);
    let size = Size::of_entry(stored_key, bytes, &json!(content));
    Entry {
        key,
        content,
        is_binary: true,
        size,
    }
}
