//! The kinds of [sweeps](crate::sweep), the IDs of their rows, and their progress in the cluster record.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::digest::Digest;
use crate::ids::{ConfigKey, NamespacePath, RequestId, Timestamp};

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Sweep {
    /// Carries out the approved erasure with this ID.
    Erasure(RequestId),
    /// Encrypts the secrets of this subtree with the current key.
    Reencryption(NamespacePath),
    /// Applies `historyRetention` where it has `allCopies`. It needs no start.
    Retention,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum RowId {
    Version(NamespacePath, ConfigKey, u64),
    Request(RequestId),
    Draft(NamespacePath, ConfigKey),
    Comment(RequestId, u64),
    /// The log index and the position within that entry.
    Event(u64, u32),
    Idempotency(Digest),
    Namespace(NamespacePath),
    /// The old and new settings of the event at this position.
    Settings(u64, u32),
}

impl std::fmt::Display for RowId {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Version(namespace, key, number) => write!(formatter, "version {number} of {}", namespace.join(key)),
            Self::Request(id) => write!(formatter, "request {id}"),
            Self::Draft(namespace, key) => write!(formatter, "the draft of {}", namespace.join(key)),
            Self::Comment(id, number) => write!(formatter, "comment {number} on request {id}"),
            Self::Event(index, seq) | Self::Settings(index, seq) => write!(formatter, "audit event evt_{index}_{seq}"),
            Self::Idempotency(_) => formatter.write_str("a response kept for retries"),
            Self::Namespace(path) => write!(formatter, "the rollout of {path}"),
        }
    }
}

/// The replicated progress of sweeps, from which a new leader resumes them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Sweeps {
    pub pending: BTreeSet<Sweep>,
    /// Whether a sweep has changed a row since the last purge.
    pub needs_purge: bool,
    /// Log index at which the last sweep that needed a purge finished. Each member removes the replaced bytes from its files up to here.
    pub purge_index: u64,
    pub purged_at: Option<Timestamp>,
}

impl Sweeps {
    pub fn is_unused(&self) -> bool {
        *self == Self::default()
    }
}
