//! The custom resources of Confman (`confman.io/v1alpha1`): their fields, limits and validation rules, without
//! controller logic.
//!
//! The five kinds are [`ConfmanCluster`], [`ConfigNamespace`], [`PublishRequest`], [`ConfigSet`] and [`ConfmanLogin`].
//! [`manifest::generate_all`] generates the templates of `charts/confman-crds` from these types, and their doc comments become
//! the descriptions that `kubectl explain` shows.
//!
//! # Example
//!
//! Build a [`ConfigSet`] and check its limits. Create it with `kube::Api`, like any other resource.
//!
//! ```
//! use confman_crds::{ConfigSet, ConfigSetSpec, NamespaceRef, validate};
//!
//! let spec = ConfigSetSpec {
//!     namespace_ref: NamespaceRef { name: "payments".to_owned() },
//!     values: [("rate-limit".to_owned(), serde_json::json!(100))].into(),
//!     ..ConfigSetSpec::default()
//! };
//! let set = ConfigSet::new("checkout", spec);
//! assert_eq!(validate("spec", &set.spec), Ok(()));
//! ```
//!
//! [`PublishRequestSpec::from_changes`] shows a one-off change.

#![warn(missing_docs)]

mod affinity;
mod backup;
mod cluster;
mod config_set;
mod delegation;
mod deploy;
mod identity;
mod login;
pub mod manifest;
mod manual_changes;
mod namespace;
mod network;
mod operation;
mod projection;
mod publish_request;
mod publishing;
mod reader_rollout;
mod requests;
mod review_rules;
mod rollout;
mod rollout_status;
mod schema;
mod summary;
mod tls;
mod validation;
mod webhook;
mod workflow;
mod workload_kind;

pub use affinity::{
    Affinity, LabelRequirement, LabelSelector, NodeAffinity, NodeRequirement, NodeSelector, NodeTerm, PodAffinity,
    PodTerm, PreferredNode, PreferredPods,
};
pub use backup::{Backup, BackupPlace, RestoreFrom};
pub use cluster::{
    Auth, ConfmanCluster, ConfmanClusterSpec, ConfmanClusterStatus, Defaults, KeyDiscovery, Member, Resources, Storage,
};
pub use config_set::{ConfigSet, ConfigSetEdit, ConfigSetSpec, ConfigSetStatus, PendingKey};
pub use delegation::Delegation;
pub use deploy::{DeployState, DeployStatus};
pub use identity::{ConsoleClient, Forge, ForgeKind, Humans, Identity, IdentityPreset, Issuer, IssuerSubjects};
pub use login::{ConfmanLogin, ConfmanLoginSpec, ConfmanLoginStatus, LoginUser};
pub use manual_changes::{ManualAction, ManualChange, ManualChanges, ManualState};
pub use namespace::{
    ClusterRef, ConfigNamespace, ConfigNamespaceSpec, ConfigNamespaceStatus, Connection, DeletionPolicy, HeldConfigMap,
    PendingGovernance, RoleName, Roles, TemporaryRole,
};
pub use network::{EgressProxy, NetworkSettings};
pub use operation::{
    NodeLimits, ObjectMetadata, Observability, Placement, RaftSettings, Toleration, TopologySpreadConstraint, Tracing,
    VolumeDeletionPolicy, Volumes, WebhookSettings,
};
pub use projection::{DotenvDialect, Projection, ProjectionFormat};
pub use publish_request::{
    ConfigSetRef, DraftRef, KeyChange, NamespaceRef, PublishRequest, PublishRequestSpec, PublishRequestStatus,
    RecordedStep, RefusedReview, RequestedBy, Review, ReviewStamp, Undone, Violation, Warning,
};
pub use publishing::PublishingOptions;
pub use reader_rollout::{PendingChange, PromoteMode, ReaderProgress, ReaderRollout, ReaderStage, UnusedKeys};
pub use requests::{ArchiveCheck, Requests, UNARCHIVED_REQUESTS};
pub use review_rules::{ApproverRule, PullRequestSource, PullRequestStatus};
pub use rollout::{Check, Prometheus, Rollout, RolloutStage, Watch, WorkloadRef};
pub use rollout_status::{
    CanaryOffer, CheckState, CheckStatus, Delivery, DeliveryState, FailedChange, GoodContent, PendingOutcome,
    ProjectionProblem, ReadyPods, RestartStatus, RolloutStatus, SparedPods, StageStatus, Symptoms, UntestedChanges,
    UntestedUndo, WatchProgress, WorkloadStatus,
};
pub use summary::StatusSummary;
pub use tls::{IssuerRef, SecretRef, Tls, TlsMode};
pub use validation::{invalid_fields, validate};
pub use webhook::{Webhook, WebhookEvent, WebhookFormat, WebhookSecretRef};
pub use workflow::{
    Channel, Freeze, HistoryRetention, PublishMode, RollbackMode, Schema, SchemaConfigMapRef, SchemaReference,
    WarningMode, Workflow,
};
pub use workload_kind::WorkloadKind;

