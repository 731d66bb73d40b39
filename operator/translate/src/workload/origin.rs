//! Tells whose a pod is. A selector would not, since it can match the pods of other workloads too.

use std::fmt;

use confman_crds::WorkloadRef;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use kube::api::ObjectMeta;

/// The labels by which a `ReplicaSet` is named, with the kind of its owner.
const REPLICA_SET_LABELS: [(&str, &str); 2] = [
    ("rollouts-pod-template-hash", "Rollout"),
    (TEMPLATE_HASH_LABEL, "Deployment"),
];
/// A `ReplicaSet` adds this label to the pod template of its Deployment.
pub const TEMPLATE_HASH_LABEL: &str = "pod-template-hash";
const REVISION_LABEL: &str = "controller-revision-hash";

/// The controller of a pod, or for a `ReplicaSet` the controller of that.
#[derive(Clone, Copy)]
pub struct Origin<'a> {
    pub kind: &'a str,
    pub name: &'a str,
    /// The hash of the template that the pod was made from.
    pub revision: Option<&'a String>,
}

impl fmt::Display for Origin<'_> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} {}", self.kind, self.name)
    }
}

/// Returns the owner that manages `object`. Kubernetes allows at most one.
pub fn controller_of(object: &ObjectMeta) -> Option<&OwnerReference> {
    let mut owners = object.owner_references.iter().flatten();
    owners.find(|owner| owner.controller == Some(true))
}

impl<'a> Origin<'a> {
    pub fn of(pod: &'a ObjectMeta) -> Option<Self> {
        let owner = controller_of(pod)?;
        let label = |name: &str| pod.labels.as_ref()?.get(name);
        let (parent, suffix) = owner.name.rsplit_once('-').unwrap_or_default();
        for (name, kind) in REPLICA_SET_LABELS {
            if owner.kind == "ReplicaSet" && label(name).is_some_and(|hash| hash == suffix) {
                return Some(Self {
                    kind,
                    name: parent,
                    revision: label(name),
                });
            }
        }
        Some(Self {
            kind: &owner.kind,
            name: &owner.name,
            revision: label(REVISION_LABEL),
        })
    }

    /// Returns the `CronJob` that would have given this Job its name.
    pub(crate) fn cron_job(self) -> Option<Self> {
        let (name, minutes) = self.name.rsplit_once('-')?;
        (self.kind == "Job" && minutes.parse::<u64>().is_ok()).then_some(Self {
            kind: "CronJob",
            name,
            ..self
        })
    }
}

pub fn owns(workload: &WorkloadRef, pod: &ObjectMeta) -> bool {
    Origin::of(pod).is_some_and(|origin| origin.name == workload.name && origin.kind == format!("{:?}", workload.kind))
}
