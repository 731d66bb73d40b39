//! The stored records of a key: its entry, metadata, draft and immutable versions.

mod outcomes;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

pub use self::outcomes::{VersionFailure, VersionOutcomes};
use crate::digest::Digest;
use crate::ids::{ConfigKey, LogPosition, NamespacePath, RequestId, Timestamp};
use crate::principal::Principal;
use crate::value::ConfigValue;

/// The record of one key in a namespace: its live version, retention state and metadata.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ConfigEntry {
    pub namespace: NamespacePath,
    pub key: ConfigKey,
    /// The live version number; `None` if the key is deleted.
    pub live: Option<u64>,
    /// The highest version number assigned so far. Numbers are never reused.
    pub last_version: u64,
    /// Retention has dropped all unpinned versions below this one.
    pub oldest_version: u64,
    pub meta: EntryMeta,
    /// The last version reported as due for rotation; 0 if there was none.
    #[serde(default)]
    pub rotation_noted: u64,
    #[serde(default, skip_serializing_if = "VersionOutcomes::is_empty")]
    pub outcomes: VersionOutcomes,
}

/// A key's user-editable metadata.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct EntryMeta {
    /// At most 2 KiB.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub description: Option<String>,
    /// At most 32 tags of at most 63 bytes each.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub tags: BTreeSet<String>,
    /// Descendants cannot override a final key.
    #[serde(default, rename = "final")]
    pub is_final: bool,
    /// Versions that retention never drops; at most 64.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub pins: BTreeSet<u64>,
}

impl ConfigEntry {
    /// Builds the entry that most keys have: `live` is the newest version, no version was dropped, and there is no
    /// metadata.
    pub fn plain(namespace: &NamespacePath, key: &ConfigKey, live: u64) -> Self {
        Self {
            namespace: namespace.clone(),
            key: key.clone(),
            live: Some(live),
            last_version: live,
            oldest_version: 1,
            meta: EntryMeta::default(),
            rotation_noted: 0,
            outcomes: VersionOutcomes::default(),
        }
    }

    /// Returns whether the entry records nothing beyond its live version number.
    pub fn is_plain(&self) -> bool {
        let Self {
            namespace: _,
            key: _,
            live,
            last_version,
            oldest_version,
            meta,
            rotation_noted,
            outcomes,
        } = self;
        *live == Some(*last_version)
            && *oldest_version == 1
            && *rotation_noted == 0
            && *meta == EntryMeta::default()
            && outcomes.is_empty()
    }
}

impl EntryMeta {
    pub(crate) const MAX_DESCRIPTION_BYTES: usize = 2048;
    pub(crate) const MAX_TAGS: usize = 32;
    pub(crate) const MAX_TAG_BYTES: usize = 63;
    pub(crate) const MAX_PINS: usize = 64;
}

/// An unpublished value, visible to editors. A key has at most one draft, which may violate the schema.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Draft {
    pub namespace: NamespacePath,
    pub key: ConfigKey,
    pub value: ConfigValue,
    /// True if the draft deletes the key. `value` is then a placeholder.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_deletion: bool,
    /// The live version that the draft is based on, 0 for none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expected_version: Option<u64>,
    pub author: Principal,
    /// Everyone who has written to the draft. None of them may approve it.
    pub contributors: BTreeSet<Principal>,
    /// Proposal time of the last change.
    pub updated_at: Timestamp,
    pub updated_by: Principal,
    /// Log index of the last change.
    pub revision: u64,
}

impl Draft {
    pub(crate) const MAX_CONTRIBUTORS: usize = 64;

    /// The value to publish; `None` for a deletion.
    pub fn new_value(&self) -> Option<&ConfigValue> {
        (!self.is_deletion).then_some(&self.value)
    }

    /// The draft's entity tag: the digest of its value, or zeros for a deletion.
    pub fn digest(&self) -> Digest {
        self.new_value().map_or(Digest::ZERO, ConfigValue::digest)
    }

    /// Returns whether the draft writes the value with this digest or, for `None`, deletes the key.
    pub fn proposes(&self, value: Option<Digest>) -> bool {
        self.new_value().map(ConfigValue::digest) == value
    }
}

/// A version's number, digest and log position, without its value and authors.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VersionHead {
    pub number: u64,
    /// Digest of the value; `None` for a tombstone.
    pub digest: Option<Digest>,
    /// The log entry that wrote this version.
    pub position: LogPosition,
}

/// An *origin*: the namespace and version that give a key its effective value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Origin {
    pub namespace: NamespacePath,
    /// The version in that namespace; 0 for the value that the change writes.
    pub version: u64,
    pub digest: Digest,
}

impl Origin {
    /// Returns whether this is the value that the change writes, which is not stored yet.
    pub const fn is_new(&self) -> bool {
        self.version == 0
    }
}

/// An immutable published version of a key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Version {
    pub namespace: NamespacePath,
    pub key: ConfigKey,
    /// The version number, which counts up from 1 for each key.
    pub number: u64,
    /// The published value, or `None` for a tombstone.
    pub value: Option<ConfigValue>,
    /// Digest of the value, or `None` for a tombstone.
    pub digest: Option<Digest>,
    /// Proposal time of the publish.
    pub published_at: Timestamp,
    /// The last approver, the manual publisher, or the writer if no approval was required.
    pub published_by: Principal,
    /// The request that published this version; `None` for a direct write.
    pub request_id: Option<RequestId>,
    /// Everyone whose approval was counted, in order.
    pub approvers: Vec<Principal>,
    /// The log entry that wrote this version.
    pub position: LogPosition,
    /// True if the schema marks the key as sensitive or encrypted. Diffs, audit and webhooks then hide the value.
    #[serde(default)]
    pub is_sensitive: bool,
    /// Revision of the nearest namespace whose schema validated the value.
    #[serde(default)]
    pub schema_revision: Option<u64>,
    /// Set if an expiring request published the version.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expiry: Option<Expiry>,
    /// If an undo or expiry wrote this version, the earlier one that it stands for; 0 for the state before the first.
    /// Recorded from cluster version 5 on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restores: Option<u64>,
}

/// When and to what a temporary version returns.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Expiry {
    pub at: Timestamp,
    /// The last version before it that is not temporary; 0 if there is none.
    pub returns_to: u64,
}

impl Version {
    pub fn expires_at(&self) -> Option<Timestamp> {
        self.expiry.map(|expiry| expiry.at)
    }

    /// Returns whether the value was stored as a secret, so that diffs, audit and webhooks must mask it.
    pub fn is_secret(&self) -> bool {
        self.is_sensitive || self.value.as_ref().is_some_and(|value| value.protection().is_some())
    }

    pub fn is_erased(&self) -> bool {
        self.value.as_ref().is_some_and(ConfigValue::is_erased)
    }

    /// Returns whether a publisher wrote this version without a request.
    pub fn is_direct_write(&self) -> bool {
        self.request_id.is_none() && !self.is_undo_of_direct_write()
    }

    /// Returns whether the operator wrote this version to undo the one before it.
    pub fn is_undo_of_direct_write(&self) -> bool {
        self.request_id.is_none() && self.published_by == Principal::operator()
    }

    pub fn head(&self) -> VersionHead {
        VersionHead {
            number: self.number,
            digest: self.digest,
            position: self.position,
        }
    }
}
