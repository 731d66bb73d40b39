//! The `ConfmanCluster` CRD: a `StatefulSet` of nodes that replicate configuration with Raft.

use std::collections::BTreeMap;

use garde::Validate;
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::CustomResource;
use kube::core::Rule;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::backup::{Backup, RestoreFrom};
use crate::delegation::Delegation;
use crate::identity::Identity;
use crate::namespace::PendingGovernance;
use crate::network::NetworkSettings;
use crate::operation::{NodeLimits, ObjectMetadata, Observability, Placement, RaftSettings, Volumes, WebhookSettings};
use crate::publish_request::{RefusedReview, Review};
use crate::requests::{ArchiveCheck, Requests};
use crate::rollout::Prometheus;
use crate::schema;
use crate::summary::StatusSummary;
use crate::tls::{SecretRef, Tls};
use crate::workflow::{HistoryRetention, Workflow};

/// The desired state of a cluster.
#[derive(CustomResource, Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema, Validate)]
#[kube(
    group = "confman.io",
    version = "v1alpha1",
    kind = "ConfmanCluster",
    doc = "A cluster of Confman nodes: a StatefulSet that replicates configuration with Raft.",
    namespaced,
    status = "ConfmanClusterStatus",
    scale(spec_replicas_path = ".spec.replicas", status_replicas_path = ".status.readyReplicas"),
    shortname = "cmc",
    category = "confman",
    validation = Rule::new("self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$') && size(self.metadata.name) <= 50")
        .message("metadata.name: a cluster's Services and pods are named after it, so it must be a DNS label that begins with a letter, of at most 50 characters"),
    validation = Rule::new("has(self.spec.owner) || (has(self.spec.rootAdmins) && size(self.spec.rootAdmins) > 0)")
        .message("spec.rootAdmins: name at least one admin, or set spec.owner for a new cluster that one person runs"),
    validation = Rule::new("!has(self.spec.owner) || !has(self.spec.defaults) || !has(self.spec.defaults.workflow) || (!has(self.spec.defaults.workflow.requireApproval) && !has(self.spec.defaults.workflow.minApprovers))")
        .message("spec.defaults.workflow: spec.owner decides requireApproval and minApprovers of /; remove them, or remove spec.owner"),
    validation = rule_after_bootstrap("!has(self.spec.owner) || (has(oldSelf.spec.owner) && self.spec.owner == oldSelf.spec.owner)")
        .message("spec.owner cannot be added or changed after bootstrap; change spec.rootAdmins instead, or create a new cluster"),
    validation = immutable_after_bootstrap("adoptClusterId")
        .message("spec.adoptClusterId is immutable after bootstrap"),
    validation = immutable_after_bootstrap("defaults")
        .message("spec.defaults is immutable after bootstrap; change the settings of / instead"),
    validation = immutable_after_bootstrap("restoreFrom")
        .message("spec.restoreFrom is immutable after bootstrap"),
    validation = rule_after_bootstrap("quantity(self.spec.storage.size).compareTo(quantity(oldSelf.spec.storage.size)) >= 0 || (has(oldSelf.status.storageSize) && quantity(self.spec.storage.size).compareTo(quantity(oldSelf.status.storageSize)) >= 0)")
        .message("spec.storage.size: volumes cannot shrink below status.storageSize"),
    validation = immutable_after_bootstrap("storage.storageClassName")
        .message("spec.storage.storageClassName is immutable after bootstrap: back the cluster up, and restore it into a new one"),
    printcolumn = r#"{"name":"Ready","type":"string","jsonPath":".status.summary.ready"}"#,
    printcolumn = r#"{"name":"Reason","type":"string","jsonPath":".status.summary.reason"}"#,
    printcolumn = r#"{"name":"Nodes","type":"integer","jsonPath":".spec.replicas"}"#,
    printcolumn = r#"{"name":"Ready nodes","type":"integer","jsonPath":".status.readyReplicas"}"#,
    printcolumn = r#"{"name":"Leader","type":"string","jsonPath":".status.leader"}"#,
    printcolumn = r#"{"name":"Age","type":"date","jsonPath":".metadata.creationTimestamp"}"#
)]
#[serde(rename_all = "camelCase")]
#[garde(allow_unvalidated)]
pub struct ConfmanClusterSpec {
    /// Number of nodes: 1, 3, 5 or 7. The operator adds and removes nodes one at a time, without downtime. Default: 3.
    #[serde(default = "default_replicas")]
    #[schemars(extend("x-kubernetes-validations" = [
        {"rule": "self in [1, 3, 5, 7]", "message": "replicas must be 1, 3, 5 or 7: an even number tolerates no more failures"}
    ]))]
    pub replicas: i32,
    /// Container image of `confman-node`. Default: the operator's node image when the cluster is created; omitting it
    /// later keeps `status.image`.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    // In Rust an empty string means that the field is omitted, so only the API server can reject an explicit "".
    #[schemars(length(min = 1, max = 512))]
    pub image: String,
    /// Image pull Secrets, as in a pod: at most 16.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
    #[garde(length(max = 16), dive)]
    pub image_pull_secrets: Vec<SecretRef>,
    /// Admins of `/`, as subjects such as `user:platform` or `group:admins`: 1 to 64, counting `owner`. After
    /// bootstrap, only a root admin can change the list, and while review is on, an addition needs another's approval.
    #[serde(default)]
    #[garde(length(max = 64), inner(length(chars, min = 1, max = 320)))]
    pub root_admins: Vec<String>,
    /// A root admin, as `user:NAME`, who runs a new cluster alone. Review is off until two people are root admins and have
    /// approved that; the condition `ReviewOff` shows it. After bootstrap, the field can only be removed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = r"^user:.+$"))]
    #[garde(length(chars, max = 320))]
    pub owner: Option<String>,
    /// Initial workflow and history retention of `/`. Immutable after bootstrap.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub defaults: Option<Defaults>,
    /// Authentication of people and workloads: OIDC issuers, client certificates and identity rules. After bootstrap,
    /// only a root admin can change it, with another root admin's approval.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub identity: Option<Identity>,
    /// Which other Kubernetes namespaces may manage which config namespaces: at most 4,096. After bootstrap, only a root
    /// admin can change the list, and an addition needs another root admin's approval. Default: only the cluster's own
    /// Kubernetes namespace.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["kubernetesNamespace"]))]
    #[garde(length(max = 4096), dive)]
    pub delegations: Vec<Delegation>,
    /// The persistent volume of each node.
    #[serde(default)]
    #[schemars(extend("x-kubernetes-validations" = [
        {"rule": "has(self.storageClassName) || !has(oldSelf.storageClassName)",
            "message": "storage.storageClassName cannot be removed: set it to the name of the default storage class"}
    ]))]
    #[garde(dive)]
    pub storage: Storage,
    /// Retention and replacement of the persistent volumes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub volumes: Option<Volumes>,
    /// CPU and memory requests and limits of each node's container. Default: `status.defaultRequests`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resources: Option<Resources>,
    /// Pod scheduling. Default: pods spread across the available hosts and zones.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub placement: Option<Placement>,
    /// Extra labels and annotations for the objects that the operator creates.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata: Option<ObjectMetadata>,
    /// Annotations of the nodes' `ServiceAccount`, for cloud workload identity: at most 32. Running pods keep the
    /// identity that they started with.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 32))]
    pub service_account_annotations: BTreeMap<String, String>,
    /// Raft snapshots, log retention and election timing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub raft: Option<RaftSettings>,
    /// Per-node limits on disk usage, failed logins, connections and watch streams.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub limits: Option<NodeLimits>,
    /// Trusted reverse proxies, the egress proxy and the console's URL.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub network: Option<NetworkSettings>,
    /// Networks that webhooks may and may not connect to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub webhooks: Option<WebhookSettings>,
    /// Logging and tracing. Nodes always serve Prometheus metrics on port 9090.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub observability: Option<Observability>,
    /// The Prometheus that the operator queries for the checks of rollouts and watches. Through such checks, admins of
    /// any config namespace can read its metrics. Default: none, so a rollout or watch with checks is blocked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub prometheus: Option<Prometheus>,
    /// Pauses reconciliation: the operator changes no members, pods, volumes or other objects of the cluster. It still
    /// rotates certificates, stamp keys and `ServiceAccount` signing keys. Default: false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub paused: bool,
    /// API keys and `ServiceAccount` token verification for the HTTP API.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub auth: Option<Auth>,
    /// TLS on the client ports; see `docs/operations/configuration.md`. Nodes reload certificates without a restart.
    /// Default: TLS with a `managed` certificate on ports 8080 and 8443.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub tls: Option<Tls>,
    /// Secret with the encryption keys for secret values. Its `keys` entry has one `NAME:BASE64` line per key of 32
    /// random bytes. The first key encrypts, and every key can decrypt. Without this Secret, nodes reject values that
    /// need encryption.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub encryption_key_secret_ref: Option<SecretRef>,
    /// Cleanup of finished `PublishRequest` objects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub requests: Option<Requests>,
    /// Scheduled backups, taken by the leader; see `docs/operations/backup-and-recovery.md`. Default: no backups.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub backup: Option<Backup>,
    /// Bootstraps this cluster from a backup of another. Governance comes from the backup, without the root admins and
    /// logins that this spec omits. Open requests are withdrawn. Immutable after bootstrap.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub restore_from: Option<RestoreFrom>,
    /// ID of a deleted cluster of the same name. This cluster adopts its retained Secrets and volumes, with all data,
    /// and the stored `rootAdmins`, `defaults` and `identity` stay in effect. Leave the field in the spec: it is
    /// immutable after bootstrap.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = r"^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}(-[0-9]+)?$"))]
    #[garde(length(chars, max = 64))]
    pub adopt_cluster_id: Option<String>,
}

