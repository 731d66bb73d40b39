//! Commands about the cluster as a whole: how it begins, who can log in, and whose stamps it trusts.

use serde::{Deserialize, Serialize};

use crate::cluster::{ClusterGovernance, StampKey};
use crate::delegation::Delegations;
use crate::identity::Identity;
use crate::ids::ClusterId;
use crate::namespace::{HistoryRetention, Workflow};
use crate::principal::{Actor, Principal};
use crate::stamp::{GovernanceStatement, KeyRetirementStatement, Signed, StampKeyStatement};

/// Bootstraps the state with what the operator's one-use token authorised.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct InitialiseCluster {
    /// UID of the `ConfmanCluster` object (a random UUID outside Kubernetes).
    pub cluster_id: ClusterId,
    /// Kubernetes namespace of the `ConfmanCluster`.
    pub kubernetes_namespace: String,
    /// Name of the `ConfmanCluster`.
    pub name: String,
    /// Admins of `/`: at least one, at most 64.
    pub root_admins: Vec<Principal>,
    /// Workflow floor of `/`.
    pub workflow: Workflow,
    /// How long superseded versions stay where no namespace says it; none: for ever.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub history_retention: Option<HistoryRetention>,
    /// First key of the admission service; none only where nothing is ever stamped (`confman-node dev`).
    pub stamp_key: Option<StampKey>,
    /// What can authenticate a person besides a stamp, and who is one.
    #[serde(default)]
    pub identity: Identity,
    /// Which other Kubernetes namespaces may declare which paths.
    #[serde(default, skip_serializing_if = "Delegations::is_empty")]
    pub delegations: Delegations,
    /// The cluster version to start at, from 3 on; none: the lowest that the other fields need.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub initial_version: Option<u16>,
}

impl InitialiseCluster {
    /// The cluster version that it needs, and that the cluster begins at.
    pub fn cluster_version(&self) -> u16 {
        let needed = self.identity.cluster_version().max(self.workflow.cluster_version());
        needed.max(self.initial_version.unwrap_or(needed))
    }
}

/// Adds `key`, vouched for by the current key that signed the statement.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RegisterStampKey {
    /// The new key, signed by a current one.
    pub key: Signed<StampKeyStatement>,
}

/// Ends a stamp key now, on the order of another, current one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RetireStampKey {
    /// Names the key.
    pub order: Signed<KeyRetirementStatement>,
}

impl RetireStampKey {
    /// The cluster version that it needs.
    pub const CLUSTER_VERSION: u16 = 2;
}

/// Changes what governs the cluster as a whole, from its `ConfmanCluster` object. What loosens it becomes a request on `/`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct GovernCluster {
    /// All of it.
    pub governance: ClusterGovernance,
    /// Who asked for it: an admin of `/`. Its path is `/`, its digest [`ClusterGovernance::digest`].
    pub stamp: Signed<GovernanceStatement>,
}

/// Changes what can authenticate a person. Other than adding an alias it becomes a request on `/`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct SetIdentity {
    /// Who: an admin of `/`.
    pub actor: Actor,
    /// All of it.
    pub identity: Identity,
}

/// Adds a stamp key that none of the present ones has signed. It becomes a request on `/`, which another admin decides.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct AddStampKey {
    /// Who: an admin of `/`, logged in to a node.
    pub actor: Actor,
    /// The key.
    pub key: StampKey,
}
