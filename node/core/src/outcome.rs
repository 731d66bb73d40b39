//! The result of applying a command: an `Outcome` if it was accepted, a `Rejection` otherwise.

use serde::{Deserialize, Serialize};

use crate::comment::Comment;
use crate::digest::Digest;
use crate::erasure::Erasure;
use crate::ids::{ClusterId, LogPosition, NamespacePath, RequestId};
use crate::publish_request::PublishRequest;

mod rejection;

pub use rejection::Rejection;

/// The result of an accepted command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Outcome {
    /// The cluster was bootstrapped, by this command or by an earlier one with the same cluster ID.
    ClusterInitialised {
        cluster_id: ClusterId,
    },
    /// The stamp key was registered, now or earlier.
    StampKeyRegistered {
        key_id: String,
    },
    /// The stamp key was retired, now or earlier, so its stamps are rejected.
    StampKeyRetired {
        key_id: String,
    },
    /// The namespace has the requested settings.
    NamespaceDeclared {
        path: NamespacePath,
        /// Log index of the namespace's last change.
        revision: u64,
    },
    /// No object claims the namespace any more.
    NamespaceReleased {
        path: NamespacePath,
    },
    /// The publish request in its state after the command.
    Request(Box<PublishRequest>),
    /// A direct write created this version, or the value was already live.
    EntryWritten {
        version: u64,
        /// `None` for a deletion.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        digest: Option<Digest>,
        /// The log entry that wrote the version.
        position: LogPosition,
    },
    /// The change loosens governance, so the old settings stay in force until it is approved.
    GovernancePending {
        path: NamespacePath,
        request_id: RequestId,
    },
    NamespaceDeleted {
        path: NamespacePath,
    },
    DraftWritten {
        digest: Digest,
        /// Log index of the draft's last change.
        revision: u64,
    },
    DraftDeleted,
    /// The key has the requested metadata.
    EntryDescribed,
    SchemaStored {
        path: NamespacePath,
        revision: u64,
    },
    SchemaDeleted,
    /// The identity settings are as requested.
    IdentitySet,
    /// The cluster-wide governance was applied, now or earlier. It may have been changed since.
    ClusterGoverned,
    ApiKeyIssued {
        name: String,
    },
    ApiKeyRevoked {
        name: String,
    },
    /// The webhook delivery attempt was recorded, now or earlier.
    DeliveryRecorded,
    /// The key was marked as due for rotation, now or earlier. Also returned if that version is no longer live.
    RotationNoted,
    /// The state now belongs to a new cluster.
    ClusterRecovered {
        cluster_id: ClusterId,
    },
    ReplicasCompared,
    /// The cluster is at the requested version or a higher one.
    ClusterVersionRaised {
        version: u16,
    },
    /// The log's time was reset, or that waits for a second root admin.
    TimeReset {
        is_done: bool,
    },
    CommentAdded(Box<Comment>),
    /// The rollout is at this revision after the command.
    RolloutMoved {
        revision: u64,
        /// The IDs of the changes that a publisher's decision has moved. Recorded from cluster version 5 on.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        decided: Vec<String>,
    },
    /// The command started or finished a sweep, or changed this many rows for it.
    Swept {
        rows: u64,
    },
    /// What an erasure would be for. Only a dry run has this outcome.
    ErasurePlanned(Box<Erasure>),
    /// The deploy was published or withdrawn, now or earlier, or there was nothing to withdraw.
    DeployRecorded,
    ManagedKeysRecorded,
    ManualChangeRecorded,
}
