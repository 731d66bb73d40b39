//! Outgoing webhooks: a namespace's targets, the events that they subscribe to, and the replicated delivery queue. The
//! node does the sending.

mod address_class;
mod delivery;
mod headers;
mod health;
mod url;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use strum::VariantArray;

use crate::ids::{NamespacePath, Timestamp, text_conversions};

pub use address_class::{AddressClass, Network, ParseNetworkError, classify_address};
pub use delivery::{Delivery, DeliveryResult, DeliveryState, FailureCause};
pub use headers::WebhookHeaders;
pub use health::{TargetHealth, TargetState};
pub use url::{WebhookHost, WebhookUrl};

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WebhookError {
    #[error("{actual} webhook targets, the limit is {limit}")]
    TooMany { actual: usize, limit: usize },
    #[error("two webhook targets are named {name}")]
    DuplicateName { name: String },
    #[error("{what} {given:?} must be {shape}")]
    Shape {
        /// The kind of name, for the message.
        what: &'static str,
        /// The offending text, cut to 64 characters.
        given: String,
        /// The required form, in words.
        shape: &'static str,
    },
    /// An invalid or forbidden URL. The error omits the URL, which may contain a credential.
    #[error("the webhook url is refused: {detail}")]
    Url { detail: &'static str },
    #[error("{actual} headers, the limit is {limit}")]
    TooManyHeaders { actual: usize, limit: usize },
    /// An invalid or forbidden header. The error omits the value, which may be a credential.
    #[error("the header {name:?} is refused: {detail}")]
    Header { name: String, detail: &'static str },
}

/// A webhook that receives the events of a namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct WebhookTarget {
    /// Name of the webhook, unique in the namespace.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub name: TargetName,
    /// An `https` URL. `{secret}` in it is replaced by the token from the secret file.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub url: WebhookUrl,
    /// Payload format: `generic` (default), `slack` or `teams`.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(value_type = String, example = "generic"))]
    pub format: WebhookFormat,
    /// Event types to send: `submitted`, `approved`, `rejected`, `commented`, `published`, `rolledBack` and
    /// `rotationDue`. Default: all.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<String>))]
    pub events: BTreeSet<WebhookEvent>,
    /// Name of the secret file in each node's `--webhook-secrets-dir`.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub secret: SecretSource,
    /// Whether to also send the events of descendant namespaces.
    #[serde(default)]
    pub recursive: bool,
    /// Extra HTTP headers: at most 16.
    #[serde(default, skip_serializing_if = "WebhookHeaders::is_empty")]
    #[cfg_attr(feature = "openapi", schema(value_type = BTreeMap<String, String>))]
    pub headers: WebhookHeaders,
    /// Whether messages about requests include old and new values; secrets are never included. Default: true in a
    /// cluster created at cluster version 3 or later, false in an upgraded one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub values: Option<bool>,
}

impl WebhookTarget {
    pub(crate) const MAX_PER_NAMESPACE: usize = 16;

    /// Checks the number of targets and that their names are unique.
    ///
    /// # Errors
    /// [`WebhookError::TooMany`] and [`WebhookError::DuplicateName`].
    pub fn validate_targets(targets: &[Self]) -> Result<(), WebhookError> {
        if targets.len() > Self::MAX_PER_NAMESPACE {
            return Err(WebhookError::TooMany {
                actual: targets.len(),
                limit: Self::MAX_PER_NAMESPACE,
            });
        }
        let mut names = BTreeSet::new();
        match targets.iter().find(|target| !names.insert(&target.name)) {
            Some(target) => Err(WebhookError::DuplicateName {
                name: target.name.to_string(),
            }),
            None => Ok(()),
        }
    }

    /// Returns whether the URL or a header contains the placeholder for the token in the secret file.
    pub fn has_secret_placeholder(&self) -> bool {
        self.url.has_secret_placeholder() || self.headers.has_secret_placeholder()
    }

    pub fn subscribes_to(&self, event: WebhookEvent) -> bool {
        self.events.is_empty() || self.events.contains(&event)
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum WebhookFormat {
    /// Confman's own documented JSON.
    #[default]
    Generic,
    /// A message for an incoming webhook of Slack.
    Slack,
    /// An Adaptive Card for a workflow of Microsoft Teams.
    Teams,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, VariantArray)]
#[serde(rename_all = "camelCase")]
pub enum WebhookEvent {
    /// A publish request waits for review.
    Submitted,
    Approved,
    Rejected,
    /// A new value, or a deletion, was published. A rollout may still withhold it.
    Published,
    /// An earlier value was published again.
    RolledBack,
    /// A live value is older than its schema allows.
    RotationDue,
    /// A publish request got a comment.
    Commented,
    /// A rollout waits for a publisher. It is subscribed to and queued as [`Self::Submitted`], which is how stored
    /// settings and outboxes name it.
    #[serde(skip)]
    RolloutWaiting,
}

impl WebhookEvent {
    /// The `type` field of a generic payload for this event. Receivers rely on these names, so they must not change.
    pub const fn payload_type(self) -> &'static str {
        match self {
            Self::Submitted => "confman.publish-request.submitted",
            Self::Approved => "confman.publish-request.approved",
            Self::Rejected => "confman.publish-request.rejected",
            Self::Commented => "confman.publish-request.commented",
            Self::Published => "confman.config.published",
            Self::RolledBack => "confman.config.rolled-back",
            Self::RotationDue => "confman.config.rotation-due",
            Self::RolloutWaiting => "confman.rollout.waiting",
        }
    }
}

/// Name of a target: 1 to 63 of `[a-z0-9-]`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct TargetName(String);

impl TargetName {
    pub fn parse(text: &str) -> Result<Self, WebhookError> {
        let inner = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
        if (1..=63).contains(&text.len()) && text.bytes().all(inner) {
            Ok(Self(text.to_owned()))
        } else {
            let shape = "1 to 63 lower-case letters, digits or dashes";
            Err(name_format_error("webhook target name", text, shape))
        }
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }
}

/// The name of a file in the webhook secrets directory. The secret itself is never replicated.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct SecretSource(String);

impl SecretSource {
    /// Parses a file name. Separators and a leading dot are rejected, so it cannot escape its directory.
    pub fn parse(text: &str) -> Result<Self, WebhookError> {
        let edge = |byte: &u8| byte.is_ascii_alphanumeric();
        let inner = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'_' | b'-');
        let is_name = (1..=63).contains(&text.len())
            && text.as_bytes().first().is_some_and(edge)
            && text.as_bytes().last().is_some_and(edge)
            && text.bytes().all(inner);
        if is_name {
            Ok(Self(text.to_owned()))
        } else {
            let shape = "1 to 63 letters, digits, dots, dashes or underscores, with a letter or digit at each end";
            Err(name_format_error("webhook secret name", text, shape))
        }
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }
}

