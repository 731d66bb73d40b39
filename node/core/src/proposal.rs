//! What the leader offers to the log: a time, a command, and the trace it belongs to.
//!
//! Everything that apply may not read for itself (time, ids, who asked) is in here.

use serde::{Deserialize, Serialize};

use crate::api_key::ApiKeyRecord;
use crate::idempotency::Idempotency;
use crate::ids::{NamespacePath, Timestamp};
use crate::namespace::{Claim, NamespaceSettings};
use crate::principal::Actor;
use crate::stamp::{GovernanceStatement, Signed};
use crate::webhook::DeliveryResult;

mod cluster;
mod entry;
mod maintenance;
mod request;

pub use cluster::{AddStampKey, GovernCluster, InitialiseCluster, RegisterStampKey, RetireStampKey, SetIdentity};
pub use entry::{
    DeleteDraft, DeleteEntry, DescribeEntry, NoteRotation, Precondition, PutDraft, PutEntry, RollBackEntry,
};
pub use maintenance::{Checkpoint, CompareReplicas, RaiseClusterVersion, RecoverCluster};
pub use request::{
    AuthenticatedReview, FailedRollout, OpenRequest, PublishHeld, Review, ReviewRequest, SubmitRequest, UndoRollout,
    WithdrawCause, WithdrawRequest,
};

/// One entry offered to the Raft log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Proposal {
    /// Wall clock of the proposing leader. Apply never lets time run back: it uses the later of this and the last event's.
    pub proposed_at: Timestamp,
    /// W3C trace id (32 hex digits) of the call that caused it; copied into the audit event.
    pub trace_id: Option<String>,
    /// What tells a repeat of the call from another one, where the caller gave a key for that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub idempotency: Option<Idempotency>,
    /// The intent.
    pub command: Command,
}

/// Every intent the state machine knows; one variant, one file under `apply/commands/`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "camelCase")]
#[strum(serialize_all = "kebab-case")]
pub enum Command {
    /// Bootstraps the state: cluster record, root namespace, first stamp key. Once.
    InitialiseCluster(InitialiseCluster),
    /// Adds a stamp key that a current one has signed.
    RegisterStampKey(RegisterStampKey),
    /// Ends a stamp key early.
    RetireStampKey(RetireStampKey),
    /// Creates or updates a config namespace from a `ConfigNamespace` object.
    DeclareNamespace(DeclareNamespace),
    /// Frees the claim of a deleted `ConfigNamespace` object; values stay.
    ReleaseNamespace(ReleaseNamespace),
    /// Opens a publish request.
    SubmitRequest(SubmitRequest),
    /// One person's approval; the last one needed publishes.
    ApproveRequest(ReviewRequest),
    /// One person's rejection; final.
    RejectRequest(ReviewRequest),
    /// Ends a pending request without a decision.
    WithdrawRequest(WithdrawRequest),
    /// Direct write of one key, only where approval is not required.
    PutEntry(PutEntry),
    /// Direct deletion of one key, only where approval is not required.
    DeleteEntry(DeleteEntry),
    /// Writes the draft of one key.
    PutDraft(PutDraft),
    /// Throws the draft of one key away.
    DeleteDraft(DeleteDraft),
    /// Opens a publish request in the name of an authenticated caller.
    OpenRequest(OpenRequest),
    /// Publishes what was approved, where that waits for a publisher.
    PublishApproved(ReviewRequest),
    /// Goes back to an earlier version: at once, or by a publish request.
    RollBackEntry(RollBackEntry),
    /// Creates or updates a config namespace in the name of an authenticated caller.
    PutNamespace(PutNamespace),
    /// Deletes an empty config namespace.
    DeleteNamespace(DeleteNamespace),
    /// Says something about a key beside its value.
    DescribeEntry(DescribeEntry),
    /// Stores a revision of a schema.
    PutSchema(PutSchema),
    /// Changes what can authenticate a person.
    SetIdentity(SetIdentity),
    /// Changes what governs the cluster as a whole, from its `ConfmanCluster` object.
    GovernCluster(GovernCluster),
    /// Adds a stamp key by the agreement of two admins of `/`.
    AddStampKey(AddStampKey),
    /// Issues an API key.
    IssueApiKey(IssueApiKey),
    /// Ends an API key.
    RevokeApiKey(RevokeApiKey),
    /// Records one try to deliver a webhook; bookkeeping.
    RecordDelivery(RecordDelivery),
    /// Notes that a live value is older than its schema allows.
    NoteRotation(NoteRotation),
    /// Makes a new cluster of what another one has left; never offered to a running one.
    RecoverCluster(RecoverCluster),
    /// Has the replicas compare what they have come to; bookkeeping.
    CompareReplicas(CompareReplicas),
    /// Lets what is new in a cluster version be written; bookkeeping.
    RaiseClusterVersion(RaiseClusterVersion),
    /// Publishes an approved request whose schedule or freeze has ended, or ends it if it no longer fits.
    PublishHeld(PublishHeld),
    /// Undoes a published request within its undo window.
    UndoRequest(ReviewRequest),
    /// The same for the operator, after a failed rollout.
    UndoRollout(UndoRollout),
    /// What the next version writes instead of [`Self::PutEntry`]: there to see that programs of two versions live together.
    #[cfg(feature = "next-version")]
    NextPutEntry(PutEntry),
}

