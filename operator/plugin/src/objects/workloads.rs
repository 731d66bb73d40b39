//! Tells whether Argo Rollouts is installed.

use confman_crds::WorkloadKind;
use confman_translate::workload::resource;
use kube::Client;
use kube::api::ApiResource;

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
