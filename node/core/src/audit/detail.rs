//! Derives what an audit event records from its hashed fields. Nothing else reads the sentences in a comment.
//!
//! The action, the actor and the workflow decide first. A comment is parsed only where they show that the nodes began it,
//! or where [`crate::stored_text::marks`] keeps people from imitating them. An erasure removes the `text` or `note` that is found
//! here, so changing either for an existing sentence needs a new cluster version.
//!
//! In stored audit chains, which replay must reproduce, several kinds of event share one action and differ in their
//! comment. The nodes write a comment as their *own words*, then a colon and a space, then free text. For example, a
//! rollback's comment `to version 3: bad limit` gives `to_version` 3 and the `text` "bad limit".

use serde::{Deserialize, Serialize};

use super::kind::AuditKind;
use super::sentence::StoredSentence;
use super::{AuditAction, AuditEvent, AuditWorkflow};
use crate::stored_text;
use crate::stored_text::marks::{
    CONFIG_MAP, DISMISSAL, ENDED_EARLY, ERASURE_FINISHED, ERASURE_SUMMARY, EXTENDED, FIELD_MANAGER, MACHINE_APPROVAL,
    MACHINES_PASSED, QUOTE, REPLACEMENTS, REVIEW_IS_OFF, REVIEW_IS_ON, SEPARATOR, is_system, own_words, unescape_name,
};

use crate::ids::{RequestId, Timestamp};

use crate::principal::Principal;
use crate::publish_request::{Operation, PublishRequest, Step, StepKind};

/// How the nodes begin their remarks on a request. Whatever follows the separator is a cause.
const REMARKS: [(&str, AuditKind); 7] = [
    (MACHINES_PASSED, AuditKind::MachineBypassed),
    ("returned to review", AuditKind::RequestReopened),
    ("people wrote this change in Git", AuditKind::PullRequestWritersFound),
    ("expired at ", AuditKind::RequestExpired),
    (
        "it has expired and cannot be taken back",
        AuditKind::RequestExpiryFailed,
    ),
    ("the standby change cannot be activated", AuditKind::StandbyBlocked),
    ("the standby change can be activated again", AuditKind::StandbyUnblocked),
];

/// What an audit event records. It is derived from the hashed members.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct AuditDetail {
    /// The action, or something more specific such as `approval.dismissed`. Later releases add kinds.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub kind: AuditKind,
    /// The part of the comment that a person wrote.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
    /// A cause or summary that the nodes or the operator wrote.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
    /// The ID of the attestation, if an erasure has removed the end of the comment or all of it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub erased_in: Option<String>,
    /// The person whose approval was dismissed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>))]
    pub approver: Option<Principal>,
    /// The version that an instant rollback restored.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub to_version: Option<u64>,
    /// For the outcome of a rollout, the log index of the publish.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub revision: Option<u64>,
    /// For the outcome of a rollout: `projection NAME`, `watch` or `HTTP readers`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub target: Option<String>,
    /// For the outcome of a rollout, when it ended.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>, format = DateTime))]
    pub ended_at: Option<Timestamp>,
    /// For an attestation, the ID of the event whose comment was erased.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub erased_event: Option<String>,
    /// The number of copies that a finished erasure or re-encryption had to leave.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub remaining_copies: Option<u64>,
    /// For a pause or hand edit, the `ConfigMap` as `NAMESPACE/NAME`. The edited keys are in `note`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub config_map: Option<String>,
    /// For a pause or hand edit, the tool that made it, such as `kubectl-edit`, if `managedFields` told.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub field_manager: Option<String>,
    /// With `exceptions=true`: why the event is listed, such as `direct-write`. Later releases add reasons.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub exception: Option<String>,
    /// The name of the request's `PublishRequest` object. Only a node adds it, since no hashed member has it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub request_name: Option<String>,
}

impl AuditDetail {
    fn new(kind: AuditKind) -> Self {
        Self {
            kind,
            ..Self::default()
        }
    }

    fn with_text(kind: AuditKind, text: Option<&str>) -> Self {
        Self {
            text: text.map(str::to_owned),
            ..Self::new(kind)
        }
    }

    fn with_note(kind: AuditKind, note: Option<&str>) -> Self {
        Self {
            note: note.map(str::to_owned),
            ..Self::new(kind)
        }
    }

    /// Takes the whole comment for the words of the event's actor.
    fn from_actor(kind: AuditKind, event: &AuditEvent) -> Self {
        if is_system(&event.actor.principal) {
            Self::with_note(kind, event.comment.as_deref())
        } else {
            Self::with_text(kind, event.comment.as_deref())
        }
    }
}