impl Command {
    /// The cluster version that this command needs, with the fields that it uses: an older member cannot apply it, so it is
    /// refused until the cluster has that version.
    #[expect(clippy::wildcard_enum_match_arm, reason = "few commands have newer fields")]
    pub fn needed_version(&self) -> u16 {
        let fields_version = match self {
            Self::InitialiseCluster(command) => command.cluster_version(),
            Self::SubmitRequest(SubmitRequest { spec, .. }) | Self::OpenRequest(OpenRequest { spec, .. }) => {
                spec.cluster_version()
            }
            Self::PutEntry(PutEntry { key, .. })
            | Self::DeleteEntry(DeleteEntry { key, .. })
            | Self::PutDraft(PutDraft { key, .. })
            | Self::DeleteDraft(DeleteDraft { key, .. })
            | Self::RollBackEntry(RollBackEntry { key, .. })
            | Self::DescribeEntry(DescribeEntry { key, .. })
            | Self::NoteRotation(NoteRotation { key, .. }) => key.cluster_version(),
            Self::DeclareNamespace(DeclareNamespace { settings, .. })
            | Self::PutNamespace(PutNamespace { settings, .. }) => settings.cluster_version(),
            Self::SetIdentity(command) => command.identity.cluster_version(),
            Self::GovernCluster(command) => command.governance.identity.cluster_version(),
            _ => 1,
        };
        fields_version.max(self.cluster_version())
    }

    /// The cluster version that introduced this kind of command.
    pub const fn cluster_version(&self) -> u16 {
        match self {
            Self::InitialiseCluster(_)
            | Self::SetIdentity(_)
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
            | Self::RaiseClusterVersion(_) => 1,
            Self::RetireStampKey(_) => RetireStampKey::CLUSTER_VERSION,
            Self::PublishHeld(_) | Self::UndoRequest(_) | Self::UndoRollout(_) => 2,
            #[cfg(feature = "next-version")]
            Self::NextPutEntry(_) => 4,
        }
    }

