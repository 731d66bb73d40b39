//! The payload of a Raft log entry: a `Command` with the leader's timestamp and trace ID.
//!
//! Apply must be deterministic, so a proposal carries everything that it cannot read from the state: the time, IDs and
//! the caller.

use serde::{Deserialize, Serialize};

use crate::api_key::ApiKeyRecord;
use crate::cluster::FIRST_VERSION;
use crate::cluster_version::MIN_SERVING_VERSION;
use crate::digest::Digest;
use crate::idempotency::Idempotency;
use crate::ids::{NamespacePath, Period, Timestamp};
use crate::managed_keys::ManagedKeys;
use crate::namespace::{Claim, NamespaceSettings};
use crate::principal::Actor;
use crate::stamp::{GovernanceStatement, Signed};
use crate::sweep::Sweep;
use crate::text::SmolStr;
use crate::verdict::Verdict;
use crate::webhook::DeliveryResult;

mod cluster;
mod deploy;
mod entry;
mod maintenance;
mod request;
mod rollout;
mod sweep;

pub use crate::manual_change::{ManualAction, RecordManualChange};
pub use cluster::{
    AddStampKey, GovernCluster, InitialiseCluster, RegisterStampKey, ResetTime, RetireStampKey, SetIdentity,
};
pub use deploy::{DeployedValue, PublishDeploy, WithdrawDeploy};
pub use entry::{
    DeleteDraft, DeleteEntry, MarkRotationDue, Precondition, PutDraft, PutEntry, RollBackEntry, UpdateEntryMetadata,
};
pub use maintenance::{
    Checkpoint, CompareReplicas, DeclaredAccess, DeclaredLogins, DeclaredRoles, Grants, LaterAccess,
    RaiseClusterVersion, RecoverAdmins, RecoverCluster,
};
pub use request::{
    ActivateStandby, AddComment, AuthenticatedReview, DismissApproval, FailedRollout, OpenRequest, PublishWaiting,
    ReportPullRequestCheck, Review, ReviewRequest, SubmitRequest, UndoRollout, VerifyPullRequests, WithdrawCause,
    WithdrawRequest,
};
pub use rollout::{DecideRollout, MoveRollout, RolloutDecision, RolloutOutcome, RolloutResult, RolloutStep, UndoWrite};
pub use sweep::{DecideErasure, FinishSweep, RequestErasure, StartReencryption, SweepRows};

/// A command that the leader proposes to the Raft log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Proposal {
    /// The leader's wall clock. Apply uses the last audit event's time if that is later.
    pub proposed_at: Timestamp,
    /// W3C trace ID (32 hex digits) of the HTTP request, copied into the audit event.
    pub trace_id: Option<SmolStr>,
    /// Set if the client sent an `Idempotency-Key`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub idempotency: Option<Idempotency>,
    pub command: Command,
}

