//! The one reading of a workload, for admission, the controllers and the plugin: its pod template, its replicas, its update
//! strategy and its pods. It is not part of the crate's stable interface.

mod origin;
mod strategy;
pub mod template_digest;

use std::fmt;

use confman_crds::{RELOAD_ANNOTATION, WorkloadKind, WorkloadRef};
use k8s_openapi::api::apps::v1::{DaemonSet, Deployment, StatefulSet};
use k8s_openapi::api::core::v1::PodTemplateSpec;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::LabelSelector;
use kube::ResourceExt as _;
use kube::api::{ApiResource, DynamicObject, GroupVersionKind};
use serde::Deserialize as _;
use serde_json::{Value, json};

pub use self::origin::{Origin, TEMPLATE_HASH_LABEL, controller_of, owns};
pub use self::strategy::UpdateBlocker;
use crate::pod_template::{self, Reference};

/// Not a field of Argo Rollouts: [`Workload::inline_template`] notes here which generation of the Deployment it has read.
const REFERENCED_GENERATION: &str = "generation";

pub const KINDS: [WorkloadKind; 4] = [
    WorkloadKind::Deployment,
    WorkloadKind::StatefulSet,
    WorkloadKind::DaemonSet,
    WorkloadKind::Rollout,
];

pub fn resource(kind: WorkloadKind) -> ApiResource {
    match kind {
        WorkloadKind::Deployment => ApiResource::erase::<Deployment>(&()),
        WorkloadKind::StatefulSet => ApiResource::erase::<StatefulSet>(&()),
        WorkloadKind::DaemonSet => ApiResource::erase::<DaemonSet>(&()),
        WorkloadKind::Rollout => ApiResource::from_gvk(&GroupVersionKind::gvk("argoproj.io", "v1alpha1", "Rollout")),
    }
}

/// Returns `None` for a kind that keeps no pods running, or that no rollout can restart.
pub(crate) fn parse_kind(name: &str) -> Option<WorkloadKind> {
    KINDS.into_iter().find(|kind| format!("{kind:?}") == name)
}

/// Returns the pod template of a workload, a Job or a `CronJob`.
pub(crate) fn template_of(object: &DynamicObject) -> PodTemplateSpec {
    let spec = object
        .data
        .pointer("/spec/jobTemplate/spec")
        .unwrap_or(&object.data["spec"]);
    PodTemplateSpec::deserialize(&spec["template"]).unwrap_or_default()
}

/// An object that keeps pods running.
#[derive(Clone, Debug)]
pub struct Workload {
    pub kind: WorkloadKind,
    pub object: DynamicObject,
}

impl fmt::Display for Workload {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.reference().fmt(formatter)
    }
}

impl Workload {
    pub fn reference(&self) -> WorkloadRef {
        WorkloadRef {
            kind: self.kind,
            name: self.object.name_any(),
        }
    }

    pub fn spec(&self) -> &Value {
        &self.object.data["spec"]
    }

    pub fn to_json(&self) -> Value {
        json!(self.object)
    }

    pub fn template(&self) -> PodTemplateSpec {
        template_of(&self.object)
    }

    pub fn config_maps(&self) -> Vec<Reference> {
        pod_template::config_maps(&self.object.data)
    }

    pub fn uses_any(&self, config_maps: &[String]) -> bool {
        self.config_maps().iter().any(|it| config_maps.contains(&it.name))
    }

    /// Whether its program reloads the files that it mounts.
    pub fn reloads(&self) -> bool {
        self.object.annotations().get(RELOAD_ANNOTATION).map(String::as_str) == Some("true")
    }

    pub fn selector(&self) -> LabelSelector {
        LabelSelector::deserialize(&self.spec()["selector"]).unwrap_or_default()
    }

    pub fn replicas(&self) -> Replicas {
        Replicas::of(&self.object)
    }

    /// Returns the Deployment whose pod template this `Rollout` runs, if its name is safe in a URL.
    pub fn template_owner(&self) -> Option<WorkloadRef> {
        let reference = &self.spec()["workloadRef"];
        let name = reference["name"].as_str()?;
        let is_safe = name.starts_with(|letter: char| letter.is_ascii_alphanumeric())
            && name
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'.'));
        (reference["kind"] == "Deployment" && is_safe).then(|| WorkloadRef {
            kind: WorkloadKind::Deployment,
            name: name.to_owned(),
        })
    }

    /// Lets this `Rollout` be read as if it had the pod template of `deployment`, its [`Self::template_owner`].
    pub(crate) fn inline_template(&mut self, deployment: &DynamicObject) {
        let (own, referenced) = (&mut self.object.data["spec"], &deployment.data["spec"]);
        own["template"] = referenced["template"].clone();
        own["workloadRef"][REFERENCED_GENERATION] = json!(deployment.metadata.generation);
        if own["selector"].is_null() {
            own["selector"] = referenced["selector"].clone();
        }
    }

    /// Whether this `Rollout` refers to another object for its pod template, and that was not found.
    pub fn lacks_template(&self) -> bool {
        self.spec()["workloadRef"].is_object() && !self.spec()["template"]["spec"].is_object()
    }

    /// If its controller cannot create pods, returns that condition's message.
    pub fn replica_failure(&self) -> Option<&str> {
        let mut conditions = self.object.data["status"]["conditions"].as_array()?.iter();
        let failure = conditions.find(|found| found["type"] == "ReplicaFailure" && found["status"] == "True")?;
        (self.kind == WorkloadKind::Deployment).then(|| failure["message"].as_str().unwrap_or_default())
    }
}

/// The numbers of pods that a workload's controller reports.
#[derive(Clone, Copy, Debug, Default)]
pub struct Replicas {
    /// Whether the controller has observed the current generation, so that the numbers are valid.
    pub is_observed: bool,
    pub desired: i32,
    /// The pods that exist, with any template.
    pub total: i32,
    /// The pods that have the current template.
    pub updated: i32,
    pub ready: i32,
    pub available: i32,
}

impl Replicas {
    pub fn of(workload: &DynamicObject) -> Self {
        let (spec, status) = (&workload.data["spec"], &workload.data["status"]);
        let number = |value: &Value| i32::deserialize(value).ok();
        // The second name is that of a `DaemonSet`.
        let count = |names: [&str; 2]| names.into_iter().find_map(|name| number(&status[name])).unwrap_or(0);
        // Argo Rollouts has the generation as text.
        let generation = |value: &Value| value.as_i64().or_else(|| value.as_str()?.parse().ok());
        let observed_template = generation(&status["workloadObservedGeneration"]);
        let is_template_observed =
            observed_template.is_none() || observed_template >= generation(&spec["workloadRef"][REFERENCED_GENERATION]);
        Self {
            is_observed: is_template_observed
                && generation(&status["observedGeneration"]) >= workload.metadata.generation,
            desired: number(&spec["replicas"])
                .or_else(|| number(&status["desiredNumberScheduled"]))
                .unwrap_or(1),
            total: count(["replicas", "currentNumberScheduled"]),
            updated: count(["updatedReplicas", "updatedNumberScheduled"]),
            ready: count(["readyReplicas", "numberReady"]),
            available: count(["availableReplicas", "numberAvailable"]),
        }
    }

    /// Whether pods of an earlier template may still exist.
    pub const fn is_updating(self) -> bool {
        !self.is_observed || self.updated < self.total
    }

    pub const fn is_down(self) -> bool {
        self.desired > 0 && self.ready == 0
    }
}
