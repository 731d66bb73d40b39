//! The `:webhooks` sub-resource of a namespace: the webhook targets and their delivery status, for admins. It never
//! contains secrets or the targets' responses.

use confman_core::ids::Timestamp;
use confman_core::webhook::{TargetHealth, TargetState};
use garde::Validate;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub use confman_core::webhook::{
    AddressClass, Network, SecretSource, TargetName, WebhookError, WebhookEvent, WebhookFormat, WebhookHeaders,
    WebhookHost, WebhookTarget, WebhookUrl, classify_address,
};

/// The webhooks of one namespace. A response can be sent back unchanged in a PUT, which ignores `status`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Validate)]
#[schema(as = Webhooks)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[garde(allow_unvalidated)]
pub struct WebhooksView {
    /// The targets as configured.
    pub webhooks: Vec<WebhookTarget>,
    /// The delivery status of each target, in the same order.
    #[serde(default)]
    pub status: Vec<WebhookStatusView>,
}

/// The delivery status of one webhook target.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = WebhookStatus)]
#[serde(rename_all = "camelCase")]
pub struct WebhookStatusView {
    /// Name of the target.
    #[schema(value_type = String)]
    pub name: TargetName,
    /// The configured URL, in which `{secret}` stands for the token.
    #[schema(value_type = String)]
    pub url: WebhookUrl,
    /// State after the last attempt: `untried`, `healthy`, `failing`, or `gone` if the target responded with 410.
    #[schema(value_type = String)]
    pub state: TargetState,
    /// Time of the first of the current consecutive failures.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub failing_since: Option<Timestamp>,
    /// Number of consecutive failed attempts.
    pub failures_in_a_row: u32,
    /// Number of unfinished deliveries.
    pub pending: u64,
    /// Number of successful deliveries.
    pub delivered: u64,
    /// Number of abandoned deliveries, including those dropped immediately because too many were pending.
    pub dead: u64,
    /// Time of the last attempt; absent before the first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub last_attempt_at: Option<Timestamp>,
    /// Human-readable result of the last attempt.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_result: Option<String>,
}

impl WebhookStatusView {
    /// Builds the status of `target` from its health record.
    pub fn new(target: &WebhookTarget, health: &TargetHealth) -> Self {
        let TargetHealth {
            namespace: _,
            target: _,
            waiting,
            delivered,
            dead,
            failures_in_a_row,
            last_attempt_at,
            last_result,
            failing_since,
        } = health;
        Self {
            name: target.name.clone(),
            url: target.url.clone(),
            state: health.state(),
            failing_since: *failing_since,
            failures_in_a_row: *failures_in_a_row,
            pending: *waiting,
            delivered: *delivered,
            dead: *dead,
            last_attempt_at: *last_attempt_at,
            last_result: last_result.map(|result| result.to_string()),
        }
    }
}
