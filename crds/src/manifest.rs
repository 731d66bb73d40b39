//! Generates the CRD manifests as YAML: the derived schemas, plus the root-level rules that the derives cannot express.

use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::CustomResourceExt as _;
use serde_json::{Value, json};

use crate::{ConfigNamespace, ConfigSet, ConfmanCluster, ConfmanLogin, PublishRequest};

/// One generated CRD file, as committed in the Helm chart.
#[derive(Clone, Debug)]
pub struct Manifest {
    /// File name under `charts/confman-crds/templates`.
    pub file: &'static str,
    /// The CRD as YAML.
    pub yaml: String,
}

/// Failure to generate a CRD, which indicates a bug in the types.
#[derive(Debug, thiserror::Error)]
pub enum ManifestError {
    /// A CRD could not be serialized as JSON.
    #[error("write a definition as JSON")]
    Json(#[from] serde_json::Error),
    /// A CRD could not be converted to or from YAML.
    #[error("write a definition as YAML")]
    Yaml(#[from] serde_yaml::Error),
    /// The derived schema lacks the named section, which this module needs to edit.
    #[error("the definition has no {0}")]
    Missing(&'static str),
}

/// Generates the manifests of all CRDs.
pub fn generate_all() -> Result<Vec<Manifest>, ManifestError> {
    let mut publish_request = serde_json::to_value(PublishRequest::crd())?;
    add_root_rules(&mut publish_request)?;
    add_default_status(&mut publish_request)?;
    let mut namespace = serde_json::to_value(ConfigNamespace::crd())?;
    add_default_status(&mut namespace)?;
    let mut cluster = serde_json::to_value(ConfmanCluster::crd())?;
    add_default_status(&mut cluster)?;
    [
        ("confmancluster.yaml", cluster),
        ("confignamespace.yaml", namespace),
        ("publishrequest.yaml", publish_request),
        ("confmanlogin.yaml", serde_json::to_value(ConfmanLogin::crd())?),
        ("configset.yaml", serde_json::to_value(ConfigSet::crd())?),
    ]
    .into_iter()
    .map(|(file, mut crd)| {
        // Stop Helm, Argo CD and Flux from deleting the CRD, which would delete every object of its kind.
        let annotations = &mut crd["metadata"]["annotations"];
        annotations["helm.sh/resource-policy"] = json!("keep");
        annotations["argocd.argoproj.io/sync-options"] = json!("Prune=false,Delete=false");
        annotations["kustomize.toolkit.fluxcd.io/prune"] = json!("disabled");
        let yaml = format!(
            "# Made from the types in crds/src by `make generate`.\n{}",
            serde_yaml::to_string(&crd)?
        );
        Ok(Manifest { file, yaml })
    })
    .collect()
}

/// Returns all CRDs as typed Kubernetes objects.
pub fn generate_crds() -> Result<Vec<CustomResourceDefinition>, ManifestError> {
    generate_all()?
        .iter()
        .map(|manifest| Ok(serde_yaml::from_str(&manifest.yaml)?))
        .collect()
}

/// Adds the `PublishRequest` CEL rules that must be at the schema root: those that compare spec with status, and the
/// one that forbids removing the whole status.
fn add_root_rules(crd: &mut Value) -> Result<(), ManifestError> {
    let root = crd
        .pointer_mut("/spec/versions/0/schema/openAPIV3Schema")
        .ok_or(ManifestError::Missing("schema"))?;
    root["x-kubernetes-validations"] = json!([
        {
            "rule": "!has(oldSelf.status) || !has(oldSelf.status.reviews) || (has(self.status) && has(self.status.reviews))",
            "message": "reviews cannot be removed"
        },
        {
            "rule": "!has(self.status) || !has(self.status.reviews) || !has(self.spec.requestedBy) || self.status.reviews.all(r, \
                     r.reviewer != self.spec.requestedBy.username || r.decision in ['Withdraw', 'Publish', 'Undo'])",
            "message": "nobody reviews their own request; somebody else must approve it"
        },
        {
            "rule": "!has(self.status) || !has(self.status.reviews) || !has(self.spec.requestedBy) || self.status.reviews.all(r, \
                     r.decision != 'Withdraw' || r.reviewer == self.spec.requestedBy.username)",
            "message": "only the requester withdraws a request"
        },
        {
            "rule": "!has(self.status) || !has(self.status.reviews) || !has(self.spec.onBehalfOf) || self.status.reviews.all(r, \
                     r.decision in ['Withdraw', 'Publish', 'Undo'] || !(r.reviewer in self.spec.onBehalfOf))",
            "message": "nobody reviews a request that was made on their own behalf"
        }
    ]);
    Ok(())
}

/// Defaults `status` to `{reviews: []}`, also when it is `null`, so that reviewers always have a list to append to.
fn add_default_status(crd: &mut Value) -> Result<(), ManifestError> {
    let status = crd
        .pointer_mut("/spec/versions/0/schema/openAPIV3Schema/properties/status")
        .and_then(Value::as_object_mut)
        .ok_or(ManifestError::Missing("status"))?;
    status.remove("nullable");
    status.insert("default".to_owned(), json!({"reviews": []}));
    Ok(())
}
