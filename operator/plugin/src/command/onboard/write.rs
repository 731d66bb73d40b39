//! One write to the API server, and the manifests from which writes are derived.

use confman_crds::GOVERNANCE_STAMP_ANNOTATION;
use kube::api::{ApiResource, DeleteParams, DynamicObject, ObjectMeta, PostParams, Preconditions};
use kube::{Api, Client, Resource, ResourceExt as _};
use serde::Serialize;
use serde_json::{Value, json};

use crate::objects::json_patch::{JsonPatch, add};

pub(super) const LAST_APPLIED_ANNOTATION: &str = "kubectl.kubernetes.io/last-applied-configuration";
const GENERATED_ANNOTATIONS: [&str; 2] = [GOVERNANCE_STAMP_ANNOTATION, LAST_APPLIED_ANNOTATION];

pub(super) const HELM_RELEASE_ANNOTATION: &str = "meta.helm.sh/release-name";
const ARGO_CD_TRACKING_ANNOTATION: &str = "argocd.argoproj.io/tracking-id";
const ARGO_CD_INSTANCE_LABEL: &str = "argocd.argoproj.io/instance";

/// Labels and annotations by which Helm, Argo CD and Flux mark the objects that they apply.
const GITOPS_MARKERS: [&str; 4] = [
    HELM_RELEASE_ANNOTATION,
    ARGO_CD_TRACKING_ANNOTATION,
    ARGO_CD_INSTANCE_LABEL,
    "kustomize.toolkit.fluxcd.io/name",
];

/// The label by which Argo CD 2 tracks its objects by default. Many manifests set it for themselves.
pub(super) const INSTANCE_LABEL: &str = "app.kubernetes.io/instance";

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Write {
    Create(ApiResource, Value),
    Patch(JsonPatch),
    Delete(ApiResource, Box<ObjectMeta>),
}

impl Write {
    /// Returns the write that turns `existing` into `desired`, which only adds to it. `None` if they are the same.
    pub(crate) fn between<K>(existing: Option<&K>, desired: &K) -> Option<Self>
    where
        K: Resource<DynamicType = ()> + Serialize,
    {
        let new = manifest(desired);
        let Some(existing) = existing else {
            return Some(Self::Create(ApiResource::erase::<K>(&()), new));
        };
        let old = manifest(existing);
        let fields = new["spec"].as_object().into_iter().flatten();
        let paths = fields.map(|(field, _)| format!("/spec/{field}"));
        let paths = paths.chain(["/subjects", "/rules"].map(str::to_owned));
        let changed = paths.filter(|path| old.pointer(path) != new.pointer(path));
        let operations = changed.map(|path| add(&path, new.pointer(&path)));
        JsonPatch::new(existing, operations.collect()).map(Self::Patch)
    }

    /// The deletion fails with status 409 if `object` has changed since it was read.
    pub(super) fn delete<K: Resource<DynamicType = ()>>(object: &K) -> Self {
        Self::Delete(ApiResource::erase::<K>(&()), Box::new(object.meta().clone()))
    }

    pub(crate) fn kind(&self) -> &str {
        match self {
            Self::Create(resource, _) | Self::Delete(resource, _) | Self::Patch(JsonPatch { resource, .. }) => {
                &resource.kind
            }
        }
    }

    /// Returns the object as kubectl names it, such as `rolebinding/confman-edit`.
    pub(crate) fn target(&self) -> String {
        let name = match self {
            Self::Create(_, object) => object["metadata"]["name"].as_str().unwrap_or_default(),
            Self::Patch(patch) => &patch.name,
            Self::Delete(_, metadata) => metadata.name.as_deref().unwrap_or_default(),
        };
        format!("{}/{name}", self.kind().to_lowercase())
    }

    pub(crate) async fn send(&self, client: &Client, dry_run: bool) -> kube::Result<()> {
        let (resource, object) = match self {
            Self::Create(resource, object) => (resource, object),
            Self::Patch(patch) => return patch.send(client, dry_run).await,
            Self::Delete(resource, metadata) => {
                return Box::pin(send_deletion(client, resource, metadata, dry_run)).await;
            }
        };
        let object: DynamicObject = serde_json::from_value(object.clone()).map_err(kube::Error::SerdeError)?;
        let api = Api::namespaced_with(client.clone(), &object.namespace().unwrap_or_default(), resource);
        let params = PostParams {
            dry_run,
            ..PostParams::default()
        };
        api.create(&params, &object).await.map(drop)
    }
}

async fn send_deletion(
    client: &Client,
    resource: &ApiResource,
    metadata: &ObjectMeta,
    dry_run: bool,
) -> kube::Result<()> {
    let namespace = metadata.namespace.as_deref().unwrap_or_default();
    let api = Api::<DynamicObject>::namespaced_with(client.clone(), namespace, resource);
    let mut params = DeleteParams::default().preconditions(Preconditions {
        uid: metadata.uid.clone(),
        resource_version: metadata.resource_version.clone(),
    });
    params.dry_run = dry_run;
    api.delete(metadata.name.as_deref().unwrap_or_default(), &params)
        .await
        .map(drop)
}

/// Returns `object` as it belongs in Git: without its status, and without what the API server and admission add.
pub(crate) fn manifest(object: &(impl Resource + Serialize)) -> Value {
    let mut manifest = json!(object);
    let mut annotations = object.annotations().clone();
    annotations.retain(|name, _| !GENERATED_ANNOTATIONS.contains(&name.as_str()));
    manifest["metadata"] = json!(ObjectMeta {
        name: Some(object.name_any()),
        namespace: object.namespace(),
        labels: object.meta().labels.clone(),
        annotations: (!annotations.is_empty()).then_some(annotations),
        ..ObjectMeta::default()
    });
    if let Some(fields) = manifest.as_object_mut() {
        fields.remove("status");
    }
    if let Some(spec) = manifest.get_mut("spec").and_then(Value::as_object_mut) {
        spec.remove("edit");
    }
    manifest
}

pub(crate) fn is_applied_by_gitops(object: &impl Resource) -> bool {
    let is_marked = |name: &&str| object.labels().contains_key(*name) || object.annotations().contains_key(*name);
    let entries = object.meta().managed_fields.iter().flatten();
    let mut managers = entries.filter_map(|entry| entry.manager.as_deref());
    GITOPS_MARKERS.iter().any(is_marked)
        || (object.labels().contains_key(INSTANCE_LABEL) && managers.any(|manager| manager.starts_with("argocd")))
}

/// Whether a client-side or server-side apply has written `object`.
pub(super) fn is_applied_from_manifest(object: &impl Resource) -> bool {
    let entries = object.meta().managed_fields.iter().flatten();
    let mut entries = entries.filter(|entry| entry.subresource.is_none());
    object.annotations().contains_key(LAST_APPLIED_ANNOTATION)
        || entries.any(|entry| entry.operation.as_deref() == Some("Apply"))
}

pub(crate) fn is_applied_by_argo_cd(object: &impl Resource) -> bool {
    let entries = object.meta().managed_fields.iter().flatten();
    let mut managers = entries.filter_map(|entry| entry.manager.as_deref());
    object.annotations().contains_key(ARGO_CD_TRACKING_ANNOTATION)
        || object.labels().contains_key(ARGO_CD_INSTANCE_LABEL)
        || managers.any(|manager| manager.starts_with("argocd"))
}
