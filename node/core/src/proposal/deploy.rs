//! The operator's commands on deploys.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::digest::Digest;
use crate::ids::{ConfigKey, NamespacePath};
use crate::rollout::Batch;
use crate::value::ConfigValue;
use crate::verdict::Verdict;

/// Publishes a deploy's edit of a `ConfigMap` without review.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct PublishDeploy {
    pub namespace: NamespacePath,
    pub config_map: String,
    /// 12 hex digits. Repeating an accepted ID changes nothing.
    pub id: String,
    /// The Kubernetes user, as the operator reports it.
    pub user: Option<String>,
    /// Empty if the deploy changes nothing, so that only its ID is recorded.
    pub changes: BTreeMap<ConfigKey, DeployedValue>,
    /// True if the pods have the values already.
    pub is_applied: bool,
    /// True if a stage restarts a workload that gets the values over HTTP, or from another `ConfigMap`.
    ///
    /// An operator of release 0.7 leaves it out. It would take a staged deploy back from the `ConfigMap`, so none is staged.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub has_other_readers: Option<bool>,
    pub verdict: Option<Verdict>,
}

impl PublishDeploy {
    pub fn values(&self) -> impl Iterator<Item = (&ConfigKey, Option<&ConfigValue>)> {
        self.changes.iter().map(|(key, change)| (key, change.value.as_ref()))
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DeployedValue {
    /// Digest of the file that the deploy was merged into; `None` if there was none.
    pub before: Option<Digest>,
    /// `None` deletes the key.
    pub value: Option<ConfigValue>,
}

/// Undoes a deploy that is still rolling out, or fails it if it cannot be undone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct WithdrawDeploy {
    pub namespace: NamespacePath,
    pub id: String,
    /// At most 2 KiB.
    pub cause: String,
    /// The leader's verdict on the undo.
    pub verdict: Option<Verdict>,
    /// The running changes that the leader has found valid without the deploy.
    pub batch: Option<Batch>,
}
