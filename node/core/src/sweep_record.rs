//! The kinds of [sweeps](crate::sweep), and their progress in the cluster record.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::ids::{NamespacePath, RequestId, Timestamp};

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
