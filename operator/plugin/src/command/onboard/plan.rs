//! What an onboarding still lacks: `planner` computes it, and `print` and `apply` carry it out.

use confman_api::setting_name::FOLDER_SEPARATOR;
use confman_crds::{Projection, PublishRequest, WorkloadRef};
use kube::Resource;
use serde::Serialize;
use serde_json::{Map, Value, json};

use super::workload::Workload;
use super::write::{Write, manifest};
use crate::objects::json_patch::JsonPatch;

#[derive(Debug, Default)]
pub(super) struct Plan {
    /// The objects of the onboarding, as they are safe to apply now.
    pub(super) manifests: Vec<Value>,
    /// What the manifests lack until the switch is due, as merge patches.
    pub(super) deferred: Vec<Value>,
    /// The writes that are safe now, in order.
    pub(super) setup: Vec<Write>,
    /// The patches that reconnect workloads of the rollout. They need no approval, only that the projections are in effect.
    pub(super) repairs: Vec<JsonPatch>,
    /// The workload that this onboarding switches, or has switched.
    pub(super) workload: Option<Workload>,
    /// The patches of the workload, the `ConfigSet` and the rollout, in order. They must wait until `is_switch_due`.
    pub(super) switch: Vec<JsonPatch>,
    /// The writes that remove what deploys replace. They come last, once `acceptDeploys` is in effect.
    pub(super) cleanup: Vec<Write>,
    /// The `ConfigSet`s that have only values which deploys now own.
    pub(super) retired_sets: Vec<String>,
    /// The new `ConfigMap`s that a deployer applies, if the user has not said whether to accept deploys.
    pub(super) undecided_maps: Vec<String>,
    /// The unpublished requests with the first values of `awaited_maps`.
    pub(super) awaited_requests: Vec<PublishRequest>,
    /// The keys that the workload reads, and for which the projected `ConfigMap` lacks the same value.
    pub(super) awaited_keys: Vec<String>,
    /// The `ConfigMap`s that the operator adopts once their content is published.
    pub(super) awaited_maps: Vec<String>,
    /// The projections of the chosen `ConfigMap`s that are adopted, or will be.
    pub(super) adoptions: Vec<Projection>,
    /// The workloads that join no rollout, because a restart means downtime.
    pub(super) left_out: Vec<WorkloadRef>,
    /// What a reader still lacks.
    pub(super) reader_obstacle: Option<String>,
    /// The `ConfigMap`s that the workload still uses and will give up.
    pub(super) sources: Vec<String>,
    /// Whether the `ConfigNamespace` has settings that the arguments do not explain.
    pub(super) has_other_settings: bool,
    /// Whether the Kubernetes namespace has yet to opt in to pod admission.
    pub(super) labels_namespace: bool,
    /// The path from which the workload moves here.
    pub(super) moves_from: Option<String>,
    /// Whether Helm owns one of the adopted `ConfigMap`s.
    pub(super) is_owned_by_helm: bool,
    pub(super) notes: Vec<String>,
}

impl Plan {
    pub(super) fn awaits_values(&self) -> bool {
        !self.awaited_keys.is_empty() || !self.awaited_maps.is_empty()
    }

    pub(super) fn awaits_key(&self, key: &str) -> bool {
        let is_in_folder = |folder: &String| key.starts_with(&format!("{folder}{FOLDER_SEPARATOR}"));
        self.awaited_keys.iter().any(|it| it == key) || self.awaited_maps.iter().any(is_in_folder)
    }

    /// Returns the `ConfigMap`s of `adoptions` that accept deploys.
    pub(super) fn deployed_maps(&self) -> Vec<String> {
        let accepting = self.adoptions.iter().filter(|it| it.accept_deploys == Some(true));
        accepting.map(|it| it.config_map_name.clone()).collect()
    }

    /// Whether some of the awaited values are in a `ConfigSet`.
    pub(super) fn awaits_config_set(&self) -> bool {
        let deployed = self.deployed_maps();
        !self.awaited_keys.is_empty() || self.awaited_maps.iter().any(|name| !deployed.contains(name))
    }

    pub(super) fn changes_pod_template(&self) -> bool {
        let operations = self.switch.iter().flat_map(|patch| &patch.operations);
        let mut paths = operations.filter_map(|operation| operation["path"].as_str());
        paths.any(|path| path.starts_with("/spec/template/"))
    }

    pub(super) fn is_switch_due(&self) -> bool {
        !self.awaits_values() && self.reader_obstacle.is_none()
    }

    /// Adds the manifest of an object that the switch turns from `before` into `after`.
    pub(super) fn add_manifest<K: Resource + Serialize>(&mut self, before: &K, after: &K) {
        let (before, after) = (manifest(before), manifest(after));
        if self.is_switch_due() {
            self.manifests.push(after);
        } else {
            self.deferred.extend(spec_patch(&before, &after));
            self.manifests.push(before);
        }
    }
}

/// Returns a merge patch with the fields of the spec that differ; `None` if none does.
fn spec_patch(before: &Value, after: &Value) -> Option<Value> {
    let (old, new) = (&before["spec"], &after["spec"]);
    let fields = old.as_object()?.keys().chain(new.as_object()?.keys());
    let changed = fields.filter(|field| old[*field] != new[*field]);
    let spec: Map<_, _> = changed.map(|field| (field.clone(), new[field].clone())).collect();
    (!spec.is_empty()).then(|| {
        json!({"apiVersion": after["apiVersion"], "kind": after["kind"],
            "metadata": {"name": after["metadata"]["name"]}, "spec": spec})
    })
}
