//! The API resources of the workload kinds, and what is special about a `Rollout` of Argo Rollouts.

use confman_crds::WorkloadKind;
use k8s_openapi::api::apps::v1::{DaemonSet, Deployment, StatefulSet};
use kube::Client;
use kube::api::{ApiResource, DynamicObject, GroupVersionKind};

pub(crate) fn resource(kind: WorkloadKind) -> ApiResource {
    match kind {
        WorkloadKind::Deployment => ApiResource::erase::<Deployment>(&()),
        WorkloadKind::StatefulSet => ApiResource::erase::<StatefulSet>(&()),
        WorkloadKind::DaemonSet => ApiResource::erase::<DaemonSet>(&()),
        WorkloadKind::Rollout => ApiResource::from_gvk(&GroupVersionKind::gvk("argoproj.io", "v1alpha1", "Rollout")),
    }
}

/// Whether `wanted` is `Rollout`, and its CRD is absent. This asks discovery, since RBAC also refuses unknown resources.
pub(crate) async fn is_uninstalled(client: &Client, wanted: &ApiResource) -> bool {
    if *wanted != resource(WorkloadKind::Rollout) {
        return false;
    }
    match Box::pin(client.list_api_group_resources(&wanted.api_version)).await {
        Ok(list) => list.resources.iter().all(|served| served.name != wanted.plural),
        Err(error) => matches!(error, kube::Error::Api(status) if status.code == 404),
    }
}

/// Returns the name of the Deployment whose pod template `rollout` runs, if that name is safe in a URL.
pub(crate) fn referenced_deployment(rollout: &DynamicObject) -> Option<&str> {
    let reference = &rollout.data["spec"]["workloadRef"];
    let name = reference["name"].as_str()?;
    let is_safe = name.starts_with(|letter: char| letter.is_ascii_alphanumeric())
        && name
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'.'));
    (reference["kind"] == "Deployment" && is_safe).then_some(name)
}

/// Lets `rollout` be read as if it had the pod template of the `deployment` that it refers to.
pub(crate) fn inline_template(rollout: &mut DynamicObject, deployment: &DynamicObject) {
    rollout.data["spec"]["template"] = deployment.data["spec"]["template"].clone();
}
