//! The names of the `ClusterRole`s that the chart installs.

/// Reaches a cluster's nodes and logs in to them, but reads no object that holds a value.
pub const REACH_NODES_ROLE: &str = "confman-reach-nodes";
/// Reads Confman's resources.
pub const VIEW_ROLE: &str = "confman-view";
/// Submits changes.
pub const EDIT_ROLE: &str = "confman-edit";
/// Approves and rejects changes.
pub const REVIEWER_ROLE: &str = "confman-reviewer";
/// Declares config namespaces, and changes their governance.
pub const GOVERNOR_ROLE: &str = "confman-governor";
/// Creates and deletes clusters.
pub const CLUSTER_ADMIN_ROLE: &str = "confman-cluster-admin";
/// Lets root admins submit, review, freeze and recover for every team.
pub const ON_CALL_ROLE: &str = "confman-on-call";

/// `ClusterRole` that the operator needs in a Kubernetes namespace that hosts a cluster.
pub const CLUSTER_HOST_ROLE: &str = "confman-cluster-host";
/// `ClusterRole` that the operator needs to write projections and read schema `ConfigMap`s.
pub const PROJECTOR_ROLE: &str = "confman-projector";
/// `ClusterRole` that the operator needs to restart workloads in rollouts.
pub const ROLLOUT_ROLE: &str = "confman-rollout";
/// `ClusterRole` that the operator needs to evict the canary pods of a stage with `restart`.
pub const EVICT_ROLE: &str = "confman-evict";
/// `ClusterRole` that the operator needs to read webhook Secrets.
pub const SECRET_READER_ROLE: &str = "confman-secret-reader";
/// `ClusterRole` that admission needs where a projection accepts deploys.
pub const DEPLOYS_ROLE: &str = "confman-deploys";
