//! The payloads of governance requests: changes that loosen governance and so wait for approval.

use std::borrow::Cow;
use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{PublishRequest, Subject, Subtree};
use crate::cluster::{ClusterGovernance, StampKey};
use crate::digest::Digest;
use crate::entry::EntryMeta;
use crate::erasure::Erasure;
use crate::identity::Identity;
use crate::ids::{ClusterId, ConfigKey, Timestamp};
use crate::loosening::Loosening;
use crate::namespace::{Claim, NamespaceSettings, SettingsField};

/// A governance change that needs approval.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[expect(clippy::large_enum_variant, reason = "requests store it in a box")]
pub enum GovernanceChange {
    Settings(SettingsChange),
    /// New metadata for a key, such as `final` or its pins.
    Entry {
        key: ConfigKey,
        /// The complete new metadata.
        meta: EntryMeta,
    },
    /// New identity settings; only on `/`.
    Identity(Identity),
    /// An additional stamp key; only on `/`.
    StampKey(StampKey),
    /// New cluster-wide governance; only on `/`.
    Cluster(ClusterChange),
    /// Values and texts to remove from the history of the namespace and its descendants.
    Erasure(Erasure),
}

impl GovernanceChange {
    pub fn identity(&self) -> Option<&Identity> {
        match self {
            Self::Identity(identity) => Some(identity),
            Self::Cluster(change) => Some(&change.governance.identity),
            Self::Settings(_) | Self::Entry { .. } | Self::StampKey(_) | Self::Erasure(_) => None,
        }
    }

    /// Digest of the requesting object's governance stamp; `None` if no object made the request.
    pub fn governance_stamp(&self) -> Option<Digest> {
        match self {
            Self::Settings(change) => change.governance_stamp,
            Self::Cluster(change) => Some(change.governance_stamp),
            Self::Entry { .. } | Self::Identity(_) | Self::StampKey(_) | Self::Erasure(_) => None,
        }
    }

    pub(crate) fn stamped_at(&self) -> Option<Timestamp> {
        match self {
            Self::Settings(change) => change.stamped_at,
            Self::Cluster(change) => change.stamped_at,
            Self::Entry { .. } | Self::Identity(_) | Self::StampKey(_) | Self::Erasure(_) => None,
        }
    }

    /// The loosenings of a settings or cluster change, with their authors. Empty for the other kinds, which cannot be
    /// edited and resubmitted.
    pub fn loosenings(&self) -> &[Loosening] {
        match self {
            Self::Settings(change) => &change.loosened,
            Self::Cluster(change) => &change.loosened,
            Self::Entry { .. } | Self::Identity(_) | Self::StampKey(_) | Self::Erasure(_) => &[],
        }
    }
}

/// The cluster-wide governance that a `ConfmanCluster` object requests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ClusterChange {
    /// The cluster's ID, from which the UID of the `ConfmanCluster` object is derived.
    pub cluster_id: ClusterId,
    /// The complete new governance.
    pub governance: ClusterGovernance,
    pub governance_stamp: Digest,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stamped_at: Option<Timestamp>,
    /// A one-line summary of `loosened`.
    pub loosens: String,
    /// The individual loosenings, with their authors.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub loosened: Vec<Loosening>,
}

/// Requested settings for a namespace, and the object that they come from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct SettingsChange {
    pub settings: NamespaceSettings,
    /// The requesting object; `None` over HTTP.
    pub claim: Option<Claim>,
    pub governance_stamp: Option<Digest>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stamped_at: Option<Timestamp>,
    /// A one-line summary of `loosened`.
    pub loosens: String,
    /// The individual loosenings, with their authors.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub loosened: Vec<Loosening>,
    #[serde(default, skip_serializing_if = "SettingsScope::is_all")]
    pub scope: SettingsScope,
}

/// What publishing a [`SettingsChange`] does.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum SettingsScope {
    /// Replaces all settings. Any other change of them outdates the request.
    #[default]
    All,
    /// Replaces only these fields, so the request outlasts changes of the others.
    Fields(BTreeSet<SettingsField>),
    /// Like `Fields`, for root admins that are added through a node. It needs no approval, but waits.
    AdminRecovery(BTreeSet<SettingsField>),
    /// Deletes the namespace. The settings have `inherit: false`, which has the same effect on its readers.
    Deletion,
    /// Deletes the namespace with everything that it and its descendants hold.
    RecursiveDeletion(Box<Subtree>),
}

impl SettingsScope {
    const fn is_all(&self) -> bool {
        matches!(self, Self::All)
    }

    /// The fields that are replaced; `None` for all of them.
    pub(crate) const fn fields(&self) -> Option<&BTreeSet<SettingsField>> {
        match self {
            Self::Fields(fields) | Self::AdminRecovery(fields) => Some(fields),
            Self::All | Self::Deletion | Self::RecursiveDeletion(_) => None,
        }
    }

    pub(crate) const fn is_deletion(&self) -> bool {
        matches!(self, Self::Deletion | Self::RecursiveDeletion(_))
    }

    pub(crate) fn replaces(&self, field: &SettingsField) -> bool {
        self.fields().is_none_or(|fields| fields.contains(field))
    }
}

impl SettingsChange {
    /// The settings that publishing this change would leave in place of `current`.
    pub fn applied_to(&self, current: &NamespaceSettings) -> Cow<'_, NamespaceSettings> {
        match self.scope.fields() {
            Some(fields) => Cow::Owned(current.clone().with_fields(fields, &self.settings)),
            None => Cow::Borrowed(&self.settings),
        }
    }
}

impl PublishRequest {
    pub fn settings_change(&self) -> Option<&SettingsChange> {
        match &self.subject {
            Subject::Governance(change) => match change.as_ref() {
                GovernanceChange::Settings(change) => Some(change),
                GovernanceChange::Entry { .. }
                | GovernanceChange::Identity(_)
                | GovernanceChange::StampKey(_)
                | GovernanceChange::Erasure(_)
                | GovernanceChange::Cluster(_) => None,
            },
            Subject::Key(_) => None,
        }
    }

    pub fn erasure(&self) -> Option<&Erasure> {
        if let Subject::Governance(change) = &self.subject
            && let GovernanceChange::Erasure(erasure) = change.as_ref()
        {
            return Some(erasure);
        }
        None
    }

    pub fn deletes_namespace(&self) -> bool {
        self.settings_change().is_some_and(|change| change.scope.is_deletion())
    }

    /// What the request ends, if it is a recursive deletion.
    pub fn subtree(&self) -> Option<&Subtree> {
        if let SettingsScope::RecursiveDeletion(subtree) = &self.settings_change()?.scope {
            return Some(subtree.as_ref());
        }
        None
    }

    pub fn is_admin_recovery(&self) -> bool {
        self.settings_change()
            .is_some_and(|change| matches!(change.scope, SettingsScope::AdminRecovery(_)))
    }
}
