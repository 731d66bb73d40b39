//! Tells which objects have a manifest that creates them again. The operator does not delete such a request after an
//! erasure, and the plugin names it in the erasure's plan.

use confman_crds::PublishRequest;
use kube::api::ObjectMeta;

use crate::config_map::{LAST_APPLIED_ANNOTATION, annotation};

/// Labels and annotations by which Argo CD, Flux and Helm track the objects that they manage.
pub const TRACKING_KEYS: [&str; 6] = [
    "app.kubernetes.io/instance",
    "argocd.argoproj.io/instance",
    "argocd.argoproj.io/tracking-id",
    "helm.toolkit.fluxcd.io/name",
    "kustomize.toolkit.fluxcd.io/name",
    "meta.helm.sh/release-name",
];

/// Whether Argo CD, Flux or Helm has marked the object as its own.
pub fn is_tracked(metadata: &ObjectMeta) -> bool {
    deploy_tool(metadata).is_some()
}

/// Names the tool that has marked the object as its own.
pub fn deploy_tool(metadata: &ObjectMeta) -> Option<&'static str> {
    let maps = [&metadata.labels, &metadata.annotations].into_iter().flatten();
    let has = |name: &str| maps.clone().any(|map| map.contains_key(name));
    let [instance, argo_cd_instance, argo_cd_id, flux_helm, flux_kustomize, helm] = TRACKING_KEYS.map(has);
    let tools = [
        (argo_cd_instance || argo_cd_id, "Argo CD"),
        (flux_helm || flux_kustomize, "Flux"),
        (helm, "Helm"),
        (instance, "Argo CD or Helm"),
    ];
    tools
        .into_iter()
        .find_map(|(is_marked, tool)| is_marked.then_some(tool))
}

/// Whether the finished `request` stays after an erasure, until a person has removed its manifest.
///
/// A deploy tool would create it again at once, and so store what was erased. The next `kubectl apply` would too, but the
/// nodes publish no manifest twice. They do not remember an unpublished one, so only its object keeps it closed.
pub fn outlasts_erasure(request: &PublishRequest) -> bool {
    let metadata = &request.metadata;
    request.spec.config_set_ref.is_none() && (is_tracked(metadata) || (is_applied(metadata) && !was_published(request)))
}

/// Whether a client-side or server-side apply has written the object. Reviewers apply only its status.
fn is_applied(metadata: &ObjectMeta) -> bool {
    let entries = metadata.managed_fields.iter().flatten();
    let mut applies = entries.filter(|entry| entry.operation.as_deref() == Some("Apply"));
    annotation(metadata, LAST_APPLIED_ANNOTATION).is_some()
        || applies.any(|entry| entry.subresource.as_deref() != Some("status"))
}

/// Whether this object, or an earlier one with its name and spec, was published.
fn was_published(request: &PublishRequest) -> bool {
    request.status.as_ref().is_some_and(|status| {
        status.state.as_deref() == Some("Published") || status.conditions.iter().any(|it| it.reason == "AlreadyApplied")
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn request(metadata: &Value, status: &Value) -> PublishRequest {
        let object = json!({"apiVersion": "confman.io/v1alpha1", "kind": "PublishRequest", "metadata": metadata,
            "spec": {"namespaceRef": {"name": "payments"}, "key": "db", "text": "hunter2"}, "status": status});
        serde_json::from_value(object).expect("a request")
    }

    #[test]
    fn request_outlasts_erasure_if_tracked_or_if_its_manifest_could_still_publish() {
        let repetition = json!({"type": "Ready", "status": "False", "reason": "AlreadyApplied", "message": "",
            "lastTransitionTime": "2026-01-02T03:04:05Z"});
        let statuses = [
            json!({"state": "Published"}),
            json!({"state": "Superseded", "conditions": [repetition]}),
            json!({"state": "Superseded"}),
            json!({"state": "Rejected"}),
        ];
        let outlasts = |metadata: Value| statuses.each_ref().map(|it| outlasts_erasure(&request(&metadata, it)));

        let reviewed = json!([{"operation": "Update"}, {"operation": "Apply", "subresource": "status"}]);
        assert_eq!(outlasts(json!({"managedFields": reviewed})), [false; 4]);
        for applied in [
            json!({"annotations": {LAST_APPLIED_ANNOTATION: "{}"}}),
            json!({"managedFields": [{"operation": "Apply"}]}),
        ] {
            assert_eq!(outlasts(applied), [false, false, true, true]);
        }
        assert_eq!(
            outlasts(json!({"labels": {"kustomize.toolkit.fluxcd.io/name": "apps"}})),
            [true; 4]
        );
    }
}