impl ConfmanClusterSpec {
    /// The subjects of `rootAdmins` and `owner`.
    pub fn all_root_admins(&self) -> Vec<String> {
        let owner = self.owner.iter().filter(|owner| !self.root_admins.contains(owner));
        self.root_admins.iter().chain(owner).cloned().collect()
    }
}

fn default_replicas() -> i32 {
    3
}

/// Builds a CEL rule that makes `spec.<field>` immutable once the cluster is bootstrapped.
fn immutable_after_bootstrap(field: &str) -> Rule {
    let (new, old) = (format!("self.spec.{field}"), format!("oldSelf.spec.{field}"));
    rule_after_bootstrap(&format!("has({new}) == has({old}) && (!has({new}) || {new} == {old})"))
}

/// Builds a CEL rule that enforces `rule` only after bootstrap, so that mistakes in the spec can be corrected until
/// then.
fn rule_after_bootstrap(rule: &str) -> Rule {
    Rule::new(format!(
        "!has(oldSelf.status) || !has(oldSelf.status.clusterId) || {rule}"
    ))
}

/// Initial settings of the root config namespace `/`, applied at bootstrap.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct Defaults {
    /// Workflow of `/`; no namespace can have a looser one. `approvers` and `pullRequests` can only be set on a
    /// `ConfigNamespace`. Default: one approval by another person.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(extend("x-kubernetes-validations" = [
        {"rule": "(!has(self.approvers) || size(self.approvers) == 0) && !has(self.pullRequests)",
            "message": "approvers and pullRequests cannot be cluster defaults; set them in spec.workflow of a ConfigNamespace"}
    ]))]
    #[garde(dive)]
    pub workflow: Option<Workflow>,
    /// Retention of old versions in namespaces that set none. Default: keep all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub history_retention: Option<HistoryRetention>,
}