/// The commands of the state machine. Each has a handler under `apply/commands/`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr)]
#[cfg_attr(test, derive(strum::VariantNames))]
#[serde(rename_all = "camelCase")]
#[strum(serialize_all = "kebab-case")]
pub enum Command {
    /// Bootstraps the state, once: the cluster record, the root namespace and the first stamp key.
    InitialiseCluster(InitialiseCluster),
    RegisterStampKey(RegisterStampKey),
    /// Retires a stamp key before it expires.
    RetireStampKey(RetireStampKey),
    DeclareNamespace(DeclareNamespace),
    ReleaseNamespace(ReleaseNamespace),
    SubmitRequest(SubmitRequest),
    /// Records an approval. The last required one publishes the request, unless it waits for a publisher or a hold.
    ApproveRequest(ReviewRequest),
    /// Rejects a request, which is final.
    RejectRequest(ReviewRequest),
    WithdrawRequest(WithdrawRequest),
    PutEntry(PutEntry),
    DeleteEntry(DeleteEntry),
    PutDraft(PutDraft),
    DeleteDraft(DeleteDraft),
    OpenRequest(OpenRequest),
    /// Publishes an approved request in a namespace with manual publishing.
    PublishApproved(ReviewRequest),
    /// Rolls a key back to an earlier version, instantly or through a publish request.
    RollBackEntry(RollBackEntry),
    PutNamespace(PutNamespace),
    DeleteNamespace(DeleteNamespace),
    /// Updates a key's metadata.
    DescribeEntry(UpdateEntryMetadata),
    PutSchema(PutSchema),
    DeleteSchema(DeleteSchema),
    SetIdentity(SetIdentity),
    GovernCluster(GovernCluster),
    /// Adds a stamp key with the approval of two root admins.
    AddStampKey(AddStampKey),
    IssueApiKey(IssueApiKey),
    RevokeApiKey(RevokeApiKey),
    /// Records one webhook delivery attempt. Not audited.
    RecordDelivery(RecordDelivery),
    /// Marks a live value as due for rotation.
    NoteRotation(MarkRotationDue),
    /// Turns the state of a lost cluster into a new cluster. Never proposed to a running cluster.
    RecoverCluster(RecoverCluster),
    /// Makes the replicas check for divergence. Not audited.
    CompareReplicas(CompareReplicas),
    /// Enables the commands and formats of a newer cluster version. Not audited.
    RaiseClusterVersion(RaiseClusterVersion),
    /// Publishes an approved request whose schedule or freeze has expired, or supersedes it if it is no longer valid.
    /// Returns any approved request to review if it lacks approvals.
    #[serde(rename = "publishHeld")]
    #[strum(serialize = "publish-held")]
    PublishWaiting(PublishWaiting),
    /// Undoes a published request within its undo window.
    UndoRequest(ReviewRequest),
    /// Undoes a published request for the operator, after a failed rollout.
    UndoRollout(UndoRollout),
    /// Counts the approvals of the pull requests behind a request, which may publish it.
    VerifyPullRequests(VerifyPullRequests),
    /// Records why no pull request approves a request. Not audited.
    ReportPullRequestCheck(ReportPullRequestCheck),
    AddComment(AddComment),
    DismissApproval(DismissApproval),
    /// Adds root admins after a delay, on behalf of whoever runs a node.
    RecoverAdmins(RecoverAdmins),
    MoveRollout(MoveRollout),
    DecideRollout(DecideRollout),
    UndoWrite(UndoWrite),
    ActivateStandby(ActivateStandby),
    RequestErasure(RequestErasure),
    DecideErasure(DecideErasure),
    StartReencryption(StartReencryption),
    SweepRows(SweepRows),
    FinishSweep(FinishSweep),
    ResetTime(ResetTime),
    PublishDeploy(PublishDeploy),
    WithdrawDeploy(WithdrawDeploy),
    /// Records which keys a `ConfigSet` manages. Not audited.
    RecordManagedKeys(RecordManagedKeys),
    RecordManualChange(RecordManualChange),
    /// Stands in for [`Self::PutEntry`] in a simulated next release, to test clusters with mixed versions.
    #[cfg(feature = "next-version")]
    NextPutEntry(PutEntry),
}

