//! Bodies for expiring requests and standby changes.

use confman_core::ids::{Period, RequestId, StandbyName, Timestamp};
use confman_core::publish_request::PublishRequest;
use garde::Validate;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The state of an expiring request, a standby change or an activation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct TemporaryView {
    /// How long the change lasts once published. For a standby change, the longest activation.
    #[schema(value_type = String, example = "1h")]
    pub duration: Period,
    /// When the published change is or was to be taken back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub expires_at: Option<Timestamp>,
    /// Name of the standby change that the request is, or activates.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub standby: Option<StandbyName>,
    /// For a standby change: when it can no longer be activated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub available_until: Option<Timestamp>,
    /// For a standby change: ID of its last activation, which may have ended.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub activation: Option<RequestId>,
    /// For an activation: ID of its standby change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub activates: Option<RequestId>,
    /// For an activation: whether a reader has its values, or can still get them. For a standby change that is read or
    /// listed: whether that holds for any activation of its name in its namespace.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub is_active: Option<bool>,
    /// Why the standby change cannot be activated, or the expired change cannot be taken back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
}

impl TemporaryView {
    /// Returns `None` for a request whose values stay.
    pub fn from_request(request: &PublishRequest) -> Option<Self> {
        Some(Self {
            duration: request.options.expires_after?,
            expires_at: request.expires_at(),
            standby: request.options.standby,
            available_until: request.available_until(),
            activation: request.last_activation().cloned(),
            activates: request.activates().cloned(),
            is_active: request.activates().map(|_| request.awaits_expiry()),
            failure: request.failure().map(str::to_owned),
        })
    }
}

/// Request to activate a standby change, or to end its activation.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema, Validate)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[garde(allow_unvalidated)]
pub struct ActivationBody {
    /// How long the values stay. Default: the longest that was approved.
    #[serde(rename = "for", default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, pattern = "^([0-9]+[dhms])+$", example = "30m")]
    pub duration: Option<Period>,
    /// Ends every activation of this name in the namespace now, instead. Sent to an activation, it ends only that one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub end: bool,
    /// The reason, for the audit log: at most 2 KiB.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub comment: Option<String>,
}
