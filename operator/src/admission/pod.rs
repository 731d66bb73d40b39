//! Admission for a new pod: points it at copies of its `ConfigMap`s if it is new with a deploy, or a rollout offers it the
//! place of a canary.
//!
//! There are two kinds of copy. A deploy's copy has an edit that the `ConfigMap` itself lacks so far, and goes to the
//! pods whose template came with that edit. A canary's copy has the values that a rollout is testing. The rollout
//! controller hands it out through an offer in the status of the `ConfigNamespace`, which a limited number of new pods
//! may take before it expires; `claims` counts them.

mod reads;

use confman_crds::{CANARY_LABEL, CanaryOffer, WorkloadStatus};
use confman_translate::config_map::copies::CopyKind;
use confman_translate::pod_template::{self, Reference};
use confman_translate::workload::owns;
use jiff::Timestamp;
use kube::ResourceExt as _;
use kube::api::DynamicObject;
use serde_json::json;

use super::claims;
use super::deploy_copies::provide_copy;
use super::review::{AdmissionRequest, Denial, Mutation, PatchOp, parse, require_object};
use super::state::Admission;
use crate::names::is_valid_object_name;

/// Returns the patch that replaces the names of `ConfigMap`s in a new pod with those of their copies.
///
/// Deploys come first, and a reference that gets a deploy's copy is not available for a canary's. A pod takes at most
/// one offer. If this fails, the pod is admitted unchanged.
pub(super) async fn on_create(admission: &Admission, request: &AdmissionRequest<'_>) -> Result<Mutation, Denial> {
    let pod: DynamicObject = parse(require_object(request.object)?)?;
    let mut references = pod_template::config_maps(&pod.data);
    // A dry run must neither write a copy nor take the place of a canary.
    if request.dry_run || references.is_empty() {
        return Ok(Mutation::default());
    }
    if !is_valid_object_name(&request.namespace) {
        return Err(Denial::invalid("the Kubernetes namespace has an invalid name"));
    }

    let to_denial = |error: kube::Error| Denial::internal(error.to_string());
    let reading = reads::read(&admission.lookup.client, &request.namespace, &pod.metadata, &references);
    let found = Box::pin(reading).await.map_err(to_denial)?;

    let mut deploy_patch = Vec::new();
    // `provide_copy` writes the copy if this pod's template is new with a pending deploy, and returns its name.
    for name in found.deployable {
        match Box::pin(provide_copy(
            &admission.lookup.client,
            &request.namespace,
            &name,
            &pod.metadata,
        ))
        .await
        {
            Ok(Some(copy)) => {
                let redirected = references.extract_if(.., |reference| reference.name == name);
                deploy_patch.extend(redirected.map(|reference| point_at(&reference, &copy)));
            }
            Ok(None) => {}
            Err(error) => tracing::warn!(%error, config_map = name, "cannot look for the deploy of a pod"),
        }
    }

    // Each is the `status.watchProgress` of a `ConfigNamespace` that concerns this pod.
    for progress in &found.rollouts {
        for workload in &progress.workloads {
            let Some((offer, values)) = find_offer(workload, &pod, Timestamp::now()) else {
                continue;
            };
            let mut patch = redirect(&pod, &references, offer, values);
            let subject = format!("{} {}", request.namespace, workload.reference());
            // `take` uses up one place of the offer, so call it only for a pod that would get a copy. It returns false
            // if no place is left.
            if !patch.is_empty()
                && claims::take(&admission.lookup, &subject, offer)
                    .await
                    .map_err(to_denial)?
            {
                patch.append(&mut deploy_patch);
                return Ok(Mutation { patch, warning: None });
            }
        }
    }

    Ok(Mutation {
        patch: deploy_patch,
        warning: None,
    })
}

fn point_at(reference: &Reference, config_map: &str) -> PatchOp {
    PatchOp::set(format!("{}/name", reference.pointer), json!(config_map))
}

/// Returns the open offer of `workload` and the ID of its values, if `pod` may take it.
pub(crate) fn find_offer<'a>(
    workload: &'a WorkloadStatus,
    pod: &DynamicObject,
    now: Timestamp,
) -> Option<(&'a CanaryOffer, &'a str)> {
    let restart = workload.restart.as_ref()?;
    let offer = restart.offer.as_ref()?;
    let reference = workload.reference();
    let is_open = offer.expires_at.parse::<Timestamp>().ok()? > now;
    let is_named = offer.pod_names.is_empty() || offer.pod_names.contains(&pod.name_any());
    (is_open && is_named && owns(&reference, &pod.metadata)).then_some((offer, restart.canary_values.as_deref()?))
}

/// Points the references that `offer` covers at the canary's copies, and annotates the pod with `values`, the ID of
/// their content.
///
/// The names of the copies are derived here, so that a status cannot point a pod at any other object.
fn redirect(pod: &DynamicObject, references: &[Reference], offer: &CanaryOffer, values: &str) -> Vec<PatchOp> {
    let mut patch = Vec::new();
    for reference in references
        .iter()
        .filter(|reference| offer.config_maps.contains(&reference.name))
    {
        patch.push(point_at(reference, &CopyKind::Canary.name(&reference.name, values)));
    }
    if !patch.is_empty() {
        let mut annotations = pod.annotations().clone();
        annotations.insert(CANARY_LABEL.to_owned(), values.to_owned());
        patch.push(PatchOp::set("/metadata/annotations", json!(annotations)));
    }
    patch
}
