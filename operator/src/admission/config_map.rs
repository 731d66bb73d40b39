//! Admission for an adopted `ConfigMap`: lets a deploy succeed, and keeps the published values.

use std::time::Duration;

use confman_crds::ConfigNamespace;
use confman_translate::adoption;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::ResourceExt as _;
use serde_json::json;

use super::review::{AdmissionRequest, Denial, Mutation, PatchOp, parse, require_object};
use super::state::Admission;

/// The API server waits for two seconds, and then lets the update pass unchanged.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(1);
/// The parts of a `ConfigMap` that admission may change.
const MUTABLE_PATHS: [&str; 6] = [
    "/data",
    "/binaryData",
    "/immutable",
    "/metadata/labels",
    "/metadata/annotations",
    "/metadata/managedFields",
];

/// Handles an update by anyone but the operator, whose writes the webhook does not match.
pub(super) async fn on_update(admission: &Admission, request: &AdmissionRequest<'_>) -> Result<Mutation, Denial> {
    let attempted: ConfigMap = parse(require_object(request.object)?)?;
    let stored: ConfigMap = parse(require_object(request.old_object)?)?;
    let Some(owner) = adoption::consents_to(&stored.metadata).filter(|_| adoption::is_adopted(&stored.metadata)) else {
        return Ok(Mutation::default());
    };
    let name = &request.name;
    let mut admitted = attempted.clone();
    adoption::restore(&mut admitted, &stored);
    let has_other_content = adoption::entries(&attempted) != adoption::entries(&stored);
    if has_other_content {
        adoption::record_ignored_changes(&mut admitted, &attempted);
    }
    // A deploy of the unchanged manifest must not wipe out what was edited by hand.
    let is_edit = is_by_hand(request) || !adoption::ignored_changes(&admitted.metadata).is_empty();
    let warning = if is_abandoned(admission, request, owner).await {
        admitted.clone_from(&attempted);
        adoption::release_keeping_consent(&mut admitted.metadata);
        format!("ConfigNamespace {owner} no longer projects ConfigMap {name}, so this replaces the published values")
    } else if adoption::is_paused(&attempted.metadata) && has_other_content && is_edit {
        admitted.data.clone_from(&attempted.data);
        admitted.binary_data.clone_from(&attempted.binary_data);
        format!("ConfigMap {name} is paused, so this takes effect without a review or a canary")
    } else {
        describe_ignored_update(&admitted, &request.namespace, owner)
    };
    let warning = has_other_content.then_some(warning);
    adoption::disown_content(&mut admitted.metadata);
    let patch = patch_between(&attempted, &admitted);
    Ok(Mutation { patch, warning })
}

fn is_by_hand(request: &AdmissionRequest<'_>) -> bool {
    matches!(
        request.options["fieldManager"].as_str(),
        Some("kubectl-edit" | "kubectl-patch")
    )
}

/// Whether `owner` is known to project the `ConfigMap` no longer. Nothing else hands it back once `owner` is deleted.
async fn is_abandoned(admission: &Admission, request: &AdmissionRequest<'_>, owner: &str) -> bool {
    let lookup = admission
        .lookup
        .get_object::<ConfigNamespace>(&request.namespace, owner);
    match tokio::time::timeout(LOOKUP_TIMEOUT, lookup).await {
        Ok(Ok(None)) => true,
        Ok(Ok(Some(owner))) => {
            let accepted = owner.status.iter().flat_map(|status| &status.projections);
            let mut projections = owner.spec.projections.iter().chain(accepted);
            !projections.any(|projection| projection.config_map_name == request.name)
        }
        Ok(Err(_)) | Err(_) => false,
    }
}

fn describe_ignored_update(map: &ConfigMap, namespace: &str, owner: &str) -> String {
    let name = map.name_any();
    let advice = if adoption::ignored_changes(&map.metadata).is_empty() {
        "The content in your manifest is ignored, and you can remove the ConfigMap from there".to_owned()
    } else {
        let command = adoption::import_command(namespace, owner, &name);
        format!("Your change is ignored until you submit it for review: {command}")
    };
    format!("ConfigMap {name} keeps the published values of Confman. {advice}")
}

fn patch_between(attempted: &ConfigMap, admitted: &ConfigMap) -> Vec<PatchOp> {
    let before = json!(attempted);
    let after = json!(admitted);
    let changed = MUTABLE_PATHS
        .into_iter()
        .filter(|path| before.pointer(path) != after.pointer(path));
    let operations = changed.map(|path| match after.pointer(path) {
        Some(value) => PatchOp::set(path, value.clone()),
        None => PatchOp::remove(path.to_owned()),
    });
    operations.collect()
}
