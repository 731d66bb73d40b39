//! Checks the user-provided Secrets that the spec references, and reads the recovery recorded on the CA Secret.

use confman_crds::ConfmanCluster;
use k8s_openapi::api::core::v1::Secret;
use kube::{Api, ResourceExt as _};

use crate::controllers::cluster::model::{
    LOST_CLUSTER_ID_ANNOTATION, MissingSecret, RECOVERED_FROM_ANNOTATION, Recovery, SecretPurpose,
};
use crate::error::Error;

pub(crate) async fn find_missing(cluster: &ConfmanCluster, secrets: &Api<Secret>) -> Result<Vec<MissingSecret>, Error> {
    let spec = &cluster.spec;
    let api_keys = spec.auth.as_ref().and_then(|auth| auth.api_keys_secret_ref.as_ref());
    let referenced = [
        (SecretPurpose::ApiKeys, api_keys),
        (SecretPurpose::EncryptionKeys, spec.encryption_key_secret_ref.as_ref()),
    ];
    let mut missing = Vec::new();
    for (purpose, secret) in referenced {
        let Some(secret) = secret else { continue };
        let found = secrets.get_metadata_opt(&secret.name).await;
        let found = found.map_err(Error::kubernetes("look for a Secret that the spec names"))?;
        if found.is_none() {
            let name = secret.name.clone();
            missing.push(MissingSecret { purpose, name });
        }
    }
    Ok(missing)
}

/// Reads the quorum recovery from the annotations of the CA Secret; `None` if the cluster was never recovered.
pub(crate) fn recorded_recovery(ca_secret: &Secret) -> Option<Recovery> {
    let annotation = |name| ca_secret.annotations().get(name).cloned();
    Some(Recovery {
        lost_cluster_id: annotation(LOST_CLUSTER_ID_ANNOTATION)?,
        pod: annotation(RECOVERED_FROM_ANNOTATION)?,
    })
}