/// Annotation of a `ConfigNamespace`: the stamp on its governance fields, as JSON. Written by admission only.
pub const GOVERNANCE_STAMP_ANNOTATION: &str = "confman.io/governance-stamp";

/// Label of a `PublishRequest`: UID of the `ConfigSet` whose edit it publishes.
pub const CONFIG_SET_LABEL: &str = "confman.io/config-set-uid";

/// Annotation of a `ConfigSet`: changing its value resubmits the spec.
pub const RESUBMIT_ANNOTATION: &str = "confman.io/resubmit";

/// Label that marks a `ConfigMap` as a projection.
pub const PROJECTION_LABEL: &str = "confman.io/projection";

/// Annotation of a projected `ConfigMap`: name of the `ConfigNamespace` that owns it.
pub const PROJECTION_OWNER_ANNOTATION: &str = "confman.io/config-namespace";

/// Annotation of a projected `ConfigMap`: digest of its files.
pub const PROJECTION_DIGEST_ANNOTATION: &str = "confman.io/digest";

/// Annotation of a projected `ConfigMap`: the log index that its files reflect.
pub const PROJECTION_REVISION_ANNOTATION: &str = "confman.io/revision";

/// Annotation of a projected `ConfigMap`: the ID of the cluster that its files are from.
pub const PROJECTION_CLUSTER_ANNOTATION: &str = "confman.io/cluster-id";

/// Annotation of a projected `ConfigMap`: the path of the config namespace that its files are from.
pub const PROJECTION_PATH_ANNOTATION: &str = "confman.io/path";

/// Annotation of the `ConfigMap` with a copy of a cluster's CAs: that cluster, as `NAMESPACE/NAME`.
pub const CA_CLUSTER_ANNOTATION: &str = "confman.io/ca-of-cluster";

/// Annotation by which an existing `ConfigMap` consents to being adopted: name of the `ConfigNamespace` that may do so.
pub const ADOPT_ANNOTATION: &str = "confman.io/adopt";

/// Annotation of an adopted `ConfigMap`: while it is `true`, the `ConfigMap` can be edited, and gets no published values.
pub const PAUSED_ANNOTATION: &str = "confman.io/paused";

/// Annotation of a workload: name of the `ConfigNamespace` whose rollouts may restart it.
pub const ROLLOUT_OPT_IN_ANNOTATION: &str = "confman.io/rollout";

/// Annotation of a workload: `true` if its program reloads the files of a mounted directory, and needs no restart for them.
pub const RELOAD_ANNOTATION: &str = "confman.io/reload";

/// Label of a Kubernetes namespace: `true` lets admission give its canary pods copies of their `ConfigMap`s. Such a pod
/// has an annotation of the same name.
pub const CANARY_LABEL: &str = "confman.io/canary";

/// Pod template annotation that a rollout sets to restart a workload: log index and digest of the content.
pub const ROLLOUT_RESTART_ANNOTATION: &str = "confman.io/config-revision";

/// Annotation of a `ConfigNamespace`: changing its value retries the failed rollouts.
pub const ROLLOUT_RETRY_ANNOTATION: &str = "confman.io/retry-rollout";

/// Condition type that is true once the workloads run the published values. Set on a `PublishRequest`, `ConfigSet` or
/// `ConfigNamespace` with rollouts or a watch.
pub const DELIVERED: &str = "Delivered";

/// Condition type that is true if merged pull requests made exactly the requested change. Set on a `PublishRequest` or
/// `ConfigSet` whose namespace has `workflow.pullRequests`.
pub const PULL_REQUEST_VERIFIED: &str = "PullRequestVerified";

/// Condition type that is true while the owner of a `ConfmanCluster` publishes alone, and absent otherwise.
pub const REVIEW_OFF: &str = "ReviewOff";

/// Annotation of a `ConfmanCluster` with an owner. If it equals `spec.rootAdmins`, joined by commas, review turns on
/// without waiting for those admins to approve.
pub const ENABLE_REVIEW_ANNOTATION: &str = "confman.io/enable-review";

/// Value that a user writes to [`GOVERNANCE_STAMP_ANNOTATION`] to have admission issue a new stamp in that user's name.
pub const RESTAMP_VALUE: &str = "again";
