//! Builds a cluster's `StatefulSet`. It uses `OnDelete`, because the operator sequences pod replacement itself.

use confman_crds::{ConfmanCluster, Storage};
use k8s_openapi::api::apps::v1::{
    StatefulSet, StatefulSetPersistentVolumeClaimRetentionPolicy, StatefulSetSpec, StatefulSetUpdateStrategy,
};
use k8s_openapi::api::core::v1::{
    PersistentVolumeClaim, PersistentVolumeClaimSpec, PodTemplateSpec, VolumeResourceRequirements,
};
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use kube::api::{DynamicObject, ObjectMeta};
use serde_json::Value;

use super::convert::convert;
use super::metadata::{Labels, annotations, labels, metadata_with_name, pod_selector};
use super::pod::pod_spec;
use super::settings;
use crate::controllers::cluster::model::ResourceInputs;
use crate::error::Error;
use crate::names::ClusterNames;

/// AKS gives workload identity only to pods with this label.
const AZURE_WORKLOAD_IDENTITY_LABEL: &str = "azure.workload.identity/use";
/// The resource name under which a claim states its size.
pub(crate) const STORAGE_RESOURCE: &str = "storage";

pub(super) fn stateful_set(
    cluster: &ConfmanCluster,
    names: &ClusterNames,
    inputs: &ResourceInputs<'_>,
) -> Result<DynamicObject, Error> {
    let deletion_policy: String = convert(&cluster.spec.volumes.unwrap_or_default().deletion_policy)?;
    let mut set: DynamicObject = convert(&StatefulSet {
        metadata: metadata_with_name(&names.cluster),
        spec: Some(StatefulSetSpec {
            service_name: Some(names.peers_service()),
            replicas: Some(inputs.replicas),
            pod_management_policy: Some("Parallel".to_owned()),
            update_strategy: Some(StatefulSetUpdateStrategy {
                type_: Some("OnDelete".to_owned()),
                rolling_update: None,
            }),
            persistent_volume_claim_retention_policy: Some(StatefulSetPersistentVolumeClaimRetentionPolicy {
                when_deleted: Some(deletion_policy.clone()),
                when_scaled: Some(deletion_policy),
            }),
            selector: pod_selector(names),

            template: PodTemplateSpec {
                metadata: Some(ObjectMeta {
                    labels: Some(pod_labels(cluster, names)),
                    annotations: Some(annotations(cluster, settings::pod_annotations(&cluster.spec))),
                    ..ObjectMeta::default()
                }),
                spec: Some(pod_spec(cluster, names, inputs)?),
            },
            volume_claim_templates: Some(vec![claim_template(inputs.storage)]),
            ..StatefulSetSpec::default()
        }),
        status: None,
    })?;

    // Remove the `apiVersion` and `kind` that `k8s-openapi` adds to the claim template. The template is immutable, so
    // it must be applied exactly as it was first created.
    if let Some(Value::Object(claim)) = set.data.pointer_mut("/spec/volumeClaimTemplates/0") {
        claim.retain(|field, _| field != "apiVersion" && field != "kind");
    }
    Ok(set)
}

fn pod_labels(cluster: &ConfmanCluster, names: &ClusterNames) -> Labels {
    let destination = cluster.spec.backup.iter().map(|backup| &backup.destination);
    let mut locations = destination.chain(cluster.spec.restore_from.iter().map(|restore| &restore.source));
    let mut labels = labels(cluster, names);
    if locations.any(|location| location.url.starts_with("az://") && location.credentials_secret_ref.is_none()) {
        let label = labels.entry(AZURE_WORKLOAD_IDENTITY_LABEL.to_owned());
        label.or_insert_with(|| "true".to_owned());
    }
    labels
}

fn claim_template(storage: &Storage) -> PersistentVolumeClaim {
    PersistentVolumeClaim {
        metadata: metadata_with_name("data"),
        spec: Some(PersistentVolumeClaimSpec {
            access_modes: Some(vec!["ReadWriteOnce".to_owned()]),
            resources: Some(VolumeResourceRequirements {
                requests: Some([(STORAGE_RESOURCE.to_owned(), Quantity(storage.size.clone()))].into()),
                limits: None,
            }),
            storage_class_name: storage.storage_class_name.clone(),
            ..PersistentVolumeClaimSpec::default()
        }),
        status: None,
    }
}

pub(crate) fn template_storage(set: &StatefulSet) -> Option<Storage> {
    let template = set.spec.as_ref()?.volume_claim_templates.as_ref()?.first()?;
    let claim = template.spec.as_ref()?;
    let requests = claim.resources.as_ref()?.requests.as_ref()?;
    Some(Storage {
        size: requests.get(STORAGE_RESOURCE)?.0.clone(),
        storage_class_name: claim.storage_class_name.clone(),
    })
}
