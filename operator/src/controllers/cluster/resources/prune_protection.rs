//! The CA, the courier's certificate and the volumes outlive the object on purpose, so they have no owner. Argo CD may track what
//! belongs to an Application by a label with its name, and deletes what has the label, no owner, and no file in Git. So Secrets go
//! without that label. Claims have it from their `StatefulSet`, and say instead that they stay.

use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Secret};
use kube::ResourceExt as _;
use serde_json::{Value, json};

use super::metadata::Labels;
use crate::controllers::cluster::model::PrunableObject;

/// The label.
const INSTANCE_LABEL: &str = "app.kubernetes.io/instance";
/// Annotation that tells Argo CD what not to do with an object.
const SYNC_OPTIONS: &str = "argocd.argoproj.io/sync-options";

/// Those of `all` labels of a cluster that its Secrets have.
pub(crate) fn secret_labels(mut all: Labels) -> Labels {
    all.remove(INSTANCE_LABEL);
    all
}

/// Those of `secrets`, which have no owner, that an earlier operator gave the label.
pub(crate) fn prunable_secrets(secrets: [&Option<Secret>; 2]) -> Vec<PrunableObject> {
    let all = secrets.into_iter().flatten();
    let labelled = all.filter(|secret| secret.labels().contains_key(INSTANCE_LABEL));
    labelled
        .map(|secret| PrunableObject::Secret(secret.name_any()))
        .collect()
}

/// Whether `claim` stays when its `StatefulSet` goes, and does not say so.
pub(crate) fn is_prunable(claim: &PersistentVolumeClaim) -> bool {
    claim.owner_references().is_empty() && !claim.annotations().contains_key(SYNC_OPTIONS)
}

pub(crate) fn protection_patch(object: &PrunableObject) -> Value {
    match object {
        PrunableObject::Secret(_) => json!({"metadata": {"labels": {INSTANCE_LABEL: null}}}),
        PrunableObject::Claim(_) => json!({"metadata": {"annotations": {
            SYNC_OPTIONS: "Prune=false,Delete=false",
            // Or the Application would be out of sync for as long as there are volumes.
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