text_conversions!(WebhookError: TargetName, SecretSource);

fn name_format_error(what: &'static str, given: &str, shape: &'static str) -> WebhookError {
    WebhookError::Shape {
        what,
        given: given.chars().take(64).collect(),
        shape,
    }
}

/// Creates the deliveries for `event`, all due at `at`.
///
/// `lineage` is the event's namespace and its existing ancestors, nearest first, each with its targets. An ancestor's
/// targets count only if they are recursive. The caller must end the lineage at the first namespace that
/// does not inherit roles: the ancestors' roles do not apply there, so their targets must not be notified either.
pub fn deliveries_for<'a>(
    lineage: impl IntoIterator<Item = (&'a NamespacePath, &'a [WebhookTarget])>,
    event: WebhookEvent,
    event_id: &str,
    at: Timestamp,
) -> Vec<Delivery> {
    deliveries_to(lineage, |target| target.subscribes_to(event), event, event_id, at)
}

/// Like [`deliveries_for`], for the outcome of a rollout. It is queued as [`WebhookEvent::Published`], and the node
/// tells the two apart by the audit event.
///
/// Only targets for all events get it. Stored settings name no event for it, and a
/// receiver of `published` alone may take every message for a publish.
pub(crate) fn deliveries_for_outcome<'a>(
    lineage: impl IntoIterator<Item = (&'a NamespacePath, &'a [WebhookTarget])>,
    event_id: &str,
    at: Timestamp,
) -> Vec<Delivery> {
    let wants_all = |target: &WebhookTarget| target.events.is_empty();
    deliveries_to(lineage, wants_all, WebhookEvent::Published, event_id, at)
}

fn deliveries_to<'a>(
    lineage: impl IntoIterator<Item = (&'a NamespacePath, &'a [WebhookTarget])>,
    is_subscribed: impl Fn(&WebhookTarget) -> bool,
    event: WebhookEvent,
    event_id: &str,
    at: Timestamp,
) -> Vec<Delivery> {
    let mut deliveries = Vec::new();
    for (distance, (namespace, targets)) in lineage.into_iter().enumerate() {
        let subscribed = targets
            .iter()
            .filter(|target| (distance == 0 || target.recursive) && is_subscribed(target));
        deliveries.extend(subscribed.map(|target| Delivery::new(namespace, &target.name, event, event_id, at)));
    }
    deliveries
}
