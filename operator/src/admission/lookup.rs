//! API server lookups for the admission handlers: referenced objects, the target cluster, and RBAC access checks.

use std::fmt::Debug;

use confman_api::ids::ClusterId;
use confman_crds::{ClusterRef, ConfigNamespace, ConfmanCluster, PublishRequestSpec, REVIEW_OFF};
use confman_translate::publishing;
use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::api::authorization::v1::{ResourceAttributes, SubjectAccessReview, SubjectAccessReviewSpec};
use kube::api::{ListParams, PostParams};
use kube::{Api, Client, Resource, ResourceExt as _};
use serde::de::DeserializeOwned;

use super::review::{AdmissionRequest, Denial, UserInfo};
use crate::names::{cluster_id, is_valid_object_name};
use crate::runtime::conditions;

/// The cluster that a stamp is issued for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct TargetCluster {
    pub id: ClusterId,
    /// Kubernetes namespace and name of the `ConfmanCluster`.
    pub namespaced_name: (String, String),
    /// Glob patterns of the groups to include in stamps. If empty, all groups but `system:*` are included.
    pub group_patterns: Vec<String>,
    /// Whether the status reports that the cluster has an owner.
    pub is_review_off: bool,
}

impl TargetCluster {
    pub(crate) fn from_cluster(cluster: &ConfmanCluster) -> Result<Self, Denial> {
        let (id, status) = (ClusterId::parse(&cluster_id(cluster)), cluster.status.as_ref());
        Ok(Self {
            id: id.map_err(|error| Denial::internal(format!("status.clusterId: {error}")))?,
            namespaced_name: (cluster.namespace().unwrap_or_default(), cluster.name_any()),
            group_patterns: Self::group_patterns(cluster),
            is_review_off: status.is_some_and(|it| conditions::is_true(&it.conditions, REVIEW_OFF)),
        })
    }

    pub(crate) fn group_patterns(cluster: &ConfmanCluster) -> Vec<String> {
        let identity = cluster.spec.identity.as_ref();
        identity.map_or_default(|identity| identity.groups.clone())
    }
}

impl AdmissionRequest<'_> {
    /// Returns `found`, but on a dry run, whose stamp is fake anyway, substitutes a placeholder for a missing cluster.
    /// Flux and `kubectl diff` dry-run a whole directory before any of its objects is stored.
    pub(super) fn cluster_or_placeholder(&self, found: Result<TargetCluster, Denial>) -> Result<TargetCluster, Denial> {
        match found {
            Err(missing) if self.dry_run && missing.is_conflict() => Ok(TargetCluster {
                id: ClusterId::parse("dry-run").map_err(|error| Denial::internal(error.to_string()))?,
                namespaced_name: Default::default(),
                group_patterns: Vec::new(),
                is_review_off: false,
            }),
            found => found,
        }
    }
}

/// The admission handlers' client for the API server. It has no cache, so a stamp is never based on stale data.
#[derive(Clone)]
pub struct ApiServerLookup {
    pub(super) client: Client,
    /// The Kubernetes namespace in which admission runs.
    pub(super) own_namespace: String,
}

impl ApiServerLookup {
    pub fn new(client: Client) -> Self {
        let own_namespace = client.default_namespace().to_owned();
        Self { client, own_namespace }
    }

    /// Gets an object, or `None` if it is missing or unparsable. Accepts untrusted names.
    pub(crate) async fn get_object<K>(&self, kubernetes_namespace: &str, name: &str) -> Result<Option<K>, Denial>
    where
        K: Resource<DynamicType = (), Scope = NamespaceResourceScope> + Clone + Debug + DeserializeOwned,
    {
        match self.get_by_name(kubernetes_namespace, name).await {
            // The webhook never admits an unparsable object, so treat one as missing.
            Err(kube::Error::SerdeError(_)) => Ok(None),
            found => found.map_err(|error| to_lookup_denial(&error)),
        }
    }

    /// Names become part of the request path, so an invalid one gives `None` without a request.
    async fn get_by_name<K>(&self, kubernetes_namespace: &str, name: &str) -> kube::Result<Option<K>>
    where
        K: Resource<DynamicType = (), Scope = NamespaceResourceScope> + Clone + Debug + DeserializeOwned,
    {
        if !is_valid_object_name(kubernetes_namespace) || !is_valid_object_name(name) {
            return Ok(None);
        }
        let api = Api::<K>::namespaced(self.client.clone(), kubernetes_namespace);
        api.get_opt(name).await
    }

