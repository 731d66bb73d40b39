//! Where a change is on its way to applications, what the caller can do next, and the body of `/api/v1/now`.

use confman_core::ids::{ConfigKey, NamespacePath, RequestId, Timestamp};
use confman_core::principal::Principal;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::names::request_name;
use crate::request_object::ObjectView;

/// Where a change is. With several rollouts, a failed one counts first, then one that is in a stage.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct DeliveryView {
    /// Which applications are served the change.
    pub state: DeliveryState,
    /// The state for people, with the cause of a failure or wait.
    pub message: String,
    /// The namespace whose rollout has not finished with the change, if the caller may read it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "/shop")]
    pub rollout: Option<NamespacePath>,
    /// Name of the running stage.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stage: Option<String>,
    /// When the soak or bake ends if all stays healthy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub ends_at: Option<Timestamp>,
    /// How many pods have the running change. Present for a request that is read alone, if the operator has reported.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub updated: Option<u32>,
    /// How many pods there should be. Present with `updated`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub desired: Option<u32>,
    /// For a request that is read alone: the moves of its rollouts, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub steps: Vec<DeliveryStep>,
    /// For a request that is read alone or has just been undone: the other changes that have some of its values.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub carriers: Vec<CarrierView>,
}

/// A later change that has values or lines of an earlier one, and keeps them when that is aborted or undone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CarrierView {
    /// The later change: its request's ID, or `write-INDEX`.
    pub request: String,
    /// The namespace of the later change.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// The first key that it has in common with the earlier change.
    #[schema(value_type = String)]
    pub key: ConfigKey,
    /// What it has, for people.
    pub message: String,
    /// How the caller can take those values from its readers too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub action: Option<ActionView>,
}

/// Which applications are served a change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub enum DeliveryState {
    /// None: the request is open, is on standby, or was closed without changing anything.
    #[default]
    Unpublished,
    /// It is published, and waits for its turn in a rollout.
    Queued,
    /// Those that the stages so far have selected.
    RollingOut,
    /// All of them. It can still fail or be aborted.
    Baking,
    /// It has failed or was aborted, and has not been undone.
    Failed,
    /// All of them, on their next read. No rollout withholds it.
    Delivered,
    /// Later changes have replaced all of its values and lines, for every application.
    Replaced,
    /// It was undone, or has expired.
    Ended,
    /// No workload of its rollouts: its keys are secrets, or none uses them. HTTP readers can get it. Or not Consul's
    /// readers, because an ancestor has yet to hand the folder over.
    Skipped,
    /// Perhaps not all of them: nothing withholds it, but a rollout is blocked, as by a disconnected workload.
    Blocked,
    /// A value from a newer node. Only clients produce it.
    Unknown,
}

/// One move of a rollout, for a request's timeline.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DeliveryStep {
    /// When it happened.
    #[schema(value_type = String, format = DateTime)]
    pub at: Timestamp,
    /// A reviewer, or the operator.
    #[schema(value_type = String)]
    pub by: Principal,
    /// The namespace that has the rollout.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// What happened, with the reason for an abort or failure.
    pub message: String,
}

/// Something that the caller can do now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ActionView {
    /// What to do.
    pub action: ActionKind,
    /// For `abort`, `promote` and `retry`, the namespace that has the rollout. For `revert`, the one to submit it in, which can
    /// be a descendant that has copied the change. Otherwise that of the request.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// The change to act on: its request's ID, or `write-INDEX`. Absent if the action must not name one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub request: Option<RequestId>,
    /// Name of the request's `PublishRequest` object, if it has one.
    #[serde(rename = "requestName", default, skip_serializing_if = "Option::is_none")]
    pub request_name: Option<String>,
    /// Who else must agree before it takes effect.
    pub needs: ActionNeeds,
    /// With `needs: approvals`: at least how many.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub approvals: Option<usize>,
    /// For `revert`: true if it must be submitted as urgent, to pass a freeze or the changes that it would wait for.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub urgent: bool,
    /// The request's Kubernetes object, if `command` names it together with its Kubernetes namespace.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub object: Option<ObjectView>,
    /// The plugin's command for it.
    pub command: String,
}

impl ActionView {
    /// What people call its request.
    pub fn name(&self) -> Option<&str> {
        Some(request_name(self.request.as_ref()?, self.request_name.as_deref()))
    }
}

