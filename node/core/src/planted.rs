//! Deprecated names of mutations, kept for crates that import them. The mutations are patches in `e2e/mutations`.

use strum::VariantArray;

/// A deliberate bug in one governance rule, for mutation testing.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::VariantNames, VariantArray)]
#[strum(serialize_all = "kebab-case")]
pub enum Mistake {
    /// The same person's second approval counts again.
    ApproveTwiceCountsTwice,
    /// An approval's digest is not compared with the request's.
    DigestUnchecked,
    /// Authors of a draft may approve it; only the requester may not.
    ContributorMayApprove,
    /// A request is published even if its base version has changed.
    BaseVersionUnchecked,
    /// A namespace may undercut its ancestors' workflow floor.
    ChildLoosensParent,
    /// A service account approves like a person.
    ServiceAccountCounts,
    /// A rejected request can still be approved.
    RejectedRequestApprovedLater,
    /// A rollback never needs a review.
    RollbackSkipsApproval,
    /// Aliases are ignored, so each login counts as a separate person.
    AliasIgnored,
    /// An approver's login is resolved only once, at the time of approval.
    LoginForgotten,
    /// Schema violations are ignored.
    VerdictIgnored,
    /// Deleting a key resets its base version, so a stale request matches again.
    BaseComesBack,
    /// Loosenings are not detected.
    LooseningUnnoticed,
    /// A single admin can add an alias without approval.
    AliasByOneAdmin,
    /// A key is deleted without review also where approval is required.
    DeletionUnreviewed,
    /// One approval is enough for a deletion.
    DeletionByOne,
    /// The last approval publishes even with manual publishing.
    ManualIgnored,
    /// Manual publishing follows only the current settings, not those at submission.
    ManualForgotten,
    /// Any viewer may publish an approved request.
    AnyonePublishes,
    /// Approvals are not counted again at a manual publish.
    PublisherCountsNothing,
    /// A draft's contributors are forgotten when the draft is deleted.
    HandsGoneWithDraft,
    /// A namespace may override an ancestor's final key.
    FinalIgnored,
    /// A single admin can loosen a key's metadata without approval.
    LoosenedByDescription,
    /// An old stamp is accepted again after another command has changed the settings.
    OldStampCounts,
    /// Resubmitting a loosening replaces its original authors.
    WritersForgotten,
}

impl Mistake {
    pub const ALL: [Self; 25] = *Self::VARIANTS.as_array().expect("one per variant");

    /// The mutation's name in kebab case.
    pub const fn name(self) -> &'static str {
        <Self as strum::VariantNames>::VARIANTS[self as usize]
    }

    /// Looks up a mutation by its name.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|mistake| mistake.name() == name)
    }
}