    /// Lists the `ConfigNamespace`s that are not being deleted. Accepts an untrusted name.
    pub(super) async fn list_config_namespaces(
        &self,
        kubernetes_namespace: &str,
    ) -> Result<Vec<ConfigNamespace>, Denial> {
        if !is_valid_object_name(kubernetes_namespace) {
            return Ok(Vec::new());
        }
        let api = Api::<ConfigNamespace>::namespaced(self.client.clone(), kubernetes_namespace);
        let listed = api.list(&ListParams::default()).await;
        let mut found = listed.map_err(|error| to_lookup_denial(&error))?.items;
        found.retain(|object| object.metadata.deletion_timestamp.is_none());
        Ok(found)
    }

    pub(crate) async fn cluster_of_namespace(
        &self,
        kubernetes_namespace: &str,
        name: &str,
    ) -> Result<TargetCluster, Denial> {
        let namespace = self.get_config_namespace(kubernetes_namespace, name).await?;
        self.resolve_cluster(kubernetes_namespace, &namespace.spec.cluster_ref)
            .await
    }

    /// Resolves the cluster for a new publish request. Except on a dry run, denies the request if its config namespace
    /// forbids its options.
    pub(super) async fn cluster_for_request(
        &self,
        request: &AdmissionRequest<'_>,
        spec: &PublishRequestSpec,
    ) -> Result<TargetCluster, Denial> {
        let found = async {
            let name = &spec.namespace_ref.name;
            let namespace = match self.get_config_namespace(&request.namespace, name).await {
                // Manifests may arrive in any order, as long as it is clear which cluster the stamp is for. The plugin
                // names no field manager, and relies on the denial to report a misspelt name.
                Err(missing) if missing.is_conflict() && request.field_manager().is_some() => {
                    let cluster = self.find_only_cluster(&request.namespace).await?.ok_or(missing)?;
                    request.warnings.lock().push(format!(
                        "spec.namespaceRef.name: there is no ConfigNamespace {name} yet; this waits for it"
                    ));
                    return TargetCluster::from_cluster(&cluster);
                }
                found => found?,
            };
            // Skip this on a dry run: Flux first dry-runs a whole commit, which may also contain the workflow change
            // that allows these options.
            if !request.dry_run {
                publishing::check_allowed(publishing::from_request(spec)?, &namespace)?;
            }
            self.resolve_cluster(&request.namespace, &namespace.spec.cluster_ref)
                .await
        };
        request.cluster_or_placeholder(found.await)
    }

    /// Returns the cluster that is in `kubernetes_namespace` or delegates paths to it, if there is exactly one.
    async fn find_only_cluster(&self, kubernetes_namespace: &str) -> Result<Option<ConfmanCluster>, Denial> {
        let mut clusters = self.list_clusters().await?;
        clusters.retain(|cluster| {
            let mut delegations = cluster.spec.delegations.iter();
            cluster.metadata.namespace.as_deref() == Some(kubernetes_namespace)
                || delegations.any(|delegation| delegation.kubernetes_namespace == kubernetes_namespace)
        });
        Ok(if clusters.len() == 1 { clusters.pop() } else { None })
    }

    async fn list_clusters(&self) -> Result<Vec<ConfmanCluster>, Denial> {
        let api = Api::<ConfmanCluster>::all(self.client.clone());
        let listed = api.list(&ListParams::default()).await;
        Ok(listed.map_err(|error| to_lookup_denial(&error))?.items)
    }

    pub(super) async fn get_config_namespace(
        &self,
        kubernetes_namespace: &str,
        name: &str,
    ) -> Result<ConfigNamespace, Denial> {
        let response = self.get_by_name::<ConfigNamespace>(kubernetes_namespace, name).await;
        let found = response.map_err(|error| to_lookup_denial(&error))?;
        found.ok_or_else(|| {
            Denial::conflict(format!(
                "spec.namespaceRef.name: there is no ConfigNamespace {name} in Kubernetes namespace \
                 {kubernetes_namespace}; create it first"
            ))
        })
    }

