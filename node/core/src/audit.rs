//! The audit log: one immutable, hash-chained event for each governed change.

mod chain;
mod detail;
mod erased;
mod kind;
mod opaque;
mod sentence;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::digest::Digest;
use crate::entry::VersionHead;
use crate::ids::{ConfigKey, LogPosition, NamespacePath, RequestId, Timestamp};
use crate::principal::Principal;
use crate::publish_request::{Operation, PublishingOptions, PullRequestRecord, RequestState};
use crate::text::SmolStr;

pub use self::chain::{ChainError, VerifiedChain, verify};
pub use self::detail::AuditDetail;
pub(crate) use self::detail::step_text;
pub use self::kind::AuditKind;
pub use self::opaque::OpaqueEvent;
pub use self::sentence::StoredSentence;

/// The action of an audit event. The serialized name is stable and part of the hash; [`AuditKind`] is more specific.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, strum::IntoStaticStr)]
pub enum AuditAction {
    #[serde(rename = "cluster.initialised")]
    ClusterInitialised,
    /// A stamp key was added or retired.
    #[serde(rename = "stamp-key.registered")]
    StampKeyRegistered,
    #[serde(rename = "namespace.created")]
    NamespaceCreated,
    /// A namespace's settings changed.
    #[serde(rename = "namespace.updated")]
    NamespaceUpdated,
    /// A namespace's `ConfigNamespace` object was deleted; its values stay.
    #[serde(rename = "namespace.released")]
    NamespaceReleased,
    #[serde(rename = "request.submitted")]
    RequestSubmitted,
    /// An approval was counted, or a pull request was verified. Stored audit chains have one action for
    /// both; see [`AuditWorkflow::pull_request`].
    #[serde(rename = "request.approved")]
    RequestApproved,
    #[serde(rename = "request.rejected")]
    RequestRejected,
    #[serde(rename = "request.withdrawn")]
    RequestWithdrawn,
    #[serde(rename = "request.superseded")]
    RequestSuperseded,
    /// A reviewed value went live.
    #[serde(rename = "config.published")]
    ConfigPublished,
    /// A key was written or deleted without review, directly or by the event's unreviewed request.
    #[serde(rename = "config.unreviewed")]
    ConfigUnreviewed,
    /// An earlier version was republished, by an instant rollback or by the undo of the event's request.
    #[serde(rename = "config.rolled-back")]
    ConfigRolledBack,
    #[serde(rename = "draft.updated")]
    DraftUpdated,
    #[serde(rename = "draft.deleted")]
    DraftDeleted,
    #[serde(rename = "namespace.deleted")]
    NamespaceDeleted,
    /// A key's description, tags, pins or `final` flag changed.
    #[serde(rename = "entry.described")]
    EntryDescribed,
    #[serde(rename = "schema.stored")]
    SchemaStored,
    #[serde(rename = "identity.updated")]
    IdentityUpdated,
    /// The `ConfmanCluster` object changed the cluster-wide governance. Without `change`, a reset of the time.
    #[serde(rename = "cluster.governed")]
    ClusterGoverned,
    #[serde(rename = "api-key.issued")]
    ApiKeyIssued,
    #[serde(rename = "api-key.revoked")]
    ApiKeyRevoked,
    /// A live value became due for rotation under its schema.
    #[serde(rename = "rotation.due")]
    RotationDue,
    /// The cluster was recovered from another cluster's volume or backup.
    #[serde(rename = "cluster.recovered")]
    ClusterRecovered,
    #[serde(rename = "request.commented")]
    RequestCommented,
    /// A value from a newer node. Only clients produce it.
    #[serde(deserialize_with = "crate::unknown::only_in_response")]
    Unknown,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct AuditActor {
    /// The principal after alias resolution.
    pub principal: Principal,
    /// The login, if it differs from `principal`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub login: Option<Principal>,
    /// The actor's groups that authorized the action. Empty if no group grants the role.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub groups: BTreeSet<Principal>,
    /// ID of the key that signed the actor's stamp, if there was one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stamp_key_id: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ip: Option<SmolStr>,
}

/// The namespace and key that an audit event is about.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct AuditResource {
    /// The config namespace that the event is about.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub namespace: NamespacePath,
    /// The key that the event is about, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>))]
    pub key: Option<ConfigKey>,
}

