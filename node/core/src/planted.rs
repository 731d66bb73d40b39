//! Deprecated names of mutations, kept for programs that import them. The mutations are patches in `e2e/mutations`.

use strum::VariantArray;

/// One mistake in one rule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::VariantNames, VariantArray)]
#[strum(serialize_all = "kebab-case")]
pub enum Mistake {
    /// The same person's second approval counts again.
    ApproveTwiceCountsTwice,
    /// An approval may be of other content.
    DigestUnchecked,
    /// Only the requester may not approve; whoever wrote the draft may.
    ContributorMayApprove,
    /// What is published may have been made against another version than the live one.
    BaseVersionUnchecked,
    /// The floor of the ancestors does not bind a namespace.
    ChildLoosensParent,
    /// A service account approves like a person.
    ServiceAccountCounts,
    /// A rejection ends nothing.
    RejectedRequestApprovedLater,
    /// A rollback never needs a review.
    RollbackSkipsApproval,
    /// Each login is a person of its own.
    AliasIgnored,
    /// Who is behind a login is asked when it approves, and not again.
    LoginForgotten,
    /// What the schemas say does not matter.
    VerdictIgnored,
    /// A key that is gone is as if it had never been, so that an old request fits again.
    BaseComesBack,
    /// What loosens governance is not noticed.
    LooseningUnnoticed,
    /// One admin alone says that two logins are one person.
    AliasByOneAdmin,
    /// A key is deleted without review also where approval is required.
    DeletionUnreviewed,
    /// One approval is enough for a deletion.
    DeletionByOne,
    /// The last approval publishes also where a publisher is waited for.
    ManualIgnored,
    /// A request waits for a publisher only while the settings of now say so.
    ManualForgotten,
    /// Whoever sees what is approved may publish it.
    AnyonePublishes,
    /// What was enough once is not counted again when it is published.
    PublisherCountsNothing,
    /// Who wrote a draft is forgotten when it is thrown away.
    HandsGoneWithDraft,
    /// A namespace may have a key that one above keeps for itself.
    FinalIgnored,
    /// One admin alone clears what is said of a key.
    LoosenedByDescription,
    /// An old declaration counts again once something else has changed the settings.
    OldStampCounts,
    /// Whoever asks for words again has written them.
    WritersForgotten,
}

impl Mistake {
    /// Every mistake.
    pub const ALL: [Self; 25] = *Self::VARIANTS.as_array().expect("one per variant");

    /// Its name.
    pub const fn name(self) -> &'static str {
        <Self as strum::VariantNames>::VARIANTS[self as usize]
    }

    /// The mistake of this name.
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|mistake| mistake.name() == name)
    }
}
