//! The courier's side of the contract: `/internal/v1/*`, own port, client certificate of the cluster's CA only.
//!
//! The courier reads names, numbers and diffs in which secrets are masked: no outcome here has a value in it either.
//! Bodies of commands are the command types of `confman-core` as JSON; a node decides nothing about them before the log.
//!
//! | Route | Body → answer |
//! |---|---|
//! | `GET /internal/v1/status` | → [`NodeStatus`] |
//! | `POST /internal/v1/initialise` | [`InitialiseRequest`] → [`Recorded<Outcome>`] |
//! | `POST /internal/v1/membership` | [`MembershipBody`](crate::cluster::MembershipBody) → [`MembershipView`](crate::cluster::MembershipView) |
//! | `POST /internal/v1/transfer-leader` | [`TransferBody`](crate::cluster::TransferBody) → [`LeaderView`](crate::cluster::LeaderView) |
//! | `POST /internal/v1/backup` | → [`NodeStatus`], which tells later how that ended |
//! | `POST /internal/v1/stamp-keys` | [`RegisterStampKey`] → [`Recorded<Outcome>`] |
//! | `POST /internal/v1/stamp-keys:retire` | [`RetireStampKey`] → [`Recorded<Outcome>`] |
//! | `GET /internal/v1/stamp-keys` | → [`Items<StampKey>`] |
//! | `PUT /internal/v1/governance` | [`GovernCluster`] → [`Recorded<Outcome>`] |
//! | `GET /internal/v1/governance` | → [`ClusterGovernanceStatus`], linearizable |
//! | `PUT /internal/v1/namespaces` | [`DeclareNamespace`] → [`Recorded<Outcome>`] |
//! | `GET /internal/v1/namespaces` | → [`Items<ConfigNamespace>`], linearizable |
//! | `GET /internal/v1/namespace-standing?namespace=PATH` | → [`NamespaceStanding`](crate::projection::NamespaceStanding), linearizable |
//! | `GET /internal/v1/projection?namespace=PATH&format=F&effective=B` | → [`Projection`](crate::projection::Projection), linearizable |
//! | `GET /internal/v1/publications?namespace=PATH&effective=B&after=N&upTo=N` | → [`Items`] of [`Publication`](crate::projection::Publication), linearizable |
//! | `POST /internal/v1/compare` | [`CompareValues`](crate::projection::CompareValues) → [`Compared`](crate::projection::Compared), linearizable |
//! | `GET /internal/v1/watch` | → every change of the cluster as `GET /api/v1/watch` tells it, without values |
//! | `POST /internal/v1/namespaces:release` | [`ReleaseNamespace`] → [`Recorded<Outcome>`] |
//! | `POST /internal/v1/publish-requests` | [`SubmitRequest`] → [`Recorded<Outcome>`] |
//! | `GET /internal/v1/publish-requests?state=PendingReview&after=ID&limit=N` | → [`RequestPage`], linearizable |
//! | `GET /internal/v1/publish-requests/{id}` | → [`PublishRequestView`] with its review, without its value, linearizable; 404 |
//! | `POST /internal/v1/publish-requests/{id}:review` | [`ReviewRequest`] with the decision in the stamp → [`Recorded<Outcome>`] |
//! | `POST /internal/v1/publish-requests/{id}:withdraw` | [`WithdrawRequest`] → [`Recorded<Outcome>`] |
//! | `POST /internal/v1/publish-requests/{id}:undo` | [`FailedRollout`] → [`Recorded<Outcome>`] |
//!
//! A refusal is a problem (RFC 9457) whose member `rejection` is the [`Rejection`] as JSON.

use confman_core::digest::Digest;
use confman_core::ids::{ClusterId, LogPosition, RequestId, Timestamp};
use confman_core::namespace::{HistoryRetention, Workflow};
use confman_core::principal::Principal;
use garde::Validate;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::projection::PendingGovernance;

pub use confman_core::cluster::{ClusterGovernance, StampKey};
pub use confman_core::delegation::Delegations;
pub use confman_core::identity::{Identity, Preset, aws_session_user, glob_matches};
pub use confman_core::namespace::{Claim, ConfigNamespace, Governance, NamespaceSettings};
pub use confman_core::outcome::{Outcome, Rejection};
pub use confman_core::proposal::{
    DeclareNamespace, FailedRollout, GovernCluster, RegisterStampKey, ReleaseNamespace, RetireStampKey,
    Review as ReviewOf, ReviewRequest, SubmitRequest, WithdrawCause, WithdrawRequest,
};
pub use confman_core::publish_request::{
    Decision, Operation, PublishRequest, RequestObject, RequestSpec, RequestState, Step, StepKind, Subject,
};

pub use crate::compat::internal::*;
pub use crate::publish_request::PublishRequestView;

