//! The record of the cluster itself: who it is, where it was declared, what governs it, and the keys whose stamps it trusts.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::access::Role;
use crate::cluster_version::EFFECTIVE_VIEWS;
use crate::delegation::Delegations;
use crate::digest::Digest;
use crate::identity::Identity;
use crate::ids::{ClusterId, NamespacePath, RequestId, Timestamp};
use crate::namespace::{ConfigNamespace, Workflow};
use crate::principal::Principal;

/// Written once by `InitialiseCluster`; its presence means the cluster is bootstrapped.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ClusterRecord {
    /// Identity of the cluster, part of every digest and stamp.
    pub cluster_id: ClusterId,
    /// Kubernetes namespace of the `ConfmanCluster`: the only one that may declare config namespaces without a delegation.
    pub kubernetes_namespace: String,
    /// Name of the `ConfmanCluster`.
    pub name: String,
    /// Proposal time of the bootstrap.
    pub initialised_at: Timestamp,
    /// What can authenticate a person, and who is one.
    #[serde(default)]
    pub identity: Identity,
    /// How often, and when, it was made from what another cluster had left, the oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub recoveries: Vec<Recovery>,
    /// Cluster version: commands and rows up to it may be written, since every member understands them. It only grows.
    #[serde(default = "first_version")]
    pub version: u16,
    /// Which other Kubernetes namespaces may declare which paths.
    #[serde(default, skip_serializing_if = "Delegations::is_empty")]
    pub delegations: Delegations,
    /// Digest of the stamp that the `ConfmanCluster` was last changed by; none while it is as at bootstrap.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub governance_stamp: Option<Digest>,
    /// The last request for what the `ConfmanCluster` loosens, open or refused; none once it has changed something since.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub governance_request: Option<RequestId>,
    /// When the identity was last changed by others than the `ConfmanCluster`; none while nobody has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub identity_set_at: Option<Timestamp>,
    /// The cluster version that it was created at, from 3 on. Upgrades and restores keep it, and with it the defaults.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub initial_version: Option<u16>,
}

/// What governs a cluster as a whole, as its `ConfmanCluster` says it: who is in charge, who is who, and who declares what.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ClusterGovernance {
    /// Admins of `/`: 1 to [`Self::MAX_ROOT_ADMINS`].
    pub root_admins: BTreeSet<Principal>,
    /// What can authenticate a person, and who is one.
    pub identity: Identity,
    /// Which other Kubernetes namespaces may declare which paths.
    pub delegations: Delegations,
}

impl ClusterGovernance {
    /// Most admins that `/` may begin with, or be given here.
    pub const MAX_ROOT_ADMINS: usize = 64;

    /// What is in force in `cluster`, whose root namespace is `root`.
    pub fn in_force(cluster: &ClusterRecord, root: &ConfigNamespace) -> Self {
        let admins = root.settings.governance.roles.get(&Role::Admin);
        Self {
            root_admins: admins.cloned().unwrap_or_default(),
            identity: cluster.identity.clone(),
            delegations: cluster.delegations.clone(),
        }
    }

    /// What a governance stamp of a `ConfmanCluster` binds.
    pub fn digest(&self) -> Digest {
        Digest::of_canonical(self)
    }
}

/// The version that every cluster begins with.
pub const FIRST_VERSION: u16 = 1;

const fn first_version() -> u16 {
    FIRST_VERSION
}

impl ClusterRecord {
    /// The default of `workflow.protectInherited` and of a webhook's `values`. An upgrade changes neither.
    pub fn has_version_3_defaults(&self) -> bool {
        self.initial_version >= Some(EFFECTIVE_VIEWS)
    }

    /// `protectInherited` of an effective `workflow`, or its default.
    pub fn protects_inherited(&self, workflow: Workflow) -> bool {
        workflow
            .protect_inherited
            .unwrap_or_else(|| self.has_version_3_defaults())
    }

    /// True if an object in `kubernetes_namespace` may declare `path`.
    pub fn may_declare(&self, kubernetes_namespace: &str, path: &NamespacePath) -> bool {
        self.kubernetes_namespace == kubernetes_namespace || self.delegations.allow(kubernetes_namespace, path)
    }

    /// True if the log entry `index` was lost in a recovery: whoever has seen it has seen what never came to be here.
    pub fn has_lost(&self, index: u64) -> bool {
        self.recoveries
            .iter()
            .any(|recovery| recovery.kept_index < index && index < recovery.at_index)
    }
}

/// One time that the cluster was made from the volume or the backup of another.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Recovery {
    /// The cluster that was lost.
    pub from: ClusterId,
    /// What it was made from.
    pub cause: RecoveryCause,
    /// Last log entry that was kept.
    pub kept_index: u64,
    /// Log index of the recovery itself, so far on that no index of the lost cluster is given again.
    pub at_index: u64,
    /// When.
    pub at: Timestamp,
}

impl Recovery {
    /// Log index at which a cluster goes on that is made at `time` of entries up to `kept_index`: 2^21 for each second since
    /// 1970. No cluster writes as fast, so it is further than the lost one, and every earlier try to recover it, can have
    /// come, and JSON numbers carry it exactly until the year 2106.
    pub fn first_index(kept_index: u64, time: Timestamp) -> u64 {
        let seconds = u64::try_from(time.as_millis() / 1000).unwrap_or(0);
        (seconds << 21).max(kept_index + (1 << 21))
    }
}

/// What a cluster was recovered from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum RecoveryCause {
    /// The volume of a member that was left when the majority was lost.
    Volume,
    /// A backup.
    Backup,
}

impl RecoveryCause {
    /// As it stands in the audit trail.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Volume => "volume",
            Self::Backup => "backup",
        }
    }
}

/// One public key of the admission service. Keys overlap on rotation and have an end.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct StampKey {
    /// Stable name of the key, 1 to 64 characters of `[A-Za-z0-9._-]`.
    pub key_id: String,
    /// Ed25519 public key (RFC 8032), 32 bytes, standard base64 in JSON.
    #[serde(with = "crate::base64_bytes")]
    pub public_key: Vec<u8>,
    /// Stamps whose proposal time is later are refused. At most 90 days after registration.
    pub not_after: Timestamp,
}

impl StampKey {
    /// Longest life of a key in milliseconds: 90 days.
    pub const MAX_LIFETIME_MS: i64 = 90 * 24 * 60 * 60 * 1000;
}
