//! The cluster-wide commands: bootstrap, governance, identity settings and stamp keys.

use serde::{Deserialize, Serialize};

use crate::cluster::{ClusterGovernance, StampKey};
use crate::delegation::Delegations;
use crate::identity::Identity;
use crate::ids::{ClusterId, Timestamp};
use crate::namespace::{HistoryRetention, Workflow};
use crate::principal::{Actor, Principal};
use crate::stamp::{GovernanceStatement, KeyRetirementStatement, Signed, StampKeyStatement};

/// Bootstraps the replicated state. The operator sends it once, authorized by a single-use bootstrap token.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct InitialiseCluster {
    /// UID of the `ConfmanCluster` object (a random UUID outside Kubernetes).
    pub cluster_id: ClusterId,
    pub kubernetes_namespace: String,
    pub name: String,
    /// Admins of `/`: at least one, at most 64.
    pub root_admins: Vec<Principal>,
    /// Workflow floor of `/`.
    pub workflow: Workflow,
    /// How long superseded versions are kept, unless a namespace overrides it. `None` keeps them forever.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub history_retention: Option<HistoryRetention>,
    /// Admission's first key. `None` only if nothing is ever stamped, as in `confman-node dev`.
    pub stamp_key: Option<StampKey>,
    /// How logins other than stamps are authenticated, and which logins count as people.
    #[serde(default)]
    pub identity: Identity,
    /// Which other Kubernetes namespaces may declare which paths.
    #[serde(default, skip_serializing_if = "Delegations::is_empty")]
    pub delegations: Delegations,
    /// The cluster version to start at, if 3 or later. `None` uses the lowest that the other fields need.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub initial_version: Option<u16>,
}

impl InitialiseCluster {
    pub(crate) fn starting_cluster_version(&self) -> u16 {
        let needed = self
            .identity
            .min_cluster_version()
            .max(self.workflow.min_cluster_version())
            .max(self.history_retention.map_or(1, HistoryRetention::min_cluster_version));
        needed.max(self.initial_version.unwrap_or(needed))
    }
}

/// Registers a stamp key that a current key has signed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RegisterStampKey {
    pub key: Signed<StampKeyStatement>,
}

/// Retires a stamp key immediately. Another current key must sign the retirement statement.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RetireStampKey {
    pub order: Signed<KeyRetirementStatement>,
}

/// Changes the cluster-wide governance from the `ConfmanCluster` object. A loosening opens a governance request on `/`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct GovernCluster {
    /// The complete desired governance.
    pub governance: ClusterGovernance,
    /// A root admin's stamp for the path `/` and the digest [`ClusterGovernance::digest`].
    pub stamp: Signed<GovernanceStatement>,
    /// If the change turns review on, it does so without waiting for the new root admins to approve it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_immediate: bool,
}

/// Changes the identity settings, through a governance request on `/`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct SetIdentity {
    /// The caller, who must be a root admin.
    pub actor: Actor,
    /// The complete new settings.
    pub identity: Identity,
}

/// Adds a stamp key that no current key has signed, through a request on `/` that a second admin must approve.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct AddStampKey {
    /// The caller, who must be a root admin logged in to a node directly.
    pub actor: Actor,
    pub key: StampKey,
}

/// Sets the log's time back to the leader's clock, once two root admins have sent it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ResetTime {
    pub actor: Actor,
    /// The caller's own clock, which must confirm the leader's.
    pub time: Timestamp,
}
