//! Watches what guards our kinds in the API server: the policies, their bindings, the webhook, and the rules in the definitions of what
//! people write. While one of them is missing or is not as it was installed, nothing that people write is relayed to the clusters.

mod compare;
mod rules;

use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

use kube::api::{ApiResource, DynamicObject};
use kube::core::GroupVersionKind;
use kube::{Api, Client, ResourceExt as _};
use serde::Deserialize as _;
use serde_json::Value;
use tokio_util::sync::CancellationToken;

use crate::context::with_causes;
use crate::metrics::Metrics;

/// What is installed, the guards among it.
const MANIFEST: &str = include_str!("../../manifests/install.yaml");
/// API group of policies, bindings and webhook.
const GROUP: &str = "admissionregistration.k8s.io";
/// Definitions whose rules hold people off. Those of a `ConfmanCluster` catch mistakes of whoever operates it.
const DEFINITIONS: [&str; 2] = ["confignamespaces.confman.io", "publishrequests.confman.io"];
/// Kubernetes namespace that the manifest is written for.
const NAMESPACE: &str = "confman-system";
/// Time between two looks.
const LOOK_AGAIN: Duration = Duration::from_secs(10);

/// Reason of a condition: nothing is relayed.
pub const NOT_ENFORCED: &str = "AdmissionNotEnforced";

/// One object that must be there.
#[derive(Debug)]
struct Guard {
    kind: GroupVersionKind,
    name: String,
    /// The whole object as it was installed.
    installed: Value,
}

/// What is known about the guards. Cheap to clone.
#[derive(Clone)]
pub struct Guards {
    installed: Arc<[Guard]>,
    /// What is wrong with each that is not as it should be.
    wrong: Arc<RwLock<Vec<String>>>,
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
            wrong: Arc::new(RwLock::new(vec![
                "policies, webhook and definitions could not be looked at yet".to_owned(),
            ])),
        })
    }

    /// Nothing is watched: what stamps prove is left to the nodes alone.
    pub fn none() -> Self {
        Self {
            installed: Arc::new([]),
            wrong: Arc::default(),
        }
    }

    /// Whether admission is enforced, or why not; none where nothing is watched.
    pub fn standing(&self) -> Option<Result<(), String>> {
        (!self.installed.is_empty()).then(|| self.wrong().map_or(Ok(()), Err))
    }

    /// Why nothing may be relayed; none where every guard was as it should be when last looked at.
    pub fn wrong(&self) -> Option<String> {
        let wrong = self.wrong.read().unwrap_or_else(PoisonError::into_inner);
        if wrong.is_empty() {
            return None;
        }
        let wrong = wrong.join("; ");
        Some(format!(
            "{wrong}. Nothing that people write is relayed until what was installed is back: docs/operations/installation.md says how"
        ))
    }

    /// Looks again and again until `stop`, and says in the metrics what was seen.
    pub async fn watch(&self, client: &Client, metrics: &Metrics, stop: CancellationToken) {
        metrics.guarded(self.wrong().is_none());
        while stop.run_until_cancelled(tokio::time::sleep(LOOK_AGAIN)).await.is_some() {
            self.look(client).await;
            metrics.guarded(self.wrong().is_none());
        }
    }

    /// Looks once. What cannot be read for now is taken for what it was.
    pub async fn look(&self, client: &Client) {
        let looked = self.installed.iter().map(|guard| guard.look(client));
        let looked: Result<Vec<_>, _> = futures::future::join_all(looked).await.into_iter().collect();
        let found: Vec<String> = match looked {
            Ok(found) => found.into_iter().flatten().collect(),
            Err(error) => {
                tracing::warn!(
                    error = with_causes(&error),
                    "policies, webhook and definitions cannot be looked at"
                );
                return;
            }
        };
        let mut wrong = self.wrong.write().unwrap_or_else(PoisonError::into_inner);
        if *wrong != found {
            if found.is_empty() {
                tracing::info!("policies, webhook and definitions are as installed; requests are relayed");
            } else {
                tracing::error!(
                    ?found,
                    "policies, webhook or definitions are not as installed; nothing is relayed"
                );
            }
            *wrong = found;
        }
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

    fn is_definition(&self) -> bool {
        DEFINITIONS.contains(&self.name.as_str())
    }

    /// What is wrong with it, if anything.
    async fn look(&self, client: &Client) -> kube::Result<Option<String>> {
        let api = Api::<DynamicObject>::all_with(client.clone(), &ApiResource::from_gvk(&self.kind));
        let (kind, name) = (&self.kind.kind, &self.name);
        let found = match api.get_opt(name).await {
            Ok(Some(found)) => found,
            Ok(None) => return Ok(Some(format!("{kind} {name} is missing"))),
            // It may be gone with the right to see it.
            Err(kube::Error::Api(status)) if status.code == 403 => {
                return Ok(Some(format!("{kind} {name} cannot be read: {}", status.message)));
            }
            Err(error) => return Err(error),
        };
        if found.metadata.deletion_timestamp.is_some() {
            return Ok(Some(format!("{kind} {name} is being deleted")));
        }
        if self.is_definition() {
            let lacks = rules::missing(&self.installed, &found.data);
            return Ok(lacks.map(|rule| format!("{kind} {name} lacks a rule at {rule}")));
        }
        let altered = compare::difference(&self.installed, &found.data);
        Ok(altered.map(|place| format!("{kind} {name} was altered at {place}")))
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
    fn the_operator_may_read_every_guard() {
        let guards = Guards::installed_in("elsewhere").expect("the manifest can be read");
        let roles = serde_yaml::Deserializer::from_str(MANIFEST)
            .map(|document| Value::deserialize(document).expect("YAML"))
            .filter(|object| object["kind"] == "ClusterRole" && object["metadata"]["name"] == "confman-operator");
        let allowed: Vec<_> = roles
            .flat_map(|role| role["rules"].as_array().cloned().unwrap_or_default())
            .collect();
        for guard in guards.installed.iter() {
            let named = |rule: &Value| {
                rule["resourceNames"]
                    .as_array()
                    .is_some_and(|names| names.contains(&json!(guard.name)))
            };
            assert!(allowed.iter().any(named), "{}", guard.name);
        }
    }
}
