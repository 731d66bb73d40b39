//! The settings of rollouts and watches: which workloads and metrics must stay healthy after a change.

use garde::Validate;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::workload_kind::WorkloadKind;
use serde_json::Number;

use crate::tls::SecretRef;
use crate::validation::check_object_name;

/// Restarts workloads in stages when the projected values change; see `docs/reference/rollouts.md`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
pub struct Rollout {
    /// The stages, in order: 1 to 8. Each stage keeps the previous values until the stage before it has passed.
    #[garde(length(min = 1, max = 8), dive)]
    pub stages: Vec<RolloutStage>,
    /// Bake time: how long all stages must stay healthy after the last stage has passed. Default: `10m`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = r"^([0-9]+[dhms])+$"))]
    #[garde(length(chars, max = 32))]
    pub bake: Option<String>,
}

/// Workloads and checks to watch after each publish, for applications that read over HTTP. Nothing is restarted; see
/// `docs/reference/rollouts.md`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
pub struct Watch {
    /// The workloads whose pods must stay healthy: at most 16.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 16), dive)]
    pub workloads: Vec<WorkloadRef>,
    /// The metrics that must stay within their thresholds: at most 8.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 8), dive)]
    pub checks: Vec<Check>,
    /// How long the workloads and checks must stay healthy after a publish. Default: `10m`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = r"^([0-9]+[dhms])+$"))]
    #[garde(length(chars, max = 32))]
    pub bake: Option<String>,
    /// How long a pod may stay unready before the watch fails. Default: `10m`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = r"^([0-9]+[dhms])+$"))]
    #[garde(length(chars, max = 32))]
    pub deadline: Option<String>,
}

/// A metric that must stay within a threshold. Set exactly one of `max` and `min`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
pub struct Check {
    /// Name of the check, such as `error-rate`.
    #[schemars(regex(pattern = r"^[a-z0-9]([a-z0-9-]*[a-z0-9])?$"))]
    #[garde(length(chars, min = 1, max = 63))]
    pub name: String,
    /// `PromQL` query, evaluated by the Prometheus of the `ConfmanCluster`: at most 1024 characters. Every series of
    /// the result must be within the threshold.
    #[garde(length(chars, min = 1, max = 1024))]
    pub query: String,
    /// The highest value that passes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(skip)]
    pub max: Option<Number>,
    /// The lowest value that passes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(skip)]
    pub min: Option<Number>,
}

/// The Prometheus that evaluates the checks of rollouts and watches.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct Prometheus {
    /// Base URL of the Prometheus HTTP API, without credentials, such as `http://prometheus.monitoring:9090`.
    #[schemars(regex(
        pattern = r"^https?://([A-Za-z0-9._-]+|\[[0-9A-Fa-f:.]+\])(:[0-9]{1,5})?(/[A-Za-z0-9._~/-]*)?$"
    ))]
    #[garde(length(chars, min = 1, max = 512))]
    pub url: String,
    /// Secret with a bearer token in `token`, a CA in `ca.crt`, or both. Default: no token, and the public CAs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub secret_ref: Option<SecretRef>,
    /// The tenant of Mimir or Cortex, sent as `X-Scope-OrgID`. A vertical bar separates several. Default: no header.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = r"^[A-Za-z0-9!._*'()-]+(\|[A-Za-z0-9!._*'()-]+)*$"))]
    #[garde(length(chars, min = 1, max = 512))]
    pub tenant: Option<String>,
}

/// A group of workloads that receive a change together, through the stage's own `ConfigMap`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct RolloutStage {
    /// Name of the stage, such as `canary`.
    #[schemars(regex(pattern = r"^[a-z0-9]([a-z0-9-]*[a-z0-9])?$"))]
    #[garde(length(chars, min = 1, max = 63))]
    pub name: String,
    /// The workloads to restart: 1 to 16. Each opts in with the annotation `confman.io/rollout`, set to the name of
    /// this `ConfigNamespace`.
    #[garde(length(min = 1, max = 16), dive)]
    pub workloads: Vec<WorkloadRef>,
    /// The metrics that must stay within their thresholds from the soak to the end of the bake: at most 8.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[garde(length(max = 8), dive)]
    pub checks: Vec<Check>,
    /// How long the restarted pods must stay healthy before the stage passes, such as `5m`. Default: the time that the
    /// stage's slowest liveness probe takes to kill a container twice, and at least `2m`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = r"^([0-9]+[dhms])+$"))]
    #[garde(length(chars, max = 32))]
    pub soak: Option<String>,
    /// How long a pod that runs the change may stay unready before the stage fails. Default: `10m`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = r"^([0-9]+[dhms])+$"))]
    #[garde(length(chars, max = 32))]
    pub deadline: Option<String>,
    /// The `ConfigMap` that these workloads use. Default: the projection's `configMapName` for the last stage, and
    /// `CONFIGMAPNAME-STAGE` for the others.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = r"^[a-z0-9]([a-z0-9-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*$"))]
    #[garde(length(chars, min = 1, max = 253))]
    pub config_map_name: Option<String>,
}

/// A workload in the same Kubernetes namespace.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema, Validate)]
pub struct WorkloadRef {
    /// Kind of the workload: `Deployment`, `StatefulSet`, `DaemonSet` or `Rollout`.
    #[garde(skip)]
    #[serde(flatten, with = "crate::workload_kind")]
    #[schemars(with = "crate::workload_kind::StoredKind")]
    pub kind: WorkloadKind,
    /// Name of the workload.
    #[schemars(regex(pattern = r"^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$"))]
    #[garde(length(chars, min = 1, max = 253), custom(check_object_name))]
    pub name: String,
}

// An error inside a flattened field loses that field's name, which admission must report.
impl<'de> Deserialize<'de> for WorkloadRef {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        #[derive(Deserialize)]
        #[serde(rename_all = "camelCase", expecting = "a workload with a kind and a name")]
        struct Stored {
            kind: WorkloadKind,
            #[serde(default)]
            argo_rollout: bool,
            name: String,
        }

        let stored = Stored::deserialize(deserializer)?;
        Ok(Self {
            kind: crate::workload_kind::from_stored(stored.kind, stored.argo_rollout),
            name: stored.name,
        })
    }
}

impl std::fmt::Display for WorkloadRef {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "{:?} {}", self.kind, self.name)
    }
}
