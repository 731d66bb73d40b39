//! Finds the Deployments of the Confman installation, and from them the operator's ServiceAccount.

use k8s_openapi::api::apps::v1::Deployment;
use kube::api::ListParams;
use kube::{Api, ResourceExt as _};

use crate::client::connection::Connection;
use crate::failure::kube_failure;
use crate::optional::or_warn;

/// Name of the operator's Deployment, and of its ServiceAccount.
pub(crate) const OPERATOR: &str = "confman-operator";
pub(crate) const DEPLOYMENTS: [&str; 2] = [OPERATOR, "confman-admission"];
pub(crate) const DEFAULT_NAMESPACE: &str = "confman-system";

pub(crate) async fn list_deployments(connection: &Connection) -> kube::Result<Vec<Deployment>> {
    let selector = ListParams::default().labels(&format!("app.kubernetes.io/name in ({})", DEPLOYMENTS.join(",")));
    let found = Api::all(connection.client.clone()).list(&selector).await?;
    Ok(found.items)
}

/// Returns the Kubernetes namespaces that have a Deployment named like the operator; none if the caller may not list
/// Deployments. Anyone who can create a Deployment can add to this list.
pub(crate) async fn operator_namespaces(connection: &Connection) -> Vec<String> {
    let found = list_deployments(connection).await;
    let found = found.map_err(|error| kube_failure("list the Deployments", &error));
    let found = or_warn("the operator's Kubernetes namespace", found).unwrap_or_default();
    let operators = found.iter().filter(|deployment| deployment.name_any() == OPERATOR);
    operators.filter_map(kube::ResourceExt::namespace).collect()
}