impl AuditEvent {
    /// Says what this event records.
    pub fn detail(&self) -> AuditDetail {
        let specific = match &self.workflow {
            Some(workflow) => request_event(self, workflow),
            None => direct_event(self),
        };
        let mut detail = specific.unwrap_or_else(|| AuditDetail::from_actor(AuditKind::named_after(self.action), self));
        // Anyone can type a marker, but only an erasure leaves an event that no longer has its hash.
        if let Some((index, seq)) = self.erased_in() {
            let attestation_id = Self::format_id(index, seq);
            let marker = String::from(stored_text::erased_in(&attestation_id));
            detail.text = detail.text.filter(|text| *text != marker);
            detail.note = detail.note.filter(|note| *note != marker);
            detail.erased_in = Some(attestation_id);
        }
        detail
    }

    /// Whether it initialises a cluster that has an owner, or names the owner's successor.
    fn names_owner(&self) -> bool {
        (self.action == AuditAction::ClusterInitialised || self.is_update_by_nodes())
            && self.comment.as_deref().is_some_and(|it| it.starts_with(REVIEW_IS_OFF))
    }

    pub fn turns_review_on(&self) -> bool {
        self.is_update_by_nodes() && self.comment.as_deref() == Some(REVIEW_IS_ON)
    }

    fn is_update_by_nodes(&self) -> bool {
        self.action == AuditAction::NamespaceUpdated && self.actor.principal == Principal::nodes()
    }

    /// Reads the references to requests in `sentence`, which is this event's comment or one of its rollout steps.
    pub fn read_sentence<'a>(&self, sentence: &'a str) -> StoredSentence<'a> {
        // In other events, even a comment in the nodes' name can be the requester's reason.
        let may_refer = matches!(
            self.action,
            AuditAction::NamespaceUpdated
                | AuditAction::RequestCommented
                | AuditAction::RequestRejected
                | AuditAction::RequestSuperseded
                | AuditAction::RequestWithdrawn
        );
        let detail = self.detail();
        let quoted_by_note = detail.note.as_deref().and_then(after_own_words);
        let quoted = detail.text.as_deref().or(quoted_by_note).unwrap_or_default();
        let own = sentence.strip_suffix(quoted).filter(|_| may_refer);
        StoredSentence::starting_with(own.unwrap_or_default(), sentence)
    }

    /// Describes this event for the timeline of request `id`, if it moves or ends a rollout of that request.
    pub fn rollout_step_of(&self, id: &RequestId) -> Option<String> {
        if let Some(workflow) = &self.workflow {
            let detail = (workflow.request_id == *id).then(|| self.detail())?;
            let result = own_words(self.comment.as_deref()?);
            return Some(format!(
                "{result} for {}: {}",
                detail.target?,
                detail.note.unwrap_or_default()
            ));
        }
        let description = self.comment.as_deref()?.strip_prefix("rollout: ")?;
        let is_named = own_words(description)
            .split([' ', ',', ';'])
            .any(|word| word == id.as_str());
        if !is_named {
            return None;
        }
        self.rollout_step()
    }

    /// Describes this event if it moves a rollout, or ends that of a direct write.
    pub fn rollout_step(&self) -> Option<String> {
        if self.action != AuditAction::NamespaceUpdated || self.workflow.is_some() {
            return None;
        }
        let comment = self.comment.as_deref()?;
        let Some(description) = comment.strip_prefix("rollout: ") else {
            return self.detail().target.map(|_| comment.to_owned());
        };
        // The stored words cannot change, and are not the manual's.
        let reworded = [
            ("holding back ", "withheld"),
            ("delivered ", "every reader can now get"),
        ]
        .into_iter()
        .find_map(|(stored, shown)| Some(format!("{shown} {}", description.strip_prefix(stored)?)));
        Some(reworded.unwrap_or_else(|| description.to_owned()))
    }
}

/// Returns the comment of a step without the words that the nodes put before it.
pub(crate) fn step_text<'a>(request: &PublishRequest, step: &'a Step) -> Option<&'a str> {
    let comment = step.comment.as_deref()?;
    if step.kind == StepKind::Published && request.activates().is_some() {
        after_own_words(comment)
    } else if step.kind == StepKind::Withdrawn {
        Some(comment.strip_prefix(QUOTE).unwrap_or(comment))
    } else {
        Some(comment)
    }
}

