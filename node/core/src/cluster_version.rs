//! Names the rules that came with each cluster version.
//!
//! Old log entries must replay to the same state, so code asks `has(Feature::…)` before it applies a newer rule. The
//! older rule stays in a function or module called `legacy`, if only replay runs it.

#[cfg(test)]
mod tests;

/// The lowest cluster version at which this release serves. Below it, nodes only replay their logs and raise the
/// version, so nothing but apply needs to know the older rules.
pub const MIN_SERVING_VERSION: u16 = 10;

/// A set of commands or rules that applies from one cluster version on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(test, derive(strum::VariantArray))]
pub enum Feature {
    /// A schema can refer to stored schemas.
    SchemaReferences,
    /// A new cluster needs an identity preset.
    IdentityPresets,
    /// A stamp key can be retired, and a stamp whose request is still open outlasts its key.
    RetiredStampKeys,
    /// The safeguards label describes rollouts, and weakening one needs approval.
    Safeguards,
    /// Rules apply to effective views rather than to a namespace's own keys.
    EffectiveViews,
    /// There are approver rules, forges and approvals through pull requests.
    ReviewRules,
    /// Releasing a claim also withdraws the governance request of its object.
    ReleaseWithdraws,
    /// Settings change field by field, and deleting or recreating a namespace needs what the direct change would need.
    ComposableSettings,
    /// The old and new settings of each change are kept.
    SettingsHistory,
    /// Approver rules match every spelling of a setting and apply as they are now, and a request that lacks approvals
    /// returns to review.
    CurrentRules,
    /// A rollout can withhold changes from HTTP readers, and `workflow.autoUndo` exists.
    StagedReads,
    /// A request can be urgent, expiring or on standby, and scheduled requests compose.
    TemporaryChanges,
    /// Sweeps erase, expire and re-encrypt stored values.
    Sweeps,
    /// The contributors of a pull request are those who wrote its change, forges have bots and teams, and the files can
    /// be Helm values files.
    Contribution,
    /// A request can be amended, and the revisions of a request are linked both ways.
    Revisions,
    /// No namespace may hide a final nested key.
    NestedKeys,
    /// A person's text in an audit event cannot be mistaken for the nodes' own words.
    EventDetails,
    /// The nodes validate a namespace's rollout rules.
    RolloutSettings,
    /// Rules consider every view that can be served while changes are temporary or in a rollout, and a change that has
    /// ended leaves no trace.
    UnsettledChanges,
    /// One ledger runs all rollouts of a namespace, and a stage can restart pods.
    OneRollout,
    /// An erasure can name single places, and waits for rollouts that keep snapshots of their own.
    ErasurePlaces,
    /// A stored schema can belong to a team under `/teams`, and can be deleted.
    TeamSchemas,
    /// A schema binding records its [`BindingVersion`], and the schema sees inside text through its content keywords.
    SchemaContent,
    /// A schema names nested keys with slashes, and applies to every spelling of a setting.
    SchemaSpellings,
    /// A publication by the last approval records the approver's IP address.
    PublisherAddress,
    /// A rollout that begins to wait for a publisher records an audit event and sends a webhook.
    RolloutWaits,
    /// An approver rule can be for machines, and a machine that is a publisher can reject. Repeating an approval
    /// completes a request whose unmet rule was removed.
    MachineReviews,
    /// An ancestor keeps a Consul folder until it has deleted its keys there, and cannot write there afterwards.
    FolderOwners,
    /// A projection can render one folder, a value in a Kubernetes object can be as large as a `ConfigMap`, and the
    /// nodes remember which changes a rollout gave to no workload.
    AdoptedConfigMaps,
    /// A key remembers which of its versions have failed, and a rollout tells a fix from a change that repeats a failure.
    LastingFailures,
    /// A change that a temporary one hides does not finish its bake, and can be aborted or undone.
    HiddenChanges,
    /// Activating a standby change again extends its activation, which no direct write or `final` key can end.
    OneActivation,
    /// A folder's handover changes nothing that a rollout or a temporary change serves.
    SettledHandover,
    /// An erasure reaches the descriptions in the history of settings.
    ErasedDescriptions,
    /// While the log's time is ahead, freezes also follow the leader's clock, and two root admins can reset the time.
    TimeResets,
    /// A schema applies to the settings inside Spring files, and the `contentSchema` of such a file to every spelling.
    SpringSettings,
    /// The operator can publish the deploys of a `ConfigMap` without review.
    Deploys,
    /// The automatic undo of a change outlasts its undo window until a rollout has tested it.
    LateUndo,
    /// A change is a set of edits at places, approver rules compare with the last good value, and only its own delivery
    /// clears the failure of a version.
    Places,
    /// A request needs no approval under `minApprovers: 0`, and a new cluster can have an owner. A new namespace's
    /// looser workflow waits in a governance request, and the ARN of a trusted AWS session counts as a person.
    UnreviewedRequests,
    /// `rollback: instant` also applies to a publish request.
    InstantRollbackRequests,
    /// A namespace can be created above existing ones, and what it would loosen for them waits in a governance request.
    LateParents,
    /// The stages of a rollout can test a deploy on top of a temporary value.
    DeployTrials,
    /// Any difference between two versions is an edit, the order of all siblings counts, and unnamed items are recognised
    /// by their content.
    ChangedLines,
    /// A webhook for all events is told how the rollout of each change has ended.
    OutcomeWebhooks,
    /// Review turns on once the new root admins have approved the request that names them, and a recovery of root admins
    /// can replace the owner.
    ProvenAdmins,
    /// A request needs no review only if everyone who wrote any of it could still publish it alone.
    UnreviewedAuthors,
    /// An ancestor that requires approval has a say in which `ConfigMap`s accept deploys.
    DeployFloors,
    /// A new namespace that inherits accepted deploys can start with `protectInherited: false`, so that it never blocks them.
    UnprotectedChildren,
    /// A `PublishRequest` cannot delete a key that its namespace has never had.
    UnknownDeletions,
    /// In an object's `onBehalfOf`, a role subject such as `user:dan` names that person.
    CoAuthorSubjects,
    /// One row lists consecutive events of an ancestor in the audit view of a descendant.
    InheritedRuns,
    /// Paths can be delegated to more than 256 Kubernetes namespaces.
    ManyDelegations,
    /// Names that differ only in spelling are not two people.
    Namesakes,
    /// A new namespace cannot take the name of a key that its parent inherits.
    InheritedNames,
    /// In a schema's regular expressions, what JavaScript reads as a plain character is one, such as `\<`.
    JavaScriptPatterns,
    /// Reading a secret needs the role `secretReader`, or for a machine `viewer`.
    SecretReaders,
    /// Deleting a `ConfigNamespace` ends the roles and webhooks that it declared, and opens no channel.
    EndedGrants,
    /// Only a rule makes a client certificate a person, `İpek` is `ipek`, and clusters from before 0.3 get today's defaults.
    OnlyPeopleApprove,
    /// Retention that is set or edited removes every copy of a value. A new namespace needs approval for it only if there
    /// is history to remove.
    RetainedCopies,
    /// An object and the keys below it merge, a contested name goes by precedence rather than age, and a change cannot
    /// create a collision that does not merge.
    MergedKeys,
    /// A change cannot break a file that parses, or a format that is in use.
    RefusedBreaks,
    /// One request can delete a namespace with everything below it.
    RecursiveDeletion,
    /// Revoking an API key outdates the open requests that grant it a role.
    RevokedGrants,
    /// The audit log records what applications got without a second person, such as a hand edit of a `ConfigMap`.
    AuditedExceptions,
    /// The roles of a parent need no approval on account of unused descendants that its creator has just created.
    TreesInAnyOrder,
    /// The audit events and ledger entries that descendants inherit are stored once.
    InheritedAtSource,
}

