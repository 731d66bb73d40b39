//! What guards our kinds in the API server: the policies, their bindings, the webhook, and the rules in the definitions of what
//! people write. While one of them is missing or is not as it was installed, nothing that people write is relayed to the clusters.

use std::collections::BTreeSet;
use std::sync::Arc;

pub use crate::compat::in_runtime_guards::*;
use anyhow::Context as _;
use kube::ResourceExt as _;
use kube::api::DynamicObject;
use kube::core::GroupVersionKind;
use parking_lot::RwLock;
use serde::Deserialize as _;
use serde_json::Value;

/// What is installed, the guards among it.
const MANIFEST: &str = include_str!("../../../manifests/install.yaml");
/// API group of policies, bindings and webhook.
const ADMISSION_GROUP: &str = "admissionregistration.k8s.io";
/// Definitions whose rules hold people off. Those of a `ConfmanCluster` catch mistakes of whoever operates it.
const GUARDED_CRDS: [&str; 3] = [
    "confignamespaces.confman.io",
    "configsets.confman.io",
    "publishrequests.confman.io",
];
/// Kubernetes namespace that the manifest is written for.
const MANIFEST_NAMESPACE: &str = "confman-system";

/// Name of the `MutatingWebhookConfiguration`.
pub(crate) const WEBHOOK_CONFIGURATION: &str = "confman-admission";

/// Reason of a condition: nothing is relayed.
pub const NOT_ENFORCED: &str = "AdmissionNotEnforced";

/// One object that must be there.
#[derive(Debug)]
pub(crate) struct GuardObject {
    pub(crate) kind: GroupVersionKind,
    pub(crate) name: String,
    /// The whole object as it was installed.
    pub(crate) expected: Value,
}

/// What is known about the guards. Cheap to clone.
#[derive(Clone)]
pub struct AdmissionGuards {
    pub(crate) expected: Arc<[GuardObject]>,
    /// What is wrong with each that is not as it should be.
    pub(crate) violations: Arc<RwLock<Vec<String>>>,
    /// Kubernetes namespaces that the platform has excluded from the webhook.
    pub(crate) excluded_namespaces: Arc<RwLock<BTreeSet<String>>>,
}

impl AdmissionGuards {
    /// Those of an installation in the Kubernetes namespace `namespace`; not looked at yet.
    pub fn for_installation(namespace: &str) -> anyhow::Result<Self> {
        let mut installed = Vec::new();
        for document in serde_yaml::Deserializer::from_str(&MANIFEST.replace(MANIFEST_NAMESPACE, namespace)) {
            let guard = GuardObject::from_manifest(Value::deserialize(document)?)?;
            let is_guard = guard.kind.group == ADMISSION_GROUP || guard.is_crd();
            installed.extend(is_guard.then_some(guard));
        }
        Ok(Self {
            expected: installed.into(),
            excluded_namespaces: Arc::default(),
            violations: Arc::new(RwLock::new(vec![
                "admission policies, webhook and CRDs have not been checked yet".to_owned(),
            ])),
        })
    }

    /// Nothing is watched: what stamps prove is left to the nodes alone.
    pub fn disabled() -> Self {
        Self {
            expected: Arc::new([]),
            violations: Arc::default(),
            excluded_namespaces: Arc::default(),
        }
    }

    /// Those of an installation in `namespace`, or none if `unguarded`.
    pub(crate) fn from_options(unguarded: bool, namespace: &str) -> anyhow::Result<Self> {
        if unguarded {
            return Ok(Self::disabled());
        }
        Self::for_installation(namespace).context("read what is installed")
    }

    /// Like [`Self::enforcement`], for the objects in the Kubernetes namespace `namespace`.
    pub fn enforcement_in(&self, namespace: &str) -> Option<Result<(), String>> {
        (!self.expected.is_empty()).then(|| self.violation_in(namespace).map_or(Ok(()), Err))
    }

    /// Why nothing from the Kubernetes namespace `namespace` may be relayed or signed, if so.
    pub fn violation_in(&self, namespace: &str) -> Option<String> {
        self.violation().or_else(|| {
            self.excluded_namespaces.read().contains(namespace).then(|| {
                format!(
                    "the namespaceSelector of MutatingWebhookConfiguration {WEBHOOK_CONFIGURATION} excludes Kubernetes namespace {namespace}, \
                     so nothing is relayed from there. Use another namespace"
                )
            })
        })
    }

    /// Whether admission is enforced, or why not; none where nothing is watched.
    pub fn enforcement(&self) -> Option<Result<(), String>> {
        (!self.expected.is_empty()).then(|| self.violation().map_or(Ok(()), Err))
    }

    /// Why nothing may be relayed; none where every guard was as it should be when last looked at.
    pub fn violation(&self) -> Option<String> {
        let violations = self.violations.read();
        if violations.is_empty() {
            return None;
        }
        let violations = violations.join("; ");
        Some(format!(
            "{violations}. No request or review is relayed until the installed objects are restored: docs/operations/installation.md says how"
        ))
    }
}

impl GuardObject {
    fn from_manifest(expected: Value) -> anyhow::Result<Self> {
        let object: DynamicObject = serde_json::from_value(expected.clone())?;
        let types = object.types.clone().unwrap_or_default();
        Ok(Self {
            kind: GroupVersionKind::try_from(&types)?,
            name: object.name_any(),
            expected,
        })
    }

    pub(crate) fn is_crd(&self) -> bool {
        GUARDED_CRDS.contains(&self.name.as_str())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn guards_pair_policies_with_bindings_and_use_install_namespace() {
        let guards = AdmissionGuards::for_installation("elsewhere").expect("the manifest can be read");
        let of_kind = |kind: &str| {
            let found = guards.expected.iter().filter(|guard| guard.kind.kind == kind);
            found.map(|guard| guard.name.clone()).collect::<Vec<_>>()
        };
        let policies = of_kind("ValidatingAdmissionPolicy");
        assert_eq!(policies, of_kind("ValidatingAdmissionPolicyBinding"));
        assert!(policies.len() >= 8, "{policies:?}");
        assert_eq!(of_kind("MutatingWebhookConfiguration"), ["confman-admission"]);
        assert_eq!(of_kind("CustomResourceDefinition"), GUARDED_CRDS);
        let text = format!("{:?}", guards.expected);
        assert!(
            text.contains("system:serviceaccount:elsewhere:confman-admission") && !text.contains(MANIFEST_NAMESPACE)
        );
        assert!(guards.violation().is_some(), "nothing is relayed before the first look");
    }

    #[test]
    fn operator_and_admission_rbac_covers_every_guard() {
        let guards = AdmissionGuards::for_installation("elsewhere").expect("the manifest can be read");
        for program in ["confman-operator", "confman-admission"] {
            let roles = serde_yaml::Deserializer::from_str(MANIFEST)
                .map(|document| Value::deserialize(document).expect("YAML"))
                .filter(|object| object["kind"] == "ClusterRole" && object["metadata"]["name"] == program);
            let allowed: Vec<_> = roles
                .flat_map(|role| role["rules"].as_array().cloned().unwrap_or_default())
                .collect();
            for guard in guards.expected.iter() {
                let named = |rule: &Value| {
                    rule["resourceNames"]
                        .as_array()
                        .is_some_and(|names| names.contains(&json!(guard.name)))
                };
                assert!(allowed.iter().any(named), "{program}: {}", guard.name);
            }
        }
    }
}
