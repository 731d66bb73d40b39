//! Tells whether Argo Rollouts is installed, and how to restart a pod.

use confman_crds::WorkloadKind;
use confman_translate::workload::{Origin, resource};
use kube::api::{ApiResource, DynamicObject};
use kube::{Client, ResourceExt as _};

use crate::output::suggestion::shell_quote;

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

/// Returns the command that replaces `pod`.
pub(crate) fn restart_command(namespace: &str, pod: &DynamicObject) -> String {
    match Origin::of(&pod.metadata).map(|origin| (origin.kind, shell_quote(origin.name))) {
        Some(("Rollout", name)) => format!("kubectl argo rollouts -n {namespace} restart {name}"),
        Some((kind @ ("Deployment" | "StatefulSet" | "DaemonSet"), name)) => {
            format!("kubectl -n {namespace} rollout restart {}/{name}", kind.to_lowercase())
        }
        Some(_) | None => format!("# let pod {} end, or replace it", pod.name_any()),
    }
}
