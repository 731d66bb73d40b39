//! Names of a cluster's Kubernetes objects, cluster IDs, and the operator's field manager.

use confman_crds::{ConfigNamespace, ConfmanCluster};
use kube::ResourceExt as _;

const UID_LEN: usize = 36;
/// Name suffixes of a cluster's own `ConfigMap`s. Projections may not use them, because nodes and clients trust the
/// contents of those `ConfigMap`s.
const SERVER_CA_SUFFIX: &str = "-server-ca";
const SERVICE_ACCOUNTS_SUFFIX: &str = "-service-accounts";

/// The copy of a cluster's CAs in a team's Kubernetes namespace. The operator's RBAC allows this one name everywhere. It
/// has a reserved suffix, and a dot, which no cluster's name has.
pub(crate) const SHARED_CA_CONFIG_MAP: &str = "confman.io-server-ca";

pub(crate) const FIELD_MANAGER: &str = confman_translate::config_map::standing::FIELD_MANAGER;

/// Whether `name` could be that of a cluster's own `ConfigMap`, whether or not that cluster exists.
pub(crate) fn is_reserved_config_map_name(name: &str) -> bool {
    name.ends_with(SERVER_CA_SUFFIX) || name.ends_with(SERVICE_ACCOUNTS_SUFFIX)
}

/// Returns the cluster ID: the UID of the cluster's original object, followed by `-N` if it was recovered after quorum
/// loss.
pub fn cluster_id(cluster: &ConfmanCluster) -> String {
    let original = original_uid(cluster);
    let recorded = cluster.status.as_ref().and_then(|status| status.cluster_id.clone());
    let adopted = cluster.spec.adopt_cluster_id.clone();
    recorded
        .filter(|id| incarnation_number(id, &original).is_some())
        .or(adopted)
        .unwrap_or(original)
}

/// Whether the status of `cluster` has a cluster ID, which records that it was bootstrapped.
pub(super) fn has_recorded_id(cluster: &ConfmanCluster) -> bool {
    matches!(&cluster.status, Some(status) if status.cluster_id.is_some())
}

/// The UID of the object that first created the cluster: its own, or that of the deleted object that it adopted.
pub(super) fn original_uid(cluster: &ConfmanCluster) -> String {
    let adopted = cluster.spec.adopt_cluster_id.as_deref();
    let first = adopted.map(|id| id.get(..UID_LEN).unwrap_or(id).to_owned());
    first.or_else(|| cluster.uid()).unwrap_or_default()
}

/// Returns which incarnation of the cluster with the original `uid` has the ID `id`: 1 if `id` is `uid`, and N if it is
/// `uid-N` (after N - 1 quorum recoveries). `None` if `id` belongs to another cluster.
pub(super) fn incarnation_number(id: &str, uid: &str) -> Option<u32> {
    match id.strip_prefix(uid)? {
        "" => Some(1),
        rest => rest.strip_prefix('-')?.parse().ok(),
    }
}

/// Returns the ID for the cluster that is recovered from the one with this `id`.
pub(super) fn next_cluster_id(id: &str, uid: &str) -> String {
    format!("{uid}-{}", incarnation_number(id, uid).unwrap_or(1) + 1)
}

/// Identifies a cluster, and derives the names of its Kubernetes objects.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ClusterNames {
    pub namespace: String,
    /// Name of the `ConfmanCluster`, shared by its client Service, `StatefulSet`, `ServiceAccount` and
    /// `PodDisruptionBudget`.
    pub cluster: String,
}

impl ClusterNames {
    pub(crate) fn for_cluster(cluster: &ConfmanCluster) -> Self {
        Self {
            namespace: cluster.namespace().unwrap_or_default(),
            cluster: cluster.name_any(),
        }
    }

    /// Resolves the `clusterRef` of `object`, whether or not that cluster exists.
    pub(crate) fn referred_to_by(object: &ConfigNamespace) -> Self {
        let reference = &object.spec.cluster_ref;
        Self {
            namespace: reference.namespace.clone().or(object.namespace()).unwrap_or_default(),
            cluster: reference.name.clone(),
        }
    }

    /// The headless Service that gives each pod its DNS name.
    pub(crate) fn peers_service(&self) -> String {
        format!("{}-peers", self.cluster)
    }

    pub(crate) fn pod(&self, ordinal: usize) -> String {
        format!("{}-{ordinal}", self.cluster)
    }

    pub(crate) fn claim(&self, ordinal: usize) -> String {
        format!("data-{}-{ordinal}", self.cluster)
    }

    /// The label selector for the cluster's pods and claims.
    pub(crate) fn pod_label_selector(&self) -> String {
        format!(
            "app.kubernetes.io/name=confman,app.kubernetes.io/instance={}",
            self.cluster
        )
    }