    /// True if an accepted one is a transition of a governed thing and so leaves an audit event. Deliveries, comparisons and
    /// cluster versions are bookkeeping.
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
            | Self::SetIdentity(_)
            | Self::GovernCluster(_)
            | Self::AddStampKey(_)
            | Self::IssueApiKey(_)
            | Self::RevokeApiKey(_)
            | Self::NoteRotation(_)
            | Self::PublishHeld(_)
            | Self::UndoRequest(_)
            | Self::UndoRollout(_)
            | Self::RecoverCluster(_) => true,
            #[cfg(feature = "next-version")]
            Self::NextPutEntry(_) => true,
            Self::RecordDelivery(_) | Self::CompareReplicas(_) | Self::RaiseClusterVersion(_) => false,
        }
    }

    /// The authenticated caller who gives it; none of one that carries stamps, or that no person gives.
    pub const fn caller_mut(&mut self) -> Option<&mut Actor> {
        match self {
            Self::PutEntry(command) => Some(&mut command.actor),
            #[cfg(feature = "next-version")]
            Self::NextPutEntry(command) => Some(&mut command.actor),
            Self::DeleteEntry(command) => Some(&mut command.actor),
            Self::PutDraft(command) => Some(&mut command.actor),
            Self::DeleteDraft(command) => Some(&mut command.actor),
            Self::OpenRequest(command) => Some(&mut command.actor),
            Self::RollBackEntry(command) => Some(&mut command.actor),
            Self::PutNamespace(command) => Some(&mut command.actor),
            Self::DeleteNamespace(command) => Some(&mut command.actor),
            Self::DescribeEntry(command) => Some(&mut command.actor),
            Self::PutSchema(command) => Some(&mut command.actor),
            Self::SetIdentity(command) => Some(&mut command.actor),
            Self::AddStampKey(command) => Some(&mut command.actor),
            Self::IssueApiKey(command) => Some(&mut command.actor),
            Self::RevokeApiKey(command) => Some(&mut command.actor),
            Self::ApproveRequest(command)
            | Self::RejectRequest(command)
            | Self::PublishApproved(command)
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
            | Self::CompareReplicas(_)
            | Self::PublishHeld(_)
            | Self::UndoRollout(_)
            | Self::RaiseClusterVersion(_) => None,
        }
    }
}

/// Creates or updates a config namespace; the stamped person must hold the right, the courier needs none.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct DeclareNamespace {
    /// The object that claims the path.
    pub claim: Claim,
    /// Immutable path of the config namespace.
    pub path: NamespacePath,
    /// The wanted settings, governance fields and descriptive ones.
    pub settings: NamespaceSettings,
    /// Who asked for the governance fields in `settings`.
    pub governance: Signed<GovernanceStatement>,
}

/// Frees the claim `claim` on `path`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ReleaseNamespace {
    /// The path to free.
    pub path: NamespacePath,
    /// The claim that is gone; another one is refused.
    pub claim: Claim,
}

/// Creates or updates a config namespace in the name of an authenticated caller. What loosens it becomes a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct PutNamespace {
    /// Who.
    pub actor: Actor,
    /// Its path.
    pub path: NamespacePath,
    /// All of its settings.
    pub settings: NamespaceSettings,
    /// Revision that the caller saw, 0 for "there is none"; none: whatever is there.
    #[serde(default)]
    pub expected_revision: Option<u64>,
}

/// Deletes a config namespace without live keys, namespaces below it, or open requests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct DeleteNamespace {
    /// Who.
    pub actor: Actor,
    /// Its path.
    pub path: NamespacePath,
    /// Revision that the caller saw; none: whatever is there.
    #[serde(default)]
    pub expected_revision: Option<u64>,
}

/// Stores the next revision of a schema.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct PutSchema {
    /// Who: an admin of the namespace at `path`, or of its nearest ancestor.
    pub actor: Actor,
    /// Path behind `/schemas`.
    pub path: NamespacePath,
    /// Canonical JSON text; the proposer has compiled it.
    pub text: String,
    /// Last revision that the caller saw, 0 for none; none: whatever is there.
    #[serde(default)]
    pub expected_revision: Option<u64>,
}

/// Issues an API key; the text of the key never enters the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct IssueApiKey {
    /// Who: an admin of the key's scope, or of `/`.
    pub actor: Actor,
    /// The key: creator and time are set by apply.
    pub key: ApiKeyRecord,
}

/// Ends an API key at once.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RevokeApiKey {
    /// Who: an admin of the key's scope, or of `/`.
    pub actor: Actor,
    /// Its name.
    pub name: String,
}

/// Records one try to deliver a webhook.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RecordDelivery {
    /// Id of the delivery.
    pub delivery_id: String,
    /// Attempts before this one, so that a repeat counts once.
    pub attempt: u32,
    /// What came of it.
    pub result: DeliveryResult,
    /// Randomness for the next try, 0 to 1000.
    pub jitter_permille: u16,
}
