//! Plans the change to the workload: it uses the projected `ConfigMap`, and opts in to the rollout.

use std::collections::BTreeSet;

use confman_crds::ROLLOUT_OPT_IN_ANNOTATION;
use confman_translate::adoption;
use confman_translate::pod_template::{self, Usage};
use kube::ResourceExt as _;
use serde_json::{Value, json};

use super::input::Input;
use super::sources::Sources;
use super::workload::{Workload, gitops_note, to_patch};
use crate::failure::{Failure, FailureKind};
use crate::objects::json_patch::{JsonPatch, add, set_annotation, test};
use crate::text::comma_separated;

/// `projected_keys` are all keys that the projected `ConfigMap` will have. Returns `None` if nothing is left to change.
pub(super) fn patch(
    input: &Input,
    workload: &Workload,
    sources: &Sources<'_>,
    projected_keys: &BTreeSet<&str>,
    notes: &mut Vec<String>,
) -> Result<Option<JsonPatch>, Failure> {
    let references = workload.config_maps();
    let (target, mut operations) = (input.projection_name(), Vec::new());
    for reference in &references {
        let Some(map) = sources.maps.get(&reference.name) else {
            continue;
        };
        let (name_path, keys) = (format!("{}/name", reference.pointer), adoption::entries(map));
        operations.extend([test(&name_path, &reference.name), add(&name_path, &target)]);
        match &reference.usage {
            Usage::AllFiles { volume } if keys.len() < projected_keys.len() => {
                let items: Vec<_> = keys.keys().map(|key| json!({"key": key, "path": key})).collect();
                operations.push(add(&format!("{}/items", reference.pointer), items));
                notes.push(format!(
                    "volume {volume} gets `items`, so that it keeps exactly the files of ConfigMap {}; list new files \
                     there",
                    reference.name
                ));
            }
            Usage::AllFiles { .. } | Usage::AllVariables { .. } | Usage::NamedKeys(_) => {}
        }
    }
    operations.extend(opt_in(input, workload)?);
    if !operations.is_empty() {
        notes.extend(secrets_note(workload));
        notes.extend(gitops_note(workload));
    }
    Ok(to_patch(workload, operations))
}

/// Returns the operation that lets the operator restart `workload`; `None` if it may already.
pub(super) fn opt_in(input: &Input, workload: &Workload) -> Result<Option<Value>, Failure> {
    match workload.object.annotations().get(ROLLOUT_OPT_IN_ANNOTATION) {
        None => Ok(Some(set_annotation(
            &workload.object,
            ROLLOUT_OPT_IN_ANNOTATION,
            &input.name,
        ))),
        Some(owner) if *owner == input.name => Ok(None),
        Some(owner) => Err(FailureKind::Rejected.with_message(format!(
            "{workload} is already rolled out by ConfigNamespace {owner}, and can have only one.\nOnboard it under \
             that object's path, or remove its annotation {ROLLOUT_OPT_IN_ANNOTATION}"
        ))),
    }
}

fn secrets_note(workload: &Workload) -> Option<String> {
    let secrets = pod_template::secrets(&workload.to_json()).into_iter();
    let secrets: BTreeSet<_> = secrets.map(|reference| reference.name).collect();
    (!secrets.is_empty()).then(|| format!("Secrets are not read or moved: {}", comma_separated(secrets)))
}
