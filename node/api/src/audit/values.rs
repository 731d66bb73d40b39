//! Audit events as returned with `values=true`, which adds the actor's type and the old and new values. The added
//! fields are not hashed.

use confman_core::audit::{AuditAction, AuditActor, AuditChange, AuditEvent, AuditResource, AuditWorkflow};
use confman_core::digest::Digest;
use confman_core::ids::{LogPosition, Timestamp};
use confman_core::principal::{Principal, PrincipalKind};
use confman_core::text::SmolStr;
use confman_core::value::ValueType;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use utoipa::ToSchema;

use crate::diff::{SettingsDiffView, present};

/// An [`AuditEvent`] with the type of its actor and the values of its change.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(from = "WireEvent", into = "WireEvent")]
pub struct AuditEventWithValues {
    /// The event as it is hashed.
    pub event: AuditEvent,
    /// The kind of actor, serialized as `actor.type`.
    pub actor_type: ActorType,
    /// The value before the event. `None` if the key had no value, or the event publishes no version.
    pub previous: Option<AuditValue>,
    /// The value after the event. `None` for a deletion, or if the event publishes no version.
    pub new: Option<AuditValue>,
    /// The old and new settings, if the event changes settings that the caller may read.
    pub settings: Option<SettingsDiffView>,
}

/// The old or new value of a change.
#[derive(Clone, Debug)]
pub enum AuditValue {
    /// The value is in the history and is not secret.
    Shown {
        /// The value as JSON, which may be `null`; a binary value is a base64 string.
        value: Box<RawValue>,
        /// Distinguishes binary values and secret references from text.
        value_type: ValueType,
    },
    /// There was a value, but it is not shown.
    Omitted(OmissionReason),
}

/// Why a value is omitted: it is a `secret`, or it has `expired` under the history retention.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub enum OmissionReason {
    /// The version was stored as a secret, or a schema marks its key secret now.
    Secret,
    /// History retention has deleted the version.
    Expired,
    /// A value from a newer node. Only clients produce it.
    Unknown,
}

/// Who acted: a `user`, a `service` (API key or service account) or the `system` (Confman itself).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub enum ActorType {
    /// A user login.
    User,
    /// An API key or a service account.
    Service,
    /// The operator or the nodes.
    System,
    /// A value from a newer node. Only clients produce it.
    Unknown,
}

impl ActorType {
    /// Classifies an actor by the principal alone, so that the type of a past event never changes.
    pub fn for_principal(principal: &Principal) -> Self {
        match principal.kind {
            PrincipalKind::ServiceAccount | PrincipalKind::ApiKey => Self::Service,
            PrincipalKind::User if *principal == Principal::operator() || *principal == Principal::nodes() => {
                Self::System
            }
            PrincipalKind::User | PrincipalKind::Group => Self::User,
        }
    }
}

/// The JSON form of [`AuditEventWithValues`]. It repeats the fields of [`AuditEvent`] because serde cannot add fields
/// to nested objects.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct WireEvent {
    id: String,
    position: LogPosition,
    seq: u32,
    time: Timestamp,
    action: AuditAction,
    actor: WireActor,
    resource: AuditResource,
    #[serde(skip_serializing_if = "Option::is_none")]
    change: Option<WireChange>,
    #[serde(skip_serializing_if = "Option::is_none")]
    workflow: Option<AuditWorkflow>,
    #[serde(skip_serializing_if = "Option::is_none")]
    settings: Option<SettingsDiffView>,
    #[serde(skip_serializing_if = "Option::is_none")]
    comment: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    trace_id: Option<SmolStr>,
    previous_hash: Digest,
    hash: Digest,
}

#[derive(Serialize, Deserialize)]
struct WireActor {
    #[serde(rename = "type")]
    actor_type: ActorType,
    #[serde(flatten)]
    hashed: AuditActor,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct WireChange {
    #[serde(flatten)]
    hashed: AuditChange,
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "present")]
    previous_value: Option<Box<RawValue>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    previous_type: Option<ValueType>,
    #[serde(skip_serializing_if = "Option::is_none")]
    previous_value_omitted: Option<OmissionReason>,
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "present")]
    new_value: Option<Box<RawValue>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    new_type: Option<ValueType>,
    #[serde(skip_serializing_if = "Option::is_none")]
    new_value_omitted: Option<OmissionReason>,
}

fn to_wire_fields(
    audit_value: Option<AuditValue>,
) -> (Option<Box<RawValue>>, Option<ValueType>, Option<OmissionReason>) {
    match audit_value {
        Some(AuditValue::Shown { value, value_type }) => (Some(value), Some(value_type), None),
        Some(AuditValue::Omitted(reason)) => (None, None, Some(reason)),
        None => (None, None, None),
    }
}

fn from_wire_fields(
    value: Option<Box<RawValue>>,
    value_type: Option<ValueType>,
    omitted: Option<OmissionReason>,
) -> Option<AuditValue> {
    match value.zip(value_type) {
        Some((value, value_type)) => Some(AuditValue::Shown { value, value_type }),
        None => omitted.map(AuditValue::Omitted),
    }
}

impl From<AuditEventWithValues> for WireEvent {
    fn from(view: AuditEventWithValues) -> Self {
        let event = view.event;
        let (previous_value, previous_type, previous_value_omitted) = to_wire_fields(view.previous);
        let (new_value, new_type, new_value_omitted) = to_wire_fields(view.new);
        Self {
            id: event.id,
            position: event.position,
            seq: event.seq,
            time: event.time,
            action: event.action,
            actor: WireActor {
                actor_type: view.actor_type,
                hashed: event.actor,
            },
            resource: event.resource,
            change: event.change.map(|hashed| WireChange {
                hashed,
                previous_value,
                previous_type,
                previous_value_omitted,
                new_value,
                new_type,
                new_value_omitted,
            }),
            workflow: event.workflow,
            settings: view.settings,
            comment: event.comment,
            trace_id: event.trace_id,
            previous_hash: event.previous_hash,
            hash: event.hash,
        }
    }
}

impl From<WireEvent> for AuditEventWithValues {
    fn from(wire: WireEvent) -> Self {
        let (change, previous, new) = match wire.change {
            Some(change) => (
                Some(change.hashed),
                from_wire_fields(
                    change.previous_value,
                    change.previous_type,
                    change.previous_value_omitted,
                ),
                from_wire_fields(change.new_value, change.new_type, change.new_value_omitted),
            ),
            None => (None, None, None),
        };
        Self {
            event: AuditEvent {
                id: wire.id,
                position: wire.position,
                seq: wire.seq,
                time: wire.time,
                action: wire.action,
                actor: wire.actor.hashed,
                resource: wire.resource,
                change,
                workflow: wire.workflow,
                comment: wire.comment,
                trace_id: wire.trace_id,
                previous_hash: wire.previous_hash,
                hash: wire.hash,
            },
            actor_type: wire.actor.actor_type,
            previous,
            new,
            settings: wire.settings,
        }
    }
}
