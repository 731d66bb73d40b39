//! Selects the `ConfmanCluster` that a command talks to.

use std::collections::BTreeSet;

use confman_crds::{ClusterRef, ConfigNamespace, ConfmanCluster};
use kube::api::ListParams;
use kube::{Api, ResourceExt as _};

use crate::client::connection::{Connection, with_nodes_only_advice};
use crate::client::version;
use crate::failure::{Failure, FailureKind, kube_failure};
use crate::optional::or_warn;

impl Connection {
    /// Like [`Self::find_cluster`], but fails if the cluster is too old.
    pub(crate) async fn select_cluster(&self, reference: Option<&ClusterRef>) -> Result<ConfmanCluster, Failure> {
        let cluster = Box::pin(self.find_cluster(reference)).await?;
        version::check_object(&cluster)?;
        Ok(cluster)
    }

    /// Like [`Self::find_cluster`], but returns the cluster as this command recently read it.
    pub(super) async fn recall_cluster(&self, reference: Option<&ClusterRef>) -> Result<Box<ConfmanCluster>, Failure> {
        let key = format!("{:?}", (&self.namespace, self.named_cluster().as_ref().or(reference)));
        let find = Box::pin(async { self.find_cluster(reference).await.map(Box::new) });
        self.known.clusters.get(&key, find).await
    }

    /// Fails if the cluster is too old, for a command that would otherwise write an object and wait for the operator in
    /// vain. Such a command needs no right to read the cluster, so one that cannot be read passes.
    pub(crate) async fn check_version(&self, reference: &ClusterRef) -> Result<(), Failure> {
        let found = self.recall_cluster(Some(reference)).await;
        found.map_or(Ok(()), |cluster| version::check_object(&cluster))
    }

    /// Like [`Self::check_version`], for the cluster of the `ConfigNamespace` called `name`.
    pub(crate) async fn check_version_for(&self, name: &str) -> Result<(), Failure> {
        let Ok(namespace) = Box::pin(self.get_config_namespace(name)).await else {
            return Ok(());
        };
        let reference = namespace.spec.cluster_ref;
        self.check_version(&reference).await
    }

    /// Returns the cluster named by `--confman`, else by `reference`. Without either, picks the only cluster in this
    /// Kubernetes namespace, else the only one that its config namespaces refer to, else the only one visible anywhere.
    pub(crate) async fn find_cluster(&self, reference: Option<&ClusterRef>) -> Result<ConfmanCluster, Failure> {
        let named = self.named_cluster();
        if let Some(ClusterRef { name, namespace }) = named.as_ref().or(reference) {
            return self
                .get_cluster(namespace.as_ref().unwrap_or(&self.namespace), name)
                .await;
        }
        let local = self.list().await.map_err(with_nodes_only_advice)?;
        if !local.is_empty() {
            return exactly_one(local, &self.namespace);
        }
        // Team members may be allowed to read only the cluster that their config namespaces refer to.
        let namespaces = self.list::<ConfigNamespace>().await.unwrap_or_default();
        match Vec::from_iter(self.external_cluster_refs(&namespaces)).as_slice() {
            [(namespace, name)] => self.get_cluster(namespace, name).await,
            _ => exactly_one(self.list_all_clusters().await, &self.namespace),
        }
    }

    /// Returns the cluster that `--confman` names, without reading it.
    pub(crate) fn named_cluster(&self) -> Option<ClusterRef> {
        self.options.confman.as_deref().map(parse_cluster_ref)
    }

    /// Fetches the clusters in other Kubernetes namespaces that `namespaces` refer to, and warns of a failure.
    pub(crate) async fn fetch_external_clusters(&self, namespaces: &[ConfigNamespace]) -> Vec<ConfmanCluster> {
        let found = self
            .external_cluster_refs(namespaces)
            .into_iter()
            .map(|(namespace, name)| self.get_cluster(namespace, name));
        let found = futures::future::join_all(found).await;
        found
            .into_iter()
            .filter_map(|cluster| or_warn("a ConfmanCluster", cluster))
            .collect()
    }

