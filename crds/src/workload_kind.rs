//! The kind of a workload, and how it is stored.

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The kind of a workload.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub enum WorkloadKind {
    /// A `Deployment`.
    #[default]
    Deployment,
    /// A `StatefulSet`.
    StatefulSet,
    /// A `DaemonSet`.
    DaemonSet,
    /// A `Rollout` of Argo Rollouts. Prefer `argoRollout`, which every client can read.
    Rollout,
}

// Clients before 0.6.0 fail on a whole list if one object has an unknown kind, but ignore an unknown field.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct StoredKind {
    /// Kind of the workload: `Deployment`, `StatefulSet`, `DaemonSet` or `Rollout`.
    kind: WorkloadKind,
    /// Whether the name is that of a `Rollout` of Argo Rollouts, which stands in for a Deployment. Default: false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    argo_rollout: bool,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
pub(crate) fn serialize<S: Serializer>(kind: &WorkloadKind, serializer: S) -> Result<S::Ok, S::Error> {
    let argo_rollout = *kind == WorkloadKind::Rollout;
    let kind = if argo_rollout { WorkloadKind::Deployment } else { *kind };
    StoredKind { kind, argo_rollout }.serialize(serializer)
}

pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<WorkloadKind, D::Error> {
    let stored = StoredKind::deserialize(deserializer)?;
    Ok(from_stored(stored.kind, stored.argo_rollout))
}

pub(crate) fn from_stored(kind: WorkloadKind, argo_rollout: bool) -> WorkloadKind {
    if argo_rollout { WorkloadKind::Rollout } else { kind }
}
