//! The server-sent events of a watch: their names and payloads.

use confman_core::audit::AuditEvent;
use confman_core::digest::Digest;
use confman_core::ids::{ConfigKey, NamespacePath, RequestId, Timestamp};
use confman_core::principal::Principal;
use confman_core::publish_request::RequestState;
use confman_core::value::ValueType;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use strum::VariantArray;
use utoipa::ToSchema;

use crate::diff::present;

pub use confman_core::audit::AuditAction;

/// Media type of a stream (HTML Living Standard, section 9.2, server-sent events).
pub const EVENT_STREAM: &str = "text/event-stream";
/// Name of the first event of a stream; see [`ReadyView`].
pub const READY_EVENT: &str = "ready";
/// Name of the event that says that changes may have been missed; see [`ResetView`].
pub const RESET_EVENT: &str = "reset";
/// Name of the event after the last value of a change set; see [`ChangeSetEndView`].
pub const CHANGE_SET_END_EVENT: &str = "change-set-end";
/// Name of the workflow event for a comment.
pub const COMMENT_EVENT: &str = "comment";
/// Name of the last event of a stream; see [`ClosedView`].
pub const CLOSED_EVENT: &str = "closed";

/// The category of a change. Its name is also the event name, and a value of the `types` parameter.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    strum::Display,
    strum::VariantNames,
    VariantArray,
)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "kebab-case")]
pub enum ChangeKind {
    /// A value was published or deleted.
    Values,
    /// A publish request or a draft changed, or a value became due for rotation.
    Workflow,
    /// A namespace's settings, a key's metadata, a schema, an API key or the cluster's settings changed.
    Governance,
}

impl ChangeKind {
    /// All kinds, in declaration order.
    pub const ALL: [Self; 3] = *Self::VARIANTS.as_array().expect("one per variant");

    /// Returns the name used on the wire.
    pub const fn name(self) -> &'static str {
        <Self as strum::VariantNames>::VARIANTS[self as usize]
    }

    /// Parses a kind's name, or returns `None` if it is unknown.
    pub fn parse(text: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.name() == text)
    }

    /// Returns the kind of change that an audit action belongs to.
    pub const fn from_action(action: AuditAction) -> Self {
        match action {
            AuditAction::ConfigPublished | AuditAction::ConfigUnreviewed | AuditAction::ConfigRolledBack => {
                Self::Values
            }
            AuditAction::RequestSubmitted
            | AuditAction::RequestApproved
            | AuditAction::RequestRejected
            | AuditAction::RequestWithdrawn
            | AuditAction::RequestSuperseded
            | AuditAction::RequestCommented
            | AuditAction::DraftUpdated
            | AuditAction::DraftDeleted
            | AuditAction::RotationDue => Self::Workflow,
            AuditAction::ClusterInitialised
            | AuditAction::ClusterRecovered
            | AuditAction::StampKeyRegistered
            | AuditAction::NamespaceCreated
            | AuditAction::NamespaceUpdated
            | AuditAction::NamespaceReleased
            | AuditAction::NamespaceDeleted
            | AuditAction::EntryDescribed
            | AuditAction::SchemaStored
            | AuditAction::IdentityUpdated
            | AuditAction::ClusterGoverned
            | AuditAction::ApiKeyIssued
            | AuditAction::Unknown
            | AuditAction::ApiKeyRevoked => Self::Governance,
        }
    }
}

/// The payload of a change event. The event's `id` is the change's log position, `INDEX.SEQ`.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct ChangeView {
    /// The audit action, such as `config.published`.
    #[schema(value_type = String, example = "config.published")]
    pub action: AuditAction,
    /// The namespace in which the change happened.
    #[schema(value_type = String, example = "/teams/payments")]
    pub namespace: NamespacePath,
    /// The changed key, if the change concerns one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "rate-limit")]
    pub key: Option<ConfigKey>,
    /// The version that was published.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<u64>,
    /// Digest of the published value, or of the governance that took effect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub digest: Option<Digest>,
    /// The publish request that the change belongs to, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request: Option<ChangedRequest>,
    /// Time of the change.
    #[schema(value_type = String, format = DateTime)]
    pub time: Timestamp,
    /// The principal that made the change. Sent only to the operator.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(ignore)]
    pub actor: Option<Principal>,
    /// Type of `value`.
    #[serde(default, rename = "type", skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub value_type: Option<ValueType>,
    /// The published value: any JSON, binary as a base64 string. Present with `values=true`, unless it is sensitive or
    /// larger than the limit `watch-value`.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "present")]
    #[schema(value_type = Option<Value>)]
    pub value: Option<Box<RawValue>>,
}

