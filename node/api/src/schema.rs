//! Response types for stored JSON Schemas, and for the dry run of binding a schema to a namespace.

use confman_core::access_loss::AccessLoss;
use confman_core::ids::{ConfigKey, NamespacePath, RequestId, Timestamp};
use confman_core::principal::Principal;
use confman_core::schema::Violation;
use confman_core::state::StoredSchema;
use confman_core::warning::Warning;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use utoipa::ToSchema;

/// One revision of a stored schema.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct SchemaView {
    /// Path of the schema under `/schemas`.
    #[schema(value_type = String)]
    pub path: NamespacePath,
    /// Revision of the schema, counted from 1.
    pub revision: u64,
    /// The JSON Schema itself: an object, `true` or `false`.
    #[schema(value_type = Value)]
    pub schema: Box<RawValue>,
    /// The principal that stored this revision.
    #[schema(value_type = String)]
    pub stored_by: Principal,
    /// Time at which this revision was stored.
    #[schema(value_type = String, format = DateTime)]
    pub stored_at: Timestamp,
}

impl SchemaView {
    /// Builds the view of `stored`. Returns `None` if its text is not JSON, which means a corrupt record.
    pub fn from_stored(stored: StoredSchema) -> Option<Self> {
        let StoredSchema {
            reference,
            text,
            stored_by,
            stored_at,
            team_path: _,
        } = stored;
        Some(Self {
            path: reference.path,
            revision: reference.revision,
            schema: RawValue::from_string(text).ok()?,
            stored_by,
            stored_at,
        })
    }
}

/// A stored schema in a listing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct SchemaItem {
    /// Path of the schema under `/schemas`.
    #[schema(value_type = String)]
    pub path: NamespacePath,
    /// The latest revision that the caller may read.
    pub revision: u64,
    /// The admins of the nearest namespace at or above this path may change and delete the schema.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
}

/// The result of storing a schema.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct SchemaWrittenView {
    /// Path of the schema under `/schemas`.
    #[schema(value_type = String)]
    pub path: NamespacePath,
    /// The revision that was stored.
    pub revision: u64,
}

/// What a change of settings would do. For a schema, the violations that it would cause if it were bound.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct SchemaReport {
    /// Violations by the current live values. Those values stay live; only changes that introduce a violation are
    /// rejected.
    #[schema(value_type = Vec<Object>)]
    pub live: Vec<Violation>,
    /// Open publish requests that violate the schema, and so could no longer be published.
    pub requests: Vec<BrokenRequestView>,
    /// The keywords that would not apply, the standby changes that would return to review, the requests that would be
    /// withdrawn, and the rules that nobody could meet.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<Warning>,
    /// Who would lose access to the namespace, the caller first. Only the caller's groups are known, so anyone else may
    /// keep through a group what they lose by name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub access_losses: Vec<AccessLossView>,
}

/// Someone whom a change of settings leaves a weaker role, or no access to secrets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct AccessLossView {
    /// The user, group, service account or API key.
    #[schema(value_type = String)]
    pub subject: Principal,
    /// Their strongest role now, own or inherited.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub role: Option<String>,
    /// Their strongest role afterwards. Absent if they have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub remaining_role: Option<String>,
    /// Whether they can read secrets now, and not afterwards.
    pub loses_secrets: bool,
    /// Whether they lose nothing until the change is approved.
    pub waits_for_approval: bool,
}

impl AccessLossView {
    /// Describes `loss` for a response.
    pub fn new(loss: AccessLoss, waits_for_approval: bool) -> Self {
        let AccessLoss { subject, before, after } = loss;
        Self {
            subject,
            role: before.role.map(|role| role.to_string()),
            remaining_role: after.role.map(|role| role.to_string()),
            loses_secrets: before.reads_secrets && !after.reads_secrets,
            waits_for_approval,
        }
    }
}

/// An open request that a schema would block.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct BrokenRequestView {
    /// ID of the request.
    #[schema(value_type = String)]
    pub id: RequestId,
    /// The request's key; for a change set, its first key.
    #[schema(value_type = String)]
    pub key: ConfigKey,
    /// The violations that the request would cause.
    #[schema(value_type = Vec<Object>)]
    pub violations: Vec<Violation>,
}