impl Command {
    /// The cluster version below which no node proposes this command, because a member could not apply it.
    pub fn min_cluster_version(&self) -> u16 {
        match self {
            Self::RaiseClusterVersion(_) => FIRST_VERSION,
            Self::InitialiseCluster(command) => command.starting_cluster_version().max(MIN_SERVING_VERSION),
            #[cfg(feature = "next-version")]
            Self::NextPutEntry(_) => crate::cluster::NEWEST_VERSION + 1,

            // No wildcard, so that a new command does not compile until its version is decided.
            Self::SetIdentity(_)
            | Self::GovernCluster(_)
            | Self::RegisterStampKey(_)
            | Self::DeclareNamespace(_)
            | Self::ReleaseNamespace(_)
            | Self::SubmitRequest(_)
            | Self::ApproveRequest(_)
            | Self::RejectRequest(_)
            | Self::WithdrawRequest(_)
            | Self::PutEntry(_)
            | Self::DeleteEntry(_)
            | Self::PutDraft(_)
            | Self::DeleteDraft(_)
            | Self::OpenRequest(_)
            | Self::PublishApproved(_)
            | Self::RollBackEntry(_)
            | Self::PutNamespace(_)
            | Self::DeleteNamespace(_)
            | Self::DescribeEntry(_)
            | Self::PutSchema(_)
            | Self::AddStampKey(_)
            | Self::IssueApiKey(_)
            | Self::RevokeApiKey(_)
            | Self::RecordDelivery(_)
            | Self::NoteRotation(_)
            | Self::RecoverCluster(_)
            | Self::CompareReplicas(_)
            | Self::RetireStampKey(_)
            | Self::PublishWaiting(_)
            | Self::UndoRequest(_)
            | Self::UndoRollout(_)
            | Self::VerifyPullRequests(_)
            | Self::ReportPullRequestCheck(_)
            | Self::PublishDeploy(_)
            | Self::WithdrawDeploy(_)
            | Self::RecordManagedKeys(_)
            | Self::ResetTime(_)
            | Self::DeleteSchema(_)
            | Self::AddComment(_)
            | Self::ActivateStandby(_)
            | Self::RequestErasure(_)
            | Self::DecideErasure(_)
            | Self::StartReencryption(_)
            | Self::SweepRows(_)
            | Self::FinishSweep(_)
            | Self::DismissApproval(_)
            | Self::RecoverAdmins(_)
            | Self::MoveRollout(_)
            | Self::DecideRollout(_)
            | Self::RecordManualChange(_)
            | Self::UndoWrite(_) => MIN_SERVING_VERSION,
        }
    }

    /// Returns whether this kind of command is audited when it changes the state. Webhook deliveries, divergence checks,
    /// cluster version changes and status reports are not.
    pub const fn is_audited(&self) -> bool {
        match self {
            Self::InitialiseCluster(_)
            | Self::RegisterStampKey(_)
            | Self::RetireStampKey(_)
            | Self::DeclareNamespace(_)
            | Self::ReleaseNamespace(_)
            | Self::SubmitRequest(_)
            | Self::ApproveRequest(_)
            | Self::RejectRequest(_)
            | Self::WithdrawRequest(_)
            | Self::PutEntry(_)
            | Self::DeleteEntry(_)
            | Self::PutDraft(_)
            | Self::DeleteDraft(_)
            | Self::OpenRequest(_)
            | Self::PublishApproved(_)
            | Self::RollBackEntry(_)
            | Self::PutNamespace(_)
            | Self::DeleteNamespace(_)
            | Self::DescribeEntry(_)
            | Self::PutSchema(_)
            | Self::DeleteSchema(_)
            | Self::SetIdentity(_)
            | Self::GovernCluster(_)
            | Self::AddStampKey(_)
            | Self::IssueApiKey(_)
            | Self::RevokeApiKey(_)
            | Self::NoteRotation(_)
            | Self::PublishWaiting(_)
            | Self::UndoRequest(_)
            | Self::UndoRollout(_)
            | Self::VerifyPullRequests(_)
            | Self::AddComment(_)
            | Self::DismissApproval(_)
            | Self::RecoverAdmins(_)
            | Self::DecideRollout(_)
            | Self::ActivateStandby(_)
            | Self::UndoWrite(_)
            | Self::RequestErasure(_)
            | Self::DecideErasure(_)
            | Self::StartReencryption(_)
            | Self::ResetTime(_)
            | Self::PublishDeploy(_)
            | Self::WithdrawDeploy(_)
            | Self::RecordManualChange(_)
            | Self::RecoverCluster(_) => true,

            Self::FinishSweep(command) => !matches!(command.sweep, Sweep::Retention),
            Self::MoveRollout(command) => !matches!(
                command.step,
                RolloutStep::Report { .. } | RolloutStep::AwaitPods { .. } | RolloutStep::Adopt { .. }
            ),
            #[cfg(feature = "next-version")]
            Self::NextPutEntry(_) => true,

            Self::RecordDelivery(_)
            | Self::CompareReplicas(_)
            | Self::RaiseClusterVersion(_)
            | Self::SweepRows(_)
            | Self::RecordManagedKeys(_)
            | Self::ReportPullRequestCheck(_) => false,
        }
    }