/// The request that a change belongs to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ChangedRequest {
    /// ID of the request.
    #[schema(value_type = String)]
    pub id: RequestId,
    /// State of the request after the change.
    #[schema(value_type = String, example = "PendingReview")]
    pub state: RequestState,
    /// For a value published by a change set: how many more values of that set follow, regardless of the watch's
    /// filters.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub remaining: Option<u32>,
}

/// Marks that all values of a change set have been sent, so that a cache built from the stream is consistent again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ChangeSetEndView {
    /// Namespace of the change set's keys.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// ID of the change set's publish request.
    #[schema(value_type = String)]
    pub request: RequestId,
}

impl ChangeView {
    /// Builds the watcher's view of `event`, without its actor, comment or value.
    pub fn from_event(event: &AuditEvent) -> Self {
        // Hide the version and digest of a change that is only proposed.
        let is_in_effect = ChangeKind::from_action(event.action) != ChangeKind::Workflow;
        let change = event.change.as_ref().filter(|_| is_in_effect);
        Self {
            action: event.action,
            namespace: event.resource.namespace.clone(),
            key: event.resource.key.clone(),
            version: change.and_then(|change| change.new_version),
            digest: change.and_then(|change| change.new_digest),
            request: event.workflow.as_ref().map(|workflow| ChangedRequest {
                id: workflow.request_id.clone(),
                state: workflow.state,
                remaining: workflow
                    .set_size
                    .zip(workflow.set_position)
                    .map(|(size, position)| size.saturating_sub(position)),
            }),
            time: event.time,
            actor: None,
            value_type: None,
            value: None,
        }
    }
}

/// First event of a stream. All later events are newer than `index`, and this event's `id` resumes from there.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ReadyView {
    /// The log index at which the stream starts.
    pub index: u64,
}

/// Why a stream could not resume at the requested position.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ResetReason {
    /// The position is older than the oldest retained change.
    TooOld,
    /// The position is ahead of the log, so it belongs to another log, such as the one before a restore.
    AheadOfLog,
    /// The position matches no change in this log, or a rollout has switched the application to other values.
    Unknown,
    /// The position's log entry was lost, because the cluster was recovered from an earlier point in the log.
    Recovered,
}

/// Changes may have been missed: read everything again with `consistency=index=INDEX`. The stream continues after that
/// index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ResetView {
    /// Why the stream could not resume.
    pub reason: ResetReason,
    /// The minimum log index at which to read again.
    pub index: u64,
}

/// Why a stream was closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ClosedReason {
    /// The caller may no longer read the namespace, or it was deleted. Reconnecting will not help.
    AccessLost,
    /// The credential is no longer accepted.
    Unauthorized,
    /// The node is shutting down. Resume on another node after the last `id`.
    Stopping,
    /// The node cannot read its state. Another node may be able to.
    Failed,
    /// A value from a newer node. Only clients produce it.
    Unknown,
}

/// Last event of a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ClosedView {
    /// Why the stream was closed.
    pub reason: ClosedReason,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn change_kind_parses_only_exact_names() {
        for kind in ChangeKind::ALL {
            assert_eq!(ChangeKind::parse(kind.name()), Some(kind));
        }
        for unknown in ["", "Values", "value", "values,workflow"] {
            assert_eq!(ChangeKind::parse(unknown), None, "{unknown:?}");
        }
    }

    #[test]
    fn null_value_differs_from_absent_value() {
        let value = |member: &str| {
            let text = format!(
                r#"{{"action":"config.published","namespace":"/a","time":"2026-01-01T00:00:00.000Z"{member}}}"#
            );
            let change: ChangeView = serde_json::from_str(&text).expect("a change");
            change.value.map(|value| value.get().to_owned())
        };
        assert_eq!(value(r#","value":null"#).as_deref(), Some("null"));
        assert_eq!(value(""), None);
    }
}
