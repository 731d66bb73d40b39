//! Response types of the audit routes. Events are returned exactly as they are hashed, so that tampering is detectable.
//!
//! The cluster has a single hash chain. A page (`application/json`) holds only the events that match the query and that
//! the caller may read. An export (`application/x-ndjson`) is the whole chain as [`AuditLine`]s, with a stub for each
//! hidden event, so that every export can be verified. `docs/reference/audit-format.md` describes both.

mod bookmark;
mod detail;
mod values;

use std::collections::BTreeMap;

use confman_core::audit::{AuditEvent, AuditStub};
use confman_core::digest::Digest;
use confman_core::ids::{ClusterId, NamespacePath, Timestamp};
use serde::de::Error as _;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use utoipa::ToSchema;

pub use confman_core::audit::{
    AuditAction, AuditDetail, AuditKind, AuditResource as AuditResourceSchema, AuditWorkflow as AuditWorkflowSchema,
    ChainError, OpaqueEvent, StoredSentence, VerifiedChain,
};

pub use self::bookmark::{AuditBookmark, InvalidBookmark};
pub use self::detail::AuditEventWithDetail;
pub use self::values::{ActorType, AuditEventWithValues, AuditValue, OmissionReason};
use crate::config::PositionView;
use crate::diff::SettingsDiffView;
use crate::tolerant;

/// One audit event. Its `hash` is the SHA-256 of the event's canonical JSON (RFC 8785) without the `hash` member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct AuditEventView(pub AuditEvent);

/// One line of an export. An event is written as is; any other line is an object whose only member names its kind.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AuditLine {
    /// The header, which is always the first line.
    Begin(AuditBegin),
    /// An event that the caller may read and that matches the query.
    Event(Box<AuditEvent>),
    /// An event with something that this release does not know. It can be hashed, and is written back byte for byte.
    Unknown(Box<OpaqueEvent>),
    /// The stub of a hidden event, which keeps the chain verifiable.
    Hidden(AuditStub),
    /// The trailer. An export without it was truncated.
    End(AuditEnd),
}

/// First line of an export: `{"begin":{…}}`. Its content is not covered by a hash.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct AuditBegin {
    /// Version of the export format: [`AuditBegin::FORMAT`].
    pub format: u32,
    /// ID of the exported cluster.
    pub cluster_id: ClusterId,
    /// The export shows the events of this namespace and its descendants that the caller may read.
    pub namespace: NamespacePath,
    /// True if query filters, or a reset of the time, may hide events in `namespace` that the caller may read.
    pub filtered: bool,
    /// Only in exports of 0.6 to 0.9: true if no such event is hidden although `filtered` is set.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub all_versions: bool,
}

impl AuditBegin {
    /// The export format version that this crate writes and reads.
    pub const FORMAT: u32 = 1;
}

/// Last line of an export: `{"end":{…}}`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct AuditEnd {
    /// Number of events in the cluster when the export began, including hidden ones.
    pub count: u64,
    /// Number of hidden events.
    pub hidden: u64,
    /// Hash of the last event; 64 zeros if there are no events.
    pub hash: Digest,
}

/// Wire form of the lines that are not events.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
enum NonEventLine {
    Begin(AuditBegin),
    Hidden(AuditStub),
    End(AuditEnd),
}

/// Detects whether a line has a `begin`, `hidden` or `end` member, without parsing that member's content.
#[derive(Deserialize)]
struct LineKindProbe<'a> {
    #[serde(borrow)]
    begin: Option<&'a RawValue>,
    #[serde(borrow)]
    hidden: Option<&'a RawValue>,
    #[serde(borrow)]
    end: Option<&'a RawValue>,
}

/// Returns the event only if parsing changes none of its values. Otherwise its hash would not cover what `text` says,
/// such as a time with another offset.
fn parse_exact_event(text: &str) -> Option<AuditEvent> {
    let event: AuditEvent = serde_json::from_str(text).ok()?;
    let written = serde_json::to_string(&event).ok()?;
    let value_of = |json: &str| serde_json::from_str::<serde_json::Value>(json).ok();
    (written == text.trim_end() || value_of(&written)? == value_of(text)?).then_some(event)
}

impl AuditLine {
    /// Parses one line of an export.
    ///
    /// # Errors
    /// If the line is of no known kind, or has a duplicate member.
    pub fn parse(text: &str) -> Result<Self, serde_json::Error> {
        let LineKindProbe { begin, hidden, end } = serde_json::from_str(text)?;
        if begin.is_none() && hidden.is_none() && end.is_none() {
            return Ok(match parse_exact_event(text) {
                Some(event) => Self::Event(Box::new(event)),
                None => Self::Unknown(Box::new(OpaqueEvent::parse(text.trim_end_matches('\n'))?)),
            });
        }
        // No hash covers these lines, so one must not carry members that make it look like an event.
        if serde_json::from_str::<BTreeMap<String, &RawValue>>(text)?.len() > 1 {
            return Err(serde_json::Error::custom(
                "begin, hidden or end must be the only member of its line",
            ));
        }
        match tolerant::from_slice(text.as_bytes())? {
            NonEventLine::Begin(begin) if begin.format == AuditBegin::FORMAT => Ok(Self::Begin(begin)),
            NonEventLine::Begin(AuditBegin { format, .. }) => Err(serde_json::Error::custom(format!(
                "format {format} is not {}, the one that this version reads",
                AuditBegin::FORMAT
            ))),
            NonEventLine::Hidden(stub) => Ok(Self::Hidden(stub)),
            NonEventLine::End(end) => Ok(Self::End(end)),
        }
    }

