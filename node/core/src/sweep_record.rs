//! The kinds of [sweeps](crate::sweep), the IDs of their rows, and their progress in the cluster record.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::digest::Digest;
use crate::ids::{ConfigKey, NamespacePath, RequestId, Timestamp};
use crate::stored_text::{self, StoredText};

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

impl RowId {
    pub(crate) fn describe(&self) -> StoredText {
        match self {
            Self::Version(namespace, key, number) => stored_text::version_of(*number, &namespace.join(key)),
            Self::Request(id) => stored_text::request_row(id),
            Self::Draft(namespace, key) => stored_text::draft_of(&namespace.join(key)),
            Self::Comment(id, number) => stored_text::comment_on(*number, id),
            Self::Event(index, seq) | Self::Settings(index, seq) => {
                stored_text::audit_event(&format!("evt_{index}_{seq}"))
            }
            Self::Idempotency(_) => stored_text::kept_response(),
            Self::Namespace(path) => stored_text::ledger_of(path),
        }
    }
}

impl std::fmt::Display for RowId {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.describe().fmt(formatter)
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
