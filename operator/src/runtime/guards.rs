//! What guards our kinds in the API server: the policies, their bindings, the webhook, and the rules in the definitions of what
//! people write. While one of them is missing or is not as it was installed, nothing that people write is relayed to the clusters.

use std::collections::BTreeSet;
use std::sync::Arc;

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
const GROUP: &str = "admissionregistration.k8s.io";
/// Definitions whose rules hold people off. Those of a `ConfmanCluster` catch mistakes of whoever operates it.
const DEFINITIONS: [&str; 3] = [
    "confignamespaces.confman.io",
    "configsets.confman.io",
    "publishrequests.confman.io",
];
/// Kubernetes namespace that the manifest is written for.
const NAMESPACE: &str = "confman-system";

/// Name of the `MutatingWebhookConfiguration`.
pub(crate) const WEBHOOKS: &str = "confman-admission";

/// Reason of a condition: nothing is relayed.
pub const NOT_ENFORCED: &str = "AdmissionNotEnforced";

/// One object that must be there.
#[derive(Debug)]
pub(crate) struct Guard {
    pub(crate) kind: GroupVersionKind,
    pub(crate) name: String,
    /// The whole object as it was installed.
    pub(crate) installed: Value,
}

/// What is known about the guards. Cheap to clone.
#[derive(Clone)]
pub struct Guards {
    pub(crate) installed: Arc<[Guard]>,
    /// What is wrong with each that is not as it should be.
    pub(crate) wrong: Arc<RwLock<Vec<String>>>,
    /// Kubernetes namespaces that the platform has excluded from the webhook.
    pub(crate) excluded: Arc<RwLock<BTreeSet<String>>>,
}

impl Guards {
    /// Those of an installation in the Kubernetes namespace `namespace`; not looked at yet.
    pub fn installed_in(namespace: &str) -> anyhow::Result<Self> {
        let mut installed = Vec::new();
        for document in serde_yaml::Deserializer::from_str(&MANIFEST.replace(NAMESPACE, namespace)) {
            let guard = Guard::of(Value::deserialize(document)?)?;
            let is_guard = guard.kind.group == GROUP || guard.is_definition();
            installed.extend(is_guard.then_some(guard));
        }
        Ok(Self {
            installed: installed.into(),
            excluded: Arc::default(),
            wrong: Arc::new(RwLock::new(vec![
                "admission policies, webhook and CRDs have not been checked yet".to_owned(),
            ])),
        })
    }

    /// Nothing is watched: what stamps prove is left to the nodes alone.
    pub fn none() -> Self {
        Self {
            installed: Arc::new([]),
            wrong: Arc::default(),
            excluded: Arc::default(),
        }
    }

    /// Those of an installation in `namespace`, or none if `unguarded`.
    pub(crate) fn unless(unguarded: bool, namespace: &str) -> anyhow::Result<Self> {
        if unguarded {
            return Ok(Self::none());
        }
        Self::installed_in(namespace).context("read what is installed")
    }

    /// Like [`Self::standing`], for the objects in the Kubernetes namespace `namespace`.
    pub fn standing_in(&self, namespace: &str) -> Option<Result<(), String>> {
        (!self.installed.is_empty()).then(|| self.wrong_in(namespace).map_or(Ok(()), Err))
    }

    /// Why nothing from the Kubernetes namespace `namespace` may be relayed or signed, if so.
    pub fn wrong_in(&self, namespace: &str) -> Option<String> {
        self.wrong().or_else(|| {
            self.excluded.read().contains(namespace).then(|| {
                format!(
                    "the namespaceSelector of MutatingWebhookConfiguration {WEBHOOKS} excludes Kubernetes namespace {namespace}, \
                     so nothing is relayed from there. Use another namespace"
                )
            })
        })
    }

    /// Whether admission is enforced, or why not; none where nothing is watched.
    pub fn standing(&self) -> Option<Result<(), String>> {
        (!self.installed.is_empty()).then(|| self.wrong().map_or(Ok(()), Err))
    }

    /// Why nothing may be relayed; none where every guard was as it should be when last looked at.
    pub fn wrong(&self) -> Option<String> {
        let wrong = self.wrong.read();
        if wrong.is_empty() {
            return None;
        }
        let wrong = wrong.join("; ");
        Some(format!(
            "{wrong}. No request or review is relayed until the installed objects are restored: docs/operations/installation.md says how"
        ))
    }
}

impl Guard {
    fn of(installed: Value) -> anyhow::Result<Self> {
        let object: DynamicObject = serde_json::from_value(installed.clone())?;
        let types = object.types.clone().unwrap_or_default();
        Ok(Self {
            kind: GroupVersionKind::try_from(&types)?,
            name: object.name_any(),
            installed,
        })
    }

    pub(crate) fn is_definition(&self) -> bool {
        DEFINITIONS.contains(&self.name.as_str())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn every_policy_has_its_binding_and_names_follow_the_namespace_of_the_installation() {
        let guards = Guards::installed_in("elsewhere").expect("the manifest can be read");
        let of_kind = |kind: &str| {
            let found = guards.installed.iter().filter(|guard| guard.kind.kind == kind);
            found.map(|guard| guard.name.clone()).collect::<Vec<_>>()
        };
        let policies = of_kind("ValidatingAdmissionPolicy");
        assert_eq!(policies, of_kind("ValidatingAdmissionPolicyBinding"));
        assert!(policies.len() >= 8, "{policies:?}");
        assert_eq!(of_kind("MutatingWebhookConfiguration"), ["confman-admission"]);
        assert_eq!(of_kind("CustomResourceDefinition"), DEFINITIONS);
        let text = format!("{:?}", guards.installed);
        assert!(text.contains("system:serviceaccount:elsewhere:confman-admission") && !text.contains(NAMESPACE));
        assert!(guards.wrong().is_some(), "nothing is relayed before the first look");
    }

    #[test]
    fn operator_and_admission_may_read_every_guard() {
        let guards = Guards::installed_in("elsewhere").expect("the manifest can be read");
        for program in ["confman-operator", "confman-admission"] {
            let roles = serde_yaml::Deserializer::from_str(MANIFEST)
                .map(|document| Value::deserialize(document).expect("YAML"))
                .filter(|object| object["kind"] == "ClusterRole" && object["metadata"]["name"] == program);
            let allowed: Vec<_> = roles
                .flat_map(|role| role["rules"].as_array().cloned().unwrap_or_default())
                .collect();
            for guard in guards.installed.iter() {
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
