//! The maintenance commands, which the nodes issue themselves: recovery, divergence checks and version upgrades.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::access::Role;
use crate::cluster::{RecoveryCause, StampKey};
use crate::delegation::Delegations;
use crate::digest::Digest;
use crate::identity::Identity;
use crate::ids::{ClusterId, NamespacePath, Period};
use crate::namespace::{ConfigNamespace, RoleAssignments, TemporaryRole};
use crate::principal::Principal;
use crate::webhook::WebhookTarget;

/// Turns the state of a lost cluster into a new cluster. The recovering node appends this command to its own log, which
/// no other replica shares yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RecoverCluster {
    pub cluster_id: ClusterId,
    /// Index of the last log entry that survives from the lost cluster.
    pub kept_index: u64,
    pub cause: RecoveryCause,
    /// Stamp keys to trust in addition to the lost cluster's, since admission may use other keys now.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stamp_keys: Vec<StampKey>,
    /// If these are two people, they replace an owner in the recovered state, and review is turned on.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub root_admins: BTreeSet<Principal>,
    /// The recovered state loses the roles that these manifests no longer grant.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub declared_access: Option<DeclaredAccess>,
    /// Set for a restore to an earlier point, which loses the access that was revoked after it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub later_access: Option<Box<LaterAccess>>,
}

/// The access in the newest state of the lost cluster that its backups have.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct LaterAccess {
    /// Log index of that state.
    pub index: u64,
    /// Has every namespace that exists in it.
    pub grants: BTreeMap<NamespacePath, Grants>,
    pub identity: Identity,
    pub delegations: Delegations,
    pub revoked_api_keys: BTreeSet<String>,
    /// All stamp keys. One that was retired ends earlier than in the recovered state.
    pub stamp_keys: Vec<StampKey>,
}

/// Who can use one namespace, or hears of its changes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Grants {
    pub roles: RoleAssignments,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub temporary_roles: BTreeSet<TemporaryRole>,
    /// Whether `inherit: false` or `inheritRoles: false` keeps the ancestors' roles out.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub blocks_inherited_roles: bool,
    pub webhooks: Vec<WebhookTarget>,
}

impl Grants {
    pub fn of(namespace: &ConfigNamespace) -> Self {
        let governance = &namespace.settings.governance;
        Self {
            roles: governance.roles.clone(),
            temporary_roles: governance.temporary_roles.clone(),
            blocks_inherited_roles: !governance.gets_roles_from_above(),
            webhooks: namespace.settings.webhooks.clone(),
        }
    }
}

impl LaterAccess {
    pub(crate) fn root_admins(&self) -> &BTreeSet<Principal> {
        static NOBODY: BTreeSet<Principal> = BTreeSet::new();
        let root = self.grants.get(&NamespacePath::root());
        root.and_then(|root| root.roles.get(&Role::Admin)).unwrap_or(&NOBODY)
    }
}

/// The access that the manifests in Kubernetes grant when a recovery starts. The operator may be newer than the node
/// that reads this, so unknown fields are ignored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DeclaredAccess {
    /// The root admins of the `ConfmanCluster`, including its owner.
    pub root_admins: BTreeSet<Principal>,
    pub namespaces: Vec<DeclaredRoles>,
    pub logins: DeclaredLogins,
}

/// The ways to log in that `spec.identity` of the `ConfmanCluster` allows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DeclaredLogins {
    pub anonymous_reads: bool,
    pub issuer_urls: BTreeSet<String>,
    pub client_certificates: bool,
}

/// The roles in the spec of one `ConfigNamespace`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DeclaredRoles {
    pub path: NamespacePath,
    pub kubernetes_namespace: String,
    pub name: String,
    /// Whether the lost cluster had accepted the object. If not, it counts only if the recovered state has its claim.
    pub was_accepted: bool,
    pub roles: RoleAssignments,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub temporary_roles: BTreeSet<TemporaryRole>,
    /// Whether `inherit: false` or `inheritRoles: false` keeps the ancestors' roles out.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub blocks_inherited_roles: bool,
}

/// Adds root admins without approval. No route accepts this command: a node proposes it for whoever can write to its
/// data directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RecoverAdmins {
    pub admins: BTreeSet<Principal>,
    /// Shown to the root admins, and recorded in the audit log.
    pub reason: String,
}

impl RecoverAdmins {
    /// How long the remaining root admins have to reject it: longer than a weekend.
    pub const DELAY: Period = Period::from_secs(3 * 24 * 3600);
    pub(crate) const MAX_REASON_BYTES: usize = 512;
}

/// Makes every replica take a checkpoint at this entry, and compare its previous checkpoint to detect divergence.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct CompareReplicas {
    /// The previous checkpoint that a quorum of the members reported; `None` for the first comparison.
    pub agreed: Option<Checkpoint>,
    /// By node ID, the committed index up to which each member is known to have the log on disk. Any member can then
    /// detect that another one has lost data, if that one restarts with a shorter log.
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

/// Raises the cluster version. The leader proposes it once every member reports support for the new version. A binary
/// without that support stops at this log entry, so no member can be downgraded afterwards.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RaiseClusterVersion {
    /// The new cluster version. The command is a no-op unless this is higher than the current one.
    pub to: u16,
}
