//! Tracks whether admission is enforced. The *guards* are the admission policies, their bindings, the webhook and the
//! validation rules of the user-facing CRDs. While any is missing or altered, no request or review is relayed to a
//! cluster. `tasks::guards` performs the checks.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Instant;

use anyhow::Context as _;
use kube::ResourceExt as _;
use kube::api::DynamicObject;
use kube::core::GroupVersionKind;
use parking_lot::RwLock;
use serde::Deserialize as _;
use serde_json::Value;

/// The install manifest, from which the expected guards are read.
const MANIFEST: &str = include_str!("../../../manifests/install.yaml");
const ADMISSION_GROUP: &str = "admissionregistration.k8s.io";
/// CRDs whose validation rules are security controls. `ConfmanCluster` is not listed, because its rules only catch an
/// admin's mistakes.
const GUARDED_CRDS: [&str; 3] = [
    "confignamespaces.confman.io",
    "configsets.confman.io",
    "publishrequests.confman.io",
];
/// Kubernetes namespace that the manifest is written for.
const MANIFEST_NAMESPACE: &str = "confman-system";

pub(crate) const WEBHOOK_CONFIGURATION: &str = "confman-admission";
/// The webhooks for the objects of teams. They are no guard, since no stamp depends on them.
pub(crate) const WORKLOAD_WEBHOOK_CONFIGURATION: &str = "confman-workloads";

/// Condition reason: nothing is relayed, because an admission policy, the webhook or a CRD is missing or altered.
pub(crate) const NOT_ENFORCED: &str = "AdmissionNotEnforced";

/// An admission policy, binding, webhook configuration or CRD that must exist unaltered.
#[derive(Debug)]
pub(crate) struct GuardObject {
    pub(crate) kind: GroupVersionKind,
    pub(crate) name: String,
    pub(crate) expected: Value,
}

/// The result of the latest check of the admission policies, the webhook and the CRDs. Clones share state.
#[derive(Clone)]
pub struct AdmissionGuards {
    pub(crate) expected: Arc<[GuardObject]>,
    /// One message for each object that is missing or altered.
    pub(crate) violations: Arc<RwLock<Vec<String>>>,
    /// Kubernetes namespaces that the platform has excluded from the webhook.
    pub(crate) excluded_namespaces: Arc<RwLock<BTreeSet<String>>>,
    /// When the latest successful check ended. It is locked during a check, so that an older result never replaces a
    /// newer one.
    pub(crate) checked_at: Arc<tokio::sync::Mutex<Option<Instant>>>,
}

impl AdmissionGuards {
    /// Loads the expected guards for an operator installed in `namespace`. A violation is reported until the first
    /// check has run.
    pub fn for_installation(namespace: &str) -> anyhow::Result<Self> {
        let mut installed = Vec::new();
        for document in serde_yaml::Deserializer::from_str(&MANIFEST.replace(MANIFEST_NAMESPACE, namespace)) {
            let guard = GuardObject::from_manifest(Value::deserialize(document)?)?;
            let is_guard = (guard.kind.group == ADMISSION_GROUP && guard.name != WORKLOAD_WEBHOOK_CONFIGURATION)
                || guard.is_guarded_crd();
            installed.extend(is_guard.then_some(guard));
        }
        Ok(Self {
            expected: installed.into(),
            excluded_namespaces: Arc::default(),
            checked_at: Arc::default(),
            violations: Arc::new(RwLock::new(vec![
                "admission policies, webhook and CRDs have not been checked yet".to_owned(),
            ])),
        })
    }

    /// Returns guards that check nothing, so that only the nodes' stamp verification protects against forgery.
    pub(crate) fn disabled() -> Self {
        Self {
            expected: Arc::new([]),
            violations: Arc::default(),
            excluded_namespaces: Arc::default(),
            checked_at: Arc::default(),
        }
    }

    pub(crate) fn from_options(unguarded: bool, namespace: &str) -> anyhow::Result<Self> {
        if unguarded {
            return Ok(Self::disabled());
        }
        Self::for_installation(namespace).context("read what is installed")
    }

    /// Returns whether admission is enforced for the Kubernetes namespace `namespace`; the error describes the
    /// violation. `None` if the checks are disabled.
    pub(crate) fn enforcement_in(&self, namespace: &str) -> Option<Result<(), String>> {
        (!self.expected.is_empty()).then(|| self.violation_in(namespace).map_or(Ok(()), Err))
    }

    /// Returns why nothing from the Kubernetes namespace `namespace` may be relayed or signed, or `None` if it may.
    pub(crate) fn violation_in(&self, namespace: &str) -> Option<String> {
        self.violation().or_else(|| {
            self.excluded_namespaces.read().contains(namespace).then(|| {
                format!(
                    "the namespaceSelector of MutatingWebhookConfiguration {WEBHOOK_CONFIGURATION} excludes Kubernetes \
                     namespace {namespace}, so nothing is relayed from there. Use another namespace"
                )
            })
        })
    }

    /// Returns why nothing may be relayed, or `None` if every object was intact at the last check.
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

    pub(crate) fn is_guarded_crd(&self) -> bool {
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
        assert!(
            guards.violation().is_some(),
            "nothing is relayed before the first check"
        );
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
