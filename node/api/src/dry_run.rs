//! What an action would do: the response to `dryRun=true` of an undo, a rollback, an activation or a decision on a
//! rollout.

use confman_core::digest::Digest;
use confman_core::ids::{ConfigKey, NamespacePath};
use confman_core::warning::Warning;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::activity::ActivityValue;
use crate::delivery::{ActionNeeds, DeliveryState};

/// The result of applying an action to a state that is thrown away.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct DryRunView {
    /// Send it as the action's `digest` parameter, which is then refused if it would do anything else.
    #[schema(value_type = String)]
    pub digest: Digest,
    /// Who else must agree before it takes effect.
    pub needs: ActionNeeds,
    /// With `needs: approvals`: at least how many.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub approvals: Option<usize>,
    /// True if the action leaves an open request. For a new one, the rest describes its publication, unless that is not
    /// possible now.
    pub is_request: bool,
    /// Where the change is afterwards, if a rollout has not finished with it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delivery: Option<DeliveryState>,
    /// With `delivery: RollingOut`: the name of the stage.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stage: Option<String>,
    /// The published values, which people read, and applications once no rollout withholds them.
    pub published: AudienceView,
    /// What applications get right after the action: in its namespace, and in up to five descendants whose rollouts it
    /// changes.
    pub applications: Vec<AudienceView>,
    /// Likely mistakes in a rollback.
    pub warnings: Vec<Warning>,
}

/// Readers who all get the same values.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct AudienceView {
    /// The namespace whose effective view they read.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// The stages that add them to a rollout. Empty for those who get a change last, or for everyone.
    pub stages: Vec<String>,
    /// True for the pods that use a `ConfigMap` with a rollout, where the namespace has none for HTTP readers.
    pub uses_config_map: bool,
    /// True if a rollout keeps a published value of `keys` from them afterwards.
    pub is_withheld: bool,
    /// The keys that the action is about, and any other whose value it changes for them.
    pub keys: Vec<ServedKeyView>,
    /// How many more keys there are. Their values are too large to list.
    pub more_keys: usize,
}

/// The effective value of a key that some readers get before and after an action.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ServedKeyView {
    /// Name of the key.
    #[schema(value_type = String)]
    pub key: ConfigKey,
    /// Absent if they have no value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<ActivityValue>,
    /// Absent if they get no value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<ActivityValue>,
    /// True if they keep their value. Two versions of a secret are not compared.
    pub is_unchanged: bool,
}
