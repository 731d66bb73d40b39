//! Names of the objects of a cluster, and the field manager that writes them.

pub use crate::compat::in_names::*;
use confman_crds::{ConfigNamespace, ConfmanCluster};
use kube::ResourceExt as _;

/// Bytes of a UID.
const UID_LEN: usize = 36;
/// How the names of the `ConfigMap`s of a cluster end: nodes believe what is in them.
const SERVER_CA_SUFFIX: &str = "-server-ca";
const SERVICE_ACCOUNTS_SUFFIX: &str = "-service-accounts";

/// Owner of every field that the operator writes.
pub const FIELD_MANAGER: &str = "confman-operator";

/// Whether a `ConfigMap` of this name may be one of a cluster, made already or not.
pub fn is_reserved_config_map_name(name: &str) -> bool {
    name.ends_with(SERVER_CA_SUFFIX) || name.ends_with(SERVICE_ACCOUNTS_SUFFIX)
}

/// Id of `cluster` in its log: the UID of its first object, and after each recovery a number behind it.
pub fn cluster_id(cluster: &ConfmanCluster) -> String {
    let original = original_uid(cluster);
    let recorded = cluster.status.as_ref().and_then(|status| status.cluster_id.clone());
    let adopted = cluster.spec.adopt_cluster_id.clone();
    recorded
        .filter(|id| incarnation(id, &original).is_some())
        .or(adopted)
        .unwrap_or(original)
}

/// Whether the status of `cluster` records that it was bootstrapped.
pub(super) fn has_recorded_id(cluster: &ConfmanCluster) -> bool {
    matches!(&cluster.status, Some(status) if status.cluster_id.is_some())
}

/// UID of the first object of `cluster`: of another one that is gone where this one has adopted what it left.
pub(super) fn original_uid(cluster: &ConfmanCluster) -> String {
    let adopted = cluster.spec.adopt_cluster_id.as_deref();
    let first = adopted.map(|id| id.get(..UID_LEN).unwrap_or(id).to_owned());
    first.or_else(|| cluster.uid()).unwrap_or_default()
}

/// Which of the clusters that began with the object of this UID is the one with this `id`; none if it is another's.
pub(super) fn incarnation(id: &str, uid: &str) -> Option<u32> {
    match id.strip_prefix(uid)? {
        "" => Some(1),
        rest => rest.strip_prefix('-')?.parse().ok(),
    }
}

/// Id of the cluster that is made of what the one with this `id` has left.
pub(super) fn next_cluster_id(id: &str, uid: &str) -> String {
    format!("{uid}-{}", incarnation(id, uid).unwrap_or(1) + 1)
}

/// The names of one cluster.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ClusterNames {
    /// Kubernetes namespace.
    pub namespace: String,
    /// The object, its client Service, StatefulSet, ServiceAccount and PodDisruptionBudget.
    pub cluster: String,
}

impl ClusterNames {
    /// The names of `cluster`.
    pub fn for_cluster(cluster: &ConfmanCluster) -> Self {
        Self {
            namespace: cluster.namespace().unwrap_or_default(),
            cluster: cluster.name_any(),
        }
    }

    /// The names of the cluster that `object` refers to, whether or not it is there.
    pub fn referred_to_by(object: &ConfigNamespace) -> Self {
        let reference = &object.spec.cluster_ref;
        Self {
            namespace: reference.namespace.clone().or(object.namespace()).unwrap_or_default(),
            cluster: reference.name.clone(),
        }
    }

    /// Headless Service of the pods.
    pub fn peers_service(&self) -> String {
        format!("{}-peers", self.cluster)
    }

    /// Pod of the node `ordinal`.
    pub fn pod(&self, ordinal: usize) -> String {
        format!("{}-{ordinal}", self.cluster)
    }

    /// Claim of the volume of the node `ordinal`.
    pub fn claim(&self, ordinal: usize) -> String {
        format!("data-{}-{ordinal}", self.cluster)
    }

    /// Labels that find the pods of the cluster and their claims, as a selector.
    pub fn pod_labels(&self) -> String {
        format!(
            "app.kubernetes.io/name=confman,app.kubernetes.io/instance={}",
            self.cluster
        )
    }

    /// Host name of the node `ordinal`.
    pub fn host(&self, ordinal: usize) -> String {
        format!("{}.{}.{}.svc", self.pod(ordinal), self.peers_service(), self.namespace)
    }

    /// Secret with the CA and its key. It outlives the object.
    pub fn authority_secret(&self) -> String {
        format!("{}-ca", self.cluster)
    }

    /// Secret with the courier's certificate. It outlives the object.
    pub fn operator_client_secret(&self) -> String {
        format!("{}-courier", self.cluster)
    }

    /// Secret with the nodes' certificate.
    pub fn nodes_secret(&self) -> String {
        format!("{}-nodes", self.cluster)
    }

    /// Secret with the certificate for clients that cert-manager issues, and its `Certificate`.
    pub fn http_secret(&self) -> String {
        format!("{}-http", self.cluster)
    }

    /// `ConfigMap` with the CA that clients verify nodes with.
    pub fn server_ca(&self) -> String {
        format!("{}{SERVER_CA_SUFFIX}", self.cluster)
    }

    /// `ConfigMap` with the issuer of the tokens that service accounts log in with.
    pub fn service_accounts(&self) -> String {
        format!("{}{SERVICE_ACCOUNTS_SUFFIX}", self.cluster)
    }

    /// Secret with the API keys, where the spec names none.
    pub fn api_keys_secret(&self) -> String {
        format!("{}-api-keys", self.cluster)
    }

    /// Secret with what webhooks are signed with; every namespace adds its own.
    pub fn webhooks_secret(&self) -> String {
        format!("{}-webhooks", self.cluster)
    }

    /// Secret with the one-use token.
    pub fn bootstrap_secret(&self) -> String {
        format!("{}-bootstrap", self.cluster)
    }
}

/// The cluster version in the status of `cluster`; 1 until there is one.
pub(crate) fn cluster_version(cluster: &ConfmanCluster) -> u16 {
    let version = cluster.status.as_ref().and_then(|status| status.cluster_version);
    version.and_then(|version| u16::try_from(version).ok()).unwrap_or(1)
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
        assert_eq!((incarnation(uid, uid), incarnation(&second, uid)), (Some(1), Some(2)));
        for other in [
            "",
            "other",
            "3a5e2a0e-6a0e-4a59-9c53-d2b7b3a0c0012",
            &format!("{uid}-x"),
        ] {
            assert_eq!(incarnation(other, uid), None, "{other}");
        }
    }
}
