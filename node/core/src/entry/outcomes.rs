//! What has happened to a key's versions since they were published. The versions themselves are immutable.
//!
//! A version *fails* if its rollout fails or is aborted, and is *delivered* once a rollout has accepted it. The key
//! remembers a failure so that a later revert does not send the same value unnoticed. A version is undone beneath a
//! temporary value if that value was published after it and is still live. The undo then changes nothing for readers
//! yet, and this record makes the expiry skip the undone version.

use serde::{Deserialize, Serialize};

use super::Version;
use crate::digest::Digest;
use crate::ids::{NamespacePath, RequestId, Timestamp};

/// How many failures a key remembers.
const MAX_FAILURES: usize = 16;

/// The versions of one key that have failed, or were undone beneath a temporary value.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct VersionOutcomes {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    failures: Vec<VersionFailure>,
    /// The failed versions whose exact value a later version has delivered. That value no longer counts as failed, but
    /// these versions still do.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    repeated: Vec<VersionFailure>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    undone: Vec<UndoneVersion>,
}

/// A version that has failed in a rollout or was aborted, and which that rollout has not delivered since.
///
/// The cause stays in the audit log, where it can be erased.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct VersionFailure {
    pub version: u64,
    /// The permanent version that it replaced; 0 for none.
    pub base: u64,
    /// Identifies the value once retention has dropped the version. `None` for a deletion.
    pub digest: Option<Digest>,
    /// `None` for a direct write.
    pub request_id: Option<RequestId>,
    /// The namespace in whose rollout it failed.
    pub rollout: NamespacePath,
    pub at: Timestamp,
    /// Log index of its first failure; `None` before cluster version 7.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub index: Option<u64>,
    /// The first later version that the rollout has delivered. What that kept of this one is good from there on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub replaced_by: Option<u64>,
    /// True once all its edits were delivered together with others. Only its exact value then repeats the failure.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub are_edits_delivered: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct UndoneVersion {
    version: u64,
    /// The version that the undo wrote, which repeats the temporary value.
    by: u64,
}

impl VersionOutcomes {
    pub fn is_empty(&self) -> bool {
        self.failures.is_empty() && self.repeated.is_empty() && self.undone.is_empty()
    }

    /// Lists the failures whose values have not been delivered since, oldest version first.
    pub fn failures(&self) -> &[VersionFailure] {
        &self.failures
    }

    pub(crate) fn all_failures(&self) -> impl DoubleEndedIterator<Item = &VersionFailure> {
        self.repeated.iter().chain(&self.failures)
    }

    pub fn failure_of(&self, version: u64) -> Option<&VersionFailure> {
        self.all_failures().find(|failure| failure.version == version)
    }

    /// If a version fails in several rollouts, the one that covers the others is remembered, or else the last.
    pub(crate) fn add_failure(&mut self, mut failure: VersionFailure) {
        let known = self.failure_of(failure.version);
        if known.is_some_and(|known| failure.rollout.is_below(&known.rollout)) {
            return;
        }
        failure.index = known.and_then(|known| known.index).or(failure.index);
        self.forget_failure(failure.version);
        self.failures.push(failure);
        self.failures.sort_by_key(|failure| failure.version);
        if self.failures.len() > MAX_FAILURES {
            self.failures.remove(0);
        }
    }

    pub(crate) fn forget_failure(&mut self, version: u64) {
        self.failures.retain(|failure| failure.version != version);
        self.repeated.retain(|failure| failure.version != version);
    }

    /// Notes that the rollout in which `version` failed has `delivered` a later one.
    pub(crate) fn add_replacement(&mut self, version: u64, delivered: &Version, keeps_all_edits: bool) {
        let Some(position) = self.failures.iter().position(|failure| failure.version == version) else {
            return;
        };
        let failure = &mut self.failures[position];
        failure.replaced_by.get_or_insert(delivered.number);
        failure.are_edits_delivered |= keeps_all_edits;
        if failure.digest == delivered.digest {
            self.repeated.push(self.failures.remove(position));
        }
        if self.repeated.len() > MAX_FAILURES {
            self.repeated.remove(0);
        }
    }

    /// If `version` was undone beneath a temporary value, returns the version that the undo wrote.
    pub(crate) fn undone_by(&self, version: u64) -> Option<u64> {
        let found = self.undone.iter().find(|undone| undone.version == version);
        found.map(|undone| undone.by)
    }

    /// Notes that version `by` undoes `version`, and forgets the undos that are older than the `oldest` retained version.
    pub(crate) fn add_undo(&mut self, version: u64, by: u64, oldest: u64) {
        self.undone.retain(|undone| undone.by >= oldest);
        self.undone.push(UndoneVersion { version, by });
    }
}
