//! `OpenAPI` schemas of rollout rules. They mirror the types of `confman_core::safeguards`.

use std::collections::BTreeMap;

use utoipa::ToSchema;

/// Staged delivery to HTTP readers.
#[derive(ToSchema)]
#[expect(dead_code, reason = "only its schema is used")]
pub(super) struct ReaderRolloutSchema {
    /// The stages, in order: at least one.
    #[schema(inline)]
    stages: Vec<ReaderStageSchema>,
    /// How long a change can still fail after it has reached every reader. Default: `10m`.
    #[schema(pattern = "^([0-9]+[dhms])+$")]
    bake: Option<String>,
}

/// A stage, which adds to the readers of those before it.
#[derive(ToSchema)]
#[schema(rename_all = "camelCase")]
#[expect(dead_code, reason = "only its schema is used")]
#[expect(clippy::struct_excessive_bools, reason = "they are independent settings")]
struct ReaderStageSchema {
    /// Name of the stage, unique in its rollout: 1 to 63 bytes of printable text.
    name: String,
    /// How many pods of the stage's workloads get the change. Default: all, unless it has `readers` or `namespaces`.
    #[schema(inline)]
    pods: Option<PodCountSchema>,
    /// Whether `pods` counts for each workload, rather than for all of them together. Needs cluster version 5.
    #[schema(required = false)]
    per_workload: bool,
    /// Whether the stage's workloads read only at start-up, so that their pods are replaced. Needs cluster version 5.
    #[schema(required = false)]
    restart: bool,
    /// Subjects that get the change, such as `key:canary`.
    #[schema(required = false)]
    readers: Vec<String>,
    /// Descendant namespaces that get the change.
    #[schema(required = false)]
    namespaces: Vec<String>,
    /// Whether the checks of those descendants count against the change.
    #[schema(required = false)]
    accepts_checks: bool,
    /// How long the stage must stay healthy. Default: at least `2m`.
    #[schema(pattern = "^([0-9]+[dhms])+$")]
    soak: Option<String>,
    /// Whether the stage waits for a reviewer after its soak.
    #[schema(required = false)]
    is_manual: bool,
    /// What must stay healthy.
    #[schema(inline, required = false)]
    health: HealthSchema,
}

/// Exactly one of `number` and `percent`.
#[derive(ToSchema)]
#[expect(dead_code, reason = "only its schema is used")]
struct PodCountSchema {
    /// A number of pods.
    #[schema(required = false, minimum = 1)]
    number: u16,
    /// A share of the pods, rounded up.
    #[schema(required = false, minimum = 1, maximum = 100)]
    percent: u8,
}

/// Staged delivery of a projection.
#[derive(ToSchema)]
#[expect(dead_code, reason = "only its schema is used")]
pub(super) struct ProjectionRolloutSchema {
    /// The stages, in order: at least one.
    #[schema(inline)]
    stages: Vec<ProjectionStageSchema>,
    /// How long a change can still fail after it has reached every reader. Default: `10m`.
    #[schema(pattern = "^([0-9]+[dhms])+$")]
    bake: Option<String>,
}

/// A stage of a projection's rollout.
#[derive(ToSchema)]
#[schema(rename_all = "camelCase")]
#[expect(dead_code, reason = "only its schema is used")]
struct ProjectionStageSchema {
    /// Name of the stage, unique in its rollout: 1 to 63 bytes of printable text.
    name: String,
    /// Name of the `ConfigMap` that the stage's workloads use.
    config_map: String,
    /// How long the stage must stay healthy. Default: at least `2m`.
    #[schema(pattern = "^([0-9]+[dhms])+$")]
    soak: Option<String>,
    /// What must stay healthy.
    #[schema(inline)]
    health: HealthSchema,
}

/// The health watch after a publish.
#[derive(ToSchema)]
#[expect(dead_code, reason = "only its schema is used")]
pub(super) struct WatchSchema {
    /// How long a change can still fail after it has reached every reader. Default: `10m`.
    #[schema(pattern = "^([0-9]+[dhms])+$")]
    bake: Option<String>,
    /// What must stay healthy.
    #[schema(inline)]
    health: HealthSchema,
}

/// The workloads and metrics whose failure can undo a change.
#[derive(ToSchema)]
#[expect(dead_code, reason = "only its schema is used")]
struct HealthSchema {
    /// Workloads, each as kind and name, such as `Deployment shop`.
    #[schema(required = false)]
    workloads: Vec<String>,
    /// Metric checks, by name.
    #[schema(inline, required = false)]
    checks: BTreeMap<String, CheckSchema>,
    /// How long a pod may stay unready. Default: `10m`.
    #[schema(pattern = "^([0-9]+[dhms])+$")]
    deadline: Option<String>,
}

/// A metric check.
#[derive(ToSchema)]
#[expect(dead_code, reason = "only its schema is used")]
struct CheckSchema {
    /// A Prometheus query.
    query: String,
    /// The limit of its result.
    #[schema(inline)]
    threshold: ThresholdSchema,
}

/// Exactly one of `max` and `min`.
#[derive(ToSchema)]
#[expect(dead_code, reason = "only its schema is used")]
struct ThresholdSchema {
    /// The highest value that passes.
    #[schema(required = false)]
    max: f64,
    /// The lowest value that passes.
    #[schema(required = false)]
    min: f64,
}
