//! Types of the operator's internal API, `/internal/v1/*`. The API has its own port, and requires a client certificate
//! from the cluster's CA.
//!
//! The operator can read names, counts, diffs with secrets masked, and the non-secret values of projected namespaces.
//! No command outcome contains a value. Command bodies are the command types of `confman-core` as JSON; a node decides
//! whether to accept one only after it is in the Raft log.
//!
//! Commands, which return a [`CommandResponse<Outcome>`]:
//!
//! | Route | Body |
//! |---|---|
//! | `POST initialise` | [`InitialiseRequest`] |
//! | `POST stamp-keys` | [`RegisterStampKey`] |
//! | `POST stamp-keys:retire` | [`RetireStampKey`] |
//! | `PUT governance` | [`GovernCluster`] |
//! | `PUT namespaces` | [`DeclareNamespace`] |
//! | `POST namespaces:release` | [`ReleaseNamespace`] |
//! | `PUT managed-keys` | [`RecordManagedKeys`] |
//! | `POST manual-changes` | [`RecordManualChange`] |
//! | `POST publish-requests` | [`SubmitRequest`] |
//! | `POST publish-requests/{id}:review` | [`ReviewRequest`], with the decision in the stamp |
//! | `POST publish-requests/{id}:withdraw` | [`WithdrawRequest`] |
//! | `POST publish-requests/{id}:undo` | [`FailedRollout`] |
//!
//! Other routes, where (L) marks a linearizable read:
//!
//! | Route | Body → response |
//! |---|---|
//! | `GET status` | [`NodeStatus`] |
//! | `POST membership` | `MembershipBody` → `MembershipView` |
//! | `POST transfer-leader` | `TransferBody` → `LeaderView` |
//! | `POST backup` | [`NodeStatus`], which later reports the result |
//! | `POST leave-service` | [`NodeStatus`] |
//! | `GET stamp-keys` | [`Items<StampKey>`] |
//! | `GET governance` (L) | [`ClusterGovernanceStatus`] |
//! | `GET namespaces` (L) | [`Items<ConfigNamespace>`] |
//! | `GET namespace-standing?namespace=PATH` (L) | `NamespaceStatus` |
//! | `GET projection?namespace=PATH&format=F&effective=B` (L) | `Projection` |
//! | `GET publications?namespace=PATH&effective=B&after=N&upTo=N` (L) | `Items<Publication>` |
//! | `GET managed-keys?namespace=PATH` (L) | [`Items<ManagedKeys>`] |
//! | `POST compare` (L) | `CompareRequest` → `CompareResponse` |
//! | `GET watch` | Every change in the cluster, as in `GET /api/v1/watch`, without values |
//! | `GET publish-requests?state=PendingReview&after=ID&limit=N` (L) | [`RequestPage`] |
//! | `GET publish-requests/{id}` (L) | [`PublishRequestView`] with its review, without its value; or 404 |
//!
//! A rejected command returns a problem (RFC 9457) whose `rejection` member is the [`Rejection`] as JSON.

use confman_core::digest::Digest;
use confman_core::ids::{ClusterId, LogPosition, NamespacePath, RequestId, Timestamp};
use confman_core::namespace::{HistoryRetention, Workflow};
use confman_core::principal::Principal;
use confman_core::warning::Warning;
use garde::Validate;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::projection::PendingGovernance;

pub use confman_core::cluster::{ClusterGovernance, StampKey};
pub use confman_core::delegation::Delegations;
pub use confman_core::identity::{Forge, ForgeKind, Identity, Preset, aws_session_user, glob_matches};
pub use confman_core::managed_keys::ManagedKeys;
pub use confman_core::namespace::{Claim, ConfigNamespace, Governance, NamespaceSettings};
pub use confman_core::outcome::{Outcome, Rejection};
pub use confman_core::proposal::{
    DeclareNamespace, DeclaredAccess, DeclaredLogins, DeclaredRoles, FailedRollout, GovernCluster, ManualAction,
    RecordManagedKeys, RecordManualChange, RegisterStampKey, ReleaseNamespace, RetireStampKey, Review as ReviewSource,
    ReviewRequest, SubmitRequest, WithdrawCause, WithdrawRequest,
};
pub use confman_core::publish_request::{
    Decision, Operation, PublishRequest, RequestObject, RequestSpec, RequestState, Step, StepKind, Subject,
};