#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "every other event is what its action says"
)]
fn request_event(event: &AuditEvent, workflow: &AuditWorkflow) -> Option<AuditDetail> {
    let comment = event.comment.as_deref();
    let is_by_nodes = event.actor.principal == Principal::nodes();
    Some(match event.action {
        AuditAction::RequestSubmitted if is_by_nodes => {
            AuditDetail::with_text(AuditKind::AdminRecoveryRequested, comment)
        }
        AuditAction::RequestSubmitted if workflow.operation == Some(Operation::Govern) => governance_request(comment?),
        AuditAction::RequestApproved if is_by_nodes => AuditDetail::new(AuditKind::PullRequestVerified),
        AuditAction::RequestSuperseded => AuditDetail::with_note(AuditKind::RequestSuperseded, comment),
        AuditAction::RequestWithdrawn => withdrawal(comment?)?,
        AuditAction::RequestCommented => remark(event, comment?)?,
        AuditAction::ConfigPublished | AuditAction::ConfigUnreviewed if workflow.options.standby.is_some() => {
            AuditDetail::with_text(AuditKind::StandbyActivated, comment.and_then(after_own_words))
        }
        AuditAction::ConfigRolledBack if is_by_nodes => AuditDetail::new(AuditKind::RequestExpired),
        AuditAction::ConfigRolledBack => AuditDetail::from_actor(AuditKind::RequestUndone, event),
        AuditAction::EntryDescribed if event.resource.key.is_none() => {
            AuditDetail::from_actor(AuditKind::ErasureStarted, event)
        }
        _ => return None,
    })
}

#[expect(
    clippy::wildcard_enum_match_arm,
    reason = "every other event is what its action says"
)]
fn direct_event(event: &AuditEvent) -> Option<AuditDetail> {
    if event.action == AuditAction::SchemaStored && event.change.as_ref()?.new_version.is_none() {
        return Some(AuditDetail::new(AuditKind::SchemaDeleted));
    }
    // Verifiers rely on these comments, so they have no part that an erasure could remove.
    if event.names_owner() || event.turns_review_on() {
        return Some(AuditDetail::new(AuditKind::named_after(event.action)));
    }
    let comment = event.comment.as_deref()?;
    let is_by_system = is_system(&event.actor.principal);
    Some(match event.action {
        AuditAction::NamespaceUpdated if is_by_system => rollout_outcome(comment)
            .or_else(|| rollout_move(comment))
            .or_else(|| manual_change(comment))?,
        AuditAction::NamespaceUpdated => rollout_decision(comment)?,
        AuditAction::ConfigRolledBack if is_by_system => AuditDetail::from_actor(AuditKind::ConfigWriteUndone, event),
        AuditAction::ConfigRolledBack => instant_rollback(comment)?,
        AuditAction::DraftDeleted if is_by_system => AuditDetail::new(AuditKind::DraftErased),
        AuditAction::EntryDescribed if is_by_system => end_of_sweep(AuditKind::ReencryptionFinished, comment),
        AuditAction::EntryDescribed if event.resource.key.is_none() => AuditDetail::new(AuditKind::ReencryptionStarted),
        AuditAction::StampKeyRegistered if comment.contains(" retired by ") => {
            AuditDetail::from_actor(AuditKind::StampKeyRetired, event)
        }
        _ => return None,
    })
}

/// The nodes write the reason of a governance request, as a summary of its change.
fn governance_request(summary: &str) -> AuditDetail {
    let kind = if summary.starts_with(ERASURE_SUMMARY) {
        AuditKind::ErasureRequested
    } else {
        AuditKind::RequestSubmitted
    };
    AuditDetail::with_note(kind, Some(summary))
}

fn withdrawal(comment: &str) -> Option<AuditDetail> {
    if let Some(text) = comment.strip_prefix(QUOTE) {
        return Some(AuditDetail::with_text(AuditKind::RequestWithdrawn, Some(text)));
    }
    let is_replaced = REPLACEMENTS.into_iter().any(|start| comment.starts_with(start));
    is_replaced.then(|| AuditDetail::with_note(AuditKind::RequestReplaced, Some(comment)))
}