/// The persistent volume of each node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct Storage {
    /// Volume size. It can grow if the storage class allows volume expansion, and cannot go below `status.storageSize`. Default: `10Gi`.
    #[serde(default = "default_storage_size")]
    #[schemars(regex(pattern = r"^[0-9]+(\.[0-9]+)?([KMGTPE]i|[kMGTPE])?$"))]
    #[garde(length(chars, min = 1, max = 32))]
    pub size: String,
    /// Storage class. Immutable after bootstrap. Default: the default storage class of Kubernetes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(length(chars, max = 253))]
    pub storage_class_name: Option<String>,
}

impl Default for Storage {
    fn default() -> Self {
        Self {
            size: default_storage_size(),
            storage_class_name: None,
        }
    }
}

fn default_storage_size() -> String {
    "10Gi".to_owned()
}

/// Resource requests and limits of a container.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Resources {
    /// Resource requests, as in a container.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(schema_with = "schema::quantities")]
    pub requests: BTreeMap<String, Quantity>,
    /// Resource limits, as in a container.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(schema_with = "schema::quantities")]
    pub limits: BTreeMap<String, Quantity>,
}

/// Authentication of HTTP callers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct Auth {
    /// Secret with one entry per API key. An entry is named after the key and holds its hash as `sha256:HEX`; see
    /// `confman-node keys`. Default: `CLUSTER-api-keys`, if it exists.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(dive)]
    pub api_keys_secret_ref: Option<SecretRef>,
    /// Whether nodes find `ServiceAccount` signing keys by OIDC discovery. The CRD shows the text of [`KeyDiscovery`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[garde(skip)]
    pub service_account_key_discovery: Option<KeyDiscovery>,
}

/// Whether nodes use OIDC discovery for `ServiceAccount` signing keys that the operator has not yet delivered. `Auto`:
/// only from issuers hosted by EKS, GKE and AKS. `Always`: from any issuer with a publicly trusted certificate; anyone
/// who controls its URL can sign tokens. `Never`: from none. Default: `Auto`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum KeyDiscovery {
    /// Only the issuers that EKS, GKE and AKS host.
    Auto,
    /// Any issuer with a publicly trusted certificate. Anyone who controls its URL can sign tokens.
    Always,
    /// Discovery is disabled.
    Never,
}

