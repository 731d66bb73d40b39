//! Names what an audit event records. Actions are hashed into stored chains, and the export format fixes their list, so
//! a new sort of event gets a new kind rather than a new action.

use serde::{Deserialize, Serialize};

use super::AuditAction;

/// What an event records. An event that is just what its action says has the kind of the same name.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    strum::Display,
    strum::EnumString,
    strum::VariantArray,
)]
#[serde(from = "String", into = "String")]
pub enum AuditKind {
    #[strum(serialize = "cluster.initialised")]
    ClusterInitialised,
    #[strum(serialize = "stamp-key.registered")]
    StampKeyRegistered,
    #[strum(serialize = "namespace.created")]
    NamespaceCreated,
    #[strum(serialize = "namespace.updated")]
    NamespaceUpdated,
    #[strum(serialize = "namespace.released")]
    NamespaceReleased,
    #[strum(serialize = "request.submitted")]
    RequestSubmitted,
    #[strum(serialize = "request.approved")]
    RequestApproved,
    #[strum(serialize = "request.rejected")]
    RequestRejected,
    #[strum(serialize = "request.withdrawn")]
    RequestWithdrawn,
    #[strum(serialize = "request.superseded")]
    RequestSuperseded,
    #[strum(serialize = "config.published")]
    ConfigPublished,
    #[strum(serialize = "config.unreviewed")]
    ConfigUnreviewed,
    #[strum(serialize = "config.rolled-back")]
    ConfigRolledBack,
    #[strum(serialize = "draft.updated")]
    DraftUpdated,
    #[strum(serialize = "draft.deleted")]
    DraftDeleted,
    #[strum(serialize = "namespace.deleted")]
    NamespaceDeleted,
    #[strum(serialize = "entry.described")]
    EntryDescribed,
    #[strum(serialize = "schema.stored")]
    SchemaStored,
    #[strum(serialize = "identity.updated")]
    IdentityUpdated,
    #[strum(serialize = "cluster.governed")]
    ClusterGoverned,
    #[strum(serialize = "api-key.issued")]
    ApiKeyIssued,
    #[strum(serialize = "api-key.revoked")]
    ApiKeyRevoked,
    #[strum(serialize = "rotation.due")]
    RotationDue,
    #[strum(serialize = "cluster.recovered")]
    ClusterRecovered,
    #[strum(serialize = "request.commented")]
    RequestCommented,
    #[strum(serialize = "stamp-key.retired")]
    StampKeyRetired,
    #[strum(serialize = "admin-recovery.requested")]
    AdminRecoveryRequested,
    #[strum(serialize = "pull-request.verified")]
    PullRequestVerified,
    #[strum(serialize = "pull-request.writers-found")]
    PullRequestWritersFound,
    #[strum(serialize = "approval.dismissed")]
    ApprovalDismissed,
    #[strum(serialize = "machine.approved")]
    MachineApproved,
    /// An urgent request went ahead without the approvals that a rule for machines requires.
    #[strum(serialize = "machine.bypassed")]
    MachineBypassed,
    #[strum(serialize = "request.reopened")]
    RequestReopened,
    /// A request was withdrawn because an amendment or newer settings replace it.
    #[strum(serialize = "request.replaced")]
    RequestReplaced,
    #[strum(serialize = "request.undone")]
    RequestUndone,
    #[strum(serialize = "request.expired")]
    RequestExpired,
    #[strum(serialize = "request.expiry-failed")]
    RequestExpiryFailed,
    #[strum(serialize = "config.write-undone")]
    ConfigWriteUndone,
    #[strum(serialize = "standby.activated")]
    StandbyActivated,
    #[strum(serialize = "standby.extended")]
    StandbyExtended,
    #[strum(serialize = "standby.blocked")]
    StandbyBlocked,
    #[strum(serialize = "standby.unblocked")]
    StandbyUnblocked,
    #[strum(serialize = "rollout.moved")]
    RolloutMoved,
    #[strum(serialize = "rollout.held-back")]
    RolloutHeldBack,
    #[strum(serialize = "rollout.skip-requested")]
    RolloutSkipRequested,
    #[strum(serialize = "rollout.promoted")]
    RolloutPromoted,
    /// A publisher aborted a rollout. Each of its requests then has the outcome [`Self::RolloutAborted`].
    #[strum(serialize = "rollout.stopped")]
    RolloutStopped,
    #[strum(serialize = "rollout.succeeded")]
    RolloutSucceeded,
    #[strum(serialize = "rollout.untested")]
    RolloutUntested,
    #[strum(serialize = "rollout.failed")]
    RolloutFailed,
    #[strum(serialize = "rollout.aborted")]
    RolloutAborted,
    #[strum(serialize = "rollout.replaced")]
    RolloutReplaced,
    #[strum(serialize = "rollout.skipped")]
    RolloutSkipped,
    #[strum(serialize = "erasure.requested")]
    ErasureRequested,
    #[strum(serialize = "erasure.started")]
    ErasureStarted,
    #[strum(serialize = "erasure.attested")]
    ErasureAttested,
    #[strum(serialize = "erasure.finished")]
    ErasureFinished,
    #[strum(serialize = "schema.deleted")]
    SchemaDeleted,
    #[strum(serialize = "draft.erased")]
    DraftErased,
    #[strum(serialize = "reencryption.started")]
    ReencryptionStarted,
    #[strum(serialize = "reencryption.finished")]
    ReencryptionFinished,
    #[strum(serialize = "configmap.paused")]
    ConfigMapPaused,
    #[strum(serialize = "configmap.unpaused")]
    ConfigMapUnpaused,
    #[strum(serialize = "configmap.edited")]
    ConfigMapEdited,
    /// A kind that a later release has added.
    #[default]
    #[strum(serialize = "unknown")]
    Unknown,
}

