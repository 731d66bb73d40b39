//! Plans the change to the Deployment: it uses the projected `ConfigMap`, and opts in to the rollout.

use std::collections::BTreeSet;

use confman_crds::ROLLOUT_OPT_IN_ANNOTATION;
use k8s_openapi::api::apps::v1::Deployment;
use kube::ResourceExt as _;
use serde_json::json;

use super::input::Input;
use super::sources::Sources;
use super::write::{INSTANCE_LABEL, is_applied_by_gitops};
use crate::failure::{Failure, FailureKind};
use crate::files::config_map_entries;
use crate::objects::json_patch::{JsonPatch, add, set_annotation, test};
use crate::objects::pod_template::{self, Usage};
use crate::text::comma_separated;

/// `projected_keys` are all keys that the projected `ConfigMap` will have. Returns `None` if nothing is left to change.
pub(super) fn patch(
    input: &Input,
    deployment: &Deployment,
    sources: &Sources<'_>,
    projected_keys: &BTreeSet<&str>,
    notes: &mut Vec<String>,
) -> Result<Option<JsonPatch>, Failure> {
    let references = pod_template::config_maps(&json!(deployment));
    let (target, mut operations) = (input.projection_name(), Vec::new());
    for reference in &references {
        let Some(map) = sources.maps.get(&reference.name) else {
            continue;
        };
        let (name_path, keys) = (format!("{}/name", reference.pointer), config_map_entries(map));
        operations.extend([test(&name_path, &reference.name), add(&name_path, &target)]);
        match &reference.usage {
            Usage::AllFiles { volume } if keys.len() < projected_keys.len() => {
                let items: Vec<_> = keys.keys().map(|key| json!({"key": key, "path": key})).collect();
                operations.push(add(&format!("{}/items", reference.pointer), items));
                notes.push(format!(
                    "volume {volume} gets `items`, so that it keeps exactly the files of ConfigMap {}; list new files there",
                    reference.name
                ));
            }
            Usage::AllFiles { .. } | Usage::AllVariables { .. } | Usage::NamedKeys(_) => {}
        }
    }
    match deployment.annotations().get(ROLLOUT_OPT_IN_ANNOTATION) {
        None => operations.push(set_annotation(deployment, ROLLOUT_OPT_IN_ANNOTATION, &input.name)),
        Some(owner) if *owner == input.name => {}
        Some(owner) => {
            return Err(FailureKind::Rejected.with_message(format!(
                "the Deployment is already rolled out by ConfigNamespace {owner}, and can have only one.\nOnboard it under \
                 that object's path, or remove its annotation {ROLLOUT_OPT_IN_ANNOTATION}"
            )));
        }
    }
    if !operations.is_empty() {
        notes.extend(general_notes(deployment));
    }
    Ok(JsonPatch::new(deployment, operations))
}

fn general_notes(deployment: &Deployment) -> impl Iterator<Item = String> {
    let secrets = pod_template::secrets(&json!(deployment)).into_iter();
    let secrets: BTreeSet<_> = secrets.map(|reference| reference.name).collect();
    let secrets = (!secrets.is_empty()).then(|| format!("Secrets are not read or moved: {}", comma_separated(secrets)));
    let gitops = is_applied_by_gitops(deployment).then(|| {
        "Helm, Argo CD or Flux applies the Deployment, and reverts the switch unless you also make it in the manifest"
            .to_owned()
    });
    secrets
        .into_iter()
        .chain(gitops.or_else(|| tracking_label_note(deployment)))
}

/// Argo CD labels only the Deployment, whereas a chart gives its pods the same label.
fn tracking_label_note(deployment: &Deployment) -> Option<String> {
    let instance = deployment.labels().get(INSTANCE_LABEL)?;
    let template = deployment.spec.as_ref()?.template.metadata.as_ref();
    let of_pods = template.and_then(|metadata| metadata.labels.as_ref()?.get(INSTANCE_LABEL));
    (of_pods != Some(instance)).then(|| {
        format!(
            "the label {INSTANCE_LABEL} suggests that the Argo CD application {instance} applies the Deployment. If \
             so, it reverts the switch unless you also make it in the manifest"
        )
    })
}
