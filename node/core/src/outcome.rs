//! What apply answers: an outcome or a rejection.

use serde::{Deserialize, Serialize};

use crate::digest::Digest;
use crate::ids::{ClusterId, LogPosition, NamespacePath, RequestId};
use crate::publish_request::PublishRequest;

mod rejection;

pub use rejection::Rejection;

// Path of version 0.1.
#[doc(hidden)]
pub use crate::apply::Transition;
pub use crate::compat::outcome::*;

/// An accepted command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Outcome {
    /// The cluster is bootstrapped (also answered to a repeat with the same cluster id).
    ClusterInitialised {
        /// Its id.
        cluster_id: ClusterId,
    },
    /// The key may sign stamps from now on (or already could).
    StampKeyRegistered {
        /// Its id.
        key_id: String,
    },
    /// The key's stamps are refused from now on (or already were).
    StampKeyRetired {
        /// Its id.
        key_id: String,
    },
    /// The namespace is as declared.
    NamespaceDeclared {
        /// Its path.
        path: NamespacePath,
        /// Log index of its last change.
        revision: u64,
    },
    /// The claim is free.
    NamespaceReleased {
        /// The path.
        path: NamespacePath,
    },
    /// The publish request as it is after the command.
    Request(Box<PublishRequest>),
    /// A direct write made this version (or the value was already live).
    EntryWritten {
        /// Version number.
        version: u64,
        /// Digest of the value; none of a deletion.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        digest: Option<Digest>,
        /// Where the version was written.
        position: LogPosition,
    },
    /// The settings loosen governance: the old ones stay in force until others agree.
    GovernancePending {
        /// The namespace.
        path: NamespacePath,
        /// The request that waits for them.
        request_id: RequestId,
    },
    /// The namespace is gone.
    NamespaceDeleted {
        /// Its path.
        path: NamespacePath,
    },
    /// The draft as it is now.
    DraftWritten {
        /// Digest of its value.
        digest: Digest,
        /// Log index of its last change.
        revision: u64,
    },
    /// There is no draft any more.
    DraftDeleted,
    /// The key is described so.
    EntryDescribed,
    /// The schema is stored under this revision.
    SchemaStored {
        /// Its path.
        path: NamespacePath,
        /// Its revision.
        revision: u64,
    },
    /// What can authenticate a person is as asked for.
    IdentitySet,
    /// What governs the cluster as a whole is as asked for, or was and has been changed since.
    ClusterGoverned,
    /// The API key works.
    ApiKeyIssued {
        /// Its name.
        name: String,
    },
    /// The API key works no more.
    ApiKeyRevoked {
        /// Its name.
        name: String,
    },
    /// The try is recorded (or was before).
    DeliveryRecorded,
    /// It is noted, or was before, or another version is live.
    RotationNoted,
    /// The cluster is a new one.
    ClusterRecovered {
        /// Its identity.
        cluster_id: ClusterId,
    },
    /// The replicas have compared what they have come to.
    ReplicasCompared,
    /// The cluster has this version, or had a higher one.
    ClusterVersionRaised {
        /// The one it has now.
        version: u16,
    },
}