/// Tells apart the events that share the action `request.commented`.
fn remark(event: &AuditEvent, comment: &str) -> Option<AuditDetail> {
    if let Some(text) = comment.strip_prefix(QUOTE) {
        return Some(AuditDetail::with_text(AuditKind::RequestCommented, Some(text)));
    }
    if own_words(comment) == MACHINE_APPROVAL {
        return Some(AuditDetail::with_text(
            AuditKind::MachineApproved,
            after_own_words(comment),
        ));
    }

    if !is_system(&event.actor.principal) {
        return dismissal(comment);
    }
    if event.attested_hashes().is_some() {
        return Some(AuditDetail {
            erased_event: comment.strip_prefix("erased the comment of ").map(str::to_owned),
            ..AuditDetail::new(AuditKind::ErasureAttested)
        });
    }
    if event.actor.principal == Principal::operator() {
        return rollout_outcome(comment);
    }

    if comment.starts_with(ENDED_EARLY) {
        return Some(AuditDetail::with_text(
            AuditKind::RequestUndone,
            after_own_words(comment),
        ));
    }
    if comment.starts_with(EXTENDED) {
        return Some(AuditDetail::with_text(
            AuditKind::StandbyExtended,
            after_own_words(comment),
        ));
    }
    if comment.starts_with(ERASURE_FINISHED) {
        return Some(end_of_sweep(AuditKind::ErasureFinished, comment));
    }

    match REMARKS.into_iter().find(|(start, _)| comment.starts_with(*start)) {
        Some((_, kind)) => Some(AuditDetail::with_note(kind, after_own_words(comment))),
        None => rollout_outcome(comment),
    }
}

fn dismissal(comment: &str) -> Option<AuditDetail> {
    let name = own_words(comment).strip_prefix(DISMISSAL)?;
    Some(AuditDetail {
        approver: Some(unescape_name(name)?),
        ..AuditDetail::with_text(AuditKind::ApprovalDismissed, after_own_words(comment))
    })
}

fn instant_rollback(comment: &str) -> Option<AuditDetail> {
    let version = own_words(comment).strip_prefix("to version ")?;
    Some(AuditDetail {
        to_version: version.parse().ok(),
        ..AuditDetail::with_text(AuditKind::ConfigRolledBack, after_own_words(comment))
    })
}

fn end_of_sweep(kind: AuditKind, comment: &str) -> AuditDetail {
    AuditDetail {
        remaining_copies: after_own_words(comment).unwrap_or("0").parse().ok(),
        ..AuditDetail::new(kind)
    }
}

/// Reads `rollout RESULT: revision INDEX, TARGET, at TIME: CAUSE`.
fn rollout_outcome(comment: &str) -> Option<AuditDetail> {
    let (result, rest) = comment.strip_prefix("rollout ")?.split_once(": revision ")?;
    let (revision, rest) = rest.split_once(", ")?;
    let (target, rest) = rest.split_once(", at ")?;
    let kind = AuditKind::from(format!("rollout.{result}"));
    Some(AuditDetail {
        revision: revision.parse().ok(),
        target: Some(target.to_owned()),
        ended_at: Timestamp::parse(own_words(rest)).ok(),
        ..AuditDetail::with_note(kind, after_own_words(rest))
    })
}

fn rollout_move(comment: &str) -> Option<AuditDetail> {
    let description = comment.strip_prefix("rollout: ")?;
    let kind = if description.starts_with("holding back ") {
        AuditKind::RolloutHeldBack
    } else {
        AuditKind::RolloutMoved
    };
    Some(AuditDetail::with_note(kind, after_own_words(description)))
}

fn rollout_decision(comment: &str) -> Option<AuditDetail> {
    let description = comment.strip_prefix("rollout: ")?;
    let rest = after_own_words(description);
    Some(if description.starts_with("holding back ") {
        // The rest is `aborted by NAME: TEXT`.
        AuditDetail::with_text(AuditKind::RolloutStopped, rest.and_then(after_own_words))
    } else if description.starts_with("asked to skip ahead ") {
        AuditDetail::with_text(AuditKind::RolloutSkipRequested, rest)
    } else {
        AuditDetail::with_text(AuditKind::RolloutPromoted, rest)
    })
}

/// Reads `ConfigMap NAME ACTION, seen at TIME, field manager NAME: KEYS`.
fn manual_change(comment: &str) -> Option<AuditDetail> {
    let (name, rest) = own_words(comment).strip_prefix(CONFIG_MAP)?.split_once(' ')?;
    let (action, rest) = rest.split_once(',')?;
    let kind = AuditKind::from(format!("configmap.{action}"));
    Some(AuditDetail {
        config_map: Some(name.to_owned()),
        field_manager: rest.split_once(FIELD_MANAGER).map(|(_, name)| name.to_owned()),
        ..AuditDetail::with_note(kind, after_own_words(comment))
    })
}

fn after_own_words(sentence: &str) -> Option<&str> {
    sentence.split_once(SEPARATOR).map(|(_, rest)| rest)
}
