//! Commands by which a cluster looks after itself: nobody asks for them, and nothing that people govern changes.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::cluster::{RecoveryCause, StampKey};
use crate::digest::Digest;
use crate::ids::ClusterId;

/// Makes a new cluster of what another one has left: the last entry of a log that no other replica shares.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RecoverCluster {
    /// Identity of the new cluster.
    pub cluster_id: ClusterId,
    /// Last log entry of the lost one that is kept.
    pub kept_index: u64,
    /// What is left.
    pub cause: RecoveryCause,
    /// Stamp keys that it believes besides those of the lost one: where that was, others may have signed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stamp_keys: Vec<StampKey>,
}

/// Has every replica take note of what it has come to at this entry, and compare what it had come to before.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct CompareReplicas {
    /// What a majority of the members had noted at the comparison before; none at the first.
    pub agreed: Option<Checkpoint>,
    /// Up to which committed entry each member, by its node id, is known to have the log on its disk. One that comes back with
    /// less has forgotten, and every other member can tell.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub kept: BTreeMap<u64, u64>,
}

/// What a replica has come to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Checkpoint {
    /// Log index of the comparison.
    pub index: u64,
    /// Rolling hash of everything that was applied since the comparison before.
    pub hash: Digest,
    /// Version of the program that applied all of it; another may write the same in another form.
    pub version: String,
}

/// Raises the cluster version. Offered once every member has said that its program supports it; one that does not stops
/// here, and no member can go back to a program that does not.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RaiseClusterVersion {
    /// The new one; a lower one than there is changes nothing.
    pub to: u16,
}