    /// The authenticated caller, or `None` for a stamped command or one that the system issues.
    pub const fn caller_mut(&mut self) -> Option<&mut Actor> {
        match self {
            Self::PutEntry(command) => Some(&mut command.actor),
            #[cfg(feature = "next-version")]
            Self::NextPutEntry(command) => Some(&mut command.actor),
            Self::DeleteEntry(command) => Some(&mut command.actor),
            Self::PutDraft(command) => Some(&mut command.actor),
            Self::DeleteDraft(command) => Some(&mut command.actor),
            Self::AddComment(command) => Some(&mut command.actor),
            Self::DismissApproval(command) => Some(&mut command.actor),
            Self::ActivateStandby(command) => Some(&mut command.actor),
            Self::DecideRollout(command) => Some(&mut command.actor),
            Self::RequestErasure(command) => Some(&mut command.actor),
            Self::StartReencryption(command) => Some(&mut command.actor),
            Self::OpenRequest(command) => Some(&mut command.actor),
            Self::RollBackEntry(command) => Some(&mut command.actor),
            Self::PutNamespace(command) => Some(&mut command.actor),
            Self::DeleteNamespace(command) => Some(&mut command.actor),
            Self::DescribeEntry(command) => Some(&mut command.actor),
            Self::PutSchema(command) => Some(&mut command.actor),
            Self::DeleteSchema(command) => Some(&mut command.actor),
            Self::SetIdentity(command) => Some(&mut command.actor),
            Self::ResetTime(command) => Some(&mut command.actor),
            Self::AddStampKey(command) => Some(&mut command.actor),
            Self::IssueApiKey(command) => Some(&mut command.actor),
            Self::RevokeApiKey(command) => Some(&mut command.actor),

            Self::ApproveRequest(command)
            | Self::RejectRequest(command)
            | Self::PublishApproved(command)
            | Self::DecideErasure(DecideErasure { review: command, .. })
            | Self::UndoRequest(command) => match &mut command.review {
                Review::Authenticated(review) => Some(&mut review.actor),
                Review::Stamped(_) => None,
            },
            Self::WithdrawRequest(command) => match &mut command.cause {
                WithdrawCause::ByActor(review) => Some(&mut review.actor),
                WithdrawCause::ByRequester(_) | WithdrawCause::ObjectDeleted => None,
            },

            Self::InitialiseCluster(_)
            | Self::RegisterStampKey(_)
            | Self::RetireStampKey(_)
            | Self::GovernCluster(_)
            | Self::DeclareNamespace(_)
            | Self::ReleaseNamespace(_)
            | Self::SubmitRequest(_)
            | Self::RecordDelivery(_)
            | Self::NoteRotation(_)
            | Self::RecoverCluster(_)
            | Self::RecoverAdmins(_)
            | Self::CompareReplicas(_)
            | Self::PublishWaiting(_)
            | Self::UndoRollout(_)
            | Self::VerifyPullRequests(_)
            | Self::ReportPullRequestCheck(_)
            | Self::MoveRollout(_)
            | Self::UndoWrite(_)
            | Self::SweepRows(_)
            | Self::FinishSweep(_)
            | Self::PublishDeploy(_)
            | Self::WithdrawDeploy(_)
            | Self::RecordManagedKeys(_)
            | Self::RecordManualChange(_)
            | Self::RaiseClusterVersion(_) => None,
        }
    }

