//! The commands that move a rollout, or react to its failure.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::ids::{ConfigKey, NamespacePath, RequestId, Timestamp};
use crate::principal::Actor;
use crate::rollout::{Batch, SelectedPod};
use crate::verdict::Verdict;

/// The operator's next step in a rollout.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct MoveRollout {
    pub namespace: NamespacePath,
    /// The revision of the rollout that the operator saw.
    pub revision: u64,
    pub step: RolloutStep,
    /// For [`RolloutStep::Start`], the changes that the leader has chosen and validated. For [`RolloutStep::Blame`],
    /// those that may keep running.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub batch: Option<Batch>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase", deny_unknown_fields)]
pub enum RolloutStep {
    /// Begins the first stage for queued changes.
    Start,
    /// Replaces the selected pods.
    Select { pods: Vec<SelectedPod> },
    /// Ends the running stage or bake.
    Advance,
    /// Returns every reader to the last good values.
    Fail { cause: String },
    /// Queues the failed changes again.
    Retry,
    /// Tells what the rollout waits for. Not audited.
    Report {
        ends_at: Option<Timestamp>,
        has_soaked: bool,
        blocked: Option<String>,
    },
    /// Audits the end of a projection's rollout or of a watch, which the operator runs by itself. It moves nothing, and
    /// ignores the revision.
    Record(RolloutOutcome),
    /// Fails the changes at these log indexes. The others go on, if they are valid by themselves.
    Blame { changes: BTreeSet<u64>, cause: String },
    /// Takes the running changes from their readers and queues them again, since they are not to blame.
    Requeue { cause: String },
    /// Tells whether a stage waits for a pod that is yet to start. Not audited.
    AwaitPods { is_waiting: bool },
    /// Ends the bake like [`Self::Advance`], and names the changes that did not simply succeed.
    Finish { results: Vec<(u64, RolloutResult)> },
    /// Lets the ledger take over the projections' rollouts and the watch, which the operator has run by itself so far.
    /// They have finished with every change up to this log index. It ignores the revision.
    Adopt { up_to: u64 },
}

/// How the rollout of one change has ended.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct RolloutOutcome {
    /// Log index of the publish.
    pub index: u64,
    /// `None` for a direct write.
    pub request_id: Option<RequestId>,
    /// Which of the namespace's rollouts it was, such as `projection shop`.
    pub target: String,
    pub result: RolloutResult,
    /// The cause, at most 2 KiB.
    pub detail: String,
    /// Tells a second attempt with the same result from a repeated report.
    pub ended_at: Timestamp,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "camelCase")]
#[strum(serialize_all = "kebab-case")]
pub enum RolloutResult {
    Succeeded,
    /// Delivered, but a stage had no pod to test it on.
    Untested,
    Failed,
    Aborted,
    /// A later publish replaced it first.
    Replaced,
    /// No workload gets its keys: they are secrets, which are never projected, or no workload uses them.
    Skipped,
}

/// A publisher's decision on a rollout.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct DecideRollout {
    pub actor: Actor,
    pub namespace: NamespacePath,
    pub decision: RolloutDecision,
    /// The revision of the rollout that the publisher saw. `None` skips the check.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub comment: Option<String>,
    /// The change that the decision is about: its request, or `write-INDEX`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request_id: Option<RequestId>,
    /// The changes that the leader has validated: those to start or, after an abort, those that may keep running.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub batch: Option<Batch>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase", deny_unknown_fields)]
pub enum RolloutDecision {
    Promote {
        /// Skips all remaining stages.
        is_full: bool,
        /// Starts the failed changes instead of the queued ones.
        is_retry: bool,
    },
    Abort,
}

/// Undoes a direct write for the operator, after a failed rollout.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct UndoWrite {
    pub namespace: NamespacePath,
    pub key: ConfigKey,
    /// The version that the write created.
    pub version: u64,
    /// Which pod failed and why, at most 2 KiB.
    pub cause: String,
    /// The leader's schema validation result for the restored value; `None` if no schema applies.
    #[serde(default)]
    pub verdict: Option<Verdict>,
}