/// The versions and digests before and after an event. The values themselves are stored only in those versions.
///
/// For a namespace, the digest is [`crate::namespace::governance_digest`], which covers roles and workflow, including
/// the admins and workflow floor of `/` at bootstrap.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct AuditChange {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub previous_version: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new_version: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub previous_digest: Option<Digest>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new_digest: Option<Digest>,
    /// Set if the event looks past changes that have ended or are unsettled, in a way that releases before 0.5.0 did not
    /// allow: the version that an undo restores, or the one against which a published request was submitted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rests_on: Option<u64>,
    /// The version that is undone beneath a temporary value. The new version repeats that value, which `rests_on` names.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub undoes: Option<u64>,
}

impl AuditChange {
    /// Describes a change by its digests only, for state without version numbers, such as drafts and settings.
    pub(crate) fn from_digests(previous_digest: Option<Digest>, new_digest: Option<Digest>) -> Self {
        Self {
            previous_version: None,
            new_version: None,
            previous_digest,
            new_digest,
            rests_on: None,
            undoes: None,
        }
    }

    pub(crate) fn from_versions(live: Option<&VersionHead>, new: &VersionHead) -> Self {
        Self {
            previous_version: live.map(|version| version.number),
            new_version: Some(new.number),
            previous_digest: live.and_then(|version| version.digest),
            new_digest: new.digest,
            rests_on: None,
            undoes: None,
        }
    }
}

/// The publish request that an audit event belongs to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct AuditWorkflow {
    /// ID of the publish request.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub request_id: RequestId,
    /// State of the request after the event.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub state: RequestState,
    /// Content digest that was submitted, approved or rejected.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub digest: Digest,
    /// The operation that the request performs on its key.
    // An input of `digest`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>))]
    pub operation: Option<Operation>,
    /// The key's live version when the request was submitted; 0 if there was none.
    // An input of `digest`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub base_version: Option<u64>,
    /// The version that a rollback restores.
    // An input of `digest`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to_version: Option<u64>,
    /// Number of approvals that the request needs.
    // By the stricter of the policies at submission and at this event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub required_approvals: Option<u8>,
    /// Contributors to the change, whose approval does not count.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Vec<String>>))]
    pub contributors: BTreeSet<Principal>,
    /// Number of keys that the change set changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub set_size: Option<u32>,
    /// Position in the change set of the key that this event publishes, starting at 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub set_position: Option<u32>,
    /// The request's `undoWindow`, `autoUndo` and `publishAt`.
    // An input of `digest`.
    #[serde(default, skip_serializing_if = "PublishingOptions::is_empty")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Object>))]
    #[serde(rename = "terms")]
    pub options: PublishingOptions,
    /// In a `request.approved` event by `user:system:confman-node`: one verified pull request behind the request. The
    /// pull requests of one log entry replace those of earlier entries.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<PullRequestRecord>))]
    pub pull_request: Option<Box<PullRequestRecord>>,
}

/// An audit event. `hash` is SHA-256 over the canonical JSON (RFC 8785) of all other fields.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct AuditEvent {
    /// `evt_INDEX_SEQ`, unique in the cluster.
    pub id: String,
    pub position: LogPosition,
    /// Zero-based position among the events of one log entry.
    pub seq: u32,
    /// Proposal time, never before the previous event's except at a reset of the time.
    pub time: Timestamp,
    pub action: AuditAction,
    pub actor: AuditActor,
    pub resource: AuditResource,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub change: Option<AuditChange>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub workflow: Option<AuditWorkflow>,
    /// Short human note, e.g. the requester's reason or the reviewer's comment; at most 2 KiB.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub comment: Option<String>,
    /// W3C trace ID of the HTTP request that caused the event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trace_id: Option<SmolStr>,
    /// Hash of the previous event; 64 zeros for the first.
    pub previous_hash: Digest,
    pub hash: Digest,
}

