//! Protects ownerless objects from being pruned by Argo CD.
//!
//! The CA, the operator's client certificate and the volumes deliberately outlive the `ConfmanCluster`, so they have no
//! owner. Argo CD may delete an object that has its instance label, no owner and no file in Git. Secrets therefore omit
//! that label. Claims inherit it from the `StatefulSet`, and get an annotation that disables pruning instead.

use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Secret};
use kube::ResourceExt as _;
use serde_json::{Value, json};

use super::metadata::Labels;
use crate::controllers::cluster::model::PrunableObject;

const INSTANCE_LABEL: &str = "app.kubernetes.io/instance";
const SYNC_OPTIONS_ANNOTATION: &str = "argocd.argoproj.io/sync-options";

/// Returns the cluster's labels without the instance label, for use on Secrets.
pub(crate) fn secret_labels(mut labels: Labels) -> Labels {
    labels.remove(INSTANCE_LABEL);
    labels
}

/// Returns those ownerless `secrets` that still have the instance label from an earlier operator version.
pub(crate) fn prunable_secrets(secrets: [&Option<Secret>; 2]) -> Vec<PrunableObject> {
    let all = secrets.into_iter().flatten();
    let labelled = all.filter(|secret| secret.labels().contains_key(INSTANCE_LABEL));
    labelled
        .map(|secret| PrunableObject::Secret(secret.name_any()))
        .collect()
}

/// Whether `claim` has no owner and no sync options annotation yet.
pub(crate) fn is_prunable(claim: &PersistentVolumeClaim) -> bool {
    claim.owner_references().is_empty() && !claim.annotations().contains_key(SYNC_OPTIONS_ANNOTATION)
}

pub(crate) fn protection_patch(object: &PrunableObject) -> Value {
    match object {
        PrunableObject::Secret(_) => json!({"metadata": {"labels": {INSTANCE_LABEL: null}}}),
        PrunableObject::Claim(_) => json!({"metadata": {"annotations": {
            SYNC_OPTIONS_ANNOTATION: "Prune=false,Delete=false",
            // Without this, Argo CD would show the Application as out of sync for as long as the claims exist.
            "argocd.argoproj.io/compare-options": "IgnoreExtraneous",
        }}}),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ownerless_claim_is_prunable_until_annotated() {
        let claim = |metadata: Value| -> PersistentVolumeClaim {
            serde_json::from_value(json!({"metadata": metadata})).expect("a claim")
        };
        assert!(is_prunable(&claim(json!({"labels": {INSTANCE_LABEL: "demo"}}))));
        let change = protection_patch(&PrunableObject::Claim("data-demo-0".to_owned()));
        assert!(!is_prunable(&claim(change["metadata"].clone())));
        let owner = json!([{"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "demo", "uid": "u"}]);
        assert!(!is_prunable(&claim(json!({"ownerReferences": owner}))));
    }
}
