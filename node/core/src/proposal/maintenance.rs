//! The maintenance commands, which the nodes issue themselves: recovery, divergence checks and version upgrades.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::cluster::{RecoveryCause, StampKey};
use crate::digest::Digest;
use crate::ids::ClusterId;

/// Turns the state of a lost cluster into a new cluster. It is appended to a log that no other replica shares.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RecoverCluster {
    pub cluster_id: ClusterId,
    /// The last log index that is kept from the lost cluster.
    pub kept_index: u64,
    pub cause: RecoveryCause,
    /// Stamp keys to trust in addition to the lost cluster's, since admission may use other keys now.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stamp_keys: Vec<StampKey>,
}

/// Makes every replica take a checkpoint at this entry, and compare its previous checkpoint to detect divergence.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct CompareReplicas {
    /// The previous checkpoint that a quorum of the members reported; `None` for the first comparison.
    pub agreed: Option<Checkpoint>,
    /// By node ID, the committed index up to which each member is known to have the log on disk. This lets any member
    /// detect one that restarts with less and so has lost data.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub kept: BTreeMap<u64, u64>,
}

/// A replica's rolling hash at a divergence check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Checkpoint {
    pub index: u64,
    /// Rolling hash of everything applied since the previous comparison.
    pub hash: Digest,
    /// The binary version that applied these entries. Another version may encode the same state differently.
    pub version: String,
}

/// Raises the cluster version. Proposed once every member reports support for it. A member without support stops at
/// this entry, so none can be downgraded afterwards.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RaiseClusterVersion {
    /// The new version. A lower one than the current is a no-op.
    pub to: u16,
}
