//! The Kubernetes types of Confman, `confman.io/v1alpha1`: fields, limits and rules, without logic.
//!
//! The templates of `charts/confman-crds` are made from them: [`manifest::all`].

#[doc(hidden)]
#[rustfmt::skip]
mod compat;
mod affinity;
mod backup;
mod cluster;
mod config_set;
mod delegation;
mod identity;
mod login;
pub mod manifest;
mod namespace;
mod network;
mod operation;
mod projection;
mod publish_request;
mod requests;
mod rollout;
mod rollout_status;
mod schema;
mod tls;
mod validation;
mod webhook;
mod workflow;

pub use self::compat::root::*;
pub use affinity::{
    Affinity, LabelRequirement, LabelSelector, NodeAffinity, NodeRequirement, NodeSelector, NodeTerm, PodAffinity,
    PodTerm, PreferredNode, PreferredPods,
};
pub use backup::{Backup, BackupPlace, RestoreFrom};
pub use cluster::{
    Auth, ConfmanCluster, ConfmanClusterSpec, ConfmanClusterStatus, Defaults, KeyDiscovery, Member, Resources, Storage,
};
pub use config_set::{ConfigSet, ConfigSetEdit, ConfigSetSpec, ConfigSetStatus};
pub use delegation::Delegation;
pub use identity::{ConsoleClient, Humans, Identity, IdentityPreset, Issuer, IssuerSubjects};
pub use login::{ConfmanLogin, ConfmanLoginSpec, ConfmanLoginStatus, LoginUser};
pub use namespace::{
    ClusterRef, ConfigNamespace, ConfigNamespaceSpec, ConfigNamespaceStatus, DeletionPolicy, PendingGovernance, Roles,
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
pub use requests::Requests;
pub use rollout::{Check, Prometheus, Rollout, RolloutStage, Watch, WorkloadKind, WorkloadRef};
pub use rollout_status::{
    CheckState, CheckStatus, Delivery, DeliveryState, GoodContent, ProjectionProblem, ReadyPods, RolloutStatus,
    StageStatus, WatchProgress, WorkloadStatus,
};
pub use tls::{IssuerRef, SecretRef, Tls, TlsMode};
pub use validation::validate;
pub use webhook::{Webhook, WebhookEvent, WebhookFormat, WebhookSecretRef};
pub use workflow::{
    Channel, Freeze, HistoryRetention, PublishMode, RollbackMode, Schema, SchemaConfigMapRef, SchemaReference,
    WarningMode, Workflow,
};

/// Annotation of a `ConfigNamespace`: the stamp on its governance fields, as JSON. Written by admission only.
pub const GOVERNANCE_STAMP: &str = "confman.io/governance-stamp";

/// Label of a `PublishRequest`: UID of the `ConfigSet` that it is for.
pub const CONFIG_SET_LABEL: &str = "confman.io/config-set-uid";

/// Annotation of a `ConfigSet`: a new value submits the spec again.
pub const RESUBMIT: &str = "confman.io/resubmit";

/// Label of every `ConfigMap` that is a projection.
pub const PROJECTION: &str = "confman.io/projection";

/// Annotation of a projection: name of the `ConfigNamespace` that it is of.
pub const PROJECTION_OWNER: &str = "confman.io/config-namespace";

/// Annotation of a projection: digest of its files.
pub const PROJECTION_DIGEST: &str = "confman.io/digest";

/// Annotation of a projection: log index that its files are as new as.
pub const PROJECTION_REVISION: &str = "confman.io/revision";

/// Annotation of a workload: name of the `ConfigNamespace` whose rollouts may restart it.
pub const ROLLOUT_OPT_IN: &str = "confman.io/rollout";

/// Annotation of a pod template, by which a rollout restarts its workload: log index and digest of the content.
pub const ROLLOUT_RESTART: &str = "confman.io/config-revision";

/// Annotation of a `ConfigNamespace`: a new value retries its failed rollouts.
pub const ROLLOUT_RETRY: &str = "confman.io/retry-rollout";

/// Condition of a `PublishRequest`, `ConfigSet` or `ConfigNamespace` with rollouts or a watch: the workloads run its values.
pub const DELIVERED: &str = "Delivered";

/// Written as that annotation it asks admission for a fresh stamp, in the name of whoever writes it.
pub const RESTAMP_VALUE: &str = "again";