/// The observed state of a cluster.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ConfmanClusterStatus {
    /// The `metadata.generation` that this status describes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,
    /// Conditions: `Ready`, `Reconciling`, `Stalled`, `Available` (the cluster has a leader and quorum),
    /// `AdmissionEnforced` (the admission policies and webhook are intact; otherwise the operator forwards no requests
    /// or reviews), `BackupSucceeded`, `GovernancePending`, `GovernanceDiffers`, `IdentityRules` (the identity rules
    /// let only people approve), `ReviewOff` (the owner publishes alone), `OrphanedPaths` (paths keep the roles of a
    /// `ConfigNamespace` that is missing since a restore, or since before cluster version 10) and `Spread` (no host or zone holds a quorum).
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(schema_with = "schema::conditions")]
    pub conditions: Vec<Condition>,
    /// What `kubectl get` shows. It is derived from the conditions, which programs should read instead.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub summary: Option<StatusSummary>,
    /// The replicated cluster version, which enables new features once every node supports them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster_version: Option<i32>,
    /// ID of the cluster, as recorded in its Raft log at bootstrap.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub cluster_id: Option<String>,
    /// Node image in use. It stays in effect while `spec.image` is omitted, also across operator upgrades.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub image: Option<String>,
    /// What each node requests of a resource that `spec.resources` does not name. Chosen when the cluster is created,
    /// without the resources of a `LimitRange`. A cluster from before release 0.10 has none.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(schema_with = "schema::quantities")]
    pub default_requests: BTreeMap<String, Quantity>,
    /// Name of the leader's pod.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader: Option<String>,
    /// The current Raft term.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub term: Option<i64>,
    /// Members of the Raft cluster.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16), extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["name"]))]
    pub members: Vec<Member>,
    /// Time of the newest backup that a node has reported.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 32))]
    pub last_backup_time: Option<String>,
    /// Time of the oldest committed change that has not reached the backup destination. Absent while that is less than ten
    /// seconds ago.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 32))]
    pub backup_behind_since: Option<String>,
    /// The size that every volume has reached. `spec.storage.size` can be lowered to it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub storage_size: Option<String>,
    /// Number of ready pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ready_replicas: Option<i32>,
    /// URL of the HTTP API on port 8080, for clients inside Kubernetes. Its scheme shows whether plain HTTP is open.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub endpoint: Option<String>,
    /// Whether plain HTTP stays open while `spec.tls` is omitted. True only for a cluster that had no `spec.tls` under a
    /// release before 0.10, until that is set.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plain_http_by_default: Option<bool>,
    /// URL of the HTTP API on port 8443, which always uses TLS. Set once every node serves that port.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls_endpoint: Option<String>,
    /// Digest of the CAs that clients verify the nodes with. Absent if the certificate comes without a CA.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 71))]
    pub server_ca_digest: Option<String>,
    /// The last comparison of the finished `PublishRequest` objects with the nodes. It is repeated daily, and after an
    /// erasure or a restore.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub archive_check: Option<ArchiveCheck>,
    /// For a restored or adopted cluster: this object's UID, once the operator has set aside the paths whose
    /// `ConfigNamespace` is not back yet. Those keep their roles and webhooks.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64))]
    pub claims_checked_for: Option<String>,
    /// A change that loosens `rootAdmins`, `identity` or `delegations` and awaits another root admin's approval. The
    /// previous settings stay in effect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub governance: Option<PendingGovernance>,
    /// Reviews of the pending change in `governance`. Each root admin approves or rejects it by adding one entry in
    /// their own name.
    #[serde(default)]
    #[schemars(length(max = 32), extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["reviewer"]))]
    pub reviews: Vec<Review>,
    /// Reviews that the nodes did not accept, with the reason.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32), extend("x-kubernetes-list-type" = "map", "x-kubernetes-list-map-keys" = ["reviewer"]))]
    pub refused_reviews: Vec<RefusedReview>,
    /// Digest of the stamp (signed attestation) of the governance in effect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 71))]
    pub governance_stamp: Option<String>,
    /// Digest of the governance stamp in effect as admission signed it. Set if the stamp's annotation holds a MAC
    /// instead of the signature. The next stamp references this digest as its predecessor.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 71))]
    pub signed_governance_stamp: Option<String>,
}

impl ConfmanClusterStatus {
    /// Whether port 8080 serves plain HTTP rather than TLS.
    pub fn serves_plain_http(&self) -> bool {
        self.endpoint.as_ref().is_some_and(|url| url.starts_with("http://"))
    }
}

/// One member of the Raft cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Member {
    /// Pod name.
    pub name: String,
    /// Random node ID, stored on the node's volume, in decimal.
    pub id: String,
    /// Raft role: `Leader`, `Follower`, `Candidate`, `Learner` or `Unknown`.
    pub role: String,
    /// Highest log index known to be replicated to this member; refreshed once a minute.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub matched_index: Option<i64>,
    /// Version of `confman-node`, if the node is reachable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
}
