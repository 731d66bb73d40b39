//! Finds the `ConfigMap`s that the operator holds because another cluster wrote them, for `status`, `doctor` and `recover`.

use confman_crds::{ConfigNamespace, ConfmanCluster};
use kube::api::ListParams;
use kube::{Api, ResourceExt as _};
use serde::Serialize;

use crate::client::cluster::refers_to;
use crate::client::connection::Connection;
use crate::failure::{Failure, kube_failure};
use crate::optional::or_warn;
use crate::output::suggestion::shell_quote;
use crate::text::comma_separated;

/// The held `ConfigMap`s of one `ConfigNamespace`.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Hold {
    path: String,
    kubernetes_namespace: String,
    pub(crate) config_maps: Vec<String>,
    pub(crate) command: String,
}

impl Hold {
    pub(crate) fn of(object: &ConfigNamespace) -> Option<Self> {
        let maps = &object.status.as_ref()?.held_config_maps;
        let kubernetes_namespace = object.namespace()?;
        let home = object
            .spec
            .cluster_ref
            .namespace
            .as_ref()
            .unwrap_or(&kubernetes_namespace);
        let command = format!("kubectl confman -n {} recover", shell_quote(home));
        (!maps.is_empty()).then(|| Self {
            path: object.spec.path.clone(),
            kubernetes_namespace,
            config_maps: maps.iter().map(|map| map.name.clone()).collect(),
            command,
        })
    }

    pub(crate) fn describe(&self) -> String {
        let names = comma_separated(&self.config_maps);
        format!(
            "{} has held ConfigMaps in {}: {names}",
            self.path, self.kubernetes_namespace
        )
    }
}

pub(crate) async fn list_all_namespaces(connection: &Connection) -> Result<Vec<ConfigNamespace>, Failure> {
    let api = Api::<ConfigNamespace>::all(connection.client.clone());
    let listed = api.list(&ListParams::default()).await;
    Ok(listed
        .map_err(|error| kube_failure("list the ConfigNamespaces of all teams", &error))?
        .items)
}

/// Returns the holds in this Kubernetes namespace and, if the caller may list them, all others of `clusters`.
pub(crate) async fn list(connection: &Connection, clusters: &[&ConfmanCluster]) -> Vec<Hold> {
    let everywhere = or_warn(
        "the held ConfigMaps of other teams",
        list_all_namespaces(connection).await,
    );
    let listed = match everywhere {
        Some(all) => Ok(all),
        None => connection.list::<ConfigNamespace>().await,
    };
    let mut objects = or_warn("held ConfigMaps", listed).unwrap_or_default();
    objects.retain(|object| {
        object.metadata.namespace.as_ref() == Some(&connection.namespace)
            || clusters.iter().any(|cluster| refers_to(object, cluster))
    });
    objects.iter().filter_map(Hold::of).collect()
}