impl Feature {
    /// The first cluster version that has this feature.
    pub const fn version(self) -> u16 {
        match self {
            Self::SchemaReferences | Self::IdentityPresets | Self::RetiredStampKeys => 2,
            Self::Safeguards | Self::EffectiveViews | Self::ReviewRules => 3,

            Self::ReleaseWithdraws
            | Self::ComposableSettings
            | Self::SettingsHistory
            | Self::CurrentRules
            | Self::StagedReads
            | Self::TemporaryChanges
            | Self::Sweeps
            | Self::Contribution
            | Self::Revisions
            | Self::NestedKeys => 4,

            Self::EventDetails
            | Self::ErasurePlaces
            | Self::RolloutSettings
            | Self::UnsettledChanges
            | Self::OneRollout
            | Self::RolloutWaits
            | Self::MachineReviews
            | Self::FolderOwners
            | Self::TeamSchemas
            | Self::SchemaContent
            | Self::SchemaSpellings
            | Self::PublisherAddress => 5,

            Self::AdoptedConfigMaps
            | Self::LastingFailures
            | Self::HiddenChanges
            | Self::OneActivation
            | Self::SettledHandover
            | Self::TimeResets
            | Self::SpringSettings
            | Self::ErasedDescriptions => 6,

            Self::Deploys | Self::LateUndo | Self::Places | Self::UnreviewedRequests => 7,

            Self::InstantRollbackRequests
            | Self::LateParents
            | Self::DeployTrials
            | Self::ChangedLines
            | Self::OutcomeWebhooks
            | Self::ProvenAdmins
            | Self::UnreviewedAuthors
            | Self::DeployFloors
            | Self::UnprotectedChildren => 8,

            Self::UnknownDeletions
            | Self::CoAuthorSubjects
            | Self::InheritedRuns
            | Self::ManyDelegations
            | Self::Namesakes
            | Self::InheritedNames
            | Self::JavaScriptPatterns => 9,

            Self::SecretReaders
            | Self::EndedGrants
            | Self::OnlyPeopleApprove
            | Self::RetainedCopies
            | Self::MergedKeys
            | Self::RefusedBreaks
            | Self::RecursiveDeletion
            | Self::RevokedGrants
            | Self::AuditedExceptions
            | Self::TreesInAnyOrder
            | Self::InheritedAtSource => 10,
        }
    }

    /// Tests have their own, which can remove a gate.
    #[cfg(not(test))]
    pub(crate) const fn is_in(self, cluster_version: u16) -> bool {
        cluster_version >= self.version()
    }
}

/// The cluster version at which a namespace bound its schema, or `None` before version 5. A schema keeps the meaning
/// that it had then, so that an upgrade does not change which values are valid.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct BindingVersion(pub Option<u16>);

impl BindingVersion {
    /// The version of a binding that takes effect at `cluster_version`.
    pub(crate) fn at(cluster_version: u16) -> Self {
        Self(Feature::SchemaContent.is_in(cluster_version).then_some(cluster_version))
    }

    /// Returns whether the schema is read with `feature`, which must be of version 5 or later.
    pub fn has(self, feature: Feature) -> bool {
        self.0.is_some_and(|version| feature.is_in(version))
    }
}
