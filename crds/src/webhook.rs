//! Webhooks: who is told what happens in a namespace.

use std::collections::BTreeMap;

use garde::Validate;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Where events of a namespace are sent; see `docs/guides/webhooks.md`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
#[garde(allow_unvalidated)]
pub struct Webhook {
    /// Its name, unique in the namespace.
    #[schemars(regex(pattern = r"^[a-z0-9-]+$"))]
    #[garde(length(chars, min = 1, max = 63))]
    pub name: String,
    /// An https URL of a public address; `{secret}` in its path or query stands for the token in the Secret.
    #[garde(length(chars, min = 1, max = 2048))]
    pub url: String,
    /// How a message is written: `generic` when not given.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub format: Option<WebhookFormat>,
    /// What is sent; everything when not given.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "set"))]
    #[garde(length(max = 6))]
    pub events: Vec<WebhookEvent>,
    /// What messages are signed with: a Secret in the same Kubernetes namespace with the label `confman.io/use: webhook`.
    #[garde(dive)]
    pub secret_ref: WebhookSecretRef,
    /// True: also for the namespaces below.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recursive: Option<bool>,
    /// Further headers of each message: at most 16. `{secret}` in a value stands for the token in the Secret.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend(
        "maxProperties" = 16,
        "additionalProperties" = {"type": "string", "minLength": 1, "maxLength": 1024}
    ))]
    pub headers: BTreeMap<String, String>,
}

/// A Secret with the entry `namespace`, the path that it may be used for, also below; the entry `key`, one to four lines
/// `whsec_` and base64; and where URL or headers want it the entry `token`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct WebhookSecretRef {
    /// Its name.
    #[schemars(regex(pattern = r"^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$"))]
    #[garde(length(chars, min = 1, max = 253))]
    pub name: String,
}

/// How a message is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum WebhookFormat {
    /// Confman's own JSON.
    Generic,
    /// For Slack.
    Slack,
    /// For Microsoft Teams.
    Teams,
}

/// What is told.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum WebhookEvent {
    /// A request waits for review.
    Submitted,
    /// An approval was counted.
    Approved,
    /// A request was rejected.
    Rejected,
    /// A value went live, or was deleted.
    Published,
    /// An earlier value went live again.
    RolledBack,
    /// A value is older than its schema allows.
    RotationDue,
}