    /// Appends the line and a newline to `out`.
    ///
    /// # Errors
    /// Never: writing to memory does not fail.
    pub fn write(self, out: &mut Vec<u8>) -> Result<(), serde_json::Error> {
        match self {
            Self::Event(event) => serde_json::to_writer(&mut *out, &event)?,
            Self::Unknown(event) => out.extend_from_slice(event.json().as_bytes()),
            Self::Begin(begin) => serde_json::to_writer(&mut *out, &NonEventLine::Begin(begin))?,
            Self::Hidden(stub) => serde_json::to_writer(&mut *out, &NonEventLine::Hidden(stub))?,
            Self::End(end) => serde_json::to_writer(&mut *out, &NonEventLine::End(end))?,
        }
        out.push(b'\n');
        Ok(())
    }
}

/// The result of verifying the audit hash chain on one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct AuditVerifyView {
    /// False if an event in the verified range was altered, removed, inserted or reordered.
    pub ok: bool,
    /// True if verification reached the head of the chain. Otherwise repeat the request with `nextCursor`.
    pub complete: bool,
    /// Number of events verified so far, counted from the cluster's first event.
    pub count: u64,
    /// The head of the chain on this node.
    pub head: AuditHeadView,
    /// The first event that breaks the chain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub broken: Option<BrokenView>,
    /// Opaque cursor: pass it as `cursor` to continue the verification.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

/// The head of the audit hash chain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct AuditHeadView {
    /// Number of events in the chain.
    pub count: u64,
    /// Hash of the last event.
    #[schema(value_type = String)]
    pub hash: Digest,
    /// Time of the last event.
    #[schema(value_type = String, format = DateTime)]
    pub time: Timestamp,
}

/// A break in the audit hash chain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct BrokenView {
    /// ID of the event at which verification failed; absent if events are missing at the end.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event: Option<String>,
    /// Human-readable description of the break.
    pub detail: String,
}

// The core's types cannot give the next three schemas: responses add members that are not hashed.

/// One event of the audit log.
#[derive(ToSchema)]
#[schema(as = AuditEvent, rename_all = "camelCase")]
#[expect(dead_code, reason = "only its schema is used")]
pub struct AuditEventSchema {
    /// `evt_INDEX_SEQ`, unique in the cluster.
    id: String,
    /// Position of the Raft log entry that produced the event.
    position: PositionView,
    /// Sequence number among the events of the same log entry, starting at 0.
    seq: u32,
    /// Time of the event.
    #[schema(format = DateTime)]
    time: String,
    /// The type of the event, such as `config.published`.
    action: String,
    /// Who performed the action.
    actor: AuditActorSchema,
    /// The namespace and key that the action affected.
    resource: AuditResourceSchema,
    /// The versions and digests before and after the change.
    change: Option<AuditChangeSchema>,
    /// The publish request that the event belongs to.
    workflow: Option<AuditWorkflowSchema>,
    /// With `values=true`: the old and new settings. Not hashed.
    settings: Option<SettingsDiffView>,
    /// With `detail=true`: what the event records. Not hashed.
    detail: Option<AuditDetail>,
    /// The actor's comment.
    comment: Option<String>,
    /// W3C trace ID of the request that caused the event.
    trace_id: Option<String>,
    /// Hash of the previous event.
    previous_hash: String,
    /// Hash of this event.
    hash: String,
}

/// The principal that caused an audit event.
#[derive(ToSchema)]
#[schema(as = AuditActor, rename_all = "camelCase")]
#[expect(dead_code, reason = "only its schema is used")]
pub struct AuditActorSchema {
    /// The kind of actor. Present with `values=true`; not hashed.
    r#type: Option<ActorType>,
    /// The principal, e.g. `user:ada`.
    principal: String,
    /// The groups that authorized the action, as named in the stamp.
    groups: Option<Vec<String>>,
    /// ID of the stamp key that signed the person's action, if it was stamped.
    stamp_key_id: Option<String>,
    /// The client's IP address, if known.
    ip: Option<String>,
}

/// The change that an audit event records.
#[derive(ToSchema)]
#[schema(as = AuditChange, rename_all = "camelCase")]
#[expect(dead_code, reason = "only its schema is used")]
pub struct AuditChangeSchema {
    /// The live version before the event.
    previous_version: Option<u64>,
    /// The live version after the event.
    new_version: Option<u64>,
    /// Digest before the event: of the value, or of a namespace's governance fields.
    previous_digest: Option<String>,
    /// Digest after the event: of the value, or of a namespace's governance fields.
    new_digest: Option<String>,
    /// If the event looks past ended or unsettled changes: the version that an undo restores, or the one against which a
    /// published request was submitted.
    rests_on: Option<u64>,
    /// The version that is undone beneath a temporary value. The new version repeats that value, which `restsOn` names.
    undoes: Option<u64>,
    /// With `values=true`: the value before, any JSON including `null`; binary as a base64 string. Not hashed.
    #[schema(value_type = Option<Value>)]
    previous_value: Option<()>,
    /// Type of `previousValue`.
    previous_type: Option<String>,
    /// With `values=true`: why `previousValue` is absent although the key had a value.
    previous_value_omitted: Option<OmissionReason>,
    /// With `values=true`: the published value; absent for a deletion. Not hashed.
    #[schema(value_type = Option<Value>)]
    new_value: Option<()>,
    /// Type of `newValue`.
    new_type: Option<String>,
    /// With `values=true`: why `newValue` is absent although a value was published.
    new_value_omitted: Option<OmissionReason>,
}
