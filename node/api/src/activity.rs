//! The activity feed: the changes in a subtree, with their authors, approvers, and old and new values.

use confman_core::audit::AuditAction;
use confman_core::ids::{ConfigKey, NamespacePath, RequestId, Timestamp};
use confman_core::principal::Principal;
use confman_core::value::ValueType;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use utoipa::ToSchema;

use crate::audit::OmissionReason;
use crate::delivery::DeliveryView;
use crate::diff::{SettingsDiffView, present};

/// One atomic change to a namespace's values or settings.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ActivityView {
    /// Log index of the change. If a page ends within a change, the next page repeats it with the remaining keys.
    pub index: u64,
    /// When the change took effect.
    #[schema(value_type = String)]
    pub time: Timestamp,
    /// `config.published`, `config.unreviewed`, `config.rolled-back`, `namespace.updated` or `entry.described`.
    #[schema(value_type = String)]
    pub action: AuditAction,
    /// The namespace in which the change was made.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// True if the change is listed only because a namespace in the subtree inherits it.
    pub inherited: bool,
    /// The requester, or whoever wrote, rolled back or undid.
    #[schema(value_type = String)]
    pub author: Principal,
    /// Who approved the change, in Confman or on a pull request. Empty for an undo.
    #[schema(value_type = Vec<String>)]
    pub approvers: Vec<Principal>,
    /// The author's reason. Absent if the caller may not read `namespace`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// If this is a step of a rollout: what happened, for people. Absent if the caller may not read `namespace`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rollout_step: Option<String>,
    /// The request that was published or undone. Absent if the caller may not read `namespace`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request: Option<ActivityRequest>,
    /// The old and new settings. Absent if the caller may not read `namespace`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub settings: Option<SettingsDiffView>,
    /// The changed keys, in the request's order. Only `config.` actions have values.
    pub keys: Vec<ActivityKey>,
    /// Where the change is on its way to applications. Present for changes of values.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delivery: Option<DeliveryView>,
}

/// The publish request behind a change.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ActivityRequest {
    /// ID of the request.
    #[schema(value_type = String)]
    pub id: RequestId,
    /// Name of its `PublishRequest` object, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// End of its undo window, while that is open.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub undo_until: Option<Timestamp>,
    /// True if it has been undone.
    pub undone: bool,
}

/// What a change did to one key.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ActivityKey {
    /// Name of the key.
    #[schema(value_type = String)]
    pub key: ConfigKey,
    /// The own or inherited value before; absent if there was none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<ActivityValue>,
    /// The own or inherited value after; absent if there was none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<ActivityValue>,
    /// True if the key has been written or deleted again since.
    pub replaced: bool,
}

/// The old or new value of a key.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
pub struct ActivityValue {
    /// The namespace that stores the value.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// Version of the key in `namespace`.
    pub version: u64,
    /// The value, as any JSON; a binary value is a base64 string.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "present")]
    #[schema(value_type = Option<Value>)]
    pub value: Option<Box<RawValue>>,
    /// Type of `value`.
    #[serde(rename = "type", default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub value_type: Option<ValueType>,
    /// Why `value` and `type` are absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub omitted: Option<OmissionReason>,
    /// True if the value was erased. It is then omitted as a secret.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub erased: bool,
}