pub use crate::publish_request::PublishRequestView;

/// The response to an accepted command: its outcome and the position of its log entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CommandResponse<T> {
    /// The result of applying the command.
    pub outcome: T,
    /// Term and index of the log entry.
    pub position: LogPosition,
}

/// The response to a submitted request: a [`CommandResponse`] with warnings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SubmitResponse {
    /// The result of applying the command.
    pub outcome: Outcome,
    /// Term and index of the log entry.
    pub position: LogPosition,
    /// The warnings about an unreviewed request, which cannot be read once it is published.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<Warning>,
}

/// A complete list. Internal lists are bounded by the cluster's own limits, and so are not paginated.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Items<T> {
    /// All items of the list.
    pub items: Vec<T>,
}

/// Identifies a publish request and its Kubernetes object, without its content.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RequestReference {
    /// The request ID, which is the UID of the `PublishRequest` object.
    pub id: RequestId,
    /// Kubernetes namespace of the `PublishRequest` object.
    pub kubernetes_namespace: String,
    /// Name of the `PublishRequest` object.
    pub name: String,
}

/// One page of the publish requests in a given state, ordered by ID.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestPage {
    /// The requests on this page.
    pub items: Vec<RequestReference>,
    /// For each open governance request of a `ConfigNamespace` object on this page, the release that withdraws it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub releases: Vec<ReleaseNamespace>,
    /// The `after` parameter for the next page; `None` on the last page.
    pub next: Option<RequestId>,
}

/// Request to bootstrap the cluster, sent to the node with ordinal 0.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Validate)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[garde(allow_unvalidated)]
pub struct InitialiseRequest {
    /// The single-use bootstrap token that every node was started with.
    pub token: String,
    /// UID of the `ConfmanCluster`.
    pub cluster_id: ClusterId,
    /// Kubernetes namespace of the `ConfmanCluster`.
    pub kubernetes_namespace: String,
    /// Name of the `ConfmanCluster`.
    pub name: String,
    /// Peer addresses (`host:port`) of all initial members, including the receiving node, in ordinal order.
    pub members: Vec<String>,
    /// Admins of `/`.
    pub root_admins: Vec<Principal>,
    /// The workflow of `/`; no namespace can have a looser one.
    pub workflow: Workflow,
    /// Default retention of old versions; `None` keeps them forever.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub history_retention: Option<HistoryRetention>,
    /// The cluster's first stamp key: the public key that verifies admission's stamps.
    pub stamp_key: StampKey,
    /// Authentication settings other than stamps, and the rules for who counts as a person.
    #[serde(default)]
    pub identity: Identity,
    /// Which other Kubernetes namespaces may declare which paths.
    #[serde(default)]
    pub delegations: Delegations,
}

/// The cluster-wide governance in effect, and any change that the `ConfmanCluster` has requested.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ClusterGovernanceStatus {
    /// The governance in effect.
    pub governance: ClusterGovernance,
    /// Digest of the stamp on the last governance change made through the `ConfmanCluster`; `None` if there has been
    /// none since bootstrap.
    pub governance_stamp: Option<Digest>,
    /// A requested change that awaits approval.
    pub pending: Option<PendingGovernance>,
    /// The cluster version.
    #[serde(default = "first_version")]
    pub cluster_version: u16,
    /// The root admins who count as people only because cluster version 10 would otherwise have locked them out.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub kept_admins: Vec<Principal>,
    /// The paths that have lost their `ConfigNamespace`, and whose roles will not end.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub orphaned_paths: Vec<NamespacePath>,
    /// The deleted objects whose roles and webhooks are about to end.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ending_grants: Vec<EndingGrants>,
}

/// The roles and webhooks of a deleted `ConfigNamespace`, which end when its [`ReleaseNamespace`] is repeated.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct EndingGrants {
    /// The path that the object declared.
    pub path: NamespacePath,
    /// The claim that it had.
    pub claim: Claim,
    /// Whether the grace period is over.
    pub is_due: bool,
}

/// The cluster version assumed for nodes that do not report one.
pub(crate) const fn first_version() -> u16 {
    confman_core::cluster::FIRST_VERSION
}

