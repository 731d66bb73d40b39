//! The reason codes of status conditions, and the messages that go with them. Tools match on the codes, so a variant
//! is never renamed.

/// The `reason` of a condition, written as the name of the variant.
#[derive(Clone, Debug, PartialEq, Eq, strum::Display, strum::EnumString)]
#[rustfmt::skip]
pub(crate) enum Reason {
    // Reasons shared by several kinds of object.
    AdmissionNotEnforced, AdmissionUnavailable, AlreadyPublished, ChangedElsewhere, ClusterMissing, ClusterNotReady,
    ClusterUnavailable, ClusterVersionTooOld, Forbidden, Frozen, InvalidSpec, InvalidStamp, NameTaken, NamespaceMissing,
    NamespaceNotReady, NotStamped, Outdated, PathChanged, Published, Rejected, Superseded, WaitingForReviews, Withdrawn,
    // Reasons of a `ConfmanCluster`.
    Adopting, ApiKeysSecretMissing, AsInstalled, AuthorityMismatch, AuthorityMissing, Bootstrapping, CertManagerMissing,
    CertificatePending, CertificateSecretMissing, DamagedSecret, Deleting, EncryptionKeySecretMissing,
    EncryptionKeysNotInUse, Enforced, Expired, ExpiresSoon, Failed, Invalid, InvalidTime, KubernetesNodeMissing,
    KubernetesNodeNotReady, Lagging, LegacyRules, NoQuorum, NodesCannotStart, NodesMissing, NodesStarting, NoneYet,
    NotAsInstalled, NothingLeft, NothingLost, NothingToAdopt, OtherCluster, Paused, Pending, PresetRequired,
    PruningFailed, Quorum, QuorumLost, Recovering, Restoring, RollingUpdate, Scaling, SecretsOfAnotherCluster, Serving,
    StampKeysMissing, Taken, TooFewAdmins, TooOld, VolumeLost, VolumesCannotGrow, VolumesGrow, VolumesRenewed, HasOwner,
    ObjectDeleted, QuorumInOneZone, QuorumOnOneHost, Spread, StampKeysNotTrusted, ColdStart,
    // Reasons of a `ConfigNamespace`, including its projections and webhooks.
    AncestorNotDeclared, Declared, DelegationRemoved, DeliveryFails, FreezeScheduled, GovernancePending,
    NodeRefused, NotRenderable, Projected, Projecting, RestartDenied, SchemaChanged, SchemaMissing, SecretInvalid,
    SecretMissing, SecretNotLabelled, SecretNotReadable, SecretOfAnother, SecretsReady, TooLarge, ValuesBreakSchema,
    ValuesHold, ValuesTooOld, WriteDenied, AdoptionPending, EditIgnored, AwaitingValues, Held,
    DeployRefused, DeployUndone, Deploying, ProtectedDescendant, HandoverBlocked,
    // Reasons of a `PublishRequest`.
    AlreadyApplied, ExpiryFailed, OfAnotherCluster, Standby, StandbyInvalid, Submitted, Unreadable, ValueChangedSince,
    UnknownState, WaitingForPublisher,
    // Reasons of the `PullRequestVerified` condition.
    Checking, ForgeUnavailable, NotCovered, Verified,
    // Reasons of a `ConfigSet`.
    Drifted, KeyClaimedTwice, NoSafeOrder, NotPruned, PrunesClaimedKey, SetDeleted, Submitting, WaitingForKeys,
    // Reasons of the `Delivered` condition; `DeliveryReason` defines their priority.
    NotProjected, Delivered, PartlyProjected, Untested, CrashLooping, Queued, Baking, Soaking, RollingOut,
    RolloutBlocked, RolloutFailed, Replaced, Undone,
    // Rejections by the nodes that the operator acts on.
    NewerClusterVersion, NotDelegated, RolloutRefused, StaleGovernanceStamp, StampKeyExpired, UnknownStampKey,
    ValidationFailed, PlainSecretInObject, LooseningNeedsApproval, KeyNotFound, KeyInherited, VerdictOutdated,
    NotSealed, NamespaceDeleted,
    /// An unknown code, from a node or a stored status. Only parsing creates this variant, so it never duplicates a
    /// named one.
    #[strum(default)]
    Other(String),
}

impl Reason {
    pub(crate) fn with(&self, message: impl Into<String>) -> Cause {
        let (reason, message) = (self.clone(), message.into());
        Cause { reason, message }
    }

    /// Whether a refusal for this reason can go away without any event in the cluster's change stream, such as with time.
    pub(crate) const fn can_clear_unseen(&self) -> bool {
        matches!(
            self,
            Self::Frozen
                | Self::InvalidStamp
                | Self::NewerClusterVersion
                | Self::NodeRefused
                | Self::NotSealed
                | Self::RolloutRefused
                | Self::StampKeyExpired
                | Self::UnknownStampKey
                | Self::VerdictOutdated
        )
    }
}

/// Allows comparing the `reason` string of a stored condition with a `Reason`.
impl PartialEq<Reason> for String {
    fn eq(&self, reason: &Reason) -> bool {
        Reason::from(self.as_str()) == *reason
    }
}

/// Why an object is in its state. `runtime::conditions` turns this into conditions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Cause {
    pub reason: Reason,
    /// Human-readable explanation, including the fix if a user must act.
    pub message: String,
}

impl Cause {
    /// Creates a cause from a reason `code` that is known only at run time, such as that of a node's rejection.
    pub(crate) fn from_code(code: &str, message: impl Into<String>) -> Self {
        Reason::from(code).with(message)
    }

    /// Merges `causes` into one, since a condition has only one reason: keeps the first reason and joins all messages.
    /// `None` if `causes` is empty.
    pub(crate) fn combine<'a>(causes: impl IntoIterator<Item = &'a Self>) -> Option<Self> {
        let mut causes = causes.into_iter().peekable();
        let first = *causes.peek()?;
        let messages: Vec<_> = causes.map(|cause| cause.message.as_str()).collect();
        Some(first.reason.with(messages.join("; ")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn known_and_unknown_codes_are_written_as_read() {
        assert_eq!(Reason::from("InvalidStamp"), Reason::InvalidStamp);
        for code in ["InvalidStamp", "SelfApproval", "Other", ""] {
            assert_eq!(Reason::from(code).to_string(), code);
        }
    }
}
