//! Plans the plain requests that publish the content of `ConfigMap`s which accept deploys, and so get no `ConfigSet`.
//!
//! For example, adopting `ConfigMap` `web` for `shop` creates the request `shop-first-values-1` with the key
//! `web/app.yaml`. The operator adopts `web` once that is published, and deploys change the key from then on.

use confman_api::internal::RequestState;
use confman_api::setting_name::{FOLDER_SEPARATOR, to_shown, to_stored};
use confman_api::value::ConfigValue;
use confman_crds::{KeyChange, NamespaceRef, PublishRequest, PublishRequestSpec};
use confman_translate::{adoption, request_spec};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use serde_json::json;

use super::capacity::Size;
use super::readopt::possible_digests;
use super::values::{self, Entry, Listed, stored_key};
use crate::command::onboard::config_set;
use crate::command::onboard::input::Input;
use crate::command::onboard::observe::State;
use crate::command::onboard::plan::Plan;
use crate::command::onboard::write::Write;
use crate::failure::{Failure, FailureKind};
use crate::request;

const REASON: &str = "Adopt ConfigMaps with their present content; later deploys change it without a review";

/// Requests each entry of `maps` that no `ConfigSet`, published value or earlier request has yet, so that a second run
/// submits nothing twice. Fails if one of those has another value.
pub(super) fn extend_plan(input: &Input, state: &State, maps: &[&ConfigMap], plan: &mut Plan) -> Result<(), Failure> {
    let mut listed = values::all_listed(input, state)?;
    for map in maps {
        values::require_same_folder(input, map, &listed)?;
        listed.extend(live_values(input, map)?);
    }

    // Of the unpublished requests of earlier runs, the onboarding waits for those whose `ConfigMap` is not adopted yet.
    for object in &state.first_requests {
        listed.extend(requested_values(input, object, maps)?);
        if is_published(object) || object.metadata.deletion_timestamp.is_some() {
            continue;
        }
        if object.spec.keys().any(|key| is_in_folders(key, &plan.awaited_maps)) {
            plan.awaited_requests.push(object.clone());
        } else if object.spec.keys().all(|key| is_in_folders(key, &plan.deployed_maps())) {
            // The values were published in another way, and this request could only revert a deploy.
            plan.cleanup.push(Write::delete(object));
        }
    }

    // The second admin submits nothing, since nobody approves their own request.
    if input.args.approve {
        return Ok(());
    }

    let mut entries = Vec::new();
    for map in maps {
        entries.extend(values::missing_entries(input, map, &listed, &mut plan.notes)?);
    }

    let prefix = input.first_request_prefix();
    // The numbers continue after those of earlier runs, since the spec of a request is immutable.
    let taken = state
        .first_requests
        .iter()
        .filter_map(|it| it.name_any().strip_prefix(&prefix)?.parse::<u16>().ok());
    let first_number = usize::from(taken.max().unwrap_or_default()) + 1;

    for (changes, number) in split(entries.into_iter().map(to_change))
        .into_iter()
        .zip(first_number..)
    {
        let spec = PublishRequestSpec::from_changes(
            NamespaceRef {
                name: input.name.clone(),
            },
            changes,
        );
        let mut object = PublishRequest::new(&format!("{prefix}{number}"), spec);
        object.metadata.namespace = Some(input.namespace.clone());
        object.spec.reason = Some(REASON.to_owned());
        plan.setup.extend(Write::between(None, &object));
    }
    Ok(())
}

fn is_published(object: &PublishRequest) -> bool {
    request::state(object) == Some(RequestState::Published)
}

fn is_in_folders(key: &str, folders: &[String]) -> bool {
    folders
        .iter()
        .any(|folder| key.starts_with(&format!("{folder}{FOLDER_SEPARATOR}")))
}

/// Returns the entries of `map` that are published. Fails if one has another value.
fn live_values(input: &Input, map: &ConfigMap) -> Result<Listed, Failure> {
    let (mut same, mut differing) = (Listed::new(), Vec::new());
    for (file, bytes) in adoption::entries(map) {
        let key = stored_key(map, file);
        match input.live_digests.get(&key) {
            Some(digest) if possible_digests(bytes).contains(digest) => {
                same.extend(ConfigValue::from_bytes(bytes.to_vec()).ok().map(|value| (key, value)));
            }
            Some(_) => differing.push(format!("{} has another value in {}", to_shown(&key), input.args.path)),
            None => {}
        }
    }
    config_set::refuse_differences(input, differing.into_iter())?;
    Ok(same)
}

/// Returns the entries of `maps` that `object` has. Fails if it would publish any other value in their folders.
fn requested_values(input: &Input, object: &PublishRequest, maps: &[&ConfigMap]) -> Result<Listed, Failure> {
    let mut same = Listed::new();
    let Ok(spec) = request_spec(&object.spec) else {
        return Ok(same);
    };
    for map in maps {
        let (prefix, entries) = (stored_key(map, ""), adoption::entries(map));
        for change in spec.changes() {
            let (Some(file), Some(value)) = (change.key.as_str().strip_prefix(&prefix), change.value) else {
                continue;
            };
            if entries.get(file).is_some_and(|bytes| value.canonical_bytes() == *bytes) {
                same.insert(change.key.to_string(), value);
            } else if !is_published(object) {
                let name = object.name_any();
                return Err(FailureKind::Rejected.with_message(format!(
                    "{file} of ConfigMap {} has changed since {name} was submitted.\n{}",
                    map.name_any(),
                    input.resubmit_advice(&name)
                )));
            }
        }
    }
    Ok(same)
}

fn to_change(entry: Entry) -> (Size, KeyChange) {
    let change = KeyChange {
        key: to_stored(&entry.key).into_owned(),
        value: (!entry.is_binary).then(|| json!(entry.content)),
        binary: entry.is_binary.then_some(entry.content),
        ..KeyChange::default()
    };
    (entry.size, change)
}

/// Groups changes so that each group fits into one request.
pub(super) fn split(all: impl IntoIterator<Item = (Size, KeyChange)>) -> Vec<Vec<KeyChange>> {
    let mut groups = Vec::<(Size, Vec<KeyChange>)>::new();
    for (added, change) in all {
        if let Some((size, changes)) = groups.iter_mut().find(|(size, _)| size.plus(added).fits()) {
            *size = size.plus(added);
            changes.push(change);
        } else {
            groups.push((added, vec![change]));
        }
    }
    groups.into_iter().map(|(_, changes)| changes).collect()
}