/// An accepted command and the log position of its entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct CommandResponse<T> {
    /// What came of it.
    pub outcome: T,
    /// Term and index of the log entry.
    pub position: LogPosition,
}

/// A complete list; internal lists are bounded by the cluster's own limits and not paged.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Items<T> {
    /// The items.
    pub items: Vec<T>,
}

/// A publish request by its names, without its content.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RequestReference {
    /// UID of its object.
    pub id: RequestId,
    /// Kubernetes namespace of its object.
    pub kubernetes_namespace: String,
    /// Name of its object.
    pub name: String,
}

/// Some of the publish requests in one state, by id.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestPage {
    /// The requests.
    pub items: Vec<RequestReference>,
    /// The `after` of the next page; none on the last one.
    pub next: Option<RequestId>,
}

/// Asks ordinal 0 to bootstrap the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Validate)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[garde(allow_unvalidated)]
pub struct InitialiseRequest {
    /// The one-use token that every node was started with.
    pub token: String,
    /// UID of the `ConfmanCluster`.
    pub cluster_id: ClusterId,
    /// Kubernetes namespace of the `ConfmanCluster`.
    pub kubernetes_namespace: String,
    /// Name of the `ConfmanCluster`.
    pub name: String,
    /// Peer addresses (`host:port`) of all N members, this node's included, in ordinal order.
    pub members: Vec<String>,
    /// Admins of `/`.
    pub root_admins: Vec<Principal>,
    /// Workflow floor of `/`.
    pub workflow: Workflow,
    /// How long superseded versions stay where no namespace says it; none: for ever.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub history_retention: Option<HistoryRetention>,
    /// First public key of the admission service.
    pub stamp_key: StampKey,
    /// What can authenticate a person besides a stamp, and who is one.
    #[serde(default)]
    pub identity: Identity,
    /// Which other Kubernetes namespaces may declare which paths.
    #[serde(default)]
    pub delegations: Delegations,
}

/// What governs the cluster as a whole, and what its object has asked for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ClusterGovernanceStatus {
    /// What is in force.
    pub governance: ClusterGovernance,
    /// Digest of the stamp that the object was last changed by; none while the cluster is as at bootstrap.
    pub governance_stamp: Option<Digest>,
    /// What it has asked for, and that waits for others to agree.
    pub pending: Option<PendingGovernance>,
    /// The cluster version; nodes of version 0.1 leave it out.
    #[serde(default = "first_version")]
    pub cluster_version: u16,
}

const fn first_version() -> u16 {
    confman_core::cluster::FIRST_VERSION
}

/// Raft role of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub enum MemberRole {
    /// Serves writes.
    Leader,
    /// Votes.
    Follower,
    /// Stands for election.
    Candidate,
    /// Receives the log, does not vote.
    Learner,
    /// Known to the membership; this node does not know more.
    Unknown,
}

/// How one node sees the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct NodeStatus {
    /// Random identity on the node's volume, decimal text (a u64 does not fit JSON numbers).
    pub node_id: String,
    /// None before bootstrap.
    pub cluster_id: Option<ClusterId>,
    /// Version of the program.
    pub version: String,
    /// This node's role.
    pub role: MemberRole,
    /// Current term.
    pub term: u64,
    /// Node id of the leader, where known.
    pub leader: Option<String>,
    /// Index of the last log entry.
    pub last_log_index: u64,
    /// Its term: of several logs that are left, the one with the highest term, then the highest index, goes furthest.
    #[serde(default)]
    pub last_log_term: u64,
    /// Index of the last applied entry.
    pub last_applied_index: u64,
    /// The members; on the leader with their matched indexes.
    pub members: Vec<MemberStatus>,
    /// What this node knows of backups.
    #[serde(default)]
    pub backup: BackupStatus,
    /// Name of the key that it seals secrets with; none without a usable one.
    #[serde(default)]
    pub sealing_key: Option<String>,
}

/// What a node knows of backups since its start: the leader takes them by a schedule, any node on demand.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BackupStatus {
    /// When the newest complete one was begun.
    pub last_at: Option<Timestamp>,
    /// The last one that failed.
    pub failed: Option<FailedBackup>,
    /// Why old or incomplete backups could not be deleted; cleared when pruning next succeeds on this node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub prune_failed: Option<FailedBackup>,
}

/// A backup that was not taken, or not deleted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct FailedBackup {
    /// When.
    pub at: Timestamp,
    /// Why.
    pub error: String,
}

/// One member as the asked node sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MemberStatus {
    /// Node id.
    pub node_id: String,
    /// Peer address, `host:port`; its first label is the pod's name.
    pub address: String,
    /// Role, as far as known.
    pub role: MemberRole,
    /// Highest index known to be on its disk; leader only.
    pub matched_index: Option<u64>,
}
