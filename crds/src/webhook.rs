//! Settings of the webhooks that notify external services of a namespace's events.

use std::collections::BTreeMap;

use garde::Validate;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A receiver of the namespace's events; see `docs/guides/webhooks.md`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
#[garde(allow_unvalidated)]
pub struct Webhook {
    /// Name of the webhook, unique in the namespace.
    #[schemars(regex(pattern = r"^[a-z0-9-]+$"))]
    #[garde(length(chars, min = 1, max = 63))]
    pub name: String,
    /// The https URL that receives the events; its host must have a public address. `{secret}` in the path or query is
    /// replaced by the Secret's `token`.
    #[garde(length(chars, min = 1, max = 2048))]
    pub url: String,
    /// Payload format. The CRD shows the text of [`WebhookFormat`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub format: Option<WebhookFormat>,
    /// Event types to send. Default: all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(extend("x-kubernetes-list-type" = "set"))]
    #[garde(length(max = 7))]
    pub events: Vec<WebhookEvent>,
    /// Secret in the same Kubernetes namespace, labelled `confman.io/use: webhook`. Its entries are `key` (one to four
    /// signing keys, one per line, each `whsec_` followed by base64), `namespace` (the only config namespace that may
    /// use the Secret) and `token` (the value of `{secret}`, if that is used).
    #[garde(dive)]
    pub secret_ref: WebhookSecretRef,
    /// Also send the events of descendant namespaces. Default: false.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub recursive: Option<bool>,
    /// Extra HTTP headers: at most 16. `{secret}` in a value is replaced by the Secret's `token`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend(
        "maxProperties" = 16,
        "additionalProperties" = {"type": "string", "minLength": 1, "maxLength": 1024}
    ))]
    pub headers: BTreeMap<String, String>,
    /// Whether messages about requests include old and new values; secrets are never included. Default: the cluster's
    /// default, which is true in a new cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub values: Option<bool>,
}

/// A webhook's Secret. Its entries are `key` (one to four signing keys, one per line, each `whsec_` followed by
/// base64), `namespace` (the only config namespace that may use the Secret) and, if the URL or a header
/// contains `{secret}`, `token`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, Validate)]
#[serde(rename_all = "camelCase")]
pub struct WebhookSecretRef {
    /// Name of the Secret.
    #[schemars(regex(pattern = r"^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$"))]
    #[garde(length(chars, min = 1, max = 253))]
    pub name: String,
}

/// Payload format: `generic` (Confman's JSON), `slack` or `teams`. Default: `generic`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum WebhookFormat {
    /// Confman's own JSON.
    Generic,
    /// A Slack message.
    Slack,
    /// A Microsoft Teams message.
    Teams,
}

/// A type of event that a webhook can subscribe to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum WebhookEvent {
    /// A request was submitted and awaits review.
    Submitted,
    /// An approval was counted.
    Approved,
    /// A request was rejected.
    Rejected,
    /// A value was published or deleted. A rollout may still withhold the change.
    Published,
    /// An earlier value was published again.
    RolledBack,
    /// A value is older than its schema allows, and should be rotated.
    RotationDue,
    /// A request got a comment.
    Commented,
}