    /// Returns the Kubernetes namespace and name of each cluster outside this namespace that `namespaces` refer to.
    fn external_cluster_refs<'n>(&self, namespaces: &'n [ConfigNamespace]) -> BTreeSet<(&'n String, &'n String)> {
        let references = namespaces.iter().map(|object| &object.spec.cluster_ref);
        references
            .filter_map(|reference| Some((reference.namespace.as_ref()?, &reference.name)))
            .filter(|(namespace, _)| **namespace != self.namespace)
            .collect()
    }

    async fn get_cluster(&self, namespace: &str, name: &str) -> Result<ConfmanCluster, Failure> {
        let api = Api::<ConfmanCluster>::namespaced(self.client.clone(), namespace);
        let found = api.get_opt(name).await;
        let found = found
            .map_err(|error| kube_failure(&format!("read ConfmanCluster {name} in namespace {namespace}"), &error))?;
        match found {
            Some(cluster) => Ok(cluster),
            None => Err(FailureKind::NotFound.with_message(format!(
                "there is no ConfmanCluster {name} in namespace {namespace}.\n{}",
                selection_hint(&self.list_all_clusters().await)
            ))),
        }
    }

    /// Lists the clusters in all Kubernetes namespaces. Empty on any error, as when the caller may not list
    /// cluster-wide.
    pub(crate) async fn list_all_clusters(&self) -> Vec<ConfmanCluster> {
        let all = Api::<ConfmanCluster>::all(self.client.clone());
        all.list(&ListParams::default()).await.map_or_default(|list| list.items)
    }
}

pub(crate) fn refers_to(object: &ConfigNamespace, cluster: &ConfmanCluster) -> bool {
    let ClusterRef { name, namespace } = &object.spec.cluster_ref;
    *name == cluster.name_any() && namespace.clone().or_else(|| object.namespace()) == cluster.namespace()
}

/// Parses `NAME` or `NAMESPACE/NAME`.
fn parse_cluster_ref(text: &str) -> ClusterRef {
    let (namespace, name) = match text.split_once('/') {
        Some((namespace, name)) => (Some(namespace.to_owned()), name),
        None => (None, text),
    };
    ClusterRef {
        name: name.to_owned(),
        namespace,
    }
}

fn exactly_one(mut found: Vec<ConfmanCluster>, namespace: &str) -> Result<ConfmanCluster, Failure> {
    let hint = selection_hint(&found);
    match found.pop() {
        Some(only) if found.is_empty() => Ok(only),
        Some(_) => Err(FailureKind::Usage.with_message(format!("there is more than one ConfmanCluster.\n{hint}"))),
        None => Err(FailureKind::NotFound.with_message(format!(
            "there is no ConfmanCluster in namespace {namespace}, and you see none elsewhere.\n{hint}"
        ))),
    }
}

fn selection_hint(clusters: &[ConfmanCluster]) -> String {
    if clusters.is_empty() {
        return "Name one that you know of with --confman NAMESPACE/NAME, or choose another Kubernetes namespace with \
                -n"
        .to_owned();
    }
    let names = clusters.iter().map(|cluster| {
        let namespace = cluster.namespace().unwrap_or_default();
        format!("--confman {namespace}/{}", cluster.name_any())
    });
    format!("Choose one: {}", names.collect::<Vec<_>>().join(", "))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn clusters(names: &[(&str, &str)]) -> Vec<ConfmanCluster> {
        let cluster = |(namespace, name): &(&str, &str)| {
            let cluster = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfmanCluster",
                "metadata": {"name": name, "namespace": namespace}, "spec": {"image": "node", "rootAdmins": ["user:ada"]}});
            serde_json::from_value(cluster).expect("a cluster")
        };
        names.iter().map(cluster).collect()
    }

    #[test]
    fn default_cluster_requires_exactly_one_candidate() {
        let found = exactly_one(clusters(&[("platform", "demo")]), "shop").map(|cluster| cluster.name_any());
        assert_eq!(found.as_deref(), Ok("demo"));
        let several = exactly_one(clusters(&[("platform", "demo"), ("apps", "test")]), "shop").expect_err("which one?");
        assert!(
            several.kind == FailureKind::Usage
                && several
                    .message
                    .ends_with("--confman platform/demo, --confman apps/test"),
            "{several:?}"
        );
        let none = exactly_one(Vec::new(), "shop").expect_err("there is none");
        assert!(
            none.kind == FailureKind::NotFound && none.message.contains("--confman NAMESPACE/NAME"),
            "{none:?}"
        );
    }

    #[test]
    fn cluster_ref_parses_with_or_without_namespace() {
        let parts = |text| {
            let ClusterRef { name, namespace } = parse_cluster_ref(text);
            (namespace, name)
        };
        assert_eq!(parts("demo"), (None, "demo".to_owned()));
        assert_eq!(parts("platform/demo"), (Some("platform".to_owned()), "demo".to_owned()));
    }
}