    /// Resolves `reference`, whose namespace defaults to `kubernetes_namespace`.
    pub(crate) async fn resolve_cluster(
        &self,
        kubernetes_namespace: &str,
        reference: &ClusterRef,
    ) -> Result<TargetCluster, Denial> {
        let kubernetes_namespace = reference.namespace.as_deref().unwrap_or(kubernetes_namespace);
        let name = &reference.name;
        let response = self.get_by_name::<ConfmanCluster>(kubernetes_namespace, name).await;
        let found = response.map_err(|error| to_lookup_denial(&error))?;
        let cluster = found.ok_or_else(|| {
            Denial::conflict(format!(
                "spec.clusterRef.name: there is no ConfmanCluster {name} in Kubernetes namespace \
                 {kubernetes_namespace}; create it first"
            ))
        })?;
        TargetCluster::from_cluster(&cluster)
    }

    /// Denies a login if an older `ConfmanCluster` has the same cluster ID, because the pods of `cluster` could replay
    /// the login against that older cluster.
    pub(super) async fn check_owns_cluster_id(&self, cluster: &TargetCluster) -> Result<(), Denial> {
        let mut holders = self.list_clusters().await?;
        holders.retain(|holder| cluster_id(holder) == cluster.id.as_str());
        // An object that adopted the ID always ranks after the object that created it.
        let first = holders.iter().min_by_key(|holder| {
            let created = holder.creation_timestamp().map(|time| time.0);
            (holder.spec.adopt_cluster_id.is_some(), created)
        });
        if first
            .is_none_or(|first| (first.namespace().unwrap_or_default(), first.name_any()) == cluster.namespaced_name)
        {
            return Ok(());
        }
        Err(Denial::forbidden(format!(
            "ConfmanCluster {} has the id of an older one, which would accept this login too",
            cluster.namespaced_name.1
        )))
    }

    /// Checks with a `SubjectAccessReview` whether `user` may perform `verb` on a `confman.io` object.
    pub async fn is_authorized(
        &self,
        user: &UserInfo,
        verb: &str,
        resource: &str,
        kubernetes_namespace: &str,
        name: &str,
    ) -> Result<bool, Denial> {
        let review = SubjectAccessReview {
            spec: SubjectAccessReviewSpec {
                user: Some(user.username.clone()),
                uid: user.uid.clone(),
                groups: Some(user.groups.clone()),
                extra: user.extra.clone(),
                resource_attributes: Some(ResourceAttributes {
                    group: Some("confman.io".to_owned()),
                    resource: Some(resource.to_owned()),
                    namespace: Some(kubernetes_namespace.to_owned()),
                    name: Some(name.to_owned()),
                    verb: Some(verb.to_owned()),
                    ..ResourceAttributes::default()
                }),
                ..SubjectAccessReviewSpec::default()
            },
            ..SubjectAccessReview::default()
        };
        let api = Api::<SubjectAccessReview>::all(self.client.clone());
        let response = api.create(&PostParams::default(), &review).await;
        let status = response.map_err(|error| to_lookup_denial(&error))?.status;
        Ok(status.is_some_and(|status| status.allowed))
    }
}

pub(super) fn to_lookup_denial(error: &kube::Error) -> Denial {
    Denial::internal(format!(
        "admission cannot read from the Kubernetes API server: {error}; try again"
    ))
}

#[cfg(test)]
mod tests {
    use http::{Request, Response};
    use kube::client::Body;
    use serde_json::json;

    use super::*;

    #[tokio::test]
    async fn invalid_name_is_missing_without_a_request() {
        let failing = tower::service_fn(|_: Request<Body>| async {
            Response::builder().status(500).body(Body::from(Vec::new()))
        });
        let lookup = ApiServerLookup::new(Client::new(failing, "default"));
        for (name, is_missing) in [("shop", false), ("shop/status", true), ("shop?watch=true", true)] {
            let mut results = vec![lookup.cluster_of_namespace("team", name).await];
            for reference in [json!({"name": name}), json!({"name": "demo", "namespace": name})] {
                let reference = serde_json::from_value(reference).expect("a reference");
                results.push(lookup.resolve_cluster("team", &reference).await);
            }
            for result in results {
                let denial = result.expect_err("nothing is found");
                assert_eq!(denial.is_conflict(), is_missing, "{name}");
            }
        }
    }
}
