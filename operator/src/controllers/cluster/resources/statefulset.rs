//! The StatefulSet.

use confman_crds::{ConfmanCluster, Storage};
use k8s_openapi::api::apps::v1::StatefulSet;
use serde_json::{Value, json};

use super::metadata::{annotations, labels, selector};
use super::pod::pod;
use super::settings::{self, SETTINGS};
use crate::controllers::cluster::model::Surroundings;
use crate::names::Names;

/// Name of a volume's size among its resources.
pub(crate) const STORAGE: &str = "storage";

pub(crate) fn stateful_set(cluster: &ConfmanCluster, names: &Names, surroundings: &Surroundings<'_>) -> Value {
    let Storage {
        size,
        storage_class_name,
    } = surroundings.storage;
    let mut claim = json!({
        "accessModes": ["ReadWriteOnce"],
        "resources": {"requests": {"storage": size}},
    });
    if let Some(class) = storage_class_name {
        claim["storageClassName"] = json!(class);
    }
    let deletion = cluster.spec.volumes.unwrap_or_default().deletion_policy;
    json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": names.cluster}, "spec": {
        "serviceName": names.peers_service(),
        "replicas": surroundings.pods,
        "podManagementPolicy": "Parallel",
        "updateStrategy": {"type": "OnDelete"},
        "persistentVolumeClaimRetentionPolicy": {"whenDeleted": deletion, "whenScaled": deletion},
        "selector": {"matchLabels": selector(names)},
        "template": {
            "metadata": {
                "labels": labels(cluster, names),
                "annotations": annotations(cluster, json!({SETTINGS: settings::digest(&cluster.spec)})),
            },
            "spec": pod(cluster, names, surroundings),
        },
        "volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim}],
    }})
}

/// What the claims of new pods ask for.
pub(crate) fn storage(set: &StatefulSet) -> Option<Storage> {
    let template = set.spec.as_ref()?.volume_claim_templates.as_ref()?.first()?;
    let claim = template.spec.as_ref()?;
    let requests = claim.resources.as_ref()?.requests.as_ref()?;
    Some(Storage {
        size: requests.get(STORAGE)?.0.clone(),
        storage_class_name: claim.storage_class_name.clone(),
    })
}
