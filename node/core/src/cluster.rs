//! The replicated cluster record (ID, version, cluster-wide governance and recoveries), and the stamp keys that the
//! cluster trusts.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::access::Role;
use crate::cluster_version::Feature;
use crate::delegation::Delegations;
use crate::digest::Digest;
use crate::identity::Identity;
use crate::ids::{ClusterId, NamespacePath, RequestId, Timestamp};
use crate::log_time::TimeResets;
use crate::namespace::{ConfigNamespace, Workflow};
use crate::principal::Principal;
use crate::sweep_record::Sweeps;

/// The cluster's own record. `InitialiseCluster` creates it, so its presence means that the cluster is bootstrapped.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ClusterRecord {
    /// The cluster's ID. Every content digest and stamp includes it, which ties them to this cluster.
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
    /// The cluster version, which never decreases. Every member understands the commands and row formats up to this
    /// version.
    #[serde(default = "first_version")]
    pub version: u16,
    /// Which other Kubernetes namespaces may declare which paths.
    #[serde(default, skip_serializing_if = "Delegations::is_empty")]
    pub delegations: Delegations,
    /// Digest of the last `ConfmanCluster` stamp that was applied; `None` if there was none since bootstrap.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub governance_stamp: Option<Digest>,
    /// The last governance request that a loosening in the `ConfmanCluster` opened, unless it was published. Cleared
    /// when governance from the `ConfmanCluster` is applied.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub governance_request: Option<RequestId>,
    /// When the identity settings were last changed other than through the `ConfmanCluster`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub identity_set_at: Option<Timestamp>,
    /// The cluster version at creation, if 3 or later. It selects the defaults of newer settings, so upgrades and
    /// restores do not change it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub initial_version: Option<u16>,
    #[serde(default, skip_serializing_if = "Sweeps::is_unused")]
    pub sweeps: Sweeps,
    /// Log index at which an upgraded cluster got [`Feature::UnsettledChanges`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub layers_since: Option<u64>,
    /// Log index at which an upgraded cluster got [`Feature::MergedKeys`], which can change any view.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub merged_since: Option<u64>,
    #[serde(default, skip_serializing_if = "TimeResets::is_unused")]
    pub time_resets: TimeResets,
    /// The namespaces that inherited accepted deploys when a cluster from before version 3 got
    /// [`Feature::OnlyPeopleApprove`]. While they do, `workflow.protectInherited` stays off for them by default.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub unprotected_paths: BTreeSet<NamespacePath>,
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
    pub(crate) const MAX_ROOT_ADMINS: usize = 64;

    /// The governance that currently applies, read from the cluster record and the `root` namespace.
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
/// The cluster version of this release.
pub const NEWEST_VERSION: u16 = 10;

const fn first_version() -> u16 {
    FIRST_VERSION
}

impl ClusterRecord {
    /// Returns whether the log entry at `index` was applied with [`Feature::UnsettledChanges`].
    pub(crate) fn has_layers_at(&self, index: u64) -> bool {
        self.has(Feature::UnsettledChanges) && self.layers_since < Some(index)
    }

    /// Returns whether the cluster's version has `feature`.
    #[cfg(not(test))]
    pub const fn has(&self, feature: Feature) -> bool {
        feature.is_in(self.version)
    }

    /// Returns whether the cluster was created at version 3 or later. This is the default of a webhook's `values`, and
    /// before [`Feature::OnlyPeopleApprove`] that of `workflow.protectInherited`.
    pub fn has_version_3_defaults(&self) -> bool {
        self.initial_version >= Some(Feature::EffectiveViews.version())
    }

    /// Returns `protectInherited` of the effective `workflow`, or the cluster's default outside `unprotected_paths`.
    pub(crate) fn protects_inherited(&self, workflow: Workflow) -> bool {
        workflow
            .protect_inherited
            .unwrap_or_else(|| self.has_version_3_defaults() || self.has(Feature::OnlyPeopleApprove))
    }

    /// Returns whether a change of an effective workflow may take the protection from its namespace or a descendant.
    pub(crate) fn may_end_protection(&self, before: Workflow, after: Workflow) -> bool {
        let is_unset = before.protect_inherited == Some(true) && after.protect_inherited.is_none();
        (self.protects_inherited(before) && !self.protects_inherited(after))
            || (is_unset && !self.unprotected_paths.is_empty())
    }

    /// Returns whether objects in `kubernetes_namespace` may declare the config namespace `path`.
    pub fn may_declare(&self, kubernetes_namespace: &str, path: &NamespacePath) -> bool {
        self.kubernetes_namespace == kubernetes_namespace || self.delegations.allows(kubernetes_namespace, path)
    }

    /// Returns whether the log entry at `index` was lost in a recovery. A client that has seen that entry has seen
    /// state that this cluster never had.
    pub fn has_lost_entry(&self, index: u64) -> bool {
        self.recoveries
            .iter()
            .any(|recovery| recovery.kept_index < index && index < recovery.at_index)
    }
}

/// A record of one recovery of a lost cluster from a volume or a backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Recovery {
    /// The cluster that was lost.
    pub from: ClusterId,
    pub cause: RecoveryCause,
    /// Index of the last log entry that survived from the lost cluster.
    pub kept_index: u64,
    /// Log index of the recovery itself, far enough ahead that no index of the lost cluster is reused.
    pub at_index: u64,
    pub at: Timestamp,
}

impl Recovery {
    /// The log index at which a recovered cluster continues: 2^21 for each second from 1970 to `time`, and at least
    /// 2^21 beyond `kept_index`, the last surviving entry.
    ///
    /// No cluster writes that fast, so the index is beyond those of the lost cluster and of any earlier recovery
    /// attempt. JSON numbers represent it exactly until the year 2106.
    pub fn first_index(kept_index: u64, time: Timestamp) -> u64 {
        let seconds = u64::try_from(time.as_millis() / 1000).unwrap_or(0);
        (seconds << 21).max(kept_index + (1 << 21))
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum RecoveryCause {
    /// The state came from the volume of a member that survived a quorum loss.
    Volume,
    Backup,
}

impl RecoveryCause {
    /// The lower-case name of the cause, as it appears in the audit log.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Volume => "volume",
            Self::Backup => "backup",
        }
    }
}

/// A public key that verifies the stamps of the admission service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct StampKey {
    /// ID of the key: 1 to 64 characters of `[A-Za-z0-9._-]`.
    pub key_id: String,
    /// Ed25519 public key (RFC 8032): 32 bytes in standard base64.
    #[serde(with = "crate::base64_bytes")]
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub public_key: Vec<u8>,
    /// Stamps made after this time are rejected. At most 90 days in the future when the key is added.
    #[cfg_attr(feature = "openapi", schema(value_type = String, format = DateTime))]
    pub not_after: Timestamp,
}

impl StampKey {
    /// Maximum lifetime of a key: 90 days.
    pub const MAX_LIFETIME_MS: i64 = 90 * 24 * 60 * 60 * 1000;
}