/// A placeholder for an event that is hidden from a partial export. It carries the full event's hash, so the chain
/// still verifies and the event can be matched to it later.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct AuditStub {
    pub id: String,
    pub position: LogPosition,
    pub seq: u32,
    pub previous_hash: Digest,
    pub hash: Digest,
}

/// The end of the audit chain, replicated alongside the events.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct AuditHead {
    pub count: u64,
    /// Hash of the last event; 64 zeros before the first.
    pub hash: Digest,
    pub time: Timestamp,
}

/// An event without its hash. The fields are declared in canonical order to avoid sorting, since every replica hashes
/// an event for every write.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct AuditHashInput<'a> {
    action: &'a AuditAction,
    actor: &'a AuditActor,
    #[serde(skip_serializing_if = "Option::is_none")]
    change: &'a Option<AuditChange>,
    #[serde(skip_serializing_if = "Option::is_none")]
    comment: &'a Option<String>,
    id: &'a str,
    position: &'a LogPosition,
    previous_hash: &'a Digest,
    resource: &'a AuditResource,
    seq: &'a u32,
    time: &'a Timestamp,
    #[serde(skip_serializing_if = "Option::is_none")]
    trace_id: &'a Option<SmolStr>,
    #[serde(skip_serializing_if = "Option::is_none")]
    workflow: &'a Option<AuditWorkflow>,
}

impl Default for AuditHead {
    fn default() -> Self {
        Self {
            count: 0,
            hash: Digest::ZERO,
            time: Timestamp::default(),
        }
    }
}

impl AuditEvent {
    pub fn format_id(index: u64, seq: u32) -> String {
        format!("evt_{index}_{seq}")
    }

    /// The hash that this event must carry: SHA-256 over the canonical JSON of the event without `hash`.
    ///
    /// # Panics
    /// Never: an event serialises to a JSON object.
    pub fn compute_hash(&self) -> Digest {
        let Self {
            id,
            position,
            seq,
            time,
            action,
            actor,
            resource,
            change,
            workflow,
            comment,
            trace_id,
            previous_hash,
            hash: _,
        } = self;
        Digest::of_canonical(&AuditHashInput {
            action,
            actor,
            change,
            comment,
            id,
            position,
            previous_hash,
            resource,
            seq,
            time,
            trace_id,
            workflow,
        })
    }

    /// Whether its request needs no approval as of this event. A recovery of root admins, the only scheduled change of
    /// governance, waits for objections instead.
    pub fn is_of_unreviewed_request(&self) -> bool {
        self.workflow.as_ref().is_some_and(|workflow| {
            let recovers_admins =
                workflow.operation == Some(Operation::Govern) && workflow.options.publish_at.is_some();
            workflow.required_approvals == Some(0) && !recovers_admins
        })
    }

    /// Whether verifiers count it as the publication of an unreviewed request.
    pub(crate) fn publishes_unreviewed_request(&self) -> bool {
        self.is_of_unreviewed_request() && self.publishes_request()
    }

    /// Whether it puts its request into force. Of a change set's events, only the first counts.
    fn publishes_request(&self) -> bool {
        let is_other_step = matches!(
            self.action,
            AuditAction::RequestSubmitted
                | AuditAction::RequestApproved
                | AuditAction::RequestRejected
                | AuditAction::RequestWithdrawn
                | AuditAction::RequestSuperseded
                | AuditAction::RequestCommented
                | AuditAction::ConfigRolledBack
                | AuditAction::DraftUpdated
                | AuditAction::DraftDeleted
        );
        !is_other_step
            && self
                .workflow
                .as_ref()
                .is_some_and(|it| it.set_position.unwrap_or(1) == 1)
    }

    /// Whether a root admin asks for a reset of the log's time, or completes one.
    fn is_time_reset(&self) -> bool {
        self.action == AuditAction::ClusterGoverned && self.change.is_none()
    }

    pub fn to_stub(&self) -> AuditStub {
        AuditStub {
            id: self.id.clone(),
            position: self.position,
            seq: self.seq,
            previous_hash: self.previous_hash,
            hash: self.hash,
        }
    }
}