/// What can be done with a request or a rollout.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub enum ActionKind {
    /// Approve the open request.
    Approve,
    /// Publish the approved request.
    Publish,
    /// Reject the open request.
    Reject,
    /// Withdraw the open request.
    Withdraw,
    /// Activate the standby change.
    Activate,
    /// End the activation: send `end` to the `activate` route of `request`.
    Deactivate,
    /// Restore the earlier values without review.
    Undo,
    /// Take the change from the applications. It stays published.
    Abort,
    /// Submit a request that restores the earlier values.
    Revert,
    /// Move the rollout to its next stage.
    Promote,
    /// Roll out the failed change again.
    Retry,
    /// A value from a newer node. Only clients produce it.
    Unknown,
}

impl ActionKind {
    /// Whether it takes a published change back. The first such action of a list is the quickest.
    pub const fn is_way_back(self) -> bool {
        matches!(self, Self::Deactivate | Self::Undo | Self::Abort | Self::Revert)
    }
}

/// Who else must agree to an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub enum ActionNeeds {
    /// Nobody else.
    Nobody,
    /// Another reviewer must do the same.
    SecondPublisher,
    /// Reviewers must approve.
    Approvals,
    /// A value from a newer node. Only clients produce it.
    Unknown,
}

/// A namespace in which activating a standby change leaves some of its keys as they are.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct UnreachedView {
    /// A descendant, or the standby change's own namespace.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// The keys that are overridden there, or not inherited.
    #[schema(value_type = Vec<String>)]
    pub keys: Vec<ConfigKey>,
}

/// What is going on in the namespaces that the caller may read.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NowView {
    /// The items, worst first.
    pub items: Vec<NowItem>,
    /// The requests, deploys and writes that the operator has undone in the last hour, newest first. They need no action,
    /// and `since` is the time of the undo. Only the latest 2,000 audit events are searched.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub undone: Vec<NowItem>,
    /// How far the log's time is ahead of this node's clock, if by more than a minute. Soaks and temporary values end late.
    #[serde(rename = "logTimeAheadSeconds", default, skip_serializing_if = "Option::is_none")]
    pub log_time_ahead_seconds: Option<u64>,
    /// True if there may be more than these.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub truncated: bool,
}

/// One thing that is going on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NowItem {
    /// What it is.
    pub kind: NowKind,
    /// The namespace of the rollout, freeze or request.
    #[schema(value_type = String)]
    pub namespace: NamespacePath,
    /// ID of the request. Absent for a freeze, a direct write, and a request that the caller may not read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    pub request: Option<RequestId>,
    /// Name of the request's `PublishRequest` object, if it has one.
    #[serde(rename = "requestName", default, skip_serializing_if = "Option::is_none")]
    pub request_name: Option<String>,
    /// The requester.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "user:ada")]
    pub who: Option<Principal>,
    /// The first 10 keys of the change.
    #[schema(value_type = Vec<String>)]
    pub keys: Vec<ConfigKey>,
    /// Its state or reason, for people.
    pub message: String,
    /// When the change was published or submitted, or the freeze began.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub since: Option<Timestamp>,
    /// When the soak, bake, freeze or temporary value ends.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub until: Option<Timestamp>,
    /// The caller's next action, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub action: Option<ActionView>,
}

impl NowItem {
    /// What people call its request.
    pub fn name(&self) -> Option<&str> {
        Some(request_name(self.request.as_ref()?, self.request_name.as_deref()))
    }
}

/// The kinds of [`NowItem`], worst first. `promotion` and `review` wait for the caller.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub enum NowKind {
    /// A change has failed or was aborted, or cannot expire; an idle rollout is blocked; or a standby change is unusable.
    Failure,
    /// The last deploy of an adopted `ConfigMap` was ignored, undone or refused.
    Deploy,
    /// A rollout waits for a reviewer, and the caller can promote it.
    Promotion,
    /// A standby change is active.
    Switch,
    /// A change is queued, rolling out or baking.
    Rollout,
    /// A request waits for the caller to approve or publish it.
    Review,
    /// A change will expire, or a standby change is available for less than 14 days.
    Temporary,
    /// A namespace is frozen.
    Freeze,
    /// A value from a newer node. Only clients produce it.
    Unknown,
}
