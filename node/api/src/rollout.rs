//! Bodies of `/api/v1/rollouts`, and of the internal routes through which the operator moves a rollout.

mod observation;

use std::collections::BTreeSet;
use std::net::IpAddr;

use confman_core::digest::Digest;
use confman_core::ids::{ConfigKey, NamespacePath, RequestId, StandbyName, Timestamp};
pub use confman_core::proposal::{MoveRollout, RolloutOutcome, RolloutResult, RolloutStep};
pub use confman_core::rollout::{SelectedPod, direct_write_index};
use confman_core::rollout_settings::RolloutScope;
use garde::Validate;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub use self::observation::{
    CheckSample, FailedDeploy, FailedDeploysBody, ObservedCheck, ObservedPod, ObservedWorkload, PodHealth,
    RolloutObservation,
};
use crate::delivery::{ActionView, CarrierView};
use crate::names::request_name;

/// The header that says which values a response has: `live`, `canary` or `held`. Send it as `live` to get the published
/// values, as people do.
pub const VIEW_HEADER: &str = "confman-view";
/// The response header with the number of published changes that some applications do not get yet.
pub const HELD_CHANGES_HEADER: &str = "confman-held-changes";

/// Which published changes the applications of a namespace get, and what the others wait for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct RolloutView {
    /// The namespace that has the rollout: the requested one, or the nearest that it inherits from.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// Log index of the rollout's last move. Send it with a decision, so that it applies only to what you saw.
    pub revision: u64,
    /// The names of the stages, in order. The bake follows the last.
    pub stages: Vec<String>,
    /// The changes that have not finished their bake, oldest first.
    pub changes: Vec<RolloutChangeView>,
    /// The unfinished changes whose keys all have a temporary value. They return to `changes` when that ends.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub covered: Vec<RolloutChangeView>,
    /// In the response to a decision, the changes that it has moved: request IDs, or `write-INDEX`. Absent while a second
    /// person is needed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub decided: Vec<String>,
    /// In the response to an abort, the other changes that have values of the aborted ones.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub carriers: Vec<CarrierView>,
    /// The stage or bake that is running.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub attempt: Option<AttemptView>,
    /// What keeps the rollout from moving, as the operator last reported it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub blocked: Option<String>,
    /// The person who has asked to skip a soak. It takes a second one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub promoted_by: Option<String>,
    /// True if that person asked to skip all stages.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_promoted_fully: bool,
    /// Who has read the namespace in the last 24 hours, most recent first.
    pub readers: Vec<RolloutReaderView>,
    /// Who gets each change when it is published, and keeps it after a failure, such as `HTTP readers`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unstaged: Vec<String>,
    /// True if the namespace has only `spec.watch`, so that nothing can be withheld or aborted.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_watch: bool,
    /// True if it needs the operator, but its `ConfigNamespace` has been deleted. Only reviewers can move it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_orphaned: bool,
    /// What the operator last saw of the workloads and checks; absent if it has not reported recently.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed: Option<RolloutObservation>,
    /// What the caller can do now, best first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub actions: Vec<ActionView>,
}

/// A published change that has not finished its bake.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct RolloutChangeView {
    /// Log index of the publish.
    pub index: u64,
    /// Log index of the first publish, if this entry stands for several.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first_index: Option<u64>,
    /// The namespace in which it was published; an ancestor for an inherited change.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// ID of its publish request; absent for a direct write.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub request_id: Option<RequestId>,
    /// Name of its `PublishRequest` object, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub request_name: Option<String>,
    /// True if it activates a standby change. No abort or failure takes it from the applications that have it.
    #[serde(default)]
    pub is_activation: bool,
    /// True if it goes ahead of other changes, as an activation does too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_urgent: bool,
    /// Name of the standby change that it activates.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub standby: Option<StandbyName>,
    /// For a deploy without a canary, the `ConfigMap` that has it in every state. Only other readers wait for it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deployed_to: Option<String>,
    /// Its first 10 keys.
    #[schema(value_type = Vec<String>)]
    pub keys: Vec<ConfigKey>,
    /// Which applications get it.
    pub state: RolloutChangeState,
    /// Why it has failed, or what it waits for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
}

impl RolloutChangeView {
    /// How many keys it lists at most.
    pub const MAX_KEYS: usize = 10;

    /// What people call this change: its request's name, or `write-INDEX`.
    pub fn name(&self) -> String {
        self.id().map_or_else(String::new, |id| {
            request_name(&id, self.request_name.as_deref()).to_owned()
        })
    }

    /// What names this change in a decision: its request's ID, or `write-INDEX`.
    pub fn id(&self) -> Option<RequestId> {
        self.request_id
            .clone()
            .or_else(|| confman_core::rollout::direct_write_id(self.index))
    }
}