    /// The leader's verdict on the values that this command may publish.
    pub(crate) const fn verdict(&self) -> Option<&Verdict> {
        match self {
            Self::PutEntry(command) => command.verdict.as_ref(),
            #[cfg(feature = "next-version")]
            Self::NextPutEntry(command) => command.verdict.as_ref(),
            Self::DeleteEntry(command) => command.verdict.as_ref(),
            Self::RollBackEntry(command) => command.verdict.as_ref(),
            Self::DescribeEntry(command) => command.verdict.as_ref(),
            Self::ApproveRequest(command) | Self::PublishApproved(command) | Self::UndoRequest(command) => {
                command.verdict.as_ref()
            }
            Self::PublishWaiting(command) => command.verdict.as_ref(),
            Self::VerifyPullRequests(command) => command.verdict.as_ref(),
            Self::UndoRollout(command) => command.verdict.as_ref(),
            Self::ActivateStandby(command) => command.verdict.as_ref(),
            Self::UndoWrite(command) => command.verdict.as_ref(),
            Self::PublishDeploy(command) => command.verdict.as_ref(),
            Self::WithdrawDeploy(command) => command.verdict.as_ref(),
            _ => None,
        }
    }
}

/// Replaces the record of the keys that a `ConfigSet` manages. A record without keys is removed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RecordManagedKeys {
    pub record: ManagedKeys,
    /// The deleted sets of the same namespace whose records are removed in the same step.
    pub replaces: Vec<String>,
}

/// Creates or updates a config namespace from its object. The stamped user must be an admin; the operator needs no
/// role.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct DeclareNamespace {
    pub claim: Claim,
    /// Immutable path of the config namespace.
    pub path: NamespacePath,
    /// The desired settings, both governance and descriptive fields.
    pub settings: NamespaceSettings,
    /// The stamp of the user who set the governance fields in `settings`.
    pub governance: Signed<GovernanceStatement>,
}

/// Releases the claim of a deleted `ConfigNamespace` object on its path.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ReleaseNamespace {
    pub path: NamespacePath,
    /// The claim of the deleted object. The command is rejected if another object claims the path.
    pub claim: Claim,
    /// How long the object's roles and webhooks outlast it. Repeating the command after that time ends them. `None`
    /// keeps them, also if an earlier command has set a time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub grace: Option<Period>,
}

/// Creates or updates a config namespace for a caller authenticated over HTTP. A loosening opens a governance request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct PutNamespace {
    pub actor: Actor,
    pub path: NamespacePath,
    /// The complete new settings.
    pub settings: NamespaceSettings,
    /// The revision that the caller expects, 0 if the namespace must not exist. `None` skips the check.
    #[serde(default)]
    pub expected_revision: Option<u64>,
}

/// Deletes a config namespace that has no live keys, drafts, descendants or open requests, or requests its deletion
/// with all of these.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct DeleteNamespace {
    pub actor: Actor,
    pub path: NamespacePath,
    /// The revision that the caller expects. `None` skips the check.
    #[serde(default)]
    pub expected_revision: Option<u64>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_recursive: bool,
    /// The digest of the subtree as the caller has seen it. `None` skips the check.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subtree_digest: Option<Digest>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct DeleteSchema {
    pub actor: Actor,
    pub path: NamespacePath,
    /// The latest revision that the caller expects. `None` skips the check.
    #[serde(default)]
    pub expected_revision: Option<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct PutSchema {
    /// The caller, who must be an admin of the schema's [owner](crate::schema_access::schema_owner).
    pub actor: Actor,
    /// The schema's path, as it follows `/schemas` in URLs.
    pub path: NamespacePath,
    /// The schema as canonical JSON. The proposing node has already checked that it compiles.
    pub text: String,
    /// The latest revision that the caller expects, 0 if there must be none. `None` skips the check.
    #[serde(default)]
    pub expected_revision: Option<u64>,
}

/// Issues an API key; the text of the key never enters the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct IssueApiKey {
    /// The caller, who must be an admin of the key's scope, or of `/`.
    pub actor: Actor,
    /// The key to store. Apply overwrites its creator, creation time and revocation time.
    pub key: ApiKeyRecord,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RevokeApiKey {
    /// The caller, who must be an admin of the key's scope, or of `/`.
    pub actor: Actor,
    pub name: String,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RecordDelivery {
    pub delivery_id: String,
    /// The number of earlier attempts, so that a duplicate command counts only once.
    pub attempt: u32,
    pub result: DeliveryResult,
    /// Random jitter for the retry delay, in thousandths of the maximum jitter: 0 to 1000.
    pub jitter_permille: u16,
}
