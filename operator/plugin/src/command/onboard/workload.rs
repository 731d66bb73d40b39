//! The workload that is onboarded. All its kinds have a pod template in the same place, and are held alike.

use std::fmt;

use confman_crds::{WorkloadKind, WorkloadRef};
use kube::ResourceExt as _;
use kube::api::DynamicObject;
use serde_json::{Value, json};

use super::input::WorkloadName;
use super::write::{INSTANCE_LABEL, is_applied_by_gitops, is_applied_from_manifest};
use crate::failure::{Failure, FailureKind};
use crate::objects::json_patch::JsonPatch;
use crate::objects::workloads::{referenced_deployment, resource};

#[derive(Clone, Debug)]
pub(super) struct Workload {
    pub(super) kind: WorkloadKind,
    pub(super) object: DynamicObject,
}

impl fmt::Display for Workload {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}", self.reference())
    }
}

impl Workload {
    pub(super) fn reference(&self) -> WorkloadRef {
        WorkloadRef {
            kind: self.kind,
            name: self.object.name_any(),
        }
    }

    /// Returns the Deployment that has the pod template of this `Rollout`.
    pub(super) fn template_owner(&self) -> Option<WorkloadRef> {
        Some(WorkloadRef {
            kind: WorkloadKind::Deployment,
            name: referenced_deployment(&self.object)?.to_owned(),
        })
    }

    pub(super) fn spec(&self) -> &Value {
        &self.object.data["spec"]
    }

    pub(super) fn to_json(&self) -> Value {
        json!(self.object)
    }

    pub(super) fn patch(&self, operations: Vec<Value>) -> Option<JsonPatch> {
        JsonPatch::for_resource(resource(self.kind), &self.object, operations)
    }

    /// Returns why Kubernetes does not replace all pods when the template changes, and what to do about it.
    pub(super) fn restart_obstacle(&self) -> Option<&'static str> {
        let strategy = &self.spec()["updateStrategy"];
        if strategy["type"] == "OnDelete" {
            return Some("its updateStrategy is OnDelete, so a pod changes only when you delete it");
        }
        (strategy["rollingUpdate"]["partition"].as_i64() > Some(0))
            .then_some("updateStrategy.rollingUpdate.partition keeps some pods as they are until you lower it to 0")
    }

    /// Recommends `--adopt` if any deployer, including kubectl, applies the workload.
    pub(super) fn adoption_advice(&self) -> Option<String> {
        (self.gitops_note().is_some() || is_applied_from_manifest(&self.object)).then(|| {
            format!(
                "{self} is deployed from a manifest, so its next deploy fails or brings the old ConfigMaps back. Use \
                 --adopt, which keeps their names and changes no pod template"
            )
        })
    }

    /// Returns a warning if a tool applies the workload, and would revert a patch.
    pub(super) fn gitops_note(&self) -> Option<String> {
        if is_applied_by_gitops(&self.object) {
            return Some(format!(
                "Helm, Argo CD or Flux applies {self}, and reverts the switch unless you also make it in the manifest"
            ));
        }
        // Argo CD labels only the workload, whereas a chart gives its pods the same label.
        let instance = self.object.labels().get(INSTANCE_LABEL)?;
        let of_pods = self.spec()["template"]["metadata"]["labels"][INSTANCE_LABEL].as_str();
        (of_pods != Some(instance.as_str())).then(|| {
            format!(
                "the label {INSTANCE_LABEL} suggests that the Argo CD application {instance} applies {self}. If so, it \
                 reverts the switch unless you also make it in the manifest"
            )
        })
    }
}

/// Returns the one that `wanted` means among `found`, the workloads of any kind with that name.
pub(super) fn select<'w>(
    wanted: &WorkloadName,
    found: &'w [Workload],
    namespace: &str,
    adopts: bool,
) -> Result<&'w Workload, Failure> {
    let name = &wanted.name;
    let mut matching = found.iter().filter(|it| wanted.covers(it.kind, adopts));
    let message = match (matching.next(), matching.next(), found.first().map(|it| it.kind)) {
        (Some(only), None, _) => return Ok(only),
        (Some(first), Some(second), _) if second.template_owner() == Some(first.reference()) => return Ok(second),
        (Some(first), Some(second), _) => {
            let (first, second) = (first.kind, second.kind);
            let choices = format!("{first:?}/{name} or {second:?}/{name}").to_lowercase();
            format!("{name} is both a {first:?} and a {second:?}.\nChoose {choices}")
        }
        (None, _, Some(kind @ (WorkloadKind::DaemonSet | WorkloadKind::Rollout))) if !adopts => format!(
            "{name} is a {kind:?}, and onboard switches only Deployments and StatefulSets.\nAdd --adopt to take its \
             ConfigMaps over under their own names"
        ),
        (None, _, Some(kind)) => format!(
            "{name} is a {kind:?}.\nName it as {}/{name}",
            resource(kind).kind.to_lowercase()
        ),
        (None, _, None) => {
            let kind = wanted
                .kind
                .map_or_else(|| "Deployment or StatefulSet".to_owned(), |kind| resource(kind).kind);
            return Err(FailureKind::NotFound.with_message(format!(
                "there is no {kind} {name} in namespace {namespace}.\n`kubectl -n {namespace} get \
                 deployments,statefulsets` lists them"
            )));
        }
    };
    Err(FailureKind::Usage.with_message(message))
}
