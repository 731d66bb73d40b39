//! Reconnects a `ConfigMap` whose folder is published, but which has lost its adoption, such as when its projection was
//! removed and added again. As in `reconnect`, nothing is imported, and the published values win.

use std::collections::BTreeMap;

use confman_api::digest::Digest;
use confman_api::setting_name::FOLDER_SEPARATOR;
use confman_api::value::ConfigValue;
use confman_translate::adoption;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;

use super::{reconnect, values};
use crate::command::onboard::input::Input;
use crate::command::onboard::observe::State;
use crate::command::onboard::plan::Plan;
use crate::failure::{Failure, FailureKind};
use crate::text::comma_separated;

/// The digests of published values, by file name.
type Folder<'i> = BTreeMap<&'i str, &'i Digest>;

pub(super) fn has_published_folder(input: &Input, state: &State, map: &ConfigMap) -> bool {
    !published_folder(input, state, map).is_empty()
}

/// Whether `map` contradicts its folder. Otherwise it may be in its first adoption, which must wait for all its values.
pub(super) fn is_stale(input: &Input, state: &State, map: &ConfigMap) -> Result<bool, Failure> {
    let changed = changed_keys(map, &published_folder(input, state, map));
    Ok(!changed.is_empty() || !values::has_same_folder(input, state, map)?)
}

/// Plans that the operator overwrites `map` with its folder. Fails if that would drop a key.
pub(super) fn take_over(input: &Input, state: &State, map: &ConfigMap, plan: &mut Plan) -> Result<(), Failure> {
    let name = map.name_any();
    let published = published_folder(input, state, map);
    let mut dropped = adoption::entries(map);
    dropped.retain(|key, _| !published.contains_key(*key));
    if !dropped.is_empty() {
        return Err(FailureKind::Rejected.with_message(format!(
            "reconnecting ConfigMap {name} would drop these keys, which {} does not deliver: {}.\nPublish them in its \
             folder, or remove them from the ConfigMap, and run this again",
            input.args.path,
            comma_separated(dropped.keys())
        )));
    }
    plan.notes.push(format!(
        "ConfigMap {name} gets the published values. {}",
        reconnect::describe_changed_keys(&changed_keys(map, &published))
    ));
    plan.repairs.extend(reconnect::mark_as_adopted(input, map));
    plan.adoptions.push(match state.projection(&name) {
        Some(existing) => existing.clone(),
        None => values::folder_projection(&name)?,
    });
    Ok(())
}

/// Returns what the projection of `map` delivers from its folder, or what a new projection would.
fn published_folder<'i>(input: &'i Input, state: &State, map: &ConfigMap) -> Folder<'i> {
    let name = map.name_any();
    let projection = state.projection(&name);
    let mut published = Folder::new();
    let Some(folder) = projection.map_or(Some(&name), |it| it.folder.as_ref()) else {
        return published;
    };
    let prefix = format!("{folder}/").replace('/', FOLDER_SEPARATOR);
    for (key, digest) in &input.live_digests {
        if let Some(file) = key.strip_prefix(&prefix)
            && projection.is_none_or(|it| it.files.is_empty() || it.files.iter().any(|listed| listed == file))
        {
            published.insert(file, digest);
        }
    }
    published
}

fn changed_keys<'i>(map: &ConfigMap, published: &Folder<'i>) -> Vec<&'i str> {
    let present = adoption::entries(map);
    let mut changed = Vec::new();
    for (&file, &digest) in published {
        if present
            .get(file)
            .is_none_or(|bytes| !possible_digests(bytes).contains(digest))
        {
            changed.push(file);
        }
    }
    changed
}

/// A digest covers the type of a value, which a `ConfigMap` does not record.
pub(super) fn possible_digests(bytes: &[u8]) -> Vec<Digest> {
    let text = String::from_utf8_lossy(bytes);
    let readings = [
        ConfigValue::from_text(&text),
        ConfigValue::from_json_text(&text),
        ConfigValue::from_bytes(bytes.to_vec()),
    ];
    let exact = readings
        .iter()
        .flatten()
        .filter(|value| value.canonical_bytes() == bytes);
    exact.map(ConfigValue::digest).collect()
}