impl AuditKind {
    /// Lists the kinds of this release.
    pub fn known() -> impl Iterator<Item = Self> {
        let all = <Self as strum::VariantArray>::VARIANTS.iter().copied();
        all.filter(|kind| *kind != Self::Unknown)
    }

    /// Parses a filter, which must name a kind of this release.
    pub fn parse(name: &str) -> Result<Self, &'static str> {
        let known = name.parse::<Self>().ok().filter(|kind| *kind != Self::Unknown);
        known.ok_or("no such kind; docs/reference/audit-format.md lists them")
    }

    pub(super) const fn named_after(action: AuditAction) -> Self {
        match action {
            AuditAction::ClusterInitialised => Self::ClusterInitialised,
            AuditAction::StampKeyRegistered => Self::StampKeyRegistered,
            AuditAction::NamespaceCreated => Self::NamespaceCreated,
            AuditAction::NamespaceUpdated => Self::NamespaceUpdated,
            AuditAction::NamespaceReleased => Self::NamespaceReleased,
            AuditAction::RequestSubmitted => Self::RequestSubmitted,
            AuditAction::RequestApproved => Self::RequestApproved,
            AuditAction::RequestRejected => Self::RequestRejected,
            AuditAction::RequestWithdrawn => Self::RequestWithdrawn,
            AuditAction::RequestSuperseded => Self::RequestSuperseded,
            AuditAction::ConfigPublished => Self::ConfigPublished,
            AuditAction::ConfigUnreviewed => Self::ConfigUnreviewed,
            AuditAction::ConfigRolledBack => Self::ConfigRolledBack,
            AuditAction::DraftUpdated => Self::DraftUpdated,
            AuditAction::DraftDeleted => Self::DraftDeleted,
            AuditAction::NamespaceDeleted => Self::NamespaceDeleted,
            AuditAction::EntryDescribed => Self::EntryDescribed,
            AuditAction::SchemaStored => Self::SchemaStored,
            AuditAction::IdentityUpdated => Self::IdentityUpdated,
            AuditAction::ClusterGoverned => Self::ClusterGoverned,
            AuditAction::ApiKeyIssued => Self::ApiKeyIssued,
            AuditAction::ApiKeyRevoked => Self::ApiKeyRevoked,
            AuditAction::RotationDue => Self::RotationDue,
            AuditAction::ClusterRecovered => Self::ClusterRecovered,
            AuditAction::RequestCommented => Self::RequestCommented,
            AuditAction::Unknown => Self::Unknown,
        }
    }
}

impl From<String> for AuditKind {
    fn from(name: String) -> Self {
        name.parse().unwrap_or_default()
    }
}

impl From<AuditKind> for String {
    fn from(kind: AuditKind) -> Self {
        kind.to_string()
    }
}