    /// The DNS name of the node `ordinal`.
    pub(crate) fn host(&self, ordinal: usize) -> String {
        format!("{}.{}.{}.svc", self.pod(ordinal), self.peers_service(), self.namespace)
    }

    /// The Secret with the CA and its key. It outlives the `ConfmanCluster`.
    pub(crate) fn ca_secret(&self) -> String {
        format!("{}-ca", self.cluster)
    }

    /// The Secret with the operator's client certificate. It outlives the `ConfmanCluster`.
    pub(crate) fn operator_client_secret(&self) -> String {
        format!("{}-courier", self.cluster)
    }

    /// The Secret with the nodes' certificates and keys.
    pub(crate) fn nodes_secret(&self) -> String {
        format!("{}-nodes", self.cluster)
    }

    /// The cert-manager `Certificate` for the HTTP port, and the Secret that it fills.
    pub(crate) fn http_secret(&self) -> String {
        format!("{}-http", self.cluster)
    }

    /// The `ConfigMap` that publishes the CA of the serving certificate to clients.
    pub(crate) fn server_ca_config_map(&self) -> String {
        format!("{}{SERVER_CA_SUFFIX}", self.cluster)
    }

    /// The command that gives the cluster the content of its held `ConfigMap`s.
    pub(crate) fn recover_command(&self) -> String {
        let namespace = confman_translate::kubectl::shell_quote(&self.namespace);
        format!("kubectl confman -n {namespace} recover")
    }

    /// The copy of the CAs in a Kubernetes namespace where [`SHARED_CA_CONFIG_MAP`] is taken.
    pub(crate) fn ca_copy_config_map(&self) -> String {
        format!("{}.{}{SERVER_CA_SUFFIX}", self.cluster, self.namespace)
    }

    /// The `ConfigMap` with the issuer and keys of `ServiceAccount` tokens.
    pub(crate) fn token_issuer_config_map(&self) -> String {
        format!("{}{SERVICE_ACCOUNTS_SUFFIX}", self.cluster)
    }

    /// The Secret with the API keys, unless the spec names another.
    pub(crate) fn api_keys_secret(&self) -> String {
        format!("{}-api-keys", self.cluster)
    }

    /// The Secret with the webhook credentials of all config namespaces.
    pub(crate) fn webhooks_secret(&self) -> String {
        format!("{}-webhooks", self.cluster)
    }

    pub(crate) fn bootstrap_secret(&self) -> String {
        format!("{}-bootstrap", self.cluster)
    }
}

/// Returns true if `name` has the length and characters of a Kubernetes object name, so that it cannot escape its
/// segment of a request path.
pub(crate) fn is_valid_object_name(name: &str) -> bool {
    let is_alphanumeric = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
    let is_allowed = |c: char| is_alphanumeric(c) || matches!(c, '-' | '.');
    name.len() <= 253 && name.starts_with(is_alphanumeric) && name.chars().all(is_allowed)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn adopted_cluster_keeps_its_id_across_recoveries() {
        let old_uid = "3a5e2a0e-6a0e-4a59-9c53-000000000012";
        let cluster = |adopted: Option<&str>, recorded: Option<&str>| -> ConfmanCluster {
            let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfmanCluster",
                "metadata": {"name": "demo", "uid": "new"}, "status": {"clusterId": recorded},
                "spec": {"image": "confman-node:1", "rootAdmins": ["user:platform"], "adoptClusterId": adopted}});
            serde_json::from_value(object).expect("a cluster")
        };
        let second = format!("{old_uid}-2");
        for (adopted, recorded, id, first) in [
            (None, None, "new", "new"),
            (None, Some("new-2"), "new-2", "new"),
            (None, Some(old_uid), "new", "new"),
            (Some(old_uid), None, old_uid, old_uid),
            (Some(&second), None, &second, old_uid),
            (Some(old_uid), Some(&second), &second, old_uid),
        ] {
            let cluster = cluster(adopted, recorded);
            assert_eq!(
                (cluster_id(&cluster).as_str(), original_uid(&cluster).as_str()),
                (id, first)
            );
        }
    }

    #[test]
    fn each_recovery_increments_cluster_id() {
        let uid = "3a5e2a0e-6a0e-4a59-9c53-d2b7b3a0c001";
        let second = next_cluster_id(uid, uid);
        assert_eq!(second, format!("{uid}-2"));
        assert_eq!(next_cluster_id(&second, uid), format!("{uid}-3"));
        assert_eq!(
            (incarnation_number(uid, uid), incarnation_number(&second, uid)),
            (Some(1), Some(2))
        );
        for other in [
            "",
            "other",
            "3a5e2a0e-6a0e-4a59-9c53-d2b7b3a0c0012",
            &format!("{uid}-x"),
        ] {
            assert_eq!(incarnation_number(other, uid), None, "{other}");
        }
    }
}
