//! What has happened to a key's versions since they were published. The versions themselves are immutable.

use serde::{Deserialize, Serialize};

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
    #[serde(skip_serializing_if = "Vec::is_empty")]
    undone: Vec<UndoneVersion>,
}

/// A version that has failed in a rollout or was aborted, and whose value that rollout has not delivered since.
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
        self.failures.is_empty() && self.undone.is_empty()
    }

    /// Lists the failures, oldest version first.
    pub fn failures(&self) -> &[VersionFailure] {
        &self.failures
    }

    pub fn failure_of(&self, version: u64) -> Option<&VersionFailure> {
        self.failures.iter().find(|failure| failure.version == version)
    }

    /// If a version fails in several rollouts, the one that covers the others is remembered, or else the last.
    pub(crate) fn add_failure(&mut self, failure: VersionFailure) {
        let known = self.failure_of(failure.version);
        if known.is_some_and(|known| failure.rollout.is_below(&known.rollout)) {
            return;
        }
        self.forget_failure(failure.version);
        self.failures.push(failure);
        self.failures.sort_by_key(|failure| failure.version);
        if self.failures.len() > MAX_FAILURES {
            self.failures.remove(0);
        }
    }

    pub(crate) fn forget_failure(&mut self, version: u64) {
        self.failures.retain(|failure| failure.version != version);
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
