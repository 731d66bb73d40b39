//! Chooses the node image of a cluster that omits `spec.image`.
//!
//! The operator's default image is used only when the cluster is created; after that, `status.image` pins it. The spec
//! is never mutated, so Argo CD and Flux see no drift, and creating a cluster does not depend on the admission webhook.

use confman_crds::ConfmanCluster;
use k8s_openapi::api::apps::v1::StatefulSet;
use kube::ResourceExt as _;

use super::resources::settings;

/// Returns `cluster` with `spec.image` filled in: its own value, else the image in use, else `default`.
pub(super) fn with_resolved_image(
    cluster: &ConfmanCluster,
    set: Option<&StatefulSet>,
    default: &str,
) -> ConfmanCluster {
    let mut resolved = cluster.clone();
    if resolved.spec.image.is_empty() {
        // Prefer the status to the pod template, in which a mutating webhook may have rewritten the registry.
        let image = recorded_image(cluster).or_else(|| deployed_image(cluster, set?));
        resolved.spec.image = image.unwrap_or_else(|| default.to_owned());
    }
    resolved
}

/// Returns the `status.image` of a `resolved` cluster. It changes only once the `StatefulSet` has the new image.
pub(super) fn status_image(resolved: &ConfmanCluster, set: Option<&StatefulSet>) -> Option<String> {
    if set.is_some_and(|set| settings::template_matches_spec(&resolved.spec, set)) {
        return Some(resolved.spec.image.clone());
    }
    recorded_image(resolved)
}

fn recorded_image(cluster: &ConfmanCluster) -> Option<String> {
    cluster.status.as_ref()?.image.clone()
}

/// Returns the image in the pod template, if `cluster` owns the `StatefulSet`.
fn deployed_image(cluster: &ConfmanCluster, set: &StatefulSet) -> Option<String> {
    let uid = cluster.uid()?;
    set.owner_references().iter().find(|owner| owner.uid == uid)?;
    let pod = set.spec.as_ref()?.template.spec.as_ref()?;
    pod.containers.first()?.image.clone()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn cluster(spec: Option<&str>, status: Option<&str>) -> ConfmanCluster {
        let mut object = json!({"metadata": {"name": "demo", "uid": "own"}, "spec": {"rootAdmins": ["user:ada"]},
            "status": {"image": status}});
        if let Some(image) = spec {
            object["spec"]["image"] = json!(image);
        }
        serde_json::from_value(object).expect("a cluster")
    }

    fn stateful_set(image: &str, owner: &str) -> StatefulSet {
        let digest = settings::digest(&cluster(Some(image), None).spec);
        let owner =
            json!({"apiVersion": "confman.io/v1alpha1", "kind": "ConfmanCluster", "name": "demo", "uid": owner});
        let set = json!({"metadata": {"ownerReferences": [owner]}, "spec": {"selector": {}, "template": {
            "metadata": {"annotations": {settings::SETTINGS_ANNOTATION: digest}}, "spec": {"containers": [{"name": "node", "image": image}]}}}});
        serde_json::from_value(set).expect("a StatefulSet")
    }

    #[test]
    fn default_image_applies_only_to_new_clusters() {
        let (own, foreign) = (stateful_set("deployed", "own"), stateful_set("foreign", "other"));
        for (case, spec, status, set, expected) in [
            ("new", None, None, None, "default"),
            ("name taken", None, None, Some(&foreign), "default"),
            ("explicit", Some("spec"), Some("status"), Some(&own), "spec"),
            ("template rewritten", None, Some("status"), Some(&own), "status"),
            ("StatefulSet recreated", None, Some("status"), None, "status"),
            ("not recorded yet", None, None, Some(&own), "deployed"),
        ] {
            let resolved = with_resolved_image(&cluster(spec, status), set, "default");
            assert_eq!(resolved.spec.image, expected, "{case}");
        }
    }

    #[test]
    fn operator_upgrade_keeps_image_and_settings_digest() {
        let (set, explicit) = (stateful_set("node:1", "own"), cluster(Some("node:1"), None));
        let created = with_resolved_image(&cluster(None, None), None, "node:1");
        let status = status_image(&created, Some(&set));
        assert_eq!(status.as_deref(), Some("node:1"));
        let upgraded = with_resolved_image(&cluster(None, status.as_deref()), Some(&set), "node:2");
        assert_eq!(settings::digest(&upgraded.spec), settings::digest(&explicit.spec));
    }

    #[test]
    fn status_image_changes_once_spec_is_applied() {
        let changed = cluster(Some("node:2"), Some("node:1"));
        let status = |image| status_image(&changed, Some(&stateful_set(image, "own")));
        assert_eq!(status("node:1").as_deref(), Some("node:1"));
        assert_eq!(status("node:2").as_deref(), Some("node:2"));
        assert_eq!(status_image(&changed, None).as_deref(), Some("node:1"));
    }
}