/// Which applications get a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub enum RolloutChangeState {
    /// None yet.
    Queued,
    /// Those that the stages so far have selected.
    RollingOut,
    /// All of them. It can still fail or be aborted.
    Baking,
    /// None: it has failed or was aborted, and is still published. An activation stays with those that it has reached.
    Failed,
    /// A value from a newer node. Only clients produce it.
    Unknown,
}

/// The running stage or bake.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
#[expect(clippy::struct_excessive_bools, reason = "they are independent facts")]
pub struct AttemptView {
    /// Log index at which the first stage began.
    pub id: u64,
    /// Name of the stage; absent during the bake.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stage: Option<String>,
    /// When the stage or bake began.
    #[schema(value_type = String, format = DateTime)]
    pub since: Timestamp,
    /// When the soak or bake ends if all stays healthy; absent until it has begun.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub ends_at: Option<Timestamp>,
    /// True if the soak is over, so that one reviewer can promote.
    pub has_soaked: bool,
    /// True if every application gets the changes.
    pub is_for_everyone: bool,
    /// True if the changes are urgent, so that each stage soaks only briefly.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_urgent: bool,
    /// The selected subjects.
    pub readers: Vec<String>,
    /// The selected descendants.
    #[schema(value_type = Vec<String>)]
    pub namespaces: Vec<NamespacePath>,
    /// The selected pods.
    pub pods: Vec<RolloutPodView>,
    /// True while the stage waits for a pod that is yet to start.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub awaits_pods: bool,
}

/// A pod that gets the changes before others.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct RolloutPodView {
    /// Name of the pod.
    pub name: String,
    /// UID of the pod.
    pub uid: String,
    /// The addresses by which the nodes know it without a token.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schema(value_type = Vec<String>)]
    pub addresses: Vec<IpAddr>,
    /// True if it has read since it was selected.
    pub has_fetched: bool,
}

/// An application that has read recently.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct RolloutReaderView {
    /// Who read.
    pub principal: String,
    /// The pod's name, if the token or the selection tells it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pod: Option<String>,
    /// The pod's UID, if the token tells it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pod_uid: Option<String>,
    /// The address that the nodes saw, unless the token names the pod.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub address: Option<IpAddr>,
    /// Time of the last read.
    #[schema(value_type = String, format = DateTime)]
    pub last_read: Timestamp,
    /// True if it has fetched the changes of the running attempt.
    pub has_changes: bool,
    /// True if it has read since its values last switched. If not, it may still have a failed change.
    pub current: bool,
    /// True if some changes have failed, and it has never fetched any of them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_spared: bool,
}

/// A reviewer's decision on a rollout.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Validate)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[garde(allow_unvalidated)]
pub struct RolloutDecisionBody {
    /// What to do.
    pub action: RolloutAction,
    /// The change to act on: its request's ID, or `write-INDEX`. Default: those that have come
    /// furthest or, for a retry, the failed ones.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub request: Option<RequestId>,
    /// With `promote` or `retry`: skip all remaining stages. It takes two people.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub full: bool,
    /// With `promote`: the same as the action `retry`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub retry: bool,
    /// The `revision` that you saw. The decision is rejected if the rollout has moved since.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<u64>,
    /// The reason, recorded in the audit log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub comment: Option<String>,
}

/// What a reviewer can do with a rollout.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub enum RolloutAction {
    /// Move on to the next stage.
    Promote,
    /// Take the changes from all applications. They stay published. An activation is never aborted.
    Abort,
    /// Roll out changes that have failed or were aborted.
    Retry,
}

/// What the operator needs to move a rollout.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RolloutState {
    /// The rollout, with all of its readers.
    pub view: RolloutView,
    /// Log index at which the rollout was configured.
    pub enabled_at: u64,
    /// Log index of the newest change in the namespace or those that it inherits from.
    pub content_revision: u64,
    /// True if [`RolloutStep::Start`] has something to start.
    pub can_start: bool,
    /// True if that is an activation, which nothing may delay.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub starts_activation: bool,
    /// How to undo the running changes that allow an automatic undo, newest first.
    pub undos: Vec<AutomaticUndo>,
    /// True if what [`RolloutStep::Start`] would start is urgent, or an activation.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub starts_urgent: bool,
    /// Which of the namespace's settings the ledger runs.
    #[serde(default)]
    pub scope: RolloutScope,
    /// If the rollout restarts pods: what each stage gets, then what the bake gets, and last what no running change has
    /// reached.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stage_views: Vec<StageView>,
}

/// The values that the applications of one stage get.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct StageView {
    /// Log indexes of the changes that it has beyond the last good view.
    pub changes: BTreeSet<u64>,
    /// Equal for two views that serve the same versions over HTTP. Empty unless a stage has `restart`.
    pub fingerprint: String,
}

/// A change that the operator may undo after a failure.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct AutomaticUndo {
    /// Log index of the publish.
    pub index: u64,
    /// ID of its request, or that which stands for a direct write.
    pub id: RequestId,
    /// Digest of the request.
    pub digest: Digest,
}
