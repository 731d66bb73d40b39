//! What admission and the operator both do with a `ConfigMap` that accepts deploys.

pub(crate) mod templates;

use std::collections::BTreeMap;

use confman_api::deploy::{DeployRequest, DeployedFile};
use confman_api::ids::NamespacePath;
use confman_crds::{
    ConfigNamespaceStatus, PROJECTION_DIGEST_ANNOTATION, PROJECTION_LABEL, PROJECTION_OWNER_ANNOTATION, Projection,
};
use confman_translate::adoption;
use confman_translate::adoption::deploys::{Deploy, Deploys, Stored};
use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{ObjectMeta, PostParams};
use kube::{Api, ResourceExt as _};

use crate::copy_labels;

pub(crate) fn is_accepted(projections: &[Projection], name: &str) -> bool {
    projections
        .iter()
        .any(|projection| projection.config_map_name == name && projection.accept_deploys == Some(true))
}

/// Whether a deployer may write any `ConfigMap` of the namespace.
pub(crate) fn has_deployer(status: &ConfigNamespaceStatus) -> bool {
    !status.adopted_config_maps.is_empty()
        || status
            .projections
            .iter()
            .any(|projection| projection.accept_deploys == Some(true))
}

/// Whether the adopted `map` has other content than admission or the operator last gave it, or was replaced as a whole.
pub(crate) fn is_overwritten(map: &ConfigMap) -> bool {
    !map.labels().contains_key(PROJECTION_LABEL)
        || map.annotations().get(PROJECTION_DIGEST_ANNOTATION) != Some(&adoption::content_digest(map))
}

/// Gives `map` the content and the state of `deploys`. Without room for that state, it stays marked as overwritten, so that
/// the operator leaves the content alone.
pub(crate) fn store(deploys: &mut Deploys, map: &mut ConfigMap) -> Stored {
    deploys.fill(map);
    let stored = deploys.write(map);
    if stored != Stored::Nothing {
        let digest = adoption::content_digest(map);
        map.annotations_mut()
            .insert(PROJECTION_DIGEST_ANNOTATION.to_owned(), digest);
    }
    stored
}

/// Builds the request that publishes `files` for `deploy`, ahead of its canary.
pub(crate) fn to_request(
    namespace: NamespacePath,
    config_map: String,
    deploy: &Deploy,
    files: BTreeMap<String, DeployedFile>,
) -> DeployRequest {
    DeployRequest {
        namespace,
        config_map,
        id: deploy.id.clone(),
        user: deploy.user.clone(),
        files,
        is_applied: false,
    }
}

/// Builds the copy `name` of `shared`. It has the pending deploy for which it is named, and otherwise follows `shared`.
pub(crate) fn build_copy(shared: &ConfigMap, name: &str) -> ConfigMap {
    let owner = adoption::consents_to(&shared.metadata).unwrap_or_default();
    let mut copy = ConfigMap {
        metadata: ObjectMeta {
            name: Some(name.to_owned()),
            annotations: Some([(PROJECTION_OWNER_ANNOTATION.to_owned(), owner.to_owned())].into()),
            ..ObjectMeta::default()
        },
        data: shared.data.clone(),
        binary_data: shared.binary_data.clone(),
        immutable: None,
    };
    let mut deploys = Deploys::read(shared);
    if let Some(pending) = deploys.pending.clone()
        && name == copy_name(shared, &pending)
    {
        deploys.fill_with(&pending, &mut copy);
    }
    copy
}

pub(crate) fn copy_name(shared: &ConfigMap, deploy: &Deploy) -> String {
    adoption::deploy_copy_name(&shared.name_any(), &deploy.copy_id)
}

/// Creates the copy `name` of `shared`, or gives its content to `existing`.
pub(crate) async fn write_copy(
    api: &Api<ConfigMap>,
    shared: &ConfigMap,
    name: &str,
    existing: Option<ConfigMap>,
    params: &PostParams,
) -> kube::Result<()> {
    let mut copy = build_copy(shared, name);
    if let Some(existing) = existing {
        if adoption::entries(&existing) == adoption::entries(&copy) {
            return Ok(());
        }
        copy.metadata = existing.metadata;
    }
    copy_labels::write(api, &copy, shared.labels(), params).await.map(drop)
}
