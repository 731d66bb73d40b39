//! The replicated cluster record: its ID, version, cluster-wide governance, recoveries and trusted stamp keys.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::access::Role;
use crate::cluster_version::EFFECTIVE_VIEWS_VERSION;
use crate::delegation::Delegations;
use crate::digest::Digest;
use crate::identity::Identity;
use crate::ids::{ClusterId, NamespacePath, RequestId, Timestamp};
use crate::namespace::{ConfigNamespace, Workflow};
use crate::principal::Principal;

/// The cluster's own record. `InitialiseCluster` creates it, so its presence means that the cluster is bootstrapped.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ClusterRecord {
    /// Part of every content digest and stamp, which ties them to this cluster.
    pub cluster_id: ClusterId,
    /// Kubernetes namespace of the `ConfmanCluster`: the only one that may declare config namespaces without a delegation.
    pub kubernetes_namespace: String,
    /// Name of the `ConfmanCluster`.
    pub name: String,
    /// Proposal time of the bootstrap.
    pub initialised_at: Timestamp,
    /// How logins are authenticated, and which of them count as people.
    #[serde(default)]
    pub identity: Identity,
    /// The recoveries that this cluster's state has been through, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub recoveries: Vec<Recovery>,
    /// The cluster version. Every member understands the commands and rows up to it. It never decreases.
    #[serde(default = "first_version")]
    pub version: u16,
    /// Which other Kubernetes namespaces may declare which paths.
    #[serde(default, skip_serializing_if = "Delegations::is_empty")]
    pub delegations: Delegations,
    /// Digest of the last `ConfmanCluster` stamp that was applied; `None` if there was none since bootstrap.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub governance_stamp: Option<Digest>,
    /// The last open or rejected request for a loosening by the `ConfmanCluster`. Cleared when one of its changes is
    /// applied.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub governance_request: Option<RequestId>,
    /// When the identity settings were last changed other than through the `ConfmanCluster`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub identity_set_at: Option<Timestamp>,
    /// The cluster version at creation, if 3 or later. Upgrades and restores keep it, and with it the defaults.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub initial_version: Option<u16>,
}

/// The cluster-wide governance that a `ConfmanCluster` declares: root admins, identity settings and delegations.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ClusterGovernance {
    /// Admins of `/`: 1 to [`Self::MAX_ROOT_ADMINS`].
    pub root_admins: BTreeSet<Principal>,
    /// How logins are authenticated, and which of them count as people.
    pub identity: Identity,
    /// Which other Kubernetes namespaces may declare which paths.
    pub delegations: Delegations,
}

impl ClusterGovernance {
    pub const MAX_ROOT_ADMINS: usize = 64;

    pub fn in_force(cluster: &ClusterRecord, root: &ConfigNamespace) -> Self {
        let admins = root.settings.governance.roles.get(&Role::Admin);
        Self {
            root_admins: admins.cloned().unwrap_or_default(),
            identity: cluster.identity.clone(),
            delegations: cluster.delegations.clone(),
        }
    }

    /// The digest that the governance stamp of a `ConfmanCluster` binds.
    pub fn digest(&self) -> Digest {
        Digest::of_canonical(self)
    }
}

pub const FIRST_VERSION: u16 = 1;

const fn first_version() -> u16 {
    FIRST_VERSION
}

impl ClusterRecord {
    /// The default of `workflow.protectInherited` and of a webhook's `values`. An upgrade changes neither.
    pub fn has_version_3_defaults(&self) -> bool {
        self.initial_version >= Some(EFFECTIVE_VIEWS_VERSION)
    }

    /// `protectInherited` of an effective `workflow`, or its default.
    pub fn protects_inherited(&self, workflow: Workflow) -> bool {
        workflow
            .protect_inherited
            .unwrap_or_else(|| self.has_version_3_defaults())
    }

    pub fn may_declare(&self, kubernetes_namespace: &str, path: &NamespacePath) -> bool {
        self.kubernetes_namespace == kubernetes_namespace || self.delegations.allows(kubernetes_namespace, path)
    }

    /// Returns whether the log entry at `index` was lost in a recovery. A client that saw it saw state that this
    /// cluster never had.
    pub fn has_lost_entry(&self, index: u64) -> bool {
        self.recoveries
            .iter()
            .any(|recovery| recovery.kept_index < index && index < recovery.at_index)
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Recovery {
    /// The cluster that was lost.
    pub from: ClusterId,
    pub cause: RecoveryCause,
    /// Last log entry that was kept.
    pub kept_index: u64,
    /// Log index of the recovery itself, far enough ahead that no index of the lost cluster is reused.
    pub at_index: u64,
    pub at: Timestamp,
}

impl Recovery {
    /// The log index at which a cluster recovered at `time` from entries up to `kept_index` continues: 2^21 per second
    /// since 1970.
    ///
    /// No cluster writes that fast, so the index is beyond the lost cluster and any earlier recovery attempt. JSON
    /// numbers represent it exactly until the year 2106.
    pub fn first_index(kept_index: u64, time: Timestamp) -> u64 {
        let seconds = u64::try_from(time.as_millis() / 1000).unwrap_or(0);
        (seconds << 21).max(kept_index + (1 << 21))
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum RecoveryCause {
    /// The volume of a member that survived a quorum loss.
    Volume,
    Backup,
}

impl RecoveryCause {
    /// Appears in the audit log.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Volume => "volume",
            Self::Backup => "backup",
        }
    }
}

/// A public key that admission signs stamps with. Keys overlap during rotation, and each one expires.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct StampKey {
    /// Stable name of the key, 1 to 64 characters of `[A-Za-z0-9._-]`.
    pub key_id: String,
    /// Ed25519 public key (RFC 8032), 32 bytes, standard base64 in JSON.
    #[serde(with = "crate::base64_bytes")]
    pub public_key: Vec<u8>,
    /// Stamps proposed after this time are rejected. At most 90 days after registration.
    pub not_after: Timestamp,
}

impl StampKey {
    /// Maximum lifetime of a key: 90 days.
    pub const MAX_LIFETIME_MS: i64 = 90 * 24 * 60 * 60 * 1000;
}