/// Raft role of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub enum MemberRole {
    /// Accepts writes and replicates the log.
    Leader,
    /// Replicates the leader's log, and votes.
    Follower,
    /// Is campaigning to become leader.
    Candidate,
    /// Replicates the log, but does not vote.
    Learner,
    /// A member whose role the responding node does not know.
    Unknown,
}

/// One node's own status and its view of the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct NodeStatus {
    /// The random ID stored on the node's volume, in decimal, because a `u64` does not fit a JSON number.
    pub node_id: String,
    /// The cluster's ID; `None` before bootstrap.
    pub cluster_id: Option<ClusterId>,
    /// Version of the node's binary.
    pub version: String,
    /// This node's role.
    pub role: MemberRole,
    /// The current Raft term.
    pub term: u64,
    /// Node ID of the leader, if known.
    pub leader: Option<String>,
    /// Index of the last log entry.
    pub last_log_index: u64,
    /// Term of the last log entry. To find the most up-to-date of the surviving logs, compare this term first, then
    /// `last_log_index`.
    #[serde(default)]
    pub last_log_term: u64,
    /// Index of the last applied entry.
    pub last_applied_index: u64,
    /// The cluster's members. Only the leader reports their matched indexes.
    pub members: Vec<MemberStatus>,
    /// The backup results that this node has seen.
    #[serde(default)]
    pub backup: BackupStatus,
    /// Name of the key that the node encrypts secrets with; `None` if it has no usable key.
    #[serde(default)]
    pub sealing_key: Option<String>,
    /// Whether the node is ready and its state is up to date.
    #[serde(default)]
    pub is_current: bool,
    /// Whether the node's state has not been up to date for several seconds. The node cannot tell whether the others
    /// have a quorum.
    #[serde(default)]
    pub is_cut_off: bool,
    /// Whether the node serves the public API on its second port, over TLS.
    #[serde(default)]
    pub serves_https: bool,
    /// Log index at which the last erasure finished, or another sweep that rewrote history.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub purge_index: Option<u64>,
}

/// The backup results that a node has seen since it started. The leader takes scheduled backups; any node takes one on
/// demand.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BackupStatus {
    /// Start time of the newest complete backup.
    pub last_at: Option<Timestamp>,
    /// The last backup that failed.
    pub failed: Option<FailedBackup>,
    /// Why old or incomplete backups could not be deleted; cleared when pruning next succeeds on this node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub prune_failed: Option<FailedBackup>,
    /// Set by the leader while a committed log entry is not at the destination.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lag: Option<BackupLag>,
}

impl BackupStatus {
    /// Why the log has not been shipped for too long, or else why the last attempt at a backup failed.
    pub fn current_error(&self) -> Option<&str> {
        let failed = self.failed.as_ref().filter(|failed| Some(failed.at) > self.last_at);
        let shipping = self.lag.as_ref().filter(|lag| lag.is_excessive());
        let shipping = shipping.and_then(|lag| lag.error.as_deref());
        shipping.or(failed.map(|failed| failed.error.as_str()))
    }
}

/// How far the backup destination is behind the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BackupLag {
    /// Time of the oldest committed entry that is not at the destination.
    pub since: Timestamp,
    /// The age of that entry, by the leader's clock.
    pub seconds: u64,
    /// Why the last attempt to ship it failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

impl BackupLag {
    /// A lag up to this is normal. Beyond it, backups count as failing.
    pub const TOLERATED_SECONDS: u64 = 60;

    /// Whether backups count as failing.
    pub fn is_excessive(&self) -> bool {
        self.seconds > Self::TOLERATED_SECONDS
    }
}

/// A failure to take or delete a backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct FailedBackup {
    /// Time of the failure.
    pub at: Timestamp,
    /// The error message.
    pub error: String,
}

/// One member, as the responding node sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MemberStatus {
    /// The member's node ID, in decimal.
    pub node_id: String,
    /// Peer address, `host:port`; its first label is the pod's name.
    pub address: String,
    /// The member's Raft role, as far as the responding node knows.
    pub role: MemberRole,
    /// Highest log index known to be on the member's disk. Only the leader reports it.
    pub matched_index: Option<u64>,
}
